package history

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"holdfast/internal/backup/binlog"
	"holdfast/internal/backup/catalog"
	"holdfast/internal/backup/store"
)

// Store is the part of the backup store that has the files of the archives.
type Store interface {
	ListFiles(ctx context.Context, snapshot string) ([]store.File, error)
	Load(ctx context.Context, snapshot, dir string, included ...string) error
}

// filesAtOnce is how many binary logs a source has on the disk. Each start of restic costs a second or more.
const filesAtOnce = 8

// source reads the transactions of one archive in their order.
type source struct {
	logs      catalog.Logs
	store     Store
	directory string
	bounds    *bounds
	names     []string // of the files that are not read yet
	reader    *binlog.Reader
	// last is the last transaction that was read, or the position before the first one that is needed.
	last catalog.GTID
	head binlog.Transaction // the same, if it was read
}

// defect means that an archive lacks transactions that its server has logged.
type defect struct {
	logs        catalog.Logs
	after, upTo catalog.GTID // a zero upTo: all later ones
	problem     string
}

func (d defect) Error() string { return d.problem }

// open finds the file with the transactions after s.last, which the cluster has written at about this time.
func (s *source) open(ctx context.Context, at time.Time) error {
	files, err := s.store.ListFiles(ctx, s.logs.Snapshot)
	if err != nil {
		return err
	}
	files = slices.DeleteFunc(files, func(f store.File) bool { return binlog.Number(f.Name) == 0 })
	slices.SortFunc(files, func(a, b store.File) int { return binlog.Number(a.Name) - binlog.Number(b.Name) })
	first := slices.IndexFunc(files, func(f store.File) bool { return !f.Modified.Before(at) })
	if first < 0 {
		first = len(files) - 1
	}
	// The time is only a hint, because clocks differ, and a node can apply transactions late.
	for step := 1; ; step, first = 2*step, first-step {
		s.names = nil
		for _, f := range files[max(0, first):] {
			s.names = append(s.names, f.Name)
		}
		err := s.nextFile(ctx)
		if d := (defect{}); first <= 0 || !errors.As(err, &d) {
			return err
		}
	}
}

// nextFile opens the next file. It loads more files if necessary.
func (s *source) nextFile(ctx context.Context) error {
	s.closeFile()
	if len(s.names) == 0 {
		return defect{logs: s.logs, after: s.last, problem: fmt.Sprintf("the last binary log is damaged, or ends before %s", s.logs.To)}
	}
	name := s.names[0]
	path := filepath.Join(s.directory, name)
	if _, err := os.Stat(path); err != nil {
		if err := errors.Join(os.RemoveAll(s.directory), s.store.Load(ctx, s.logs.Snapshot, s.directory, s.names[:min(filesAtOnce, len(s.names))]...)); err != nil {
			return err
		}
	}
	s.names = s.names[1:]
	reader, err := binlog.Open(path, s.logs.To.Domain)
	if errors.Is(err, binlog.ErrUnreadable) {
		return defect{logs: s.logs, after: s.last, problem: err.Error()}
	}
	if err != nil {
		return err
	}
	if s.reader = reader; reader.From.Seqno > s.last.Seqno {
		return defect{logs: s.logs, after: s.last, upTo: reader.From, problem: "the binary log before " + name + " is damaged or missing"}
	}
	return nil
}

// closeFile closes the current file, if there is one.
func (s *source) closeFile() {
	if s.reader != nil {
		_ = s.reader.Close() // it was only read
		s.reader = nil
	}
}

// after returns the first transaction with a higher number than a position; false if the archive has none.
// It calls check with each transaction that it reads.
func (s *source) after(ctx context.Context, position catalog.GTID, check func(*source, binlog.Transaction) error) (binlog.Transaction, bool, error) {
	for s.head.GTID.Seqno <= position.Seqno {
		if s.last.Seqno >= s.logs.To.Seqno { // the files can have more, of which it is unknown whether the cluster has it
			return binlog.Transaction{}, false, nil
		}
		t, err := s.reader.Next()
		switch {
		case errors.Is(err, io.EOF):
			err = s.nextFile(ctx)
		case err == nil && t.GTID.Seqno > s.head.GTID.Seqno: // after a crash, a server logs its last transactions again
			if s.head = t; t.GTID.Seqno > s.last.Seqno {
				s.last = t.GTID
			}
			err = check(s, t)
		}
		if err = errors.Join(err, context.Cause(ctx)); err != nil {
			return binlog.Transaction{}, false, err
		}
	}
	return s.head, s.head.GTID.Seqno <= s.logs.To.Seqno, nil
}
