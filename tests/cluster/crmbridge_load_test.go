//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/tests/lab"
)

const (
	// loadJournalsDir has the journals of testCrmbridgeUnderLoad.
	loadJournalsDir = "../../build/bridge-load"
	// maxErrorUnderLoad is the largest accepted error of the length of an interruption.
	maxErrorUnderLoad = time.Second
	// maxMemoryAfterLoad is the largest accepted resident memory of a daemon after the load, in MiB.
	maxMemoryAfterLoad = 25
)

// loadResult is the published result of testCrmbridgeUnderLoad.
const loadResult = `%s

A CIB with 1,000 resources is changed for %v. Meanwhile, one of the three crmbridge daemons is suspended, and a
server is killed. The memory is the resident memory of the largest daemon.

figure                                     value     limit
memory before the changes               %5.1f MiB
highest memory                          %5.1f MiB
memory after the changes                %5.1f MiB  %4d MiB
error of the recorded interruption      %5.2f s    %4.0f s
`

// testCrmbridgeUnderLoad changes a CIB with 1,000 resources for 5 minutes, or for DURATION. Meanwhile, it suspends
// the crmbridge daemon on one node until Pacemaker disconnects it, and kills a server. The daemons
// must use little memory, report the gap, and record the failover.
func testCrmbridgeUnderLoad(t *testing.T) {
	duration := testDuration(t, 5*time.Minute)
	f := startLab(t)
	f.installCrmbridge(t)
	f.installNodeTest(t, "internal/system/pacemaker/ipc", pacemakerTest)
	f.waitHealthy(t, "db1")
	f.createThousandResources(t)
	suspended := "db2"
	last := f.countEvents(t, suspended)
	_, before := f.memoryUsage(t)
	begin := time.Now()
	load := exec.CommandContext(t.Context(), f.labctl, "--state", f.State(), "exec", "db1", "--",
		"env", fmt.Sprint("STORM_TIME=", duration), pacemakerTest, "-test.v", "-test.run", "^TestStormOfDiffs$")
	var out strings.Builder
	load.Stdout, load.Stderr = &out, &out
	if err := load.Start(); err != nil {
		t.Fatal(err)
	}
	t.Logf("%s: Pacemaker disconnected the suspended daemon: %s", suspended, f.suspendUntilDisconnected(t, suspended))
	f.waitGapEvents(t, suspended, last, []string{"cib"})
	victim, _ := f.holder(t)
	killed := time.Now()
	f.killServer(t, victim)
	// Pacemaker may react only after the load. On a slow machine, it may also fence a node whose
	// controller is too slow.
	if err := load.Wait(); err != nil {
		t.Fatalf("change the CIB: %v\n%s", err, out.String())
	}
	t.Logf("the changes of the CIB took %v\n%s", time.Since(begin).Round(time.Second), out.String())
	difference := f.checkRecordTimes(t, victim, killed)
	for _, node := range lab.NodeNames() {
		f.waitCrmbridgeConnected(t, node)
		f.checkJournalChain(t, node)
	}
	highest, after := f.memoryUsage(t)
	if after > maxMemoryAfterLoad {
		t.Errorf("after the load, a crmbridge daemon uses %.1f MiB, want at most %d MiB", after, maxMemoryAfterLoad)
	}
	saveResult(t, "load.txt", fmt.Sprintf(loadResult, f.measuredWith(t), duration,
		before, highest, after, maxMemoryAfterLoad, difference.Seconds(), maxErrorUnderLoad.Seconds()))
}

// checkRecordTimes waits until each node has a record of the killed server on victim, and compares
// the interruptions with the times that systemd and the kernels reported, which the load does not
// delay. The merged record must be correct. The record of a single node must be correct or report
// gaps: if pacemakerd restarts the CIB manager of a node, this node can miss the failed monitor. It
// returns the error of the merged record.
func (f *fixture) checkRecordTimes(t *testing.T, victim string, killed time.Time) time.Duration {
	t.Helper()
	isFailover := func(r record) bool {
		return r.End.At.After(killed) && r.Interruption > 0 && r.hasCause(victim, "database-died", "database-failed", "database-hung")
	}
	records, err := f.waitRecordsOnAllNodes(t, func(r record) bool { return r.interruptionAfter(killed) > 0 })
	history := f.saveHistory(t, loadJournalsDir)
	if err != nil {
		t.Fatal(err)
	}
	var merged []record
	if err := json.Unmarshal(history, &merged); err != nil {
		t.Fatal(err)
	}
	merged = slices.DeleteFunc(merged, func(r record) bool { return !isFailover(r) })
	died, moved := f.realTimes(t, victim, killed)
	if len(merged) == 0 {
		t.Fatalf("no merged record has the interruption of the killed server on %s from %v to %v", victim, died, moved)
	}
	differenceOf := func(name string, r record) time.Duration {
		interruption := r.interruptionAfter(died)
		difference := interruption - moved.Sub(died)
		t.Logf("%s: %s on %s, interruption %v, difference %v; %d gaps; open %v",
			name, r.Cause.Kind, r.Cause.Node, interruption, difference, len(r.Gaps), r.Open)
		return difference.Abs()
	}
	r := merged[0]
	difference := differenceOf("merged record", r)
	if difference > maxErrorUnderLoad || r.From != victim || r.Cause.Node != victim || r.Cause.Kind != "database-died" {
		t.Errorf("the merged record is wrong: %+v; the server died at %v, and the floating IP moved at %v", r, died, moved)
	}
	for _, node := range lab.NodeNames() {
		r := records[node]
		isCorrect := differenceOf("record of "+node, r) <= maxErrorUnderLoad && isFailover(r)
		if !isCorrect && len(r.Gaps) == 0 {
			t.Errorf("the record of %s is wrong and reports no gap: %+v; the server died at %v, and the floating IP moved at %v", node, r, died, moved)
		}
	}
	return difference
}

// interruptionAfter returns the length of the first interruption that ended after a time, or 0.
// Under load, the floating IP may move more than once, so a record may have several.
func (r record) interruptionAfter(at time.Time) time.Duration {
	for _, i := range r.Interruptions {
		if i.To.At.After(at) {
			return i.Length()
		}
	}
	return 0
}

// waitRecordsOnAllNodes waits until each node has a record for which want returns true. It
// returns the last revision of the first such record, by node. After the timeout, it returns an
// error.
func (f *fixture) waitRecordsOnAllNodes(t *testing.T, want func(record) bool) (map[string]record, error) {
	t.Helper()
	found := map[string]record{}
	err := lab.WaitFor(t.Context(), defaultTimeout, "a record on each node", func(ctx context.Context) (string, bool) {
		for _, node := range lab.NodeNames() {
			out, err := f.Exec(ctx, node, journalCommand(recordFilter)...)
			if err != nil {
				return err.Error(), false
			}
			for _, r := range parseRecords(out) {
				if want(r) && (found[node].ID == "" || found[node].ID == r.ID) {
					found[node] = r
				}
			}
		}
		return fmt.Sprintf("%d of %d nodes have a record", len(found), len(lab.NodeNames())), len(found) == len(lab.NodeNames())
	})
	return found, err
}

// realTimes returns when the server on victim died, according to its systemd, and when the floating
// IP was added on another node, according to the kernels. killed is when the test killed the
// server.
func (f *fixture) realTimes(t *testing.T, victim string, killed time.Time) (died, moved time.Time) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		all, err := f.readEvents(t.Context(), node)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range all {
			var e incident.Event
			if err := json.Unmarshal([]byte(s.Event), &e); err != nil || e.Initial || e.At.Wall.Before(killed.Add(-maxErrorUnderLoad)) {
				continue
			}
			switch {
			case e.Kind == incident.UnitDied && node == victim && died.IsZero():
				died = e.At.Wall
			case e.Kind == incident.AddressAdded && strings.HasPrefix(e.Address.Prefix, lab.FloatingIP+"/") && (moved.IsZero() || e.At.Wall.Before(moved)):
				moved = e.At.Wall
			}
		}
	}
	if died.IsZero() || moved.IsZero() {
		t.Fatalf("the journals do not show when the server on %s died (%v) or when the floating IP moved (%v)", victim, died, moved)
	}
	return died, moved
}

// memoryUsage returns the highest resident memory so far and the current one, in MiB. Each is that of the
// crmbridge daemon that uses the most.
func (f *fixture) memoryUsage(t *testing.T) (highest, current float64) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		out := f.run(t, node, "sh", "-c", "grep -hE '^(VmHWM|VmRSS):' /proc/$(systemctl show --property=MainPID --value "+crmbridgeUnit+")/status")
		var peak, resident float64
		if _, err := fmt.Sscanf(strings.Join(strings.Fields(out), " "), "VmHWM: %f kB VmRSS: %f kB", &peak, &resident); err != nil {
			t.Fatalf("read the memory of crmbridge on %s from %q: %v", node, out, err)
		}
		highest, current = max(highest, peak/1024), max(current, resident/1024)
	}
	return highest, current
}

// suspendUntilDisconnected suspends the crmbridge daemon on a node until Pacemaker's CIB manager
// has disconnected it, and returns the reason in Pacemaker's log. The watchdogs of systemd are off
// meanwhile, because they would restart the daemon. If the load is too high for the CIB manager,
// pacemakerd kills the manager; this also disconnects the daemon.
func (f *fixture) suspendUntilDisconnected(t *testing.T, node string) string {
	t.Helper()
	pid := f.crmbridgePID(t, node)
	f.run(t, node, "systemctl", "service-watchdogs", "no")
	f.run(t, node, "kill", "-STOP", pid)
	var reason string
	err := lab.WaitFor(t.Context(), defaultTimeout, "the CIB manager on "+node+" to disconnect the suspended daemon", func(ctx context.Context) (string, bool) {
		const search = "grep -hoE 'Evicting client|pacemaker-based.* terminated with signal 9' /var/log/pacemaker/pacemaker.log | sort -u; true"
		out, err := f.Exec(ctx, node, "sh", "-c", search)
		reason = strings.Join(strings.Fields(out), " ")
		return fmt.Sprint(out, err), err == nil && reason != ""
	})
	f.run(t, node, "kill", "-CONT", pid)
	f.run(t, node, "systemctl", "service-watchdogs", "yes")
	if err != nil {
		t.Fatal(err)
	}
	return reason
}

// createThousandResources configures resources that may run on no node. Pacemaker does not probe
// them, so only the load changes their state.
func (f *fixture) createThousandResources(t *testing.T) {
	t.Helper()
	addToCIB := func(scope, xml string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), scope+".xml")
		if err := os.WriteFile(file, []byte(xml), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := f.CopyToNode(t.Context(), "db1", file, "/root/"+scope+".xml"); err != nil {
			t.Fatal(err)
		}
		f.run(t, "db1", "cibadmin", "--modify", "--allow-create", "--scope", scope, "--xml-file", "/root/"+scope+".xml")
	}
	var constraints, resources strings.Builder
	for _, node := range lab.NodeNames() {
		fmt.Fprintf(&constraints, `<rsc_location id="storm-%[1]s" rsc-pattern="^storm" node="%[1]s" score="-INFINITY" resource-discovery="never"/>`, node)
	}
	for i := range 1000 {
		fmt.Fprintf(&resources, `<primitive id="storm%d" class="ocf" provider="pacemaker" type="Dummy"/>`, i)
	}
	addToCIB("constraints", "<constraints>"+constraints.String()+"</constraints>")
	addToCIB("resources", "<resources>"+resources.String()+"</resources>")
}
