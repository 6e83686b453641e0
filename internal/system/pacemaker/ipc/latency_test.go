//go:build lab

package ipc

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/cib"
)

// TestNodeLatency measures the delay from Pacemaker's log message about a result until this package
// returns the result. For comparison, it also measures how long the usual commands take.
func TestNodeLatency(t *testing.T) {
	const cycles, resource = 20, "bridge-latency"
	node := command(t, "crm_node", "--name")
	command(t, "pcs", "resource", "create", resource, "ocf:pacemaker:Dummy", "op", "monitor", "interval=60s")
	t.Cleanup(func() {
		if out, err := exec.Command("pcs", "resource", "delete", "--force", resource).CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	command(t, "pcs", "constraint", "location", resource, "prefers", node)
	command(t, "crm_resource", "--wait", "--timeout", "100")
	since := time.Now()
	follower, s := follow(t, dial(t, ServiceCIB))
	document, err := cib.New(s.CIB)
	if err != nil {
		t.Fatal(err)
	}
	var received []result
	for i := range cycles {
		role := []string{"Stopped", "Started"}[i%2]
		command(t, "crm_resource", "--resource", resource, "--meta", "--set-parameter", "target-role", "--parameter-value", role)
		received = append(received, waitForResult(t, follower, document, resource, []string{"stop", "start"}[i%2]))
	}
	logged := loggedResults(t, since, resource)
	var delays []time.Duration
	for i, a := range received {
		if i < len(logged) && logged[i].action == a.action {
			delays = append(delays, a.at.Sub(logged[i].at))
		}
	}
	if len(delays) < cycles*9/10 {
		t.Fatalf("%d results received, %d in Pacemaker's log, %d in both", len(received), len(logged), len(delays))
	}
	t.Logf("delay after Pacemaker's log message: %s", describeDurations(delays))
	for _, poll := range [][]string{{"cibadmin", "--query"}, {"crm_mon", "-1", "--output-as=xml"}} {
		var took []time.Duration
		for range cycles {
			begin := time.Now()
			xml := command(t, poll[0], poll[1:]...)
			if poll[0] == "cibadmin" {
				d, err := cib.Parse([]byte(xml))
				if err != nil {
					t.Fatal(err)
				}
				d.State()
			}
			took = append(took, time.Since(begin))
		}
		t.Logf("one run of %s: %s", poll[0], describeDurations(took))
	}
}

// result is a successful operation, and when it was received or logged.
type result struct {
	action string
	at     time.Time
}

// waitForResult waits until an operation on a resource succeeds.
func waitForResult(t *testing.T, follower *CIB, document *cib.Document, resource, action string) result {
	t.Helper()
	for {
		p, err := follower.Next(deadline(t, timeout))
		if err != nil {
			t.Fatal(err)
		}
		changes, err := document.Apply(p.Diff)
		if err != nil {
			t.Fatal(err)
		}
		now := time.Now()
		for _, c := range changes {
			if o, ok := c.After.(cib.Operation); ok && o.Resource == resource && o.Action == action && !o.Pending() && o.RC == 0 {
				return result{action, now}
			}
		}
	}
}

// loggedResults returns the results that the controller of this node has logged, in the order of
// the log.
func loggedResults(t *testing.T, since time.Time, resource string) []result {
	t.Helper()
	command(t, "journalctl", "--sync")
	out := command(t, "journalctl", "--identifier=pacemaker-controld", "--output=json", "--quiet", fmt.Sprintf("--since=@%d", since.Unix()))
	var all []result
	for lines := bufio.NewScanner(strings.NewReader(out)); lines.Scan(); {
		var l struct {
			Message string `json:"MESSAGE"`
			At      string `json:"_SOURCE_REALTIME_TIMESTAMP"`
		}
		if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
			t.Fatal(err)
		}
		us, err := strconv.ParseInt(l.At, 10, 64)
		if err != nil || !strings.Contains(l.Message, "Result of ") || !strings.Contains(l.Message, " for "+resource+" on ") {
			continue
		}
		action := strings.Fields(l.Message[strings.Index(l.Message, "Result of "):])[2]
		if at := time.UnixMicro(us); at.After(since) && (action == "start" || action == "stop") {
			all = append(all, result{action, at})
		}
	}
	return all
}

// describeDurations returns the median and the 99th percentile as text.
func describeDurations(d []time.Duration) string {
	slices.Sort(d)
	return fmt.Sprintf("median %v, p99 %v, of %d", d[len(d)/2].Round(10*time.Microsecond), d[len(d)*99/100].Round(10*time.Microsecond), len(d))
}
