//go:build mariadb

package movein

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/cluster/movein/cutover"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/system/mariadb"
	"holdfast/tests/mariadbtest"
)

func (m *move) options(t *testing.T) cutover.Options {
	t.Helper()
	return cutover.Options{Follower: m.follower(t, m.cluster.Client(), "test"), PauseBudget: time.Minute, Progress: t.Output(), OnSwitch: func() error { return nil }}
}

func (m *move) testDifferences(t *testing.T) {
	for _, c := range [][3]string{
		{"UPDATE shop.measures SET f = 1.0000002 WHERE id = 2", "UPDATE shop.measures SET f = 1.0000001 WHERE id = 2", "the rows of shop.measures differ"},
		{"UPDATE shop.plain SET t = CONCAT(t, ' ')", "UPDATE shop.plain SET t = LEFT(t, CHAR_LENGTH(t) - 1)", "the rows of shop.plain differ"},
		{"CREATE TABLE shop.unlogged (a INT)", "DROP TABLE shop.unlogged", "only the old server has the table shop.unlogged"},
		{"GRANT INSERT ON busy.* TO once", "REVOKE INSERT ON busy.* FROM once", `privilege of once@% "INSERT: busy"`},
		{"REVOKE ALL ON later.* FROM owner", "GRANT ALL ON later.* TO owner", `only the cluster has the privilege of owner@% "DROP: later"`},
		{"ALTER TABLE later.own ALTER a SET DEFAULT 5", "ALTER TABLE later.own ALTER a DROP DEFAULT", "column of later.own"},
		{"USE later; ALTER VIEW newest AS SELECT MIN(id) AS id FROM notes", "USE later; ALTER VIEW newest AS SELECT MAX(id) AS id FROM notes", "view later.newest"},
		{"ALTER USER once ACCOUNT LOCK", "ALTER USER once ACCOUNT UNLOCK", "lock of once@%"},
	} {
		m.old.Query(t, "SET sql_log_bin = 0;"+c[0])
		result, err := cutover.Switch(t.Context(), m.options(t))
		if !errors.Is(err, cutover.ErrDifferent) || result.Switched || !strings.Contains(strings.Join(result.Differences, "\n"), c[2]) {
			t.Errorf("%s: got %+v, %v", c[0], result, err)
		}
		m.old.Query(t, "SET sql_log_bin = 0;"+c[1])
	}
	// A table is emptied after the snapshot, so only a second round can find its difference.
	m.cluster.Query(t, "INSERT INTO later.own VALUES (9)")
	o := m.options(t)
	rebuild := sync.OnceFunc(func() { m.old.Query(t, "SET sql_log_bin = 0; TRUNCATE later.own") })
	o.DryRun, o.Cluster = true, m.cluster.Intercept(t, func(data []byte) {
		if bytes.Contains(data, []byte(oldserver.BeginSnapshot)) {
			rebuild()
		}
	})
	if result, _ := cutover.Switch(t.Context(), o); fmt.Sprint(result.Differences) != "[the rows of later.own differ (the old server has 0, the cluster 2)]" {
		t.Errorf("a table that changes during the comparison has the result %+v", result)
	}
	m.cluster.Query(t, "DELETE FROM later.own")
	stop := m.write(t, "root")
	result, err := cutover.Switch(t.Context(), o)
	if stop(); err != nil || result.Switched {
		t.Fatalf("the dry run has the result %+v, %v", result, err)
	}
}

func (m *move) testSwitch(t *testing.T) {
	var services sync.WaitGroup
	t.Cleanup(services.Wait)
	for i, node := range []*mariadbtest.Server{m.cluster, m.peer} {
		f := m.follower(t, node.Client(), fmt.Sprint(i))
		services.Go(func() {
			if err := f.Serve(t.Context(), io.Discard); err != nil {
				t.Error(err)
			}
		})
	}
	m.old.Query(t, "CREATE USER app@localhost; GRANT ALL ON *.* TO app@localhost; TRUNCATE busy.orders_of_app")
	stop := m.write(t, "app")
	var isSwitched atomic.Bool
	o := m.options(t)
	// The first switch fails after it has closed the old server.
	o.Cluster = m.cluster.Intercept(t, func(data []byte) {
		if at := bytes.Index(data, []byte("DROP DATABASE")); at >= 0 {
			data[at] = '?'
		}
	})
	_, err := cutover.Switch(t.Context(), o)
	checkError(t, err, "the old server no longer accepts writes")
	if got := m.cluster.Query(t, "SELECT DISTINCT status FROM mysql.event"); got != "DISABLED" {
		t.Errorf("before the end of the following, the events are %s", got)
	}
	o.Cluster = m.cluster.Intercept(t, func(data []byte) {
		if bytes.Contains(data, []byte("MD5(CONCAT_WS")) && !isSwitched.Load() {
			t.Error("the second switch reads rows while the applications wait")
		}
	})
	o.PauseBudget = 0 // all tables are compared again after the pause, while a client writes to the cluster
	var acknowledged int
	o.OnSwitch = func() error {
		isSwitched.Store(true)
		acknowledged = stop()
		m.checkNodes(t, "shop", "busy", "later")
		m.cluster.Query(t, "UPDATE busy.counter SET n = n + 1")
		return nil
	}
	result, err := cutover.Switch(t.Context(), o)
	if t.Logf("%+v", result); err != nil {
		t.Fatal(err)
	}
	services.Wait()
	var rows int
	if _, err := fmt.Sscan(m.peer.Query(t, "SELECT COUNT(*) FROM busy.orders_of_app"), &rows); err != nil || acknowledged == 0 || rows < acknowledged {
		t.Errorf("the cluster has %d of %d acknowledged writes: %v", rows, acknowledged, err)
	}
	m.checkSame(t, "SELECT db, name, body, definer, starts, status FROM mysql.event ORDER BY 1, 2")
	if got := m.cluster.Query(t, "SELECT is_wanted FROM mysql.holdfast_scheduler"); got != "1" {
		t.Errorf("the scheduler of the cluster is %q, although the old server had one", got)
	}
	servers{m.old, m.peer}.checkSame(t, "SELECT next_not_cached_value FROM later.numbers")
	const gtids = "SET wsrep_sync_wait = 1; SELECT @@gtid_binlog_state"
	if first, second := m.cluster.Query(t, gtids), m.peer.Query(t, gtids); first != second || !strings.HasPrefix(first, "0-1-") || strings.Contains(first, ",") {
		t.Errorf("the nodes have the GTIDs %s and %s", first, second)
	}
	_, err = m.old.Try("CALL busy.work()")
	checkError(t, err, "READ ONLY")
	m.old.Restart(t)
	_, err = mariadb.Login{Socket: m.old.Directory + "/socket", User: "app"}.Connect(t.Context())
	checkError(t, err, "locked")
	m.old.Query(t, result.Reopen)
	m.write(t, "app")()
}
