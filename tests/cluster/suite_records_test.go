//go:build lab

package cluster

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/lab/image"
	"holdfast/tests/suite"
)

// The files with the last result and the duration of each test.
const (
	publishedRecords = "../evidence/rows.tsv"
	localRecords     = "../../build/rows.tsv"
)

// recorder saves each result at once, so that an interruption loses only the running tests.
type recorder struct {
	path, release, commit string
	isPartial             bool // the run may leave steps or faults of a test out, so its results prove less
}

func newRecorder(t *testing.T) recorder {
	t.Helper()
	r := recorder{path: localRecords, release: cmp.Or(os.Getenv("SUITE"), image.DefaultSuite)}
	if os.Getenv("PUBLISH") != "" {
		r.path = publishedRecords
	}
	must(t, os.MkdirAll(filepath.Dir(r.path), 0o755))
	commit, _ := exec.CommandContext(t.Context(), "git", "rev-parse", "--short=8", "HEAD").Output() // an archive has no commit
	r.commit = cmp.Or(strings.TrimSpace(string(commit)), "unknown")
	hasFewerFaults := !slices.Contains([]string{"", "all"}, os.Getenv("FAULTS"))
	subtests := strings.TrimRight(flag.Lookup("test.run").Value.String(), "/.*")
	r.isPartial = strings.Contains(subtests, "/") || flag.Lookup("test.skip").Value.String() != "" || hasFewerFaults
	return r
}

func readRecords(t *testing.T, path string) suite.Records {
	t.Helper()
	records, err := suite.ReadRecords(path)
	must(t, err)
	return records
}

// dropPassed removes the rows that have passed on this release, and prints them.
func (r recorder) dropPassed(t *testing.T, rows []row) []row {
	t.Helper()
	records := readRecords(t, r.path)
	return slices.DeleteFunc(rows, func(test row) bool {
		last, hasPassed := records.Passed(test.Name, r.release)
		if hasPassed {
			fmt.Printf("CONTINUE skips %s, which has passed on %s at the commit %s\n", test.Name, r.release, last.Commit)
		}
		return hasPassed
	})
}

func (r recorder) save(t *testing.T, result suite.Result) {
	t.Helper()
	if r.isPartial && result.Passed {
		return
	}
	record := suite.Record{Name: result.Name, Release: r.release, Passed: result.Passed, Duration: result.Duration, Commit: r.commit}
	if err := record.Save(r.path); err != nil {
		t.Errorf("record the result of %s: %v", result.Name, err)
	}
}
