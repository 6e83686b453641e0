package main

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/chaos/result"
	"holdfast/internal/base/cli"
)

// notRunPrefix is the prefix of the settings that list skipped faults.
const notRunPrefix = "not run: "

// repetitionFile returns the path of a repetition's file in the directory of --out.
func repetitionFile(f result.Fault) string {
	return filepath.Join(result.RepetitionsDir, fmt.Sprintf("%s-%d.json.gz", f.Name, f.Repetition))
}

// saveRepetition writes the file of a finished repetition for --continue. Without --out, it does
// nothing.
func (a *artifacts) saveRepetition(f result.Fault) error {
	if a.dir == "" {
		return nil
	}
	return a.replace(repetitionFile(f), func(w io.Writer) error {
		zipped := gzip.NewWriter(w)
		return errors.Join(json.NewEncoder(zipped).Encode(f), zipped.Close())
	})
}

// saveHead writes run.json, which has everything except the repetitions. Without --out, it does
// nothing.
func (a *artifacts) saveHead(run result.Run) error {
	if a.dir == "" {
		return nil
	}
	if err := os.MkdirAll(filepath.Join(a.dir, result.RepetitionsDir), 0o755); err != nil {
		return fmt.Errorf("create a directory for the repetitions: %w", err)
	}
	run.Faults = nil
	return a.replace(result.HeadFile, func(w io.Writer) error { return cli.PrintJSON(w, run) })
}

// readEarlier reads the earlier run in a directory. It returns false if there is none.
func readEarlier(dir string) (result.Run, bool, error) {
	run, err := result.ReadHead(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return run, false, nil
	}
	if err != nil {
		return run, false, err
	}
	if run.Faults, err = result.ReadRepetitions(dir, "*"); err != nil {
		return run, false, fmt.Errorf("%w: if you delete this file, the repetition is run again", err)
	}
	return run, true, nil
}

// isComplete reports whether a saved repetition need not be repeated. A repetition that a signal stopped is repeated,
// unless it has lost writes or violations.
func isComplete(f result.Fault) bool { return !f.Stopped || f.Lost > 0 || len(f.Violations) > 0 }

// adoptEarlier gives c.run the ID, the start and the complete repetitions of the earlier run.
// Programs, settings and nodes must be the same, otherwise it returns an error, because the results
// cannot be combined.
func (c *campaign) adoptEarlier(earlier result.Run) error {
	if why := difference(earlier, c.run); why != "" {
		return startError("could not continue the run in %s: %s: remove --continue, or use another directory for --out", c.opt.outDir, why)
	}
	for name, value := range earlier.Settings {
		if strings.HasPrefix(name, notRunPrefix) {
			c.run.Settings[name] = value
		}
	}
	c.run.ID, c.run.Started, c.run.Faults = earlier.ID, earlier.Started, slices.DeleteFunc(earlier.Faults, func(f result.Fault) bool { return !isComplete(f) })
	return nil
}

// difference returns the first difference between two runs that prevents --continue, or "".
func difference(earlier, now result.Run) string {
	if why := firstDifference("version of", earlier.Versions, now.Versions); why != "" {
		return why
	}
	settled := func(m map[string]string) map[string]string {
		m = maps.Clone(m)
		maps.DeleteFunc(m, func(name, _ string) bool { return strings.HasPrefix(name, notRunPrefix) })
		return m
	}
	if why := firstDifference("setting", settled(earlier.Settings), settled(now.Settings)); why != "" {
		return why
	}
	switch {
	case earlier.Address != now.Address || !slices.Equal(earlier.Nodes, now.Nodes):
		return "the earlier run had other nodes or another floating IP"
	case earlier.Interval != now.Interval || earlier.Deadline != now.Deadline:
		return "the earlier run had another --interval or --timeout"
	}
	return ""
}

// firstDifference describes the first entry that differs, or returns "". what names the kind of
// entry, like "setting".
func firstDifference(what string, earlier, now map[string]string) string {
	for _, name := range slices.Sorted(maps.Keys(now)) {
		if earlier[name] != now[name] {
			return fmt.Sprintf("the %s %s was %q in the earlier run, and is now %q", what, name, earlier[name], now[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(earlier)) {
		if _, there := now[name]; !there {
			return fmt.Sprintf("the %s %s was %q in the earlier run, and is now missing", what, name, earlier[name])
		}
	}
	return ""
}

// isDone reports whether c.run already has this repetition, from the earlier run.
func (c *campaign) isDone(name string, number int) bool {
	return slices.ContainsFunc(c.run.Faults, func(f result.Fault) bool { return f.Name == name && f.Repetition == number })
}
