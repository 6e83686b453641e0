//go:build mariadb

package compare

import (
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/scratch"
	"holdfast/backup/server"
	"holdfast/backup/store"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb/keyfile"
	"holdfast/tests/executable"
	"holdfast/tests/mariadbtest"
	"holdfast/tests/randomsql"
)

// clientOf returns the client of the product for a server.
func clientOf(s *mariadbtest.Server) server.Client {
	return server.Client{Client: s.Client()}
}

// mustRead returns the summary of a server with the rows of all tables.
func mustRead(t *testing.T, s *mariadbtest.Server) Summary {
	t.Helper()
	want, err := Read(t.Context(), clientOf(s), math.MaxInt64)
	check(t, err)
	return want
}

// mustCheck returns how a server differs from a summary.
func mustCheck(t *testing.T, want Summary, s *mariadbtest.Server) string {
	t.Helper()
	difference, err := want.Check(t.Context(), clientOf(s))
	check(t, err)
	return difference
}

// run runs a program, and ends the test if it fails.
func run(t *testing.T, input string, command ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command[0], err, out)
	}
}

// check ends the test after an error.
func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// backUp returns a full backup of a node. Its snapshot is a directory, for the replacement of restic.
func backUp(t *testing.T, node *mariadbtest.Server) []catalog.Backup {
	t.Helper()
	node.Query(t, "SET wsrep_sync_wait = 1; SELECT 1")
	state, err := clientOf(node).ReadState(t.Context())
	check(t, err)
	layout, err := server.NewLayout(state.Values)
	check(t, err)
	now, dir := time.Now(), t.TempDir()
	b := catalog.Backup{ID: "test", Version: state.Source("db1").Version}
	check(t, clientOf(node).CopyData(t.Context(), dir, layout, &b, catalog.Backup{}))
	return catalog.Read([]catalog.Snapshot{{ID: dir, Time: now, Tags: b.Tags()}}, now).Backups
}

// restore starts a scratch server with a backup, which ends with the test.
func restore(t *testing.T, chain []catalog.Backup) *scratch.Server {
	t.Helper()
	executable.Replace(t, "restic", `cp -a "$2/." "$4"`)
	datadir := filepath.Join(mariadbtest.Directory(t), "restored")
	_, err := scratch.RestoreChain(t.Context(), store.Store{}, chain, datadir, keyfile.Set{})
	check(t, err)
	s, err := scratch.Start(t.Context(), program.Runner{}, datadir)
	check(t, err)
	t.Cleanup(func() { _ = s.Stop() }) // the end of the test has killed it
	return s
}

// closedLogs returns the binary logs of a node, with all transactions of the cluster.
func closedLogs(t *testing.T, node *mariadbtest.Server) []string {
	t.Helper()
	node.Query(t, "SET wsrep_sync_wait = 1; SELECT 1; FLUSH LOCAL BINARY LOGS")
	logs, err := filepath.Glob(node.Directory + "/logs/holdfast.*[0-9]")
	check(t, err)
	return logs[:len(logs)-1]
}

// localChanges are statements after which correct copies differ, unless the comparison leaves
// something out.
const localChanges = `USE local;
CREATE TABLE counter (id INT AUTO_INCREMENT PRIMARY KEY, age BIGINT AS (UNIX_TIMESTAMP(NOW(6)) * 1000000) VIRTUAL);
INSERT INTO counter () VALUES (); BEGIN; INSERT INTO counter () VALUES (), (), (); ROLLBACK;
CREATE SEQUENCE s INCREMENT BY 0 CACHE 100; DO NEXTVAL(s);
CREATE TABLE myisam (i INT) ENGINE=MyISAM; INSERT INTO myisam VALUES (1);
CREATE TABLE memory (i INT) ENGINE=MEMORY; INSERT INTO memory VALUES (1);
CREATE TABLE parent (id INT PRIMARY KEY); INSERT INTO parent VALUES (1), (2);
CREATE TABLE child (id INT PRIMARY KEY, parent INT, b TIMESTAMP(6) AS ROW START, e TIMESTAMP(6) AS ROW END, PERIOD FOR SYSTEM_TIME (b, e),
	FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE ON UPDATE CASCADE) WITH SYSTEM VERSIONING;
INSERT INTO child (id, parent) VALUES (1, 1), (2, 2); DELETE FROM parent WHERE id = 1; UPDATE parent SET id = 3;
CREATE TABLE later (id INT PRIMARY KEY); INSERT INTO later VALUES (1); ALTER TABLE later ADD SYSTEM VERSIONING;
CREATE TABLE rotating (id INT PRIMARY KEY, n INT) WITH SYSTEM VERSIONING PARTITION BY SYSTEM_TIME LIMIT 1 AUTO;
INSERT INTO rotating VALUES (1, 1); UPDATE rotating SET n = 2; UPDATE rotating SET n = 3; UPDATE rotating SET n = 4;
CREATE TABLE hashed (id INT PRIMARY KEY, b BLOB UNIQUE, t TEXT COMPRESSED) PAGE_COMPRESSED = 1; INSERT INTO hashed VALUES (1, 'a', 'b');
CREATE VIEW broken AS SELECT * FROM parent JOIN myisam; RENAME TABLE myisam TO renamed;
CREATE EVENT daily ON SCHEDULE EVERY 1 DAY DO DO 1;
CREATE EVENT once ON SCHEDULE AT NOW() + INTERVAL 1 SECOND DO DO 1;
CREATE USER admin@localhost; GRANT ALL ON *.* TO admin@localhost WITH GRANT OPTION;
CREATE USER developer@localhost; GRANT CREATE ROUTINE ON local.* TO developer@localhost;
`

// adminChanges are statements whose result depends on the user who runs them.
const adminChanges = `USE local; CREATE ROLE staff; CREATE USER clerk; GRANT staff TO clerk, admin@localhost; GRANT SELECT (id) ON parent TO clerk;
CREATE VIEW mine AS SELECT 'größe' AS a; ALTER VIEW mine AS SELECT 'Größe' AS a;
CREATE TRIGGER mine BEFORE INSERT ON parent FOR EACH ROW DO 1;
CREATE PROCEDURE mine() DO 1; GRANT EXECUTE ON PROCEDURE mine TO clerk;
CREATE EVENT mine ON SCHEDULE EVERY 1 DAY DO DO 1; ALTER EVENT daily COMMENT 'changed';
ALTER PROCEDURE mine COMMENT 'changed' SQL SECURITY INVOKER READS SQL DATA; GRANT PROXY ON admin@localhost TO clerk;
SET PASSWORD = PASSWORD('own');
`

// TestCorrectCopiesAreEqual runs statements on the two nodes of a cluster. The backups of both nodes, and the
// replays of the logs of both, must be equal. SEED chooses other statements.
func TestCorrectCopiesAreEqual(t *testing.T) {
	first := mariadbtest.Start(t)
	nodes := []*mariadbtest.Server{first, first.StartPeer(t, 1)}
	first.Query(t, "CREATE DATABASE local") // a backup needs a GTID
	base := backUp(t, first)
	oldLogs := []int{len(closedLogs(t, nodes[0])), len(closedLogs(t, nodes[1]))}
	first.Query(t, localChanges)
	run(t, adminChanges, "mariadb", first.Option(), "--user=admin")
	run(t, "CREATE PROCEDURE local.own() DO 1", "mariadb", first.Option(), "--user=developer")
	nodes[1].Query(t, "SET wsrep_sync_wait = 1; SELECT 1; SET NAMES latin1, wsrep_on = OFF, sql_log_bin = 0; ALTER EVENT local.mine ENABLE")
	run(t, randomsql.Schema(), "mariadb", first.Option(), "--comments")
	seed, _ := strconv.ParseUint(os.Getenv("SEED"), 10, 64) // 0 without the variable
	g := randomsql.New(seed)
	for i := range 20 {
		run(t, g.Script(30), "mariadb", nodes[i%2].Option(), "--comments", "--force")
	}

	want, err := Read(t.Context(), restore(t, backUp(t, first)).Client, math.MaxInt64)
	check(t, err)
	if notReplicated := 2; len(want.rows) != want.tables-notReplicated || want.tables < 20 {
		t.Errorf("compared %s, want all but %d of at least 20", want, notReplicated)
	}
	for i, node := range nodes {
		replayed := restore(t, base)
		check(t, replayed.Replay(t.Context(), closedLogs(t, node)[oldLogs[i]:], nil))
		if difference, err := want.Check(t.Context(), replayed.Client); difference != "" || err != nil {
			t.Errorf("the replay of the logs of node %d: %s, %v", i+1, difference, err)
		}
		// Only the log of the first node names the user of CREATE ROLE.
		admins, err := replayed.Query(t.Context(), "SELECT User FROM mysql.roles_mapping WHERE Role = 'staff' AND Admin_option = 'Y';")
		if want := []string{"admin", "root"}[i]; err != nil || len(admins) != 1 || admins[0][0] != want {
			t.Errorf("after the replay of the logs of node %d, the role has the admins %q (%v), want %s", i+1, admins, err, want)
		}
	}
	if difference, err := want.Check(t.Context(), restore(t, backUp(t, nodes[1])).Client); difference != "" || err != nil {
		t.Errorf("the backup of node 2: %s, %v", difference, err)
	}
}

// TestDataDirectoryIsLeftOut compares a table in another directory with its replay, which is in the data directory.
func TestDataDirectoryIsLeftOut(t *testing.T) {
	node := mariadbtest.Start(t)
	node.Query(t, "CREATE DATABASE d")
	base, oldLogs := backUp(t, node), len(closedLogs(t, node))
	node.Query(t, "USE d; CREATE TABLE t (i INT) DATA DIRECTORY = '"+node.Directory+"/outside';"+
		" CREATE TABLE p (i INT) PARTITION BY HASH (i) (PARTITION a DATA DIRECTORY = '"+node.Directory+"/outside', PARTITION b)")
	replayed := restore(t, base)
	check(t, replayed.Replay(t.Context(), closedLogs(t, node)[oldLogs:], nil))
	if difference, err := mustRead(t, node).Check(t.Context(), replayed.Client); difference != "" || err != nil {
		t.Errorf("got %q, %v, want no difference", difference, err)
	}
}
