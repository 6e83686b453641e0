package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/chaos/client"
	"holdfast/chaos/junit"
	"holdfast/chaos/ledger"
	"holdfast/chaos/monitor"
	"holdfast/chaos/page"
	"holdfast/chaos/result"
	"holdfast/internal/base/atomicfile"
	"holdfast/internal/base/cli"
)

// The files in the directory of --out.
const (
	summaryFile = "summary.json"
	pageFile    = "index.html"
	junitFile   = "junit.xml"
	logFile     = "log.txt"
	eventsFile  = "events.jsonl"
	ledgerFile  = "ledger.jsonl"
)

// artifacts writes the log and the files of --out. Without --out, it only writes the log.
type artifacts struct {
	dir     string
	console *console

	mu     sync.Mutex // guards what follows
	events io.Writer
	ledger *os.File // nil without --out and --ledger
	failed error    // first error of events and ledger
	files  []*os.File
}

// openArtifacts opens the files in dir, the directory of --out, or none if dir is "". The log is
// written to one of these files and to terminal. If continueRun is true (--continue), existing
// files are kept; otherwise they are replaced, and the earlier run is deleted.
func openArtifacts(dir string, terminal io.Writer, continueRun bool) (*artifacts, error) {
	a := &artifacts{dir: dir, console: &console{out: terminal}}
	if dir == "" {
		return a, nil
	}
	err := os.MkdirAll(dir, 0o755)
	mode := os.O_APPEND
	if !continueRun {
		mode = os.O_TRUNC
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, result.HeadFile)), os.RemoveAll(filepath.Join(dir, result.RepetitionsDir)))
	}
	if err != nil {
		return nil, startError("could not start: %w: give --out a writable directory", err)
	}
	for _, f := range []struct {
		name string
		set  func(*os.File)
	}{
		{logFile, func(w *os.File) { a.console.out = io.MultiWriter(terminal, w) }},
		{eventsFile, func(w *os.File) { a.events = w }},
		{ledgerFile, func(w *os.File) { a.ledger = w }},
	} {
		file, err := openLines(filepath.Join(dir, f.name), mode)
		if err != nil {
			return nil, errors.Join(startError("could not start: %w: give --out a writable directory", err), a.close())
		}
		a.files = append(a.files, file)
		f.set(file)
	}
	return a, nil
}

// openLedger opens the file of --ledger for appending. It is used instead of the ledger in --out.
func (a *artifacts) openLedger(path string) error {
	file, err := openLines(path, os.O_APPEND)
	if err != nil {
		return startError("could not start: %w: give --ledger a file that can be written", err)
	}
	a.ledger, a.files = file, append(a.files, file)
	return nil
}

// openLines opens a file of lines for writing, and creates it if it does not exist. mode is O_APPEND or
// O_TRUNC. It first deletes an incomplete last line, which is left after a crash or on a full disk:
// otherwise the next line would be appended to it, and the file could not be read.
func openLines(path string, mode int) (*os.File, error) {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		if err := cutPartialLine(path, info.Size()); err != nil {
			return nil, err
		}
	}
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|mode, 0o644)
}

// cutPartialLine truncates a file of the given size after its last line break. It does not truncate a file
// that ends with a line break, because another run may be appending to it.
func cutPartialLine(path string, size int64) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	buffer := make([]byte, 64<<10)
	end := size
	for end > 0 {
		part := buffer[:min(end, int64(len(buffer)))]
		start := end - int64(len(part))
		if _, err := file.ReadAt(part, start); err != nil {
			return err
		}
		end = start + int64(bytes.LastIndexByte(part, '\n')) + 1
		if end > start {
			break
		}
	}
	if end == size {
		return nil
	}
	return file.Truncate(end)
}

// eventLine is one line of events.jsonl.
type eventLine struct {
	At   time.Time     `json:"at"`
	Kind string        `json:"kind"`
	Node string        `json:"node,omitempty"`
	Text string        `json:"text,omitempty"`
	Done *result.Fault `json:"result,omitempty"` // the result of a repetition, without single attempts
}

// appendEvent writes a line to events.jsonl. The first error ends the campaign, see writeError.
func (a *artifacts) appendEvent(l eventLine) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.events == nil || a.failed != nil {
		return
	}
	line, err := json.Marshal(l)
	if err == nil {
		_, err = a.events.Write(append(line, '\n'))
	}
	if err != nil {
		a.failed = fmt.Errorf("write %s: %w", filepath.Join(a.dir, eventsFile), err)
	}
}

// appendLedger adds the result of a write to the ledger, if there is one. The first error ends the
// run (see writeError), because an incomplete ledger proves nothing.
func (a *artifacts) appendLedger(r ledger.Record) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ledger == nil || a.failed != nil {
		return
	}
	a.failed = ledger.Append(a.ledger, r)
	var file unix.Stat_t
	if a.failed == nil && unix.Fstat(int(a.ledger.Fd()), &file) == nil && file.Nlink == 0 {
		a.failed = fmt.Errorf("write %s: the file was deleted", a.ledger.Name())
	}
}

// writeError returns the first error of the log, the events or the ledger.
func (a *artifacts) writeError() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return cmp.Or(a.failed, a.console.writeError())
}

// logEvent logs an event of the monitor and adds it to events.jsonl.
func (a *artifacts) logEvent(e monitor.Event) {
	text := e.Text
	if e.Node != "" && e.Kind != monitor.KindFault {
		text = e.Node + " " + text
	}
	a.console.logLine(e.At, kind(e.Kind), "%s", text)
	a.appendEvent(eventLine{At: e.At, Kind: e.Kind, Node: e.Node, Text: e.Text})
}

// writeAll writes the report page and the summaries of the results so far. Each call replaces the
// files. Without --out, it does nothing.
func (a *artifacts) writeAll(run result.Run) error {
	if a.dir == "" {
		return nil
	}
	return errors.Join(a.writeSummaries(run), a.replace(pageFile, func(w io.Writer) error { return page.Write(w, run) }))
}

// writeSummaries writes summary.json and junit.xml, but not the page: drawing the page of 150
// repetitions takes a second of CPU time, which the lab needs.
func (a *artifacts) writeSummaries(run result.Run) error {
	if a.dir == "" {
		return nil
	}
	return errors.Join(
		a.replace(summaryFile, func(w io.Writer) error { return cli.PrintJSON(w, summaries(run.Faults)) }),
		a.replace(junitFile, func(w io.Writer) error { return junit.Write(w, run) }),
	)
}

// replace replaces a file in the directory of --out by what write writes. If write fails, the old
// file remains.
func (a *artifacts) replace(name string, write func(io.Writer) error) error {
	var content bytes.Buffer
	if err := write(&content); err != nil {
		return err
	}
	if err := atomicfile.Replace(filepath.Join(a.dir, name), content.Bytes(), 0o644, nil); err != nil {
		return fmt.Errorf("write the results: %w", err)
	}
	return nil
}

// close syncs and closes the open files of --out and the file of --ledger.
func (a *artifacts) close() error {
	var failures []error
	for _, f := range a.files {
		failures = append(failures, f.Sync(), f.Close())
	}
	return errors.Join(failures...)
}

// summaries returns one summary for each fault, over all its repetitions.
func summaries(faults []result.Fault) []result.Summary {
	all := []result.Summary{}
	at := map[string]int{}
	for _, f := range faults {
		i, known := at[f.Name]
		if !known {
			i = len(all)
			at[f.Name] = i
			all = append(all, result.Summary{
				Fault: f.Name, Interruption: []result.Milliseconds{}, Persistent: []result.Milliseconds{},
				DuplicateAddress: []result.Milliseconds{}, Violations: []result.Violation{},
			})
		}
		s := &all[i]
		s.N++
		if f.Error != "" {
			s.Errors++
		}
		// A repetition that a signal stopped would show too short interruptions.
		for _, c := range f.Clients {
			switch {
			case f.Stopped:
			case c.Kind == client.NewConnection:
				s.Interruption = append(s.Interruption, c.Interruption)
			case c.Kind == client.Persistent:
				s.Persistent = append(s.Persistent, c.Interruption)
			}
		}
		s.DuplicateAddress = append(s.DuplicateAddress, f.LongestDuplicateAddress())
		s.Acked, s.Lost, s.Indeterminate = s.Acked+f.Acked, s.Lost+f.Lost, s.Indeterminate+f.Indeterminate
		s.Violations = append(s.Violations, f.Violations...)
	}
	return all
}
