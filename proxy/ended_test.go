package main

import (
	"database/sql"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/rules/movesignal"
	"holdfast/proxy/wire"
)

// signals are those of a node of this release, and of release 0.3.
var signals = []movesignal.Signal{"holdfast serving 0", ""}

// serverID returns the ID of the connection that the proxy has for a client.
func (f *fixture) serverID(c *client) string { return f.doAll(c, "SELECT @@pseudo_thread_id") }

// awaitEnd fails unless the proxy closes the connection of an idle client.
func (f *fixture) awaitEnd(what string, c *client) {
	f.t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := c.ReadPacket(1 << 10); err == nil || strings.Contains(err.Error(), "timeout") {
		f.t.Errorf("%s: the connection is still open: %v", what, err)
	}
}

func TestWhatTheServerEndsStaysEnded(t *testing.T) {
	t.Parallel()
	for _, signal := range signals {
		f := newFixture(t)
		f.signal.Store(&signal)
		f.start()
		bystander := f.connect(classic)
		for _, kill := range []string{"KILL ID", "KILL USER " + f.name + "b"} {
			connect := func() (*client, string) {
				c := f.dial("unix", f.dir+"/socket", classic, f.name+"b", password)
				return c, strings.Replace(kill, "ID", f.serverID(c), 1)
			}
			c, sql := connect()
			c.send(wire.Query("UPDATE counter SET n = 9 + SLEEP(1000)"))
			await(t, "the update runs", func() bool {
				return f.read("SELECT COUNT(*) FROM information_schema.processlist WHERE user = '"+f.name+
					"b' AND state = 'User sleep'") == "1"
			})
			f.runAsRoot(sql)
			if problem := c.readAnswer(mysql.COM_QUERY); problem != closed && problem != "1927" || c.do("DO 1") != closed {
				t.Errorf("%s: the running statement has got %q, and then %q", kill, problem, c.problem)
			}
			for _, steps := range [][]string{nil, {"BEGIN", increase}} {
				c, sql = connect()
				f.doAll(c, steps...)
				f.runAsRoot(sql)
				f.awaitEnd(kill, c)
			}
		}
		for _, timeout := range []string{"wait_timeout", "idle_transaction_timeout"} {
			c := f.connect(classic)
			f.doAll(c, "BEGIN", increase, "SET "+timeout+" = 1")
			f.awaitEnd(timeout, c)
		}
		await(t, "all are counted", func() bool { return f.metric(`sessions_ended_total{reason="ended_by_server"}`) == "8" })
		f.expect("data", f.doAll(bystander, "SELECT n FROM counter")+" "+f.metric("reconnects_total"), "0;0 0")
	}
}

// The watcher has the account too, so it loses its connection, and then cannot log in.
func TestLockingAnAccountAndKillingItsSessionsEndsThem(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	f.doAll(c, "BEGIN", increase)
	f.runAsRoot("KILL USER " + f.name)
	f.expect("with the watcher's connection", c.do("COMMIT")+" "+f.data(), closed+" 0,0")
	c = f.connect(classic)
	f.runAsRoot("ALTER USER "+f.name+", "+f.name+"b ACCOUNT LOCK", "KILL USER "+f.name+"b", "KILL USER "+f.name)
	f.awaitEnd("a locked account", c)
}

func TestAKillIsHiddenWhileTheNodeSignalsAMove(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	id := f.serverID(c)
	f.doAll(c, "BEGIN", increase)
	f.signal.Store(new(movesignal.Leaving))
	f.runAsRoot("KILL " + id)
	f.expect("data", c.do("COMMIT")+f.data(), "1,0")

	f.signal.Store(new(movesignal.Serving()))
	await(t, "the move is over", func() bool { return c.do("DO 1") == "" && f.metric("reconnects_total") == "2" })
	f.runAsRoot("KILL " + f.serverID(c))
	f.awaitEnd("after the move", c)
}

func TestALongQuerySurvivesTwoPlannedMoves(t *testing.T) {
	f := startProxy(t)
	c, runs := f.connect(classic), new(atomic.Int32)
	f.setHook(func(_ *link, toServer bool, chunk []byte) []byte {
		if toServer && strings.Contains(string(chunk), increase) {
			if runs.Add(1) <= 2 {
				return nil // it seems to run
			}
		}
		return chunk
	})
	c.send(wire.Query(increase))
	for move := range int32(2) {
		await(t, "the update runs", func() bool { return runs.Load() > move })
		f.signal.Store(new(movesignal.Leaving))
		reads := f.signalReads.Load()
		await(t, "the watcher has the signal", func() bool { return f.signalReads.Load() > reads+1 })
		f.isAway.Store(true)
		f.signal.Store(nil)
		f.failOver()
		f.isAway.Store(false)
	}
	f.expect("data", c.readAnswer(mysql.COM_QUERY)+f.data(), "1,0")
}

// A node of release 0.3 kills the unused sessions of a large pool before it gives the address up, without a signal.
func TestAMoveWithoutASignalIsHiddenFromALargePool(t *testing.T) {
	f := newFixture(t) // not parallel: it makes the server's pool large
	f.signal.Store(new(movesignal.Signal("")))
	f.start()
	pool := must(sql.Open("mysql", "root@unix("+f.testServer.dir+"/socket)/"))
	defer pool.Close()
	for range 100 {
		defer must(pool.Conn(t.Context())).Close()
	}
	c := f.connect(classic)
	logins := f.logins.Load()
	f.runAsRoot("KILL " + f.serverID(c))
	await(t, "the watcher has looked", func() bool { return f.logins.Load() > logins })
	time.Sleep(time.Second)
	f.failOver()
	f.expect("after the move", c.do("SELECT 1"), "1")
}

func TestASessionWithoutAServerKeepsItsTimeout(t *testing.T) {
	f := startProxy(t)
	c := f.connect(classic)
	f.doAll(c, "BEGIN", increase, "SET wait_timeout = 2")
	f.failOver()
	f.awaitEnd("the timeout", c)
}

func TestARestartOfTheServerIsHidden(t *testing.T) {
	t.Parallel()
	server := &testServer{}
	t.Cleanup(server.stop)
	if err := server.start(); err != nil {
		t.Fatal(err)
	}
	f := newFixtureOn(t, server)
	f.signal.Store(new(movesignal.Signal("")))
	f.start()
	idle, writer := f.connect(classic), f.connect(classic)
	f.doAll(writer, "BEGIN", increase)
	f.runAsRoot("SHUTDOWN")
	_ = server.process.Wait()
	if err := server.run(); err != nil {
		t.Fatal(err)
	}
	f.expect("answers and data", fmt.Sprint(idle.do("SELECT 1"), writer.do("COMMIT"), " ", f.data()), "1 1,0")
}
