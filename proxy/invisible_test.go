package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// commonSteps leave a session that the proxy still protects. DB is the database.
var commonSteps = []string{
	"SELECT 1", "SELECT * FROM counter", "SELECT id, v, note FROM t ORDER BY id", "SELECT * FROM counter WHERE id = 99", "SELECT * FROM types",
	"execute: SELECT * FROM types", "execute: SELECT n, ? FROM counter WHERE id < ?", "execute: UPDATE counter SET n = n + ? WHERE id = 1",
	"execute: INSERT INTO t (v) VALUES (?)", "long: INSERT INTO t (v) VALUES (?)", "close: INSERT INTO t (v) VALUES (?)", "execute: SELECT nothing",
	"bulk: INSERT INTO t (v) VALUES (?)", "execute: BEGIN", "execute: COMMIT", "execute: SELECT ROW_COUNT()", "execute: CALL twice(?)",
	"cursor: SELECT id FROM counter", "fetch: SELECT id FROM counter",
	"INSERT INTO t (v) VALUES (1), (2), (3)", "INSERT INTO t (v, note) VALUES (4, 'same')", "INSERT INTO t (v) VALUES (5) RETURNING id, v",
	"INSERT IGNORE INTO t (v, note) VALUES ('x', 'far too long')", "INSERT INTO t (v) VALUES (ROW_COUNT())", "REPLACE INTO t (id, v) VALUES (500, 6)",
	"INSERT INTO counter VALUES (2, 1) ON DUPLICATE KEY UPDATE n = n + 1", "UPDATE counter SET n = LAST_INSERT_ID(n + 1) WHERE id = 1",
	"UPDATE counter SET n = n", "DELETE FROM t WHERE v = 2", "SELECT * FROM counter FOR UPDATE", "SELECT bump()", "SELECT 1 / 0", "DO 1",
	"SELECT SQL_CALC_FOUND_ROWS id FROM counter LIMIT 1", "SELECT ROW_COUNT(), FOUND_ROWS(), LAST_INSERT_ID()", "SELECT ROW_COUNT()",
	"SELECT LAST_INSERT_ID()", "SHOW WARNINGS", "SHOW WARNINGS", "SELECT @@warning_count", "SHOW TABLES", "EXPLAIN SELECT 1",
	"SELECT nothing FROM t", "INSERT INTO nowhere VALUES (1)", "INSERT INTO t VALUES", "SELECT id, (SELECT id FROM counter) FROM counter", "",
	"BEGIN", "BEGIN", "START TRANSACTION READ ONLY", "COMMIT", "COMMIT", "ROLLBACK", "COMMIT AND CHAIN",
	"SET autocommit = 0", "SET autocommit = 1", "SET autocommit = 1", "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
	"SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED", "SET NAMES latin1", "SET NAMES utf8mb4 COLLATE utf8mb4_bin", "SET @@sql_mode = 'ANSI_QUOTES'",
	"SET sql_mode = DEFAULT, time_zone = '+02:00'", "SET nothing = 1", "SET STATEMENT max_statement_time = 100 FOR UPDATE counter SET n = n + 1",
	"SELECT @@autocommit, @@in_transaction, @@sql_mode, @@time_zone, @@collation_connection, DATABASE(), CURRENT_USER(), 'ü'",
	"SET @a = 5", "SELECT @a", "USE DB", "use: DB", "use: nowhere", "ping: ", "fields: counter",
	"SELECT 1; UPDATE counter SET n = n + 1; SELECT * FROM counter", "SELECT 1; SELECT nothing; SELECT 2", "CALL results()", "option: 1", "option: 0",
	"UPDATE counter SET n = n + 1; -- note", "INSERT INTO t (v) VALUES (9) RETURNING v; # note", "COMMIT; /* note */",
	"SELECT 1; ; -- note", "SELEC 1",
	"SELECT GET_LOCK('DB', 0)", "SELECT RELEASE_LOCK('DB')", "SELECT @@session_track_system_variables",
	"LOAD DATA LOCAL INFILE '8\n9\n' INTO TABLE t (v)", "SELECT seq, REPEAT('x', 100) FROM seq_1_to_900", "CREATE TABLE IF NOT EXISTS t (id INT)",
}

var rareSteps = []string{
	"SET session_track_system_variables = 'sql_mode'", "reset: ", "user: b", "user: ", "SELECT @a := 7", "LOCK TABLES counter WRITE", "UNLOCK TABLES", "PREPARE s FROM 'SELECT 1'", "EXECUTE s",
	"SET session_track_system_variables = CONCAT(@@session_track_system_variables, ',sql_mode'), NAMES latin1", "DROP PREPARE s",
	"DROP TEMPORARY TABLE scratch", "CREATE TEMPORARY TABLE IF NOT EXISTS scratch (i INT)", "SET SESSION TRANSACTION READ ONLY",
	"SET SESSION TRANSACTION READ WRITE",
}

func (f *fixture) createRoutines() {
	f.runAsRoot(
		"CREATE FUNCTION DB.bump() RETURNS INT DETERMINISTIC BEGIN UPDATE counter SET n = n + 1 WHERE id = 2; RETURN 1; END",
		"CREATE PROCEDURE DB.results() BEGIN SELECT 1; UPDATE counter SET n = n + 1; SELECT n FROM counter; END",
		"CREATE PROCEDURE DB.twice(INOUT n INT) SET n = 2 * n",
	)
}

func TestRandomSessionsGetTheSameAnswersAsDirectly(t *testing.T) {
	f := startProxy(t)
	f.createRoutines()
	f.runAsRoot(`CREATE TABLE DB.types (id BIGINT UNSIGNED PRIMARY KEY, a TINYINT, b DECIMAL(30, 9), c FLOAT, d DOUBLE, e BIT(9), f DATE, g TIME(3),
		h DATETIME(6), i YEAR, j TEXT, k BLOB, l ENUM('a', 'b'), m SET('a', 'b'), n JSON, o POINT, p UUID, q INET6)`,
		`INSERT INTO DB.types VALUES (~0, -1, 1.5, 0.1, 1e300, 257, '2020-02-29', '-800:00:00.5', '2020-02-29 01:02:03.000004', 1999, 'ü😀',
		X'00fffe', 'b', 'a,b', '{}', POINT(1, 2), '123e4567-e89b-12d3-a456-426655440000', '::1')`, "INSERT INTO DB.types (id) VALUES (0)")
	for seed := range uint64(sessions) {
		random := rand.New(rand.NewPCG(seed, 0))
		// FOUND_ROWS() has no defined value before the first SELECT of a session.
		steps := []string{"SELECT 1"}
		for range 60 {
			if random.IntN(25) > 0 {
				steps = append(steps, commonSteps[random.IntN(len(commonSteps))])
			} else {
				steps = append(steps, rareSteps[random.IntN(len(rareSteps))], "SELECT 1")
			}
		}
		var answers [2][]string
		for i, connect := range []func(uint32) *client{f.connectDirectly, f.connect} {
			f.runAsRoot("TRUNCATE DB.t", "UPDATE DB.counter SET n = 0")
			c := connect([]uint32{classic, modern}[seed%2])
			for _, step := range steps {
				c.do(strings.ReplaceAll(step, "DB", f.name))
			}
			c.do("reset: ")
			c.quit()
			answers[i] = append(c.packets, f.data())
		}
		if diff := firstDifference(answers[0], answers[1]); diff != "" {
			t.Errorf("seed %d (-directly +through the proxy): %s", seed, diff)
		}
	}
	f.expect("reconnects", f.metric("reconnects_total"), "0")
}

const sessions = 24

// firstDifference returns the last steps before the first difference, and the difference.
func firstDifference(a, b []string) string {
	var steps []string
	for i := range max(len(a), len(b)) {
		if i >= min(len(a), len(b)) || a[i] != b[i] {
			return fmt.Sprintf("after %q:\n%s", steps[max(0, len(steps)-8):], cmp.Diff(a[min(i, len(a)):min(i+1, len(a))], b[min(i, len(b)):min(i+1, len(b))]))
		}
		if step, ok := strings.CutPrefix(a[i], "> "); ok {
			steps = append(steps, step)
		}
	}
	return ""
}

func TestLargePacketsPass(t *testing.T) {
	f := startProxy(t)
	const chunk = 1<<24 - 1
	var answers [2][]string
	for i, c := range []*client{f.connectDirectly(classic), f.connect(classic)} {
		f.doAll(c,
			fmt.Sprintf("SELECT REPEAT('x', %d)", chunk-4),    // the row fills a chunk, so an empty one follows
			fmt.Sprintf("SELECT REPEAT(X'fe', %d)", chunk+10), // both chunks begin like the end of the rows
			"SELECT LENGTH('"+strings.Repeat("x", chunk-len("xSELECT LENGTH('') n"))+"') n")
		answers[i] = c.packets
	}
	f.expect("difference", firstDifference(answers[0], answers[1]), "")
}
