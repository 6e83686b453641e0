//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/crosscheck/period"
	"holdfast/tests/lab"
)

// maxRecordDelay is the longest time from a failure to its record. If the CIB does not report
// the failure, crmbridge waits for a minute.
const maxRecordDelay = 65 * time.Second

// twoInterruptions is the name of the scenario interruptTwice.
const twoInterruptions = "one incident with several interruptions"

// runLongScenarios runs scenarios that last longer than a single fault. It calls mark with the name of each.
func (f *fixture) runLongScenarios(t *testing.T, mark func(string)) {
	t.Helper()
	for _, s := range []step{
		{twoInterruptions, interruptTwice},
		{"all servers are upgraded at once", testUpgradeOfAllServers},
		{"a node is fenced again and again", fenceRepeatedly},
		{"no server can start", failAllServers},
	} {
		mark(s.name)
		t.Run(s.name, func(t *testing.T) { s.run(t, f) })
		if err := f.restoreHealth(t.Context(), t); err != nil {
			t.Fatalf("%s: the cluster did not become healthy again: %v", s.name, err)
		}
	}
}

// checkSeveralInterruptions fails the test unless one record has both interruptions of interruptTwice.
func checkSeveralInterruptions(t *testing.T, report period.Report) {
	t.Helper()
	interruptions, most := map[string]int{}, 0
	for _, i := range report.Interruptions {
		for _, record := range i.Records {
			if i.Fault == twoInterruptions {
				interruptions[record]++
				most = max(most, interruptions[record])
			}
		}
	}
	if most < 2 {
		t.Errorf("%s: no record has two interruptions", twoInterruptions)
	}
}

// interruptTwice causes one incident with several interruptions. First, the server of the node with
// the floating IP is killed and cannot start again. Then the floating IP is deleted twice from the
// node that has it.
func interruptTwice(t *testing.T, f *fixture) {
	broken, others := f.holder(t)
	f.addInvalidOption(t, broken)
	f.killServer(t, broken)
	f.waitFloatingIPMoved(t, others[0], broken)
	for range 2 {
		f.waitService(t, others[0], "before the floating IP is deleted")
		time.Sleep(time.Second) // otherwise chaos joins the interruptions
		holder, _ := f.holder(t)
		f.run(t, holder, "ip", "address", "delete", lab.FloatingIP+"/24", "dev", "host0")
	}
	f.waitService(t, others[0], "after the floating IP was deleted")
	f.undoChanges(t, broken)
	f.run(t, others[0], "pcs", "resource", "cleanup")
	f.waitHealthy(t, others[0])
}

// fenceRepeatedly kills Corosync on a node several times, each time as soon as the node has joined
// the cluster. So the node is fenced each time. Pacemaker does not fence a node that is lost while it
// is still pending, because such a node has no resources.
func fenceRepeatedly(t *testing.T, f *fixture) {
	victim, others := f.holder(t)
	joined := func(s clusterStatus) bool { return s.hasJoined(victim) }
	for range byLength(2, 3) {
		f.waitStatus(t, others[0], victim+" to join", joined)
		f.run(t, victim, "systemctl", "kill", "--kill-whom=main", "--signal=KILL", "corosync.service")
		f.waitStatus(t, others[0], "the loss of "+victim, func(s clusterStatus) bool { return !joined(s) })
	}
	f.waitHealthy(t, others[0])
}

// failAllServers kills all servers, and prevents their start with an invalid
// option. Meanwhile, crmbridge must keep the incident open, because the service is down. It closes other
// incidents after ten minutes without events, which only a long run outlasts.
func failAllServers(t *testing.T, f *fixture) {
	for _, node := range lab.NodeNames() {
		f.addInvalidOption(t, node)
	}
	if err := f.runOnAllNodes(t.Context(), "systemctl", "kill", "--kill-whom=main", "--signal=KILL", "mariadb.service"); err != nil {
		t.Fatal(err)
	}
	time.Sleep(byLength(30*time.Second, 11*time.Minute))
	f.undoAllChanges(t)
	f.run(t, "db1", "pcs", "resource", "cleanup")
	f.waitHealthy(t, "db1")
}

// comparePeriod runs chaos watch while inject causes faults, and compares the measured
// interruptions with those that crmbridge recorded. inject calls mark with the name of each fault.
// The test fails for each disagreement. The data stay in dir, for crosscheck --period.
func (f *fixture) comparePeriod(t *testing.T, c chaosDir, dir string, inject func(mark func(fault string))) period.Report {
	t.Helper()
	var faults []period.Fault
	stop := c.startChaosWatch(t, f)
	inject(func(fault string) { faults = append(faults, period.Fault{Name: fault, At: time.Now()}) })
	measured := stop()
	time.Sleep(maxRecordDelay)
	if err := os.RemoveAll(dir); err != nil { // from an earlier run
		t.Fatal(err)
	}
	journals := f.saveJournals(t, dir)
	marks, err := json.Marshal(faults)
	if err != nil {
		t.Fatal(err)
	}
	for file, content := range map[string][]byte{
		period.MeasuredFile: measured, period.FaultsFile: marks, period.RecordsFile: f.runCrmbridge(t, journals, "history"),
	} {
		if err := os.WriteFile(filepath.Join(dir, file), content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	p, err := period.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	report := period.Compare(p)
	if report.Measured == 0 {
		t.Error("chaos watch measured no interruption")
	}
	for _, d := range report.Disagreements {
		t.Error(d)
	}
	f.checkSLA(t, journals, p, report)
	return report
}

// checkSLA fails the test if crmbridge sla reports another sum of interruptions than the records
// have.
func (f *fixture) checkSLA(t *testing.T, journals []string, p period.Period, report period.Report) {
	t.Helper()
	var sla struct {
		Down time.Duration `json:"down"`
	}
	window := time.Since(p.Measured.Started) + time.Second // the window ends when crmbridge sla starts
	out := f.runCrmbridge(t, journals, "sla", "--window", window.String())
	if err := json.Unmarshal(out, &sla); err != nil {
		t.Fatal(err)
	}
	// crmbridge sla also counts short interruptions.
	if recorded := (report.Recorded + report.Short.Recorded).Duration(); (sla.Down - recorded).Abs() > time.Millisecond {
		t.Errorf("crmbridge sla reports %v without service, but the records have %v", sla.Down, recorded)
	}
}

// startChaosWatch starts chaos watch, which writes through the floating IP, and returns when it is
// connected. stop ends it, and returns its report as JSON.
func (c chaosDir) startChaosWatch(t *testing.T, f *fixture) (stop func() []byte) {
	t.Helper()
	const output, log, access = "watch.json", "watch.log", " --address " + lab.FloatingIP + " --password-file password"
	watch := c.command(t.Context(), f, fmt.Sprintf("exec >%s 2>%s; chaos init%s >&2; exec %s chaos watch%[3]s --interval 10ms --threshold %[5]v --output json",
		output, log, access, withHighPriority(t), period.Threshold))
	if err := watch.Start(); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, defaultTimeout, "chaos watch to connect", func(context.Context) (string, bool) {
		text, err := os.ReadFile(filepath.Join(c.path, log))
		return fmt.Sprint(string(text), err), strings.Contains(string(text), "Connected to")
	})
	return func() []byte {
		t.Helper()
		ended := errors.Join(watch.Process.Signal(syscall.SIGTERM), watch.Wait())
		text, _ := os.ReadFile(filepath.Join(c.path, log)) // startChaosWatch has read the same file
		t.Logf("%s", text)
		measured, err := os.ReadFile(filepath.Join(c.path, output))
		if err := errors.Join(ended, err); err != nil {
			t.Fatalf("chaos watch: %v", err)
		}
		return measured
	}
}
