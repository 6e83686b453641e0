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

// fitnessCases are about servers that run, but cannot commit the writes of clients.
func fitnessCases() []routineCase {
	return []routineCase{
		{name: "obstacles", expected: "the floating IP leaves a locked or refusing server, goes to no such server, and nothing restarts", run: testObstacles},
		{name: "lost-accounts", expected: "the floating IP leaves a server that has lost its accounts", run: testLostAccounts},
		{name: "disk-stalls",
			expected: "the floating IP avoids a disk that stalled seconds ago; a lasting stall restarts the server, without fencing",
			run: inTurn(
				step{"hiccups", testDiskHiccups},
				step{"lasting", testLastingDiskStall},
			)},
		{name: "outvoted", expected: "an outvoted node waits without space, and otherwise keeps its rows beside those of the SST", run: testOutvotedNode},
	}
}

// startSession runs SQL statements on a node in the background, and returns a function that ends the session.
func (f *fixture) startSession(t *testing.T, node, statements string) (end func()) {
	t.Helper()
	unit := fmt.Sprintf("session-%d", time.Now().UnixNano())
	f.run(t, node, "systemd-run", "--quiet", "--collect", "--unit", unit, "mariadb", noCausalReads, "-e", statements)
	return func() { _, _ = f.Exec(context.WithoutCancel(t.Context()), node, "systemctl", "stop", unit) } // it may have ended
}

// setServerParameter sets parameters of the resource galera. restoreHealth undoes it.
func (f *fixture) setServerParameter(t *testing.T, parameters ...string) {
	t.Helper()
	f.run(t, "db1", append([]string{"pcs", "resource", "update", "galera", "--wait=120"}, parameters...)...)
}

// waitFitness waits until the fitness of a node begins with one of these texts.
func (f *fixture) waitFitness(t *testing.T, node string, want ...string) {
	t.Helper()
	waitUntil(t, f.timeout, fmt.Sprintf("%s to have the fitness %q", node, want), func(ctx context.Context) (string, bool) {
		value := f.nodeAttribute(ctx, node, "galera-fitness")
		return value, slices.ContainsFunc(want, func(w string) bool { return strings.HasPrefix(value, w) && (w != "" || value == "") })
	})
}

// waitStatusText waits until pcs status, without options, shows a text.
func (f *fixture) waitStatusText(t *testing.T, text string) {
	t.Helper()
	waitUntil(t, f.timeout, "pcs status to show "+text, func(ctx context.Context) (string, bool) {
		out, _ := f.Exec(ctx, "db1", "crm_mon", "--one-shot") // pcs prints this output, but needs a second to start
		return out, strings.Contains(out, text)
	})
}

// testObstacles puts each obstacle on the node with the floating IP and on one other node. The third node must get the
// floating IP. restart_after is short, so that a restart would show.
func testObstacles(t *testing.T, f *fixture) {
	f.setServerParameter(t, "restart_after=10")
	before := f.serverStartIDs(t)
	setting := func(do, undo string) func(string) func() {
		return func(node string) func() {
			f.runSQL(t, node, "SET GLOBAL "+do)
			return func() { f.runSQL(t, node, "SET GLOBAL "+undo) }
		}
	}
	for i, obstacle := range []struct {
		fitness string
		begin   func(node string) (end func())
	}{
		{"unfit read-only", setting("read_only=1", "read_only=0")},
		{"unfit refusing", setting("wsrep_reject_queries=ALL", "wsrep_reject_queries=NONE")},
		{"unfit locked", func(node string) func() {
			return f.startSession(t, node, "FLUSH TABLES WITH READ LOCK; DO SLEEP(600)")
		}},
	} {
		holder, others := f.holder(t)
		bad, good := others[i%2], others[1-i%2]
		endBad := obstacle.begin(bad)
		f.waitFitness(t, bad, obstacle.fitness)
		endHolder := obstacle.begin(holder)
		f.waitFitness(t, holder, obstacle.fitness)
		f.waitFloatingIPOn(t, good)
		f.waitService(t, good, "with "+obstacle.fitness+" on the other nodes")
		if obstacle.fitness == "unfit locked" {
			f.waitStatusText(t, "commits wait for a global read lock")
			time.Sleep(12 * time.Second) // longer than restart_after
		}
		endBad()
		endHolder()
		f.waitFitness(t, bad, "usable recovered", "")
		f.waitFitness(t, holder, "usable recovered", "")
		f.waitFloatingIPOn(t, good)
	}
	f.checkServersNotRestarted(t, "after the obstacles", before)
}

// testLostAccounts deletes the accounts on one node, as an import of the database mysql does.
func testLostAccounts(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	f.runSQL(t, holder, "SET wsrep_on=0, sql_log_bin=0; DELETE FROM mysql.global_priv; FLUSH LOCAL PRIVILEGES")
	f.waitFitness(t, holder, "unfit no-login")
	f.waitFloatingIPMoved(t, others[0], holder)
	f.waitService(t, others[0], "after "+holder+" has lost its accounts")
	f.putInStandby(t, holder)
	f.forceSST(t, holder)
	f.run(t, others[0], "pcs", "node", "unstandby", holder)
	f.waitHealthy(t, others[0])
	f.waitSynced(t)
}

// freezeDisk stalls the data disk of a node until the returned function is called.
func (f *fixture) freezeDisk(t *testing.T, node string) (thaw func()) {
	t.Helper()
	f.run(t, node, "fsfreeze", "--freeze", "/var/lib/mysql")
	thaw = func() {
		_, _ = f.Exec(context.WithoutCancel(t.Context()), node, "fsfreeze", "--unfreeze", "/var/lib/mysql")
	} // also if it is not frozen
	t.Cleanup(thaw)
	return thaw
}

// testDiskHiccups stalls the disk under the floating IP twice, each time until it has moved.
func testDiskHiccups(t *testing.T, f *fixture) {
	for _, node := range lab.NodeNames() {
		f.waitFitness(t, node, "")
	}
	before := f.serverStartIDs(t)
	var visited []string
	for range 2 {
		holder, others := f.holder(t)
		visited = append(visited, holder)
		thaw := f.freezeDisk(t, holder)
		f.waitFloatingIPMoved(t, others[0], holder)
		thaw()
		f.waitFitness(t, holder, "usable recovered")
	}
	if holder, _ := f.holder(t); slices.Contains(visited, holder) {
		t.Errorf("the floating IP went from %v back to %s", visited, holder)
	}
	f.checkServersNotRestarted(t, "after short stalls", before)
}

// testLastingDiskStall keeps a disk stalled until Pacemaker has stopped its server. The process cannot end meanwhile.
func testLastingDiskStall(t *testing.T, f *fixture) {
	f.setServerParameter(t, "restart_after=10")
	holder, others := f.holder(t)
	fencings, pid := f.countFencings(t, others[0], holder), f.serverPID(t, holder)
	thaw := f.freezeDisk(t, holder)
	f.waitFailureReason(t, others[0], holder, "has not advanced for 10s")
	f.waitStatus(t, others[0], holder+" to be demoted", func(s clusterStatus) bool { return !slices.Contains(s.Promoted(), holder) })
	f.moveFloatingIPBetween(t, others)
	thaw()
	f.waitServerPID(t, holder, "a new server", func(now string) bool { return now != "0" && now != pid })
	f.waitHealthy(t, others[0])
	f.waitSynced(t)
	if f.countFencings(t, others[0], holder) != fencings {
		t.Errorf("%s was fenced", holder)
	}
}

// moveFloatingIPBetween moves the floating IP to the one of two nodes that does not have it.
func (f *fixture) moveFloatingIPBetween(t *testing.T, nodes []string) {
	t.Helper()
	s := f.waitStatus(t, nodes[0], "the floating IP", func(s clusterStatus) bool { return len(s.Running("vip")) == 1 })
	to := nodes[0]
	if s.Running("vip")[0] == to {
		to = nodes[1]
	}
	f.run(t, to, "crm_resource", "--move", "--resource", "vip", "--node", to)
	f.waitFloatingIPOn(t, to)
	f.run(t, to, "crm_resource", "--clear", "--resource", "vip")
}

// testReservedConnection fills all connections of a server, also the one that is reserved for administrators.
func testReservedConnection(t *testing.T, f *fixture) {
	f.setServerParameter(t, "restart_after=10")
	before := f.serverStartIDs(t)
	_, others := f.holder(t)
	node := others[0]
	f.run(t, node, "sh", "-c", `mariadb -e 'SET GLOBAL max_connections=10'
		end=$(($(date +%s) + 25))
		for i in $(seq 14); do
			(while left=$((end - $(date +%s))); [ $left -gt 0 ]; do mariadb -e "DO SLEEP($left)"; sleep 0.1; done) >/dev/null 2>&1 &
		done`)
	f.waitStatusText(t, "clients use all connections")
	f.waitFitness(t, node, "", "usable recovered")
	f.runSQL(t, node, "SET GLOBAL max_connections=151")
	f.checkServersNotRestarted(t, "after all connections were in use", before)
}

// testOutvotedNode gives one node rows that the others lack, as the conversion of a MyISAM table does, and changes one of them.
func testOutvotedNode(t *testing.T, f *fixture) {
	const filler, kept = "/var/lib/mysql/filler.sst", "/var/lib/mysql/.holdfast-inconsistent.sst"
	holder, others := f.holder(t)
	node := others[0]
	f.runSQL(t, node, `CREATE TABLE app.lonely (id INT PRIMARY KEY, note VARCHAR(30));
		SET wsrep_on=0, sql_log_bin=0; INSERT INTO app.lonely SELECT seq, 'only-on-this-node' FROM app.seq_1_to_100`)
	f.changeNode(t, node, `mkdir -p `+kept+`/holdfast-earlier; chown -R mysql: `+kept+`
		fallocate --length $(($(df --output=avail /var/lib/mysql | tail -n 1) - 60000))K `+filler, "rm -rf "+filler+" "+kept)
	_, _ = f.Exec(t.Context(), node, "mariadb", "-e", "UPDATE app.lonely SET note = 'changed' WHERE id = 1") // the vote can end the session
	f.waitStatusText(t, "inconsistent data cannot be kept")
	f.waitArbitrator(t, holder)
	if log := f.run(t, node, "journalctl", "--unit=pacemaker", "--since=-5min", "--output=cat"); !strings.Contains(log, node+" is inconsistent") {
		t.Errorf("Pacemaker's log does not call %s inconsistent", node)
	}
	f.run(t, node, "rm", filler)
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	if rows := f.runSQL(t, node, "SELECT COUNT(*) FROM app.lonely; SHOW DATABASES LIKE '%holdfast-%'"); rows != "0" {
		t.Errorf("after the SST, %s has the rows and additional databases %q, want no rows and none", node, rows)
	}
	if copies := strings.Fields(f.run(t, node, "ls", kept)); len(copies) != 2 || copies[1] != "holdfast-earlier" {
		t.Errorf("%s has the copies %q, want the new and the earlier one", node, copies)
	}
	f.run(t, node, "grep", "--quiet", "--recursive", "only-on-this-node", kept)
	f.putInStandby(t, others[1]) // the node with the copy must work as a donor
	f.forceSST(t, others[1])
	f.run(t, holder, "pcs", "node", "unstandby", others[1])
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	f.runSQL(t, holder, "DROP TABLE app.lonely")
	f.undoAllChanges(t)
}

// testRestartAlways kills all servers while a drop-in tells systemd to restart them.
func testRestartAlways(t *testing.T, f *fixture) {
	const file = "/etc/systemd/system/mariadb.service.d/zz.conf"
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, `mkdir -p $(dirname `+file+`); printf '[Service]\nRestart=always\n' >`+file+`; systemctl daemon-reload`, "rm -f "+file)
	}
	before := f.serverPID(t, "db1")
	if err := f.runOnAllNodes(t.Context(), "pkill", "-KILL", "-x", "mariadbd"); err != nil {
		t.Fatal(err)
	}
	f.waitServerPID(t, "db1", "a new server", func(pid string) bool { return pid != "0" && pid != before })
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	log := f.run(t, "db1", "cat", "/var/log/pacemaker/pacemaker.log")
	if !strings.Contains(log, file+" sets Restart=") || strings.Contains(log, "systemd reports mariadb.service as active") {
		t.Errorf("the log of db1 does not name %s, or a demote has failed", file)
	}
	f.undoAllChanges(t)
}
