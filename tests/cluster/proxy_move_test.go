//go:build lab

package cluster

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"holdfast/internal/rules/movesignal"
	"holdfast/tests/lab"
)

const (
	proxySessions = 1000
	// idleTime makes the sessions unused: a planned move then kills them first, while the node still answers.
	idleTime = 2 * time.Second
)

// testProxyMoves runs testMovesAndKills on nodes of this tree, which signal a move.
func testProxyMoves(t *testing.T) {
	f := startLab(t)
	for i, signal := range f.runEverywhere(t, "SELECT @@"+movesignal.Variable) {
		if !movesignal.Signal(signal).IsServing() {
			t.Errorf("%s has the signal %q", lab.NodeNames()[i], signal)
		}
	}
	testMovesAndKills(t, f)
}

// testProxyMovesOfOldNodes runs testMovesAndKills with the proxy of this tree, on nodes of oldCommit.
func testProxyMovesOfOldNodes(t *testing.T) {
	f := newFixture(t)
	present := f.options.Debs
	f.options.State, f.options.Suite = labDirectory(t), os.Getenv("SUITE")
	f.options.Debs = buildOldPackages(t, "holdfast-agents", "holdfast-cluster")
	f.startForTest(t)
	f.options.Debs = present
	testMovesAndKills(t, f)
}

// testMovesAndKills checks that the proxy hides what Holdfast does to idle sessions, but not the KILL of an administrator.
func testMovesAndKills(t *testing.T, f *fixture) {
	f.runOnEachNode(t, `printf '[mariadbd]\nmax_connections=2500\n' >/etc/mysql/mariadb.conf.d/80-many.cnf
		mariadb -e 'SET GLOBAL max_connections=2500'`)
	f.runOnHolder(t, "CREATE DATABASE app_idle; CREATE DATABASE app_killed; CREATE TABLE app_killed.t (id INT PRIMARY KEY)")
	socket := t.TempDir() + "/s"
	f.startProxy(t, socket)
	t.Run("kill of the only session", func(t *testing.T) { f.checkKills(t, socket) })

	sessions := make([]proxySession, proxySessions)
	for i := range sessions {
		sessions[i] = openProxySession(t, socket, "app_idle", fmt.Sprint("SET @n = ", i))
	}
	t.Run("kill among idle sessions", func(t *testing.T) {
		before := f.idleSessionIDs(t)
		f.checkKills(t, socket)
		f.checkSessions(t, sessions)
		if after := f.idleSessionIDs(t); after != before {
			t.Errorf("the other sessions had the IDs %v, and now have %v", before, after)
		}
	})
	for _, s := range []step{{"planned move", moveToOtherNode}, {"restart of the floating IP", restartFloatingIP},
		{"restart of the server", restartHolder}} {
		t.Run(s.name, func(t *testing.T) {
			f.waitSuccessor(t, vip)
			time.Sleep(idleTime)
			s.run(t, f)
			f.checkSessions(t, sessions)
		})
	}
	t.Run("kill after the moves", func(t *testing.T) { f.checkKills(t, socket) })
}

func moveToOtherNode(t *testing.T, f *fixture) {
	_, others := f.holder(t)
	f.moveFloatingIPTo(t, others[0])
}

// restartFloatingIP restarts the floating IP on its node, where the same server then answers again.
func restartFloatingIP(t *testing.T, f *fixture) {
	holder, _ := f.holder(t)
	f.run(t, holder, "pcs", "constraint", "location", "add", "stay", "vip", holder, "INFINITY")
	f.run(t, holder, "pcs", "resource", "restart", "vip")
	if now := f.waitCalm(t, vip); now != holder {
		t.Errorf("the floating IP has moved from %s to %s", holder, now)
	}
	f.run(t, holder, "pcs", "constraint", "delete", "stay")
}

// restartHolder restarts the server of the node with the floating IP without Pacemaker, so the server itself ends the sessions.
func restartHolder(t *testing.T, f *fixture) {
	holder, _ := f.holder(t)
	start := f.serverStartIDs(t)[holder]
	f.run(t, holder, "systemctl", "restart", "--no-block", "mariadb.service")
	f.waitRestarted(t, holder, start)
}

// proxySession is a session of a client of the proxy. Its driver never connects again.
type proxySession struct {
	*sql.Conn
	socket net.Conn
}

// openProxySession opens a session until the end of the test, and runs statements.
func openProxySession(t *testing.T, socket, database string, statements ...string) (s proxySession) {
	t.Helper()
	config := mysql.NewConfig()
	config.User, config.Passwd, config.DBName, config.Logger = proxyUser, chaosPassword, database, &mysql.NopLogger{}
	config.DialFunc = func(ctx context.Context, _, _ string) (_ net.Conn, err error) {
		s.socket, err = new(net.Dialer).DialContext(ctx, "unix", socket)
		return s.socket, err
	}
	connector, err := mysql.NewConnector(config)
	must(t, err)
	pool := sql.OpenDB(connector)
	ctx, cancel := context.WithTimeout(t.Context(), defaultTimeout)
	defer cancel()
	s.Conn, err = pool.Conn(ctx)
	must(t, err)
	t.Cleanup(func() { _, _ = s.Close(), pool.Close() }) // a killed session is closed already
	for _, statement := range statements {
		_, err := s.ExecContext(ctx, statement)
		must(t, err)
	}
	return s
}

// idleSessionIDs returns the number of the idle sessions on the holder's server, and their lowest and highest ID.
func (f *fixture) idleSessionIDs(t *testing.T) string {
	t.Helper()
	holder, _ := f.holder(t)
	return f.runSQL(t, holder, "SELECT COUNT(*), MIN(id), MAX(id) FROM information_schema.PROCESSLIST WHERE db = 'app_idle'")
}

// checkSessions fails the test unless each session answers on the holder's server, and still has its variable.
func (f *fixture) checkSessions(t *testing.T, sessions []proxySession) {
	t.Helper()
	holder := f.waitCalm(t, vip)
	ctx, cancel := context.WithTimeout(t.Context(), defaultTimeout)
	defer cancel()
	errs := make([]error, len(sessions))
	var all sync.WaitGroup
	for i, s := range sessions {
		all.Go(func() {
			var n, node string
			errs[i] = s.QueryRowContext(ctx, "SELECT @n, @@wsrep_node_name").Scan(&n, &node)
			if errs[i] == nil && (n != strconv.Itoa(i) || node != holder) {
				errs[i] = fmt.Errorf("the session %d has @n=%s on %s, but %s has the floating IP", i, n, node, holder)
			}
		})
	}
	all.Wait()
	if errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil }); len(errs) > 0 {
		t.Errorf("%d of %d sessions have failed, first: %v", len(errs), len(sessions), errs[0])
	}
}

// checkKills lets root kill a running statement, an idle session and an idle transaction on the server. Each client's
// connection must end, and its row must never appear.
func (f *fixture) checkKills(t *testing.T, socket string) {
	holder := f.waitCalm(t, vip)
	// A statement that runs again would commit as soon as this session has ended.
	blocker := openProxySession(t, socket, "app_idle", "BEGIN", "INSERT INTO app_killed.t VALUES (1)")
	const ofClient = " FROM information_schema.PROCESSLIST WHERE db = 'app_killed'"
	kill := func(condition string) {
		t.Helper()
		var id string
		waitUntil(t, f.timeout, "a session with "+condition, func(context.Context) (string, bool) {
			id = f.runSQL(t, holder, "SELECT MAX(id)"+ofClient+" AND "+condition)
			return id, id != "NULL"
		})
		f.runSQL(t, holder, "KILL "+id)
	}

	running, result := openProxySession(t, socket, "app_killed", "SET innodb_lock_wait_timeout = 600"), make(chan error, 1)
	ctx, cancel := context.WithTimeout(t.Context(), f.timeout)
	defer cancel()
	go func() {
		_, err := running.ExecContext(ctx, "INSERT INTO t VALUES (1)")
		result <- err
	}()
	kill("info LIKE '%INSERT%'")
	_, err := blocker.ExecContext(ctx, "ROLLBACK")
	must(t, errors.Join(err, blocker.socket.Close()))
	if err := <-result; err == nil || ctx.Err() != nil {
		t.Errorf("the killed statement has ended with %v, want the loss of its connection", err)
	} else if err := running.PingContext(ctx); err == nil {
		t.Error("the session of the killed statement goes on")
	}

	for name, statements := range map[string][]string{"session": {"DO 1"}, "transaction": {"BEGIN", "INSERT INTO t VALUES (2)"}} {
		idle := openProxySession(t, socket, "app_killed", statements...)
		kill("command = 'Sleep'")
		must(t, idle.socket.SetReadDeadline(time.Now().Add(f.timeout)))
		if _, err := io.Copy(io.Discard, idle.socket); err != nil && !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("the connection of the killed idle %s has not ended: %v", name, err)
		}
	}
	const rows = "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; SELECT id FROM app_killed.t; SELECT info" + ofClient + " AND info " +
		"IS NOT NULL"
	if left := f.runSQL(t, holder, rows); left != "" {
		t.Errorf("killed sessions have left these rows and statements: %q", left)
	}
}
