package binlog

import (
	"compress/zlib"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"strings"
	"time"

	"holdfast/internal/rules/gtid"
)

// The types of the events that matter here, from log_event.h of MariaDB.
const (
	QueryEvent      = 2 // a statement, also one that ends a transaction
	StopEvent       = 3
	RotateEvent     = 4
	FormatEvent     = 15
	XIDEvent        = 16 // the end of a transaction
	BeginLoadEvent  = 17
	TableEvent      = 19 // a table whose rows the next events change
	IncidentEvent   = 26
	HeartbeatEvent  = 27
	AnnotationEvent = 160 // the statement that changes the rows in the next events
	CheckpointEvent = 161
	GTIDEvent       = 162 // the begin of a transaction
	GTIDListEvent   = 163 // the last transaction of each domain before this file
	EncryptionEvent = 164 // the next events are encrypted
	compressedEvent = 165 // a QueryEvent with a compressed text, if the server runs with log_bin_compress

	// Values for the next statement.
	IntvarEvent  = 5
	RandEvent    = 13
	UserVarEvent = 14
	// Rows.
	WriteEvent  = 23
	UpdateEvent = 24
	DeleteEvent = 25
)

// An event has a header, a content, and perhaps a checksum. The header has its time, its type, the ID of the server, its length,
// the offset of the next event, and flags.
const (
	HeaderLength              = 19
	ChecksumLength            = 4
	lengthOffset, flagsOffset = 9, 17
	inUseFlag                 = 1 // of a FormatEvent: the server has not closed the file
)

// ErrDamaged means that an event is shorter than its fields.
var ErrDamaged = errors.New("an event is damaged")

// Event is an event of a binary log.
type Event struct {
	Kind   byte
	Time   time.Time
	server uint32
	Length uint32 // with the header and the checksum
	End    uint32 // the offset of the next event; it can be 0
	offset int64  // of its begin in the file

	GTID         gtid.GTID     // of a GTIDEvent
	isStandalone bool          // of a GTIDEvent: one statement follows, and no commit
	list         []gtid.GTID   // of a GTIDListEvent
	xid          int64         // of an XIDEvent
	raw          []byte        // of a FormatEvent: all its bytes; of an EncryptionEvent: the nonce; of a QueryEvent: its variables
	isFirst      bool          // of a FormatEvent: the server had just started
	Database     string        // the default database of a QueryEvent, or the database of a TableEvent
	Table        string        // of a TableEvent
	Text         string        // of a statement; of a RotateEvent: the next file
	duration     time.Duration // of a QueryEvent, whose time is that of its begin
	errorCode    int           // of a QueryEvent
}

// DecodeHeader returns an event without its content. raw has at least HeaderLength bytes.
func DecodeHeader(raw []byte) Event {
	number := binary.LittleEndian.Uint32
	return Event{
		Time: time.Unix(int64(number(raw)), 0).UTC(), Kind: raw[4], server: number(raw[5:]),
		Length: number(raw[lengthOffset:]), End: number(raw[lengthOffset+4:]),
	}
}

// HasChecksums reports whether the events after a FormatEvent have checksums. It ends with their type (1: CRC32), and its own.
func HasChecksums(format []byte) bool { return format[len(format)-ChecksumLength-1] == 1 }

// IsIntact reports whether an event ends with its checksum.
func IsIntact(raw []byte) bool {
	end := len(raw) - ChecksumLength
	return crc32.ChecksumIEEE(raw[:end]) == binary.LittleEndian.Uint32(raw[end:])
}

// Decode reads what an event has between its header and its checksum. Of a damaged event, it reads nothing or a part.
// An event with a compressed text becomes a QueryEvent.
func (e *Event) Decode(content []byte) error {
	number, c := binary.LittleEndian, cursor{rest: content}
	switch {
	case e.Kind == GTIDEvent && len(content) >= 13:
		e.isStandalone = content[12]&1 != 0
		e.GTID = gtid.GTID{Domain: number.Uint32(content[8:]), Server: e.server, Seqno: number.Uint64(content)}
	case e.Kind == GTIDListEvent && len(content) >= 4:
		for entry := content[4:]; len(entry) >= 16; entry = entry[16:] {
			e.list = append(e.list, gtid.GTID{Domain: number.Uint32(entry), Server: number.Uint32(entry[4:]), Seqno: number.Uint64(entry[8:])})
		}
	case e.Kind == XIDEvent && len(content) >= 8:
		e.xid = int64(number.Uint64(content))
	case e.Kind == EncryptionEvent && len(content) >= 5+nonceLength: // after the scheme, and the version of the key
		e.raw = content[5 : 5+nonceLength]
	case e.Kind == AnnotationEvent:
		e.Text = string(content)
	case e.Kind == RotateEvent && len(content) >= 8: // after an offset
		e.Text = string(content[8:])
	case e.Kind == TableEvent:
		c.next(8) // the number of the table, and flags
		e.Database = c.text()
		c.next(1)
		e.Table = c.text()
	case e.Kind == QueryEvent, e.Kind == compressedEvent:
		c.next(4) // the thread
		e.duration = time.Duration(int32(c.number(4))) * time.Second
		databaseLength := c.length(1)
		e.errorCode = c.length(2)
		e.raw = c.next(c.length(2))
		e.Database = string(c.next(databaseLength))
		c.next(1)
		if e.Text = string(c.rest); e.Kind == compressedEvent {
			e.Kind, e.Text = QueryEvent, decompress(e.Text)
		}
	}
	return c.err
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

// cursor reads the fields of an event. After its end, it returns zeros and has an error.
type cursor struct {
	rest []byte
	err  error
}

func (c *cursor) next(size int) []byte {
	if size > len(c.rest) {
		size, c.err = len(c.rest), ErrDamaged
	}
	field := c.rest[:size]
	c.rest = c.rest[size:]
	return field
}

// number reads a number of at most eight bytes.
func (c *cursor) number(size int) uint64 {
	var field [8]byte
	copy(field[:], c.next(size))
	return binary.LittleEndian.Uint64(field[:])
}

// length reads a number of at most three bytes.
func (c *cursor) length(size int) int { return int(c.number(size)) }

// text reads a text after one byte with its length.
func (c *cursor) text() string { return string(c.next(c.length(1))) }
