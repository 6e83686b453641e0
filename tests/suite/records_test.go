package suite

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestLastRunOnEachReleaseCounts(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rows.tsv")
	for _, r := range []Record{
		{"refresh", "bookworm", false, time.Second, "a"},
		{"refresh", "bookworm", true, 61400 * time.Millisecond, "b"},
		{"chaos", "trixie", true, time.Minute, "a"},
		{"chaos", "bookworm", true, time.Minute, "a"},
		{"chaos", "bookworm", false, 2 * time.Second, "b"},
	} {
		if err := r.Save(path); err != nil {
			t.Fatal(err)
		}
	}
	const want = recordsHeader + "\nchaos\tbookworm\tfailed\t2\tb\nchaos\ttrixie\tpassed\t60\ta\nrefresh\tbookworm\tpassed\t61\tb\n"
	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("got %v\n%s\nwant\n%s", err, got, want)
	}
	all, err := ReadRecords(path)
	if err != nil {
		t.Fatal(err)
	}
	for run, commit := range map[[2]string]string{
		{"refresh", "bookworm"}: "b", {"refresh", "trixie"}: "", {"chaos", "bookworm"}: "", {"chaos", "trixie"}: "a",
	} {
		if r, ok := all.Passed(run[0], run[1]); r.Commit != commit || ok != (commit != "") {
			t.Errorf("%v: got %+v, %v, want a pass at the commit %q", run, r, ok, commit)
		}
	}
}

func TestParallelSavesLoseNoRecord(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rows.tsv")
	var saves sync.WaitGroup
	for n := range 8 {
		saves.Go(func() {
			if err := (Record{Name: strconv.Itoa(n), Release: "trixie", Commit: "a"}).Save(path); err != nil {
				t.Error(err)
			}
		})
	}
	saves.Wait()
	if all, err := ReadRecords(path); len(all) != 8 {
		t.Errorf("got %v, %v, want 8 records", all, err)
	}
}

func TestSaveAfterAnEdit(t *testing.T) {
	for content, isValid := range map[string]bool{
		"\uFEFF" + recordsHeader + "\r\n\r\n chaos trixie passed 60 a \r\n": true,
		"<<<<<<< HEAD\n":              false,
		"chaos trixie maybe 60 a\n":   false,
		"chaos trixie passed -60 a\n": false,
	} {
		path := filepath.Join(t.TempDir(), "rows.tsv")
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		err := Record{Name: "load", Release: "trixie", Commit: "b"}.Save(path)
		got, _ := os.ReadFile(path)
		if isValid && !strings.HasSuffix(string(got), "\nchaos\ttrixie\tpassed\t60\ta\nload\ttrixie\tfailed\t0\tb\n") ||
			!isValid && (err == nil || string(got) != content) {
			t.Errorf("%q became %q, with the error %v", content, got, err)
		}
	}
}

func TestLongestFirst(t *testing.T) {
	records := Records{
		{Name: "linters", Passed: true, Duration: time.Minute},
		{Name: "packages", Passed: true, Duration: time.Hour},
		{Name: "failover", Passed: true, Duration: time.Minute},
		{Name: "chaos", Duration: time.Second}, // a failure does not show how long the test is
		{Name: "root-password", Passed: true},
		{Name: "refresh", Passed: true, Duration: time.Hour},
	}
	const want = "linters packages chaos failover refresh root-password load clock"
	if got := strings.Join(Names(LongestFirst(table, records)), " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
