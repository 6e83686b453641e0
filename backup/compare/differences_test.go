//go:build mariadb

package compare

import (
	"context"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"

	"holdfast/internal/system/mariadb"
	"holdfast/tests/mariadbtest"
)

// The sentences for the most frequent differences.
const (
	otherDefinition = " has another definition after the replay than in the backup"
	otherTable      = "the table d.t" + otherDefinition
	otherRow        = "the table d.t has other values in its 1 row after the replay than in the backup"
	otherRows       = "the table d.t has other values in its 2 rows after the replay than in the backup"
	otherAccount    = "the account 'u'@'%' has other privileges, options or another password after the replay than in the backup"
)

// change is a state of the database d, statements that change it, and the difference that they make.
type change struct{ name, before, statements, want string }

// value returns the change of a column from one value to another.
func value(column, from, to string) change {
	return change{
		fmt.Sprintf("%s from %s to %s", column, from, to),
		"CREATE TABLE t (i INT, c " + column + "); INSERT INTO t (c) VALUES (" + from + ")", "UPDATE t SET c = " + to, otherRow,
	}
}

// rowChanges returns the smallest changes of rows.
func rowChanges() []change {
	var wide strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&wide, "`the column with the number %d` TINYINT, ", i)
	}
	return []change{
		value("FLOAT", "1", "1.0000001"),
		value("FLOAT", "16777216", "16777218"),
		value("DOUBLE", "0.3", "0.1e0 + 0.2e0"),
		value("DECIMAL(65, 30)", "1", "1.000000000000000000000000000001"),
		value("BIGINT UNSIGNED", "18446744073709551615", "18446744073709551614"),
		value("VARCHAR(9)", "NULL", "''"),
		value("VARCHAR(9)", "NULL", "'NULL'"),
		value("VARCHAR(9)", "'a'", "'A'"),
		value("VARCHAR(9)", "'a'", "'a '"),
		value("VARCHAR(9)", "'🐬'", "'🐳'"),
		value("VARCHAR(9) CHARACTER SET utf16", "'ä'", "'a'"),
		value("VARCHAR(9) COMPRESSED", "'a'", "'b'"),
		value("VARBINARY(9)", "0xfe", "0xff"),
		value("VARBINARY(9)", "0x00", "0x0000"),
		value("TEXT", "NULL", "''"),
		value("LONGBLOB", "REPEAT(0xff, 15000000)", "CONCAT(REPEAT(0xff, 14999999), 0xfe)"),
		value("JSON", "'[1]'", "'[ 1]'"),
		value("BIT(64)", "0xffffffffffffffff", "0xfffffffffffffffe"),
		value("ENUM('a', 'b')", "'a'", "'b'"),
		value("SET('a', 'b')", "''", "NULL"),
		value("TIMESTAMP(6)", "'2027-01-01'", "'2027-01-01 00:00:00.000001'"),
		value("TIME(6)", "'00:00:00.5'", "'-00:00:00.5'"),
		value("POINT", "POINT(1, 0.3)", "POINT(1, 0.1e0 + 0.2e0)"),
		value("GEOMETRY", "ST_GeomFromText('POINT(1 1)', 1)", "ST_GeomFromText('POINT(1 1)', 2)"),
		value("INET6", "'::1'", "'::2'"),
		value("UUID", "UUID()", "UUID()"),
		value("INT INVISIBLE", "1", "2"),
		{"a missing row", "CREATE TABLE t SELECT * FROM seq_1_to_4", "DELETE FROM t LIMIT 1", "the table d.t has 3 rows after the replay, but 4 in the backup"},
		{"two equal rows", "CREATE TABLE t (i INT); INSERT INTO t VALUES (1), (1)", "UPDATE t SET i = 2", otherRows},
		{"values swapped between rows", "CREATE TABLE t (a INT, b INT); INSERT INTO t VALUES (1, 1), (2, 2)", "UPDATE t SET b = 3 - b", otherRows},
		{"a comma in another column", "CREATE TABLE t (a CHAR(9), b CHAR(9)); INSERT INTO t VALUES ('a,', 'b')", "UPDATE t SET a = 'a', b = ',b'", otherRow},
		{"NULL in another column", "CREATE TABLE t (a INT, b INT); INSERT INTO t VALUES (1, NULL)", "UPDATE t SET a = NULL, b = 1", otherRow},
		{"the last of many columns", "CREATE TABLE t (" + wide.String() + "z INT); INSERT INTO t () VALUES ()", "UPDATE t SET z = 1", otherRow},
		{"system versioning", "CREATE TABLE t (i INT) WITH SYSTEM VERSIONING; INSERT INTO t VALUES (1)", "UPDATE t SET i = 2", otherRow},
		{"another order", "CREATE TABLE t (i INT); INSERT INTO t VALUES (1), (2)", "UPDATE t SET i = 3 - i", ""},
		{
			"odd names", "CREATE TABLE `a\\``'?%;\n\t\x1bü` (`?``\\'\n%s` INT); INSERT INTO `a\\``'?%;\n\t\x1bü` VALUES (1)", "DELETE FROM `a\\``'?%;\n\t\x1bü`",
			"the table \"d.a\\\\`'?%;\\n\\t\\x1bü\" has 0 rows after the replay, but 1 in the backup",
		},
		{
			"names that differ in case", "CREATE TABLE t (i INT); CREATE TABLE T (j INT); INSERT INTO t VALUES (1)", "UPDATE t SET i = 2", otherRow,
		},
	}
}

// definitionChanges returns changes of the schema and the accounts.
func definitionChanges() []change {
	const (
		table = "CREATE TABLE t (i INT PRIMARY KEY, j INT, KEY (j))"
		user  = table + "; CREATE PROCEDURE p() DO 1; CREATE USER u IDENTIFIED BY 'secret'"
		event = "CREATE EVENT e ON SCHEDULE EVERY 1 DAY STARTS '2027-01-01' DO DO 1"
	)
	return []change{
		{"database", "DO 0", "ALTER DATABASE d COLLATE utf8mb4_bin", "the database d" + otherDefinition},
		{"new table", "DO 0", table, "the table d.t exists after the replay, but is not in the backup"},
		{"missing table", table, "DROP TABLE t", "the table d.t is in the backup, but is missing after the replay"},
		{"column", table + "; INSERT INTO t VALUES (1, 1)", "ALTER TABLE t ADD k INT", otherTable},
		{"index", table, "DROP INDEX j ON t", otherTable},
		{"foreign key", table, "ALTER TABLE t ADD FOREIGN KEY (j) REFERENCES t (i)", otherTable},
		{"check", table, "ALTER TABLE t ADD CHECK (j > 0)", otherTable},
		{"partitions", table + " PARTITION BY HASH (i) PARTITIONS 2", "ALTER TABLE t COALESCE PARTITION 1", otherTable},
		{"virtual column", "CREATE TABLE t (i INT, v INT AS (i))", "ALTER TABLE t MODIFY v INT AS (-i)", otherTable},
		{"table that is not replicated", table + " ENGINE=MyISAM", "ALTER TABLE t ADD k INT", otherTable},
		{"option in a comment", table + ` COMMENT '\n) ENGINE=a AUTO_INCREMENT=1'`, `ALTER TABLE t COMMENT '\n) ENGINE=a AUTO_INCREMENT=2'`, otherTable},
		{"sequence", "CREATE SEQUENCE s NOCACHE", "ALTER SEQUENCE s NOCACHE MAXVALUE 9", "the table d.s" + otherDefinition},
		{"view", "CREATE VIEW v AS SELECT 1 a", "ALTER VIEW v AS SELECT 2 a", "the view d.v" + otherDefinition},
		{
			"broken view", table + "; CREATE VIEW v AS SELECT i FROM t; DROP TABLE t", table + "; ALTER VIEW v AS SELECT j FROM t; DROP TABLE t",
			"the view d.v" + otherDefinition,
		},
		{
			"trigger", table + "; CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW DO 1", "CREATE OR REPLACE TRIGGER g AFTER INSERT ON t FOR EACH ROW DO 1",
			"the trigger d.g" + otherDefinition,
		},
		{"procedure", "CREATE PROCEDURE p() DO 1", "CREATE OR REPLACE PROCEDURE p() DO 2", "the procedure d.p" + otherDefinition},
		{
			"function", "CREATE FUNCTION f() RETURNS INT NO SQL RETURN 1", "CREATE OR REPLACE FUNCTION f() RETURNS BIGINT NO SQL RETURN 1",
			"the function d.f" + otherDefinition,
		},
		{"body of an event", event, "ALTER EVENT e DO DO 2", "the event d.e" + otherDefinition},
		{"schedule of an event", event, "ALTER EVENT e ON SCHEDULE EVERY 1 DAY STARTS '2027-01-01 09:00'", "the event d.e" + otherDefinition},
		{"password", user, "ALTER USER u IDENTIFIED BY 'other'", otherAccount},
		{"expired password", user, "ALTER USER u PASSWORD EXPIRE", otherAccount},
		{"same password", user, "SET TIMESTAMP = 1000; ALTER USER u IDENTIFIED BY 'secret'", ""},
		{"global privilege", user, "GRANT PROCESS ON *.* TO u", otherAccount},
		{"privilege for a database", user, "GRANT SELECT ON d.* TO u", otherAccount},
		{"privilege for a table", user, "GRANT SELECT ON t TO u", otherAccount},
		{"privilege for a column", user + "; GRANT SELECT (i) ON t TO u", "GRANT SELECT (j) ON t TO u", otherAccount},
		{"privilege for a routine", user, "GRANT EXECUTE ON PROCEDURE p TO u", otherAccount},
		{"granted role", user + "; CREATE ROLE r", "GRANT r TO u", otherAccount},
		{"new role", user, "CREATE ROLE r", "the account 'r' exists after the replay, but is not in the backup"},
		{"revoked role", user + "; CREATE ROLE r; GRANT r TO u", "REVOKE r FROM u", otherAccount},
		{"admin of a role", user + "; CREATE ROLE r WITH ADMIN u", "CREATE OR REPLACE ROLE r; GRANT r TO u", ""},
	}
}

// TestChangesAreFound reads one server before and after each change.
func TestChangesAreFound(t *testing.T) {
	s := mariadbtest.Start(t)
	s.Query(t, "SET GLOBAL sql_select_limit = 1, GLOBAL sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES,EMPTY_STRING_IS_NULL'")
	const session = "SET sql_mode = 'STRICT_ALL_TABLES'; "
	for _, c := range append(rowChanges(), definitionChanges()...) {
		t.Run(c.name, func(t *testing.T) {
			s.Query(t, session+"DROP USER IF EXISTS u; DROP ROLE IF EXISTS r; CREATE OR REPLACE DATABASE d; USE d; "+c.before)
			want := mustRead(t, s)
			s.Query(t, session+"USE d; "+c.statements)
			if got := mustCheck(t, want, s); got != c.want {
				t.Errorf("got  %q\nwant %q", got, c.want)
			}
		})
	}
}

// TestLimitChoosesTheSmallestTables changes a small and a large table.
func TestLimitChoosesTheSmallestTables(t *testing.T) {
	s := mariadbtest.Start(t)
	s.Query(t, "CREATE DATABASE d; USE d; CREATE TABLE large SELECT * FROM seq_1_to_20000; CREATE TABLE t SELECT 1 AS seq; ANALYZE TABLE large")
	for _, c := range []struct {
		limit                int64
		compared, difference string
	}{
		{0, "the schema and the accounts, but no rows", ""},
		{100_000, "the schema, the accounts, and the rows of 1 of 2 tables", otherRow},
		{
			math.MaxInt64, "the schema, the accounts, and the rows of 2 of 2 tables",
			"the table d.large has other values in its 20000 rows after the replay than in the backup; " + otherRow,
		},
	} {
		want, err := Read(t.Context(), clientOf(s), c.limit)
		if err != nil {
			t.Fatal(err)
		}
		s.Query(t, "UPDATE d.large SET seq = seq + 1; UPDATE d.t SET seq = seq + 1")
		if got := mustCheck(t, want, s); got != c.difference || want.String() != c.compared {
			t.Errorf("with the limit %d, compared %q and found %q, want %q and %q", c.limit, want, got, c.compared, c.difference)
		}
	}
}

// TestDamagedTables deletes the files of tables. The other tables must still be compared.
func TestDamagedTables(t *testing.T) {
	s := mariadbtest.Start(t)
	s.Query(t, "CREATE DATABASE d; USE d; CREATE TABLE a (i INT); CREATE TABLE b (i INT) ENGINE=MyISAM; CREATE TABLE t SELECT 1 AS i;"+
		" CREATE TABLE s (i INT); CREATE SEQUENCE q NOCACHE; CREATE TRIGGER g BEFORE INSERT ON a FOR EACH ROW DO 1")
	healthy := mustRead(t, s)
	s.Stop()
	for _, file := range []string{"a.ibd", "b.MYD", "q.ibd"} {
		if err := os.Remove(s.Directory + "/data/d/" + file); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(s.Directory+"/data/lost+found", 0o700); err != nil {
		t.Fatal(err)
	}
	s.Restart(t)
	if got := mustCheck(t, healthy, s); !strings.HasPrefix(got, "the table d.a cannot be opened after the replay (error ") ||
		!strings.Contains(got, "; the table d.q cannot be opened") {
		t.Errorf("got %q, want that d.a and d.q cannot be opened", got)
	}
	if err := os.Truncate(s.Directory+"/data/d/s.frm", 10); err != nil {
		t.Fatal(err)
	}
	s.Query(t, "FLUSH LOCAL TABLES")
	damaged := mustRead(t, s)
	s.Query(t, "UPDATE d.t SET i = 2")
	if got := mustCheck(t, damaged, s); got != otherRow || len(damaged.rows) != 1 {
		t.Errorf("compared %s and found %q, want the rows of one table and %q", damaged, got, otherRow)
	}
}

// TestLostConnectionIsAnError makes sure that the end of a server is not reported as damaged tables.
func TestLostConnectionIsAnError(t *testing.T) {
	s := mariadbtest.Start(t)
	run := func(conn *mariadb.Conn, o object) (reading, error) { return reading{}, conn.Exec(t.Context(), o.name) }
	objects := []object{{name: "SELECT 1, 2"}, {name: "KILL CONNECTION_ID()"}, {name: "SELECT 3, 4"}}
	if got, err := readAll(t.Context(), clientOf(s), objects, run); err == nil {
		t.Errorf("got %v, want an error", got)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := Read(ended, clientOf(s), 0); err == nil {
		t.Errorf("after an interruption, got %v, want an error", got)
	}
}
