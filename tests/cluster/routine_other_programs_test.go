//go:build lab

package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// otherProgramCases are about programs that run beside the cluster.
func otherProgramCases() []routineCase {
	return []routineCase{
		{name: "daemon-reexec", expected: "no action fails while systemd executes itself again and again", run: testDaemonReexec},
		{name: "snapshot-lock", expected: "the read lock of a snapshot ends on the holder, lasts on another node, and moves nothing",
			run: testSnapshotLock},
	}
}

// testDaemonReexec restarts a server while systemd leaves the bus all the time, on its node and on the holder.
func testDaemonReexec(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	node, before := others[0], f.serverStartIDs(t)
	const loop = "systemd-run --quiet --collect --unit=reexec " +
		"sh -c 'while sleep 1; do systemctl daemon-reexec && echo >>/run/reexecs; done'"
	for _, n := range []string{holder, node} {
		f.changeNode(t, n, "rm -f /run/reexecs; "+loop, "for i in 1 2 3 4 5; do systemctl stop reexec && break; sleep 0.3; done")
	}
	for range 2 {
		f.run(t, others[1], "pcs", "node", "standby", node, "--wait=200")
		f.waitUnitsDown(t, node)
		f.run(t, others[1], "pcs", "node", "unstandby", node)
		f.waitHealthy(t, others[1])
		f.waitSynced(t)
	}
	f.undoAllChanges(t)
	for _, n := range []string{holder, node} {
		if count := len(f.run(t, n, "cat", "/run/reexecs")); count < 5 {
			t.Errorf("systemd on %s was executed again only %d times", n, count)
		}
	}
	f.checkNoFailedActions(t)
	after := f.serverStartIDs(t)
	if now, _ := f.holder(t); now != holder || after[holder] != before[holder] || after[node] == before[node] {
		t.Errorf("the holder was %s, and is %s; the servers were %v, and are %v; only that of %s must restart",
			holder, now, before, after, node)
	}
}

// testSnapshotLock sends the statements of Debezium's first snapshot, with the account of the guide for replicas.
func testSnapshotLock(t *testing.T, f *fixture) {
	holder := f.waitCalm(t, vip)
	f.runSQL(t, holder, "CREATE OR REPLACE USER debezium IDENTIFIED BY 'secret';"+
		"GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO debezium")
	runAtEnd(t, func(ctx context.Context) error {
		_, err := f.Exec(ctx, "db1", "mariadb", "-e", "DROP USER debezium; DROP TABLE IF EXISTS mysql.holdfast_gtids")
		return err
	})
	snapshot := func(host string) string {
		return `{ echo "SET SESSION wsrep_sync_wait=0; FLUSH TABLES WITH READ LOCK; START TRANSACTION WITH CONSISTENT SNAPSHOT;"
			echo "SHOW MASTER STATUS; SHOW GLOBAL VARIABLES LIKE 'GTID_BINLOG_POS'; SHOW CREATE TABLE app.items;"; sleep 8
			echo "UNLOCK TABLES; SELECT note FROM app.items; COMMIT;"
		} | mariadb --host=` + host + " --user=debezium --password=secret --skip-ssl --skip-reconnect"
	}
	const attempts = 3
	for range attempts {
		f.checkExit(t, "db1", 1, snapshot(lab.FloatingIP), "ERROR (2006|2013|2026|1927)")
		if now := f.waitCalm(t, vip); now != holder {
			t.Fatalf("the lock moved the floating IP from %s to %s", holder, now)
		}
	}
	log := f.run(t, holder, "cat", "/var/log/pacemaker/pacemaker.log")
	if strings.Count(log, "a global read lock stopped all writes") < attempts {
		t.Errorf("the log of Pacemaker on %s does not name the cause each time", holder)
	}

	other := lab.Nodes()[slices.Index(lab.NodeNames(), otherNode(holder))]
	f.checkExit(t, "db1", 0, snapshot(other.Address), `gtid_binlog_pos\s+0-1-\d+`, "first")
	if now := f.waitCalm(t, vip); now != holder {
		t.Errorf("a lock on %s moved the floating IP from %s to %s", other.Name, holder, now)
	}
}
