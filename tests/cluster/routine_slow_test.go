//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// slowCases are about servers that work, but need long.
func slowCases() []routineCase {
	return []routineCase{
		{name: "slow-node", expected: "the other nodes go on without a slow one, which catches up, or is taken out beyond max_backlog",
			run: inTurn(
				step{"catches up", testSlowNode},
				step{"backlog", testBacklog},
			)},
		{name: "cluster-stalls", expected: "a long ALTER and a table without a primary key show in pcs status, and move and restart nothing", run: testClusterStalls},
		{name: "standby-during-alter", expected: "a server ends its ALTER after its stop has returned, and the floating IP can move meanwhile", run: testStandbyDuringAlter},
		{name: "alter-during-join", expected: "a joiner that applies an ALTER for longer than restart_after is not restarted", run: testAlterDuringJoin},
		{name: "slow-last-view", expected: "an election uses a view whose reading outlasts the monitor, and pcs status shows the wait", run: testSlowLastView},
	}
}

// slowValue is an SQL expression that takes about 40 ms for a row with an id of four digits.
const slowValue = "SHA2(REPEAT(id,2000000),512)"

// createSlowAlter creates a table, and returns a statement that takes about 40 ms for each of its rows on each node.
func (f *fixture) createSlowAlter(t *testing.T, rows int) string {
	t.Helper()
	f.runSQL(t, "db1", fmt.Sprintf("CREATE OR REPLACE TABLE app.slow (id INT PRIMARY KEY); INSERT INTO app.slow SELECT seq FROM app.seq_1000_to_%d", 999+rows))
	return "ALTER TABLE app.slow ADD h CHAR(128) AS (" + slowValue + ") PERSISTENT"
}

// outrunNode writes 2,000 rows on the node with the floating IP, and returns another node that needs about 20 s for the
// first of them. Only that node has the column that takes the time.
func (f *fixture) outrunNode(t *testing.T) (slow string) {
	t.Helper()
	holder, others := f.holder(t)
	slow = others[1]
	f.waitFitness(t, others[0], "", "usable recovered")
	// If the slow node created the table, it would count as the origin, and the repair would give its column to the other nodes.
	f.runSQL(t, holder, "CREATE OR REPLACE TABLE app.slow (id INT PRIMARY KEY)")
	f.runSQL(t, slow, `SET STATEMENT wsrep_sync_wait=1 FOR SELECT * FROM app.slow;
		SET GLOBAL wsrep_slave_threads=1; SET wsrep_on=0, sql_log_bin=0;
		ALTER TABLE app.slow ADD h TEXT AS (IF(id < 1100, CONCAT(`+strings.Repeat(slowValue+",", 5)+`''), '')) PERSISTENT`)
	f.run(t, holder, "sh", "-ec", `seq 1000 2999 | sed 's/.*/INSERT INTO app.slow (id) VALUES (&);/' | mariadb`)
	return slow
}

// checkCaughtUp waits until the slow node of outrunNode has all rows and takes part in flow control.
func (f *fixture) checkCaughtUp(t *testing.T, slow string) {
	t.Helper()
	f.waitHealthy(t, slow)
	f.waitSynced(t)
	f.waitFitness(t, slow, "usable recovered", "")
	if got := f.runSQL(t, slow, "SET wsrep_sync_wait=1; SELECT COUNT(*), @@wsrep_provider_options LIKE '%gcs.fc_limit = 256;%' FROM app.slow"); got != "2000\t1" {
		t.Errorf("%s has %q as its rows and as whether it has its limit back, want 2000 and 1", slow, got)
	}
	f.runSQL(t, slow, "SET GLOBAL wsrep_slave_threads=4")
	f.runOnHolder(t, "DROP TABLE app.slow")
}

func testSlowNode(t *testing.T, f *fixture) {
	before := f.serverStartIDs(t)
	holder, _ := f.holder(t)
	slow := f.outrunNode(t)
	if log := f.run(t, slow, "cat", "/var/log/pacemaker/pacemaker.log"); !strings.Contains(log, "too slow: the other nodes go on") {
		t.Errorf("the writes have waited for %s", slow)
	}
	f.checkCaughtUp(t, slow)
	f.waitFloatingIPOn(t, holder)
	f.checkServersNotRestarted(t, "after a node was slow", before)
}

func testBacklog(t *testing.T, f *fixture) {
	f.setServerParameter(t, "max_backlog=1") // 1,024 write-sets
	slow := f.outrunNode(t)
	f.waitFailureReason(t, otherNode(slow), slow, "max_backlog")
	f.checkCaughtUp(t, slow)
}

func testClusterStalls(t *testing.T, f *fixture) {
	f.setServerParameter(t, "restart_after=10")
	before := f.serverStartIDs(t)
	holder, others := f.holder(t)
	starts := f.lastStarts(t)
	f.runSQL(t, holder, "CREATE OR REPLACE TABLE app.keyless (a INT, b CHAR(32)); INSERT INTO app.keyless SELECT seq, MD5(seq) FROM app.seq_1_to_11000")
	for statement, reason := range map[string]string{
		f.createSlowAlter(t, 350):                 "for a schema change",
		"DELETE FROM app.keyless ORDER BY a DESC": "for a large transaction",
	} {
		f.runSQL(t, others[0], "SET wsrep_sync_wait=1; SELECT COUNT(*) FROM app.keyless") // the session does not wait for the rows
		f.startSession(t, others[0], statement)
		f.waitStatusText(t, reason)
		f.waitService(t, holder, "after the stall")
		for _, node := range lab.NodeNames() {
			f.waitFitness(t, node, "", "usable recovered")
		}
	}
	f.runSQL(t, holder, "DROP TABLE app.slow, app.keyless")
	f.checkLastStarts(t, "after the stalls", starts)
	f.checkServersNotRestarted(t, "after the stalls", before)
}

func testStandbyDuringAlter(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	node, rest := others[0], []string{holder, others[1]}
	f.startSession(t, holder, f.createSlowAlter(t, 900)) // it must outlast the move, which waits 8 s for the comparison after DDL
	f.waitFitness(t, holder, "usable schema-change")
	pid := f.serverPID(t, node)
	f.run(t, holder, "crm_standby", "--node", node, "--update", "on")
	waitUntil(t, f.timeout, "the stop on "+node+" to return", func(ctx context.Context) (string, bool) {
		value := f.nodeAttribute(ctx, node, "galera-stopping")
		return value, value == "true"
	})
	f.moveFloatingIPBetween(t, rest)
	f.run(t, holder, "crm_standby", "--node", node, "--delete")
	if now, position := f.serverPID(t, node), f.nodeAttribute(t.Context(), node, "galera-position"); now != pid || position != "" {
		t.Errorf("%s has the process %s and the position %q, want the process %s that runs the ALTER, and no position", node, now, position, pid)
	}
	f.waitServerPID(t, node, "a new server", func(now string) bool { return now != "0" && now != pid })
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	f.checkIST(t, node)
	if value := f.nodeAttribute(t.Context(), node, "galera-stopping"); value != "" {
		t.Errorf("%s still has galera-stopping=%s", node, value)
	}
	f.runSQL(t, holder, "DROP TABLE app.slow")
}

func testAlterDuringJoin(t *testing.T, f *fixture) {
	f.setServerParameter(t, "restart_after=10")
	holder, others := f.holder(t)
	node, alter := others[0], f.createSlowAlter(t, 1200)
	f.putInStandby(t, node)
	f.runSQL(t, holder, alter)
	f.run(t, holder, "pcs", "node", "unstandby", node)
	f.waitServerPID(t, node, "a server", func(pid string) bool { return pid != "0" })
	pid := f.serverPID(t, node)
	f.moveFloatingIPBetween(t, []string{holder, others[1]}) // the start must not delay it
	f.waitNodeState(t, node, "joining since ")
	if state := f.nodeAttribute(t.Context(), node, "galera-state"); strings.Contains(state, "MB received") {
		t.Errorf("the state of an IST is %q", state)
	}
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	if now := f.serverPID(t, node); now != pid {
		t.Errorf("the joiner was restarted: it is process %s, was %s", now, pid)
	}
	f.runSQL(t, holder, "DROP TABLE app.slow")
}

// testSlowLastView kills two servers while the third node is in standby. Their election needs their last views.
func testSlowLastView(t *testing.T, f *fixture) {
	const program = "/usr/local/bin/slow-mariadbd"
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, `printf '#!/bin/sh\ncase "$*" in *--bootstrap*) sleep 35;; esac\nexec /usr/sbin/mariadbd "$@"\n' >`+program+"; chmod 755 "+program,
			"ln -sf /usr/sbin/mariadbd "+program)
	}
	f.setServerParameter(t, "binary="+program)
	f.putInStandby(t, "db3")
	f.waitArbitrator(t, "db1")
	for _, node := range []string{"db1", "db2"} {
		f.run(t, node, "pkill", "-STOP", "-x", "mariadbd")
	}
	_ = f.runOnAllNodes(t.Context(), "pkill", "-KILL", "-x", "mariadbd") // db3 has no server
	f.waitStatusText(t, "has read the members of the last primary component")
	f.waitStatus(t, "db1", "a cluster without db3", func(s clusterStatus) bool { return slices.Equal(s.Promoted(), []string{"db1", "db2"}) })
	f.undoAllChanges(t)
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.waitHealthy(t, "db1")
}
