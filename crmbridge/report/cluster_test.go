package report

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/crmbridge/archive"
	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/journal/journaltest"
	"holdfast/crmbridge/sla"
	"holdfast/internal/rules/slo"
)

// takeOver returns the history of a journal, and a store that has taken it over.
func takeOver(t testing.TB, path string) (History, archive.Store) {
	t.Helper()
	l, err := journal.Read(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	h, err := newHistory(l, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	store := archive.In(t.TempDir())
	if err := storeLog(l, store); err != nil {
		t.Fatal(err)
	}
	return h, store
}

func keptParts(store archive.Store) []archive.Part {
	return archive.Stored(store, time.Time{}, time.Now().AddDate(100, 0, 0)).Parts
}

func withoutJournal() History { return History{log: &journal.Log{}} }

func tenMinutes(t testing.TB) sla.Terms {
	t.Helper()
	objective, err := slo.ParseObjective("50%")
	if err != nil {
		t.Fatal(err)
	}
	return sla.Terms{Objective: objective, Window: 10 * time.Minute}
}

// TestKeptRecordsReplaceTheJournal: the journal has runs that crashed before their last record.
func TestKeptRecordsReplaceTheJournal(t *testing.T) {
	h, store := takeOver(t, journaltest.Write(t, "../incident/testdata"))
	parts := keptParts(store)
	want := h.Page(tenMinutes(t), journaltest.End())
	for name, got := range map[string]History{"without the journal": withoutJournal().withParts(parts, nil), "beside it": h.withParts(parts, nil)} {
		page := got.Page(tenMinutes(t), journaltest.End())
		if diff := cmp.Diff(want.Verdict, page.Verdict) + cmp.Diff(want.Records, page.Records); diff != "" || want.Verdict.Failovers == 0 {
			t.Errorf("%s: %s", name, diff)
		}
	}
	if err := storeLog(h.log, store); err != nil || len(keptParts(store)) != len(parts) {
		t.Errorf("the same journal again: %v; %d parts, before %d", err, len(keptParts(store)), len(parts))
	}
	older, problems := withoutJournal().WithOlder(store, time.Time{}, journaltest.End())
	if len(older.Records) != len(h.Records) || len(problems) > 0 {
		t.Errorf("the history without a journal has %d of %d records: %v", len(older.Records), len(h.Records), problems)
	}
}

func TestReleasedJournalsAreTakenOver(t *testing.T) {
	releases, err := os.ReadDir("../journal/testdata/released")
	if err != nil {
		t.Fatal(err)
	}
	for _, release := range releases {
		h, store := takeOver(t, "../journal/testdata/released/"+release.Name()+"/journal.json")
		if diff := cmp.Diff(h.Records, withoutJournal().withParts(keptParts(store), nil).Records); diff != "" {
			t.Errorf("%s: %s", release.Name(), diff)
		}
	}
}

// TestIsolatedNodeWithOldCopies: db1 has lost quorum, and its copies of the others' records end before that.
func TestIsolatedNodeWithOldCopies(t *testing.T) {
	h, store := takeOver(t, journaltest.Write(t, "../incident/testdata"))
	lost := h.Records[len(h.Records)-1].Begin.At.Add(-5 * time.Second)
	parts := keptParts(store)
	for i := range parts {
		if p := &parts[i]; p.Node != "db1" {
			p.Period.To = lost
			p.Covered = sla.Clip(p.Covered, p.Period)
			p.Records = slices.DeleteFunc(p.Records, func(r journal.WrittenRecord) bool { return r.Written.After(lost) })
		}
	}
	g := archive.Gathered{Parts: parts, Peers: []archive.Peer{{Node: "db1"}}}
	v := withoutJournal().withCluster(g, []string{"db1", "db2", "db3", "db4"}).Compare(tenMinutes(t), journaltest.End())
	var out strings.Builder
	Printer{Out: &out, Now: journaltest.End()}.PrintVerdict(v)
	for _, want := range []string{"unknown: ", "not read: db2, db3", "Records of db2, db3, db4 are missing", "ends at " + lost.Format(time.DateTime), "no copy"} {
		if !strings.Contains(out.String(), want) || v.Ongoing {
			t.Errorf("want %q, and no certain interruption:\n%s", want, &out)
		}
	}
}

// TestJournalDoesNotOverruleTheDaemon: a vacuumed journal no longer shows the maintenance in the middle.
func TestJournalDoesNotOverruleTheDaemon(t *testing.T) {
	span := func(from, to time.Duration) sla.Span {
		return sla.Span{From: journaltest.End().Add(from * time.Minute), To: journaltest.End().Add(to * time.Minute)}
	}
	parts := []archive.Part{{Node: "db1", Period: span(0, 30), Covered: []sla.Span{span(0, 10)}}, {Node: "db1", Period: span(30, 60), Covered: []sla.Span{span(40, 59)}}}
	if got := withoutJudged([]sla.Span{span(20, 62)}, "db1", parts); !slices.Equal(got, []sla.Span{span(59, 62)}) {
		t.Errorf("got %v", got)
	}
}

// BenchmarkMonth makes the page of a month from 13 months of three nodes, with copies of recorded failovers.
func BenchmarkMonth(b *testing.B) {
	h, _ := takeOver(b, journaltest.Write(b, "../incident/testdata"))
	samples := slices.DeleteFunc(slices.Clone(h.Records), func(r incident.Record) bool { return r.Outcome != incident.Restored })
	now := journaltest.End()
	for _, perDay := range []int{1, 24} {
		store := archive.In(b.TempDir())
		size := fillStore(b, store, samples, sla.Span{From: now.AddDate(0, -14, 0), To: now}, 24*time.Hour/time.Duration(perDay))
		for _, ago := range []int{1, 13} {
			b.Run(fmt.Sprintf("failovers-a-day=%d/months-ago=%d", perDay, ago), func(b *testing.B) {
				terms := tenMinutes(b)
				terms.Month, _ = sla.ParseMonth(now.AddDate(0, -ago, 0).Format("2006-01"), now)
				alone := func(context.Context, string, string, func([]byte) bool) ([][]byte, error) { return nil, nil }
				for b.Loop() {
					page := withoutJournal().withCluster(archive.Gather(b.Context(), store, alone, terms.Month), nil).Page(terms, now)
					if err := (Printer{Out: io.Discard, Now: now}).PrintPage(page, "test"); err != nil || page.Verdict.Outcome != slo.Met || len(page.Records) < 28*perDay {
						b.Fatal(err, page.Verdict)
					}
				}
				b.ReportMetric(float64(size)/1e6, "MB-stored")
			})
		}
	}
}

// fillStore stores one of the samples for each interval and node, and returns the size of the files.
func fillStore(b *testing.B, store archive.Store, samples []incident.Record, period sla.Span, interval time.Duration) (size int) {
	b.Helper()
	for _, node := range []string{"db1", "db2", "db3"} {
		p := archive.Part{Node: node, Period: period, Covered: []sla.Span{period}}
		for i := range int(period.Length() / interval) {
			r := shifted(b, samples[i%len(samples)], period.From.Add(time.Duration(i)*interval))
			r.ID, r.Observers = fmt.Sprint("incident", i), []string{node}
			p.Records = append(p.Records, journal.WrittenRecord{Written: r.End.At, Record: r})
		}
		files, err := archive.Split(p)
		if err == nil {
			err = store.Put(files...)
		}
		if err != nil {
			b.Fatal(err)
		}
		for _, f := range files {
			size += len(f.Content)
		}
	}
	return size
}

// shifted returns a copy of a record that begins in the hour of at. The samples are all from one hour.
func shifted(b *testing.B, r incident.Record, at time.Time) (moved incident.Record) {
	b.Helper()
	const hour = "2006-01-02T15"
	text, err := r.MarshalJSON()
	if err == nil {
		err = moved.UnmarshalJSON([]byte(strings.ReplaceAll(string(text), r.Begin.At.Format(hour), at.Format(hour))))
	}
	if err != nil {
		b.Fatal(err)
	}
	return moved
}
