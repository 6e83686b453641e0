//go:build mariadb

package replicas

import (
	"context"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/gtid"
	"holdfast/tests/mariadbtest"
)

// node is a server with its keeper.
type node struct {
	*mariadbtest.Server
	keeper  Keeper
	repairs []string
}

// settle lets the keepers work until they write nothing more. The first node is the holder.
func settle(t *testing.T, nodes ...*node) {
	t.Helper()
	last := ""
	for range 20 {
		positions := ""
		for i, n := range nodes {
			n.Query(t, "SET wsrep_sync_wait=1; SELECT 1 FROM mysql.db LIMIT 0")
			result, err := n.keeper.Check(t.Context(), n.Directory+"/socket", i == 0)
			if err != nil {
				t.Fatal(err)
			}
			if positions += n.position(t); result.Repair != "" {
				n.repairs, last = append(n.repairs, result.Repair), ""
				time.Sleep(time.Second) // the server keeps a file until its next checkpoint
			}
		}
		if positions == last {
			return
		}
		last = positions
	}
	t.Fatalf("the keepers do not come to rest: %s, %q", last, nodes[0].repairs)
}

func (n *node) position(t *testing.T) string {
	t.Helper()
	return n.Query(t, "SET wsrep_sync_wait=1; SELECT @@gtid_binlog_pos FROM mysql.global_priv LIMIT 1")
}

func (n *node) localNumber(t *testing.T) uint64 {
	t.Helper()
	g, err := gtid.Find(n.position(t), 1)
	if err != nil {
		t.Fatal(err)
	}
	return g.Seqno
}

// holdMarks makes the node lag from the next mark on, until release. Galera does not abort a transaction that it does not know.
func (n *node) holdMarks(t *testing.T) (release func()) {
	t.Helper()
	s, err := open(t.Context(), n.Directory+"/socket")
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Exec(t.Context(), "SET wsrep_on=OFF", "BEGIN", "DO (SELECT MAX(local_mark) FROM "+gtid.Table+" FOR UPDATE)"); err != nil {
		t.Fatal(err)
	}
	return func() { s.Close() }
}

func TestKeepers(t *testing.T) {
	first := &node{Server: mariadbtest.Start(t, mariadbtest.StrictMode)}
	second := &node{Server: first.StartPeer(t, 1, mariadbtest.StrictMode)}
	const write = "INSERT INTO app.t VALUES (UUID())"
	first.Query(t, "CREATE DATABASE app; CREATE TABLE app.t (id UUID PRIMARY KEY); "+write)
	checkEqual := func(when string) {
		t.Helper()
		settle(t, first, second)
		if a, b := first.position(t), second.position(t); a != b {
			t.Fatalf("%s, the nodes are at %s and %s", when, a, b)
		}
	}

	before := first.position(t)
	if checkEqual("without replicas"); first.position(t) != before {
		t.Errorf("without replicas, the cluster has gone from %s to %s", before, first.position(t))
	}

	first.Query(t, "CREATE USER replica; GRANT REPLICATION SLAVE ON *.* TO replica")
	checkEqual("with an account for a replica")
	second.Query(t, "DROP TRIGGER IF EXISTS app.nosuch")
	local := second.localNumber(t)
	if checkEqual("after a local statement"); first.localNumber(t) <= local {
		t.Errorf("the mark %d does not follow the local statement %d", first.localNumber(t), local)
	}

	// The new holder applies nothing, so it has not seen the last marks, and a replicated write would wait.
	release := second.holdMarks(t)
	for range 3 {
		first.Query(t, "DROP TRIGGER IF EXISTS app.nosuch")
		if _, err := first.keeper.Check(t.Context(), first.Directory+"/socket", true); err != nil {
			t.Fatal(err)
		}
	}
	first.Query(t, "DROP TRIGGER IF EXISTS app.nosuch")
	const query = "SELECT MAX(local_mark) FROM " + gtid.Table
	if first.Query(t, query) == second.Query(t, query) {
		t.Fatal("the new holder does not lag")
	}
	limited, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	err := Admit(limited, second.Directory+"/socket", true)
	if release(); err != nil || second.localNumber(t) <= first.localNumber(t) {
		t.Errorf("the new holder is at %d, and the last one at %d: %v", second.localNumber(t), first.localNumber(t), err)
	}
	// Two more failovers follow at once.
	for _, move := range [][2]*node{{second, first}, {first, second}} {
		from, to := move[0], move[1]
		from.Query(t, "DROP TRIGGER IF EXISTS app.nosuch")
		if to == first { // the node that lagged has not shared its mark, so only its keeper can cover the statement
			if _, err := from.keeper.Check(t.Context(), from.Directory+"/socket", true); err != nil {
				t.Fatal(err)
			}
		}
		to.position(t) // it catches up
		if err := Admit(t.Context(), to.Directory+"/socket", false); err != nil || to.localNumber(t) <= from.localNumber(t) {
			t.Errorf("the next holder is at %d, and the last one at %d: %v", to.localNumber(t), from.localNumber(t), err)
		}
	}
	first.Query(t, write)
	if checkEqual("after a new holder"); len(first.repairs) > 0 {
		t.Errorf("the holder has deleted logs: %q", first.repairs)
	}

	// A restored cluster has the references of its backup, and another UUID.
	oldest, _, _ := strings.Cut(first.Query(t, "SHOW BINARY LOGS"), "\t")
	first.Query(t, "UPDATE "+gtid.Table+" SET cluster = UUID()")
	if checkEqual("after a restore"); strings.Contains(first.Query(t, "SHOW BINARY LOGS"), oldest) {
		t.Errorf("the restored cluster still offers %s: %q", oldest, first.repairs)
	}
}
