package main

import (
	"bytes"
	"database/sql"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/rules/commitmark"
	"holdfast/proxy/wire"
)

const increase = "UPDATE counter SET n = n + 1 WHERE id = 1"

func replaceByError(code uint16) func(*link, []byte) []byte {
	return func(*link, []byte) []byte { return wire.ErrorPacket(mysql.NewError(code, "from the test")) }
}

func TestACommitThatArrivesLateHappensOnce(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	f.doAll(c, "BEGIN", increase)
	var old atomic.Pointer[link]
	f.setHook(func(l *link, toServer bool, chunk []byte) []byte {
		switch {
		case toServer && bytes.Contains(chunk, []byte("COMMIT")) && old.CompareAndSwap(nil, l):
			l.keepsServer.Store(true)
			f.moves.Add(1)
			l.sockets[0].Close()
			return nil
		case toServer && bytes.Contains(chunk, []byte("fence_mark")):
			time.AfterFunc(100*time.Millisecond, func() { // while the fence waits for the row
				_, _ = old.Load().server.Write([]byte("\x07\x00\x00\x00\x03COMMIT"))
			})
		}
		return chunk
	})
	f.doAll(c, "COMMIT")
	f.expect("data", f.data(), "1,0")
	f.expect("resolved", f.metric(`commits_in_doubt_total{outcome="committed"}`), "1")
}

func TestAnErrorOfACommitIsNoProof(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	for _, code := range []uint16{1213, 1180, 1927, 1317, 1047, 1053, 1105} {
		for _, before := range [][]string{{"BEGIN", increase}, nil} {
			f.clear()
			f.doAll(c, before...)
			f.onCommand("COMMIT", true, replaceByError(code))
			f.doAll(c, map[bool]string{true: increase, false: "COMMIT"}[before == nil])
			f.expect(fmt.Sprint("data after ", code), f.data(), "1,0")
		}
	}
}

// The server commits, and reports 1213, as a node can that has left the cluster meanwhile.
func TestAConflictWithoutAMarkCountsOnlyIfTheNodeHasStayed(t *testing.T) {
	f := newFixture(t).start() // not parallel: the aborts of other tests could be taken for the cause of the error
	f.createRoutines()
	f.runAsRoot("CREATE PROCEDURE DB.commits() BEGIN " + increase + "; COMMIT; END")
	for _, script := range []string{
		"CALL commits()", "SELECT bump() INTO @a", "DO bump()", "BEGIN|" + increase + "|COMMIT AND CHAIN",
		"SET @a = RAND()|" + increase, "SET @a = RAND()|BEGIN|" + increase + "|COMMIT",
	} {
		for hasLeft, expected := range map[bool]string{false: "1213", true: closed} {
			c, steps := f.connect(classic), strings.Split(script, "|")
			last := steps[len(steps)-1]
			f.doAll(c, steps[:len(steps)-1]...)
			f.onCommand(last, true, func(l *link, _ []byte) []byte {
				if hasLeft {
					f.setHook(func(_ *link, _ bool, chunk []byte) []byte {
						return bytes.Replace(chunk, []byte("MAX(variable_value)"), []byte(fmt.Sprint(time.Now().UnixNano())), 1)
					})
				}
				return replaceByError(mysql.ER_LOCK_DEADLOCK)(l, nil)
			})
			f.expect(fmt.Sprint(script, ", the node has left: ", hasLeft), c.do(last), expected)
			f.setHook(nil)
			c.quit()
		}
	}
}

func TestErrorsOfAMoveAreHidden(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	for _, code := range []uint16{1213, 1317, 1205, 1047, 1927} {
		f.clear()
		f.doAll(c, "BEGIN", increase)
		f.onCommand("n + 10", true, func(l *link, _ []byte) []byte {
			f.moves.Add(1)
			l.sockets[1].Close() // the session is killed, and its error comes first
			return replaceByError(code)(l, nil)
		})
		f.doAll(c, "UPDATE counter SET n = n + 10", "COMMIT")
		f.expect(fmt.Sprint("data after ", code), f.data(), "11,10")
	}
}

func TestARealDeadlockReachesItsClient(t *testing.T) {
	f := newFixture(t).start() // not parallel: the DDL of other tests could be taken for its cause
	a, b := f.connect(classic), f.connect(classic)
	f.doAll(a, "BEGIN", increase)
	f.doAll(b, "BEGIN", "UPDATE counter SET n = n + 1 WHERE id = 2")
	a.send(wire.Query("UPDATE counter SET n = n + 1 WHERE id = 2"))
	problems := b.do(increase) + a.readAnswer(mysql.COM_QUERY)
	f.doAll(a, "COMMIT")
	f.doAll(b, "COMMIT")
	f.expect("errors and data", problems+" "+f.data(), "1213 1,1")
}

func TestConcurrentWritesWithAutocommitDoNotConflict(t *testing.T) {
	f := startProxy(t)
	var clients sync.WaitGroup
	for range 4 {
		c := f.connect(classic)
		clients.Go(func() {
			for range 25 {
				f.expect("error", c.do(increase), "")
			}
		})
	}
	clients.Wait()
	f.expect("data", f.data(), "100,0")
}

// TestWhatCannotBeProvenEndsTheSession loses the answer to the last step, after the server has run it.
func TestWhatCannotBeProvenEndsTheSession(t *testing.T) {
	f := startProxy(t)
	f.createRoutines()
	f.runAsRoot("CREATE VIEW DB.writing AS SELECT DB.bump() b", "CREATE PROCEDURE DB.commits() BEGIN "+increase+"; COMMIT; END",
		"CREATE FUNCTION DB.remember() RETURNS INT DETERMINISTIC BEGIN SET @a = 1; RETURN 1; END", "CREATE SEQUENCE DB.numbers NOCACHE")
	for _, test := range []struct{ steps, reason, data string }{
		{"SELECT bump()", "hidden_write", "0,1"},
		{"execute: SELECT b FROM writing", "hidden_write", "0,1"},
		{"CALL commits()", "not_repeatable", "1,0"},
		{"BEGIN|" + increase + "|CREATE TABLE other (id INT PRIMARY KEY)", "not_repeatable", "1,0"},
		{"BEGIN|" + increase + "|COMMIT AND CHAIN", "not_repeatable", "1,0"},
		{"BEGIN|SELECT bump()|SET PASSWORD = '" + mysql.EncodePasswordHex(mysql.NativePasswordHash([]byte(password))) + "'", "not_repeatable", "0,1"},
		{"DO 1; " + increase, "not_repeatable", "1,0"},
		{"SELECT @a := 1|DO 7", "user_variable", "0,0"},
		{"SELECT 1 INTO @a|DO 7", "user_variable", "0,0"},
		{"SET @a = RAND()|DO 7", "user_variable", "0,0"},
		{"SELECT remember()|DO 7", "changed_state", "0,0"},
		{"SELECT GET_LOCK('a', 0)|DO 7", "named_lock", "0,0"},
		{"LOCK TABLES counter WRITE|" + increase, "locked_tables", "1,0"},
		{"CREATE TEMPORARY TABLE scratch (i INT)|DO 7", "temporary_table", "0,0"},
		{"PREPARE s FROM 'DO 1'|DO 7", "sql_prepare", "0,0"},
		{"START TRANSACTION WITH CONSISTENT SNAPSHOT|DO 7", "snapshot", "0,0"},
		{"SELECT b FROM writing LEFT JOIN t ON TRUE FOR UPDATE", "hidden_write", "0,1"},
		{"HANDLER counter OPEN|DO 7", "unknown_statement", "0,0"},
		{"SET ROLE NONE|DO 7", "unknown_statement", "0,0"},
		{"SET timestamp = 1000|DO 7", "system_variable", "0,0"},
		{"SET session_track_schema = 0; USE information_schema|DO 7", "system_variable", "0,0"},
		{"SET NAMES gbk|DO 7", "system_variable", "0,0"},
		{"SELECT 1 / 0|SHOW WARNINGS", "lost_state", "0,0"},
		{"SELECT SQL_CALC_FOUND_ROWS * FROM counter LIMIT 1|SELECT FOUND_ROWS()", "lost_state", "0,0"},
		{"SELECT NEXTVAL(numbers)|SELECT LASTVAL(numbers)", "lost_state", "0,0"},
	} {
		f.clear()
		c, steps := f.connect(classic), strings.Split(test.steps, "|")
		last := steps[len(steps)-1]
		f.doAll(c, steps[:len(steps)-1]...)
		if query, ok := strings.CutPrefix(last, "execute: "); ok {
			c.prepare(query)
			f.onCommand("\x17", true, cutLink)
		} else {
			f.onCommand(last, true, cutLink)
		}
		series := fmt.Sprintf("sessions_ended_total{reason=%q}", test.reason)
		before := f.metric(series)
		f.expect(test.steps, c.do(last)+" "+f.data(), closed+" "+test.data)
		if f.metric(series) == before || !strings.Contains(f.log.String(), "reason="+test.reason) {
			t.Errorf("%s: %s is not counted and logged", test.steps, test.reason)
		}
	}
}

func TestWritesOfAFailedCallAreNotTakenForReads(t *testing.T) {
	f := startProxy(t)
	f.runAsRoot("CREATE PROCEDURE DB.gives_up() BEGIN " + increase + "; SIGNAL SQLSTATE '45000'; END")
	c := f.connect(classic)
	f.expect("call", c.do("BEGIN")+c.do("CALL gives_up()"), "1644")
	f.onCommand("COMMIT", false, cutLink)
	f.expect("commit", c.do("COMMIT")+" "+f.data(), "1213 0,0")
}

func TestAMarkThatIsTurnedBackEndsTheSession(t *testing.T) {
	f := startProxy(t)
	for _, restore := range []string{"UPDATE %s SET done = done - 1 WHERE account = '%s' AND done > 0", "DELETE FROM %s WHERE account = '%s'"} {
		c := f.connect(classic)
		f.doAll(c, increase)
		f.runAsRoot(fmt.Sprintf(restore, commitmark.Database+".marks", f.name))
		f.cutSessions()
		f.expect(restore, c.do("SELECT 1"), closed)
	}
	f.expect("count", f.metric(`sessions_ended_total{reason="turned_back"}`), "2")
}

func TestASessionWithoutCommitsReplacesAMissingMark(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	f.runAsRoot("DELETE FROM " + commitmark.Database + ".marks WHERE account = '" + f.name + "'")
	f.doAll(c, increase)
	f.expect("data", f.data()+" "+f.metric("unmarked_writes_total"), "1,0 0")
}

func TestAWriteToAnotherEngineDoesNotRunAgain(t *testing.T) {
	f := startProxy(t)
	f.runAsRoot("CREATE TABLE DB.plain (i INT) ENGINE=InnoDB")
	admin := must(sql.Open("mysql", "root@unix("+f.testServer.dir+"/socket)/"+f.name+"?sql_log_bin=0&wsrep_on=0"))
	defer admin.Close()
	must(admin.Exec("ALTER TABLE plain ENGINE=Aria"))
	must(admin.Exec("CREATE TRIGGER logs AFTER UPDATE ON counter FOR EACH ROW INSERT INTO plain VALUES (1)"))
	c := f.connect(classic)
	f.onCommand(increase, true, cutLink)
	f.expect("result", c.do(increase)+" "+f.read("SELECT COUNT(*) < 2 FROM DB.plain"), closed+" 1") // Galera may refuse the first row
}

func TestAWriteToASystemTableDoesNotRunAgain(t *testing.T) {
	f := startProxy(t)
	f.runAsRoot("GRANT INSERT ON mysql.time_zone TO " + f.name)
	const insert = "INSERT INTO mysql.time_zone (Use_leap_seconds) VALUES ('N')"
	c := f.connect(classic)
	f.onCommand(insert, true, cutLink)
	f.expect("result", c.do(insert)+" "+f.read("SELECT COUNT(*) < 2 FROM mysql.time_zone"), closed+" 1") // Galera may refuse the first row
	f.expect("count", f.metric(`sessions_ended_total{reason="not_transactional"}`), "1")
}

func TestACommitThatHasHappenedGetsNoError(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	c.prepare("COMMIT")
	f.doAll(c, "BEGIN", increase)
	var last atomic.Int32
	f.setHook(func(l *link, toServer bool, chunk []byte) []byte {
		switch {
		case toServer:
			last.Store(int32(chunk[0]))
		case last.Load() == int32(mysql.COM_STMT_EXECUTE):
			return cutLink(l, nil)
		case last.Load() == int32(mysql.COM_STMT_PREPARE):
			return replaceByError(mysql.ER_MAX_PREPARED_STMT_COUNT_REACHED)(l, nil)
		}
		return chunk
	})
	f.expect("result", c.do("execute: COMMIT")+" "+f.data(), closed+" 1,0")
}

func TestNothingRunsAgainForAClientThatHasLeft(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	f.onCommand(increase, false, func(l *link, _ []byte) []byte {
		c.Close()
		return cutLink(l, nil)
	})
	c.do(increase)
	await(t, "the session ends", func() bool { return f.metric("sessions") == "0" })
	f.expect("data", f.data(), "0,0")
}

func TestMarks(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	owner, other := f.connectDirectly(classic), f.dial("tcp", f.testServer.address, classic, f.name+"b", password)
	m, open := commitmark.New()
	f.doAll(owner, open, m.Set(true), "COMMIT")
	stolen, late := m, m
	f.expect("another account reads", other.do("SELECT * FROM "+commitmark.Database+".marks"), "1142")
	f.expect("another account sets", other.do(stolen.Set(true))+other.do("ROLLBACK"), "1644")
	f.expect("another account fences", other.do(stolen.Fence()), "")
	f.expect("the owner sets", owner.do(m.Set(true))+owner.do("COMMIT"), "")
	f.expect("the owner fences", owner.do(m.Fence()), "2")
	late.Number = 7
	f.expect("a commit of the old turn", owner.do(late.Set(true))+owner.do("ROLLBACK"), "1644")

	row := fmt.Sprintf("%s.marks WHERE id = X'%x'", commitmark.Database, m.ID)
	_, open = commitmark.New()
	f.doAll(other, "SET timestamp = 2100000000", open)
	f.expect("rows after another account has set its clock", f.read("SELECT COUNT(*) FROM "+row), "1")
	f.runAsRoot(fmt.Sprint("UPDATE ", strings.Replace(row, "WHERE", fmt.Sprint("SET created = created - 1 - ", int(commitmark.Lifetime.Seconds()), " WHERE"), 1)))
	await(t, "the row expires", func() bool {
		_, open = commitmark.New()
		f.doAll(other, open)
		return f.read("SELECT COUNT(*) FROM "+row) == "0"
	})
	f.expect("installed", f.read(commitmark.InstalledQuery), "1")
}
