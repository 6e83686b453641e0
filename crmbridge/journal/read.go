package journal

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/internal/base/program"
)

// Read reads the entries of crmbridge. If there are no paths, it reads this node's journal.
// Otherwise it reads each path: a journal directory, a journal file, or an export of journalctl
// -o json or -o export.
func Read(ctx context.Context, paths ...string) (*Log, error) {
	l := &Log{copied: map[string]time.Time{}}
	if len(paths) == 0 {
		if err := l.readJournals(ctx); err != nil {
			return nil, fmt.Errorf("read this node's journal: %w", err)
		}
	}
	for _, path := range paths {
		known := len(l.entries)
		written, err := newestChange(path)
		if err == nil {
			err = l.readPath(ctx, path)
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		for _, e := range l.entries[known:] {
			if written.After(l.copied[e.Node]) {
				l.copied[e.Node] = written
			}
		}
	}
	l.sort()
	return l, nil
}

// ReadWithoutEvents reads crmbridge's records in this node's journal, and when the daemon started
// and ended, but no events. This is fast, because most entries are events.
func ReadWithoutEvents(ctx context.Context) (*Log, error) {
	l := &Log{}
	// Several values of one field are alternatives (journalctl(1)).
	if err := l.readJournals(ctx, fieldType+"="+typeBegin, fieldType+"="+typeEnd, fieldType+"="+typeRecord); err != nil {
		return nil, fmt.Errorf("read the records in this node's journal: %w", err)
	}
	l.sort()
	return l, nil
}

// ReadBetween reads the entries that were written to this node's journal in a period. since can be zero.
func ReadBetween(ctx context.Context, since, until time.Time) (*Log, error) {
	l := &Log{}
	var args []string
	if since.Unix() > 0 {
		args = append(args, "--since=@"+strconv.FormatInt(since.Unix(), 10))
	}
	if err := l.readJournals(ctx, args...); err != nil {
		return nil, fmt.Errorf("read this node's journal: %w", err)
	}
	l.entries = slices.DeleteFunc(l.entries, func(e Entry) bool { return e.Written.Before(since) || !e.Written.Before(until) })
	l.sort()
	return l, nil
}

// ReadLastRecords reads only the last records in this node's journal, so its time does not grow with the history. These
// are several, because a record can be written again after that of a later incident.
func ReadLastRecords(ctx context.Context) (*Log, error) {
	l := &Log{}
	if err := l.readJournals(ctx, "--lines=10", fieldType+"="+typeRecord); err != nil {
		return nil, fmt.Errorf("read the last records in this node's journal: %w", err)
	}
	l.sort()
	return l, nil
}

// newestChange returns when a file, or the newest file in a directory, was last written.
func newestChange(path string) (newest time.Time, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return time.Time{}, err
	}
	if !info.IsDir() {
		return info.ModTime(), nil
	}
	err = fs.WalkDir(os.DirFS(path), ".", func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil // journald has just deleted it
		}
		if err == nil && info.ModTime().After(newest) {
			newest = info.ModTime()
		}
		return err
	})
	return newest, err
}

// signature is the start of every journal file (systemd, Journal File Format).
const signature = "LPKSHHRH"

// readPath adds the entries of a journal directory, a journal file or an export.
func (l *Log) readPath(ctx context.Context, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.IsDir() {
		return l.readJournals(ctx, "--directory="+path)
	}
	in := bufio.NewReader(f)
	switch begin, _ := in.Peek(len(signature)); {
	case string(begin) == signature:
		return l.readJournals(ctx, "--file="+path)
	case bytes.HasPrefix(begin, []byte("{")):
		return parseJSON(in, l.add)
	}
	return parseExport(in, l.add)
}

// Newest identifies the newest entry that the daemon of a node wrote to this node's journal, and
// returns when it was written; the zero Head and the zero time if there is none.
func Newest(ctx context.Context, node string) (Head, time.Time, error) {
	l, err := readNewest(ctx, node)
	if err != nil {
		return Head{}, time.Time{}, fmt.Errorf("read the newest entry in the journal: %w", err)
	}
	if l.Len() == 0 {
		return Head{}, time.Time{}, nil
	}
	return l.Head(node), l.entries[0].Written, nil
}

// NewestRecord returns the newest record that the daemon of a node wrote to this node's journal;
// false if there is none.
func NewestRecord(ctx context.Context, node string) (incident.Record, bool, error) {
	l, err := readNewest(ctx, node, fieldType+"="+typeRecord)
	if err != nil {
		return incident.Record{}, false, fmt.Errorf("read the newest record in the journal: %w", err)
	}
	records, err := l.Records()
	if err != nil || len(records) == 0 {
		return incident.Record{}, false, err
	}
	return records[0], true, nil
}

// NewestEvent returns the newest event of the given kinds that a node recorded about itself, from
// this node's journal; false if there is none.
func NewestEvent(ctx context.Context, node string, kinds ...incident.Kind) (incident.Event, bool, error) {
	fields := []string{fieldType + "=" + typeEvent, fieldSubject + "=" + node}
	for _, kind := range kinds {
		fields = append(fields, fieldKind+"="+string(kind)) // several values of one field are alternatives (journalctl(1))
	}
	l, err := readNewest(ctx, node, fields...)
	if err != nil {
		return incident.Event{}, false, fmt.Errorf("read the newest event of %s in the journal: %w", node, err)
	}
	events, err := l.Events(node)
	if err != nil || len(events) == 0 {
		return incident.Event{}, false, err
	}
	return events[0], true, nil
}

// readNewest reads the newest entry that the daemon of a node wrote to this node's journal, and
// that has the given fields, like NAME=VALUE. The Log is empty if there is none.
func readNewest(ctx context.Context, node string, fields ...string) (*Log, error) {
	l := &Log{}
	args := append([]string{"--lines=1", fieldNode + "=" + node, "_SYSTEMD_UNIT=" + Unit}, fields...)
	return l, l.readJournals(ctx, args...)
}

// readJournals runs journalctl, and adds the entries of crmbridge until an entry is invalid. args
// are further arguments: an option like --file=PATH to read another journal than that of this node,
// or fields that entries must have.
func (l *Log) readJournals(ctx context.Context, args ...string) error {
	args = append([]string{"--output=json", "--all", "--no-pager", "--quiet", fieldSyslog + "=" + Identifier}, args...)
	return program.Tool("journalctl", args...).Read(ctx, func(out io.Reader) error { return parseJSON(out, l.add) })
}
