package binlog

import (
	"bufio"
	"compress/zlib"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"holdfast/internal/backup/catalog"
)

// The types of the events that matter here, from log_event.h of MariaDB.
const (
	queryEvent      = 2 // a statement, also one that ends a transaction
	stopEvent       = 3
	rotateEvent     = 4
	formatEvent     = 15
	XIDEvent        = 16  // the end of a transaction
	tableEvent      = 19  // a table whose rows the next events change
	annotationEvent = 160 // the statement that changes the rows in the next events
	checkpointEvent = 161
	GTIDEvent       = 162 // the begin of a transaction
	gtidListEvent   = 163 // the last transaction of each domain before this file
	EncryptionEvent = 164 // the next events are encrypted
	compressedEvent = 165 // a queryEvent with a compressed text, if the server runs with log_bin_compress
)

// Event is an event of a binary log.
type Event struct {
	kind     byte
	Time     time.Time
	offset   int64          // of its begin in the file
	GTID     catalog.GTID   // of a gtidEvent
	list     []catalog.GTID // of a gtidListEvent
	database string         // the default database of a queryEvent, or the database of a tableEvent
	text     string         // of a statement
}

// String describes the begin of a transaction for a message.
func (e Event) String() string {
	if e.Time.IsZero() {
		return e.GTID.String()
	}
	return e.GTID.String() + " of " + catalog.FormatTime(e.Time)
}

// ReadEvents calls onEvent with each event of a binary log until onEvent returns false.
//
// The output of mariadb-binlog is not suitable for this: it has statements as they were written, and
// any user can write a statement with lines that look like events.
func ReadEvents(ctx context.Context, path string, onEvent func(Event) bool) error {
	file, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("read the binary logs: %w", err)
	}
	defer file.Close()
	mark := make([]byte, 4)
	r := eventReader{input: bufio.NewReaderSize(file, 1<<16), offset: int64(len(mark))}
	if _, err = io.ReadFull(r.input, mark); err == nil && string(mark) != "\xfebin" {
		return fmt.Errorf("%s is not a binary log", path)
	}
	for err == nil && ctx.Err() == nil {
		var e Event
		switch e, err = r.next(); {
		case err != nil:
		case e.kind == EncryptionEvent:
			return fmt.Errorf("%s is encrypted, so its transactions cannot be restored; remove encrypt_binlog from the configuration of the server, restart the server, and delete the encrypted files with PURGE BINARY LOGS", path)
		case !onEvent(e):
			return nil
		}
	}
	// The server may be writing an event, and a killed server may have left an incomplete one.
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("read the binary logs: %w", err)
	}
	return context.Cause(ctx)
}

// eventReader reads the events of a binary log.
type eventReader struct {
	input    *bufio.Reader
	offset   int64 // of the next event
	checksum int   // the length of the checksum at the end of each event
}

// next returns the next event. If there is no complete one, the error is io.EOF or
// io.ErrUnexpectedEOF.
func (r *eventReader) next() (Event, error) {
	var header [19]byte // time, type, server ID, length, offset of the next event, flags
	if _, err := io.ReadFull(r.input, header[:]); err != nil {
		return Event{}, err
	}
	seconds, server := binary.LittleEndian.Uint32(header[:]), binary.LittleEndian.Uint32(header[5:])
	length := int(binary.LittleEndian.Uint32(header[9:])) - len(header)
	if length < 0 { // after a power failure, a file can end with zeros
		return Event{}, io.ErrUnexpectedEOF
	}
	e := Event{kind: header[4], Time: time.Unix(int64(seconds), 0).UTC(), offset: r.offset}
	r.offset += int64(len(header) + length)
	switch e.kind {
	case formatEvent, queryEvent, compressedEvent, tableEvent, annotationEvent, GTIDEvent, gtidListEvent:
	default:
		_, err := r.input.Discard(length)
		return e, err
	}
	content := make([]byte, length)
	if _, err := io.ReadFull(r.input, content); err != nil {
		return e, err
	}
	if e.kind == formatEvent { // it ends with the type of the checksums (1: CRC32), and its own
		if length >= 5 && content[length-5] == 1 {
			r.checksum = 4
		}
		return e, nil
	}
	e.parse(content[:max(0, length-r.checksum)], server)
	return e, nil
}

// parse reads the content of an event that the server with this ID has written. Of a damaged event,
// it reads nothing or a part. It makes a compressedEvent a queryEvent.
func (e *Event) parse(content []byte, server uint32) {
	number := binary.LittleEndian
	switch {
	case e.kind == GTIDEvent && len(content) >= 12:
		e.GTID = catalog.GTID{Domain: number.Uint32(content[8:]), Server: server, Seqno: number.Uint64(content)}
	case e.kind == gtidListEvent && len(content) >= 4:
		for entry := content[4:]; len(entry) >= 16; entry = entry[16:] {
			e.list = append(e.list, catalog.GTID{Domain: number.Uint32(entry), Server: number.Uint32(entry[4:]), Seqno: number.Uint64(entry[8:])})
		}
	case e.kind == annotationEvent:
		e.text = string(content)
	case e.kind == tableEvent && len(content) >= 9:
		e.database = string(content[9:min(9+int(content[8]), len(content))])
	case (e.kind == queryEvent || e.kind == compressedEvent) && len(content) >= 13:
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
	original, _ := io.ReadAll(r)
	return string(original)
}
