package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/cluster"
	"holdfast/backup/maker"
	"holdfast/backup/node/nodetest"
	"holdfast/backup/status"
	"holdfast/internal/base/cli"
	"holdfast/internal/base/cli/clitest"
	"holdfast/tests/executable"
	"holdfast/tests/mariadbtest"
)

// TestCountedTables: a large cluster has proven backups of which only a part of the tables was compared. The output must
// show this.
func TestCountedTables(t *testing.T) {
	now := time.Now()
	snapshots, err := json.Marshal([]catalog.Snapshot{
		{ID: "1", Time: now, Tags: catalog.Backup{ID: "a"}.Tags()}, {ID: "2", Time: now, Tags: catalog.Proof{Counted: 120, Tables: 140}.Tags("a")},
	})
	if err != nil {
		t.Fatal(err)
	}
	h, _ := nodetest.NewHost(t, "echo '"+string(snapshots)+"'")
	h.Policy = catalog.Policy{Interval: time.Hour, IsWithoutLogs: true}
	var out strings.Builder
	h.Printf = func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	executable.Write(t, filepath.Join(filepath.Dir(h.Work), "mariadbd"), "#!/bin/sh\nexit 1\n") // no server runs
	for name, print := range map[string]func(ctx context.Context, format string, out io.Writer) error{
		"list": func(ctx context.Context, format string, out io.Writer) error {
			return printBackups(ctx, h, format, out)
		},
		"status": func(ctx context.Context, format string, out io.Writer) error {
			return status.Reporter{Host: h}.ReportStatus(ctx, format, out, true)
		},
	} {
		for format, want := range map[string][]string{"text": {"counted 120 of 140 tables"}, "json": {`counted_tables": 120`, `tables": 140`}} {
			out.Reset()
			err := print(t.Context(), format, &out)
			for _, text := range want {
				if err != nil || !strings.Contains(out.String(), text) {
					t.Errorf("%s --output %s: %v; want %q in\n%s", name, format, err, text, out.String())
				}
			}
		}
	}
}

// TestExitStatusOfRun: the store has a recent backup of db2, but the cluster has no binary logs, which is a problem.
func TestExitStatusOfRun(t *testing.T) {
	now := time.Now()
	snapshots, err := json.Marshal([]catalog.Snapshot{
		{ID: "1", Time: now, Hostname: "db2", Tags: catalog.Backup{ID: "a", Begun: now}.Tags()}, {ID: "2", Time: now, Tags: catalog.Proof{}.Tags("a")},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		node    string
		options maker.Options
		isDue   bool
		status  int
		want    string
	}{
		{"db1", maker.Options{}, false, 0, "no backup now: db1 has the floating IP"},
		{"db2", maker.Options{}, false, 1, "PROBLEM: the cluster has no binary logs"},
		{"db3", maker.Options{}, false, 0, "no backup now: db2 makes the next backup"},
		{"db2", maker.Options{}, true, 0, "no backup now: holdfast-backup runs on db3"},
		{"db1", maker.Options{Now: true}, false, 1, "no backup was made: db1 has the floating IP"},
		{"db3", maker.Options{Now: true}, false, 1, "no backup was made: holdfast-backup runs on db3"},
		{"db1", maker.Options{Here: true}, true, 1, "no backup was made: holdfast-backup runs on db3"},
	} {
		h, c := nodetest.NewHost(t, "echo '"+string(snapshots)+"'")
		c.Online = []catalog.Node{{Name: "db1", Promoted: true, HasAddress: true}, {Name: "db2", Promoted: true}, {Name: "db3", Promoted: true}}
		c.Errors["acquireLock"] = cluster.BusyError("holdfast-backup runs on db3")
		h.Server.Client = mariadbtest.Fake(t, func(string) [][]string {
			return [][]string{{"wsrep_cluster_status", "Primary"}, {"wsrep_local_state_comment", "Synced"}}
		})
		var out strings.Builder
		h.Printf = func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
		if h.Node, h.Policy.Interval = test.node, 24*time.Hour; test.isDue {
			h.Policy.Interval = time.Minute
		}
		err := backUp(t.Context(), h, test.options)
		if got := fmt.Sprint(&out, err); cli.ExitStatus(err) != test.status || !strings.Contains(got, test.want) || err == nil && strings.Contains(got, "PROBLEM") {
			t.Errorf("%+v: status %d: %s", test, cli.ExitStatus(err), got)
		}
	}
}

func TestCommands(t *testing.T) {
	t.Parallel()
	clitest.Check(t, newCommand, "../packaging/man/holdfast-backup.8")
	for args, want := range map[string]string{
		"":                             "no command given",
		"restore":                      "say what to restore",
		"restore node db1":             "wrong arguments of restore: node db1",
		"restore --yes shop.orders":    "wrong arguments of restore: shop.orders",
		"restore node --before noon":   "neither a time",
		"restore database":             "wrong arguments of restore: database",
		"restore table orders":         "write DATABASE.TABLE",
		"restore table a.b a.c --as d": "give one name, or omit --as",
		"restore database a b --as c":  "give one name, or omit --as",
		"restore table a.b --as=":      "--as is empty",
		"restore cluster --as c":       "omit --as",
		"find":                         "find needs one text",
		"verify a b":                   "verify takes one backup",
	} {
		var stderr strings.Builder
		if status := cli.Run(t.Context(), newCommand(), strings.Fields(args), io.Discard, &stderr); status != cli.ExitUsage || !strings.Contains(stderr.String(), want) {
			t.Errorf("%q: exit status %d, want %d and %q: %s", args, status, cli.ExitUsage, want, stderr.String())
		}
	}
}

// TestSuggestions: the shell suggests the backups in the store that the settings on the command line name.
func TestSuggestions(t *testing.T) {
	snapshots, err := json.Marshal([]catalog.Snapshot{{ID: "1", Time: time.Now(), Tags: catalog.Backup{ID: "20261220T010000Z-db2"}.Tags()}})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	settings := filepath.Join(dir, "backup.conf")
	if err := os.WriteFile(settings, []byte("RESTIC_REPOSITORY=/srv\nRESTIC_PASSWORD_FILE=/etc/password\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	executable.Write(t, filepath.Join(dir, "restic"), "#!/bin/sh\necho '"+string(snapshots)+"'\n")
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	for args, want := range map[string]string{
		"verify --settings " + settings:                "20261220T010000Z-db2\tfull, not restored yet\n:4\n",
		"restore --settings " + settings + " --backup": "20261220T010000Z-db2\tfull, not restored yet\n:4\n",
		"restore": "cluster\nnode\ndatabase\ntable\nfiles\nkeys\n:4\n",
	} {
		var out strings.Builder
		// The clock of synctest stands still while restic runs, so a slow machine cannot exceed the time limit.
		synctest.Test(t, func(t *testing.T) {
			cli.Run(t.Context(), newCommand(), append(strings.Fields("__complete "+args), ""), &out, io.Discard)
		})
		if out.String() != want {
			t.Errorf("%s: got %q, want %q", args, out.String(), want)
		}
	}
}
