//go:build mariadb

package movein

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/cluster/movein/export"
	"holdfast/cluster/movein/follow"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/system/mariadb"
	"holdfast/tests/mariadbtest"
)

// move is an old server, and a cluster of two nodes that follows it.
type move struct {
	servers
	peer  *mariadbtest.Server
	login string
}

// oldOptions give the old server the domain of the cluster, and a number of its own.
var oldOptions = []string{"wsrep_on = OFF", "gtid_domain_id = 0", "server_id = 7", "event_scheduler = ON", "max_allowed_packet = 64M",
	"loose_character_set_collations = utf8mb3=utf8mb3_general_ci"}

// TestFollowing is one move. Each step uses the servers as the step before has left them.
func TestFollowing(t *testing.T) {
	node := []string{mariadbtest.StrictMode, "skip_name_resolve", "log_bin_trust_function_creators = ON", "event_scheduler = ON",
		"slave_type_conversions = ALL_LOSSY,ALL_NON_LOSSY"}
	m := &move{servers: servers{mariadbtest.Start(t, oldOptions...), mariadbtest.Start(t, node...)}}
	m.peer, m.login = m.cluster.StartPeer(t, 1, node...), m.old.Directory+"/my.cnf"
	m.old.Environment = []string{"TZ=XYZ-3"}
	m.old.Restart(t)
	m.old.Query(t, "DELETE FROM mysql.proxies_priv; FLUSH PRIVILEGES;"+sample(t, "old_server.sql")+sample(t, "followed.sql"))
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"refused dumps", m.testRefusedDumps},
		{"dump under writes", m.testDumpUnderWrites},
		{"all kinds of changes", m.testChanges},
		{"lost answers", m.testLostAnswers},
		{"two followers", m.testTwoFollowers},
		{"stops", m.testStops},
		{"differences", m.testDifferences},
		{"switch", m.testSwitch},
		{"other logs", m.testOtherLogs},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

func (m *move) follower(t *testing.T, client mariadb.Client, name string) follow.Follower {
	t.Helper()
	old, err := oldserver.Read(t.Context(), m.login)
	if err != nil {
		t.Fatal(err)
	}
	return follow.Follower{Cluster: client, Old: old, Name: name}
}

// catchUp has one turn, which ends at the end of the log.
func (m *move) catchUp(ctx context.Context, t *testing.T, client mariadb.Client) error {
	t.Helper()
	end, err := oldserver.ParsePosition(mariadbtest.Rows(m.old.Query(t, oldserver.PositionQuery)))
	if err != nil {
		t.Fatal(err)
	}
	turn, err := m.follower(t, client, "test").Take(ctx, func(string) bool { return true })
	if err == nil {
		err = turn.Apply(ctx, &end)
		turn.Release(ctx, err)
	}
	return err
}

// checkFollowed lets the cluster catch up, and compares a database on both nodes, without the product's comparison.
func (m *move) checkFollowed(t *testing.T, databases ...string) {
	t.Helper()
	if err := m.catchUp(t.Context(), t, m.cluster.Client()); err != nil {
		t.Fatal(err)
	}
	m.checkNodes(t, databases...)
}

func (m *move) checkNodes(t *testing.T, databases ...string) {
	t.Helper()
	for _, node := range []*mariadbtest.Server{m.cluster, m.peer} {
		node.Query(t, "SET GLOBAL time_zone = '+03:00'; SET wsrep_sync_wait = 1; SELECT 1 FROM mysql.db LIMIT 0")
		for _, database := range databases {
			servers{m.old, node}.checkRows(t, database)
		}
		node.Query(t, "SET GLOBAL time_zone = DEFAULT")
	}
}

// write commits on the old server until the result is called, or a write fails. The result returns the number of commits.
func (m *move) write(t *testing.T, user string) func() int {
	t.Helper()
	conn, err := mariadb.Login{Socket: m.old.Directory + "/socket", User: user}.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var isDone atomic.Bool
	var writer sync.WaitGroup
	commits := 0
	writer.Go(func() {
		for ; !isDone.Load(); time.Sleep(2 * time.Millisecond) {
			if err := conn.Exec(t.Context(), "CALL busy.work()"); err != nil {
				t.Log("the writer ends:", err)
				return
			}
			commits++
		}
	})
	return func() int {
		isDone.Store(true)
		writer.Wait()
		conn.Close()
		return commits
	}
}

func (m *move) dumpAndImport(t *testing.T) {
	t.Helper()
	var text bytes.Buffer
	if err := (export.Server{Login: m.login, IsFollowed: true}).Dump(t.Context(), nil, &text); err != nil {
		t.Fatal(err)
	}
	otherRelease := strings.NewReplacer(`"after_2038":true`, `"after_2038":false`, `"after_2038":false`, `"after_2038":true`)
	m.refuse(t, otherRelease.Replace(text.String()), "cannot be followed across MariaDB 11.5")
	if result := m.mustLoad(t, text.String(), Options{Replace: true}); !result.CanFollow {
		t.Fatal("the import has stored no position")
	}
}

func checkError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got the error %v, want %q", err, want)
	}
}

func (m *move) testRefusedDumps(t *testing.T) {
	for _, c := range [][3]string{
		{"SET GLOBAL binlog_format = MIXED", "SET GLOBAL binlog_format = ROW", "binlog_format=MIXED; set binlog_format=ROW"},
		{"SET GLOBAL log_bin_compress = ON", "SET GLOBAL log_bin_compress = OFF", "log_bin_compress=OFF"},
		{"CREATE TABLE busy.sink (a INT) ENGINE=MERGE", "DROP TABLE busy.sink", "busy.sink has an engine without rows"},
		{"SET GLOBAL mysql56_temporal_format = OFF; CREATE TABLE busy.aged (a DATETIME)", "SET GLOBAL mysql56_temporal_format = ON; DROP TABLE busy.aged", "FORCE"},
	} {
		m.old.Query(t, c[0])
		checkError(t, export.Server{Login: m.login, IsFollowed: true}.Dump(t.Context(), nil, io.Discard), c[2])
		m.old.Query(t, c[1])
	}
	for statement, want := range map[string]string{
		"SET binlog_format = MIXED; UPDATE busy.counter SET n = n + 1": "a session keeps its format",
		"CREATE TABLE busy.meanwhile (a INT PRIMARY KEY)":              "has changed on the old server",
	} {
		// The first output comes before the snapshot, because the definitions are longer than a buffer.
		out := onWrite(sync.OnceFunc(func() { m.old.Query(t, statement) }))
		checkError(t, export.Server{Login: m.login, IsFollowed: true}.Dump(t.Context(), nil, out), want)
	}
}

// onWrite is a writer that calls a function, and discards the data.
type onWrite func()

func (f onWrite) Write(data []byte) (int, error) {
	f()
	return len(data), nil
}

func (m *move) testDumpUnderWrites(t *testing.T) {
	stop := m.write(t, "root")
	m.dumpAndImport(t)
	if stop() == 0 {
		t.Fatal("the old server has committed nothing")
	}
	m.checkFollowed(t, "shop", "busy")
}

func (m *move) testChanges(t *testing.T) {
	m.old.Query(t, sample(t, "changes.sql"))
	m.old.Restart(t)
	m.old.Query(t, "SELECT * FROM later.cached; CALL busy.work(); SET GLOBAL binlog_checksum = NONE; CALL busy.work(); SET GLOBAL binlog_checksum = CRC32; CALL busy.work()")
	m.checkFollowed(t, "shop", "busy", "later")
	servers{m.old, m.peer}.checkSame(t, `SET time_zone = '+00:00'; SELECT *, row_start, row_end FROM shop.prices FOR SYSTEM_TIME ALL ORDER BY row_start, id;
		SHOW CREATE TABLE later.latin; SHOW CREATE DATABASE later;
		SELECT definer, action_statement FROM information_schema.triggers WHERE trigger_schema = 'later'; SHOW CREATE USER renamed; SHOW GRANTS FOR renamed; SHOW GRANTS FOR auditor`)
	if got := m.cluster.Query(t, `SELECT COUNT(*) FROM mysql.event; SELECT priv LIKE '%"*%' FROM mysql.global_priv WHERE user = 'root';
		SELECT DISTINCT engine FROM information_schema.tables WHERE table_schema = 'later' AND engine IS NOT NULL`); got != "0\n0\nInnoDB" {
		t.Errorf("events, passwords of root, and engines in the cluster: %q", got)
	}
}

// testLostAnswers ends the follower just as it sends a statement, and lets the other node go on.
func (m *move) testLostAnswers(t *testing.T) {
	for _, c := range []struct {
		statements, last string
		arrives          bool
	}{
		{"CALL busy.work()", "COMMIT", true},
		{"CALL busy.work()", "COMMIT", false},
		{"ALTER TABLE busy.visits ADD INDEX (n)", "ADD INDEX", true},
		{"ALTER TABLE busy.visits ADD INDEX (n)", "ADD INDEX", false},
		{"RENAME TABLE busy.heads TO busy.x, busy.tails TO busy.heads, busy.x TO busy.tails", "RENAME", true},
		{"CREATE TABLE busy.copy SELECT * FROM busy.visits", "CREATE TABLE `busy`", true},
		{"CREATE USER once", "CREATE USER", true},
	} {
		m.old.Query(t, c.statements)
		ctx, cancel := context.WithCancel(t.Context())
		hasRows := c.last != "COMMIT"
		client := m.cluster.Intercept(t, func(data []byte) {
			if hasRows = hasRows || bytes.Contains(data, []byte("BINLOG")) && !bytes.Contains(data, []byte("AAAAAAAAAAAAAAAAAAAAAAAAAAAA")); hasRows &&
				ctx.Err() == nil && bytes.Contains(data, []byte(c.last)) && !bytes.Contains(data, []byte("SELECT")) {
				cancel()
				if time.Sleep(100 * time.Millisecond); !c.arrives {
					copy(data[5:], "#")
				}
			}
		})
		if err := m.catchUp(ctx, t, client); err == nil || ctx.Err() == nil {
			t.Fatalf("%s: the follower was not interrupted: %v", c.statements, err)
		}
		cancel()
		if err := m.catchUp(t.Context(), t, m.peer.Client()); err != nil {
			t.Fatalf("%s: %v", c.statements, err)
		}
		m.checkNodes(t, "busy")
		m.checkSame(t, "SELECT index_name FROM information_schema.statistics WHERE table_name = 'visits' ORDER BY 1")
	}
}

// testTwoFollowers lets both nodes take the turn from each other, again and again.
func (m *move) testTwoFollowers(t *testing.T) {
	stop := m.write(t, "root")
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
	defer cancel()
	var followers sync.WaitGroup
	for i, node := range []*mariadbtest.Server{m.cluster, m.peer, m.peer} {
		f := m.follower(t, node.Client(), fmt.Sprint(i))
		followers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(time.Duration(500+130*i) * time.Millisecond) {
				if turn, err := f.Take(ctx, func(string) bool { return true }); err == nil {
					turn.Release(ctx, turn.Apply(ctx, nil))
				}
			}
		})
	}
	followers.Wait()
	stop()
	m.checkFollowed(t, "busy")
}

func (m *move) testStops(t *testing.T) {
	client := m.cluster.Client()
	for _, c := range [][3]string{
		{"SET binlog_format = STATEMENT; UPDATE busy.counter SET n = 0", "instead of its rows", "UPDATE busy.counter SET n = 0"},
		{"ALTER TABLE busy.heads ADD id INT AUTO_INCREMENT UNIQUE", "each node would compute other values", "ALTER TABLE busy.heads ADD id INT NOT NULL DEFAULT 1 UNIQUE; ALTER TABLE busy.heads MODIFY id INT AUTO_INCREMENT"},
		{"DELETE FROM mysql.global_priv WHERE user = 'o''hara'; FLUSH PRIVILEGES", "the rows of mysql.global_priv", "DROP USER 'o''hara'@'10.%'"},
		{"CREATE TABLE later.own (a INT PRIMARY KEY)", "already exists", "DO 1"},
	} {
		m.cluster.Query(t, "CREATE TABLE IF NOT EXISTS later.own (a INT PRIMARY KEY)")
		m.old.Query(t, "CALL busy.work();"+c[0]+"; SET binlog_format = ROW; CALL busy.work()")
		checkError(t, m.catchUp(t.Context(), t, client), c[1])
		status, err := follow.ReadStatus(t.Context(), m.peer.Client())
		checkError(t, errors.Join(err, status.Err()), "follow skip")
		checkError(t, m.catchUp(t.Context(), t, client), "has stopped")
		m.cluster.Query(t, c[2])
		if err := follow.Skip(t.Context(), client); err != nil {
			t.Fatal(err)
		}
		m.checkFollowed(t, "busy")
	}
	for _, c := range [][4]string{
		{"INSERT INTO later.own VALUES (1)", "INSERT INTO later.own VALUES (1)", "Duplicate entry", "DELETE FROM later.own"},
		{"ALTER TABLE later.own MODIFY a TINYINT", "INSERT INTO later.own VALUES (300)", "apply the rows",
			"ALTER TABLE later.own MODIFY a INT"},
		{"DO 1", "INSERT INTO later.large VALUES (0, REPEAT('x', 13e6))", "raise max_allowed_packet", "SET GLOBAL max_allowed_packet = 64 << 20"},
	} {
		m.cluster.Query(t, c[0])
		m.old.Query(t, c[1])
		checkError(t, m.catchUp(t.Context(), t, client), c[2])
		checkError(t, follow.Skip(t.Context(), client), "rows cannot be skipped")
		m.cluster.Query(t, c[3])
		if err := follow.Resume(t.Context(), client); err != nil {
			t.Fatal(err)
		}
		m.checkFollowed(t, "busy")
	}
	m.old.Query(t, "DELETE FROM later.large; DELETE FROM later.own WHERE a = 300")
}

func (m *move) testOtherLogs(t *testing.T) {
	for statements, want := range map[string]string{
		"FLUSH BINARY LOGS; DO SLEEP(2); FLUSH BINARY LOGS; PURGE BINARY LOGS BEFORE NOW()": "if the log was purged",
		"DO SLEEP(1); RESET MASTER": "is not the one",
	} {
		m.old.Query(t, "RESET MASTER; /*M!110400 SET GLOBAL slave_connections_needed_for_purge = 0 */")
		position, _ := oldserver.ParsePosition(mariadbtest.Rows(m.old.Query(t, oldserver.PositionQuery)))
		for e, err := range m.follower(t, m.cluster.Client(), "test").Old.Log(t.Context(), position) {
			if err := errors.Join(err, follow.End(t.Context(), m.cluster.Client()), follow.Prepare(t.Context(), m.cluster.Client(), e.End)); err != nil {
				t.Fatal(err)
			}
			break
		}
		m.old.Query(t, statements)
		checkError(t, m.follower(t, m.cluster.Client(), "test").Check(t.Context()), want)
		checkError(t, m.catchUp(t.Context(), t, m.cluster.Client()), want)
	}
}
