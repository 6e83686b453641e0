package main

import (
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/wire"
)

func TestAReplayWithAnotherAnswerGives1213(t *testing.T) {
	f := startProxy(t)
	f.runAsRoot("CREATE PROCEDURE DB.nothing_at_all() DO 0")
	for _, test := range []struct{ first, meanwhile, data string }{
		{"SELECT n FROM counter WHERE id = 2", "UPDATE DB.counter SET n = 5 WHERE id = 2", "0,5"},
		{"SELECT UUID()", "DO 0", "0,0"},
		{"INSERT INTO t (v) VALUES (1)", "INSERT INTO DB.t (id, v) VALUES (ID, 2)", "0,0 2"},
		{"REPLACE INTO t (v) VALUES (1)", "INSERT INTO DB.t (id, v) VALUES (ID, 2)", "0,0 2"},
		{"INSERT INTO t (v) VALUES (1) ON DUPLICATE KEY UPDATE v = v", "INSERT INTO DB.t (id, v) VALUES (ID, 2)", "0,0 2"},
		{"CALL nothing_at_all()", "DO 0", "0,0"},
		{"DO '" + strings.Repeat("x", 17<<20) + "'", "DO 0", "0,0"},
	} {
		f.clear()
		c := f.connect(modern)
		f.doAll(c, "BEGIN", increase, "SET time_zone = '+03:00'", test.first)
		id := c.end.InsertID
		f.cutSessions()
		f.runAsRoot(strings.Replace(test.meanwhile, "(ID", fmt.Sprint("(", id), 1))
		got := []string{c.do("ping: "), c.do("COMMIT"), c.do("SELECT @@in_transaction, @@time_zone"), f.data()}
		f.expect(test.first[:13], strings.Join(got, " "), " 1213 0,+03:00 "+test.data)
	}
	f.expect("outcomes", f.metric(`replays_total{outcome="differs"}`)+f.metric(`replays_total{outcome="too_large"}`), "51")
}

func TestAReplayKeepsIDs(t *testing.T) {
	f := startProxy(t)
	const rows = "SELECT GROUP_CONCAT(id, ' ', v ORDER BY id) FROM t"
	for _, capabilities := range []uint32{classic, modern} {
		f.clear()
		c := f.connect(capabilities)
		f.doAll(c, "SET autocommit = 0", "INSERT INTO t (v) VALUES (1) RETURNING id", "execute: INSERT INTO t (v) VALUES (?) RETURNING id",
			"INSERT INTO t (v) VALUES (2), (3)", "execute: INSERT INTO t (v) VALUES (?), (LAST_INSERT_ID())",
			"INSERT INTO t (v) VALUES (4) ON DUPLICATE KEY UPDATE v = 0", "INSERT IGNORE INTO t (v) VALUES (5), (6)")
		seen := f.doAll(c, rows)
		f.cutSessions()
		f.doAll(c, "COMMIT")
		f.expect("rows", f.doAll(c, rows), seen)
		f.expect("the forced ID", f.doAll(c, "SELECT @@insert_id", "COMMIT", "SELECT @@insert_id"), "0")
	}
}

// Another session gets the ID of the first run, as on a node that has lost its counter.
func TestAReplayForcesNoIDThatCouldHitAnotherRow(t *testing.T) {
	f := startProxy(t)
	f.runAsRoot("CREATE TABLE DB.loose (id INT AUTO_INCREMENT, v INT, PRIMARY KEY (id, v))")
	for _, test := range []struct{ first, table string }{
		{"INSERT INTO t (note, v) VALUES ('new', 100), ('old', 100) ON DUPLICATE KEY UPDATE v = v + VALUES(v)", "t"},
		{"INSERT IGNORE INTO t (note, v) VALUES ('new', 100), ('old', 100)", "t"},
		{"INSERT INTO t (note, v) VALUES ('new', 100) ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id)", "t"},
		{"INSERT INTO t (note, v) VALUES ('new', 100) ON DUPLICATE KEY UPDATE v = v", "t"},
		{"INSERT INTO t (note, v) SELECT 'new', 100 ON DUPLICATE KEY UPDATE v = v", "t"},
		{"REPLACE INTO t (v) VALUES (2)", "t"},
		{"INSERT INTO loose (v) VALUES (1)", "loose"},
	} {
		for _, capabilities := range []uint32{classic, modern} {
			f.clear()
			f.runAsRoot("INSERT INTO DB.t (note, v) VALUES ('old', 0)")
			c := f.connect(capabilities)
			f.doAll(c, "BEGIN", test.first)
			f.cutSessions()
			f.runAsRoot(fmt.Sprintf("INSERT INTO DB.%s (id, v) VALUES (%d, 2)", test.table, c.end.InsertID))
			f.expect(test.first, c.do("COMMIT")+" "+f.data(), "1213 0,0 0:old"+map[string]string{"t": ",2"}[test.table])
			c.quit()
		}
	}
}

func TestAReplayRunsAtThePresentTime(t *testing.T) {
	f := startProxy(t)
	f.runAsRoot("CREATE TABLE DB.versioned (id INT PRIMARY KEY, a INT, b INT, at TIMESTAMP(6) NULL ON UPDATE NOW(6)) WITH SYSTEM "+
		"VERSIONING",
		"INSERT INTO DB.versioned (id, a, b) VALUES (1, 0, 0)")
	c := f.connect(classic)
	f.doAll(c, "BEGIN", "UPDATE versioned SET a = 1")
	f.cutSessions()
	f.runAsRoot("UPDATE DB.versioned SET b = 1")
	between := f.read("SELECT at FROM DB.versioned")
	f.doAll(c, "COMMIT")
	f.expect("history", f.doAll(c, "SELECT a, b FROM versioned FOR SYSTEM_TIME ALL ORDER BY row_start"), "0,0;0,1;1,1")
	f.expect("the time goes on", f.doAll(c, "SELECT at > '"+between+"' FROM versioned"), "1")
}

func TestVariablesThatShareAPlaceAreRestored(t *testing.T) {
	f := startProxy(t)
	c := f.connect(modern)
	const query = "SELECT @@foreign_key_checks, @@unique_checks, @@sql_safe_updates, @@collation_connection, @@tx_isolation, LAST_INSERT_ID(), 'text'"
	f.doAll(c, increase, "INSERT INTO t (v) VALUES (1)", // the commit changes last_gtid
		"set autocommit=0, session_track_system_variables = CONCAT(@@global.session_track_system_variables, ',tx_isolation'), NAMES utf8mb4 COLLATE utf8mb4_bin",
		"SET foreign_key_checks = 0, unique_checks = 0", "SET @@sql_safe_updates = 1", "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED", increase)
	expected := f.doAll(c, query)
	f.cutSessions()
	f.expect("variables", f.doAll(c, "COMMIT", query)+" "+f.metric("reconnects_total"), expected+" 1")
}

func TestAReplayKeepsTheIncrementOfTheOldNode(t *testing.T) {
	f := newFixture(t).start() // not parallel: it changes the server
	c := f.connect(classic)
	f.doAll(c, "BEGIN", "INSERT INTO t (v) VALUES (1), (2)", "execute: INSERT INTO t (v) VALUES (?), (4)")
	f.exec(t, "SET GLOBAL wsrep_auto_increment_control = OFF", "SET GLOBAL auto_increment_increment = 3, auto_increment_offset = 2")
	defer f.exec(t, "SET GLOBAL auto_increment_increment = 1, auto_increment_offset = 1", "SET GLOBAL wsrep_auto_increment_control = ON")
	f.cutSessions()
	f.expect("IDs", f.doAll(c, "COMMIT", "SELECT id FROM t"), "1;2;3;4")
}

func TestAResultThatIsPartlySentGoesOnOnlyIfItIsTheSame(t *testing.T) {
	f := startProxy(t)
	const query = "SELECT seq, n, REPEAT('x', 200) FROM seq_1_to_1000, counter WHERE id = 2 ORDER BY seq"
	for _, test := range []struct{ begin, meanwhile, problem string }{
		{"DO 0", "DO 0", ""}, {"BEGIN", "DO 0", ""}, {"DO 0", "UPDATE DB.counter SET n = n + 1", closed}, {"BEGIN", "UPDATE DB.counter SET n = n + 1", "1213"},
	} {
		c := f.connect(classic)
		expected := f.doAll(c, query)
		f.doAll(c, test.begin)
		var chunks atomic.Int32
		f.setHook(func(l *link, toServer bool, chunk []byte) []byte {
			if !toServer && len(chunk) > 200 {
				if chunks.Add(1) == 700 {
					f.runAsRoot(test.meanwhile)
					return cutLink(l, nil)
				}
			}
			return chunk
		})
		if got := c.do(query); c.problem != test.problem || test.problem == "" && got != expected {
			t.Errorf("%+v: got %d rows and the problem %q", test, len(c.rows), c.problem)
		}
		f.setHook(nil)
		c.quit()
	}
}

func TestResultsStream(t *testing.T) {
	f := newFixture(t).start() // not parallel: it measures the heap
	c := f.connect(modern)
	heap := func() uint64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return stats.HeapAlloc
	}
	f.doAll(c, "BEGIN")
	before := heap()
	c.send(wire.Query("SELECT REPEAT('x', 100000) FROM seq_1_to_600"))
	for row := 0; !wire.IsEnd(c.next()); row++ {
		if c.problem != "" || row%200 == 199 && heap() > before+8<<20 {
			t.Fatalf("after %d rows of 100 kB, the heap has grown from %d to %d bytes %s", row, before, heap(), c.problem)
		}
	}
}

func TestKillFindsItsSessionAfterAFailover(t *testing.T) {
	f := startProxy(t)
	c, killer := f.connect(classic), f.connect(classic)
	old := f.doAll(c, "SELECT CONNECTION_ID()")
	f.cutSessions()
	const endless = "SELECT COUNT(*) FROM seq_1_to_99999999999 WHERE seq + 1 = 0"
	for _, id := range []string{fmt.Sprint(c.greeting.ID), old} {
		c.send(wire.Query(endless))
		f.awaitQuery("seq_1_to", true)
		f.doAll(killer, "KILL QUERY "+id)
		f.expect("the query", c.readAnswer(mysql.COM_QUERY), "1317")
	}
	f.expect("an ID that cannot be translated", killer.do("KILL QUERY "+old+" + 0"), "1094")
	c.send(wire.Query(endless))
	f.awaitQuery("seq_1_to", true)
	f.doAll(killer, fmt.Sprint("KILL ", c.greeting.ID))
	f.expect("the connection", c.readAnswer(mysql.COM_QUERY), closed)
	f.awaitQuery("seq_1_to", false)
}

func TestAQueryThatCrashesServersRunsOnlyOnceMore(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	var runs atomic.Int32
	f.setHook(func(_ *link, _ bool, chunk []byte) []byte {
		if strings.Contains(string(chunk), "crash") {
			runs.Add(1)
			f.failOver()
			return nil
		}
		return chunk
	})
	f.expect("result", fmt.Sprint(c.do("SELECT 'crash'"), " ", runs.Load()), closed+" 2")
}

// The server keeps a report that an error or a result could not carry, and adds it to a later one.
func TestASessionSurvivesAFailoverAfterAnError(t *testing.T) {
	f := newFixture(t).start() // not parallel: the aborts of other tests could be taken for the cause of the error
	f.runAsRoot("CREATE FUNCTION DB.fails() RETURNS INT DETERMINISTIC BEGIN SET @a = 1; SIGNAL SQLSTATE '45000'; RETURN 1; END")
	const deadlock = "SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213"
	f.exec(t, "CREATE DATABASE "+f.name+"other", "CREATE PROCEDURE "+f.name+"other.deadlocks() "+deadlock,
		"GRANT EXECUTE ON "+f.name+"other.* TO "+f.name)
	replace := func(text, sql string) {
		f.onCommand(text, false, func(*link, []byte) []byte { return wire.Query(sql) })
	}
	for _, test := range []struct {
		name, expected string
		fail           func(c *client) string
	}{
		{"a replay that differs", "1213 1", func(c *client) string {
			f.doAll(c, "BEGIN", "SELECT UUID()")
			f.cutSessions()
			return c.do(increase)
		}},
		{"a deadlock", "1213 1", func(c *client) string {
			f.doAll(c, "BEGIN")
			replace(increase, deadlock)
			return c.do(increase)
		}},
		{"a deadlock without a mark", "1213 1", func(c *client) string {
			replace("SELECT 7", deadlock)
			return c.do("SELECT 7")
		}},
		{"a deadlock of the mark", "1213 1", func(c *client) string {
			f.doAll(c, "BEGIN")
			replace("set_mark", "CALL "+f.name+"other.deadlocks()")
			return c.do(increase)
		}},
		{"a statement with its own setting", "1054 1", func(c *client) string { return c.do("SET STATEMENT sql_mode = '' FOR SELECT nothing") }},
		{"a function that sets a variable", "1644 " + closed, func(c *client) string { return c.do("SELECT fails()") }},
	} {
		c := f.connect(classic)
		problem := test.fail(c)
		f.doAll(c, "ROLLBACK", "BEGIN", "SELECT n FROM counter", "COMMIT")
		f.cutSessions()
		f.expect(test.name, problem+" "+c.do("SELECT 1"), test.expected)
	}
	c := f.connect(classic)
	f.doAll(c, "SET STATEMENT sql_mode = '' FOR SELECT 1", "BEGIN", "SET STATEMENT sql_mode = '' FOR "+increase, "COMMIT")
	f.cutSessions()
	f.expect("after SET STATEMENT", c.do("SELECT 1"), "1")
}
