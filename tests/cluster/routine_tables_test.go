//go:build lab

package cluster

import (
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/tests/lab"
)

// tableCases are about the tables of applications, and about writes that would stay on one node.
func tableCases() []routineCase {
	return []routineCase{
		{name: "local-writes",
			expected: "the servers refuse tables and writes that would stay on one node, and check reports what they cannot refuse",
			run: inTurn(
				step{"other engines", testNonInnoDBRefused},
				step{"writes", testLocalWrites},
			)},
		{name: "applications", expected: "Django and MLflow install with an account that owns only its database, and work after a failover", run: testApplications},
		{name: "differences", expected: "a cluster differs from a single server as applications.md describes", run: testDifferences},
		{name: "convert", expected: "convert gives the rows of each node to all nodes, refuses different copies, and survives a kill", run: testConvert},
		{name: "time-zones", expected: "the command of the handbook loads time zones on all nodes, and they survive an SST and mariadb-upgrade", run: testTimeZones},
		{name: "check-status", expected: "check exits with 0 on a healthy cluster, and not if it could not run a part", run: testCheckStatus},
	}
}

// runEverywhere runs statements on each node, after the writes of the other nodes.
func (f *fixture) runEverywhere(t *testing.T, statements string) (outputs []string) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		outputs = append(outputs, f.runSQL(t, node, "SET wsrep_sync_wait=15; "+statements))
	}
	return outputs
}

func (f *fixture) checkEverywhere(t *testing.T, statements, want string) {
	t.Helper()
	for i, got := range f.runEverywhere(t, statements) {
		if got != want {
			t.Errorf("%s on %s: %q, want %q", statements, lab.NodeNames()[i], got, want)
		}
	}
}

// withoutMode runs statements on db1, db2 and so on as in a cluster that allows tables of all engines.
func (f *fixture) withoutMode(t *testing.T, statements ...string) {
	t.Helper()
	f.runEverywhere(t, "SET GLOBAL wsrep_mode=''")
	for i, text := range statements {
		f.runSQL(t, lab.NodeNames()[i], "SET wsrep_sync_wait=15; "+text)
	}
	f.runEverywhere(t, "SELECT 1; SET GLOBAL wsrep_mode='"+plan.Mode+"'")
}

func testLocalWrites(t *testing.T, f *fixture) {
	f.checkEverywhere(t, "SELECT @@wsrep_mode", plan.Mode)
	f.withoutMode(t, `CREATE DATABASE local; USE local; CREATE TABLE replicated (id INT PRIMARY KEY);
		CREATE TABLE myisam (id INT) ENGINE=MyISAM; CREATE TABLE aria (id INT) ENGINE=Aria; CREATE TABLE heap (id INT) ENGINE=MEMORY`)
	for _, statement := range []string{
		"INSERT INTO myisam VALUES (1)", "UPDATE aria SET id = 1", "DELETE FROM heap",
		"SET wsrep_on=0; INSERT INTO replicated VALUES (1)", "SET wsrep_OSU_method=RSU; ALTER TABLE replicated COMMENT 'local'",
	} {
		f.checkError(t, "db1", "ERROR 4165", "mariadb", "local", "-e", statement)
	}
	f.runSQL(t, "db1", `USE local; CREATE TEMPORARY TABLE scratch ENGINE=MEMORY SELECT 1 AS id; UPDATE scratch SET id = 2; ANALYZE TABLE replicated PERSISTENT FOR ALL;
		CREATE SEQUENCE numbers NOCACHE; INSERT INTO replicated VALUES (NEXTVAL(numbers)); CREATE USER local; GRANT SELECT ON local.* TO local`)
	f.runSQL(t, "db2", `SET wsrep_sync_wait=15; SET GLOBAL wsrep_mode='', GLOBAL wsrep_dirty_reads=ON; UPDATE mysql.db SET Insert_priv='Y' WHERE User='local';
		SET wsrep_on=0; CREATE TABLE local.only_here (id INT PRIMARY KEY)`)
	f.runSQL(t, "db1", "REVOKE CONNECTION ADMIN ON *.* FROM mysql@localhost")
	found := f.runCheck(t.Context(), "db1")
	f.runSQL(t, "db1", "GRANT CONNECTION ADMIN ON *.* TO mysql@localhost")
	f.runSQL(t, "db2", "SET GLOBAL wsrep_dirty_reads=OFF")
	f.withoutMode(t, "DROP DATABASE local; DROP USER local")
	checkMatches(t, found, `WRONG +tables .*local.aria \(Aria\) local.heap \(MEMORY\) local.myisam \(MyISAM\).*holdfast-cluster convert`,
		"WRONG +writes +the server of db2 acknowledges", `WRONG +writes +wsrep_mode is "" on db2`, "WRONG +writes .*db2 has wsrep_dirty_reads=ON",
		"WRONG +data .*different tables in the database local", "WRONG +data .*different accounts", "WRONG +agents .*lacks CONNECTION ADMIN")
	checkMatches(t, f.runCheck(t.Context(), "db1"), "ok +tables", "ok +writes", "ok +data", "ok +agents")
}

func testConvert(t *testing.T, f *fixture) {
	f.withoutMode(t, `CREATE DATABASE old; USE old; CREATE TABLE visits (id INT PRIMARY KEY) ENGINE=Aria; INSERT INTO visits VALUES (1);
		CREATE TABLE large (id INT AUTO_INCREMENT PRIMARY KEY, f FLOAT, b BLOB) ENGINE=MyISAM; CREATE TRIGGER doubled BEFORE INSERT ON large FOR EACH ROW SET NEW.f = NEW.f * 2`,
		"USE old; INSERT INTO large SELECT seq, seq / 7, UNHEX(SHA2(seq, 512)) FROM seq_1_to_100000", "INSERT INTO old.visits VALUES (2), (3)")
	const sum = "SELECT COUNT(*), SUM(CRC32(CONCAT(id, f + 0e0, b))) FROM old.large"
	want := f.runSQL(t, "db2", sum)
	f.checkExit(t, "db1", 1, "holdfast-cluster convert", `different rows in old.visits \(1 on db1, 0 on db2, 2 on db3\).*--rows-of`)
	f.runAction(t, "db1", true, "convert", "--dry-run", "--rows-of", "db3")
	if got := strings.Join(f.runEverywhere(t, "SELECT COUNT(*) FROM old.visits; SELECT COUNT(*) FROM old.large"), " "); got != "1\n0 0\n100000 2\n0" {
		t.Errorf("after a refusal and a dry run, the nodes have %q rows", got)
	}

	f.run(t, "db1", "sh", "-c", `holdfast-cluster convert old.large & until mariadb -Ne 'SELECT 1 FROM old.holdfast_convert_new LIMIT 1' 2>/dev/null | grep -q 1; do kill -0 $! || exit; sleep 0.1; done; kill -9 $!`)
	checkMatches(t, f.runCheck(t.Context(), "db1"), "WRONG +tables .*convert has not finished, so clients cannot write to old.large")
	t.Log(f.checkExit(t, "db3", 0, "holdfast-cluster convert --rows-of db3", `converted old.large from MyISAM, with the rows of db2 \(100000\)`, "kept in the table visits_db1"))
	f.checkEverywhere(t, sum, want)
	f.runSQL(t, "db1", "INSERT INTO old.large (f) VALUES (2)")
	f.checkEverywhere(t, "SELECT f FROM old.large WHERE id > 100000; SELECT * FROM old.visits; SELECT * FROM old.visits_db1; SHOW TABLES FROM old", "4\n2\n3\n1\nlarge\nvisits\nvisits_db1")
	f.runAction(t, "db2", false, "convert")
	checkMatches(t, f.runCheck(t.Context(), "db1"), "ok +tables", "ok +data")

	f.changeNode(t, "db3", "systemctl stop holdfast-cluster", "systemctl start holdfast-cluster")
	f.checkExit(t, "db1", 1, "holdfast-cluster convert", "db3 does not answer")
	f.undoAllChanges(t)
	f.runSQL(t, "db1", "DROP DATABASE old")
}

func testTimeZones(t *testing.T, f *fixture) {
	const summer, want = "SELECT CONVERT_TZ('2020-07-01 12:00', 'UTC', 'Europe/Berlin')", "2020-07-01 14:00:00"
	holder, others := f.holder(t)
	load := findCommands(t, "handbook.md", "mariadb-tzinfo-to-sql")
	f.runWithTimeout(t, 2*defaultTimeout, holder, "bash", "-eo", "pipefail", "-c", load)
	f.checkEverywhere(t, summer, want)

	f.putInStandby(t, others[0])
	f.forceSST(t, others[0])
	f.run(t, holder, "pcs", "node", "unstandby", others[0])
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	checkMatches(t, f.lastStartLog(t, others[0]), "Proceeding with SST")
	f.runWithTimeout(t, 2*defaultTimeout, others[1], "mariadb-upgrade", "--force", "--silent")
	f.checkEverywhere(t, summer, want)
	f.runWithTimeout(t, 2*defaultTimeout, holder, "bash", "-eo", "pipefail", "-c", load)
	f.checkEverywhere(t, summer, want)
	checkMatches(t, f.runCheck(t.Context(), holder), "ok +writes", "ok +data")
}

func testCheckStatus(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	// The nodes of the lab have no package sources.
	f.changeNode(t, holder, "mv /var/lib/apt/lists /var/lib/apt/lists.saved; mkdir -p /var/lib/apt/lists/partial", "rm -r /var/lib/apt/lists; mv /var/lib/apt/lists.saved /var/lib/apt/lists")
	f.checkExit(t, holder, 0, "holdfast-cluster check")
	f.changeNode(t, others[0], "systemctl stop holdfast-cluster", "systemctl start holdfast-cluster")
	f.checkExit(t, holder, 1, "holdfast-cluster check", "(?m)^- +nodes +"+others[0]+" does not report", "not checked: ")
	f.checkExit(t, holder, 1, "holdfast-cluster setup", "the settings are applied, but")
	f.undoAllChanges(t)
	f.run(t, others[0], "pcs", "cluster", "stop")
	f.checkExit(t, others[0], 1, "holdfast-cluster check", "(?m)^- +cluster +Pacemaker does not run")
	f.run(t, others[0], "pcs", "cluster", "start")
	f.waitHealthy(t, holder)
}
