package binlog

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/system/binlog/binlogtest"
)

// readAll returns the header and the transactions of a file, in the words of binlogtest.Parse.
func readAll(t *testing.T, path string) string {
	t.Helper()
	r, err := Open(path, 1)
	if err != nil {
		return err.Error()
	}
	defer r.Close()
	words := []string{fmt.Sprint("^", r.From.Seqno)}
	for {
		tr, err := r.Next()
		switch {
		case errors.Is(err, io.EOF):
			return strings.Join(words, " ")
		case err != nil:
			t.Fatal(err)
		case !tr.Time.Equal(binlogtest.Time(tr.GTID.Seqno)):
			t.Errorf("the transaction %s has a wrong time", tr)
		case tr.IsDDL:
			words = append(words, fmt.Sprint(tr.GTID.Seqno, "d"))
		default:
			words = append(words, fmt.Sprint(tr.GTID.Seqno, ":", tr.Seqno))
		}
	}
}

func TestReader(t *testing.T) {
	t.Parallel()
	for log, want := range map[string]string{
		"^4 5 6d 7s 9:207":   "^4 5:105 6d 7:0 9:207",
		"1 2":                "^0 1:101 2:102",
		"^4":                 "^4",
		"^4 local 5 local 6": "^4 5:105 6:106",
		"^4 5 6!":            "^4 5:105",
		"^4 5 6x 7":          "^4 5:105",
		"encrypted":          "holdfast.000001 cannot be read, because the server wrote it with encrypt_binlog, and its key is missing",
	} {
		if got := readAll(t, binlogtest.WriteAll(t, log)[0]); got != want {
			t.Errorf("%s: %s, want %s", log, got, want)
		}
	}
}

func TestWriter(t *testing.T) {
	t.Parallel()
	var joined bytes.Buffer
	w := NewWriter(&joined)
	for _, path := range binlogtest.WriteAll(t, "^4 5 local 6d 7! | ^^7 8s 9") {
		r, err := Open(path, 1)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		for tr, err := r.Next(); err == nil; tr, err = r.Next() {
			if err := w.Copy(r, tr); err != nil {
				t.Fatal(err)
			}
		}
	}
	path := filepath.Join(t.TempDir(), "joined")
	if err := errors.Join(w.Flush(), os.WriteFile(path, joined.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	if got, want := readAll(t, path), "^0 5:105 6d 8:0 9:109"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// findStatements returns the statements in a file.
func findStatements(t *testing.T, path string) []string {
	t.Helper()
	var found []string
	r := StatementReader{Found: func(s Statement) {
		found = append(found, fmt.Sprintf("%s %s %s: %s", s.Transaction.Time.Format(time.TimeOnly), s.Transaction.GTID, s.Database, s.Text))
	}}
	if err := ReadEvents(t.Context(), path, func(e Event) bool { r.ReadEvent(e); return true }); err != nil {
		t.Fatal(err)
	}
	return found
}

// addRows appends a transaction that changes rows with a statement.
func addRows(l *binlogtest.Log, number uint64, statement string) *binlogtest.Log {
	l.Begin(number, false).Add(binlogtest.Annotation, statement).Add(binlogtest.Table, binlogtest.Number(33, 8)+"\x03app\x00\x01w\x00")
	return l.Add(binlogtest.Rows, "row").Add(binlogtest.XID, binlogtest.Number(number+100, 8))
}

// TestForgedEvent: a user writes a statement with lines that look like the output of mariadb-binlog for a later
// transaction. A restore must not end there.
func TestForgedEvent(t *testing.T) {
	t.Parallel()
	const forged = "alter table w comment 'x\n# at 999\n#261220  5:47:10 server id 1  end_log_pos 5 CRC32 0x1 \tGTID 1-1-999 ddl\n'"
	path := addRows(binlogtest.Parse("^8").Begin(9, true).Statement(forged), 10, "insert into w\nvalues (2,'y')").Begin(11, false).Write(t, t.TempDir(), 1)
	if got := readAll(t, path); got != "^8 9d 10:110" {
		t.Error(got)
	}
	want := []string{"12:00:09 1-1-9 app: " + strings.Join(strings.Fields(forged), " "), "12:00:10 1-1-10 app: insert into w values (2,'y')"}
	if found := findStatements(t, path); !slices.Equal(found, want) {
		t.Errorf("found %q, want %q", found, want)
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
	content := binlogtest.Number(7, 8) + binlogtest.Number(3, 5) + "app\x00" + "\x82\x01\x38" + text.String()
	path := binlogtest.Parse("^8").Begin(9, true).Add(binlogtest.Compressed, content).Write(t, t.TempDir(), 1)
	if got := readAll(t, path); got != "^8 9d" {
		t.Error(got)
	}
	if found := findStatements(t, path); !slices.Equal(found, []string{"12:00:09 1-1-9 app: " + drop}) {
		t.Errorf("found %q; want %q", found, drop)
	}
}

// TestDescribeTransaction: the description goes into a file that every user can read.
func TestDescribeTransaction(t *testing.T) {
	t.Parallel()
	l, want := binlogtest.Parse("^4 5"), map[int64]string{}
	want[l.Size()] = "1-1-6 CREATE USER ..."
	l.Begin(6, true).Statement("CREATE USER 'ann'@'%' IDENTIFIED BY 'secret'")
	want[l.Size()] = "1-1-7 ALTER TABLE users DROP password"
	l.Begin(7, true).Statement("ALTER TABLE users DROP password")
	want[l.Size()+40] = "1-1-8 INSERT INTO w VALUES ..."
	addRows(l, 8, `INSERT INTO w VALUES (1, 'it''s \' secret', "secret")`)
	want[l.Size()] = "1-1-9 a change of rows"
	path := l.Begin(9, false).Add(binlogtest.Rows, "row").Statement("COMMIT").Write(t, t.TempDir(), 1)
	for offset, want := range want {
		if tr, text, err := DescribeTransaction(t.Context(), path, offset); err != nil || tr.GTID.String()+" "+text != want {
			t.Errorf("%s %s, %v; want %s", tr.GTID, text, err, want)
		}
	}
}

func TestWithoutValues(t *testing.T) {
	t.Parallel()
	for statement, want := range map[string]string{
		"UPDATE staff SET salary = 4711 WHERE id = 7":               "UPDATE staff SET salary ...",
		"/* user=ann */ INSERT INTO `a b`.t2 VALUES (0xCAFE)":       "INSERT INTO `a b`.t2 VALUES ...",
		"ALTER TABLE t ADD pin INT DEFAULT 4711":                    "ALTER TABLE t ADD pin INT DEFAULT ...",
		"ALTER TABLE t CONNECTION 'mysql://ann:secret@host/shop/t'": "ALTER TABLE t CONNECTION ...",
		"INSERT t SELECT 'not closed, because the text was cut":     "INSERT t SELECT ...",
		"DROP TABLE `orders` /* generated by server */":             "DROP TABLE `orders`",
	} {
		if got := withoutValues(statement); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestDescribeRefusal(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]string{
		"ERROR 1062: Duplicate entry 'ann's@example.com' for key 'mail'": "ERROR 1062: Duplicate entry ...",
		"ERROR 1526: Table has no partition for value 4711":              "ERROR 1526: Table has no partition for value ...",
		"ERROR 1690: BIGINT value is out of range in '4711 * 2'":         "ERROR 1690: BIGINT value is out of range in ...",
		"ERROR 1146: Table 'shop.t' doesn't exist":                       "ERROR 1146: Table 'shop.t' doesn't exist",
	} {
		if got := DescribeRefusal(message); got != want {
			t.Errorf("%s, want %s", got, want)
		}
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
