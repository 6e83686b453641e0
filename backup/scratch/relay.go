package scratch

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// The format of a binary log.
const (
	logMagic = "\xfebin"
	// The header of an event, and the offsets of its fields.
	headerSize, typeField, serverField, sizeField = 19, 4, 5, 9

	queryEvent, stopEvent, rotateEvent, formatEvent, tableMapEvent  = 2, 3, 4, 15, 19
	checkpointEvent, gtidEvent, gtidListEvent, compressedQueryEvent = 161, 162, 163, 165
)

// relaySize is the size at which a relay log is ended. It bounds the space that a replay needs.
const relaySize = 32 << 20

// relay describes a relay log with some transactions of a binary log.
type relay struct {
	size   int64
	starts []start
	// next is the transaction that follows the relay log, if the replication thread must not apply it.
	next *eventStatement
}

// start has the offsets of a transaction.
type start struct{ inRelay, inLog int64 }

// logOffset returns the offset in the binary log of the first transaction that does not begin before an
// offset in the relay log.
func (r relay) logOffset(inRelay int64) int64 {
	for _, s := range r.starts {
		if s.inRelay >= inRelay {
			return s.inLog
		}
	}
	return r.starts[len(r.starts)-1].inLog
}

// logReader divides a binary log into relay logs.
type logReader struct {
	input   *bufio.Reader
	offset  int64
	format  []byte // the last format description event
	columns columnCounts
}

// newLogReader reads the beginning of a binary log.
func newLogReader(file io.Reader, columns columnCounts) (*logReader, error) {
	l := &logReader{input: bufio.NewReaderSize(file, 64<<10), offset: int64(len(logMagic)), columns: columns}
	begin, err := l.input.Peek(len(logMagic) + headerSize)
	if err != nil || string(begin[:len(logMagic)]) != logMagic || begin[len(logMagic)+typeField] != formatEvent {
		return nil, errors.Join(errors.New("the file is no binary log"), err)
	}
	_, err = l.input.Discard(len(logMagic))
	return l, err
}

// peek returns the type and the size of the next event, and records it in l.columns; io.EOF at the end of the log.
func (l *logReader) peek() (kind byte, size int64, err error) {
	header, err := l.input.Peek(headerSize)
	switch {
	case len(header) > 0 && errors.Is(err, io.EOF):
		return 0, 0, io.ErrUnexpectedEOF
	case err != nil:
		return 0, 0, err
	}
	if size = int64(binary.LittleEndian.Uint32(header[sizeField:])); size < headerSize {
		return 0, 0, fmt.Errorf("the event at byte %d is damaged", l.offset)
	}
	event, _ := l.input.Peek(int(min(size, int64(l.input.Size())))) // the caller gets an error when it reads the event
	l.columns.record(event, size)
	return event[typeField], size, nil
}

// read returns the next event, which has this size.
func (l *logReader) read(size int64) ([]byte, error) {
	event, err := io.ReadAll(io.LimitReader(l.input, size))
	if l.offset += size; err == nil && int64(len(event)) < size {
		err = io.ErrUnexpectedEOF
	}
	return event, err
}

// writeRelay writes the next transactions as a relay log. At the end of the binary log, the result has
// neither starts nor next. Events between transactions are left out, so that the position of the
// replication thread reaches the end of the relay log.
func (l *logReader) writeRelay(output io.Writer) (r relay, err error) {
	buffer := bufio.NewWriterSize(output, 64<<10) // it keeps the first error
	defer func() { err = errors.Join(err, buffer.Flush()) }()
	write := func(data []byte) {
		_, _ = buffer.Write(data)
		r.size += int64(len(data))
	}
	write([]byte(logMagic))
	for format := l.format; r.next == nil; { // format is nil once it is written
		kind, size, err := l.peek()
		if errors.Is(err, io.EOF) || kind == gtidEvent && r.size > relaySize {
			return r, nil
		}
		if err != nil {
			return r, err
		}
		switch offset := l.offset; kind {
		case formatEvent:
			l.format, err = l.read(size)
			format = l.format
		case stopEvent, rotateEvent, checkpointEvent, gtidListEvent:
			_, err = l.read(size)
		case gtidEvent:
			var gtid, query []byte
			if gtid, query, err = l.readBeginning(size); err != nil {
				return r, err
			}
			if r.next, err = parseEventStatement(l.format, query, offset); r.next == nil {
				write(format)
				format, r.starts = nil, append(r.starts, start{r.size, offset})
				write(gtid)
				write(query)
			}
		default:
			if _, err = io.CopyN(buffer, l.input, size); errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			l.offset, r.size = l.offset+size, r.size+size
		}
		if err != nil {
			return r, err
		}
	}
	return r, nil
}

// readBeginning reads a GTID event of this size. If the transaction is only one query, it reads that, too.
func (l *logReader) readBeginning(size int64) (gtid, query []byte, err error) {
	const flagsField, isStandalone = headerSize + 12, 1
	if gtid, err = l.read(size); err != nil || len(gtid) <= flagsField || gtid[flagsField]&isStandalone == 0 {
		return gtid, nil, err
	}
	// The caller gets an error of peek with the next event.
	if kind, size, _ := l.peek(); kind == queryEvent || kind == compressedQueryEvent {
		query, err = l.read(size)
	}
	return gtid, query, err
}
