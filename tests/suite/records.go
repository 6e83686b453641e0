package suite

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"holdfast/internal/base/atomicfile"
)

// Record is the last run of a test on one release of Debian.
type Record struct {
	Name, Release string
	Passed        bool
	Duration      time.Duration
	Commit        string
}

// Records is the content of a file that has a line for each record.
type Records []Record

const recordsHeader = "test\trelease\tresult\tseconds\tcommit"

// ReadRecords reads a file of records. A missing file has none.
func ReadRecords(path string) (Records, error) {
	content, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all Records
	for line := range strings.Lines(strings.TrimPrefix(string(content), "\uFEFF")) {
		fields := strings.Fields(line)
		if len(fields) == 0 || slices.Equal(fields, strings.Fields(recordsHeader)) {
			continue
		}
		var r Record
		var result string
		var seconds uint32
		_, err := fmt.Sscan(line, &r.Name, &r.Release, &result, &seconds, &r.Commit)
		if err != nil || result != "passed" && result != "failed" {
			return nil, fmt.Errorf("%s: the line %q is not the record of a test; delete it", path, strings.TrimSpace(line))
		}
		r.Passed, r.Duration = result == "passed", time.Duration(seconds)*time.Second
		all = append(all, r)
	}
	return all, nil
}

// Save writes the record into a file, in place of the one for the same test and release. Several processes may share the file.
func (r Record) Save(path string) error {
	directory, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer directory.Close()
	//nolint:forbidigo // the file is replaced, so its directory has the lock; package flock would leave a file in the checkout
	if err := syscall.Flock(int(directory.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("lock the directory of %s: %w", path, err)
	}
	all, err := ReadRecords(path)
	if err != nil {
		return err
	}
	all = append(slices.DeleteFunc(all, func(old Record) bool { return old.Name == r.Name && old.Release == r.Release }), r)
	slices.SortFunc(all, func(a, b Record) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Release, b.Release)) })
	content := []byte(recordsHeader + "\n")
	for _, r := range all {
		result := "failed"
		if r.Passed {
			result = "passed"
		}
		content = fmt.Appendf(content, "%s\t%s\t%s\t%.0f\t%s\n", r.Name, r.Release, result, r.Duration.Seconds(), r.Commit)
	}
	return atomicfile.Replace(path, content, 0o644, nil)
}

// Passed returns the record of a test, if its last run on a release has passed.
func (all Records) Passed(name, release string) (Record, bool) {
	i := slices.IndexFunc(all, func(r Record) bool { return r.Passed && r.Name == name && r.Release == release })
	if i < 0 {
		return Record{}, false
	}
	return all[i], true
}

// LongestFirst sorts the neighbouring rows of one kind by their recorded duration, so that parallel labs end at about the
// same time. Rows that have never passed come first, in their order. Rows that run alone keep their place.
func LongestFirst[T any](table []Row[T], records Records) []Row[T] {
	longest := map[string]time.Duration{}
	for _, r := range records {
		if r.Passed {
			longest[r.Name] = max(longest[r.Name], r.Duration, time.Second)
		}
	}
	duration := func(r Row[T]) time.Duration { return cmp.Or(longest[r.Name], 1000*time.Hour) }
	sorted := slices.Clone(table)
	for rest := sorted; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].Kind == rest[0].Kind && rest[0].Kind != Alone {
			n++
		}
		slices.SortStableFunc(rest[:n], func(a, b Row[T]) int { return cmp.Compare(duration(b), duration(a)) })
		rest = rest[n:]
	}
	return sorted
}
