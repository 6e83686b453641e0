package catalog

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// Target is the state to which the binary logs are to lead. With neither To nor Before, it is the
// newest state.
type Target struct {
	To       GTID      // the last transaction
	Before   time.Time // the first transaction of this time, or a later one, is not replayed
	SkipGaps bool
}

// Segment is a part of a route: the transactions after From up to To, from the binary logs of one
// node.
type Segment struct {
	Logs     Logs
	From, To GTID
}

// Gap is a time for which no node has archived binary logs.
type Gap struct {
	After GTID      // the last transaction before the gap
	Since time.Time // the cluster had no later transaction than After at this time
	Cause string
	// IsRecorded is true if a node has raised an alarm for the cause.
	IsRecorded bool
}

// Route is how the binary logs in the store lead from a backup to a target.
type Route struct {
	Segments []Segment
	Gaps     []Gap
	Until    time.Time // the logs have the newest state of this time, apart from the gaps
}

// GapError means that a gap lies between a backup and the target.
type GapError struct {
	Gap
	Backup Backup
}

// Fact describes the gap without advice.
func (e GapError) Fact() string {
	after := e.After.String()
	if e.After.IsZero() {
		after = "the backup " + e.Backup.ID
	}
	return fmt.Sprintf("the binary logs in the store have a gap after %s (%s)", after, e.Cause)
}

func (e GapError) Error() string {
	safe := "--backup " + e.Backup.ID
	if !e.After.IsZero() {
		safe += " --before " + e.After.Next().String()
	}
	return fmt.Sprintf("%s; the last safe point is: %s; to go on without the missing transactions, add --skip-gaps. "+
		"If another node has them, first run there: holdfast-backup logs", e.Fact(), safe)
}

// ErrNotArchived means that the binary logs in the store end before the target.
var ErrNotArchived = errors.New("the binary logs in the store end")

// Route returns the binary logs that lead from a backup to a target. Usually, one node has them all. A
// node that took a full copy (SST) since the backup has only the later ones.
func (c Catalog) Route(b Backup, t Target) (Route, error) {
	switch {
	case t.To.IsZero():
	case b.GTID.IsZero():
		return Route{}, fmt.Errorf("the backup %s has no GTID, because it was made without binary logs; to restore exactly this backup, replace --before with: --backup %s", b.ID, b.ID)
	case t.To.Domain != b.GTID.Domain:
		return Route{}, fmt.Errorf("%s is not a transaction of the cluster, whose GTIDs begin with %d-", t.To, b.GTID.Domain)
	case t.To.Seqno < b.GTID.Seqno:
		return Route{}, fmt.Errorf("the last transaction in the backup %s is %s, which is later than %s; choose an older backup from: holdfast-backup list", b.ID, b.GTID, t.To)
	}
	r, end := c.Of(b.Cluster).follow(b)
	r.Gaps = slices.DeleteFunc(r.Gaps, func(g Gap) bool {
		return !t.To.IsZero() && t.To.Seqno <= g.After.Seqno || !t.Before.IsZero() && !t.Before.After(g.Since)
	})
	switch {
	case len(r.Gaps) > 0 && !t.SkipGaps:
		return r, GapError{Gap: r.Gaps[0], Backup: b}
	case len(r.Gaps) > 0 && r.Gaps[len(r.Gaps)-1].After == end: // the operator accepts that the logs end there
	case t.To.Seqno > end.Seqno:
		return r, fmt.Errorf("%w at %s, before %s; on the other nodes, run holdfast-backup logs, or choose an earlier point", ErrNotArchived, end, t.To)
	case t.Before.After(r.Until):
		return r, fmt.Errorf("the store has the transactions until %s only; choose an earlier time, or restore everything until then: replace --before with: --backup %s", FormatTime(r.Until), b.ID)
	}
	if !t.To.IsZero() {
		r.Segments = slices.DeleteFunc(r.Segments, func(s Segment) bool { return s.From.Seqno >= t.To.Seqno })
		if last := len(r.Segments) - 1; last >= 0 && r.Segments[last].To.Seqno > t.To.Seqno {
			r.Segments[last].To = t.To
		}
	}
	return r, nil
}

// follow returns the route from a backup to the end of the binary logs, across all gaps, and that end.
// The catalog must be that of the backup's cluster.
func (c Catalog) follow(b Backup) (r Route, end GTID) {
	r.Until, end = b.Time, b.GTID
	c.Logs = c.usableLogs()
	if end.IsZero() {
		// The record of a fault that still lasts can be older than the backup.
		if gap := c.findGap(end, b.Begun.Add(-FaultRenewal), Logs{}); gap.Cause != "" && c.NeedsLogs(Policy{}) {
			gap.Since = b.Time
			r.Gaps = []Gap{gap}
		}
		return r, end
	}
	logs := slices.DeleteFunc(slices.Clone(c.Logs), func(l Logs) bool { return l.To.Domain != end.Domain || l.To.Seqno <= l.From.Seqno })
	for {
		for _, l := range c.Logs {
			if l.continues(end) && l.To.Seqno == end.Seqno && l.Time.After(r.Until) {
				r.Until = l.Time
			}
		}
		start, hasMore := nextStart(logs, end)
		start = GTID{Domain: end.Domain, Server: end.Server, Seqno: max(start.Seqno, end.Seqno)}
		next, _ := furthest(logs, start)
		if gap := c.findGap(end, r.Until, next); gap.Cause != "" {
			r.Gaps = append(r.Gaps, gap)
		}
		if !hasMore {
			return r, end
		}
		r.add(Segment{Logs: next, From: start, To: next.To})
		end = next.To
	}
}

// add appends a segment. Where its logs overlap with those before, they replace them: the last
// transactions of a node that has left the cluster may have been rejected.
func (r *Route) add(s Segment) {
	if last := len(r.Segments) - 1; last >= 0 && r.Segments[last].To.Seqno == s.From.Seqno {
		s.From.Seqno = max(s.Logs.From.Seqno, r.Segments[last].From.Seqno)
		r.Segments[last].To = s.From
	}
	r.Segments = append(r.Segments, s)
}

// findGap returns the gap between a transaction, which was the last one at the time since, and the next logs, which are
// zero if there are none. Without a gap, the cause is "".
//
// A gap need not lack a number: if no server has logged for some time, all go on with the number in their logs.
func (c Catalog) findGap(after GTID, since time.Time, next Logs) Gap {
	isEnd, lacksNumbers := next.Snapshot == "", next.From.Seqno > after.Seqno
	f := c.newestFault(func(f Fault) bool {
		isBetween := f.Time.After(since) && (isEnd || !f.Time.After(next.Archived))
		switch f.Kind {
		case UnsuitableLogs:
			return isBetween && (isEnd || lacksNumbers || f.Node == next.Node && next.From.Seqno == after.Seqno)
		case Outvoted:
			return isBetween && lacksNumbers
		case DefectiveLogs: // it has the time of its archive, which can reach beyond the gap
			return isBetween && isEnd || lacksNumbers
		default:
			return false
		}
	})
	gap := Gap{After: after, Since: since, IsRecorded: f.Kind == UnsuitableLogs}
	if f.Kind != "" {
		gap.Cause = "on " + f.Node + ", " + f.Problem
	} else if lacksNumbers {
		gap.Cause = fmt.Sprintf("those of %s begin only after %s, as after a state transfer, or if the server has deleted logs that were not archived", next.Node, next.From)
	}
	return gap
}

// RecoverableUntil returns the time until which the store has all transactions since a backup. This
// is the time of the backup if no binary logs continue it.
func (c Catalog) RecoverableUntil(b Backup) time.Time {
	r, _ := c.Of(b.Cluster).follow(b)
	if len(r.Gaps) > 0 {
		return r.Gaps[0].Since
	}
	return r.Until
}

// Choose returns the newest proven backup that is from before a time or from before a transaction.
// The caller sets at most one of the two arguments. If both are zero, every proven backup is
// suitable. The catalog must be that of one cluster; see [Catalog.Of].
//
// No binary logs continue a backup that has no GTID. So an older backup is better if its logs lead further.
func (c Catalog) Choose(before time.Time, transaction GTID) (Backup, error) {
	isSuitable := func(b Backup) bool {
		switch {
		case !before.IsZero():
			return !b.Time.IsZero() && b.Time.Before(before)
		case !transaction.IsZero():
			return !b.GTID.IsZero() && b.GTID.Seqno < transaction.Seqno
		}
		return true
	}
	b, ok := c.newestProven(isSuitable)
	if ok && b.GTID.IsZero() {
		older, ok := c.newestProven(func(b Backup) bool { return isSuitable(b) && !b.GTID.IsZero() })
		if ok && c.RecoverableUntil(older).After(b.Time) {
			return older, nil
		}
	}
	switch {
	case ok:
		return b, nil
	case len(c.Backups) == 0:
		return b, errors.New("the store has no backup of this cluster; to make one, run: holdfast-backup run")
	case before.IsZero() && transaction.IsZero():
		return b, fmt.Errorf("no backup in the store is proven; to restore the newest one into a scratch server, run: holdfast-backup verify %s", c.last().ID)
	}
	return b, errors.New("the store has no proven backup (tested by a restore) of this cluster from before the chosen time or transaction; to use an untested backup, or one of another cluster, add --backup with its name from: holdfast-backup list")
}
