package ddl

import (
	"cmp"
	"errors"
	"strings"
	"testing"

	"holdfast/internal/base/sqltext"
)

// fakeSession has the table full with rows, the temporary table tmp, and these settings apart from the global ones.
func fakeSession(version, grants string, settings map[string]string) Session {
	return func(query string) ([][]string, error) {
		switch query = strings.TrimPrefix(query, unlimited); {
		case strings.HasPrefix(query, "SELECT @@sql_mode"):
			return [][]string{{"", version, "app@10.0.%", "shop"}}, nil
		case strings.HasPrefix(query, "SELECT @@timestamp"):
			var row []string
			for column := range strings.SplitSeq(strings.TrimSuffix(query[len("SELECT "):], " LIMIT 1"), ", ") {
				base := map[bool]string{true: "UTF8_IS_UTF8MB3", false: "0"}[strings.HasSuffix(column, "old_mode")]
				row = append(row, cmp.Or(settings[column], map[string]string{"@@timestamp": "1800000000.500000"}[column], base))
			}
			return [][]string{row}, nil
		case strings.Contains(query, "@@default_storage_engine"):
			return [][]string{{cmp.Or(settings["engine"], "InnoDB")}}, nil
		case strings.Contains(query, "APPLICABLE_ROLES"):
			return [][]string{{"clerk"}}, nil
		case strings.HasPrefix(query, "SELECT COUNT(*) FROM locked "):
			return [][]string{{"0"}}, nil
		case query == "SHOW GRANTS":
			return [][]string{{grants}}, nil
		case query == "SHOW CREATE TABLE tmp":
			return [][]string{{"tmp", "CREATE TEMPORARY TABLE `tmp` ("}}, nil
		case strings.Contains(query, "FROM shop.`full` "), strings.Contains(query, "FROM tmp "):
			return [][]string{{"1"}}, nil
		}
		return nil, nil
	}
}

func TestGuard(t *testing.T) {
	const own = "GRANT ALL PRIVILEGES ON `shop`.* TO `app`@`10.0.%`"
	const trigger = "/*!50003 CREATE*/ /*!50017 DEFINER=`root`@`localhost`*/ /*!50003 TRIGGER x BEFORE INSERT ON t FOR EACH ROW SET @a=1 */"
	limited := map[string]string{"@@max_statement_time": "0.050000"}
	for _, c := range []struct {
		in, want, version, grants string
		settings                  map[string]string
		isLocked                  bool
	}{
		{in: trigger, want: "refused: SET USER"},
		{in: "ALTER DEFINER = root@localhost VIEW v AS SELECT 1", want: "refused: SET USER"},
		{in: trigger, grants: "GRANT RELOAD, SET USER ON *.* TO `app`@`10.0.%`"},
		{in: trigger, grants: "GRANT SUPER ON *.* TO `app`@`10.0.%`"},
		{in: trigger, grants: "GRANT SUPER ON *.* TO `app`@`10.0.%`", version: "11.8.3", want: "refused: SET USER"},
		{in: "CREATE DEFINER='app'@'10.0.%' VIEW v AS SELECT 1"},
		{in: "CREATE DEFINER=CURRENT_USER() VIEW v AS SELECT 1"},
		{in: "CREATE DEFINER=root@localhost PROCEDURE p() CREATE VIEW v AS SELECT 1", settings: limited}, // the server checks it first

		{in: "ALTER TABLE t ADD fee INT", settings: limited, want: "SET STATEMENT max_statement_time = 0 FOR ALTER TABLE t ADD fee INT"},
		{in: "SET STATEMENT max_statement_time=1 FOR CREATE INDEX i ON t (a)",
			want: "SET STATEMENT max_statement_time=1, max_statement_time = 0 FOR CREATE INDEX i ON t (a)"},
		{in: "SET STATEMENT max_statement_time=1 FOR SELECT 1"},
		{in: "CREATE TABLE u SELECT * FROM t", settings: limited},
		{in: "CREATE TEMPORARY TABLE u (a INT)", settings: limited},
		{in: "ALTER TABLE t ADD a INT"},

		{in: "ALTER TABLE t ADD a INT", settings: map[string]string{"@@system_versioning_alter_history": "KEEP",
			"@@innodb_strict_mode": "1"},
			want: "SET STATEMENT system_versioning_alter_history = 'KEEP', innodb_strict_mode = 1 FOR ALTER TABLE t ADD a INT"},
		{in: "SET STATEMENT time_zone='+01:00' FOR ALTER TABLE t FORCE", settings: map[string]string{"@@time_zone": "+05:00"}},
		{in: "ALTER TABLE t FORCE", settings: map[string]string{"@@sql_notes": "1"},
			want: "SET STATEMENT note_verbosity = '' FOR ALTER TABLE t FORCE"},
		{in: "CREATE TABLE u (a TEXT) CHARSET utf8", settings: map[string]string{"@@old_mode": "ZERO_DATE_TIME_CAST"},
			want: "refused: utf8mb4"},

		{in: "ALTER TABLE t ADD a DATETIME(6) DEFAULT NOW(6)",
			want: "SET STATEMENT timestamp = 1800000000.500000 FOR ALTER TABLE t ADD a DATETIME(6) DEFAULT NOW(6)"},
		{in: "ALTER TABLE shop . `full` ADD b INT, ADD (a UUID DEFAULT (uuid()))", want: "refused: UUID()"},
		{in: "ALTER TABLE shop.`full` ADD a INT DEFAULT NEXT VALUE FOR s", want: "refused: a sequence"},
		{in: "ALTER TABLE shop.`full` ADD a TEXT DEFAULT 'UUID()' AFTER user, ALTER b SET DEFAULT UUID()"},
		{in: "ALTER TABLE empty ADD a UUID DEFAULT UUID()"},
		{in: "ALTER TABLE tmp ADD a UUID DEFAULT UUID()"},

		{in: "RENAME TABLE tmp TO shop.other;", want: "ALTER TABLE tmp RENAME TO shop.other;"},
		{in: "RENAME TABLE a TO b, tmp TO c", want: "refused: one table at a time"},
		{in: "RENAME TABLE a TO b"},

		{in: "CREATE TABLE u ENGINE=MyISAM SELECT 1", want: "refused: InnoDB"},
		{in: "CREATE TABLE u SELECT 1", settings: map[string]string{"engine": "Aria"}, want: "refused: InnoDB"},
		{in: "CREATE TABLE engine (engine INT) SELECT engine FROM cars"},
		{in: "ALTER TABLE t DISCARD TABLESPACE", want: "refused: a dump"},
		{in: "GRANT boss TO app", want: "refused: ADMIN OPTION"},
		{in: "REVOKE ADMIN OPTION FOR boss FROM app", want: "refused: ADMIN OPTION"},
		{in: "GRANT clerk TO app"}, {in: "GRANT SELECT ON t TO app"}, {in: "CREATE ROLE boss; GRANT boss TO app"},
		{in: "GRANT PROXY ON root@localhost TO app", want: "refused: PROXY"},
		{in: "GRANT PROXY ON root@localhost TO app", grants: "GRANT PROXY ON ''@'%' TO 'app'@'10.0.%' WITH GRANT OPTION"},
		{in: "ALTER TABLE t RENAME TO other.t", want: "refused: CREATE for other.t"},
		{in: "ALTER TABLE a_1.t RENAME a_2.t", grants: "GRANT INSERT, CREATE, DROP ON `a\\_%`.* TO `app`@`10.0.%`"},
		{in: "ALTER TABLE a_1.t RENAME ab.t", grants: "GRANT INSERT, CREATE, DROP ON `a\\_%`.* TO `app`@`10.0.%`", want: "refused: ab.t"},
		{in: "ALTER TABLE t RENAME u, RENAME COLUMN a TO b"},

		{in: "ALTER TABLE locked ADD a INT", isLocked: true}, {in: "TRUNCATE locked", isLocked: true},
		{in: "CREATE INDEX i ON t (a)", isLocked: true, want: "refused: shop.t was not locked"},
		{in: "DROP TABLE locked, t", isLocked: true, want: "refused: shop.t was not locked"},
		{in: "CREATE VIEW v AS SELECT 1", isLocked: true, want: "refused: UNLOCK"},
		{in: "UNLOCK TABLES; DROP TABLE t", isLocked: true},
		{in: "LOCK TABLES `t` WRITE, u READ; /*!40000 ALTER TABLE t DISABLE KEYS */; UNLOCK TABLES; DROP TABLE u"},
		{in: "LOCK TABLES `t` WRITE, u READ; DROP TABLE u", want: "refused: shop.u was not locked"},

		{in: "DO ';'; " + trigger, want: "refused: SET USER"},
		{in: "SET max_statement_time=0.05, @@SESSION.innodb_strict_mode=OFF; ALTER TABLE t ADD a INT; DO 1",
			want: "SET max_statement_time=0.05, @@SESSION.innodb_strict_mode=OFF;SET STATEMENT innodb_strict_mode = 'OFF', " +
				"max_statement_time = 0 FOR  ALTER TABLE t ADD a INT; DO 1"},
		{in: "SET time_zone=@old; ALTER TABLE t ADD a INT", want: "refused: a query of its own"},
		{in: "CREATE TABLE e (a INT); ALTER TABLE e ADD b UUID DEFAULT UUID()"},
		{in: "INSERT INTO e VALUES (1); ALTER TABLE e ADD b UUID DEFAULT UUID()", want: "refused: UUID()"},
		{in: "CREATE PROCEDURE p() BEGIN DO CASE WHEN 1 THEN 2 END; IF 1 THEN DO 1; END IF; ALTER TABLE t FORCE; END", settings: limited},
		{in: "CREATE PROCEDURE p() IF 1 THEN DO 1; ALTER TABLE t FORCE; END IF", settings: limited},
		{in: "CREATE PROCEDURE p() BEGIN SELECT begin, end FROM t; END; " + trigger, want: "refused: SET USER"},
		{in: "GRANT"}, {in: "DROP TRIGGER", isLocked: true}, {in: "ALTER TABLE tmp RENAME"}, {in: "SET; SET ,; LOCK TABLES"},
		{in: "ALTER TABLE"}, {in: "RENAME TABLE"}, {in: "CREATE DEFINER = VIEW"}, {in: "SET STATEMENT FOR"}, {in: "ALTER TABLE a."},
	} {
		got, err := Guard(c.in, c.isLocked, fakeSession(cmp.Or(c.version, "10.11.19"), cmp.Or(c.grants, own), c.settings))
		isSet := func(name string) bool { return c.settings["@@"+name] != "" }
		if c.want != "" && !NeedsGuard(c.in, c.isLocked, isSet) {
			t.Errorf("%s needs no guard", c.in)
		}
		if cause, isRefused := strings.CutPrefix(c.want, "refused: "); isRefused {
			if r, _ := errors.AsType[*Refusal](err); r == nil || !strings.Contains(r.Text, cause) {
				t.Errorf("%s: %q, %v; want a refusal with %q", c.in, got, err, cause)
			}
		} else if want := cmp.Or(c.want, c.in); got != want || err != nil {
			t.Errorf("%s: %q, %v; want %q", c.in, got, err, want)
		}
	}
}

func TestScript(t *testing.T) {
	var c Script
	for _, step := range [][2]string{
		{"TIME_ZONE='+00:00'", ""},
		{"CREATE TABLE t (a TIMESTAMP DEFAULT current_timestamp())", ""},
		{"CREATE TABLE t (a TIMESTAMP DEFAULT '2020-01-01')", "SET STATEMENT time_zone = '+00:00' FOR "},
		{"TIME_ZONE=@OLD", ""},
		{"innodb_strict_mode=OFF", ""},
		{"ALTER TABLE t ADD b INT", "SET STATEMENT innodb_strict_mode = OFF FOR "},
		{"CREATE VIEW v AS SELECT 1", ""},
	} {
		s := sqltext.Split(step[0], "")
		if s.Has(1, "=") {
			c.Assign(s[:len(s)-1])
		} else if got := c.Prefix(s); got != step[1] {
			t.Errorf("%s: %q, want %q", step[0], got, step[1])
		}
	}
}
