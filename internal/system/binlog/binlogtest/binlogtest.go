// Package binlogtest writes binary logs for tests.
package binlogtest

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The types of events, from log_event.h of MariaDB.
const (
	Query      = 2
	format     = 15
	XID        = 16
	Table      = 19
	Rows       = 23
	Annotation = 160
	gtid       = 162
	gtidList   = 163
	encryption = 164
	Compressed = 165
)

// Time returns the time of the transaction with this number. A file has that of the transaction before it.
func Time(number uint64) time.Time { return time.Date(2026, 12, 20, 12, 0, int(number), 0, time.UTC) }

// Log is a binary log of the server 1, with checksums. The cluster has the GTID domain 1.
type Log struct {
	data []byte
	now  time.Time
}

// Parse returns a log from words:
//
//	^4         the file follows the transaction 4; with ^^4, the server has just started
//	^4@20      the same, but the file begins at the time of the transaction 20
//	5          the transaction 1-1-5, which changes rows, and has the seqno 105
//	5:207      the same with another seqno
//	5d, 5s     DDL, and a change of a sequence, which have no seqno
//	5!, 5x     a transaction without its end, and one whose last event is damaged
//	local      a transaction of another domain
//	encrypted  the begin of encrypted events
func Parse(words string) *Log {
	l := &Log{data: []byte("\xfebin")}
	var from, at uint64
	if strings.HasPrefix(words, "^") {
		_, _ = fmt.Sscanf(strings.TrimLeft(words, "^"), "%d@%d", &from, &at) // the second number is optional
	}
	l.now = Time(max(from, at))
	started := uint64(0)
	if strings.HasPrefix(words, "^^") {
		started = uint64(l.now.Unix())
	}
	l.Add(format, Number(4, 52)+Number(started, 4)+"\x13\x01")
	if from > 0 {
		l.Add(gtidList, Number(2, 4)+Number(2, 4)+Number(1, 4)+Number(999, 8)+Number(1, 4)+Number(1, 4)+Number(from, 8))
	}
	for word := range strings.FieldsSeq(words) {
		l.addWord(word)
	}
	return l
}

// addWord appends the events of a word of Parse.
func (l *Log) addWord(word string) {
	var number, seqno uint64
	if n, _ := fmt.Sscanf(word, "%d:%d", &number, &seqno); n < 2 {
		seqno = number + 100
	}
	switch {
	case word[0] == '^':
	case word == "encrypted":
		l.Add(encryption, "")
	case word == "local":
		l.Add(gtid, Number(1000, 8)+Number(2, 4)+Number(0, 7)).Add(XID, Number(1, 8))
	case strings.HasSuffix(word, "d"):
		l.Begin(number, true).Statement("TRUNCATE t")
	case strings.HasSuffix(word, "s"):
		l.Begin(number, false).Add(Rows, "row").Statement("COMMIT")
	case strings.HasSuffix(word, "!"):
		l.Begin(number, false).Add(Rows, "row").Statement("SAVEPOINT a")
	default:
		if l.Begin(number, false).Add(Rows, "row").Add(XID, Number(seqno, 8)); strings.HasSuffix(word, "x") {
			l.data[len(l.data)-5]++
		}
	}
}

// Add appends an event.
func (l *Log) Add(kind byte, content string) *Log {
	event := Number(uint64(l.now.Unix()), 4) + string([]byte{kind}) + Number(1, 4) + Number(uint64(19+len(content)+4), 4) + Number(0, 6) + content
	l.data = binary.LittleEndian.AppendUint32(append(l.data, event...), crc32.ChecksumIEEE([]byte(event)))
	return l
}

// Begin appends the first event of the transaction with this number.
func (l *Log) Begin(number uint64, isDDL bool) *Log { return l.BeginAt(Time(number), number, isDDL) }

// BeginAt is Begin with the time of the transaction.
func (l *Log) BeginAt(at time.Time, number uint64, isDDL bool) *Log {
	flags := uint64(0)
	if l.now = at; isDDL {
		flags = 1
	}
	return l.Add(gtid, Number(number, 8)+Number(1, 4)+Number(flags, 7))
}

// Statement appends a statement in the database app.
func (l *Log) Statement(text string) *Log {
	return l.Add(Query, Number(7, 8)+Number(3, 5)+"app\x00"+text)
}

// Size returns the offset of the next event.
func (l *Log) Size() int64 { return int64(len(l.data)) }

// Write writes the log into a directory as the file with this number, and returns its path. The file ends with an
// incomplete event.
func (l *Log) Write(t *testing.T, directory string, number int) string {
	t.Helper()
	path := filepath.Join(directory, fmt.Sprintf("holdfast.%06d", number))
	if err := os.WriteFile(path, append(l.data, "incomplete"...), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(path, l.now, l.now); err != nil {
		t.Fatal(err)
	}
	return path
}

// WriteAll writes logs into a new directory, and returns their paths. text has the words of Parse for each file, with |
// between them. A file with the text "missing" is not written.
func WriteAll(t *testing.T, text string) []string {
	t.Helper()
	directory := t.TempDir()
	var paths []string
	for i, words := range strings.Split(text, "|") {
		if words = strings.TrimSpace(words); words != "missing" {
			paths = append(paths, Parse(words).Write(t, directory, i+1))
		}
	}
	return paths
}

// Number returns n as an integer of this size in a file.
func Number(n uint64, size int) string {
	return string(append(binary.LittleEndian.AppendUint64(nil, n), make([]byte, size)...)[:size])
}
