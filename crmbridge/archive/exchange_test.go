package archive

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/sla"
)

// among asks keepers without Corosync.
func among(keepers ...*Keeper) Asker {
	return func(_ context.Context, _, question string, _ func([]byte) bool) (answers [][]byte, _ error) {
		for _, k := range keepers {
			if a := k.Answer(question); len(a) > 900<<10 {
				return nil, fmt.Errorf("an answer has %d bytes", len(a))
			} else if a != nil {
				answers = append(answers, a)
			}
		}
		return answers, nil
	}
}

func date(days int) time.Time { return time.Date(2020, 1, 1+days, 0, 0, 0, 0, time.UTC) }

// nodeWith returns a keeper whose store has a run of ten days with these records.
func nodeWith(t *testing.T, node string, records ...incident.Record) *Keeper {
	t.Helper()
	p := Part{Node: node, Period: sla.Span{From: date(0), To: date(10)}, Covered: []sla.Span{{From: date(0), To: date(10)}}}
	for _, r := range records {
		p.Records = append(p.Records, journal.WrittenRecord{Written: r.End.At, Record: r})
	}
	files, err := Split(p)
	must(t, err)
	k := NewKeeper(In(t.TempDir()), node, time.Now(), slog.New(slog.DiscardHandler))
	must(t, k.store.Put(files...))
	return k
}

func tenDays() []sla.Span { return []sla.Span{{From: date(0), To: date(10)}} }

// TestRecordsOutliveTheirNodes: a storm needs several parts a day, and several messages.
func TestRecordsOutliveTheirNodes(t *testing.T) {
	var storm []incident.Record
	var ids []string
	for i := range 100 {
		r := failover("db1", fmt.Sprintf("%03d", i), date(3).Add(time.Duration(i)*time.Minute))
		for range 600 {
			r.DC += rand.Text()
		}
		storm, ids = append(storm, r), append(ids, r.ID)
	}
	db1, db2, db4 := nodeWith(t, "db1", storm...), nodeWith(t, "db2"), In(t.TempDir())
	checkContents(t, Gather(t.Context(), db4, among(db1, db2), tenDays()[0]), tenDays(), ids...)
	must(t, Fetch(t.Context(), db2.store, among(db1, db2), time.Now()))
	must(t, Fetch(t.Context(), db4, among(db2), time.Now()))
	checkContents(t, Gather(t.Context(), db4, among(), tenDays()[0]), tenDays(), ids...)
}

func TestManyNames(t *testing.T) {
	k := nodeWith(t, "db1")
	names, err := k.store.List()
	must(t, err)
	f, err := k.store.Get(names[0])
	must(t, err)
	for range pageLength {
		must(t, os.WriteFile(k.store.path(newDraft("db1", date(0)).name), f.Content, 0o600))
	}
	if g := Gather(t.Context(), In(t.TempDir()), among(k), tenDays()[0]); len(g.Parts) < pageLength+len(names) || len(g.Peers) != 1 {
		t.Errorf("%d parts from %v", len(g.Parts), g.Peers)
	}
}

func TestDamagedFile(t *testing.T) {
	db1, db2 := nodeWith(t, "db1", failover("db1", "a", date(4))), nodeWith(t, "db2")
	must(t, Fetch(t.Context(), db2.store, among(db1), time.Now()))
	names, err := db1.store.List()
	must(t, err)
	must(t, os.Truncate(db1.store.path(names[4]), 100))

	g := Gather(t.Context(), db1.store, among(db1), tenDays()[0])
	if covered, ids := contents(g); sla.Within(covered, tenDays()[0]) != 9*24*time.Hour || len(ids) > 0 || len(g.Problems) != 1 || !strings.Contains(g.Problems[0], string(names[4])) {
		t.Errorf("the day of a damaged file must be unmeasured, and named: %v, %v, %v", covered, ids, g.Problems)
	}
	if sum, err := db1.store.Summarize(); err != nil || sum.FirstDay != "2020-01-01" || len(sum.Damaged) != 1 {
		t.Errorf("%+v, %v", sum, err)
	}
	checkContents(t, Gather(t.Context(), db1.store, among(db1, db2), tenDays()[0]), tenDays(), "a")
	fresh := In(t.TempDir())
	must(t, Fetch(t.Context(), fresh, among(db1, db2), time.Now()))
	checkContents(t, Stored(fresh, date(0), date(10)), tenDays(), "a")
}

// TestNodeFailsWhileItIsAsked: a node that has given only some of its parts has not answered.
func TestNodeFailsWhileItIsAsked(t *testing.T) {
	keepers := []*Keeper{nodeWith(t, "db1")}
	once := func(ctx context.Context, node, question string, isEnough func([]byte) bool) ([][]byte, error) {
		defer func() { keepers = nil }()
		return among(keepers...)(ctx, node, question, isEnough)
	}
	if g := Gather(t.Context(), In(t.TempDir()), once, tenDays()[0]); len(g.Peers) > 0 {
		t.Errorf("got %v", g.Peers)
	}
}

// TestOnlyPartsAreGiven: a question cannot name another file.
func TestOnlyPartsAreGiven(t *testing.T) {
	k := nodeWith(t, "db1")
	must(t, k.store.SetJournalReadUntil(date(1)))
	if files := k.wantedFiles([]Name{markFile, "../records/" + markFile, ""}, nil); slices.ContainsFunc(files, func(f File) bool { return f.Content != nil }) {
		t.Errorf("got %v", files)
	}
}

func TestReadsBackToTheBeginOfAnInterruption(t *testing.T) {
	down := failover("db1", "down", date(5))
	down.Outcome, down.ServiceBack, down.Interruptions[0].To = incident.Down, incident.Point{}, incident.Point{}
	k := nodeWith(t, "db1", failover("db1", "old", date(0)), failover("db1", "up", date(3)), down)
	checkContents(t, Stored(k.store, date(9), date(10)), []sla.Span{{From: date(2), To: date(10)}}, "down", "up")
}

func TestReadsOnToTheEndOfAnInterruption(t *testing.T) {
	k := nodeWith(t, "db_1", failover("db_1", "up", date(4)), failover("db_1", "later", date(7)), failover("db_1", "newest", date(9)))
	g := Gather(t.Context(), k.store, among(), sla.Span{From: date(0), To: date(1)})
	checkContents(t, g, []sla.Span{{From: date(0), To: date(6)}}, "up")
	if last := g.Parts[len(g.Parts)-1]; !last.Period.To.Equal(date(10)) {
		t.Errorf("the end of the records is missing: %+v", last)
	}
}

func TestPrune(t *testing.T) {
	s := nodeWith(t, "db1").store
	future, err := newDraft("db1", date(9000)).nextVersion() // from a wrong clock
	must(t, err)
	must(t, s.Put(future))
	must(t, s.SetJournalReadUntil(date(1)))
	must(t, os.WriteFile(s.path(".half-written"), nil, 0o600))
	for _, c := range []struct {
		days  int
		bytes int64
		since string
		files int
	}{{20, 1 << 20, "", 12}, {6, 1 << 20, "2020-01-06", 7}, {6, int64(len(future.Content)) + 1, "2020-01-10", 3}} {
		since, err := s.prune(time.Now().AddDate(30, 0, 0), c.days, c.bytes)
		if files, _ := os.ReadDir(string(s)); err != nil || since != c.since || len(files) != c.files {
			t.Errorf("%+v: got %q, %v, %v", c, since, err, files)
		}
	}
}

// TestKeptDays: at the end of each month, the 13 months before it are complete in each time zone.
func TestKeptDays(t *testing.T) {
	for month := range time.Month(48) {
		first, end := time.Date(2027, month-13, 1, -14, 0, 0, 0, time.UTC), time.Date(2027, month+1, 1, 12, 0, 0, 0, time.UTC)
		if days := int(end.Sub(first).Hours()/24) + 2; days > keptDays {
			t.Errorf("%v to %v needs %d days", first, end, days)
		}
	}
}

func TestNewerFormat(t *testing.T) {
	d := newDraft("db1", date(0))
	d.Format++
	f, err := d.nextVersion()
	must(t, err)
	if _, err := f.Part(); err == nil || !strings.Contains(err.Error(), "upgrade crmbridge") {
		t.Errorf("got %v", err)
	}
}
