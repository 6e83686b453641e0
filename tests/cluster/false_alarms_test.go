//go:build lab

package cluster

import (
	"testing"
	"time"
)

// disturbance is something that happens in a healthy cluster, and that must not count as a failure.
type disturbance struct {
	name string
	// run causes the disturbance. other is a node without the floating IP.
	run      func(t *testing.T, f *fixture, holder, other string)
	restarts bool // run restarts the server of other
	// delaysWrites means that other writes wait for run, because Galera commits all transactions in one order.
	delaysWrites bool
}

// disturbances returns the disturbances of testNoFalseAlarms.
func disturbances() []disturbance {
	return []disturbance{
		{name: "saturated cores", run: func(t *testing.T, f *fixture, holder, _ string) {
			f.run(t, holder, "sh", "-c", `for core in $(seq "$(nproc)"); do timeout 60 sh -c 'while :; do :; done' & done; wait`)
		}},
		{name: "a large transaction", delaysWrites: true, run: func(t *testing.T, f *fixture, holder, _ string) {
			f.runSQL(t, holder, `CREATE OR REPLACE TABLE chaos.large (id INT PRIMARY KEY, text CHAR(100));
				INSERT INTO chaos.large SELECT seq, REPEAT('x', 100) FROM chaos.seq_1_to_250000; DROP TABLE chaos.large`)
		}},
		{name: "an upgrade of the agents", run: func(t *testing.T, f *fixture, _, _ string) { f.upgradeAgents(t) }},
		{name: "a state transfer", restarts: true, run: func(t *testing.T, f *fixture, holder, other string) {
			f.putInStandby(t, other)
			f.forceSST(t, other)
			f.run(t, holder, "pcs", "node", "unstandby", other)
		}},
	}
}

// testNoFalseAlarms runs a cluster with normal load, and causes each disturbance once, or in turn for the time in the
// environment variable DURATION. Pacemaker must count no failure, and no
// floating IP or server may stop or move without a request.
func testNoFalseAlarms(t *testing.T) {
	duration := testDuration(t, 0)
	f := startLab(t)
	f.client = f.startClient(t, "--limit", (duration + time.Hour).String())
	defer f.stopClient(t)
	f.measurePlannedMove(t)
	all := disturbances()
	for n, begin := 0, time.Now(); n < len(all) || time.Since(begin) < duration; n++ {
		f.checkNoFalseAlarm(t, all[n%len(all)])
	}
}

// checkNoFalseAlarm causes a disturbance and waits with only normal load. It fails the test if the client
// was interrupted for much longer than by a planned move or by the disturbance itself, if the
// floating IP has moved, if a server was restarted, or if Pacemaker has counted a failure. It also
// fails if a server has joined or left the Galera cluster; if the disturbance restarts a server,
// only later changes count.
func (f *fixture) checkNoFalseAlarm(t *testing.T, d disturbance) {
	t.Helper()
	holder, others := f.holder(t)
	begin, servers, members := time.Now(), f.serverStartIDs(t), f.membershipID(t, holder)
	d.run(t, f, holder, others[0])
	took := time.Since(begin)
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	if d.restarts {
		servers[others[0]], members = f.serverStartIDs(t)[others[0]], f.membershipID(t, holder)
	}
	time.Sleep(byLength(30*time.Second, 2*time.Minute)) // each monitor runs again in this time
	when := "after " + d.name
	if d.delaysWrites {
		f.checkInterruptionAgainst(t, when, begin, 0, took, d.name)
	} else {
		f.checkInterruption(t, when, begin, 0)
	}
	f.checkServersNotRestarted(t, when, servers)
	if now := f.membershipID(t, holder); now != members {
		t.Errorf("%s: the members of the Galera cluster have changed: the membership has the ID %s, was %s", when, now, members)
	}
	for _, line := range f.failCountChanges(t, holder, begin) {
		t.Errorf("%s: a fail count has changed: %s", when, line)
	}
}

// membershipID returns a number that changes when a server joins or leaves the Galera cluster.
func (f *fixture) membershipID(t *testing.T, node string) string {
	t.Helper()
	return f.runSQL(t, node, "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'WSREP_CLUSTER_CONF_ID'")
}
