package binlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"

	"holdfast/internal/rules/gtid"
)

// Index finds transactions in the binary logs of a running server. It goes on where its last search has ended, so a
// search each second reads each event once.
type Index struct {
	Domain uint32
	Key    []byte   // if the logs are encrypted
	Files  []string // the oldest first

	file   string
	offset int64 // after last
	last   gtid.Position
}

// Load reads the list of files from the index file of the server.
func (x *Index) Load(indexFile, datadir string) error {
	text, err := os.ReadFile(indexFile)
	if err != nil {
		return fmt.Errorf("list the binary logs: %w", err)
	}
	x.Files = nil
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSuffix(line, "\n"); !filepath.IsAbs(line) {
			line = filepath.Join(datadir, line)
		}
		x.Files = append(x.Files, line)
	}
	if len(x.Files) == 0 {
		return fmt.Errorf("%s lists no binary log", indexFile)
	}
	return nil
}

// Find returns the last transaction with a seqno, up to the given one; zero if there is none.
func (x *Index) Find(ctx context.Context, seqno int64) (gtid.Position, error) {
	if x.file != x.Files[len(x.Files)-1] || x.last.Seqno > seqno {
		var err error
		after := sort.Search(len(x.Files), func(i int) bool {
			_, first, readErr := ReadFirst(ctx, x.Files[i:], x.Domain, x.Key)
			err = errors.Join(err, readErr)
			return first.Seqno == 0 || first.Seqno > seqno
		})
		if err != nil || after == 0 {
			return gtid.Position{}, err
		}
		if x.file != x.Files[after-1] || x.last.Seqno > seqno {
			x.file, x.offset, x.last = x.Files[after-1], 0, gtid.Position{}
		}
	}
	err := x.readUpTo(ctx, seqno)
	return x.last, err
}

func (x *Index) readUpTo(ctx context.Context, seqno int64) error {
	r, err := Open(x.file, x.Domain, x.Key)
	if err != nil {
		return err
	}
	defer r.Close()
	if x.offset > 0 {
		r.seek(x.offset)
	}
	for ctx.Err() == nil {
		switch t, err := r.Next(); {
		case errors.Is(err, io.EOF), t.Seqno > seqno:
			return nil
		case err != nil:
			return err
		case t.Seqno > 0:
			x.last, x.offset = t.Position(), t.end
		}
	}
	return context.Cause(ctx)
}

// FirstFileFrom returns the oldest of the newest files that all begin at a number or later; "" if there is none.
func (x *Index) FirstFileFrom(number uint64) (string, error) {
	found := ""
	for i, v := range slices.Backward(x.Files) {
		if start, err := x.Start(i); err != nil || start < number {
			return found, err
		}
		found = v
	}
	return found, nil
}

// Start returns the number after which a file claims to begin.
func (x *Index) Start(file int) (uint64, error) {
	r, err := Open(x.Files[file], x.Domain, x.Key)
	if err != nil {
		return 0, err
	}
	return r.From.Seqno, r.Close()
}
