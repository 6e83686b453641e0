//go:build lab

package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// timerCases check that no timer of Pacemaker keeps the cluster down, and that the timers still protect it.
func timerCases() []routineCase {
	return []routineCase{
		{name: "all-killed-three-times", expected: "the cluster starts again without waiting for failure-timeout", run: testAllKilledThreeTimes},
		{name: "backing-off", expected: "a failed node backs off while its peers serve, and only then; a floating IP likewise", run: testBackingOff},
		{name: "boot-of-all-nodes", expected: "the DC is elected when all nodes are there, without waiting for dc-deadtime", run: testBootOfAllNodes},
		{name: "boot-without-one-node", expected: "two nodes wait for dc-deadtime before they fence the third", run: testBootWithoutOneNode},
		{name: "failure-without-dc", expected: "a server that fails while the DC is lost is recovered without waiting for a lost cancel result", run: testFailureWithoutDC},
	}
}

// waitWithoutTimer waits for a healthy cluster, but for less than the timers that it must not need.
func (f *fixture) waitWithoutTimer(t *testing.T, witness string, begin time.Time) {
	t.Helper()
	defer func(timeout time.Duration) { f.timeout = timeout }(f.timeout)
	f.timeout = beforeFailureTimeout
	f.waitService(t, witness, "before a timer ends")
	t.Logf("clients commit after %v", time.Since(begin).Round(100*time.Millisecond))
	f.waitHealthy(t, witness)
}

// countInJournals returns on how many nodes the journal of a unit has had a text since begin.
func (f *fixture) countInJournals(t *testing.T, begin time.Time, unit, text string) (count int) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		if strings.Contains(f.journalSince(t, node, begin, "--unit="+unit), text) {
			count++
		}
	}
	return count
}

func (f *fixture) setFailcount(t *testing.T, node, resource string) {
	t.Helper()
	f.run(t, node, "attrd_updater", "--name", "fail-count-"+resource+"#start_0", "--update", "INFINITY")
}

// testAllKilledThreeTimes also tests the recovery from the binary logs, because InnoDB does not flush a commit.
func testAllKilledThreeTimes(t *testing.T, f *fixture) {
	first := time.Now()
	for range 3 {
		begin := time.Now()
		if err := f.runOnAllNodes(t.Context(), "systemctl", "kill", "--kill-whom=main", "--signal=KILL", "mariadb.service"); err != nil {
			t.Fatal(err)
		}
		f.waitWithoutTimer(t, "db1", begin)
	}
	if f.countInJournals(t, first, "holdfast-unblock", "clearing the failures of galera") == 0 {
		t.Error("no node has reached migration-threshold")
	}
}

// testBackingOff sets the failcount of a failed start. It does not expire, because it has no time.
func testBackingOff(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	begin := time.Now()
	f.setFailcount(t, others[0], "galera")
	f.waitArbitrator(t, holder)
	f.waitUnitsDown(t, others[0])
	f.waitControllerIdle(t)
	time.Sleep(4 * time.Second) // longer than the service waits
	if f.countInJournals(t, begin, "holdfast-unblock", "clearing") > 0 {
		t.Errorf("%s does not back off, although its peers serve", others[0])
	}
	begin = time.Now()
	f.setFailcount(t, others[1], "galera")
	f.setFailcount(t, holder, "galera")
	f.waitPromoted(t, holder)
	f.waitWithoutTimer(t, holder, begin)

	holder, others = f.holder(t)
	begin = time.Now()
	for _, node := range append(others, holder) {
		f.setFailcount(t, node, "vip")
	}
	waitUntil(t, f.timeout, "the end of a ban of the floating IP", func(context.Context) (string, bool) {
		return "not in the journals", f.countInJournals(t, begin, "holdfast-unblock", "clearing the failures of vip") > 0
	})
	f.waitWithoutTimer(t, holder, begin)
}

// deadtimeMessage is in Pacemaker's log if dc-deadtime has passed.
const deadtimeMessage = "Input I_DC_TIMEOUT received in state S_PENDING"

func testBootOfAllNodes(t *testing.T, f *fixture) {
	f.powerOff(t, lab.NodeNames()...)
	begin := time.Now()
	f.powerOn(t, lab.NodeNames()...)
	f.waitWithoutTimer(t, "db1", begin)
	if f.countInJournals(t, begin, "pacemaker", deadtimeMessage) > 0 {
		t.Error("a node has waited for dc-deadtime")
	}
}

func testBootWithoutOneNode(t *testing.T, f *fixture) {
	f.powerOff(t, lab.NodeNames()...)
	begin := time.Now()
	f.powerOn(t, "db1", "db2")
	f.waitWithoutTimer(t, "db1", begin) // the fencing switches db3 on
	if f.countInJournals(t, begin, "pacemaker", deadtimeMessage) == 0 || f.countInJournals(t, begin, "holdfast-unblock", "starting the election") > 0 {
		t.Error("the nodes have not waited for dc-deadtime, although db3 was missing")
	}
}

func testFailureWithoutDC(t *testing.T, f *fixture) {
	dc := f.designatedController(t, "db1")
	others := slices.DeleteFunc(lab.NodeNames(), func(node string) bool { return node == dc })
	begin := time.Now()
	f.powerOff(t, dc)
	f.killMainProcess(t, others[0])
	f.killMainProcess(t, others[1])
	f.waitWithoutTimer(t, others[0], begin)
	if f.countInJournals(t, begin, "holdfast-unblock", "confirming") == 0 {
		t.Log("Pacemaker has not lost a cancel result")
	}
}
