package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/agents/backup/catalog"
	"holdfast/agents/galera/bootstrap"
	"holdfast/agents/galera/wsrep"
	"holdfast/internal/crm"
	"holdfast/tests/executable"
)

func TestReadPosition(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"xtrabackup_checkpoints":     "backup_type = full-backuped\nfrom_lsn = 0\nto_lsn = 53679\nlast_lsn = 58245\n",
		"xtrabackup_galera_info":     "393e9d02-fc38-11f1-9c51-ef55fef3b67a:10 1",
		"mariadb_backup_binlog_info": "holdfast.000004\t383\t12-1-3,1-1-8\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var b catalog.Backup
	err := readPosition(dir, layout{logs: "/srv/logs", domain: 1}, &b)
	if err != nil || b.GTID.String() != "1-1-8" || b.LSN != "53679" || b.Seqno != 10 || b.Cluster != "393e9d02-fc38-11f1-9c51-ef55fef3b67a" {
		t.Errorf("%+v, %v", b, err)
	}
	for _, text := range []string{"", "393e9d02-fc38-11f1-9c51-ef55fef3b67a", "x:-1"} {
		if _, _, err := parseGaleraInfo(text); err == nil {
			t.Errorf("%q is accepted as a position", text)
		}
	}
}

// TestTableNames: the names of tables become statements of root. Any user who may create a table can choose a name with
// a tab, a newline or a command of the client.
func TestTableNames(t *testing.T) {
	h, _ := testHost(t, "")
	executable.Write(t, filepath.Join(filepath.Dir(h.work), "mariadb"), `#!/bin/sh
		case "$*" in
		*--raw*) echo "the client does not escape tabs and newlines" >&2; exit 1 ;;
		*--binary-mode*) printf '%s\n' 'a.b\tc\nd' 'a.\\! touch x \\' 'a.\\t' ;;
		*) echo "the client executes commands in its input" >&2; exit 1 ;;
		esac`)
	got, err := h.server.listTables(t.Context(), allTables)
	if want := []string{"a.b\tc\nd", `a.\! touch x \`, `a.\t`}; err != nil || !slices.Equal(got, want) {
		t.Errorf("the tables are %q, %v; want %q", got, err, want)
	}
}

func TestParseCounts(t *testing.T) {
	t.Parallel()
	const rows = "`app`.`t`\t2100\n`app`.`u`\t0\n"
	const position = "position\t10\t1-1-8\n"
	if c := parseCounts(position + position + rows); c.seqno != 10 || c.gtids != "1-1-8" || c.rows["`app`.`t`"] != 2100 || len(c.rows) != 2 {
		t.Errorf("%+v", c)
	}
	if c := parseCounts(position + position + "`app`.`t`\t21"); len(c.rows) > 0 {
		t.Errorf("a truncated number is accepted: %+v", c)
	}
	for _, out := range []string{position + "position\t11\t1-1-9\n" + rows, position, ""} {
		if c := parseCounts(out); c.seqno != 0 || len(c.rows) > 0 {
			t.Errorf("%q does not begin with two equal positions, but is accepted: %+v", out, c)
		}
	}
}

func TestCheckProblem(t *testing.T) {
	t.Parallel()
	healthy := [][]string{{"app.t", "check", "status", "OK"}, {"app.m", "check", "note", "The storage engine for the table doesn't support check"}}
	if got := checkProblem(healthy); got != "" {
		t.Errorf("healthy tables: %s", got)
	}
	damaged := append(healthy, []string{"app.u", "check", "Warning", "InnoDB: Index 'v' contains 99 entries, should be 100."}, []string{"app.u", "check", "error", "Corrupt"})
	if got, want := checkProblem(damaged), "the table app.u is damaged: InnoDB: Index 'v' contains 99 entries, should be 100."; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestNodes(t *testing.T) {
	t.Parallel()
	got := onlineNodes(&crm.Status{
		Nodes: []crm.Node{{Name: "db1", Online: true}, {Name: "db2", Online: true, Standby: true}, {Name: "db3"}},
		Instances: []crm.Instance{
			{Resource: "database", Agent: "ocf:holdfast:galera", Node: "db1", Promoted: true},
			{Resource: "address", Agent: "ocf:heartbeat:IPaddr2", Node: "db1"},
			{Resource: "database", Agent: "ocf:holdfast:galera", Node: "db2"},
			{Resource: "reader-192.168.205.81", Agent: "ocf:holdfast:IPaddr2", Node: "db2"},
		},
	})
	if want := []catalog.Node{{Name: "db1", Promoted: true, HasAddress: true}, {Name: "db2", Standby: true}}; !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// TestRecordedUUID: db1 was off while the cluster was restored, so its record has the UUID of the former cluster.
func TestRecordedUUID(t *testing.T) {
	t.Parallel()
	const former, restored = "11111111-fc38-11f1-9c51-ef55fef3b67a", "22222222-fc38-11f1-9c51-ef55fef3b67a"
	permanent := crm.Attributes{
		"db1": {"galera-history": bootstrap.History{UUID: former}.String()}, "db2": {"galera-history": bootstrap.History{UUID: restored}.String()},
	}
	nodes := []catalog.Node{{Name: "db1"}, {Name: "db2", Promoted: true}}
	if uuid, err := recordedUUID(nodes, permanent, "galera-history"); err != nil || uuid != restored {
		t.Errorf("%q, %v; want the UUID of the promoted node", uuid, err)
	}
	if uuid, err := recordedUUID(nodes[:1], permanent, "galera-history"); err == nil {
		t.Errorf("%q without a promoted node", uuid)
	}
}

func TestFindSourceWithoutBinaryLogs(t *testing.T) {
	t.Parallel()
	made := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	b := catalog.Backup{ID: "a", Begun: made}
	c := catalog.Read([]catalog.Snapshot{
		{ID: "1", Time: made, Tags: b.Tags()}, {ID: "2", Time: made, Tags: catalog.Proof{Tables: 1}.Tags("a")},
	}, made)
	if _, err := findSource(c, point{time: made.Add(time.Hour)}); err == nil || !strings.Contains(err.Error(), "with: --backup a") {
		t.Errorf("a time after the backup: %v", err)
	}
	if s, err := findSource(c, point{backup: "a"}); err != nil || len(s.segments) > 0 {
		t.Errorf("the backup itself: %+v, %v", s, err)
	}
	for _, at := range []time.Time{made, made.Add(-time.Hour)} {
		if _, err := findSource(c, point{backup: "a", time: at}); err == nil || !strings.Contains(err.Error(), "is not older than") {
			t.Errorf("a time before the chosen backup: %v", err)
		}
	}
}

// TestFindSourceOfOwnCluster: without --backup, a restore uses only the backups of the cluster to which the data of this
// node belong, and so does the status. If they were never backed up, the cluster is new, and gets the data of a lost one.
func TestFindSourceOfOwnCluster(t *testing.T) {
	const own, other, restored = "11111111-fc38-11f1-9c51-ef55fef3b67a", "22222222-fc38-11f1-9c51-ef55fef3b67a", "33333333-fc38-11f1-9c51-ef55fef3b67a"
	made := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	h, _ := testHost(t, "")
	datadir := filepath.Join(h.state, "mysql")
	fill(t, datadir)
	executable.Write(t, filepath.Join(filepath.Dir(h.work), "mariadb"), "#!/bin/sh\nexit 1\n")
	executable.Write(t, filepath.Join(filepath.Dir(h.work), "mariadbd"), "#!/bin/sh\necho datadir "+datadir+"\n")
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
		if fill(t, filepath.Join(datadir, "holdfast"), "backup.frm"); test.isNew {
			if err := os.RemoveAll(filepath.Join(datadir, "holdfast")); err != nil {
				t.Fatal(err)
			}
		}
		c := catalog.Read(snapshots, made.Add(time.Hour))
		s, err := h.findSource(t.Context(), c, point{backup: test.backup})
		if err != nil && !strings.Contains(err.Error(), test.want) || err == nil && s.backup().Cluster != test.want {
			t.Errorf("%s: %+v, %v; want %s", test.name, s.chain, err, test.want)
		}
		if got := h.backupStatus(t.Context(), c, made).Newest; got != test.newest {
			t.Errorf("%s: the newest backup in the status is that of %q, want %q", test.name, got, test.newest)
		}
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
		"2026-12-31":            "no time of day",
		"yesterday":             "neither a time",
	} {
		p, err := parsePoint(text)
		if got := fmt.Sprint(p, err); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}
