package binlog

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
)

// magic is how a binary log begins.
const magic = "\xfebin"

// textLimit is how much of an event is read into memory. A statement can have a gigabyte.
const textLimit = 16 << 20

// ErrUnreadable means that a file is encrypted with another key, or no binary log.
var ErrUnreadable = errors.New("cannot be read")

// isBetweenTransactions reports whether the event cannot belong to the transaction before it.
func (e Event) isBetweenTransactions() bool {
	return slices.Contains([]byte{GTIDEvent, RotateEvent, StopEvent, CheckpointEvent, FormatEvent}, e.Kind)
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
	cipher   *logCipher // nil before an EncryptionEvent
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
	case e.Kind == EncryptionEvent:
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
	var header [HeaderLength]byte
	if _, err := io.ReadFull(r.input, header[:]); err != nil {
		return Event{}, err
	}
	e := DecodeHeader(header[:])
	e.offset = r.offset
	length := int(e.Length) - HeaderLength
	if e.Kind == FormatEvent {
		r.checksum = 0
	}
	if length < r.checksum { // after a power failure, a file can end with zeros
		return e, io.ErrUnexpectedEOF
	}
	r.offset += int64(HeaderLength + length)
	length -= r.checksum
	var content []byte
	switch e.Kind {
	case FormatEvent, QueryEvent, compressedEvent, TableEvent, AnnotationEvent, GTIDEvent, GTIDListEvent, XIDEvent, EncryptionEvent:
		content = make([]byte, min(length, textLimit))
	}
	if _, err := io.ReadFull(r.input, content); err != nil {
		return e, err
	}
	if err := r.finish(crc32.Update(crc32.ChecksumIEEE(header[:]), crc32.IEEETable, content), length-len(content)); err != nil {
		return e, err
	}
	if e.Kind == FormatEvent && len(content) >= 56 {
		header[flagsOffset] &^= inUseFlag
		// After the versions comes the time of the server's start.
		e.raw, e.isFirst = append(header[:], content...), binary.LittleEndian.Uint32(content[52:]) != 0
		if HasChecksums(e.raw) {
			r.checksum = ChecksumLength
		}
	}
	_ = e.Decode(content) // the events after it can still be read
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
