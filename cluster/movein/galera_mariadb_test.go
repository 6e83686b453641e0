//go:build mariadb

package movein

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/cluster/movein/cutover"
	"holdfast/cluster/movein/export"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/system/mariadb"
	"holdfast/tests/mariadbtest"
)

// galeraMove is a move from a cluster of two nodes. The log of old is read, and other has begun that cluster.
type galeraMove struct {
	move
	other *mariadbtest.Server
	last  atomic.Int64 // the ID of the last write
}

// lostNode is in wsrep_cluster_address of the old cluster, but never runs.
const lostNode = "127.0.0.1:4767"

// TestFollowingGalera is one move. Each step uses the servers as the step before has left them.
func TestFollowingGalera(t *testing.T) {
	m := &galeraMove{}
	// With its weight, the first node stays primary when the second one crashes.
	m.other = mariadbtest.Start(t, "wsrep_node_name = other",
		"wsrep_provider_options = gcache.size=32M;pc.weight=2", "event_scheduler = ON")
	m.other.Query(t, `DELETE FROM mysql.proxies_priv; CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY);
		CREATE USER app@localhost; GRANT ALL ON *.* TO app@localhost`)
	m.old = m.other.StartPeer(t, 1, "wsrep_node_name = read", "wsrep_cluster_address = gcomm://127.0.0.1:4567,127.0.0.1:4667,"+lostNode)
	m.cluster = mariadbtest.Start(t, mariadbtest.StrictMode, "skip_name_resolve")
	m.peer, m.login = m.cluster, m.old.Directory+"/my.cnf"
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"restart", m.testRestart},
		{"wrong logins", m.testWrongLogins},
		{"dry runs", m.testDryRuns},
		{"switch", m.testGaleraSwitch},
		{"gaps", m.testGaps},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

// writeOn commits on some nodes until the result is called, or a write fails. The result returns the acknowledged IDs.
func (m *galeraMove) writeOn(t *testing.T, nodes ...*mariadbtest.Server) func() []string {
	t.Helper()
	var isDone atomic.Bool
	var writers sync.WaitGroup
	var lock sync.Mutex
	var ids []string
	for _, node := range nodes {
		conn, err := mariadb.Login{Socket: node.Directory + "/socket", User: "app"}.Connect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		writers.Go(func() {
			defer conn.Close()
			for ; !isDone.Load(); time.Sleep(5 * time.Millisecond) {
				id := fmt.Sprint(m.last.Add(1))
				if conn.Exec(t.Context(), "INSERT INTO shop.orders VALUES ("+id+")") != nil {
					return
				}
				lock.Lock()
				ids = append(ids, id)
				lock.Unlock()
			}
		})
	}
	return func() []string {
		isDone.Store(true)
		writers.Wait()
		return ids
	}
}

func (m *galeraMove) checkAcknowledged(t *testing.T, ids []string) {
	t.Helper()
	got := m.cluster.Query(t, "SELECT COUNT(*) FROM shop.orders WHERE id IN ("+strings.Join(ids, ",")+")")
	if got != fmt.Sprint(len(ids)) {
		t.Errorf("the cluster has %s of %d acknowledged writes", got, len(ids))
	}
}

func (m *galeraMove) importOld(t *testing.T) {
	t.Helper()
	var text bytes.Buffer
	if err := (export.Server{Login: m.login, IsFollowed: true}).Dump(t.Context(), nil, &text); err != nil {
		t.Fatal(err)
	}
	m.mustLoad(t, text.String(), Options{Replace: true})
}

func (m *galeraMove) testRestart(t *testing.T) {
	stop := m.writeOn(t, m.old, m.other)
	m.importOld(t)
	m.other.Query(t, `CREATE TABLE shop.copy (PRIMARY KEY (id)) SELECT 1 AS id; ALTER TABLE shop.copy ADD n INT; CREATE USER later;
		CREATE EVENT shop.nightly ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO DELETE FROM shop.copy`)
	m.old.Restart(t)
	ids := stop()
	m.old.Query(t, "SET wsrep_sync_wait = 1; SELECT 1 FROM shop.orders LIMIT 0")
	m.checkFollowed(t, "shop")
	m.checkAcknowledged(t, ids)
}

func (m *galeraMove) server(t *testing.T, node *mariadbtest.Server) oldserver.Server {
	t.Helper()
	s, err := oldserver.Read(t.Context(), node.Directory+"/my.cnf")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func (m *galeraMove) testWrongLogins(t *testing.T) {
	o := m.options(t)
	for want, peers := range map[string][]oldserver.Server{
		"no login leads to these nodes of the old cluster: other": {m.server(t, m.old)},
		"outside of the old cluster":                              {m.server(t, m.other), m.server(t, m.cluster)},
	} {
		o.Peers = peers
		_, err := cutover.Switch(t.Context(), o)
		checkError(t, err, want)
	}
	o.Old = m.server(t, m.other)
	checkError(t, o.Check(t.Context()), "has led to the Galera node other")
	o.Old = m.server(t, m.cluster)
	checkError(t, o.Check(t.Context()), "a node of this cluster")
	m.other.Query(t, "CREATE TABLE shop.own (a INT) ENGINE=MyISAM")
	checkError(t, export.Server{Login: m.other.Directory + "/my.cnf", IsFollowed: true}.Dump(t.Context(), nil, io.Discard),
		"such as shop.own")
	m.other.Query(t, "DROP TABLE shop.own")
	m.old.Query(t, "SET wsrep_sync_wait = 1; SELECT 1 FROM shop.orders LIMIT 0")
}

func (m *galeraMove) testDryRuns(t *testing.T) {
	o := m.options(t)
	o.Peers, o.Absent, o.DryRun = []oldserver.Server{m.server(t, m.other)}, []string{lostNode}, true
	m.other.Query(t, "SET wsrep_on = OFF; CREATE USER stray")
	_, err := cutover.Switch(t.Context(), o)
	checkError(t, err, "only on a peer of the old server: 'stray'@'%';")
	m.other.Query(t, "SET wsrep_on = OFF; DROP USER stray; ALTER EVENT shop.nightly DISABLE ON SLAVE")
	result, err := cutover.Switch(t.Context(), o)
	if len(result.Differences) != 1 || !strings.Contains(result.Differences[0], "ALTER EVENT `shop`.`nightly` ENABLE") || err == nil {
		t.Errorf("an event without its node gives %q, %v", result.Differences, err)
	}
	m.other.Query(t, "SET wsrep_on = OFF; ALTER EVENT shop.nightly ENABLE")
	o.Absent = nil
	_, err = cutover.Switch(t.Context(), o)
	checkError(t, err, "names 3 nodes")
}

func (m *galeraMove) testGaleraSwitch(t *testing.T) {
	stop := m.writeOn(t, m.old, m.other, m.old, m.other)
	o := m.options(t)
	o.Peers, o.Absent = []oldserver.Server{m.server(t, m.other)}, []string{lostNode}
	// The first switch fails while all nodes are locked.
	o.Cluster = m.cluster.Intercept(t, func(data []byte) {
		if at := bytes.Index(data, []byte("CREATE OR REPLACE")); at >= 0 {
			data[at] = '?'
		}
	})
	_, err := cutover.Switch(t.Context(), o)
	checkError(t, err, "nothing was switched")
	m.old.Query(t, "INSERT INTO shop.orders VALUES (-1)")
	m.other.Query(t, "INSERT INTO shop.orders VALUES (-2)")
	o.Cluster = m.cluster.Client()
	result, err := cutover.Switch(t.Context(), o)
	ids := stop()
	if t.Logf("%+v", result); err != nil {
		t.Fatal(err)
	}
	m.checkAcknowledged(t, ids)
	m.checkNodes(t, "shop")
	if got := m.cluster.Query(t, "SELECT status FROM mysql.event; SELECT is_wanted FROM mysql.holdfast_scheduler"); got != "ENABLED\n1" {
		t.Errorf("the event of the other node, and the scheduler, are %q", got)
	}
	for _, node := range []*mariadbtest.Server{m.old, m.other} {
		_, err = node.Try("INSERT INTO shop.orders VALUES (-3)")
		checkError(t, err, "READ ONLY")
	}
	m.old.Restart(t)
	for _, node := range []*mariadbtest.Server{m.old, m.other} {
		_, err = mariadb.Login{Socket: node.Directory + "/socket", User: "app"}.Connect(t.Context())
		checkError(t, err, "locked")
	}
	m.old.Query(t, result.Reopen)
	m.other.Query(t, result.Reopen)
	m.writeOn(t, m.old, m.other)()
}

func (m *galeraMove) testGaps(t *testing.T) {
	m.importOld(t)
	m.old.Kill()
	m.other.Query(t, "INSERT INTO shop.orders VALUES (-4)")
	m.old.Restart(t)
	checkError(t, m.catchUp(t.Context(), t, m.cluster.Client()), "its log can lack writes")
	m.importOld(t)
	m.old.Stop()
	m.other.Query(t, "INSERT INTO shop.orders VALUES (-5)")
	if err := os.Remove(m.old.Directory + "/data/grastate.dat"); err != nil {
		t.Fatal(err)
	}
	m.old.Restart(t)
	checkError(t, m.catchUp(t.Context(), t, m.cluster.Client()), "has got a state transfer")
}
