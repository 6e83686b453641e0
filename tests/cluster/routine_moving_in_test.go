//go:build lab

package cluster

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// movingInCases bring the data of a standalone server into the cluster.
func movingInCases() []routineCase {
	return []routineCase{{
		name: "moving-in", expected: "after a move with a pause, each node has the rows and accounts of a standalone server",
		run: testMovingIn, ownCluster: true,
	}, {
		name: "following", expected: "with the commands of the guide, the cluster gets each write of a standalone server once, also through failovers",
		run: testFollowing, ownCluster: true,
	}}
}

// oldServerScript starts a standalone server beside that of the cluster, and fills it.
const oldServerScript = `dir=/var/tmp/old-server
mariadb-install-db --no-defaults --datadir=$dir --user=mysql --skip-test-db >/dev/null
systemd-run --quiet --unit=old-server mariadbd --no-defaults --datadir=$dir --user=mysql --socket=$dir/socket \
	--bind-address=127.0.0.1 --port=3307 --skip-name-resolve --skip-ssl --log-bin --server-id=7 --innodb-buffer-pool-size=32M
until mariadb --skip-ssl --socket=$dir/socket -e 'DO 1' 2>/dev/null; do sleep 0.2; done
mariadb --skip-ssl --socket=$dir/socket --comments --default-character-set=utf8mb4 <<'SQL'
CREATE USER admin@'127.0.0.1' IDENTIFIED BY 'the password';
GRANT ALL ON *.* TO admin@'127.0.0.1' WITH GRANT OPTION;
ALTER USER root@localhost IDENTIFIED VIA unix_socket OR mysql_native_password USING PASSWORD('old');
CREATE DATABASE shop CHARACTER SET utf8mb4;
USE shop;
CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, note TEXT, picture BLOB, total INT) ENGINE=InnoDB;
INSERT INTO orders SELECT seq, CONCAT('); ENGINE=MyISAM '' \\ ü😀\r\n', seq), UNHEX(SHA2(seq, 256)), seq FROM seq_1_to_30000;
CREATE TABLE articles (id INT PRIMARY KEY, title VARCHAR(30), FULLTEXT (title)) ENGINE=MyISAM ROW_FORMAT=FIXED PACK_KEYS=1 KEY_BLOCK_SIZE=1024;
INSERT INTO articles SELECT seq, CONCAT('article ', seq) FROM seq_1_to_1000;
CREATE TABLE visits (visit INT, page CHAR(9), KEY (visit)) ENGINE=Aria TRANSACTIONAL=1 ROW_FORMAT=PAGE;
INSERT INTO visits SELECT seq, NULLIF(seq % 3, 0) FROM seq_1_to_1000;
CREATE TABLE parts (id INT PRIMARY KEY) ENGINE=MyISAM PARTITION BY HASH (id) (PARTITION a, PARTITION b);
INSERT INTO parts SELECT seq FROM seq_1_to_1000;
CREATE TABLE sink (id INT) ENGINE=MERGE UNION=();
CREATE TRIGGER sunk BEFORE INSERT ON sink FOR EACH ROW SET @sunk = 1;
CREATE VIEW with_sink AS SELECT parts.id FROM parts, sink;
CREATE TABLE prices (id INT PRIMARY KEY, price FLOAT) WITH SYSTEM VERSIONING;
INSERT INTO prices VALUES (1, 1.2345678);
UPDATE prices SET price = 16777215;
GRANT SELECT ON shop.prices TO PUBLIC;
CREATE SEQUENCE numbers ENGINE=Aria;
DO NEXTVAL(numbers);
CREATE VIEW large AS SELECT id FROM orders WHERE total > 29990;
CREATE TRIGGER doubled BEFORE INSERT ON orders FOR EACH ROW SET NEW.total = 2 * NEW.total;
CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO DELETE FROM visits WHERE visit < 0;
DELIMITER //
CREATE FUNCTION old_engine() RETURNS TEXT DETERMINISTIC BEGIN
  -- it's a comment;
  RETURN 'ENGINE=MyISAM';
END//
DELIMITER ;
CREATE ROLE reader;
GRANT SELECT, EXECUTE ON shop.* TO reader;
CREATE USER app@'%' IDENTIFIED BY 'secret';
GRANT INSERT, UPDATE (note) ON shop.orders TO app@'%';
GRANT INSERT ON shop.sink TO app@'%';
GRANT reader TO app@'%';
SET DEFAULT ROLE reader FOR app@'%';
SQL`

// historyQuery reads what mariadb-dump alone would lose.
const historyQuery = "SELECT CAST(price AS DOUBLE), row_start, row_end FROM shop.prices FOR SYSTEM_TIME ALL ORDER BY row_start;" +
	"SELECT table_priv FROM mysql.tables_priv WHERE user = 'PUBLIC' AND db = 'shop'"

// testMovingIn moves with a pause, as the guide moving-in.md describes it, and then imports other dumps of the same server.
func testMovingIn(t *testing.T, f *fixture) {
	const ownAccounts = "SELECT * FROM mysql.global_priv WHERE host = 'localhost' ORDER BY user"
	guide := readGuideBlocks(t, "moving-in.md", 8)
	dryRun, doImport, _ := strings.Cut(guide[2].commands, "\n")
	doDump := strings.Replace(guide[1].commands, " --follow", "", 1)
	oldChecksum := strings.Replace(guide[6].commands, "mariadb-dump", "mariadb-dump --defaults-file=/root/old-server.cnf", 1)
	shell := func(node, commands string) string {
		return f.run(t, node, "bash", "-o", "pipefail", "-ec", commands)
	}
	shell("db1", oldServerScript)
	servers, accounts := f.serverStartIDs(t), f.runSQL(t, "db1", ownAccounts)

	shell("db1", strings.NewReplacer("= old-server", "= 127.0.0.1", "3306", "3307").Replace(guide[0].commands))
	if out := shell("db1", "{ "+doDump+"} 2>&1 || true"); strings.Contains(out, "add the line skip-ssl") { // on Debian 13
		shell("db1", "echo skip-ssl >>/root/old-server.cnf\n"+doDump)
	}
	f.checkImportFails(t, strings.TrimSpace(doImport), "the view shop.with_sink (needs shop.sink)")
	const oldServer = "mariadb --defaults-file=/root/old-server.cnf shop -e "
	shell("db1", oldServer+`"REVOKE INSERT ON sink FROM app; DROP VIEW with_sink; DROP TABLE sink"`+"\n"+doDump)
	history := f.run(t, "db1", "sh", "-c", oldServer+`"$0" -NB`, historyQuery)
	if out := shell("db1", dryRun); !strings.Contains(out, "would convert shop.articles from MyISAM") {
		t.Errorf("the dry run does not name the MyISAM table:\n%s", out)
	}
	f.checkImportFails(t, "head -n -3 /root/old.sql >/root/cut.sql; holdfast-cluster import /root/cut.sql", "the dump ends")
	if found := f.runSQL(t, "db1", "SHOW DATABASES LIKE 'shop'"); found != "" {
		t.Fatal("the dry run or the incomplete dump has created the database")
	}
	out := shell("db1", doImport)
	t.Log(out)
	for _, want := range []string{"without a primary key: shop.visits;", "events: shop.nightly;"} {
		if !strings.Contains(out, want) {
			t.Errorf("the import does not print %q", want)
		}
	}
	checksum := shell("db1", oldChecksum)
	checkNodes := func() {
		t.Helper()
		for _, node := range lab.NodeNames() {
			if got := shell(node, "mariadb -e 'SET wsrep_sync_wait=1; SELECT 1' >/dev/null\n"+guide[6].commands); got != checksum {
				t.Errorf("%s has the checksum %s, the old server %s", node, got, checksum)
			}
			if got := f.runSQL(t, node, ownAccounts); node == "db1" && got != accounts || strings.Contains(got, `"*`) {
				t.Errorf("the accounts of the cluster have changed on %s:\n%s", node, got)
			}
			f.checkImportedObjects(t, node)
		}
	}
	checkNodes()
	for _, node := range lab.NodeNames() {
		if got := f.runSQL(t, node, historyQuery); got != strings.TrimSpace(history) {
			t.Errorf("%s has the history\n%s\nand the old server\n%s", node, got, history)
		}
	}

	f.checkImportFails(t, "holdfast-cluster import /root/old.sql", "add --replace")
	f.checkImportFails(t, `printf 'USE shop;\nLOCK TABLES parts WRITE;\n-- a row\nINSERT INTO parts VALUES\n(1);\n' | holdfast-cluster import --replace -`,
		"line 4: the statement failed with error 1062")
	// mariadb-dump cannot dump this table exactly.
	shell("db1", oldServer+"'REVOKE SELECT ON prices FROM PUBLIC; DROP TABLE prices'")
	checksum = shell("db1", oldChecksum)
	const dump = "mariadb-dump --defaults-file=/root/old-server.cnf --routines --events "
	out = shell("db1", dump+"--all-databases --system=all --replace --add-drop-database --no-autocommit --master-data --gtid --flush-privileges"+
		" | gzip | holdfast-cluster import --replace --accept-loss --output json -")
	if !strings.Contains(out, `"changed": true`) {
		t.Errorf("the import of a pipe reports no change:\n%s", out)
	}
	checkNodes()
	shell("db1", oldServer+"'CREATE USER late'")
	f.checkImportFails(t, dump+"--all-databases | holdfast-cluster import --replace -", "late@%; dump with --system=users")
	shell("db1", `echo "CREATE TABLE t (id INT AUTO_INCREMENT, KEY (id)) ENGINE=MyISAM; INSERT INTO t VALUES (), (); INSERT INTO t VALUES ();
		ALTER TABLE t ADD PRIMARY KEY (id); CREATE TABLE u ENGINE=Aria SELECT * FROM t;" | holdfast-cluster import --database script -`)
	if got := f.runSQL(t, "db3", "SET wsrep_sync_wait=1; SELECT GROUP_CONCAT(id ORDER BY id) FROM script.u"); got != "1,2,3" {
		t.Errorf("the rows of a script have the numbers %s on db3", got)
	}
	shell("db1", dump+"shop | holdfast-cluster import --database copy -")
	if got := f.runSQL(t, "db3", "SET wsrep_sync_wait=1; SELECT COUNT(*) FROM copy.articles"); got != "1000" {
		t.Errorf("the import with --database has %s of 1000 rows on db3", got)
	}
	f.runSQL(t, "db2", "GRANT reader TO admin@'127.0.0.1'") // the role has an administrator on each node

	shell("db1", findCommands(t, "handbook.md", "visits_new"))
	const visits = "SET wsrep_sync_wait=1; SELECT COUNT(*), SUM(CRC32(CONCAT(id, ' ', visit))) FROM shop.visits"
	if first, last := f.runSQL(t, "db1", visits), f.runSQL(t, "db3", visits); first != last || !strings.HasPrefix(first, "1000\t") {
		t.Errorf("with the new primary key, db1 has the rows %q, and db3 %q", first, last)
	}

	shell("db1", guide[5].commands+"systemctl stop old-server")
	f.checkServersNotRestarted(t, "after the imports", servers)
	f.waitHealthy(t, "db1")
}

// checkImportedObjects logs in with the imported account, and uses the objects of oldServerScript.
func (f *fixture) checkImportedObjects(t *testing.T, node string) {
	t.Helper()
	got := f.run(t, node, "mariadb", "--host=127.0.0.1", "--user=app", "--password=secret", "-NB", "shop", "-e",
		`SELECT CURRENT_ROLE(), old_engine(), COUNT(*) FROM large; SELECT COUNT(*) FROM articles; SELECT next_not_cached_value FROM numbers;
		BEGIN; INSERT INTO orders (id, total) VALUES (-1, 21); SELECT total FROM orders WHERE id = -1; ROLLBACK`)
	if got, want := strings.Join(strings.Fields(got), " "), "reader ENGINE=MyISAM 10 1000 1001 42"; got != want {
		t.Errorf("the imported account reads %q on %s, want %q", got, node, want)
	}
	for query, want := range map[string]string{
		"SELECT DISTINCT engine FROM information_schema.tables WHERE table_schema = 'shop' AND engine IS NOT NULL": "InnoDB",
		"SELECT body LIKE '%-- it''s a comment;%' FROM mysql.proc WHERE db = 'shop'":                               "1",
		"SELECT COUNT(*) FROM mysql.global_priv WHERE user IN ('', 'mariadb_dump_import_role')":                    "0",
	} {
		if got := f.runSQL(t, node, query); got != want {
			t.Errorf("%s on %s returns %q, want %q", query, node, got, want)
		}
	}
}

// checkImportFails runs commands on db1 that must end with the exit status 1 and a message.
func (f *fixture) checkImportFails(t *testing.T, commands, message string) {
	t.Helper()
	out := f.run(t, "db1", "sh", "-c", fmt.Sprintf("{ %s; } 2>&1; echo status $?", commands))
	if !strings.Contains(out, message) || !strings.Contains(out, "status 1") {
		t.Errorf("%s prints %q, want %q and the status 1", commands, out, message)
	}
}
