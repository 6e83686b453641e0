package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/ledger"
	"holdfast/chaos/result"
	"holdfast/internal/base/cli"
)

// emptyRun returns a run without repetitions.
func emptyRun() result.Run {
	return result.Run{ID: "r", Started: time.Now().UTC(), Address: "192.0.2.70", Interval: 10, Deadline: 250,
		Versions: map[string]string{"galera-4": "26.4.23"}, Settings: map[string]string{"cores": "2", notRunPrefix + "kernel-crash": "shared"},
		Nodes: []result.Node{{Name: "db1", Address: "192.0.2.71"}}}
}

// interruptedRun creates a directory with two repetitions of an interrupted run. It returns the
// directory, and the run without its repetitions.
func interruptedRun(t *testing.T) (string, result.Run) {
	t.Helper()
	dir, run := t.TempDir(), emptyRun()
	art, err := openArtifacts(dir, io.Discard, false)
	if err != nil {
		t.Fatal(err)
	}
	if err := art.saveHead(run); err != nil {
		t.Fatal(err)
	}
	for i, name := range []string{"second", "first"} {
		f := repetition(name, 900, result.Violation{Kind: "lost"})
		f.Repetition, f.Injected = 1, run.Started.Add(time.Duration(-i)*time.Minute)
		f.Clients[0].Dots = []result.Dot{{At: 1, Latency: 2, Verdict: "acknowledged"}}
		if err := art.saveRepetition(f); err != nil {
			t.Fatal(err)
		}
	}
	art.console.print("earlier line\n")
	if err := art.close(); err != nil {
		t.Fatal(err)
	}
	return dir, run
}

func TestContinue(t *testing.T) {
	dir, run := interruptedRun(t)
	art, err := openArtifacts(dir, io.Discard, true)
	if err != nil {
		t.Fatal(err)
	}
	now := emptyRun()
	now.ID = "another"
	c := campaign{artifacts: art, run: now}
	c.opt.outDir, c.opt.campaign.continueRun = dir, true
	if err := c.continueEarlier(); err != nil {
		t.Fatal(err)
	}
	if c.run.ID != run.ID || len(c.run.Faults) != 2 || c.run.Faults[0].Name != "first" || len(c.run.Faults[0].Clients[0].Dots) != 1 || len(c.run.Faults[0].Violations) != 1 {
		t.Errorf("got %+v", c.run)
	}
	if !c.isDone("first", 1) || c.isDone("first", 2) || c.isDone("third", 1) {
		t.Error("isDone returns wrong results")
	}
	if err := art.close(); err != nil {
		t.Fatal(err)
	}
	log, err := os.ReadFile(filepath.Join(dir, logFile))
	if err != nil || !strings.Contains(string(log), "earlier line") || !strings.Contains(string(log), "2 repetitions are finished") {
		t.Errorf("the log was not continued: %v %s", err, log)
	}
}

// TestContinueRepeatsStopped: a stopped repetition is repeated, unless it has violations.
func TestContinueRepeatsStopped(t *testing.T) {
	found := repetition("c", 1, result.Violation{Kind: "two-primaries"})
	earlier := emptyRun()
	earlier.Faults = []result.Fault{repetition("a", 1), repetition("b", 1), found, repetition("d", 1)}
	earlier.Faults[1].Stopped, earlier.Faults[2].Stopped, earlier.Faults[3].Error = true, true, "inject d: failed"
	c := campaign{run: emptyRun()}
	if err := c.adoptEarlier(earlier); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"a": true, "b": false, "c": true, "d": true} {
		if c.isDone(name, 0) != want {
			t.Errorf("%s is done: %v, want %v", name, !want, want)
		}
	}
}

// TestContinueRejected: a run with other settings cannot be continued. A new run replaces the old one.
func TestContinueRejected(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(r *result.Run)
		want   string // in the error; empty for none
	}{
		{"another version", func(r *result.Run) { r.Versions["galera-4"] = "26.4.24" }, "galera-4"},
		{"an additional version", func(r *result.Run) { r.Versions["pcs"] = "0.11" }, "pcs"},
		{"a missing setting", func(r *result.Run) { delete(r.Settings, "cores") }, "cores"},
		{"another cluster", func(r *result.Run) { r.Nodes = append(r.Nodes, result.Node{Name: "db2"}) }, "cluster"},
		{"another interval", func(r *result.Run) { r.Interval = 20 }, "--interval"},
		{"other skipped faults", func(r *result.Run) { delete(r.Settings, notRunPrefix+"kernel-crash") }, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir, _ := interruptedRun(t)
			now := emptyRun()
			test.change(&now)
			c := campaign{artifacts: &artifacts{dir: dir, console: &console{out: io.Discard}}, run: now}
			c.opt.outDir, c.opt.campaign.continueRun = dir, true
			err := c.continueEarlier()
			if test.want == "" && err != nil || test.want != "" && (err == nil || cli.ExitStatus(err) != exitNoStart || !strings.Contains(err.Error(), test.want)) {
				t.Errorf("got %v, want %q", err, test.want)
			}
		})
	}
	dir, _ := interruptedRun(t)
	art, err := openArtifacts(dir, io.Discard, false)
	if err != nil {
		t.Fatal(err)
	}
	defer art.close() //nolint:errcheck // nothing was written
	if run, found, err := readEarlier(dir); found || err != nil || !reflect.DeepEqual(run, result.Run{}) {
		t.Errorf("a new run found %v %v %v", run, found, err)
	}
}

// TestPartialLastLine: a run that appends to an earlier ledger first deletes its incomplete last line.
func TestPartialLastLine(t *testing.T) {
	const complete = `{"run":"r","id":1,"verdict":"acknowledged"}` + "\n"
	for _, test := range []struct{ name, before, kept string }{
		{"an incomplete line", complete + complete + `{"run":"r","id`, complete + complete},
		{"only an incomplete line", `{"run":"r","id`, ""},
		{"a long incomplete line", complete + strings.Repeat("x", 200000), complete},
		{"complete lines", complete + complete, complete + complete},
		{"an empty file", "", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			paths := []string{filepath.Join(dir, ledgerFile), filepath.Join(dir, "other")}
			for _, path := range paths {
				if err := os.WriteFile(path, []byte(test.before), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			art, err := openArtifacts(dir, io.Discard, true)
			if err != nil {
				t.Fatal(err)
			}
			next := ledger.Record{Run: "next", Verdict: ledger.Acknowledged.String()}
			art.appendLedger(next)
			err = art.openLedger(paths[1])
			art.appendLedger(next)
			if err := errors.Join(err, art.writeError(), art.close()); err != nil {
				t.Fatal(err)
			}
			for _, path := range paths {
				content, err := os.ReadFile(path)
				added, found := strings.CutPrefix(string(content), test.kept)
				if err != nil || !found || !strings.HasPrefix(added, `{"run":"next"`) || strings.Count(added, "\n") != 1 {
					t.Errorf("%s: %v, got %.300q", path, err, content)
				}
			}
		})
	}
}

func TestContinueDamaged(t *testing.T) {
	dir, _ := interruptedRun(t)
	if err := os.WriteFile(filepath.Join(dir, result.RepetitionsDir, "third-1.json.gz"), []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := readEarlier(dir); err == nil || !strings.Contains(err.Error(), "third-1.json.gz") || !strings.Contains(err.Error(), "delete this file") {
		t.Errorf("got %v", err)
	}
}
