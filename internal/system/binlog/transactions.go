package binlog

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"holdfast/internal/rules/gtid"
)

// Transaction is a complete transaction in a binary log.
type Transaction struct {
	GTID gtid.GTID
	Time time.Time
	// Seqno is Galera's position of the transaction, which the server writes into the event that commits it.
	// It is 0 if there is no such event, as for DDL.
	Seqno int64
	// IsDDL is true for a single statement that needs no commit.
	IsDDL      bool
	digest     uint32 // of the text of DDL
	start, end int64  // offsets in the file
}

// String describes the transaction for a message.
func (t Transaction) String() string {
	if t.Time.IsZero() {
		return t.GTID.String()
	}
	return t.GTID.String() + " of " + t.Time.Local().Format(time.DateTime+" MST")
}

// Position returns the number and the seqno of the transaction.
func (t Transaction) Position() gtid.Position {
	return gtid.Position{Number: t.GTID.Seqno, Seqno: t.Seqno}
}

// IsSame reports whether two transactions, of any logs, have the same seqno, or are the same DDL statement at the same time.
func (t Transaction) IsSame(other Transaction) bool {
	return t.Seqno > 0 && t.Seqno == other.Seqno || t.IsDDL && other.IsDDL && t.digest == other.digest && t.Time.Equal(other.Time)
}

// Reader reads the transactions of one GTID domain from a binary log.
type Reader struct {
	// From is the last transaction that the server had logged before it began the file. Its number is 0
	// if there was none.
	From gtid.GTID
	// Created is when the server began the file, and IsFirst is true if it had just started.
	Created time.Time
	IsFirst bool

	file    *os.File
	events  *eventReader
	domain  uint32
	last    map[uint32]gtid.GTID // that was read, by domain
	format  []byte               // the event that describes how to read all others
	pending Event                // the first event that belongs to no transaction before it
	err     error                // why there is no pending event
}

// Open opens a binary log, and reads its header.
func Open(path string, domain uint32, keys ...[]byte) (*Reader, error) {
	file, events, err := openEvents(path, keys)
	if err != nil {
		return nil, err
	}
	r := &Reader{file: file, events: events, domain: domain, last: map[uint32]gtid.GTID{}}
	for r.advance(); r.err == nil && r.pending.Kind != GTIDEvent; r.advance() {
		if r.pending.Kind == FormatEvent {
			r.format, r.Created, r.IsFirst = r.pending.raw, r.pending.Time, r.pending.isFirst
		}
		for _, g := range r.pending.list { // the last one of each domain is the newest
			if r.last[g.Domain] = g; g.Domain == domain {
				r.From = g
			}
		}
	}
	if r.err != nil && !errors.Is(r.err, io.EOF) {
		return nil, errors.Join(r.err, file.Close())
	}
	return r, nil
}

// Close closes the file.
func (r *Reader) Close() error { return r.file.Close() }

// advance reads the next event.
func (r *Reader) advance() { r.pending, r.err = r.events.next() }

// seek goes on at the end of a transaction.
func (r *Reader) seek(offset int64) {
	r.events.seek(offset)
	r.advance()
}

// Place is a position in the binary logs of a server, at which a replica can begin.
type Place struct {
	File   string
	Offset int64
	GTIDs  string // the last one of each domain
}

// PlaceAfter returns the place after the transaction that the reader has returned last.
func (r *Reader) PlaceAfter(t Transaction) Place {
	var list []string
	for _, domain := range slices.Sorted(maps.Keys(r.last)) {
		list = append(list, r.last[domain].String())
	}
	return Place{File: r.events.name, Offset: t.end, GTIDs: strings.Join(list, ",")}
}

// Next returns the next transaction, or io.EOF. It ignores an incomplete transaction, which a server that
// still writes, or was killed, leaves at the end of the file.
func (r *Reader) Next() (Transaction, error) {
	for r.err == nil {
		first := r.pending
		t := Transaction{GTID: first.GTID, Time: first.Time, IsDDL: first.isStandalone, start: first.offset}
		isComplete := false
		for r.advance(); r.err == nil && !r.pending.isBetweenTransactions(); r.advance() {
			e := r.pending
			if t.end = r.events.offset; e.Kind == XIDEvent {
				t.Seqno = e.xid
			}
			if t.IsDDL && e.Kind == QueryEvent {
				t.digest = crc32.ChecksumIEEE([]byte(e.Text))
			}
			isComplete = isComplete || e.Kind == XIDEvent || e.Kind == QueryEvent && (t.IsDDL || e.Text == "COMMIT" || e.Text == "ROLLBACK")
		}
		if first.Kind == GTIDEvent {
			r.last[t.GTID.Domain] = t.GTID
		}
		if first.Kind == GTIDEvent && t.GTID.Domain == r.domain && t.end > 0 && (isComplete || r.err == nil) {
			return t, nil
		}
	}
	return Transaction{}, r.err
}

// Describe returns the statements of a transaction that the reader has returned; see DescribeTransaction.
func (r *Reader) Describe(ctx context.Context, t Transaction) (string, error) {
	_, text, err := DescribeTransaction(ctx, r.file.Name(), t.start, r.events.keys...)
	return text, err
}

// ReadTransactions calls found with each transaction of a domain in a file, until found returns false.
func ReadTransactions(ctx context.Context, path string, domain uint32, found func(Transaction) bool, keys ...[]byte) error {
	r, err := Open(path, domain, keys...)
	if err != nil {
		return err
	}
	defer r.Close()
	for ctx.Err() == nil {
		switch t, err := r.Next(); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case !found(t):
			return nil
		}
	}
	return context.Cause(ctx)
}

// ReadFirst returns the first transaction in files, and the first one that has a seqno; zero if there is none.
func ReadFirst(ctx context.Context, files []string, domain uint32, keys ...[]byte) (first Transaction, withSeqno gtid.Position, err error) {
	for i := 0; i < len(files) && withSeqno.Seqno == 0 && err == nil; i++ {
		err = ReadTransactions(ctx, files[i], domain, func(t Transaction) bool {
			if first.GTID.IsZero() {
				first = t
			}
			if t.Seqno > 0 {
				withSeqno = t.Position()
			}
			return t.Seqno == 0
		}, keys...)
	}
	return first, withSeqno, err
}

// ReadLast returns the last transaction in files up to a number, and the last one that has a seqno; zero if there is none.
func ReadLast(ctx context.Context, files []string, domain uint32, upTo uint64, keys ...[]byte) (
	last Transaction, withSeqno gtid.Position, err error,
) {
	for i := len(files) - 1; i >= 0 && withSeqno.Seqno == 0 && err == nil; i-- {
		err = ReadTransactions(ctx, files[i], domain, func(t Transaction) bool {
			if t.GTID.Seqno > upTo {
				return false
			}
			if t.GTID.Seqno > last.GTID.Seqno {
				last = t
			}
			if t.Seqno > 0 && t.GTID.Seqno > withSeqno.Number {
				withSeqno = t.Position()
			}
			return true
		}, keys...)
	}
	return last, withSeqno, err
}

// Writer writes an unencrypted binary log with transactions from other ones.
type Writer struct {
	output *bufio.Writer
	format []byte // the last one that was written
	size   int64
}

// NewWriter begins a binary log. The caller must call Flush.
func NewWriter(output io.Writer) *Writer {
	w := &Writer{output: bufio.NewWriterSize(output, 1<<16), size: int64(len(magic))}
	_, _ = w.output.WriteString(magic) // Flush returns the error
	return w
}

// Copy appends a transaction that a reader has returned.
func (w *Writer) Copy(r *Reader, t Transaction) error {
	if string(w.format) != string(r.format) {
		w.format = r.format
		_, _ = w.output.Write(r.format) // the next write returns the error
		w.size += int64(len(r.format))
	}
	n, err := io.CopyN(w.output, r.events.plain(t.start, t.end), t.end-t.start)
	if w.size += n; err != nil {
		return fmt.Errorf("copy the transaction %s: %w", t.GTID, err)
	}
	return nil
}

// Size returns the length of the log.
func (w *Writer) Size() int64 { return w.size }

// Flush writes all buffered data.
func (w *Writer) Flush() error { return w.output.Flush() }
