//go:build lab

package cluster

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// difference is a part of a row in "What differs from a single server".
type difference struct {
	row string // the beginning of its first cell
	// script is the input of the client of an application, in an empty database with the table t. $SAME runs a statement
	// in a second session, $OTHER on another node if there is one, and $ROOT as an administrator.
	script          string
	single, cluster string // the output, in which an error is only its number
}

func differences() []difference {
	const (
		rows   = "INSERT INTO t VALUES (1, 0), (2, 0);\n"
		count  = "{ $SAME 'SELECT x FROM t WHERE id = 1'; $OTHER 'SELECT x FROM t WHERE id = 1'; } | uniq | wc -l"
		values = "\\! for i in $(seq 60); do [ $(" + count + ") = 1 ] && break; sleep 0.5; done; " + count // the repair takes some seconds
	)
	return []difference{
		{"another engine", "CREATE TABLE a (id INT) ENGINE=MyISAM; CREATE TABLE b (id INT) ENGINE=Aria; CREATE TABLE c (id INT) ENGINE=MEMORY;", "", "4165 4165 4165"},
		{"another engine", "CREATE TEMPORARY TABLE a ENGINE=MEMORY SELECT 1 AS id; SELECT * FROM a; ALTER TABLE a ADD x INT;", "1", "1 4165"},
		{"a view", "CREATE VIEW a AS SELECT 1 FROM information_schema.TABLES; CREATE SEQUENCE s NOCACHE; CREATE VIEW b AS SELECT NEXTVAL(s);", "", "4165 4165"},
		{"`XA", "XA START 'a';", "", "1235"},
		{"`CREATE SEQUENCE", "CREATE SEQUENCE a; CREATE SEQUENCE b NOCACHE; ALTER SEQUENCE b RESTART 5 NOCACHE; SELECT NEXTVAL(b);\n\\! $OTHER 'SELECT NEXTVAL(b)'", "5 6", "1235 5 6"},
		{"a transaction of more", "\\! $ROOT 'SET GLOBAL wsrep_max_ws_size=100000' 2>/dev/null\nINSERT INTO t SELECT seq, 0 FROM seq_1_to_50000;\n" +
			"\\! $ROOT 'SET GLOBAL wsrep_max_ws_size=DEFAULT' 2>/dev/null; $ROOT 'SELECT @@wsrep_max_ws_size'", "2147483647", "1105 2147483647"},

		{"`AUTO_INCREMENT", "CREATE TABLE a (id SERIAL); INSERT INTO a VALUES (), (), (); SELECT MAX(id) - MIN(id) FROM a;", "2", "6"},
		{"`NEXTVAL", "CREATE SEQUENCE s NOCACHE; BEGIN; SELECT NEXTVAL(s); ROLLBACK;\n\\! $OTHER 'SELECT NEXTVAL(s)'", "1 2", "1 1"},
		{"DDL", "BEGIN; SELECT COUNT(*) FROM t;\n\\! $SAME 'SET lock_wait_timeout=1; ALTER TABLE t ADD x INT'\nSELECT COUNT(*) FROM t;", "0 1205 0", "0 1213"},
		{"locks", "SELECT GET_LOCK('a', 0);\n\\! $SAME 'SELECT GET_LOCK(\"a\", 0)'; $OTHER 'SELECT GET_LOCK(\"a\", 0)'", "1 0 0", "1 0 1"},
		{"locks", "LOCK TABLES t WRITE;\n\\! for on in \"$SAME\" \"$OTHER\"; do $on 'SET lock_wait_timeout=1; SELECT COUNT(*) FROM t'; done", "1205 1205", "1205 0"},
		{"locks", rows + "BEGIN; SELECT v FROM t WHERE id = 1 FOR UPDATE;\n\\! for on in \"$SAME\" \"$OTHER\"; do $on 'SELECT v FROM t WHERE id = 1 FOR UPDATE NOWAIT'; done", "0 1205 1205", "0 1205 0"},
		{"locks", rows + "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; BEGIN; UPDATE t SET v = 1;\n" +
			"\\! $OTHER 'SET innodb_lock_wait_timeout=1; UPDATE t SET v = 2'\nCOMMIT;", "1205", "1213"},
		{"a table without", "CREATE TABLE a (v INT); INSERT INTO a VALUES (1), (1); DELETE FROM a LIMIT 1;\n\\! $OTHER 'SELECT * FROM a'", "1", "1"},
		{"`SET GLOBAL", "\\! $ROOT 'SET GLOBAL max_error_count=99'; $OTHER 'SELECT @@max_error_count'; $ROOT 'SET GLOBAL max_error_count=DEFAULT'", "99", "64"},

		{"`ADD COLUMN", rows + "ALTER TABLE t ADD x UUID DEFAULT UUID();\n" + values, "1", "1"},
		{"`ADD COLUMN", rows + "ALTER TABLE t ADD x DOUBLE DEFAULT RAND();\n" + values, "1", "1"},
		{"`ADD COLUMN", rows + "SET timestamp=1600000000.5; ALTER TABLE t ADD x DATETIME(6) DEFAULT NOW(6);\n" + values, "1", "1"},
		{"`ADD COLUMN", rows + "ALTER TABLE t ADD x UUID; ALTER TABLE t ALTER x SET DEFAULT UUID(); UPDATE t SET x = DEFAULT;\n" + values, "1", "1"},
		{"`CREATE TABLE", "CREATE TABLE a ENGINE=MyISAM SELECT 1 AS id;\n\\! $OTHER 'SELECT * FROM a'; $ROOT 'SET wsrep_on=0, sql_log_bin=0; DROP TABLE a'", "1", "1146"},
		{"a write to", "\\! $ROOT 'UPDATE mysql.db SET Grant_priv = \"Y\" WHERE User = \"app\"'; $OTHER_ROOT 'SELECT Grant_priv FROM mysql.db WHERE User = \"app\"'; " +
			"$ROOT 'UPDATE mysql.db SET Grant_priv = \"N\" WHERE User = \"app\"'", "Y", "N"},
		{"`DISCARD", rows + "ALTER TABLE t DISCARD TABLESPACE;\n\\! $OTHER 'SELECT COUNT(*) FROM t'", "1814", "2"},
		{"system versioning", "CREATE TABLE a (id INT PRIMARY KEY, b BIGINT UNSIGNED AS ROW START, e BIGINT UNSIGNED AS ROW END, PERIOD FOR SYSTEM_TIME (b, e)) WITH SYSTEM VERSIONING;\n" +
			"\\! for i in 1 2 3; do $SAME \"BEGIN; INSERT INTO t VALUES (1, 1); ROLLBACK; INSERT INTO a (id) VALUES ($i)\"; done\n" +
			"\\! { $SAME 'SELECT GROUP_CONCAT(b) FROM a'; $OTHER 'SELECT GROUP_CONCAT(b) FROM a'; } | uniq | wc -l", "1", "2"},

		// What the guide calls the same.
		{"", rows + `CREATE TABLE a SELECT * FROM t; CREATE VIEW b AS SELECT * FROM a; CREATE PROCEDURE p() DELETE FROM b WHERE id = 1; CALL p();
			SET TRANSACTION ISOLATION LEVEL READ COMMITTED; BEGIN; SAVEPOINT s; DELETE FROM a; ROLLBACK TO s; UPDATE a SET v = 7; COMMIT;` + "\n\\! $OTHER 'SELECT * FROM b'", "2 7", "2 7"},
		{"", `CREATE TABLE a (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 2; INSERT INTO a VALUES (1), (2); ALTER TABLE a TRUNCATE PARTITION p0;
			CREATE TABLE b (id INT PRIMARY KEY, x TEXT, FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE, FULLTEXT (x)); ` + rows + `INSERT INTO b VALUES (1, 'hello'), (2, 'hello'); DELETE FROM t WHERE id = 1;
			CREATE TABLE c (id INT PRIMARY KEY) WITH SYSTEM VERSIONING; INSERT INTO c VALUES (1); UPDATE c SET id = 2;` +
			"\n\\! $OTHER 'SELECT * FROM a; SELECT id FROM b WHERE MATCH (x) AGAINST (\"hello\" IN BOOLEAN MODE); SELECT COUNT(*) FROM c FOR SYSTEM_TIME ALL'", "1 2 2", "1 2 2"},
		{"", "\\! seq 30000 >/tmp/rows\nBEGIN; LOAD DATA LOCAL INFILE '/tmp/rows' INTO TABLE t (id); ROLLBACK;\n\\! rm /tmp/rows; $OTHER 'SELECT COUNT(*) FROM t'", "0", "0"},
		{"", "\\! $ROOT 'SET GLOBAL query_cache_type=ON'; $SAME 'SELECT COUNT(*) FROM t'; $OTHER 'INSERT INTO t VALUES (1, 1)'; $ROOT 'SET wsrep_sync_wait=1; SELECT SQL_NO_CACHE v FROM t'; " +
			"$SAME 'SELECT COUNT(*) FROM t'; $ROOT 'SET GLOBAL query_cache_type=OFF'", "0 1 1", "0 1 1"},
	}
}

const (
	singleServer = "/var/tmp/single-server"
	startSingle  = `mariadb-install-db --no-defaults --datadir=` + singleServer + ` --user=mysql --skip-test-db >/dev/null
systemd-run --quiet --unit=single-server mariadbd --no-defaults --datadir=` + singleServer + ` --user=mysql --socket=` + singleServer + `/socket --skip-networking --innodb-buffer-pool-size=32M
until mariadb --socket=` + singleServer + `/socket -e 'DO 1' 2>/dev/null; do sleep 0.2; done`
)

// runDifference runs a script on a node, whose server has the client option own. same and other are those of the application.
func (f *fixture) runDifference(t *testing.T, node, script, own, same, other string) string {
	t.Helper()
	const client = "timeout 60 mariadb --skip-ssl --skip-column-names --unbuffered --local-infile --password=" + chaosPassword + " "
	f.run(t, node, "mariadb", own, "-e", "CREATE OR REPLACE DATABASE app; CREATE TABLE app.t (id INT PRIMARY KEY, v INT)")
	command := []string{
		"env", "APP=" + client + "-uapp app " + same, "SAME=" + client + "-uapp app " + same + " -e", "OTHER=" + client + "-uapp app " + other + " -e",
		"ROOT=mariadb -N app " + own + " -e", "OTHER_ROOT=" + client + "-ureader " + other + " -e",
	}
	input := regexp.MustCompile(`(?m)^\\! .*`).ReplaceAllStringFunc(script, func(line string) string { // the client would split the line at a semicolon
		name := fmt.Sprint("STEP", len(command))
		command = append(command, name+"="+line[len(`\! `):])
		return `\! eval "$` + name + `"`
	})
	out := f.run(t, node, append(command, "sh", "-c", `printf '%s\n' "$0" | $APP --force 2>&1 || true`, input)...)
	t.Logf("%s\n%s", script, out)
	out = regexp.MustCompile(`(?s)-{14}\n.*?\n-{14}\n`).ReplaceAllString(out, "") // the client repeats a statement that has failed
	return strings.Join(strings.Fields(regexp.MustCompile(`ERROR (\d+).*`).ReplaceAllString(out, "$1")), " ")
}

func testDifferences(t *testing.T, f *fixture) {
	checkGuideHasDifferences(t)
	f.mayDiffer.Store(true)
	holder, others := f.holder(t)
	const single, cluster = "--socket=" + singleServer + "/socket", "--socket=/run/mysqld/mysqld.sock"
	f.changeNode(t, holder, startSingle, "systemctl stop single-server; rm -r "+singleServer)
	for _, socket := range []string{single, cluster} {
		f.run(t, holder, "mariadb", socket, "-e", fmt.Sprintf(
			"CREATE USER app IDENTIFIED BY '%s', reader IDENTIFIED BY '%[1]s'; GRANT ALL ON app.* TO app; GRANT SELECT ON mysql.* TO reader", chaosPassword))
	}
	other := lab.Nodes()[slices.Index(lab.NodeNames(), others[0])].Address
	for _, d := range differences() {
		alone := f.runDifference(t, holder, d.script, single, single, single)
		together := f.runDifference(t, holder, d.script, cluster, "--host="+lab.FloatingIP, "--host="+other)
		if alone != d.single || together != d.cluster {
			t.Errorf("%s\na single server gives %q, want %q; the cluster gives %q, want %q", d.script, alone, d.single, together, d.cluster)
		}
	}

	// MariaDB deadlocks. The client of the case shows that the cluster recovers by itself, and loses nothing.
	f.setServerParameter(t, "restart_after=60") // the floating IP still moves first, after about 30 s
	f.runDifference(t, holder, `LOCK TABLES t WRITE;
\! $SAME 'ALTER TABLE t ADD x INT' >/dev/null 2>&1 &
\! until $OTHER 'SELECT x FROM t' >/dev/null 2>&1; do sleep 0.1; done
INSERT INTO t (id) VALUES (1);`, cluster, "--host="+lab.FloatingIP, "--host="+other)
	f.waitService(t, others[0], "after DDL on a locked table")
	f.timeout *= 2 // for the restart of the deadlocked server, and its state transfer
	defer func() { f.timeout /= 2 }()
	f.waitSQL(t, holder, "SELECT COUNT(x) FROM app.t", "0")
	f.waitHealthy(t, others[0])
	f.setAppliers(t, 4, lab.NodeNames()...)
	f.setServerParameter(t, "restart_after=300") // status warns of a value that differs from the settings
	f.waitVerdicts(t, others[0], "ok", "would survive")
	checkMatches(t, f.checkEqualDumps(t, "app"), "`x` int")
	f.runSQL(t, "db1", "DROP DATABASE app; DROP USER app, reader; "+createItems) // for the next cases
	f.undoAllChanges(t)
}

// checkGuideHasDifferences checks that each row of the guide has a test, and each test a row.
func checkGuideHasDifferences(t *testing.T) {
	t.Helper()
	guide, err := os.ReadFile("../../docs/applications.md")
	must(t, err)
	_, section, _ := strings.Cut(string(guide), "## What differs from a single server")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, d := range differences() {
		if !strings.Contains(section, "\n| "+d.row) {
			t.Errorf("the guide has no row that begins with %s", d.row)
		}
	}
	for line := range strings.Lines(section) {
		cell, isRow := strings.CutPrefix(line, "| ")
		isTested := slices.ContainsFunc(differences(), func(d difference) bool { return d.row != "" && strings.HasPrefix(cell, d.row) })
		if isRow && !isTested && !strings.Contains(cell, "| what to do |") {
			t.Errorf("this row of the guide has no test: %s", line)
		}
	}
}
