package restore

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/disk/disktest"
	"holdfast/backup/history"
	"holdfast/backup/node/nodetest"
	"holdfast/backup/status"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/wsrep"
	"holdfast/tests/executable"
)

// TestRestoreFromUnreachableStore: restic tries to write to an unreachable store for a quarter of an hour. So a restore
// must first read from it, which has a time limit.
func TestRestoreFromUnreachableStore(t *testing.T) {
	h, _ := nodetest.NewHost(t, `echo $1 >> commands; echo "connection refused" >&2; exit 1`)
	nodetest.WriteServerLogs(t, h)
	_, err := Restorer{Host: h}.readNewest(t.Context())
	commands, _ := os.ReadFile(filepath.Join(filepath.Dir(h.Work), "commands"))
	if err == nil || string(commands) != "snapshots\n" {
		t.Errorf("%v; ran restic %q", err, commands)
	}
}

func TestNewUUID(t *testing.T) {
	t.Parallel()
	one, other := newUUID(), newUUID()
	if _, err := bootstrap.ParseUUID(one); err != nil || one == other {
		t.Errorf("%s, %s: %v", one, other, err)
	}
}

// TestRunningClusterWithoutLocalServer: the server of this node is stopped, but the cluster runs if another node is
// promoted.
func TestRunningClusterWithoutLocalServer(t *testing.T) {
	h, c := nodetest.NewHost(t, "")
	for _, test := range []struct {
		promoted bool
		want     string
	}{{false, ""}, {true, "c"}} {
		c.Online = []catalog.Node{{Name: "db1"}, {Name: "db2", Promoted: test.promoted}}
		if uuid, err := (Restorer{Host: h}).runningCluster(t.Context()); err != nil || uuid != test.want {
			t.Errorf("db2 is promoted: %v; the running cluster is %q, %v; want %q", test.promoted, uuid, err, test.want)
		}
	}
}

func TestFindSourceWithoutBinaryLogs(t *testing.T) {
	t.Parallel()
	made := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	b := catalog.Backup{ID: "a", Begun: made}
	c := catalog.Read([]catalog.Snapshot{
		{ID: "1", Time: made, Tags: b.Tags()}, {ID: "2", Time: made, Tags: catalog.Proof{Tables: 1}.Tags("a")},
	}, made)
	if _, err := findSource(c, Point{Time: made.Add(time.Hour)}); err == nil || !strings.Contains(err.Error(), "with: --backup a") {
		t.Errorf("a time after the backup: %v", err)
	}
	if s, err := findSource(c, Point{Backup: "a"}); err != nil || s.backup().ID != "a" {
		t.Errorf("the backup itself: %+v, %v", s, err)
	}
	for _, at := range []time.Time{made, made.Add(-time.Hour)} {
		if _, err := findSource(c, Point{Backup: "a", Time: at}); err == nil || !strings.Contains(err.Error(), "is not older than") {
			t.Errorf("a time before the chosen backup: %v", err)
		}
	}
}

// TestFindSourceOfOwnCluster: without --backup, a restore uses only the backups of the cluster to which the data of this
// node belong, and so does the status. If they were never backed up, the cluster is new, and gets the data of a lost one.
func TestFindSourceOfOwnCluster(t *testing.T) {
	const own, other, restored = "11111111-fc38-11f1-9c51-ef55fef3b67a", "22222222-fc38-11f1-9c51-ef55fef3b67a", "33333333-fc38-11f1-9c51-ef55fef3b67a"
	made := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	h, _ := nodetest.NewHost(t, "")
	datadir := filepath.Join(h.State, "mysql")
	disktest.Fill(t, datadir)
	executable.Write(t, filepath.Join(filepath.Dir(h.Work), "mariadbd"), "#!/bin/sh\necho Variables; echo -----; echo datadir "+datadir+"\n")
	for _, test := range []struct {
		name, cluster string
		isNew         bool
		clusters      []string // of the backups, the oldest first
		backup        string
		want          string // the cluster of the chosen backup, or part of the error
		newest        string // the cluster of the newest backup in the status
	}{
		{"another cluster made the newest backup", own, false, []string{own, other}, "", own, own},
		{"restored cluster without a backup", restored, false, []string{own}, "", "no backup of this cluster since it was created or restored", ""},
		{"restored cluster, with --backup", restored, false, []string{own}, own, own, ""},
		{"new cluster, and the backups of a lost one", restored, true, []string{own}, "", own, own},
		{"new cluster, and the backups of two", restored, true, []string{own, other}, "", "backups of several clusters", other},
		{"empty store", own, false, nil, "", "no backup of this cluster", ""},
	} {
		var snapshots []catalog.Snapshot
		for i, cluster := range test.clusters {
			at := made.Add(time.Duration(i) * time.Minute)
			snapshots = append(snapshots, catalog.Snapshot{ID: cluster, Time: at, Tags: catalog.Backup{ID: cluster, Cluster: cluster}.Tags()},
				catalog.Snapshot{ID: "proof of " + cluster, Time: at, Tags: catalog.Proof{}.Tags(cluster)})
		}
		grastate := wsrep.Grastate{Version: "2.1", Position: bootstrap.Position{UUID: test.cluster}}
		if err := os.WriteFile(filepath.Join(datadir, "grastate.dat"), grastate.Format(), 0o600); err != nil {
			t.Fatal(err)
		}
		if disktest.Fill(t, filepath.Join(datadir, "holdfast"), "backup.frm"); test.isNew {
			if err := os.RemoveAll(filepath.Join(datadir, "holdfast")); err != nil {
				t.Fatal(err)
			}
		}
		c := catalog.Read(snapshots, made.Add(time.Hour))
		s, err := Restorer{Host: h}.findSource(t.Context(), c, Point{Backup: test.backup})
		if err != nil && !strings.Contains(err.Error(), test.want) || err == nil && s.backup().Cluster != test.want {
			t.Errorf("%s: %+v, %v; want %s", test.name, s.chain, err, test.want)
		}
		if got := (status.Reporter{Host: h}).BackupStatus(t.Context(), c, made).Newest; got != test.newest {
			t.Errorf("%s: the newest backup in the status is that of %q, want %q", test.name, got, test.newest)
		}
	}
}

// TestStateWithoutBinaryLogs: a backup that no binary logs continue must not be called the newest state.
func TestStateWithoutBinaryLogs(t *testing.T) {
	t.Parallel()
	backups := []catalog.Backup{{ID: "a"}}
	s := source{chain: backups, catalog: catalog.Catalog{Backups: backups}}
	if got := s.describe(history.Result{}); got != "the state of the backup a" {
		t.Error(got)
	}
}

func TestParsePoint(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"2026-12-31 14:00:00":   "the state before 2026-12-31 14:00:00",
		"2026-12-31 14:00":      "the state before 2026-12-31 14:00:00",
		"2026-12-31 14:00:00.9": "the state before 2026-12-31 14:00:00",
		"1-1-1":                 "no state before the transaction 1-1-1",
		"1-1-4711":              "the state before the transaction 1-1-4711",
		"db2:1-1-4711":          "the state before the transaction 1-1-4711",
		"2026-12-31":            "no time of day",
		"yesterday":             "neither a time",
	} {
		p, err := ParsePoint(text)
		if got := fmt.Sprint(p, err); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}
