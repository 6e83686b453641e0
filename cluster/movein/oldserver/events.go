package oldserver

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/binlog"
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
	binlog.Session
}

// Table maps and rows begin with the number of the table, and flags (MariaDB's documentation, "Replication Protocol").
const (
	tableField, flagsField, bodyField = binlog.HeaderLength, binlog.HeaderLength + 6, binlog.HeaderLength + 8
	endsStatement, skipsUniqueChecks  = 1, 4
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

var errDamaged = fmt.Errorf("%w; dump and import again", binlog.ErrDamaged)

// decode returns the zero Event for what a follower does not need.
func (d *decoder) decode(raw []byte) (Event, error) {
	if len(raw) < binlog.HeaderLength {
		return Event{}, errDamaged
	}
	logged := binlog.DecodeHeader(raw)
	if int(logged.Length) != len(raw) {
		return Event{}, errDamaged
	}
	kind, end := logged.Kind, logged.End
	e := Event{Time: logged.Time.Local(), End: d.position}
	e.End.Offset = end
	content, isIntact := raw[:len(raw)-binlog.ChecksumLength], binlog.IsIntact(raw)
	switch {
	case kind == binlog.FormatEvent:
		return d.beginFile(raw, e)
	case kind == binlog.HeartbeatEvent:
		return Event{Kind: Idle, End: d.position}, nil
	case kind == binlog.EncryptionEvent: // the server sends the events decrypted
		return Event{}, nil
	case kind == binlog.RotateEvent && !isIntact, kind != binlog.RotateEvent && !d.hasChecksum: // a rotation can precede the format
		content = raw
	case !isIntact:
		return Event{}, errDamaged
	}
	if end == 0 && kind != binlog.RotateEvent { // since MariaDB 11.4, the events inside a transaction do not have their end
		e.End.Offset = d.offset + logged.Length
	}
	d.offset = e.End.Offset
	content = content[min(len(content), binlog.HeaderLength):]
	var err error
	switch kind {
	case binlog.StopEvent: // the position stays before it, so that the next connection sees it, too
		d.isClosed = true
		return Event{}, nil
	case binlog.RotateEvent:
		d.isClosed = d.isClosed || end != 0 // the server also makes one up before each file
		err = logged.Decode(content)
		d.nextFile = logged.Text
		return Event{}, err
	case binlog.GTIDEvent, binlog.AnnotationEvent, binlog.IntvarEvent, binlog.RandEvent, binlog.UserVarEvent: // the statement follows
		return Event{}, nil
	case binlog.TableEvent, binlog.WriteEvent, binlog.UpdateEvent, binlog.DeleteEvent:
		return d.decodeRows(kind, raw, e)
	case binlog.XIDEvent, binlog.CheckpointEvent, binlog.GTIDListEvent:
		e.Kind = Commit
	case binlog.QueryEvent:
		if e, err = decodeQuery(logged, content, e); err != nil || e.Kind == 0 || e.Kind == Savepoint {
			return e, err
		}
	case binlog.BeginLoadEvent:
		return Event{}, errors.New("it has LOAD DATA as a statement; " + RowFormatRemedy)
	case binlog.IncidentEvent:
		return Event{}, errors.New("the server reports that it has not logged some writes; remove the cause in its error log, and dump and import again")
	default:
		return Event{}, fmt.Errorf("it has an event of the type %d; set log_bin_compress=OFF, use no XA transactions, and dump and import again", kind)
	}
	clear(d.tables)
	d.position = e.End
	return e, nil
}

// decodeQuery decodes an event with the text of a statement.
func decodeQuery(logged binlog.Event, content []byte, e Event) (Event, error) {
	damage := logged.Decode(content)
	session, err := logged.Session()
	e.Kind, e.SQL, e.Session, e.Time = Statement, logged.Text, session, e.Time.Add(session.Fraction)
	switch {
	case damage != nil, errors.Is(err, binlog.ErrDamaged):
		return Event{}, errDamaged
	case err != nil:
		return Event{}, fmt.Errorf("%w; move with a pause", err)
	case e.SQL == "BEGIN":
		return Event{}, nil
	case e.SQL == "COMMIT", e.IsIdlePhase:
		e.Kind = Commit
	case e.SQL == "ROLLBACK":
		e.Kind = Rollback
	case strings.HasPrefix(e.SQL, "SAVEPOINT "), strings.HasPrefix(e.SQL, "ROLLBACK TO "):
		e.Kind = Savepoint
		if strings.HasSuffix(e.SQL, `"`) && strings.Contains(e.SQLMode, "ANSI_QUOTES") {
			e.SQL = strings.NewReplacer(`"`, "`", "`", "``").Replace(e.SQL)
		}
	}
	return e, nil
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
	d.position.Created, d.hasChecksum = created, binlog.HasChecksums(raw)
	return Event{Kind: Format, End: d.position, SQL: binlogStatement(raw)}, nil
}

// decodeRows makes a statement of each event with rows, so that no statement is much longer than a row.
func (d *decoder) decodeRows(kind byte, raw []byte, e Event) (Event, error) {
	if len(raw) < bodyField {
		return Event{}, errDamaged
	}
	number := string(raw[tableField:flagsField])
	if kind == binlog.TableEvent {
		d.tables[number] = raw
		return Event{}, nil
	}
	tableMap := d.tables[number]
	if tableMap == nil {
		return Event{}, errDamaged
	}
	names := binlog.DecodeHeader(tableMap)
	if names.Decode(tableMap[binlog.HeaderLength:]) != nil {
		return Event{}, errDamaged
	}
	e.Table = sqltext.TableName{Database: names.Database, Table: names.Table}
	// Without unique checks, InnoDB loads an empty table in bulk, which Galera does not always replicate.
	raw[flagsField] = raw[flagsField]&^skipsUniqueChecks | endsStatement
	if end := len(raw) - binlog.ChecksumLength; d.hasChecksum {
		binary.LittleEndian.PutUint32(raw[end:], crc32.ChecksumIEEE(raw[:end]))
	}
	e.Kind, e.SQL = Rows, binlogStatement(slices.Concat(tableMap, raw))
	return e, nil
}

// binlogStatement returns the statement with which a client applies events, as in the output of mariadb-binlog.
func binlogStatement(events []byte) string {
	return "BINLOG '" + base64.StdEncoding.EncodeToString(events) + "'"
}
