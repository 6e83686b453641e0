package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/journal/journaltest"
	"holdfast/crmbridge/report"
	"holdfast/internal/base/cli"
)

// clusterJournal writes the journal of three nodes to a file.
func clusterJournal(t *testing.T) string { return journaltest.Write(t, "incident/testdata") }

// run runs crmbridge at this time, and returns its exit status and what it prints.
func run(t *testing.T, now time.Time, args ...string) (status int, stdout, stderr string) {
	t.Helper()
	var out, errors strings.Builder
	status = cli.Run(t.Context(), newCommand(now), args, &out, &errors)
	return status, out.String(), errors.String()
}

func TestHistoryFilters(t *testing.T) {
	file := clusterJournal(t)
	for _, c := range []struct {
		args string
		want int
	}{
		{"", 8}, {"--planned", 3}, {"--unplanned", 4}, {"--cause node-lost", 3}, {"--service", 7}, {"--node db2 --planned", 0},
		{"--since 2026-11-23T13:44:00Z --unplanned", 4}, {"--until 2026-11-23T13:42:00Z", 3}, {"--since 1m", 0},
	} {
		t.Run(c.args, func(t *testing.T) {
			_, out, stderr := run(t, journaltest.End(), append([]string{"history", "--output", "json", "--journal", file}, strings.Fields(c.args)...)...)
			var records []incident.Record
			if err := json.Unmarshal([]byte(out), &records); err != nil {
				t.Fatal(err, stderr)
			}
			if len(records) != c.want {
				for _, x := range records {
					t.Log(journal.Summarize(x))
				}
				t.Errorf("%d records, want %d", len(records), c.want)
			}
		})
	}
}

func TestVerifyCommand(t *testing.T) {
	file := clusterJournal(t)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	altered := filepath.Join(t.TempDir(), "altered.json")
	if err := os.WriteFile(altered, bytes.Replace(text, []byte("database died"), []byte("database moved"), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	empty := filepath.Join(t.TempDir(), "empty.json")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]int{file: cli.ExitOK, altered: exitFindings, empty: exitUnable, filepath.Join(t.TempDir(), "none"): exitUnable} {
		if got, out, stderr := run(t, time.Now(), "verify", "--journal", path); got != want {
			t.Errorf("exit status %d, want %d:\n%s%s", got, want, out, stderr)
		}
	}
}

func TestSLACommand(t *testing.T) {
	file := clusterJournal(t)
	for args, want := range map[string]int{
		"--objective 99.95%": exitUnknown, "--objective 99% --window 10m": exitUnknown, "--objective 99.9% --window 10m": exitBreached,
		"--objective 99.9999% --month 2026-11": exitBreached, "--objective 99.9999% --month last": exitUnknown,
		"--objective 2": exitUnknown, "--window x": exitUnknown,
	} {
		if got, out, stderr := run(t, journaltest.End(), append([]string{"sla", "--journal", file}, strings.Fields(args)...)...); got != want {
			t.Errorf("%s: exit status %d, want %d:\n%s%s", args, got, want, out, stderr)
		}
	}
}

// TestSLAWithDeletedRecords: the time for which journald has deleted the records counts as
// unmeasured.
func TestSLAWithDeletedRecords(t *testing.T) {
	file := clusterJournal(t)
	journaltest.DeleteOldest(t, file)
	if got, out, stderr := run(t, journaltest.End(), "sla", "--journal", file); got != exitUnknown {
		t.Errorf("exit status %d, want %d:\n%s%s", got, exitUnknown, out, stderr)
	}
}

// runningJournal returns the selected entries of a daemon that has run on db1 for more than four minutes.
func runningJournal(t *testing.T, isSelected func(line []byte) bool) string {
	t.Helper()
	file := clusterJournal(t)
	text, err := os.ReadFile(file)
	var selected []byte
	for line := range bytes.Lines(text) {
		if !bytes.Contains(line, []byte(`"CRMBRIDGE_NODE":"db1"`)) || !isSelected(line) {
			continue
		}
		if bytes.Contains(line, []byte(`"CRMBRIDGE_TYPE":"end"`)) {
			break
		}
		selected = append(selected, line...)
	}
	if err := errors.Join(err, os.WriteFile(file, selected, 0o600), os.Chtimes(file, journaltest.End(), journaltest.End())); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestSLAWithRemovedEntries: a journal from which somebody has removed entries does not show that the objective is met.
func TestSLAWithRemovedEntries(t *testing.T) {
	file := runningJournal(t, func(line []byte) bool { return !bytes.Contains(line, []byte("operation-begun")) })
	got, out, stderr := run(t, journaltest.End(), "sla", "--objective", "99%", "--window", "4m", "--journal", file)
	if got != exitUnknown || !strings.Contains(out, "crmbridge verify") {
		t.Errorf("exit status %d, want %d and a remedy:\n%s%s", got, exitUnknown, out, stderr)
	}
}

// TestSLAWithOldExport: the time since a journal was exported counts as unmeasured.
func TestSLAWithOldExport(t *testing.T) {
	file := runningJournal(t, func([]byte) bool { return true })
	for later, want := range map[time.Duration]int{time.Second: exitMet, time.Minute: exitUnknown} {
		if got, out, stderr := run(t, journaltest.End().Add(later), "sla", "--objective", "99%", "--window", "4m", "--journal", file); got != want {
			t.Errorf("%v after the export: exit status %d, want %d:\n%s%s", later, got, want, out, stderr)
		}
	}
}

// TestSLAOfDisconnectedNode: after db1 was disconnected, its journal does not show whether the other
// nodes ran the service.
func TestSLAOfDisconnectedNode(t *testing.T) {
	file := clusterJournal(t)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var own []byte
	for line := range bytes.Lines(text) {
		if bytes.Contains(line, []byte(`"CRMBRIDGE_NODE":"db1"`)) {
			own = append(own, line...)
		}
	}
	db1 := filepath.Join(t.TempDir(), "db1.json")
	if err := errors.Join(os.WriteFile(db1, own, 0o600), os.Chtimes(db1, journaltest.End(), journaltest.End())); err != nil {
		t.Fatal(err)
	}
	got, out, stderr := run(t, journaltest.End(), "sla", "--objective", "90%", "--window", "10m", "--journal", db1)
	if got != exitUnknown || !strings.Contains(out, "not read: db2, db3") {
		t.Errorf("exit status %d, want %d, and the names of the other nodes:\n%s%s", got, exitUnknown, out, stderr)
	}
	got, page, stderr := run(t, journaltest.End(), "report", "--window", "1m10s", "--journal", db1)
	if got != cli.ExitOK {
		t.Fatalf("exit status %d: %s", got, stderr)
	}
	// The summary and the list of incidents agree.
	for _, want := range []string{"total 0.000 s", `<details id="5omo47qo77" class="">`, "possibly stopped"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

// TestReportPage: the page shows every incident and every clock, and loads no other files.
func TestReportPage(t *testing.T) {
	file := clusterJournal(t)
	page := filepath.Join(t.TempDir(), "report.html")
	if got, _, stderr := run(t, journaltest.End(), "report", "--journal", file, "--utc", "--window", "1h", "--objective", "99.9%", "--file", page); got != cli.ExitOK {
		t.Fatalf("exit status %d: %s", got, stderr)
	}
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	h, err := report.Read(t.Context(), time.Time{}, journaltest.End(), file)
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range h.Records {
		if !bytes.Contains(text, []byte(`id="`+x.ID+`"`)) {
			t.Errorf("%s is not on the page", x.ID)
		}
		for _, c := range x.Clocks {
			if !bytes.Contains(text, []byte(c.Read.Boot)) || c.Read.Boot == "" {
				t.Errorf("the clock of %s in %s is not on the page: %+v", c.Node, x.ID, c)
			}
		}
	}
	for _, bad := range []string{"http://", "https://", "<script", "ZgotmplZ", "<no value>", "NaN"} {
		if bytes.Contains(text, []byte(bad)) {
			t.Errorf("the page has %q", bad)
		}
	}
	if keep := os.Getenv("HOLDFAST_KEEP_REPORT"); keep != "" {
		if err := os.WriteFile(keep, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestExitStatusOfCommands(t *testing.T) {
	for _, c := range []struct {
		args    string
		want    int
		message string
	}{
		{"history extra", cli.ExitUsage, `history takes no argument "extra"`},
		{"history --planned --unplanned", cli.ExitUsage, "cannot be used together"},
		{"history --output xml", cli.ExitUsage, "use text or json"},
		{"history --since yesterday", cli.ExitUsage, "a duration before now like 7d"},
		{"history --journal /does/not/exist", cli.ExitFailed, "no such file"},
		{"show", cli.ExitUsage, "show needs the ID of one incident"},
		{"sla --objective 0.1%", exitUnknown, "is less than 50%"},
		{"sla --month 2026-13", exitUnknown, "give one like"},
		{"sla --month=", exitUnknown, "give one like"},
		{"sla --month 2999-01", exitUnknown, "has not begun"},
		{"report --month last --window 7d", cli.ExitUsage, "cannot be used together"},
		{"report --window 1s", cli.ExitUsage, "out of range"},
		{"verify --journal /does/not/exist", exitUnable, "no such file"},
		{"help", cli.ExitOK, ""},
	} {
		got, _, stderr := run(t, time.Now(), strings.Fields(c.args)...)
		if got != c.want || !strings.Contains(stderr, c.message) || strings.Count(stderr, "\n") != min(got, 1) {
			t.Errorf("%s: exit status %d, want %d and one line with %q:\n%s", c.args, got, c.want, c.message, stderr)
		}
	}
}

// TestInterruptionFromBeforeThePeriod: an incident that ended before a period belongs to it if its
// interruption continued in the period.
func TestInterruptionFromBeforeThePeriod(t *testing.T) {
	file := filepath.Join(t.TempDir(), "stopped.json")
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	stopped := incident.Point{At: journaltest.End().Add(-2 * time.Hour), Basis: incident.Measured}
	w, err := journal.NewWriterTo("db1", "test", filepath.Join(t.TempDir(), "chain"), journal.Head{}, slog.Default(), func(fields map[string]string) error {
		fields["__REALTIME_TIMESTAMP"], fields["_SYSTEMD_UNIT"] = strconv.FormatInt(stopped.At.UnixMicro(), 10), journal.Unit
		return json.NewEncoder(f).Encode(fields)
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.WriteRecord(incident.Record{
		Schema: incident.Schema, ID: "abcdefghij", Observers: []string{"db1"}, Cause: incident.Cause{Kind: incident.Stopped, Resource: "vip"}, Planned: true,
		Outcome: incident.Halted, Begin: stopped, End: stopped, Interruptions: []incident.Interruption{{From: stopped}},
	}); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]bool{"--since 1h": true, "--since 3h --until 150m": false, "--until 110m": true} {
		_, out, _ := run(t, journaltest.End(), append([]string{"history", "--journal", file}, strings.Fields(args)...)...)
		if strings.Contains(out, "abcdefghij") != want {
			t.Errorf("history %s lists the incident: %v, want %v:\n%s", args, !want, want, out)
		}
	}
	if got, page, stderr := run(t, journaltest.End(), "report", "--journal", file, "--window", "1h"); got != cli.ExitOK || !strings.Contains(page, `id="abcdefghij"`) {
		t.Errorf("report: exit status %d, and the incident is not on the page:\n%s", got, stderr)
	}
	if got, out, stderr := run(t, journaltest.End(), "sla", "--journal", file, "--window", "1h"); got != exitBreached {
		t.Errorf("sla: exit status %d, want %d:\n%s%s", got, exitBreached, out, stderr)
	}
}

// TestSuggestedIncidents: the shell suggests the incidents in the journals that are already on the command line.
func TestSuggestedIncidents(t *testing.T) {
	file := clusterJournal(t)
	// The clock of synctest stands still during the reading, so a slow machine cannot exceed the time limit.
	synctest.Test(t, func(t *testing.T) {
		_, out, _ := run(t, journaltest.End(), "__complete", "show", "--journal", file, "--utc", "")
		if !strings.Contains(out, "\n2snmgjnv3o\tnode lost on db1") {
			t.Errorf("got %q", out)
		}
	})
}
