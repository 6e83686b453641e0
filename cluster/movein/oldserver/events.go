package oldserver

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"holdfast/internal/base/sqltext"
)

// Kind says what an event asks of a follower.
type Kind int

// The kinds of events.
const (
	Format    Kind = iota + 1 // a file begins; its SQL prepares a session for the rows
	Rows                      // changes of one table
	Savepoint                 // SAVEPOINT or ROLLBACK TO
	Commit                    // also a place between two transactions
	Rollback
	Statement // a definition, or whatever else the log has as a text
	Idle      // the server has sent all of its log
)

// Event is a part of the binary log.
type Event struct {
	Kind  Kind
	End   Position // from where a follower can continue; not for Rows and Savepoint
	Time  time.Time
	SQL   string            // for Rows, it changes them without a trigger, exactly as a replica would
	Table sqltext.TableName // of Rows
	Session
}

// The format of the log (MariaDB's documentation, "Replication Protocol").
const (
	headerSize, typeField, sizeField, endField = 19, 4, 9, 13
	checksumSize                               = 4
	// Table maps and rows begin with the number of the table, and flags.
	tableField, flagsField, bodyField = headerSize, headerSize + 6, headerSize + 8
	endsStatement, skipsUniqueChecks  = 1, 4

	queryEvent, stopEvent, rotateEvent, intvarEvent, randEvent, userVarEvent, formatEvent, xidEvent = 2, 3, 4, 5, 13, 14, 15, 16
	beginLoadEvent, tableMapEvent, writeEvent, updateEvent, deleteEvent, incidentEvent, idleEvent   = 17, 19, 23, 24, 25, 26, 27
	annotateEvent, checkpointEvent, gtidEvent, gtidListEvent, encryptionEvent                       = 160, 161, 162, 163, 164
)

// decoder turns the events of one connection into those of a follower.
type decoder struct {
	position    Position
	offset      uint32 // after the last event
	nextFile    string
	isClosed    bool // the file has had its last event, which a crash omits
	hasChecksum bool
	tables      map[string][]byte // the table maps of the transaction, by the number of the table
}

func newDecoder(from Position) *decoder {
	return &decoder{position: from, nextFile: from.File, tables: map[string][]byte{}}
}

var errDamaged = errors.New("an event is damaged; dump and import again")

// decode returns the zero Event for what a follower does not need.
func (d *decoder) decode(raw []byte) (Event, error) {
	if len(raw) < headerSize || int(binary.LittleEndian.Uint32(raw[sizeField:])) != len(raw) {
		return Event{}, errDamaged
	}
	kind, end := raw[typeField], binary.LittleEndian.Uint32(raw[endField:])
	e := Event{Time: time.Unix(int64(binary.LittleEndian.Uint32(raw)), 0), End: d.position}
	e.End.Offset = end
	content, isIntact := raw[:len(raw)-checksumSize], hasChecksum(raw)
	switch {
	case kind == formatEvent:
		return d.beginFile(raw, e)
	case kind == idleEvent:
		return Event{Kind: Idle, End: d.position}, nil
	case kind == encryptionEvent: // the server sends the events decrypted
		return Event{}, nil
	case kind == rotateEvent && !isIntact, kind != rotateEvent && !d.hasChecksum: // a rotation can precede the format
		content = raw
	case !isIntact:
		return Event{}, errDamaged
	}
	if end == 0 && kind != rotateEvent { // since MariaDB 11.4, the events inside a transaction do not have their end
		e.End.Offset = d.offset + binary.LittleEndian.Uint32(raw[sizeField:])
	}
	d.offset = e.End.Offset
	var err error
	switch kind {
	case stopEvent: // the position stays before it, so that the next connection sees it, too
		d.isClosed = true
		return Event{}, nil
	case rotateEvent:
		d.isClosed = d.isClosed || end != 0 // the server also makes one up before each file
		d.nextFile = string(content[min(len(content), headerSize+8):])
		return Event{}, nil
	case gtidEvent, annotateEvent, intvarEvent, randEvent, userVarEvent: // the statement follows
		return Event{}, nil
	case tableMapEvent, writeEvent, updateEvent, deleteEvent:
		return d.decodeRows(raw, e)
	case xidEvent, checkpointEvent, gtidListEvent:
		e.Kind = Commit
	case queryEvent:
		if e, err = decodeQuery(content[headerSize:], e); err != nil || e.Kind == 0 || e.Kind == Savepoint {
			return e, err
		}
	case beginLoadEvent:
		return Event{}, errors.New("it has LOAD DATA as a statement; " + RowFormatRemedy)
	case incidentEvent:
		return Event{}, errors.New("the server reports that it has not logged some writes; remove the cause in its error log, and dump and import again")
	default:
		return Event{}, fmt.Errorf("it has an event of the type %d; set log_bin_compress=OFF, use no XA transactions, and dump and import again", kind)
	}
	clear(d.tables)
	d.position = e.End
	return e, nil
}

// hasChecksum reports whether an event ends with its checksum.
func hasChecksum(raw []byte) bool {
	end := len(raw) - checksumSize
	return crc32.ChecksumIEEE(raw[:end]) == binary.LittleEndian.Uint32(raw[end:])
}

// beginFile decodes the first event of a file. The server also sends it before the middle of a file.
func (d *decoder) beginFile(raw []byte, e Event) (Event, error) {
	created := uint32(e.Time.Unix()) //nolint:gosec // it was one
	if d.nextFile != d.position.File {
		// Galera goes on from the position in InnoDB, which after a crash can be before or after the end of the log.
		if d.position.Node != (Node{}) && !d.isClosed {
			return Event{}, fmt.Errorf("%s has crashed, so its log can lack writes, or have them twice; dump and import again",
				d.position.Node)
		}
		d.position = Position{File: d.nextFile, Offset: e.End.Offset, Node: d.position.Node}
	}
	d.offset, d.isClosed = d.position.Offset, false
	if d.position.Created != 0 && d.position.Created != created {
		return Event{}, errors.New("the file is not the one that the dump or the cluster has read; correct the login, or after RESET MASTER dump and import again")
	}
	d.position.Created, d.hasChecksum = created, raw[len(raw)-checksumSize-1] == 1
	return Event{Kind: Format, End: d.position, SQL: binlogStatement(raw)}, nil
}

// decodeRows makes a statement of each event with rows, so that no statement is much longer than a row.
func (d *decoder) decodeRows(raw []byte, e Event) (Event, error) {
	if len(raw) < bodyField {
		return Event{}, errDamaged
	}
	number := string(raw[tableField:flagsField])
	if raw[typeField] == tableMapEvent {
		d.tables[number] = raw
		return Event{}, nil
	}
	tableMap := d.tables[number]
	if tableMap == nil {
		return Event{}, errDamaged
	}
	names := cursor{rest: tableMap[bodyField:]}
	e.Table.Database = names.text()
	names.take(1)
	e.Table.Table = names.text()
	// Without unique checks, InnoDB loads an empty table in bulk, which Galera does not always replicate.
	raw[flagsField] = raw[flagsField]&^skipsUniqueChecks | endsStatement
	if end := len(raw) - checksumSize; d.hasChecksum {
		binary.LittleEndian.PutUint32(raw[end:], crc32.ChecksumIEEE(raw[:end]))
	}
	e.Kind, e.SQL = Rows, binlogStatement(slices.Concat(tableMap, raw))
	return e, names.err
}

// binlogStatement returns the statement with which a client applies events, as in the output of mariadb-binlog.
func binlogStatement(events []byte) string {
	return "BINLOG '" + base64.StdEncoding.EncodeToString(events) + "'"
}

// cursor reads the fields of an event. After its end, it returns zeros and has an error.
type cursor struct {
	rest []byte
	err  error
}

func (c *cursor) take(size int) []byte {
	if size > len(c.rest) {
		c.rest, c.err = nil, errDamaged
		return nil
	}
	field := c.rest[:size]
	c.rest = c.rest[size:]
	return field
}

// number reads a number of at most eight bytes.
func (c *cursor) number(size int) uint64 {
	return binary.LittleEndian.Uint64(append(bytes.Clone(c.take(size)), make([]byte, 8)...))
}

// length reads a number of at most three bytes.
func (c *cursor) length(size int) int { return int(c.number(size)) } //nolint:gosec // it is small

// text reads a text after one byte with its length.
func (c *cursor) text() string { return string(c.take(c.length(1))) }
