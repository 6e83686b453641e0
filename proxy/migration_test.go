package main

import (
	"bytes"
	"database/sql"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/wire"
)

func TestATransactionThatDDLAbortsIsReplayed(t *testing.T) {
	f := startProxy(t)
	c := f.connect(modern)
	f.doAll(c, "SET time_zone = '+02:00'")
	steps := []string{
		"BEGIN", "SELECT * FROM counter", "INSERT INTO t (v) VALUES (1)", "ping: ", "long: INSERT INTO t (v) VALUES (?)",
		"SET time_zone = '+01:00'", "execute: UPDATE counter SET n = n + ? WHERE id = 1",
		"execute: UPDATE counter SET n = n + ? WHERE id = 1",
		"COMMIT",
	}
	id := f.serverID(c)
	for before := 2; before < len(steps); before++ {
		f.clear()
		f.doAll(c, steps[:before]...)
		f.runAsRoot(map[bool]string{true: "CREATE INDEX n ON DB.counter (n)", false: "DROP INDEX n ON DB.counter"}[before%2 == 0])
		f.doAll(c, steps[before:]...)
		f.expect("DDL before "+steps[before], f.data()+" "+f.doAll(c, "SELECT @@time_zone"), "14,0 1,42 +01:00")
		f.doAll(c, "SET time_zone = '+02:00'")
	}
	f.expect("replays and the connection", f.metric(`replays_total{outcome="same"}`)+" "+f.serverID(c), "7 "+id)
}

func TestWhatCannotBeReplayedAfterDDLGetsItsError(t *testing.T) {
	f := startProxy(t)
	for i, first := range []string{
		"SELECT * FROM counter", "DO GET_LOCK(DATABASE(), 0)", "SET foreign_key_checks = 0", "SET @n = 1", "DO 1; DO 2",
	} {
		c := f.connect(classic)
		f.doAll(c, "BEGIN", increase, first)
		f.runAsRoot(fmt.Sprintf("ALTER TABLE DB.counter ADD c%d INT", i))
		f.expect(first, c.do(increase)+" "+c.do("COMMIT")+f.data(), "1213 0,0")
		f.leave(c)
	}
}

// A statement that stays on its node waits for its lock, and the server breaks the deadlock that follows.
func TestADeadlockWithLocalDDLIsReplayed(t *testing.T) {
	f := newFixture(t).start() // not parallel: the conflicts of other tests would hide the cause
	admin := must(sql.Open("mysql", "root@unix("+f.testServer.dir+"/socket)/"+f.name+"?sql_log_bin=0&wsrep_on=0"))
	defer admin.Close()
	c := f.connect(classic)
	f.doAll(c, "BEGIN", "SELECT n FROM counter WHERE id = 1")
	var ddl sync.WaitGroup
	ddl.Go(func() { must(admin.Exec("ALTER TABLE counter ADD INDEX (n), ALGORITHM=NOCOPY, LOCK=NONE")) })
	await(t, "the DDL waits", func() bool {
		return f.read("SELECT COUNT(*) FROM information_schema.processlist WHERE state LIKE '%metadata lock'") == "1"
	})
	c.send(wire.Query(increase))
	f.expect("data", c.readAnswer(mysql.COM_QUERY)+c.do("COMMIT")+f.data(), "1,0")
	ddl.Wait()
}

// The server counts DDL when it begins, so a reading can have the statement that later aborts the transaction.
func TestAnAbortByDDLThatWasCountedEarlierIsReplayed(t *testing.T) {
	f := newFixture(t).start() // not parallel: the DDL of other tests would change the counters
	f.setHook(func(_ *link, _ bool, chunk []byte) []byte {
		return bytes.Replace(chunk, []byte("'com_alte'"), []byte("'com_none'"), 1)
	})
	c := f.connect(classic)
	f.doAll(c, "BEGIN", increase)
	for i := range 2 {
		f.runAsRoot(fmt.Sprintf("ALTER TABLE DB.counter ADD c%d INT", i))
		f.doAll(c, increase)
	}
	f.expect("data", c.do("COMMIT")+f.data(), "3,0")
}

func TestAReplayThatDDLAbortsRunsAgain(t *testing.T) {
	const times = 6 // more than the losses that one command may have
	f := startProxy(t)
	alter := func() { must(f.root.Exec("ALTER TABLE " + f.name + ".counter COMMENT 'altered'")) }
	for _, test := range []struct {
		text       string
		isInReplay bool // DDL can abort the other statements only while they run, so the test replaces them by the error
	}{
		{"SET last_insert_id=0,insert_id=", true},
		{"SET insert_id=0", true},
		{"information_schema.tables", false},
		{"information_schema.statistics", false},
		{"list_routines", false},
		{"ROLLBACK", false},
	} {
		f.clear()
		c := f.connect(classic)
		id := f.serverID(c)
		f.doAll(c, "BEGIN", increase, "INSERT INTO t (v) VALUES (1)")
		alter()
		var left atomic.Int32
		left.Store(times)
		var holdsTable atomic.Bool
		f.setHook(func(_ *link, toServer bool, chunk []byte) []byte {
			if bytes.Contains(chunk, []byte(increase)) {
				holdsTable.Store(true)
			}
			if !toServer || !bytes.Contains(chunk, []byte(test.text)) || left.Load() == 0 || test.isInReplay && !holdsTable.Load() {
				return chunk
			}
			left.Add(-1)
			if !test.isInReplay {
				return wire.Query("SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213")
			}
			holdsTable.Store(false)
			alter()
			return chunk
		})
		f.expect(test.text, c.do("COMMIT")+f.data(), "1,0 1")
		f.setHook(nil)
		f.expect(test.text+", the connection", f.serverID(c), id)
		if test.text != "list_routines" { // the watcher may have read that list
			f.expect(test.text+", aborts left", fmt.Sprint(left.Load()), "0")
		}
		f.leave(c)
	}
}

func TestClientsSeeNoErrorOfAMigration(t *testing.T) {
	f := startProxy(t)
	var isOver atomic.Bool
	var commits [2]int
	var clients sync.WaitGroup
	for i := range commits {
		c := f.connect(classic)
		script := fmt.Sprintf("BEGIN|SELECT n FROM counter WHERE id = %d|UPDATE counter SET n = n + 1 WHERE id = %[1]d|COMMIT", i+1)
		if i == 1 {
			script = "UPDATE counter SET n = n + 1 WHERE id = 2|SELECT n FROM counter WHERE id = 2"
		}
		clients.Go(func() {
			for ; !isOver.Load(); commits[i]++ {
				for step := range strings.SplitSeq(script, "|") {
					if c.do(step); c.problem != "" {
						t.Errorf("%s: %s", step, c.packets[len(c.packets)-1])
						return
					}
				}
			}
		})
	}
	for range 15 {
		f.runAsRoot("CREATE INDEX n ON DB.counter (n)", "ALTER TABLE DB.counter ADD note INT", "DROP INDEX n ON DB.counter",
			"ALTER TABLE DB.counter DROP note")
	}
	isOver.Store(true)
	clients.Wait()
	f.expect("data", f.data(), fmt.Sprintf("%d,%d", commits[0], commits[1]))
}
