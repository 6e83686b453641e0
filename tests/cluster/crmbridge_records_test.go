//go:build lab

package cluster

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/tests/lab"
	"holdfast/tests/lab/power"
)

// crmbridgeUnit is the systemd unit of the crmbridge daemon.
const crmbridgeUnit = "holdfast-crmbridge.service"

// maxRecordLag is the longest time from the last phase of a record until it is written.
const maxRecordLag = 2 * time.Second

// record is a record of crmbridge, with the fields that the tests check.
type record struct {
	ID           string        `json:"id"`
	Open         bool          `json:"open"`
	Planned      bool          `json:"planned"`
	Outcome      string        `json:"outcome"`
	Cause        cause         `json:"cause"`
	Also         []cause       `json:"also"`
	Begin        pointInTime   `json:"begin"`
	End          pointInTime   `json:"end"`
	ServiceBack  pointInTime   `json:"service_back"`
	Interruption time.Duration `json:"interruption"`
	Transitions  []struct {
		PEInput string `json:"pe_input"`
	} `json:"transitions"`
	From string `json:"from"`
	To   string `json:"to"`
	Gaps []any  `json:"gaps"`

	Clocks        []incident.ClockState   `json:"clocks"`
	Interruptions []incident.Interruption `json:"interruptions"`
	Facts         []incident.Fact         `json:"facts"`

	Phases []struct {
		Name     string        `json:"name"`
		Duration time.Duration `json:"duration"`
	} `json:"phases"`

	written time.Time // when journald received it
}

// cause is a cause in a record.
type cause struct {
	Kind string `json:"kind"`
	Node string `json:"node"`
}

// hasCause reports whether a record has a cause of one of these kinds on a node, as its first or as
// an additional cause.
func (r record) hasCause(node string, kinds ...string) bool {
	return slices.ContainsFunc(slices.Concat(r.Also, []cause{r.Cause}), func(c cause) bool { return c.Node == node && slices.Contains(kinds, c.Kind) })
}

// pointInTime is a time in a record.
type pointInTime struct {
	At time.Time `json:"at"`
}

// checkFailoverRecords moves the floating IP, kills a server and cuts the power of a node. After
// each fault, all surviving nodes must soon have a record with the same ID and the right cause.
func checkFailoverRecords(t *testing.T, f *fixture) {
	for _, fault := range []struct {
		name, cause string
		// remoteCause is also accepted on the other nodes, because a monitor can run while the
		// server is ending.
		remoteCause string
		planned     bool
		inject      func(t *testing.T, f *fixture, victim, witness string)
		victimLost  bool // the node with the fault writes no record
	}{
		{name: "the floating IP is moved", cause: "moved", planned: true, inject: func(t *testing.T, f *fixture, _, witness string) {
			f.run(t, witness, "pcs", "resource", "move", "vip", witness)
		}},
		{name: "the server is killed", cause: "database-died", remoteCause: "database-failed", inject: func(t *testing.T, f *fixture, victim, _ string) { f.killServer(t, victim) }},
		{name: "the power is cut", cause: "node-lost", victimLost: true, inject: func(t *testing.T, f *fixture, victim, _ string) {
			if err := f.PowerOff(t.Context(), victim); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		t.Run(fault.name, func(t *testing.T) {
			victim := f.waitHealthy(t, "db1").Running("vip")[0]
			witness := otherNode(victim)
			f.run(t, witness, "crm_resource", "--wait", "--timeout", "120")
			begin := time.Now()
			fault.inject(t, f, victim, witness)
			f.waitFloatingIPMoved(t, witness, victim)
			var first record
			transitions := 0 // with the file for crm_simulate
			for _, node := range lab.NodeNames() {
				if fault.victimLost && node == victim {
					continue
				}
				causes := []string{fault.cause}
				if node != victim && fault.remoteCause != "" {
					causes = append(causes, fault.remoteCause)
				}
				r := f.waitRecord(t, node, causes, begin)
				t.Logf("%s: %+v", node, r)
				if r.Planned != fault.planned || r.Cause.Node != "" && !fault.planned && r.Cause.Node != victim || r.From != victim {
					t.Errorf("%s: planned %v, cause on %s, moved from %s; want planned %v on %s", node, r.Planned, r.Cause.Node, r.From, fault.planned, victim)
				}
				if late := r.written.Sub(r.End.At); late > maxRecordLag {
					t.Errorf("%s: written %v after its end", node, late)
				}
				if len(r.Clocks) != 1 || r.Clocks[0].Node != node || r.Clocks[0].Unread != "" || r.Clocks[0].Stepped != 0 || r.Clocks[0].Read.Mono == 0 {
					t.Errorf("%s: the record has the clocks %+v, want only that of the node", node, r.Clocks)
				}
				for _, transition := range r.Transitions {
					if transition.PEInput != "" {
						transitions++
					}
				}
				if first.ID == "" {
					first = r
				}
				if r.ID == "" || r.ID != first.ID {
					t.Errorf("%s has the ID %q, another node %q", node, r.ID, first.ID)
				}
			}
			if transitions == 0 {
				t.Error("no record names the file with the input of Pacemaker's scheduler")
			}
			f.waitHealthy(t, witness)
			// chaos, which runs later, requires a cluster without failed actions.
			f.run(t, witness, "pcs", "resource", "cleanup")
			f.waitHealthy(t, witness)
		})
	}
}

// checkStopRecord stops the whole cluster and starts it again. All nodes must have the same planned
// record of that, although the last nodes had no quorum.
func checkStopRecord(t *testing.T, f *fixture) {
	f.waitHealthy(t, "db1")
	begin := time.Now()
	f.run(t, "db1", "pcs", "cluster", "stop", "--all")
	f.waitUnitsDown(t)
	f.run(t, "db1", "pcs", "cluster", "start", "--all")
	f.waitHealthy(t, "db1")
	ids := map[string]bool{}
	for _, node := range lab.NodeNames() {
		r := f.waitRecord(t, node, []string{"node-stop"}, begin)
		t.Logf("%s: %+v", node, r)
		if !r.Planned || r.Interruption <= 0 {
			t.Errorf("%s: planned %v with an interruption of %v, want a planned interruption", node, r.Planned, r.Interruption)
		}
		ids[r.ID] = true
	}
	if len(ids) != 1 {
		t.Errorf("the records of the stop have %d IDs, want 1: %v", len(ids), ids)
	}
}

// checkShutdownRecords shuts all nodes down and switches them on again. All nodes must have one
// planned record of the stop and one of the start, because no daemon runs in between. No record may
// report a lost node.
func checkShutdownRecords(t *testing.T, f *fixture) {
	f.waitHealthy(t, "db1")
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "120")
	begin := time.Now()
	for _, node := range lab.NodeNames() {
		if err := f.Shutdown(t.Context(), node); err != nil {
			t.Fatal(err)
		}
	}
	for _, node := range lab.NodeNames() {
		f.waitPowerOff(t, node)
	}
	for _, node := range lab.NodeNames() {
		if err := f.PowerOn(t.Context(), node); err != nil {
			t.Fatal(err)
		}
	}
	f.waitHealthy(t, "db1")
	stops, starts := map[string]bool{}, map[string]bool{}
	for _, node := range lab.NodeNames() {
		r := f.waitRecord(t, node, []string{"cluster-start"}, begin)
		t.Logf("%s: %+v", node, r)
		starts[r.ID] = true
		for _, r := range parseRecords(f.run(t, node, journalCommand(recordFilter)...)) {
			switch {
			case r.End.At.Before(begin):
			case r.Cause.Kind == "node-stop" && r.Planned && r.Outcome == "stopped":
				stops[r.ID] = true
			case r.Cause.Kind != "cluster-start" && (!r.Planned || r.Cause.Kind != "node-stop"):
				t.Errorf("%s has an unexpected record: %+v", node, r)
			}
		}
	}
	if len(stops) != 1 || len(starts) != 1 {
		t.Errorf("the records of the stop have the IDs %v, those of the start %v; want 1 each", stops, starts)
	}
}

// waitFloatingIPMoved waits until another node than victim has the floating IP, according to
// Pacemaker on witness.
func (f *fixture) waitFloatingIPMoved(t *testing.T, witness, victim string) {
	t.Helper()
	f.waitStatus(t, witness, "the floating IP on another node than "+victim, func(s clusterStatus) bool {
		vip := s.Running("vip")
		return len(vip) == 1 && vip[0] != victim
	})
}

// waitPowerOff waits until a node that is shutting down has no power.
func (f *fixture) waitPowerOff(t *testing.T, node string) {
	t.Helper()
	waitUntil(t, defaultTimeout, node+" to be off", func(ctx context.Context) (string, bool) {
		state, err := f.PowerState(ctx, node)
		return fmt.Sprint(state, err), err == nil && state == power.Off
	})
}

// Journal fields that select the entries with records, and those with events.
const (
	recordFilter = "CRMBRIDGE_TYPE=record"
	eventFilter  = "CRMBRIDGE_TYPE=event"
)

// journalCommand returns the command that prints the journal entries of crmbridge with these
// fields, as JSON. Without fields, it prints all entries.
func journalCommand(fields ...string) []string {
	command := []string{"journalctl", "--identifier=crmbridge", "--output=json", "--all", "--quiet", "--no-pager"}
	return append(command, fields...)
}

// findPackage returns the path of a package in build/deb. If there is none or
// more than one, the test ends.
func (f *fixture) findPackage(t *testing.T, name string) string {
	t.Helper()
	debs, err := filepath.Glob("../../build/deb/" + name + "_*.deb")
	if err != nil || len(debs) != 1 {
		t.Fatalf("build/deb has %d packages %s, want 1 (%v): run make deb", len(debs), name, err)
	}
	return debs[0]
}

// installCrmbridge installs the package holdfast-crmbridge on all nodes, and waits until the
// daemons are connected to all sources.
func (f *fixture) installCrmbridge(t *testing.T) {
	t.Helper()
	deb := f.findPackage(t, "holdfast-crmbridge")
	for _, node := range lab.NodeNames() {
		if err := f.Install(t.Context(), node, deb); err != nil {
			t.Fatal(err)
		}
		f.waitCrmbridgeConnected(t, node)
	}
}

// purgeCrmbridge removes the package holdfast-crmbridge and its files from all nodes.
func (f *fixture) purgeCrmbridge(t *testing.T) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		f.run(t, node, "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "purge", "-y", "holdfast-crmbridge")
	}
}

// waitCrmbridgeConnected waits until the crmbridge daemon on a node is connected to all sources.
func (f *fixture) waitCrmbridgeConnected(t *testing.T, node string) {
	t.Helper()
	waitUntil(t, defaultTimeout, "crmbridge on "+node+" to be connected to all sources", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "systemctl", "show", "--property=ActiveState,StatusText", crmbridgeUnit)
		return fmt.Sprint(out, err), err == nil && strings.Contains(out, "ActiveState=active") && strings.Contains(out, "StatusText=connected to all sources")
	})
}

// waitRecord waits until the journal of a node has a closed record with one of these causes that
// ended after begin, and returns it.
func (f *fixture) waitRecord(t *testing.T, node string, causes []string, begin time.Time) record {
	t.Helper()
	return f.waitRecordWhere(t, node, begin, func(r record) bool { return slices.Contains(causes, r.Cause.Kind) })
}

// waitRecordWhere waits until the journal of a node has a closed record that ended after begin and
// for which want returns true. It returns the record.
func (f *fixture) waitRecordWhere(t *testing.T, node string, begin time.Time, want func(record) bool) record {
	t.Helper()
	var found record
	waitUntil(t, defaultTimeout, "the record on "+node, func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, journalCommand(recordFilter)...)
		if err != nil {
			return err.Error(), false
		}
		var last string
		for _, r := range parseRecords(out) {
			if r.End.At.Before(begin) {
				continue
			}
			last = fmt.Sprintf("%s, open %v", r.Cause.Kind, r.Open)
			if want(r) && !r.Open {
				found = r
				return "", true
			}
		}
		return "the last record is " + last, false
	})
	return found
}

// parseRecords returns the records in the output of journalCommand, with each of their revisions.
// It ignores other entries.
func parseRecords(journal string) []record {
	var all []record
	lines := bufio.NewScanner(strings.NewReader(journal))
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var entry struct {
			Record string `json:"CRMBRIDGE_RECORD"`
			At     string `json:"__REALTIME_TIMESTAMP"`
		}
		var r record
		if json.Unmarshal(lines.Bytes(), &entry) != nil || json.Unmarshal([]byte(entry.Record), &r) != nil {
			continue
		}
		if us, err := strconv.ParseInt(entry.At, 10, 64); err == nil {
			r.written = time.UnixMicro(us)
		}
		all = append(all, r)
	}
	return all
}
