package main

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/rules/commitmark"
	"holdfast/proxy/wire"
)

// countCommands counts the commands of sessions that have a text.
func (f *fixture) countCommands(text string) *atomic.Int32 {
	count := new(atomic.Int32)
	f.setHook(func(_ *link, toServer bool, chunk []byte) []byte {
		if toServer && bytes.Contains(chunk, []byte(text)) {
			count.Add(1)
		}
		return chunk
	})
	return count
}

func TestNoAnswerLeavesBeforeItsCommit(t *testing.T) {
	f := startProxy(t)
	for _, sql := range []string{increase + "; -- note", increase + ";/* note */;"} {
		f.clear()
		c := f.connect(classic)
		f.onCommand("COMMIT", false, cutLink)
		c.send(wire.Query(sql))
		c.readEnd(c.next())
		f.expect("data at the first OK", f.data()+c.problem+c.readAnswer(mysql.COM_QUERY), "1,0")
	}
}

func TestTheErrorOfACommitArrivesAfterOneRun(t *testing.T) {
	f := newFixture(t).start() // not parallel: it changes the server
	f.exec(t, "SET GLOBAL wsrep_max_ws_size = 20000")
	defer f.exec(t, "SET GLOBAL wsrep_max_ws_size = DEFAULT")
	const insert = "INSERT INTO t (v) SELECT seq FROM seq_1_to_10000"
	c, runs := f.connect(classic), f.countCommands(insert)
	got := fmt.Sprint(c.do(insert), " ", c.do("BEGIN"), c.do(insert), c.do("COMMIT"), " ", runs.Load())
	f.expect("errors and runs", got, "1105 1105 2")
	f.expect("the session", c.do(increase)+f.data()+" "+f.metric("reconnects_total"), "1,0 0")
}

func TestAnErrorThatLooksLikeAFailoverArrivesAfterOneRun(t *testing.T) {
	f := startProxy(t)
	c, runs := f.connect(classic), f.countCommands("fails(")
	f.runAsRoot("CREATE FUNCTION DB.fails(n INT) RETURNS INT DETERMINISTIC BEGIN SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = n; RETURN " +
		"1; END")
	for _, code := range []string{"1047", "1053", "1180", "1927"} {
		f.expect("the error", c.do("UPDATE counter SET n = fails("+code+")"), code)
	}
	f.expect("runs", fmt.Sprint(runs.Load()), "4")
}

func TestAWriteWithAutocommitThatDDLAbortsRunsAgain(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	alter := func(_ *link, chunk []byte) []byte {
		f.runAsRoot("ALTER TABLE DB.counter FORCE")
		return chunk
	}
	const update = "UPDATE counter SET n = LAST_INSERT_ID(LAST_INSERT_ID() + 1) WHERE id = 1"
	f.onCommand("COMMIT", false, alter)
	f.expect("before its commit", c.do(update)+f.data(), "1,0")
	f.onCommand(update, true, alter)
	f.expect("after its answer", c.do(update)+f.data(), "2,0")

	c.send(wire.Query("UPDATE counter SET n = n + 1 + SLEEP(2) WHERE id = 1"))
	f.awaitQuery("SLEEP", true)
	alter(nil, nil)
	f.expect("while it runs", c.readAnswer(mysql.COM_QUERY)+f.data(), "3,0")
}

func TestASessionThatOnlyReadsWritesNothing(t *testing.T) {
	f := startProxy(t)
	calls := f.countCommands(commitmark.Database)
	const poll = "SELECT id FROM counter WHERE n > 0 AND id IN (1, 2) FOR UPDATE SKIP LOCKED"
	for range 3 {
		c := f.connect(classic)
		f.doAll(c, poll, "BEGIN", poll, "COMMIT", "SET autocommit = 0", "SELECT * FROM counter FOR UPDATE", "COMMIT", poll, "COMMIT",
			"SELECT * FROM t")
		f.leave(c)
	}
	f.expect("calls of the proxy's procedures", fmt.Sprint(calls.Load()), "0")
}

func TestALockingReadThatHidesAWriteCommitsOnce(t *testing.T) {
	f := startProxy(t)
	f.createRoutines()
	f.runAsRoot("CREATE VIEW DB.writing AS SELECT DB.bump() b")
	c := f.connect(classic)
	f.doAll(c, "BEGIN", "SELECT b FROM writing LEFT JOIN t ON TRUE FOR UPDATE")
	f.onCommand("COMMIT", true, cutLink)
	f.expect("data", c.do("COMMIT")+f.data(), "0,1")
}

// Another session uses the mark after the snapshot of the transaction that then gets it.
func TestAFirstWriteInAnOldTransactionGetsAMark(t *testing.T) {
	f := startProxy(t)
	for _, isPooled := range []bool{false, true} {
		f.clear()
		holder, c := f.connect(classic), f.connect(classic)
		f.doAll(c, "SET innodb_snapshot_isolation = ON", "BEGIN", "SELECT * FROM counter")
		if f.doAll(holder, "INSERT INTO t (v) VALUES (1)"); isPooled {
			f.leave(holder)
		}
		f.doAll(c, increase)
		f.onCommand("COMMIT", true, cutLink)
		f.expect("data", c.do("COMMIT")+f.data(), "1,0 1")
	}
	if strings.Contains(f.log.String(), "no mark") {
		t.Error(f.log.String())
	}
}
