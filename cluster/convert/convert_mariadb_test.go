//go:build mariadb

package convert

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestConvertWithServers(t *testing.T) {
	n := startNodes(t)
	for _, test := range []struct {
		name string
		run  func(*testing.T, *nodes)
	}{
		{"values", testValues}, {"definitions", testDefinitions}, {"triggers", testTriggers}, {"different rows", testDifferentRows},
		{"defaults of FLOAT", testFloatDefaults},
		{"refusals", testRefusals}, {"writes meanwhile", testWritesMeanwhile}, {"truncated meanwhile", testTruncatedMeanwhile},
		{"signal", testSignal}, {"signal within a statement", testSignalWithinStatement}, {"kills", testKills}, {"kills within replace", testKillsWithinReplace},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, n) })
	}
}

func testValues(t *testing.T, n *nodes) {
	const columns = `(id INT AUTO_INCREMENT PRIMARY KEY, f FLOAT, g DOUBLE, b LONGBLOB, l VARCHAR(9) CHARSET latin1, u TEXT CHARSET utf8mb4, c BINARY(3), bits BIT(9),
		e ENUM('a','b'), day DATE, at TIMESTAMP(6) NULL ON UPDATE NOW(6), p POINT, ip INET6, money DECIMAL(65,30), hidden INT INVISIBLE, twice INT AS (bits * 2) STORED)`
	const dump = `SELECT id, f + 0e0, g, MD5(b), HEX(l), HEX(u), HEX(c), bits + 0, e + 0, day, UNIX_TIMESTAMP(at), HEX(p), ip, money, hidden, twice FROM v ORDER BY id;
		SELECT COUNT(*), SUM(CRC32(CONCAT(i, s))) FROM many`
	n.reset(t, strict, "CREATE TABLE v "+columns+" ENGINE=MyISAM; CREATE TABLE many (i INT, s VARCHAR(200)) ENGINE=Aria; ALTER TABLE v AUTO_INCREMENT=5000",
		`SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'; INSERT INTO v (id, f, g, b, l, u, c, bits, e, day, at, p, ip, money, hidden) VALUES
		(0, 1.2345678, 0.1e0 + 0.2e0, REPEAT(x'00ff5c27', 3000000), x'e48081', '😀\0', x'20', b'100000001', 'x', '2020-02-31', '2020-10-25 01:30:00.123456', POINT(1e-300, 2), '::1', 1e-30, 7),
		(7, 16777215, -1e308, '', '', 'a ', '', 0, 'b', '0000-00-00', 0, NULL, NULL, NULL, NULL); INSERT INTO v () VALUES ();
		INSERT INTO many SELECT seq DIV 2, REPEAT('x', seq DIV 2 % 200) FROM seq_1_to_40000`)
	want := n.sql(t, 2, dump)
	if result := n.convert(t, Options{DryRun: true}); len(result.Converted) != 2 || n.sql(t, 1, "SELECT COUNT(*) FROM v; SHOW TABLES") != "0\nmany\nv" {
		t.Errorf("a dry run: %+v", result)
	}
	if got := fmt.Sprint(n.convert(t, Options{}).Converted); got != "[{d.many Aria db2 40000 []} {d.v MyISAM db2 3 []}]" {
		t.Error(got)
	}
	n.checkFinished(t)
	n.checkAll(t, dump, want)
	if got := n.sql(t, 3, "INSERT INTO v () VALUES (); SELECT LAST_INSERT_ID() > 5000"); got != "1" {
		t.Error("AUTO_INCREMENT went back")
	}
	if result := n.convert(t, Options{Tables: []Table{{Database: "d", Table: "v"}}}); len(result.Converted) > 0 || result.IsResumed {
		t.Errorf("a second run: %+v", result)
	}
}

func testFloatDefaults(t *testing.T, n *nodes) {
	const floats = "f FLOAT DEFAULT -1.2345678, g FLOAT NOT NULL DEFAULT 16777215, h FLOAT DEFAULT 1.0000001e-30, i FLOAT DEFAULT (1 + 1))"
	n.reset(t, strict, "CREATE TABLE a (id INT AUTO_INCREMENT PRIMARY KEY, "+floats+" ENGINE=MyISAM; CREATE TABLE b (id INT, "+
		""+floats+" ENGINE=Aria",
		"INSERT INTO a (id) VALUES (1)")
	n.convert(t, Options{})
	n.sql(t, 1, "INSERT INTO a (id) VALUES (2); INSERT INTO b (id) VALUES (2)")
	for _, table := range []string{"a", "b"} {
		n.checkAll(t, "SELECT f + 0e0, g + 0e0, h = CAST(1.0000001e-30 AS FLOAT), i FROM "+table+" WHERE id = 2",
			"-1.2345677614212036\t16777215\t1\t2")
	}
}

func testDefinitions(t *testing.T, n *nodes) {
	const odd = "`it's \\ ``ü;\n.x`"
	n.reset(t, "", `CREATE TABLE fixed (i INT, s CHAR(9), KEY (i) KEY_BLOCK_SIZE=1024, FULLTEXT (s)) ENGINE=MyISAM ROW_FORMAT=FIXED PACK_KEYS=1 KEY_BLOCK_SIZE=2048 CHECKSUM=1 COMMENT 'a;b';
		CREATE TABLE paged (i INT PRIMARY KEY) ENGINE=Aria TRANSACTIONAL=1 ROW_FORMAT=PAGE; CREATE TABLE csv (i INT NOT NULL) ENGINE=CSV;
		CREATE TABLE heap (i INT, UNIQUE KEY (i) USING HASH) ENGINE=MEMORY; CREATE TABLE parts (i INT PRIMARY KEY) ENGINE=MyISAM PARTITION BY HASH (i) (PARTITION a, PARTITION b);
		CREATE TABLE `+odd+` (i INT) ENGINE=MyISAM; CREATE TABLE nothing (i INT) ENGINE=MyISAM; CREATE VIEW seen AS SELECT * FROM paged;
		CREATE OR REPLACE USER app; GRANT SELECT (i) ON d.paged TO app`,
		`INSERT INTO fixed VALUES (1, 'word'); INSERT INTO paged VALUES (2); INSERT INTO csv VALUES (3); INSERT INTO heap VALUES (4); INSERT INTO parts VALUES (5), (6); INSERT INTO `+odd+` VALUES (7)`,
		`SET wsrep_on = 0; CREATE TABLE lonely ENGINE=MyISAM SELECT 8 AS i; CREATE DATABASE e; CREATE TABLE e.t ENGINE=MyISAM SELECT 9 AS i`)
	n.convert(t, Options{})
	n.checkFinished(t)
	n.checkAll(t, `SELECT i FROM fixed WHERE MATCH (s) AGAINST ('word') UNION ALL SELECT * FROM seen UNION ALL SELECT * FROM csv UNION ALL SELECT * FROM heap UNION ALL SELECT * FROM parts
		UNION ALL SELECT * FROM `+odd+` UNION ALL SELECT * FROM lonely UNION ALL SELECT * FROM e.t UNION ALL SELECT * FROM nothing ORDER BY 1`, "1\n2\n3\n4\n5\n6\n7\n8\n9")
	n.checkAll(t, `SELECT INDEX_TYPE FROM information_schema.STATISTICS WHERE TABLE_NAME = 'heap'; SELECT TABLE_COMMENT FROM information_schema.TABLES WHERE TABLE_NAME = 'fixed';
		SELECT TABLE_NAME FROM information_schema.COLUMN_PRIVILEGES WHERE TABLE_SCHEMA = 'd'; SELECT COUNT(*) FROM parts PARTITION (b)`, "BTREE\na;b\npaged\n1")
}

// withTriggers creates the table t. Its triggers depend on their order, their character set and their sql_mode.
const withTriggers = `CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, s VARCHAR(99)) ENGINE=MyISAM;
CREATE TRIGGER second BEFORE INSERT ON d.t FOR EACH ROW SET NEW.s = CONCAT(NEW.s, '😀;;\\');
SET NAMES latin1, sql_mode = 'PIPES_AS_CONCAT,NO_BACKSLASH_ESCAPES';
DELIMITER //
CREATE DEFINER = mysql@localhost TRIGGER first BEFORE INSERT ON t FOR EACH ROW PRECEDES second BEGIN SET NEW.s = NEW.s || '` + "\xe4" + `\n'; END//`

const (
	readTriggers = `SELECT TRIGGER_NAME, ACTION_ORDER, HEX(ACTION_STATEMENT), SQL_MODE, DEFINER, CHARACTER_SET_CLIENT, COLLATION_CONNECTION
		FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'd' ORDER BY 1`
	triggered = `ä\\n😀;;\\` // as the client escapes it
)

// resetWithTriggers gives db2 the row 'a' of withTriggers, and returns a function that checks the converted table.
func resetWithTriggers(t *testing.T, n *nodes) (checkConverted func()) {
	t.Helper()
	n.reset(t, strict, withTriggers, "INSERT INTO t (s) VALUES ('a')")
	want := n.sql(t, 2, readTriggers)
	return func() {
		t.Helper()
		n.checkFinished(t)
		n.checkAll(t, readTriggers, want)
		n.sql(t, 3, "INSERT INTO t (s) VALUES ('b')")
		n.checkAll(t, "SELECT s FROM t ORDER BY id", "a"+triggered+"\nb"+triggered)
	}
}

func testTriggers(t *testing.T, n *nodes) {
	checkConverted := resetWithTriggers(t, n)
	n.convert(t, Options{})
	checkConverted()
}

func testDifferentRows(t *testing.T, n *nodes) {
	n.reset(t, strict, "CREATE TABLE a (i INT) ENGINE=MyISAM; CREATE TABLE t (f FLOAT) ENGINE=MyISAM; INSERT INTO t VALUES (1.0000001)", "INSERT INTO t VALUES (1.0000002)")
	result, err := n.cluster(t).Run(t.Context(), Options{})
	if err == nil || len(result.Refused) != 1 || !strings.Contains(result.Refused[0].Reason, "--rows-of") || len(result.Converted) > 0 {
		t.Errorf("%+v, %v", result, err)
	}
	n.checkAll(t, "SELECT TABLE_NAME, ENGINE FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'd' ORDER BY 1; SHOW TRIGGERS", "a\tMyISAM\nt\tMyISAM")
	want := n.sql(t, 2, "SELECT f + 0e0 FROM t") + "\n" + n.sql(t, 1, "SELECT f + 0e0 FROM t")
	chosen := Options{RowsOf: "db2", Tables: []Table{{Database: "d", Table: "t"}}}
	n.convertUntil(t, chosen, func(r request) bool { return r.has(alter) }) // after the save
	n.convert(t, chosen)
	n.checkAll(t, "SELECT f + 0e0 FROM t; SELECT f + 0e0 FROM t_db1; SELECT ENGINE FROM information_schema.TABLES WHERE TABLE_NAME = 'a'", want+"\nMyISAM")
}

func testRefusals(t *testing.T, n *nodes) {
	n.reset(t, strict, `CREATE TABLE counted (a INT, b INT AUTO_INCREMENT, PRIMARY KEY (a, b)) ENGINE=MyISAM; CREATE TABLE history (i INT) ENGINE=MyISAM WITH SYSTEM VERSIONING;
		CREATE TABLE merged (i INT) ENGINE=MERGE; CREATE TABLE `+"`pa-rent`"+` (i INT PRIMARY KEY) ENGINE=MyISAM;
		SET foreign_key_checks = 0; CREATE TABLE child (i INT PRIMARY KEY, FOREIGN KEY (i) REFERENCES `+"`pa-rent`"+` (i));
		CREATE TABLE taken (i INT) ENGINE=MyISAM; CREATE TABLE taken_db2 (i INT); INSERT INTO taken VALUES (1)`, "INSERT INTO taken VALUES (2)")
	before := n.sql(t, 1, "SHOW TABLES")
	result, err := n.cluster(t).Run(t.Context(), Options{RowsOf: "db1"})
	for _, want := range []string{"InnoDB refuses the definition of d.counted", "lose its history", "MERGE table", "foreign key", "d.taken_db2, which exists"} {
		if err == nil || !strings.Contains(fmt.Sprint(result.Refused), want) {
			t.Errorf("no %q in %+v, %v", want, result, err)
		}
	}
	n.checkAll(t, "SHOW TABLES", before)
	if _, err := n.cluster(t).Run(t.Context(), Options{Tables: []Table{{Database: "d", Table: "typo"}}}); err == nil || !strings.Contains(err.Error(), "no node has the table d.typo") {
		t.Error(err)
	}
}

// testWritesMeanwhile writes in each way that passes wsrep_mode, or passes without it.
func testWritesMeanwhile(t *testing.T, n *nodes) {
	n.reset(t, "", `CREATE TABLE t (i INT) ENGINE=MyISAM; CREATE TABLE source (i INT PRIMARY KEY); CREATE VIEW v AS SELECT * FROM t;
		CREATE TRIGGER copies AFTER INSERT ON source FOR EACH ROW INSERT INTO t VALUES (NEW.i)`, "INSERT INTO t VALUES (0)")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	acknowledged := make(chan []string)
	go func() {
		written := []string{"0"}
		for i := 1; ctx.Err() == nil; i++ {
			statement := []string{"INSERT INTO d.t", "INSERT IGNORE INTO d.t", "INSERT INTO d.v", "INSERT INTO d.source", "INSERT DELAYED INTO d.t"}[i%5]
			if _, err := n.servers[1].Try(fmt.Sprintf("%s VALUES (%d)", statement, i)); err == nil {
				written = append(written, fmt.Sprint(i))
			}
			if count, err := n.servers[1].Try("SELECT COUNT(*) FROM d.t"); count == "0" || err != nil && !strings.Contains(err.Error(), "ERROR 1213") {
				t.Errorf("a read returns %s, %v", count, err)
			}
		}
		acknowledged <- written
	}()
	_, err := n.cluster(t).Run(t.Context(), Options{RowsOf: "db2"}) // the other nodes get the rows of the trigger
	stop()
	written := <-acknowledged
	if err != nil || len(written) < 2 {
		t.Fatal(err, written)
	}
	n.checkFinished(t)
	n.checkAll(t, "SELECT i FROM t ORDER BY i", strings.Join(written, "\n"))
}

func testTruncatedMeanwhile(t *testing.T, n *nodes) {
	n.reset(t, "", "CREATE TABLE t (i INT) ENGINE=MyISAM", "INSERT INTO t VALUES (1)")
	n.onJob = func(r request) {
		if r.has(alter) {
			n.sql(t, 2, "TRUNCATE t")
		}
	}
	if _, err := n.cluster(t).Run(t.Context(), Options{}); err == nil || !strings.Contains(err.Error(), "has changed the table on db2") {
		t.Error(err)
	}
	n.onJob = nil
	if _, err := n.cluster(t).Run(t.Context(), Options{}); err == nil || !strings.Contains(err.Error(), "d.t_rescued has the 1 rows") {
		t.Error(err)
	}
	n.convert(t, Options{})
	n.checkFinished(t)
	n.checkAll(t, "SELECT COUNT(*) FROM t; SELECT * FROM t_rescued", "0\n1")
}

func testSignal(t *testing.T, n *nodes) {
	n.reset(t, "", "CREATE TABLE t (i INT) ENGINE=MyISAM", "INSERT INTO t VALUES (1)")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	n.onJob = func(r request) {
		if r.has(fill) {
			interrupt()
		}
	}
	if _, err := n.cluster(t).Run(ctx, Options{}); err == nil || !strings.Contains(err.Error(), "d.t is not converted, and has all its rows: stopped by a signal") {
		t.Error(err)
	}
	n.checkAll(t, "SHOW TABLES; SHOW TRIGGERS", "t")
	if got := n.sql(t, 2, "INSERT INTO t VALUES (2); SELECT * FROM t"); got != "1\n2" {
		t.Error(got)
	}
}

func testSignalWithinStatement(t *testing.T, n *nodes) {
	const running = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'DO BENCHMARK%'"
	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		defer interrupt()
		for count := "0"; count == "0"; {
			count, _ = n.servers[0].Try(running)
		}
	}()
	if err := n.workers[0].Server.execute(ctx, "DO BENCHMARK(1e15, MD5(RAND())); CREATE DATABASE late"); !errors.Is(err, context.Canceled) {
		t.Errorf("got the error %v", err)
	}
	if got := n.servers[0].Query(t, running+"; SHOW DATABASES LIKE 'late'"); got != "0" {
		t.Errorf("the statements go on: %q", got)
	}
}

// testKills kills a run at each of its jobs. db1 has begun that job, and the other nodes have not.
func testKills(t *testing.T, n *nodes) {
	for serial, isKilled := 4, true; isKilled && !t.Failed(); serial++ {
		checkConverted := resetWithTriggers(t, n)
		isKilled = n.convertUntil(t, Options{}, func(r request) bool { return r.Serial == serial })
		// A change of a row that the other nodes lack would make them leave the cluster.
		_, _ = n.servers[1].Try("UPDATE d.t SET id = id + 100")
		n.convert(t, Options{})
		checkConverted()
	}
}

func testKillsWithinReplace(t *testing.T, n *nodes) {
	statements := []string{"DO 0", "RENAME TABLE t TO " + oldTable + ", " + newTable + " TO t", "DROP TABLE " + oldTable}
	for count := range statements {
		checkConverted := resetWithTriggers(t, n)
		n.convertUntil(t, Options{}, func(r request) bool { return r.has(replace) })
		if _, err := n.workers[1].Server.writeNote(t.Context(), Table{Database: "d", Table: "t"}, 0); err != nil {
			t.Fatal(err)
		}
		n.sql(t, 2, strings.Join(statements[:count+1], ";"))
		if _, err := n.servers[1].Try("INSERT INTO d.t (s) VALUES ('without its triggers')"); err == nil || !strings.Contains(err.Error(), "ERROR 1036") {
			t.Errorf("a write after %s: %v", statements[count], err)
		}
		if result := n.convert(t, Options{}); !result.IsResumed {
			t.Errorf("%+v", result)
		}
		checkConverted()
	}
}
