//go:build mariadb

package transfer

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"

	"holdfast/tests/mariadbtest"
)

func (s servers) testSeveralTables(t *testing.T) {
	s.refuse(t, "", []string{"table", "shop.orders", "shop.customers"}, "restore table shop.numbering")
	s.restore(t, "", "table", "shop.orders", "shop.customers", "shop.numbering", "shop.log", "`shop`.`odd.``name`` ä`", "shop.orders")
	s.checkSame(t, "USE shop; SHOW CREATE TABLE orders; SHOW CREATE TABLE customers; SELECT * FROM orders; SELECT * FROM log; SELECT * FROM `odd.``name`` ä`")
	s.check(t, "SHOW TABLES FROM shop; SELECT COUNT(*) FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'shop'", "customers\nlog\nnumbering\nodd.`name` ä\norders\n3")
	if _, err := s.live.Try("INSERT INTO shop.customers VALUES (9, 9)"); err == nil || !strings.Contains(err.Error(), "ERROR 1452") {
		t.Errorf("a row without a parent: %v", err)
	}
	// The children of a dropped table refer to the restored one.
	s.live.Query(t, "SET foreign_key_checks = 0; DROP TABLE shop.customers")
	checkContains(t, s.restore(t, "", "table", "shop.customers"), "refers to shop.orders")
	s.check(t, "UPDATE shop.customers SET favorite = NULL; DELETE FROM shop.customers WHERE id = 2; SELECT id FROM shop.orders", "2")
}

func (s servers) testNewTableName(t *testing.T) {
	s.restore(t, "", "table", "shop.orders")
	for as, name := range map[string]string{"a": "shop.a", "shop.b": "shop.b", "`c.d`": "shop.`c.d`", "other.orders": "other.orders"} {
		checkContains(t, s.restore(t, as, "table", "shop.orders"), name+" has no triggers and no foreign keys")
		s.check(t, "INSERT INTO "+name+" VALUES (9, 9, 8); SELECT COUNT(*) FROM "+name, "3")
	}
	s.restore(t, "then", "table", "shop.latin")
	s.check(t, "SELECT * FROM shop.then", s.backup.Query(t, "SELECT * FROM shop.latin"))
}

// testRefusals: nothing is written.
func (s servers) testRefusals(t *testing.T) {
	s.backup.Query(t, `CREATE DATABASE loose; CREATE TABLE loose.t (i INT); SET GLOBAL log_bin_trust_function_creators = ON;
		CREATE FUNCTION loose.f() RETURNS INT RETURN 1; CREATE TABLE loose.`+"`*`"+` (i INT)`)
	s.live.Query(t, "CREATE DATABASE shop; CREATE VIEW shop.orders AS SELECT 1; CREATE DATABASE used; CREATE PROCEDURE used.p() DO 1")
	before := s.live.Query(t, "SELECT @@gtid_binlog_pos")
	s.refuse(t, "", []string{"table", "shop.log", "shop.orders"}, "the view shop.orders exists")
	s.refuse(t, "", []string{"table", "shop.orders"}, "--as orders_restored")
	s.refuse(t, "", []string{"table", "shop.*"}, "restore database shop")
	s.refuse(t, "", []string{"table", "shop.log", "shop.LOG"}, "shop.LOG did not exist")
	s.refuse(t, "", []string{"database", "shop"}, "not empty", "--as shop_restored")
	s.refuse(t, "used", []string{"database", "shop"}, "the procedure used.p")
	s.refuse(t, "", []string{"database", "*"}, "name each database")
	s.refuse(t, "", []string{"database", "nothing"}, "nothing did not exist")
	s.refuse(t, "", []string{"database", "loose"}, "loose.f", "log_bin_trust_function_creators")
	s.check(t, "SELECT @@gtid_binlog_pos", before)
	s.restore(t, "", "table", "loose.`*`")
	s.restore(t, "star", "table", "loose.*")
}

// testTakenNames: the damaged table was renamed, and has kept its constraint and its trigger.
func (s servers) testTakenNames(t *testing.T) {
	const create = `CREATE DATABASE tree; USE tree; CREATE TABLE c (id INT PRIMARY KEY, up INT, o INT, CONSTRAINT tree FOREIGN KEY (up) REFERENCES c (id),
		FOREIGN KEY (o) REFERENCES c (id)); CREATE TRIGGER grow BEFORE INSERT ON c FOR EACH ROW SET @n = 1;`
	s.backup.Query(t, create)
	s.live.Query(t, create+"RENAME TABLE c TO c_bad")
	remedies := []string{"ALTER TABLE tree.c_bad DROP FOREIGN KEY tree", "DROP TRIGGER tree.grow"}
	s.refuse(t, "", []string{"table", "tree.c"}, append(remedies, "the constraint name tree, which the table tree.c_bad has", "--as")...)
	s.check(t, "SHOW TABLES FROM tree;"+strings.Join(remedies, ";"), "c_bad")
	s.restore(t, "", "table", "tree.c")
	s.checkSame(t, "SHOW CREATE TABLE tree.c")
}

func (s servers) testSmallTransactions(t *testing.T) {
	s.backup.Query(t, `CREATE DATABASE many; USE many; CREATE TABLE a (i INT PRIMARY KEY, v TEXT); INSERT INTO a SELECT seq, REPEAT('x', 1000) FROM seq_1_to_10000;
		CREATE TABLE b (i INT PRIMARY KEY, j INT AS (i + 1) STORED UNIQUE); INSERT INTO b (i) SELECT seq FROM seq_1_to_20000`)
	s.setGlobal(t, "autocommit=0", "wsrep_max_ws_size=500000", "wsrep_max_ws_rows=300")
	s.restore(t, "", "database", "many")
	s.checkSame(t, "SELECT SUM(i), SUM(LENGTH(v)) FROM many.a; SELECT SUM(j) FROM many.b")
}

// testWideRows: a row is larger than a packet, and each of its values nearly fills one.
func (s servers) testWideRows(t *testing.T) {
	s.backup.Query(t, `CREATE DATABASE wide; USE wide; CREATE TABLE t (i INT PRIMARY KEY, a LONGBLOB, b LONGTEXT, c TEXT, d TEXT);
		INSERT INTO t VALUES (1, 'a', 'b', NULL, ''), (2, REPEAT(x'005cff', 340000), REPEAT('😀ä', 170000), NULL, ''), (3, '', '', '', '')`)
	s.setGlobal(t, "max_allowed_packet=524288")
	s.refuse(t, "", []string{"table", "wide.t"}, "the column a has a value of 1020000 bytes", "max_allowed_packet")
	s.setGlobal(t, "max_allowed_packet=1048576")
	s.restore(t, "", "table", "wide.t")
	s.checkSame(t, "SELECT i, MD5(a), MD5(b), c, d FROM wide.t")
}

func (s servers) testEngines(t *testing.T) {
	s.backup.Query(t, `CREATE DATABASE engines; USE engines; CREATE TABLE m (i INT PRIMARY KEY) ENGINE=MyISAM ROW_FORMAT=FIXED CHECKSUM=1;
		CREATE TABLE a (i INT PRIMARY KEY) ENGINE=Aria TRANSACTIONAL=1 ROW_FORMAT=PAGE; CREATE TABLE h (i INT) ENGINE=MEMORY;
		CREATE TABLE merged (i INT PRIMARY KEY) ENGINE=MERGE UNION=(m) INSERT_METHOD=LAST;
		INSERT INTO m SELECT seq FROM seq_1_to_1000; INSERT INTO a SELECT * FROM m`)
	reset := s.setGlobal(t, "wsrep_mode=''")
	checkContains(t, s.restoreWithLoss(t, "", []string{"database", "engines"}, "engines.m has only the rows of the node that made the backup",
		"engines.m is filled on db2 only", "engines.a is filled on db2", "MEMORY"), "only the definition of engines.merged")
	s.checkSame(t, "USE engines; SHOW CREATE TABLE m; SHOW CREATE TABLE a; SELECT COUNT(*) FROM merged; SELECT COUNT(*) FROM a")

	reset()
	out := s.restoreWithLoss(t, "strict", []string{"database", "engines"}, "strict.a has only the rows of the node that made the backup", "engines.merged is left out")
	checkContains(t, out, "strict.m is restored as InnoDB")
	if strings.Contains(out, "is filled on db2") {
		t.Error(out)
	}
	s.check(t, "SELECT COUNT(*) FROM strict.m JOIN strict.a USING (i); SELECT DISTINCT ENGINE FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'strict'", "1000\nInnoDB")
	s.live.Query(t, "SET GLOBAL wsrep_mode = ''; DROP DATABASE engines") // the strict mode of MariaDB 11.8 refuses this
}

// testHistoryOfTransactions: INSERT cannot write such a history.
func (s servers) testHistoryOfTransactions(t *testing.T) {
	s.backup.Query(t, `CREATE DATABASE trx; USE trx; CREATE TABLE t (id INT PRIMARY KEY, a BIGINT UNSIGNED AS ROW START, b BIGINT UNSIGNED AS ROW END,
		PERIOD FOR SYSTEM_TIME (a, b)) WITH SYSTEM VERSIONING; INSERT INTO t (id) VALUES (1), (2); UPDATE t SET id = 3 WHERE id = 1`)
	s.restoreWithLoss(t, "", []string{"table", "trx.t"}, "not its history")
	s.checkSame(t, "SELECT id FROM trx.t ORDER BY id")
}

func (s servers) testAdvanceSequences(t *testing.T) {
	s.live.Query(t, `CREATE DATABASE seq; USE seq; CREATE SEQUENCE up NOCACHE; CREATE SEQUENCE down INCREMENT BY -2 NOCACHE; CREATE SEQUENCE far NOCACHE;
		CREATE SEQUENCE ring MAXVALUE 9 NOCACHE CYCLE; CREATE TABLE t (u INT UNSIGNED DEFAULT NEXTVAL(up), d BIGINT DEFAULT NEXTVAL(down),
		f INT DEFAULT NEXTVAL(far), r INT DEFAULT NEXTVAL(ring)); INSERT INTO t VALUES (); INSERT INTO t VALUES (3, -3, 5000, 2), (700, -5, NULL, 3)`)
	notes := 0
	if found, err := AdvanceSequences(t.Context(), clientOf(s.live), func(string, ...any) { notes++ }); err != nil || found != nil || notes != 2 {
		t.Errorf("%v and %d notes, want two", err, notes)
	}
	s.check(t, "USE seq; SELECT NEXTVAL(up), NEXTVAL(down), NEXTVAL(far), NEXTVAL(ring)", "701\t-7\t2\t2")
}

// testDirectories: both servers could write into the directory, which has the files of the backup.
func (s servers) testDirectories(t *testing.T) {
	directory := mariadbtest.Directory(t)
	if err := os.Chmod(directory, 0o777); err != nil {
		t.Fatal(err)
	}
	s.backup.Query(t, strings.ReplaceAll(`CREATE DATABASE ext; USE ext; CREATE TABLE y (i INT PRIMARY KEY) DATA DIRECTORY='DIR';
		CREATE TABLE p (i INT PRIMARY KEY) PARTITION BY HASH (i) (PARTITION a DATA DIRECTORY 'DIR', PARTITION b);
		INSERT INTO y VALUES (1), (2); INSERT INTO p SELECT * FROM y`, "'DIR'", "'"+directory+"'"))
	defer s.backup.Query(t, "DROP DATABASE ext")
	list := func() string {
		out, err := exec.CommandContext(t.Context(), "find", directory, "-printf", `%p %i\n`).Output()
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	before := list()
	checkContains(t, s.restore(t, "", "table", "ext.y", "ext.p"), "ext.y is in the data directory", "ext.p is in the data directory")
	s.checkSame(t, "SELECT * FROM ext.y JOIN ext.p USING (i) ORDER BY i")
	if after := list(); after != before || !strings.Contains(before, "y.ibd") {
		t.Errorf("the directory had\n%s\nand has\n%s", before, after)
	}
}

// testChangedRows: a value changes on its way.
func (s servers) testChangedRows(t *testing.T) {
	s.client = s.live.Intercept(t, func(data []byte) { copy(data, bytes.ReplaceAll(data, []byte(",4999)"), []byte(",9999)"))) })
	s.refuse(t, "", []string{"table", "shop.parts"}, "differ from the 5000 rows in the backup")
	if got := s.databases(t); got != "" {
		t.Errorf("the cluster has the database %s", got)
	}
}

func (s servers) testStrictMode(t *testing.T) {
	s.backup.Query(t, `CREATE DATABASE lenient; USE lenient; SET innodb_strict_mode = OFF, @columns = (SELECT GROUP_CONCAT('c', seq, ' VARCHAR(60)') FROM seq_1_to_60);
		EXECUTE IMMEDIATE CONCAT('CREATE TABLE t (id INT PRIMARY KEY, ', @columns, ')'); INSERT INTO t (id) VALUES (1)`)
	t.Cleanup(func() { s.backup.Query(t, "DROP DATABASE lenient") })
	s.refuse(t, "", []string{"database", "lenient"}, "Row size too large", "run on every node: SET GLOBAL innodb_strict_mode = OFF")
	s.setGlobal(t, "innodb_strict_mode=OFF")
	s.restore(t, "", "database", "lenient")
	s.checkSame(t, "SELECT * FROM lenient.t")
}

// testFloatDefaults: the server prints only six digits. The second table has no rows.
func (s servers) testFloatDefaults(t *testing.T) {
	const columns = "(id INT PRIMARY KEY, f FLOAT DEFAULT -1.2345678, g FLOAT NOT NULL DEFAULT 16777215, h FLOAT NOT NULL DEFAULT 1.0000001e-30)"
	s.backup.Query(t, "CREATE DATABASE floats; USE floats; CREATE TABLE a "+columns+"; INSERT INTO a VALUES (1, 0, 0, 0); CREATE TABLE b "+columns+" PARTITION BY HASH (id)")
	t.Cleanup(func() { s.backup.Query(t, "DROP DATABASE floats") })
	s.restore(t, "", "database", "floats")
	for _, table := range []string{"floats.a", "floats.b"} {
		s.check(t, "INSERT INTO "+table+" (id) VALUES (2); SELECT f + 0e0, g + 0e0, h = CAST(1.0000001e-30 AS FLOAT) FROM "+table+" WHERE id = 2", "-1.2345677614212036\t16777215\t1")
	}
}
