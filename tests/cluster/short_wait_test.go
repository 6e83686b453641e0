//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// shortWaitCases are about the short evs.suspect_timeout after the death of a server.
func shortWaitCases() []routineCase {
	return []routineCase{
		{name: "short-wait-repair", expected: "the monitor restores a timeout that the agent left lowered, and keeps that of an operator", run: testShortWaitRepair},
		{name: "short-wait-off", expected: "the timeout is not lowered for an orderly stop, or with short_wait=false", run: testShortWaitOff},
	}
}

// testKilledServers kills a server 6 times, or 50 times in a long run, in turn with and without the floating IP. A client writes.
// It needs the default timeouts, and so the whole machine.
func testKilledServers(t *testing.T) {
	rounds := byLength(6, 50)
	f := newRoutineFixture(t, 1)
	f.client = f.startClient(t, "--interval", "10ms", "--limit", "2h")
	defer f.stopClient(t)
	usual := f.suspectTimeout(t, "db1")
	gaps := map[string][]time.Duration{}
	shortened := 0
	for round := range rounds {
		victim, others := f.holder(t)
		kind := "the holder"
		if round%2 == 1 {
			victim, kind = others[round/2%2], "another node"
		}
		gap, lowered := f.killAndRejoin(t, victim)
		t.Logf("round %d, %s (%s): longest gap %v, %d survivors lowered the timeout", round+1, kind, victim, gap.Round(time.Millisecond), lowered)
		gaps[kind] = append(gaps[kind], gap)
		if lowered == 2 {
			shortened++
		}
	}
	for kind, all := range gaps {
		slices.Sort(all)
		t.Logf("server killed on %s: median of the longest gap between commits %v, maximum %v", kind, all[len(all)/2], all[len(all)-1])
	}
	if shortened < rounds/2 {
		t.Errorf("both survivors lowered the timeout in only %d of %d rounds; see journalctl -t holdfast-short-wait", shortened, rounds)
	}
	for _, node := range lab.NodeNames() {
		f.waitSuspectTimeout(t, node, usual)
	}
}

// killAndRejoin kills the server of a node, and returns when the cluster is healthy again. The test fails if a
// survivor was non-primary meanwhile. It returns the longest gap between the client's commits until the
// service was back, and the number of survivors that lowered their timeout.
func (f *fixture) killAndRejoin(t *testing.T, victim string) (gap time.Duration, lowered int) {
	t.Helper()
	survivors := slices.DeleteFunc(lab.NodeNames(), func(node string) bool { return node == victim })
	for _, node := range survivors {
		f.waitPendingMonitor(t, node, "galera")
	}
	startID, err := f.serverStartID(t.Context(), victim)
	if err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	f.killMainProcess(t, victim)
	settled := time.Now().Add(100 * time.Millisecond) // answers from before the kill may still arrive
	waitUntil(t, f.timeout, "a write of the client after the kill on "+victim, func(context.Context) (string, bool) {
		summary, err := f.client.summarize(settled)
		return fmt.Sprint(summary, err), err == nil && len(summary.holders) > 0
	})
	summary, err := f.client.summarize(begin)
	if err != nil {
		t.Fatal(err)
	}
	waitUntil(t, f.timeout, "a new server on "+victim, func(ctx context.Context) (string, bool) {
		id, err := f.serverStartID(ctx, victim)
		return id, err == nil && id != "" && id != startID
	})
	f.waitHealthy(t, survivors[0])
	f.waitSynced(t)
	f.run(t, victim, "crm_resource", "--cleanup", "--resource=galera", "--node="+victim) // the third failure would ban the node
	f.run(t, victim, "crm_resource", "--wait", "--timeout", "120")
	f.waitHealthy(t, survivors[0])
	for _, node := range survivors {
		log := f.journalSince(t, node, begin, "--unit=mariadb.service")
		if !strings.Contains(log, "view(view_id(PRIM") || strings.Contains(log, "NON_PRIM") {
			t.Errorf("after the kill on %s, the survivor %s has not logged only primary views:\n%s", victim, node, log)
		}
		if f.hasLoweredTimeout(t, node, begin) {
			lowered++
		}
	}
	return summary.interruption, lowered
}

// killMainProcess kills the server of a node.
func (f *fixture) killMainProcess(t *testing.T, node string) {
	t.Helper()
	f.run(t, node, "systemctl", "kill", "--kill-whom=main", "--signal=KILL", "mariadb.service")
}

// journalSince returns the messages in the journal of a node since a time. selection is an option of journalctl.
func (f *fixture) journalSince(t *testing.T, node string, begin time.Time, selection string) string {
	t.Helper()
	return f.run(t, node, "journalctl", "--quiet", "--output=cat", selection, fmt.Sprintf("--since=@%d.%06d", begin.Unix(), begin.Nanosecond()/1000))
}

// hasLoweredTimeout reports whether the agent on a node has lowered evs.suspect_timeout since a time.
func (f *fixture) hasLoweredTimeout(t *testing.T, node string, begin time.Time) bool {
	t.Helper()
	return strings.Contains(f.journalSince(t, node, begin, "--identifier=holdfast-short-wait"), "lowered evs.suspect_timeout")
}

// suspectTimeout returns evs.suspect_timeout of the server on a node, in seconds.
func (f *fixture) suspectTimeout(t *testing.T, node string) string {
	t.Helper()
	return f.runSQL(t, node, `SELECT 0 + REGEXP_SUBSTR(@@wsrep_provider_options, '(?<=evs.suspect_timeout = PT)[0-9.]+')`)
}

// setSuspectTimeout sets evs.suspect_timeout of the server on a node, in seconds.
func (f *fixture) setSuspectTimeout(t *testing.T, node, seconds string) {
	t.Helper()
	f.runSQL(t, node, "SET GLOBAL wsrep_provider_options='evs.suspect_timeout=PT"+seconds+"S'")
}

// waitSuspectTimeout waits until suspectTimeout returns want.
func (f *fixture) waitSuspectTimeout(t *testing.T, node, want string) {
	t.Helper()
	waitUntil(t, f.timeout, "an evs.suspect_timeout of "+want+" s on "+node, func(context.Context) (string, bool) {
		got := f.suspectTimeout(t, node)
		return got, got == want
	})
}

// testShortWaitRepair gives the servers a timeout as an operator would, which a kill must not change. Then it
// leaves the state of an agent and a session that were both killed while the timeout was low.
func testShortWaitRepair(t *testing.T, f *fixture) {
	const note = "/run/holdfast/galera-galera.suspect-timeout"
	f.setLongMonitorTimeouts(t)
	node, others := f.holder(t)
	defer f.setSuspectTimeout(t, node, f.suspectTimeout(t, node))
	defer f.setSuspectTimeout(t, others[1], f.suspectTimeout(t, others[1]))
	f.setSuspectTimeout(t, node, "1.4")
	f.setSuspectTimeout(t, others[1], "1.4")
	if _, lowered := f.killAndRejoin(t, others[0]); lowered == 0 {
		t.Error("no survivor has lowered its timeout")
	}
	f.waitSuspectTimeout(t, node, "1.4")
	f.waitSuspectTimeout(t, others[1], "1.4")

	servers := f.serverStartIDs(t)
	for _, step := range []struct{ present, want string }{{"1.1", "1.4"}, {"1.25", "1.25"}} {
		f.setSuspectTimeout(t, node, step.present)
		f.run(t, node, "sh", "-c", "echo PT1.1S PT1.4S >"+note)
		waitUntil(t, f.timeout, "an empty "+note, func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, node, "cat", note)
			return out, err == nil && out == ""
		})
		if got := f.suspectTimeout(t, node); got != step.want {
			t.Errorf("the monitor found a timeout of %s s and left %s s, want %s s", step.present, got, step.want)
		}
	}
	f.checkServersNotRestarted(t, "after the repair", servers)
}

// testShortWaitOff closes connections of Galera in ways that must not lower the timeout.
func testShortWaitOff(t *testing.T, f *fixture) {
	f.setLongMonitorTimeouts(t)
	node, others := f.holder(t)
	f.waitPendingMonitor(t, node, "galera")
	begin := time.Now()
	f.putInStandby(t, others[0])
	f.waitServerStopped(t, others[0])
	f.run(t, node, "pcs", "node", "unstandby", others[0])
	f.waitHealthy(t, node)
	f.waitSynced(t)
	if f.hasLoweredTimeout(t, node, begin) {
		t.Errorf("%s lowered its timeout when %s stopped or joined", node, others[0])
	}

	servers := f.serverStartIDs(t)
	f.run(t, node, "pcs", "resource", "update", "galera", "short_wait=false")
	f.run(t, node, "crm_resource", "--wait", "--timeout", "120")
	f.checkServersNotRestarted(t, "after short_wait=false", servers)
	if _, lowered := f.killAndRejoin(t, others[0]); lowered != 0 {
		t.Errorf("%d survivors lowered their timeout with short_wait=false", lowered)
	}
}
