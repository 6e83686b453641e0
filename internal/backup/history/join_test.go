package history

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/backup/binlog"
	"holdfast/internal/backup/binlog/binlogtest"
	"holdfast/internal/backup/catalog"
	"holdfast/internal/backup/store"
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
	tags  string // NODE FROM-TO, and optionally the positions Last and Applied
	files string // see binlogtest.WriteAll
}

// newCatalog returns a catalog with a backup at the transaction 4, whose seqno is 104.
func newCatalog(t *testing.T, archives []archive) catalog.Catalog {
	t.Helper()
	gtid := catalog.GTID{Domain: 1, Server: 1, Seqno: 4}
	c := catalog.Catalog{Backups: []catalog.Backup{{ID: "a", GTID: gtid, Seqno: 104, Begun: binlogtest.Time(4), Time: binlogtest.Time(4)}}}
	for i, a := range archives {
		at := binlogtest.Time(uint64(100 + i))
		l := catalog.Logs{From: gtid, To: gtid, Time: at, Archived: at, Snapshot: filepath.Dir(binlogtest.WriteAll(t, a.files)[0])}
		n, _ := fmt.Sscanf(a.tags, "%s %d-%d %d:%d %d:%d", &l.Node, &l.From.Seqno, &l.To.Seqno, &l.Last.Number, &l.Last.Seqno, &l.Applied.Number, &l.Applied.Seqno)
		l.HasPositions = n > 3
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
		return catalog.Target{To: catalog.GTID{Domain: 1, Server: 1, Seqno: number}}
	}
	before := func(number uint64) catalog.Target { return catalog.Target{Before: binlogtest.Time(number)} }
	newest := catalog.Target{}
	for _, test := range []struct {
		name     string
		archives []archive
		target   catalog.Target
		want     string   // the transactions, or part of the error
		notes    []string // part of each note
	}{
		{"several files", []archive{{"db1 0-8 8:108", "1 2 | ^2 3 4 local 5 | ^5 | ^5 6d 7 8"}}, newest, "5 6d 7 8", nil},
		{"more files than are loaded at once", []archive{{"db1 4-14 14:114", "^4 5|^5 6|^6 7|^7 8|^8 9|^9 10|^10 11|^11 12|^12 13|^13 14"}}, newest, "5 6 7 8 9 10 11 12 13 14", nil},
		{"to a transaction", []archive{{"db1 4-8 8:108", "^4 5 6 7 8"}}, upTo(6), "5 6", nil},
		{"before a time", []archive{{"db1 4-8 8:108", "^4 5 6 7 8"}}, before(7), "5 6", nil},
		{"no transaction before that time", []archive{{"db1 4-8 8:108", "^4 5 6 7 8"}}, before(5), "", nil},
		{"the files have more than the tags", []archive{{"db1 4-6 6:106", "^4 5 6 7 8!"}}, newest, "5 6", nil},
		{"repeated transactions after a crash", []archive{{"db1 4-8 8:108", "^4 5 6 7 8! | ^7 6 7 8"}}, newest, "5 6 7 8", nil},
		{"earlier release", []archive{{"db1 4-6", "^4 5 6"}, {"db2 6-8", "^6 7 8"}}, newest, "5 6 7 8", []string{"earlier release"}},

		{"failed statements", []archive{{"db2 4-9 9:109", "^4 5 8 9"}, {"db1 4-9 9:109", "^4 5 8 9"}}, newest, "5 8 9", []string{"2 GTIDs are in no binary log, as is usual"}},
		{"to a failed statement", []archive{{"db2 4-9 9:109", "^4 5 8 9"}, {"db1 4-9 9:109", "^4 5 8 9"}}, upTo(6), "5", []string{"1 GTIDs"}},
		{"hole in the only log", []archive{{"db1 4-7 7:107", "^4 5 7"}}, newest, "5 7", []string{"WARNING: 1 GTIDs"}},
		{"statements without sql_log_bin", []archive{{"db2 4-7 7:107", "^4 5 6d 7"}, {"db1 4-8 8:108", "^4 5 8"}}, newest, "5 6d 7 8", []string{"took 2 transactions from the binary logs of db2"}},
		{"holes in two logs", []archive{{"db3 4-8 8:108", "^4 5 7 8"}, {"db2 4-8 8:108", "^4 6 8"}, {"db1 4-8 8:108", "^4 8"}}, newest, "5 6 7 8", []string{"of db2", "of db3"}},
		{"changes of a sequence under other numbers", []archive{{"db2 4-8 8:108", "^4 5 6s 8"}, {"db1 4-8 8:108", "^4 5 7s 8"}}, newest, "5 6s 7s 8", []string{"took 1"}},
		{"the backup has more than the log of its node", []archive{{"db2 4-7 7:105", "^4 5d 6:104 7:105"}}, newest, "7:105", nil},

		{"outvoted node, and its logs after the state transfer", []archive{{"db1 0-5 5:105", "^3 4 5"}, {"db1 4-6 6:109", "^4 5:108 6:109"}}, newest, "5:108 6:109", nil},
		{
			"outvoted node has the most transactions", []archive{{"db1 4-8 8:108", "^4 5 6 7 8"}, {"db2 4-7 7:108 7:110", "^4 5 6:107 7:108"}},
			newest, "5 6:107 7:108", []string{"on db1, the binary logs have another transaction with the number 7"},
		},
		{
			"the cluster is idle after the vote", []archive{{"db1 4-6 6:106", "^4 5 6"}, {"db2 4-5 5:105 5:107", "^4 5"}},
			newest, "5", []string{"on db1, the binary logs have another"},
		},
		{
			"outvoted logs fill no hole", []archive{{"db1 4-7 7:107", "^4 5 6 7"}, {"db2 4-8 8:110", "^4 5 7:109 8:110"}},
			newest, "5 7:109 8:110", []string{"WARNING: 1 GTIDs"},
		},
		{
			"only the outvoted logs continue the backup", []archive{{"db1 4-7 7:107", "^4 5 6 7"}, {"db1 6-8 8:111", "^6 7:110 8:111"}},
			newest, "gap after 1-1-4 (on db1, the binary logs have another", nil,
		},
		{"the backup has another history", []archive{{"db1 0-6 6:108", "^3 4:106 5:107 6:108"}}, newest, "than the backup a", nil},
		{
			"a node counts differently", []archive{{"db2 4-7 7:107", "^4 5 6d 7"}, {"db1 4-8 8:107", "^4 5 7d 8:107"}},
			newest, "5 7d 8:107", []string{"on db2", "WARNING: 1 GTIDs"},
		},

		{"damaged file", []archive{{"db1 4-9 9:109", "^4 5 6x 7 | ^7 8 9"}}, newest, "--backup a --before 1-1-6; ", nil},
		{"damaged file, to the last safe point", []archive{{"db1 4-9 9:109", "^4 5 6x 7 | ^7 8 9"}}, upTo(5), "5", nil},
		{"damaged file, and the gap is skipped", []archive{{"db1 4-9 9:109", "^4 5 6x 7 | ^7 8 9"}}, catalog.Target{SkipGaps: true}, "5 8 9", []string{"is damaged", "WARNING: the restored data lack"}},
		{"damaged file that another node has", []archive{{"db2 4-8 8:108", "^4 5 6 7 8"}, {"db1 4-9 9:109", "^4 5 6x 7 | ^7 8 9"}}, newest, "5 6 7 8 9", []string{"is damaged"}},
		{"damaged last file", []archive{{"db1 4-7 7:107", "^4 5 6x 7"}}, newest, "gap after 1-1-5 (on db1, the last binary log is damaged", nil},
		{"encrypted file of an earlier release", []archive{{"db1 4-9", "^4 5 6 7 | encrypted"}}, newest, "--backup a --before 1-1-8; ", nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := newCatalog(t, test.archives)
			r, err := Join(t.Context(), directories{}, c, c.Backups[0], test.target, t.TempDir())
			if err != nil {
				if !strings.Contains(test.want, " ") || !strings.Contains(err.Error(), test.want) {
					t.Errorf("%v; want %s", err, test.want)
				}
				return
			}
			if got := readJoined(t, r.Files); got != test.want || r.Count != int64(len(strings.Fields(got))) {
				t.Errorf("%d transactions: %s; want %s", r.Count, got, test.want)
			}
			if !slices.EqualFunc(r.Notes(), test.notes, strings.Contains) {
				t.Errorf("the notes are %q, want %q", r.Notes(), test.notes)
			}
		})
	}
}

// TestWrongFileTimes: the clock of the node was ahead of that of the backup, or behind it.
func TestWrongFileTimes(t *testing.T) {
	t.Parallel()
	for _, offset := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		c := newCatalog(t, []archive{{"db1 0-9 9:109", "1 2 | ^2 3 4 5 | ^5 6 | ^6 7 | ^7 8 | ^8 9"}})
		c.Backups[0].Begun = c.Backups[0].Begun.Add(offset)
		r, err := Join(t.Context(), directories{}, c, c.Backups[0], catalog.Target{}, t.TempDir())
		if got := readJoined(t, r.Files); err != nil || got != "5 6 7 8 9" {
			t.Errorf("offset %v: %s, %v", offset, got, err)
		}
	}
}
