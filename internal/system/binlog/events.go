package binlog

import (
	"bufio"
	"cmp"
	"compress/zlib"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"holdfast/internal/rules/gtid"
)

// The types of the events that matter here, from log_event.h of MariaDB.
const (
	queryEvent      = 2 // a statement, also one that ends a transaction
	stopEvent       = 3
	rotateEvent     = 4
	formatEvent     = 15
	xidEvent        = 16  // the end of a transaction
	tableEvent      = 19  // a table whose rows the next events change
	annotationEvent = 160 // the statement that changes the rows in the next events
	checkpointEvent = 161
	gtidEvent       = 162 // the begin of a transaction
	gtidListEvent   = 163 // the last transaction of each domain before this file
	encryptionEvent = 164 // the next events are encrypted
	compressedEvent = 165 // a queryEvent with a compressed text, if the server runs with log_bin_compress
)

// magic is how a binary log begins.
const magic = "\xfebin"

// The header of an event has its time, its type, the ID of the server, its length, the offset of the next
// event, and flags.
const (
	headerLength = 19
	flagsOffset  = 17
	inUseFlag    = 1 // of a formatEvent: the server has not closed the file
)

// textLimit is how much of an event is read into memory. A statement can have a gigabyte.
const textLimit = 16 << 20

// ErrUnreadable means that a file is encrypted with another key, or no binary log.
var ErrUnreadable = errors.New("cannot be read")

// Event is an event of a binary log.
type Event struct {
	kind   byte
	Time   time.Time
	offset int64 // of its begin in the file

	GTID         gtid.GTID     // of a gtidEvent
	isStandalone bool          // of a gtidEvent: one statement follows, and no commit
	list         []gtid.GTID   // of a gtidListEvent
	xid          int64         // of an xidEvent
	raw          []byte        // of a formatEvent: all its bytes; of an encryptionEvent: the nonce
	isFirst      bool          // of a formatEvent: the server had just started
	database     string        // the default database of a queryEvent, or the database of a tableEvent
	table        string        // of a tableEvent
	text         string        // of a statement
	duration     time.Duration // of a queryEvent, whose time is that of its begin
}

// isBetweenTransactions reports whether the event cannot belong to the transaction before it.
func (e Event) isBetweenTransactions() bool {
	return slices.Contains([]byte{gtidEvent, rotateEvent, stopEvent, checkpointEvent, formatEvent}, e.kind)
}

// ReadEvents calls onEvent with each event of a binary log until onEvent returns false. As in all functions of this
// package, keys are those with which the server may have encrypted the file.
//
// The output of mariadb-binlog is not suitable for this: it has statements as they were written, and
// any user can write a statement with lines that look like events.
func ReadEvents(ctx context.Context, path string, onEvent func(Event) bool, keys ...[]byte) error {
	file, events, err := openEvents(path, keys)
	if err != nil {
		return err
	}
	defer file.Close()
	for ctx.Err() == nil {
		switch e, err := events.next(); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case !onEvent(e):
			return nil
		}
	}
	return context.Cause(ctx)
}

// eventReader reads the events of a binary log.
type eventReader struct {
	name     string
	file     *os.File
	keys     [][]byte
	cipher   *logCipher // nil before an encryptionEvent
	input    *bufio.Reader
	offset   int64 // of the next event
	checksum int   // the length of the checksum at the end of each event
}

// openEvents opens a binary log. The caller must close the file.
func openEvents(path string, keys [][]byte) (*os.File, *eventReader, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, nil, fmt.Errorf("read the binary logs: %w", err)
	}
	r := &eventReader{name: filepath.Base(path), file: file, keys: keys, input: bufio.NewReaderSize(file, 1<<16), offset: int64(len(magic))}
	begin := make([]byte, len(magic))
	if _, err := io.ReadFull(r.input, begin); err == nil && string(begin) != magic { // next returns the error again
		return nil, nil, errors.Join(fmt.Errorf("%s %w, because it is not a binary log", r.name, ErrUnreadable), file.Close())
	}
	return file, r, nil
}

// next returns the next event, or io.EOF. The file ends at an incomplete or damaged event, because a
// server that still writes, or has lost its power, leaves such an event. Whether transactions are lost there
// follows from the header of the next file.
func (r *eventReader) next() (Event, error) {
	e, err := r.read()
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return Event{}, io.EOF
	case err != nil:
		return Event{}, fmt.Errorf("read the binary logs: %w", err)
	case e.kind == encryptionEvent:
		return r.nextEncrypted(e.raw)
	}
	return e, nil
}

// nextEncrypted returns the first encrypted event, and decrypts all later ones.
func (r *eventReader) nextEncrypted(nonce []byte) (Event, error) {
	first, err := readWhole(r.input)
	if len(nonce) == nonceLength && (errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)) { // the server is still writing it
		return Event{}, io.EOF
	}
	if err == nil && len(nonce) == nonceLength {
		r.cipher = findCipher(r.keys, nonce, first, r.offset)
	}
	if r.cipher == nil {
		return Event{}, fmt.Errorf("%s %w, because the server wrote it with encrypt_binlog, and its key is missing", r.name, ErrUnreadable)
	}
	r.seek(r.offset)
	return r.next()
}

// read reads the next event, and verifies its checksum.
func (r *eventReader) read() (Event, error) {
	var header [headerLength]byte
	if _, err := io.ReadFull(r.input, header[:]); err != nil {
		return Event{}, err
	}
	number := binary.LittleEndian
	e := Event{kind: header[4], Time: time.Unix(int64(number.Uint32(header[:])), 0).UTC(), offset: r.offset}
	length := int(number.Uint32(header[9:])) - headerLength
	if e.kind == formatEvent {
		r.checksum = 0
	}
	if length < r.checksum { // after a power failure, a file can end with zeros
		return e, io.ErrUnexpectedEOF
	}
	r.offset += int64(headerLength + length)
	length -= r.checksum
	var content []byte
	switch e.kind {
	case formatEvent, queryEvent, compressedEvent, tableEvent, annotationEvent, gtidEvent, gtidListEvent, xidEvent, encryptionEvent:
		content = make([]byte, min(length, textLimit))
	}
	if _, err := io.ReadFull(r.input, content); err != nil {
		return e, err
	}
	if err := r.finish(crc32.Update(crc32.ChecksumIEEE(header[:]), crc32.IEEETable, content), length-len(content)); err != nil {
		return e, err
	}
	if e.kind == formatEvent && len(content) >= 56 {
		header[flagsOffset] &^= inUseFlag
		// After the versions comes the time of the server's start. The event ends with the type of the checksums
		// (1: CRC32), and its own.
		e.raw, e.isFirst = append(header[:], content...), number.Uint32(content[52:]) != 0
		if content[len(content)-5] == 1 {
			r.checksum = 4
		}
	}
	e.parse(content, number.Uint32(header[5:]))
	return e, nil
}

// finish skips the rest of an event, and compares its checksum. sum is that of the bytes before.
func (r *eventReader) finish(sum uint32, rest int) error {
	for rest > 0 {
		some, err := r.input.Peek(min(rest, r.input.Size()))
		if err != nil {
			return err
		}
		sum, rest = crc32.Update(sum, crc32.IEEETable, some), rest-len(some)
		_, _ = r.input.Discard(len(some)) // they are in the buffer
	}
	stored, err := r.input.Peek(r.checksum)
	if err != nil || r.checksum > 0 && binary.LittleEndian.Uint32(stored) != sum {
		return cmp.Or(err, io.ErrUnexpectedEOF)
	}
	_, err = r.input.Discard(r.checksum)
	return err
}

// parse reads the content of an event that the server with this ID has written. Of a damaged event,
// it reads nothing or a part. It makes a compressedEvent a queryEvent.
func (e *Event) parse(content []byte, server uint32) {
	number := binary.LittleEndian
	switch {
	case e.kind == gtidEvent && len(content) >= 13:
		e.isStandalone = content[12]&1 != 0
		e.GTID = gtid.GTID{Domain: number.Uint32(content[8:]), Server: server, Seqno: number.Uint64(content)}
	case e.kind == gtidListEvent && len(content) >= 4:
		for entry := content[4:]; len(entry) >= 16; entry = entry[16:] {
			e.list = append(e.list, gtid.GTID{Domain: number.Uint32(entry), Server: number.Uint32(entry[4:]), Seqno: number.Uint64(entry[8:])})
		}
	case e.kind == xidEvent && len(content) >= 8:
		e.xid = int64(number.Uint64(content))
	case e.kind == encryptionEvent && len(content) >= 5+nonceLength: // after the scheme, and the version of the key
		e.raw = content[5 : 5+nonceLength]
	case e.kind == annotationEvent:
		e.text = string(content)
	case e.kind == tableEvent && len(content) >= 9:
		end := min(9+int(content[8]), len(content))
		e.database = string(content[9:end])
		e.table, _, _ = strings.Cut(string(content[min(end+2, len(content)):]), "\x00") // after a zero, and its length
	case (e.kind == queryEvent || e.kind == compressedEvent) && len(content) >= 13:
		e.duration = time.Duration(int32(number.Uint32(content[4:]))) * time.Second
		variables := int(number.Uint16(content[11:]))
		rest := string(content[min(13+variables, len(content)):])
		end := min(int(content[8]), len(rest))
		e.database, e.text = rest[:end], strings.TrimPrefix(rest[end:], "\x00")
		if e.kind == compressedEvent {
			e.kind, e.text = queryEvent, decompress(e.text)
		}
	}
}

// decompress returns the text of a compressedEvent. Before the compressed text is its original length,
// and before that a byte whose last three bits are the size of this length.
func decompress(text string) string {
	if text == "" {
		return ""
	}
	r, err := zlib.NewReader(strings.NewReader(text[min(1+int(text[0]&7), len(text)):]))
	if err != nil {
		return ""
	}
	original, _ := io.ReadAll(io.LimitReader(r, textLimit))
	return string(original)
}
