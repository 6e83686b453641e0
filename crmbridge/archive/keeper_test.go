package archive

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/sla"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// connected is the event after which a node would record an interruption.
func connected() incident.Event {
	return incident.Event{Kind: incident.ResourceKnown, Source: incident.FromCIB, Initial: true, Known: incident.ResourceInfo{Resource: "vip", Role: incident.RoleAddress}}
}

func failover(node, id string, at time.Time) incident.Record {
	from, to := incident.Point{At: at.UTC()}, incident.Point{At: at.Add(time.Second).UTC()}
	return incident.Record{
		Schema: incident.Schema, ID: id, Observers: []string{node}, Cause: incident.Cause{Kind: incident.NodeLost}, Outcome: incident.Restored,
		Begin: from, End: to, ServiceBack: to, Interruptions: []incident.Interruption{{From: from, To: to}},
	}
}

// startKeeper starts a keeper with a connected node. It ends as with a power cut.
func startKeeper(t *testing.T, s Store) (_ *Keeper, cutPower func()) {
	t.Helper()
	k := NewKeeper(s, "db1", time.Now(), slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	go k.Run(ctx)
	k.AddEvent(connected())
	return k, func() { synctest.Wait(); cancel(); synctest.Wait() }
}

// contents returns the covered times and the IDs of the records.
func contents(g Gathered) (covered []sla.Span, ids []string) {
	for _, p := range g.Parts {
		covered = append(covered, p.Covered...)
		for _, r := range p.Records {
			ids = append(ids, r.Record.ID)
		}
	}
	slices.Sort(ids)
	return sla.Merge(covered), ids
}

func checkContents(t *testing.T, g Gathered, wantCovered []sla.Span, wantIDs ...string) {
	t.Helper()
	covered, ids := contents(g)
	isSame := func(a, b sla.Span) bool { return a.From.Equal(b.From) && a.To.Equal(b.To) }
	if !slices.EqualFunc(covered, wantCovered, isSame) || !slices.Equal(ids, wantIDs) || len(g.Problems) > 0 {
		t.Errorf("covered %v, records %v, problems %v; want %v, %v", covered, ids, g.Problems, wantCovered, wantIDs)
	}
}

func TestPowerCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := In(t.TempDir())
		time.Sleep(23*time.Hour + 50*time.Minute)
		start := time.Now()
		at := func(minute time.Duration) time.Time { return start.Add(minute * time.Minute) }
		k, cutPower := startKeeper(t, s)
		time.Sleep(5 * time.Minute)
		k.AddEvent(incident.Event{Kind: incident.QuorumLost})
		time.Sleep(2 * time.Minute)
		k.AddEvent(incident.Event{Kind: incident.QuorumGained})
		time.Sleep(13 * time.Minute) // into the next day
		for range 2 {
			must(t, k.AddRecord(failover("db1", "a", time.Now())))
		}
		cutPower()
		checkContents(t, Stored(s, start, time.Now()), []sla.Span{{From: start, To: at(5)}, {From: at(7), To: at(19)}}, "a")
		if files, _ := os.ReadDir(string(s)); len(files) != 2 {
			t.Errorf("want one file for each day: %v", files)
		}
	})
}

func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state, start := filepath.Join(t.TempDir(), "missing"), time.Now()
		k, stop := startKeeper(t, In(state))
		must(t, k.AddRecord(failover("db1", "a", start)))
		time.Sleep(time.Hour)
		checkContents(t, Gather(t.Context(), In(t.TempDir()), among(k), sla.Span{From: start, To: time.Now()}), []sla.Span{{From: start, To: time.Now()}}, "a")
		must(t, os.Mkdir(state, 0o700))
		time.Sleep(2 * time.Minute)
		stop()
		checkContents(t, Stored(In(state), start, time.Now()), []sla.Span{{From: start, To: time.Now().Add(-RecordDelay)}}, "a")
	})
}

// TestClose: the journal is read again after a run of which the store may lack something.
func TestClose(t *testing.T) {
	for _, isJournalRead := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s, start := In(t.TempDir()), time.Now()
			k, stop := startKeeper(t, s)
			if isJournalRead {
				must(t, s.SetJournalReadUntil(start))
			}
			time.Sleep(10 * time.Second)
			stop()
			must(t, k.Close())
			checkContents(t, Stored(s, start, time.Now()), []sla.Span{{From: start, To: time.Now()}})
			if got := s.JournalReadUntil(); got.Equal(time.Now()) != isJournalRead {
				t.Errorf("journal read at the start: %v; read until %v", isJournalRead, got)
			}
		})
	}
}

func TestClockStepIsNotCovered(t *testing.T) {
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	l := newLedger("db1", incident.Moment{Wall: start})
	l.observe(connected(), incident.Moment{Wall: start})
	end := start.Add(10 * time.Hour)
	f, err := l.settle(incident.Moment{Wall: end, Mono: time.Minute}, 0)
	must(t, err)
	p, err := f.Part()
	must(t, err)
	checkContents(t, Gathered{Parts: []Part{p}}, []sla.Span{{From: end.Add(-time.Minute), To: end}})
}
