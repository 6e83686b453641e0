package history

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"holdfast/backup/catalog"
	"holdfast/backup/store"
	"holdfast/internal/system/binlog"
	"holdfast/internal/system/binlog/binlogtest"
)

// directories is a store whose snapshots are directories.
type directories struct{}

func (directories) ListFiles(_ context.Context, snapshot string) ([]store.File, error) {
	entries, err := os.ReadDir(snapshot)
	var files []store.File
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil {
			return nil, err
		}
		files = append(files, store.File{Name: entry.Name(), Modified: info.ModTime()})
	}
	return files, err
}

func (directories) Load(_ context.Context, snapshot, dir string, included ...string) error {
	err := os.MkdirAll(dir, 0o700)
	for _, name := range included {
		if err == nil {
			err = os.Link(filepath.Join(snapshot, name), filepath.Join(dir, name))
		}
	}
	return err
}

// archive is an archive of a test. Later ones in a list are newer.
type archive struct {
	// tags are the name of the node, and optionally Applied, or "old" for an archive of an earlier release. The other
	// tags follow from the files, as they were before any damage.
	tags  string
	files string // see binlogtest.WriteAll
}

// newCatalog returns a catalog with a backup of db1 at the transaction 4, whose seqno is 104.
func newCatalog(t *testing.T, archives []archive) catalog.Catalog {
	t.Helper()
	gtid := catalog.GTID{Domain: 1, Server: 1, Seqno: 4}
	c := catalog.Catalog{Backups: []catalog.Backup{{ID: "a", Node: "db1", GTID: gtid, Last: catalog.Position{Number: 4, Seqno: 104}, Seqno: 104, Begun: binlogtest.Time(4), Time: binlogtest.Time(4)}}}
	for i, a := range archives {
		whole := binlogtest.WriteAll(t, strings.NewReplacer("x", "", "encrypted", "^7 8 9").Replace(a.files))
		l := catalog.Logs{From: gtid, Snapshot: filepath.Dir(binlogtest.WriteAll(t, a.files)[0]), HasPositions: !strings.HasSuffix(a.tags, "old")}
		_, first, err1 := binlog.ReadFirst(t.Context(), whole, 1)
		newest, last, err2 := binlog.ReadLast(t.Context(), whole, 1, math.MaxUint64)
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		if l.From.Seqno, l.To = 0, newest.GTID; l.HasPositions {
			l.First, l.Last = first, last
		}
		_, _ = fmt.Sscanf(strings.TrimLeft(a.files, "^"), "%d", &l.From.Seqno)
		_, _ = fmt.Sscanf(a.tags, "%s %d:%d", &l.Node, &l.Applied.Number, &l.Applied.Seqno)
		l.Time = newest.Time.Add(time.Duration(i+1) * time.Millisecond)
		if i > 0 && l.Time.Before(c.Logs[i-1].Time) {
			l.Time = c.Logs[i-1].Time.Add(time.Millisecond)
		}
		l.Archived = l.Time
		c.Logs = append(c.Logs, l)
	}
	return c
}

// readJoined returns the transactions in files, in the words of binlogtest.Parse.
func readJoined(t *testing.T, files []string) string {
	t.Helper()
	var words []string
	for _, file := range files {
		r, err := binlog.Open(file, 1)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		for tr, err := r.Next(); err == nil; tr, err = r.Next() {
			word := fmt.Sprint(tr.GTID.Seqno)
			switch {
			case tr.IsDDL:
				word += "d"
			case tr.Seqno == 0:
				word += "s"
			case tr.Seqno != int64(tr.GTID.Seqno)+100:
				word += fmt.Sprint(":", tr.Seqno)
			}
			words = append(words, word)
		}
	}
	return strings.Join(words, " ")
}

func TestJoin(t *testing.T) {
	t.Parallel()
	upTo := func(number uint64) catalog.Target {
		return catalog.Target{To: catalog.Cursor{GTID: catalog.GTID{Domain: 1, Server: 1, Seqno: number}}, Node: "db1"}
	}
	// The backup of db3 has the transaction with the seqno 106, and one more.
	backup := catalog.Target{To: catalog.Backup{GTID: catalog.GTID{Domain: 1, Server: 1, Seqno: 57}, Last: catalog.Position{Number: 56, Seqno: 106}, Seqno: 109}.Cursor()}
	before := func(number uint64) catalog.Target { return catalog.Target{Before: binlogtest.Time(number)} }
	newest := catalog.Target{}
	for _, test := range []struct {
		name     string
		archives []archive
		target   catalog.Target
		want     string   // the transactions, or part of the error
		notes    []string // part of each note, and then of each shortfall
	}{
		{"several files", []archive{{"db1", "^0 1 2 | ^2 3 4 local 5 | ^5 | ^5 6d 7 8"}}, newest, "5 6d 7 8", nil},
		{"more files than are loaded at once", []archive{{"db1", "^4 5|^5 6|^6 7|^7 8|^8 9|^9 10|^10 11|^11 12|^12 13|^13 14"}}, newest, "5 6 7 8 9 10 11 12 13 14", nil},
		{"to a transaction", []archive{{"db1", "^3 4 5 6 7d 8"}}, upTo(6), "5 6", []string{"stopping before 1-1-7 of "}},
		{"before a time", []archive{{"db1", "^3 4 5 6 7d 8"}}, before(7), "5 6", []string{"in the logs of db1: TRUNCATE t"}},
		{"no transaction before that time", []archive{{"db1", "^4 5 6 7 8"}}, before(5), "", []string{"stopping before 1-1-5"}},
		{"repeated transactions after a crash", []archive{{"db1", "^4 5 6 7 8! | ^7 6 7 8"}}, newest, "5 6 7 8", nil},
		{"only DDL after the backup", []archive{{"db1", "^4 5d 6d"}}, newest, "5d 6d", nil},
		{"earlier release", []archive{{"db1 old", "^4 5 6"}, {"db2 old", "^6 7 8"}}, newest, "5 6 7 8", []string{"earlier release"}},
		{"both releases", []archive{{"db1 old", "^3 4 5 6"}, {"db2", "^5 6 7 8"}}, newest, "5 6 7 8", []string{"earlier release"}},
		{"deleted logs, and no write between", []archive{{"db1", "^3 4 5 6d"}, {"db1", "^6 7d 8"}}, newest, "5 6d 7d 8", nil},
		{"state transfer", []archive{{"db1", "^3 4 5"}, {"db1", "^7 8"}}, newest, "gap after 1-1-5", nil},
		{"numbers of failed statements are used again", []archive{{"db1 7:107", "^3 4 5"}, {"db1 8:113", "^^5 6d 7:112 8:113"}}, newest, "5 6d 7:112 8:113", []string{"loss: the binary logs of db1 begin anew", "loss: 2 GTIDs"}},
		{"stopped server has more than the running one", []archive{{"db2 5:108", "^3 4 5"}, {"db1", "^3 4 5 6d"}}, newest, "5 6d", nil},

		{"failed statements", []archive{{"db2", "^4 5 8 9"}, {"db1", "^4 5 8 9"}}, newest, "5 8 9", []string{"2 GTIDs are in no binary log, as is usual"}},
		{"to a failed statement", []archive{{"db2", "^4 5 8 9"}, {"db1", "^4 5 8 9"}}, upTo(6), "5", []string{"1 GTID is", "stopping before 1-1-8"}},
		{"hole in the only log", []archive{{"db1", "^4 5 7"}}, newest, "5 7", []string{"loss: 1 GTID is"}},
		{"statements without sql_log_bin", []archive{{"db2", "^4 5 6d 7"}, {"db1", "^4 5 8"}}, newest, "5 6d 7 8", []string{"took 2 transactions from the binary logs of db2"}},
		{"the same as the last statement", []archive{{"db2 6:106", "^3 4 5 6d"}, {"db1 6:107", "^3 4 5"}}, newest, "5 6d", []string{"took 1"}},
		{"the same in the only log", []archive{{"db1 6:106", "^3 4 5"}}, newest, "5", []string{"loss: 1 GTID is"}},
		{"the same before a bootstrap", []archive{{"db2", "^3 4 5 6 | ^^6 7:112"}, {"db1", "^3 4 5 | ^^5 6:112"}}, newest, "5 6 6:112", []string{"took 1"}},
		{"holes in two logs", []archive{{"db3", "^3 4 5 7 8"}, {"db2", "^3 4 6 8"}, {"db1", "^3 4 8"}}, newest, "5 6 7 8", []string{"of db2", "of db3"}},
		{"changes of a sequence under other numbers", []archive{{"db2", "^4 5 6s 8"}, {"db1", "^4 5 7s 8"}}, newest, "5 6s 7s 8", []string{"took 1"}},

		{"other numbers than the backup", []archive{{"db2", "^0 1:103 2:104 3d 4:106"}}, newest, "3d 4:106", nil},
		{"other numbers than the logs before", []archive{{"db1", "^3 4 5 6d 7 8d"}, {"db2", "^8 9d 10:107 11d 12:109"}}, newest, "5 6d 7 11d 12:109", nil},
		{"other numbers than the later backup", []archive{{"db2", "^3 4 5d 6 7d 8d 9:111"}}, backup, "5d 6 7d", nil},
		{"other numbers in the logs that fill a hole", []archive{{"db2", "^5 6:104 7:105 8d 9:107 10:108"}, {"db1", "^3 4 5 8 9"}}, newest, "5 8d 9:107 8 9", []string{"took 2"}},
		{"the numbers drift apart at a hole", []archive{{"db2", "^3 4 5 6:109 7:110"}, {"db1", "^3 4 5 7:109 8:110"}}, newest, "5 7:109 8:110", []string{"1 GTID is"}},
		{"the target has the numbers of this node", []archive{{"db1", "^3 4 5 6 7d"}, {"db2", "^0 1:104 2:105 3:106 4d 5:108 6:109"}}, upTo(6), "5 6", []string{"1-1-7"}},
		{"the target is only in the logs of another node", []archive{{"db2", "^3 4 5 6d 7"}}, upTo(5), "5", []string{"stopping before 1-1-6", "write: --before db2:1-1-6"}},
		{"the target is before the backup in these numbers", []archive{{"db2", "^3 4:101 5:102 6:103 7:104 8:105"}}, catalog.Target{To: upTo(5).To, Node: "db2"}, "choose an older backup", nil},

		{"outvoted node, and its logs after the state transfer", []archive{{"db1 5:105", "^3 4 5"}, {"db1 6:109", "^4 5:108 6:109"}}, newest, "5:108 6:109", []string{"begin anew after 1-1-4"}},
		{"outvoted node has the most transactions", []archive{{"db1 8:108", "^3 4 5 6 7 8"}, {"db2 7:109", "^3 4 5 6:107 7:108"}}, newest, "5 6:107 7:108", nil},
		{"the cluster is idle after the vote", []archive{{"db1 6:106", "^3 4 5 6"}, {"db2 5:107", "^3 4 5"}}, newest, "5", nil},
		{"later logs replace the end of outvoted ones", []archive{{"db1 7:107", "^3 4 5 6 7"}, {"db2 7:109", "^5 6 7:109"}}, newest, "5 6 7:109", nil},
		{"only the outvoted logs continue the backup", []archive{{"db1 7:107", "^3 4 5 6 7"}, {"db1 8:111", "^6 7:110 8:111"}}, newest, "--backup a --before 1-1-7; ", nil},
		{"forced bootstrap from before the backup", []archive{{"db2", "^0 1 2 | ^^2@20 23:104 24:105 25:106"}}, newest, "than the backup a, as after a forced bootstrap", nil},
		{"forced bootstrap, and only views have the lost seqnos", []archive{{"db2", "^0 1 2 3 | ^^3@20 23:107 24:108"}}, newest, "than the backup a, as after a forced bootstrap", nil},
		{"forced bootstrap after the backup", []archive{{"db1", "^3 4 5 6 7 8"}, {"db2", "^^6@20 23:107 24:108 25:109"}}, newest, "gap after 1-1-4 (on db1, the binary logs have another", nil},
		{"the cluster is still behind the backup", []archive{{"db2 21:103", "^0 1 2 | ^^2@20 21:103"}}, newest, "has gone back to an earlier state", nil},
		{"the cluster is still behind abandoned logs", []archive{{"db1 9:109", "^3 4 5 6 7 8 9"}, {"db2 30:107", "^3 4 5 | ^5 30:107"}}, newest, "5 30:107", []string{"loss: "}},

		{"damaged file", []archive{{"db1", "^4 5 6x 7 | ^7 8 9"}}, newest, "--backup a --before 1-1-6; ", nil},
		{"damaged file, to the last safe point", []archive{{"db1", "^4 5 6x 7 | ^7 8 9"}}, upTo(5), "5", []string{"is damaged"}},
		{"damaged file, and the gap is skipped", []archive{{"db1", "^4 5 6x 7 | ^7 8 9"}}, catalog.Target{SkipGaps: true}, "5 8 9", []string{"is damaged", "loss: the restored data lack"}},
		{"damaged file that another node has", []archive{{"db2", "^4 5 6 7 8"}, {"db1", "^4 5 6x 7 | ^7 8 9"}}, newest, "5 6 7 8 9", []string{"is damaged"}},
		{"damaged last file", []archive{{"db1", "^4 5 6x 7"}}, newest, "gap after 1-1-5 (on db1, the last binary log is damaged", nil},
		{"encrypted file of an earlier release", []archive{{"db1 old", "^4 5 6 7 | encrypted"}}, newest, "--backup a --before 1-1-8; ", nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := newCatalog(t, test.archives)
			r, err := Join(t.Context(), directories{}, c, c.Backups[0], test.target, t.TempDir())
			if err != nil {
				if isList := test.want == "" || unicode.IsDigit(rune(test.want[0])); isList || !strings.Contains(err.Error(), test.want) {
					t.Errorf("%v; want %s", err, test.want)
				}
				return
			}
			if got := readJoined(t, r.Files); got != test.want || r.Count != int64(len(strings.Fields(got))) {
				t.Errorf("%d transactions: %s; want %s", r.Count, got, test.want)
			}
			notes := r.Notes()
			for _, s := range r.Shortfalls() {
				notes = append(notes, "loss: "+s.String())
			}
			if !slices.EqualFunc(notes, test.notes, strings.Contains) {
				t.Errorf("the notes are %q, want %q", notes, test.notes)
			}
		})
	}
}

func TestIsAbandoned(t *testing.T) {
	t.Parallel()
	for files, want := range map[string]bool{
		"^3 4 5": false, "^3 4 | ^^4@20 23:107": false, "^^6@20 23:107": false, "^0 1 2 3 | ^^3@20 4 23:107": false, "^0 1 2x 3 | ^3 4": false,
		"^0 1 2 3 | ^^3@20 23:107": true, "^0 1 2 | ^^2@20 23:104 24:105": true,
	} {
		c := newCatalog(t, []archive{{"db2", files}})
		if got, err := IsAbandoned(t.Context(), directories{}, c, c.Backups[0], t.TempDir()); err != nil || got != want {
			t.Errorf("%s: %v, %v", files, got, err)
		}
	}
}

// TestWrongFileTimes: the clock of the node was ahead of that of the backup, or behind it.
func TestWrongFileTimes(t *testing.T) {
	t.Parallel()
	for _, offset := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		c := newCatalog(t, []archive{{"db1", "^0 1 2 | ^2 3 4 5 | ^5 6 | ^6 7 | ^7 8 | ^8 9"}})
		c.Backups[0].Begun = c.Backups[0].Begun.Add(offset)
		r, err := Join(t.Context(), directories{}, c, c.Backups[0], catalog.Target{}, t.TempDir())
		if got := readJoined(t, r.Files); err != nil || got != "5 6 7 8 9" {
			t.Errorf("offset %v: %s, %v", offset, got, err)
		}
	}
}

// TestBackupOfEarlierRelease: the backup does not state that the last two seqnos before it have no GTID.
func TestBackupOfEarlierRelease(t *testing.T) {
	t.Parallel()
	c := newCatalog(t, []archive{{"db1", "^2 3 4 5d 6:108"}})
	c.Backups[0].Last, c.Backups[0].Seqno = catalog.Position{}, 106
	r, err := Join(t.Context(), directories{}, c, c.Backups[0], catalog.Target{}, t.TempDir())
	if got := readJoined(t, r.Files); err != nil || got != "5d 6:108" || !slices.EqualFunc(r.Notes(), []string{"earlier release"}, strings.Contains) {
		t.Errorf("%s, %v, %q", got, err, r.Notes())
	}
}
