package report

import (
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast/crmbridge/archive"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/sla"
)

// KeepJournal copies into the store what only this node's journal has of the runs before started: those of a release without
// a store, and the end of a run that crashed or had a full disk.
func KeepJournal(ctx context.Context, store archive.Store, started time.Time) error {
	since := store.JournalReadUntil()
	if since.Equal(started) {
		return nil
	}
	if since.Before(started) { // otherwise the clock was set back
		l, err := journal.ReadBetween(ctx, since, started)
		if err == nil {
			err = storeLog(l, store)
		}
		if err != nil {
			return fmt.Errorf("take the records over from the journal: %w", err)
		}
	}
	return store.SetJournalReadUntil(started)
}

// storeLog stores the records and the covered times of runs that have ended, unless the store has them.
func storeLog(l *journal.Log, store archive.Store) error {
	h, err := newHistory(l, time.Time{})
	if err != nil || len(h.runs) == 0 {
		return err
	}
	stored := archive.Stored(store, l.Oldest(), time.Now()).Parts
	covered, _ := h.intactCoverage(sla.Span{})
	written := newestOnly(slices.Clone(h.written))
	for _, node := range l.Nodes() { // several if it was renamed
		p := archive.Part{Node: node, Covered: covered[node]}
		for _, run := range h.runs {
			if run.Node == node {
				p.Period = p.Period.Hull(sla.Span{From: run.From, To: run.To})
			}
		}
		p.Records = slices.DeleteFunc(slices.Clone(written), func(r journal.WrittenRecord) bool { return r.Node != node })
		files, err := archive.Split(withoutStored(p, stored))
		if err == nil {
			err = store.Put(files...)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// withoutStored removes from a part what the stored parts of its node have. The daemon and journald note the same moment
// with slightly different times.
func withoutStored(p archive.Part, stored []archive.Part) archive.Part {
	const slack = 500 * time.Millisecond
	p.Covered = withoutJudged(p.Covered, p.Node, stored)
	known := map[string][]journal.WrittenRecord{}
	for _, s := range stored {
		if s.Node != p.Node {
			continue
		}
		for _, r := range s.Records {
			known[r.Record.ID] = append(known[r.Record.ID], r)
		}
	}
	p.Records = slices.DeleteFunc(p.Records, func(r journal.WrittenRecord) bool {
		return slices.ContainsFunc(known[r.Record.ID], func(k journal.WrittenRecord) bool {
			return k.Record.IsSameIncident(r.Record) && k.Record.Revision >= r.Record.Revision && k.Written.After(r.Written.Add(-slack))
		})
	})
	return p
}

// withoutJudged removes from the covered times of a journal those about which the parts of its node decide. The daemon has
// seen all events, and a journal that has lost the first ones no longer shows a maintenance or an isolation.
func withoutJudged(covered []sla.Span, node string, parts []archive.Part) []sla.Span {
	var periods, judged []sla.Span
	for _, p := range parts {
		if p.Node == node {
			periods, judged = append(periods, p.Period), append(judged, p.Covered...)
		}
	}
	for _, s := range sla.Merge(periods) {
		if s.To = s.To.Add(-archive.RecordDelay); s.Length() > 0 {
			judged = append(judged, s)
		}
	}
	for _, s := range sla.Merge(judged) {
		covered = sla.Without(covered, s)
	}
	return covered
}
