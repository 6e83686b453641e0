package history

import (
	"context"
	"time"

	"holdfast/backup/catalog"
	"holdfast/internal/system/binlog"
)

// candidate is the next transaction of a source.
type candidate struct {
	binlog.Transaction
	source    *source          // nil: there is none
	position  catalog.Position // in the numbers of the main source
	restarted time.Time        // of its source
	// checkedUpTo is the highest of these numbers that the logs of another node reach.
	checkedUpTo uint64
}

// findNext returns the transaction after a cursor. If main lacks numbers there, it is the first one that another node has
// in their place. to is the end of the segment.
func (j *joiner) findNext(ctx context.Context, main *source, at, to catalog.Cursor) (candidate, error) {
	t, ok, err := main.peek(ctx)
	own := candidate{Transaction: t, source: main, position: t.Position()}
	if !ok {
		own = candidate{position: catalog.Position{Number: main.logs.End().GTID.Seqno + 1}}
	}
	hasHole := own.position.Number > at.GTID.Seqno+1 && (at.GTID.Seqno < to.Limit(at.Last) || to.IsAfter(own.position, at.Last))
	// A server that bootstraps the cluster uses the numbers of its last holes again.
	if own.restarted = main.restarted; err != nil || !hasHole && (own.restarted.IsZero() || at.Last.Seqno == 0) {
		return own, err
	}
	best := own
	for _, l := range j.catalog.OtherLogs(main.logs.Node, at) {
		other, err := j.borrow(ctx, l, at, own)
		if err != nil {
			return best, err
		}
		checkedUpTo := max(best.checkedUpTo, other.checkedUpTo)
		if other.source != nil && (best.source == own.source || other.precedes(best)) {
			best = other
		}
		best.checkedUpTo = checkedUpTo
	}
	return best, nil
}

// borrow returns the transaction after a cursor in the logs of another node, if it comes before own, the next one of the
// main source.
func (j *joiner) borrow(ctx context.Context, l catalog.Logs, at catalog.Cursor, own candidate) (candidate, error) {
	s, err := j.open(ctx, l, l.Locate(at))
	if err != nil {
		return candidate{}, err
	}
	number, err := s.seek(ctx, l.Locate(at))
	if err != nil {
		return candidate{}, err
	}
	skipped, err := s.skip(ctx, j.recent) // if the other node counts further
	if number = max(number, skipped); err != nil {
		return candidate{}, err
	}
	t, ok, err := s.peek(ctx)
	if at.Last.Seqno != s.read.Last.Seqno && l.Locate(at) == at && at.Last.Seqno > 0 && (t.Seqno == 0 || own.Seqno == 0) {
		return candidate{}, err // without the last seqno in both logs, only another seqno can show the order
	}
	c := candidate{Transaction: t, source: s, restarted: s.restarted, checkedUpTo: at.GTID.Seqno + max(l.End().GTID.Seqno, number) - number}
	if c.position = (catalog.Position{Number: at.GTID.Seqno + t.GTID.Seqno - number, Seqno: t.Seqno}); !ok || !c.precedes(own) {
		return candidate{checkedUpTo: c.checkedUpTo}, err
	}
	if c.position.Number >= own.position.Number {
		c.position.Number = min(at.GTID.Seqno+1, own.position.Number-1)
	}
	return c, nil
}

// precedes reports whether the cluster has a transaction of other logs before own. Between two transactions with a seqno,
// all nodes count in step, unless a server starts there: then only the times are left.
func (c candidate) precedes(own candidate) bool {
	switch {
	case own.source == nil:
		return c.position.Number < own.position.Number || c.Time.Before(own.restarted)
	case c.Seqno > 0 && own.Seqno > 0:
		return c.Seqno < own.Seqno
	case c.IsSame(own.Transaction):
		return false
	case (!c.restarted.IsZero() || !own.restarted.IsZero()) && !c.Time.Equal(own.Time):
		return c.Time.Before(own.Time)
	}
	return c.position.Number < own.position.Number
}
