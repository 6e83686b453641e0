package archive

import (
	"slices"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/sla"
)

// RecordDelay is the longest time from the begin of an interruption until its first record. Younger time is not saved as
// covered, because a power cut could lose that record.
const RecordDelay = time.Minute

// ledger turns the events and records of one run of the daemon into parts. It reads no clock.
type ledger struct {
	coverage  *incident.Coverage
	hasCIB    bool // before, the coverage is complete only for lack of events
	now       incident.Moment
	unsettled []sla.Span // covered, and in no part yet
	part      *draft
}

func newLedger(node string, now incident.Moment) *ledger {
	return &ledger{coverage: incident.NewCoverage(), now: now, part: newDraft(node, now.Wall)}
}

// advance lets the time pass. The time that a step of the clock skips is not covered.
func (l *ledger) advance(now incident.Moment) {
	passed, elapsed := sla.Span{From: l.now.Wall, To: now.Wall}, now.Mono-l.now.Mono
	if (now.Wall.Sub(l.now.Wall) - elapsed).Abs() > time.Second {
		passed.From = now.Wall.Add(-elapsed)
	}
	if l.now = now; l.hasCIB && l.coverage.IsComplete() && passed.Length() > 0 {
		l.unsettled = sla.Merge(append(l.unsettled, passed))
	}
}

// observe applies an event.
func (l *ledger) observe(e incident.Event, now incident.Moment) {
	l.advance(now)
	l.coverage.Apply(e)
	l.hasCIB = l.hasCIB || e.Initial && e.Source == incident.FromCIB
}

func (l *ledger) record(r incident.Record, now incident.Moment) error {
	return l.part.add(journal.WrittenRecord{Written: now.Wall, Record: r})
}

// settle returns the next version of the part, which covers the time until delay before now. If the part is full, or its
// day is over, it is the last version.
func (l *ledger) settle(now incident.Moment, delay time.Duration) (File, error) {
	l.advance(now)
	settled := sla.Span{To: now.Wall.Add(-delay)}
	l.part.Covered = sla.Merge(slices.Concat(l.part.Covered, sla.Clip(l.unsettled, settled)))
	l.unsettled = sla.Without(l.unsettled, settled)
	l.part.Period.To = now.Wall
	f, err := l.part.nextVersion()
	if l.part.isOver(now.Wall) {
		l.part = newDraft(l.part.Node, now.Wall)
	}
	return f, err
}
