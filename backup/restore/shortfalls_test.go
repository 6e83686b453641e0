package restore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/datadir"
	"holdfast/backup/history"
	"holdfast/backup/node/nodetest"
	"holdfast/backup/shortfall"
	"holdfast/internal/base/cli"
	"holdfast/internal/system/binlog"
)

// minute returns a time after the first backup.
func minute(n int) time.Time { return time.Date(2026, 12, 20, 12, n, 0, 0, time.UTC) }

// newSource returns the source for a point in the cluster c, which has the backup a of minute 0 at the seqno 100. A word
// such as db1@5 is an archive of minute 5, with one transaction in each minute. After db1@7-5, the server had stopped
// in minute 5.
func newSource(t *testing.T, p Point, archives string) source {
	t.Helper()
	gtid := func(n int) catalog.GTID { return catalog.GTID{Server: 1, Seqno: uint64(100 + n)} }
	position := func(n int) catalog.Position { return catalog.Position{Number: uint64(100 + n), Seqno: int64(100 + n)} }
	b := catalog.Backup{ID: "a", Cluster: "c", Begun: minute(0), Seqno: 100}
	if archives != "no logs" {
		b.GTID, b.Last = gtid(0), position(0)
	}
	snapshots := []catalog.Snapshot{{ID: "a", Time: minute(0), Tags: b.Tags()}, {ID: "proof", Time: minute(0), Tags: catalog.Proof{}.Tags("a")}}
	for word := range strings.FieldsSeq(strings.TrimPrefix(archives, "no logs")) {
		var at, last int
		name, times, _ := strings.Cut(word, "@")
		l := catalog.Logs{Cluster: "c", From: gtid(-2), First: position(-1)}
		if n, _ := fmt.Sscanf(times, "%d-%d", &at, &last); n == 1 {
			last, l.Applied = at, position(at)
		}
		l.Time, l.To, l.Last = minute(last), gtid(last), position(last)
		snapshots = append(snapshots, catalog.Snapshot{ID: word, Hostname: name, Time: minute(at), Tags: l.Tags()})
	}
	s, err := findSource(catalog.Read(snapshots, minute(59)), p)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// checkShortfalls fails the test unless there is one shortfall with a text, or none for "".
func checkShortfalls(t *testing.T, name string, found []shortfall.Shortfall, want string) {
	t.Helper()
	if len(found) != min(1, len(want)) || want != "" && !strings.Contains(found[0].String(), want) {
		t.Errorf("%s: %q, want %q", name, found, want)
	}
}

// TestLag restores the newest state on db1, in minute 10.
func TestLag(t *testing.T) {
	t.Parallel()
	all := map[string]string{"db1": "c", "db2": "c", "db3": "c"}
	stopped := present{clusters: all, stopped: minute(6)}
	for _, test := range []struct {
		name, archives string
		present        present
		isReplaced     bool
		want           string
	}{
		{"the cluster runs", "db2@5 db1@10", present{running: "c", applied: 110}, false, ""},
		{"the archive of this node has failed", "db1@5", present{running: "c", applied: 110}, false, "and the cluster is running"},
		{"the same, but the cluster is idle", "db1@5", present{running: "c", applied: 105}, false, ""},
		{"the server of this node is cut off", "db1@10-5", present{running: "c"}, false, "and the cluster is running"},
		{"writes without binary logs", "no logs", present{running: "c", applied: 101}, false, "add: --backup a"},
		{"no writes without binary logs", "no logs", present{running: "c", applied: 100}, false, ""},
		{"a running cluster is replaced", "db1@10", present{running: "c", applied: 110}, true, "pcs resource disable"},
		{"all nodes have archived", "db2@7-6 db3@8-6 db1@10-5", stopped, true, ""},
		{"a node has not archived", "db2@7-6 db3@5 db1@10-6", stopped, true, "later ones on db3;"},
		{"the archive of the stopped server has failed", "db1@5 db2@7-6 db3@7-6", stopped, true, "later ones on db1;"},
		{"the cluster has run again since", "db2@3-2 db3@3-2 db1@10-5", stopped, true, "later ones on db2, db3;"},
		{"this node was the last member", "db2@5 db1@10-6", present{clusters: all, stopped: minute(6), wasLast: true}, true, ""},
		{"the others have gone on without it", "db2@8 db1@10-6", present{clusters: all, stopped: minute(6), wasLast: true}, true, "later ones on db2, db3;"},
		{"the data of this node are lost", "db1@5 db2@7-6 db3@7-6", present{clusters: all}, true, "later ones on db1;"},
		{"only this node is down", "db2@8 db1@10-6", present{clusters: map[string]string{"db1": "c"}, isPartial: true, stopped: minute(6)}, false, "later ones on db2;"},
		{"a new cluster gets the data of a lost one", "db1@4 db2@5", present{running: "new", applied: 7}, true, ""},
	} {
		test.present.time, test.present.node = minute(10), "db1"
		checkShortfalls(t, test.name, newSource(t, Point{}, test.archives).lagShortfalls(test.present, test.isReplaced), test.want)
	}
	s := newSource(t, Point{}, "db1@5")
	s.catalog = s.catalog.WithFaults(catalog.Fault{Kind: catalog.FailedArchive, Cluster: "c", Node: "db2", Time: minute(9)})
	checkShortfalls(t, "the last archive of a lost cluster has failed", s.lagShortfalls(present{running: "new"}, true), "db2 could not archive")
}

// TestReplayShortfalls: the replay from the backup of minute 10 to that of minute 20 has failed, or a table was changed
// outside of replication in minute 10.
func TestReplayShortfalls(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name        string
		point       Point
		next        int // the minute of the first transaction that is not restored
		isConcerned bool
	}{
		{"the newest state", Point{}, 0, true},
		{"a time before", Point{Time: minute(10)}, 10, false},
		{"a time after", Point{Time: minute(11)}, 12, true},
		{"a transaction before", Point{Transaction: catalog.GTID{Server: 1, Seqno: 109}}, 9, false},
		{"a transaction after", Point{Transaction: catalog.GTID{Server: 1, Seqno: 111}}, 11, true},
	} {
		logs := history.Result{Count: 5, Next: binlog.Transaction{Time: minute(test.next)}}
		want := func(text string) string { return map[bool]string{true: text}[test.isConcerned] }
		s := newSource(t, test.point, "db1@30")
		s.catalog.Backups = append(s.catalog.Backups, catalog.Backup{ID: "b", Cluster: "c", Time: minute(10)},
			catalog.Backup{ID: "d", Cluster: "c", Time: minute(20), Replay: catalog.Replay{Outcome: catalog.Failed, From: "b"}})
		checkShortfalls(t, test.name, s.replayShortfalls(logs), want("from b to d failed"))

		s = newSource(t, test.point, "db2@1 db1@30")
		s.catalog.Logs[0].Local = catalog.LocalChanges{Tables: "shop.before_backup", First: minute(-2), Last: minute(-1)}
		s.catalog.Logs[1].Local = catalog.LocalChanges{Tables: "shop.t", First: minute(10), Last: minute(10)}
		checkShortfalls(t, test.name, s.replayShortfalls(logs), want("is missing in shop.t"))
	}
}

func TestBackupShortfalls(t *testing.T) {
	t.Parallel()
	proof := catalog.Proof{Time: minute(1)}
	for want, b := range map[string]catalog.Backup{
		"":                         {Proof: proof, KeyFiles: "/etc/mysql/keys"},
		"holdfast-backup verify a": {ID: "a"},
		"cannot be used: damaged":  {Proof: catalog.Proof{Time: minute(1), Problem: "damaged"}},
		": shop.m":                 {Proof: proof, Unreplicated: "shop.m"},
	} {
		checkShortfalls(t, "backup", backupShortfalls(b), want)
	}
}

// TestClusterHasRunSincePreparation: the operator has started the cluster while the newest state was being restored.
func TestClusterHasRunSincePreparation(t *testing.T) {
	h, c, first := restoredHost(t)
	c.Online = nil
	restore := preparedRestore(t, h, datadir.WholeCluster, first)
	nodetest.StopServer(t, h.Host, filepath.Join(h.State, "running"), "/logs/holdfast")
	grastate := filepath.Join(h.State, "running", "grastate.dat")
	r, err := h.ReadRestoration()
	r.Stopped, r.Remaining = minute(1), []shortfall.Shortfall{shortfall.IdleEvent("shop.e")}
	if err := errors.Join(err, h.SaveRestoration(r), os.Mkdir(filepath.Dir(grastate), 0o700),
		os.WriteFile(grastate, []byte("# GALERA saved state\nversion: 2.1\nuuid: 11111111-fc38-11f1-9c51-ef55fef3b67a\nseqno: 5\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := restore(h); !errors.As(err, new(shortfall.Refusal)) || c.Disabled {
		t.Errorf("%v; want a refusal before the servers are stopped", err)
	}
	checkData(t, h, "after the refusal", "first", nil)
	if err := os.Chtimes(grastate, minute(1), minute(1)); err != nil {
		t.Fatal(err)
	}
	if err := restore(h); cli.ExitStatus(err) != shortfall.ExitIncomplete || !strings.Contains(err.Error(), "ALTER EVENT shop.e ENABLE") {
		t.Errorf("%v; want the status for the event that runs on no node", err)
	}
	checkData(t, h, "if the cluster has not run", "second", nil)
}
