package binlog

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/backup/binlog/binlogtest"
	"holdfast/internal/backup/catalog"
)

// TestReadEvents: a user writes a statement with lines that look like the output of mariadb-binlog for a later
// transaction. A restore must not end there.
func TestReadEvents(t *testing.T) {
	t.Parallel()
	const forged = "alter table w comment 'x\n# at 999\n#261220  5:47:10 server id 1  end_log_pos 5 CRC32 0x1 \tGTID 1-1-999 ddl\n'"
	format := binlogtest.Event(formatEvent, binlogtest.Number(4, 57)+"\x01") // with CRC32
	path := binlogtest.Write(t, format,
		binlogtest.Event(gtidListEvent, binlogtest.Number(1, 4)+binlogtest.Number(1, 4)+binlogtest.Number(1, 4)+binlogtest.Number(8, 8)),
		binlogtest.Begin(9),
		binlogtest.Event(queryEvent, binlogtest.Number(7, 8)+binlogtest.Number(3, 3)+binlogtest.Number(2, 2)+"\x00\x00"+"app\x00"+forged),
		binlogtest.Begin(10),
		binlogtest.Event(annotationEvent, "insert into w\nvalues (2,'y')"),
		binlogtest.Event(tableEvent, binlogtest.Number(33, 8)+"\x03app\x00\x01w\x00"),
		binlogtest.Event(23, "rows"),
		binlogtest.Event(XIDEvent, binlogtest.Number(12, 8)),
		binlogtest.Begin(11))

	p, err := ReadPart(t.Context(), path, Part{Domain: 1, UpTo: catalog.GTID{Domain: 1, Server: 1, Seqno: 11}})
	if got := fmt.Sprintf("from %s, offsets %d-%d, last %s", p.From, p.start, p.End, p.Last.GTID); err != nil || got != "from 1-1-8, offsets 128-0, last 1-1-10" {
		t.Errorf("%s, %v", got, err)
	}
	var found []string
	r := StatementReader{Found: func(s Statement) {
		found = append(found, fmt.Sprintf("%s %s %s: %s", s.Transaction.Time.Format(time.DateTime), s.Transaction.GTID, s.Database, s.Text))
	}}
	err = ReadEvents(t.Context(), path, func(e Event) bool { r.ReadEvent(e); return true })
	want := []string{
		"2026-12-20 05:47:10 1-1-9 app: " + strings.Join(strings.Fields(forged), " "),
		"2026-12-20 05:47:10 1-1-10 app: insert into w values (2,'y')",
	}
	if err != nil || !slices.Equal(found, want) {
		t.Errorf("found\n%s\n%v, want\n%s", strings.Join(found, "\n"), err, strings.Join(want, "\n"))
	}

	encrypted := binlogtest.Write(t, format, binlogtest.Event(EncryptionEvent, ""))
	if _, err := ReadStart(t.Context(), encrypted, 1); err == nil || !strings.Contains(err.Error(), "remove encrypt_binlog") {
		t.Errorf("encrypted log: %v", err)
	}
}

// TestCompressedStatement: with log_bin_compress, the server compresses the text of a long statement. It must be found.
func TestCompressedStatement(t *testing.T) {
	t.Parallel()
	drop := "drop table " + strings.Repeat("w, ", 100) + "x"
	var text bytes.Buffer
	w := zlib.NewWriter(&text)
	_, err := w.Write([]byte(drop))
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	path := binlogtest.Write(t, binlogtest.Begin(9), binlogtest.Event(compressedEvent, binlogtest.Number(7, 8)+binlogtest.Number(3, 5)+"app\x00"+"\x82\x01\x38"+text.String()))
	if p, err := ReadPart(t.Context(), path, Part{Domain: 1}); err != nil || p.Last.GTID.Seqno != 9 {
		t.Errorf("the last transaction is %s, %v; want 1-1-9", p.Last, err)
	}
	var found []string
	r := StatementReader{Found: func(s Statement) { found = append(found, s.Database+": "+s.Text) }}
	err = ReadEvents(t.Context(), path, func(e Event) bool { r.ReadEvent(e); return true })
	if err != nil || !slices.Equal(found, []string{"app: " + drop}) {
		t.Errorf("found %q, %v; want %q", found, err, drop)
	}
}

func TestNormalize(t *testing.T) {
	t.Parallel()
	if !strings.Contains(Normalize("DROP  TABLE `app`.`u`"), Normalize("drop table app.u")) {
		t.Error("the search must ignore case, spaces and quotes")
	}
}

func TestBinaryLogsAreInOrder(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"b.1000000", "b.999999", "b.index", "b.state"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got, err := List(dir)
	if want := []string{dir + "/b.999999", dir + "/b.1000000"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v", got, err)
	}
}

// parseLog returns the events of a binary log. Each word is one or a transaction:
//
//	5         the transaction 0-1-5
//	1-1-9     a transaction of another domain
//	6!        a transaction without its end
//	list=...  the last transactions in the earlier files
//	rotate    the end of a closed file
//
// They begin at the offsets 1000, 2000 and so on, and at 12:00:00, 12:00:01 and so on.
func parseLog(words string) []Event {
	var events []Event
	for i, word := range strings.Fields(words) {
		e := Event{kind: GTIDEvent, offset: int64(1000 * (i + 1)), Time: time.Date(2026, 12, 20, 12, 0, i, 0, time.UTC)}
		if word == "rotate" {
			e.kind = rotateEvent
			events = append(events, e)
			continue
		}
		if list, isList := strings.CutPrefix(word, "list="); isList {
			e.kind = gtidListEvent
			for text := range strings.SplitSeq(list, ",") {
				if g, err := catalog.ParseGTID(text); err == nil {
					e.list = append(e.list, g)
				}
			}
			events = append(events, e)
			continue
		}
		number, isHalf := strings.CutSuffix(word, "!")
		if !strings.Contains(number, "-") {
			number = "0-1-" + number
		}
		e.GTID, _ = catalog.ParseGTID(number)
		events = append(events, e, Event{kind: tableEvent})
		if !isHalf {
			events = append(events, Event{kind: XIDEvent})
		}
	}
	return events
}

func TestPartOfBinaryLog(t *testing.T) {
	t.Parallel()
	noon := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		name, log   string
		after, upTo uint64
		seconds     int // only transactions before 12:00 and so many seconds; 0: no limit
		want        string
	}{
		{"all transactions", "list=0-1-4 5 6 7", 4, 0, 0, "from 4, offsets 2000-0, last 7"},
		{"closed file", "list=0-1-4 5 6 rotate", 4, 0, 0, "from 4, offsets 2000-0, last 6"},
		{"some transactions", "list=0-1-4 5 6 7 8", 5, 7, 0, "from 4, offsets 3000-5000, last 7"},
		{"gaps in the GTIDs after failed statements", "list=0-1-4 5 9 10", 5, 8, 0, "from 4, offsets 0-3000, last 5"},
		{"repeated transactions after a crash", "list=0-1-7 5 6 7 8", 7, 8, 0, "from 7, offsets 5000-0, last 8"},
		{"transactions of another domain", "list=1-1-9,0-1-4 1-1-10 5 1-1-11 6", 4, 5, 0, "from 4, offsets 3000-5000, last 5"},
		{"first transaction of a cluster", "list= 1 2", 0, 0, 0, "from 0, offsets 2000-0, last 2"},
		{"empty list, as after a restore with an older server", "list= 5 6", 4, 0, 0, "from 4, offsets 2000-0, last 6"},
		{"incomplete transaction at the end", "list=0-1-4 5 6!", 4, 0, 0, "from 4, offsets 2000-0, last 5"},
		{"before a time", "list=0-1-4 5 6 7", 4, 7, 3, "from 4, offsets 2000-4000, last 6"},
		{"no transaction before that time", "list=0-1-4 5 6", 4, 6, 1, "from 4, offsets 0-2000, last 0"},
	} {
		p := Part{After: catalog.GTID{Server: 1, Seqno: test.after}, UpTo: catalog.GTID{Server: 1, Seqno: test.upTo}}
		if test.seconds > 0 {
			p.Before = noon.Add(time.Duration(test.seconds) * time.Second)
		}
		for _, e := range parseLog(test.log) {
			if !p.readEvent(e) {
				break
			}
		}
		p.endTransaction()
		if got := fmt.Sprintf("from %d, offsets %d-%d, last %d", p.From.Seqno, p.start, p.End, p.Last.GTID.Seqno); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}
