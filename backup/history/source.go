package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/store"
	"holdfast/internal/system/binlog"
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
	keys      [][]byte
	directory string
	// check is called with the first transaction with a seqno that the cluster has written after each start of the server.
	check func(s *source, t binlog.Transaction, started time.Time) error

	names   []string // of the files that are not read yet
	reader  *binlog.Reader
	started time.Time // of the server, until check was called
	// restarted is when the server has started since read.Last, so that its numbers may have drifted; zero if it has not.
	restarted time.Time

	read catalog.Cursor     // after the transactions that were passed
	head binlog.Transaction // the next one; zero: it is not read yet
}

// defect means that an archive lacks transactions that its server has logged. The fields are those of [catalog.Catalog.Cut].
type defect struct {
	logs    catalog.Logs
	end     catalog.Cursor
	from    catalog.GTID
	first   catalog.Position
	problem string
}

func (d defect) Error() string { return d.problem }

// open finds a file that begins before a cursor, whose transactions the cluster has written at about this time.
func (s *source) open(ctx context.Context, c catalog.Cursor, at time.Time) error {
	files, err := s.store.ListFiles(ctx, s.logs.Snapshot)
	if err != nil {
		return err
	}
	files = slices.DeleteFunc(files, func(f store.File) bool { return binlog.Number(f.Name) == 0 })
	slices.SortFunc(files, func(a, b store.File) int { return binlog.Number(a.Name) - binlog.Number(b.Name) })
	var names []string
	for _, f := range files {
		names = append(names, f.Name)
	}
	i := slices.IndexFunc(files, func(f store.File) bool { return !f.Modified.Before(at) })
	if i < 0 {
		i = len(files) - 1
	}
	// The time is only a hint, because clocks differ, and a node can apply transactions late.
	for step := 1; i > 0; step, i = 2*step, i-step {
		s.names = names[i:]
		if from, ok, err := s.beginsBefore(ctx, c); err != nil || ok {
			s.read.GTID = from
			return err
		}
	}
	s.names, s.read.GTID = names, s.logs.From
	return nil
}

// beginsBefore reports whether a cursor can be found from the next file on, and returns the GTID before that file.
func (s *source) beginsBefore(ctx context.Context, c catalog.Cursor) (catalog.GTID, bool, error) {
	path, err := s.load(ctx)
	if err != nil {
		return catalog.GTID{}, false, err
	}
	first, withSeqno, err := binlog.ReadFirst(ctx, []string{path}, s.logs.To.Domain, s.keys...)
	if errors.Is(err, binlog.ErrUnreadable) {
		return catalog.GTID{}, false, nil
	}
	isBefore := !first.GTID.IsZero() && first.GTID.Seqno <= c.GTID.Seqno+1
	if c.Last.Seqno > 0 {
		isBefore = withSeqno.Seqno > 0 && withSeqno.Seqno <= c.Last.Seqno
	}
	return first.GTID.Before(), isBefore, err
}

// load returns the path of the next file. If necessary, it replaces the files on the disk.
func (s *source) load(ctx context.Context) (string, error) {
	path := filepath.Join(s.directory, s.names[0])
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	return path, errors.Join(os.RemoveAll(s.directory), s.store.Load(ctx, s.logs.Snapshot, s.directory, s.names[:min(filesAtOnce, len(s.names))]...))
}

// nextFile opens the next file.
func (s *source) nextFile(ctx context.Context) error {
	s.closeFile()
	d := defect{logs: s.logs, end: s.read, problem: fmt.Sprintf("the last binary log is damaged, or ends before %s", s.logs.To)}
	if len(s.names) == 0 {
		return d
	}
	path, err := s.load(ctx)
	if err != nil {
		return err
	}
	s.names = s.names[1:]
	if s.reader, err = binlog.Open(path, s.logs.To.Domain, s.keys...); errors.Is(err, binlog.ErrUnreadable) {
		if d.problem = err.Error(); s.read.GTID == s.logs.From && len(s.names) > 0 { // the tags begin after it
			return s.nextFile(ctx)
		}
		return d
	}
	if err != nil {
		return err
	}
	if s.reader.IsFirst {
		s.started, s.restarted = s.reader.Created, s.reader.Created
	}
	if s.reader.From.Seqno <= s.read.GTID.Seqno {
		return nil
	}
	d.from, d.problem = s.reader.From, "the binary log before "+filepath.Base(path)+" is damaged or missing"
	if _, d.first, err = binlog.ReadFirst(ctx, []string{path}, s.logs.To.Domain, s.keys...); err != nil {
		return err
	}
	return d
}

// closeFile closes the current file, if there is one.
func (s *source) closeFile() {
	if s.reader != nil {
		_ = s.reader.Close() // it was only read
		s.reader = nil
	}
}

// peek returns the next transaction; false at the end of the archive. The files can have more than the tags, but it is
// unknown whether the cluster has these transactions.
func (s *source) peek(ctx context.Context) (binlog.Transaction, bool, error) {
	for s.head.GTID.IsZero() && s.read.GTID.Seqno < s.logs.To.Seqno {
		t, err := binlog.Transaction{}, io.EOF
		if s.reader != nil {
			t, err = s.reader.Next()
		}
		switch {
		case errors.Is(err, io.EOF):
			err = s.nextFile(ctx)
		case err != nil, t.GTID.Seqno <= s.read.GTID.Seqno: // after a crash, a server logs its last transactions again
		case t.Seqno > 0 && !s.started.IsZero() && t.Time.After(s.started):
			s.head, s.started, err = t, time.Time{}, s.check(s, t, s.started)
		default:
			s.head = t
		}
		if err = cmp.Or(err, context.Cause(ctx)); err != nil {
			return binlog.Transaction{}, false, err
		}
	}
	return s.head, !s.head.GTID.IsZero() && s.head.GTID.Seqno <= s.logs.To.Seqno, nil
}

// advance moves past the transaction that peek has returned.
func (s *source) advance() {
	if s.read.GTID = s.head.GTID; s.head.Seqno > 0 {
		s.read.Last, s.restarted = s.head.Position(), time.Time{}
	}
	s.head = binlog.Transaction{}
}

// seek moves past the transactions before a cursor, and returns the number that the cursor has in this archive.
func (s *source) seek(ctx context.Context, c catalog.Cursor) (uint64, error) {
	for {
		t, ok, err := s.peek(ctx)
		switch {
		case err != nil:
			return 0, err
		case !ok:
			return min(c.Limit(s.read.Last), s.logs.End().GTID.Seqno), nil
		case !c.IsAfter(t.Position(), s.read.Last):
			return min(c.Limit(s.read.Last), t.GTID.Seqno-1), nil
		}
		s.advance()
	}
}

// skip moves past the next transactions as long as they are among those that were written, and returns the number of the
// last one; 0 if there is none.
func (s *source) skip(ctx context.Context, written []binlog.Transaction) (number uint64, err error) {
	t, ok, err := s.peek(ctx)
	for ; ok && slices.ContainsFunc(written, t.IsSame); t, ok, err = s.peek(ctx) {
		number = t.GTID.Seqno
		s.advance()
	}
	return number, err
}
