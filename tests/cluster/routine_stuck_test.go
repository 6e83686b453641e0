//go:build lab

package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// stuckCases are about servers that hold up the cluster, and do no work.
func stuckCases() []routineCase {
	return []routineCase{
		{name: "stuck-appliers", expected: "two deadlocked servers restart one after another, and the third one stays primary", run: testStuckAppliers},
		{name: "stuck-joiner", expected: "the others go on without a stuck joiner, which restarts", run: testStuckJoiner},
		{name: "stuck-beside-joiner", expected: "a join that may depend on a stuck server begins again, so that the server can restart", run: testStuckBesideJoiner},
		{name: "waiting-alter", expected: "an ALTER that waits for the lock of a client restarts nothing", run: testWaitingAlter},
	}
}

// deadlockTables creates the tables of deadlockLoads.
const deadlockTables = `DROP TABLE IF EXISTS c, a, b; CREATE TABLE a (id INT PRIMARY KEY); CREATE TABLE b (id INT PRIMARY KEY);
	CREATE TABLE c (id INT PRIMARY KEY, a INT, b INT, FOREIGN KEY (a) REFERENCES a (id), FOREIGN KEY (b) REFERENCES b (id))`

// deadlockLoads returns the statements of some sessions, which deadlock several appliers on the other nodes within seconds. OPTIMIZE
// locks the child table c, and so do the writes to b, which Galera takes for independent.
func deadlockLoads() []string {
	loads := []string{"OPTIMIZE TABLE a; DO SLEEP(0.5);"}
	for id := range 4 {
		loads = append(loads, fmt.Sprintf("INSERT IGNORE INTO b VALUES (%d); DELETE FROM b WHERE id = %[1]d; DO SLEEP(0.005);", id))
	}
	return loads
}

// startDeadlocks repeats deadlockLoads on a node.
func (f *fixture) startDeadlocks(t *testing.T, node string) (end func()) {
	t.Helper()
	f.runSQL(t, node, "USE app; "+deadlockTables)
	return f.repeatSQL(t, node, deadlockLoads()...)
}

// repeatSQL repeats each of the statements in a session of its own, also after errors, until end.
func (f *fixture) repeatSQL(t *testing.T, node string, statements ...string) (end func()) {
	t.Helper()
	for i, statement := range statements {
		f.run(t, node, "systemd-run", "--quiet", "--collect", fmt.Sprint("--unit=repeat-", i),
			"sh", "-c", "while sleep 0.1; do yes '"+statement+"' | mariadb app >/dev/null 2>&1; done")
	}
	return func() { _, _ = f.Exec(context.WithoutCancel(t.Context()), node, "systemctl", "stop", "repeat-*") } // they may have ended
}

// setAppliers sets wsrep_slave_threads. It also makes the agents forget that a node was stuck, for the next case.
func (f *fixture) setAppliers(t *testing.T, count int, nodes ...string) {
	t.Helper()
	for _, node := range nodes {
		f.run(t, node, "sh", "-ec", `sed -i '/^saw-stuck /d; /^appliers /d' $(grep -ls '^phase ' /run/holdfast/*)`)
		f.runSQL(t, node, fmt.Sprint("SET GLOBAL wsrep_slave_threads=", count))
	}
}

// waitRestartedAsStuck waits until the agent has restarted the stuck server of a node.
func (f *fixture) waitRestartedAsStuck(t *testing.T, node string, begin time.Time) {
	t.Helper()
	waitUntil(t, f.timeout, "the restart of the stuck server on "+node, func(ctx context.Context) (string, bool) {
		out, _ := f.Exec(ctx, node, "journalctl", "--quiet", "--output=cat", "--unit=pacemaker", fmt.Sprint("--since=@", begin.Unix()), "--grep=Result of monitor.*stuck: the server")
		return f.nodeAttribute(ctx, node, "galera-fitness"), out != ""
	})
}

// checkStayedPrimary fails if the server of a node has been outside of the primary component since begin.
func (f *fixture) checkStayedPrimary(t *testing.T, node string, begin time.Time) {
	t.Helper()
	log := f.run(t, node, "journalctl", "--quiet", "--output=cat", "--unit=mariadb", fmt.Sprint("--since=@", begin.Unix()))
	if strings.Contains(log, "Received NON-PRIMARY") || !strings.Contains(log, "New COMPONENT: primary = yes") {
		t.Errorf("%s has not gone through the changes of the members as a primary server", node)
	}
}

func testStuckAppliers(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	pid, begin := f.serverPID(t, holder), time.Now()
	end := f.startDeadlocks(t, holder)
	defer end()
	for _, node := range others {
		f.waitRestartedAsStuck(t, node, begin)
	}
	f.waitHealthy(t, holder) // while the statements go on
	f.waitSynced(t)
	end()
	f.checkMoves(t, "deadlocked appliers", begin, 0)
	f.checkStayedPrimary(t, holder, begin)
	if now := f.serverPID(t, holder); now != pid {
		t.Errorf("the most advanced server was restarted")
	}
	for _, node := range others {
		if got := f.runSQL(t, node, "SELECT @@wsrep_slave_threads"); got != "1" {
			t.Errorf("%s has %s appliers after the deadlock, want 1", node, got)
		}
	}
	f.setAppliers(t, 4, lab.NodeNames()...)
	f.runSQL(t, holder, "DROP TABLE app.c, app.a, app.b")
}

// testStuckJoiner lets only a joiner have several appliers, so that it deadlocks on the writes that it has missed.
func testStuckJoiner(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	joiner, members := others[0], []string{holder, others[1]}
	f.putInStandby(t, joiner)
	f.setAppliers(t, 1, members...)
	f.forceSST(t, joiner)
	begin := time.Now()
	end := f.startDeadlocks(t, holder)
	defer end()
	f.run(t, holder, "pcs", "node", "unstandby", joiner)
	f.waitRestartedAsStuck(t, joiner, begin)
	end()
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	f.checkMoves(t, "a stuck joiner", begin, 0)
	for _, node := range members {
		f.checkStayedPrimary(t, node, begin)
	}
	f.setAppliers(t, 4, lab.NodeNames()...)
	f.runSQL(t, holder, "DROP TABLE app.c, app.a, app.b")
}

// testStuckBesideJoiner suspends an SST from the holder, and lets the third node deadlock meanwhile.
func testStuckBesideJoiner(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	joiner, stuck := others[0], others[1]
	f.changeNode(t, joiner, "printf '[mariadbd]\\nwsrep_sst_donor="+holder+"\\n' >/etc/mysql/mariadb.conf.d/99-donor.cnf", "rm /etc/mysql/mariadb.conf.d/99-donor.cnf")
	f.startSuspendedSST(t, joiner, holder)
	begin := time.Now()
	end := f.startDeadlocks(t, holder)
	defer end()
	f.waitRestartedAsStuck(t, stuck, begin)
	f.waitService(t, holder, "while the SST is still suspended")
	end()
	f.continueSST(t)
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	f.checkMoves(t, "a stuck server beside a joiner", begin, 0)
	f.checkStayedPrimary(t, holder, begin)
	f.undoAllChanges(t)
	f.setAppliers(t, 4, lab.NodeNames()...)
	f.runSQL(t, holder, "DROP TABLE app.c, app.a, app.b")
}

// testWaitingAlter holds a lock on each node without the floating IP, so that neither is released. Galera does not break
// the locks of a session that does not replicate, nor those of FOR EXPORT.
func testWaitingAlter(t *testing.T, f *fixture) {
	before := f.serverStartIDs(t)
	holder, others := f.holder(t)
	f.runSQL(t, holder, "CREATE OR REPLACE TABLE app.locked (id INT PRIMARY KEY); INSERT INTO app.locked VALUES (1)")
	var ends []func()
	for i, lock := range []string{"LOCK TABLES app.locked READ", "FLUSH TABLES app.locked FOR EXPORT"} {
		f.runSQL(t, others[i], "SET wsrep_sync_wait=1; SELECT * FROM app.locked")
		ends = append(ends, f.startSession(t, others[i], "SET wsrep_on=0; "+lock+"; DO SLEEP(600)"))
		waitUntil(t, f.timeout, "the lock on "+others[i], func(ctx context.Context) (string, bool) {
			out, _ := f.Exec(ctx, others[i], "mariadb", noCausalReads, "-e", "SHOW PROCESSLIST")
			return out, strings.Contains(out, "User sleep")
		})
	}
	f.runSQL(t, holder, "ALTER TABLE app.locked ADD v INT, FORCE")
	for _, node := range others {
		f.waitFitness(t, node, "usable", "unfit")
	}
	time.Sleep(25 * time.Second) // twice as long as any proof of a stuck server takes
	for i, node := range others {
		if sessions := f.run(t, node, "mariadb", noCausalReads, "-e", "SHOW PROCESSLIST"); !strings.Contains(sessions, "ALTER TABLE app.locked") {
			t.Errorf("the ALTER does not wait on %s:\n%s", node, sessions)
		}
		ends[i]()
	}
	f.waitService(t, holder, "after the locks")
	f.waitSynced(t)
	f.checkServersNotRestarted(t, "after an ALTER has waited for a client", before)
	f.runSQL(t, holder, "DROP TABLE app.locked")
}
