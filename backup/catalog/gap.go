package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// archivePause is the longest usual time between two archives of a node.
const archivePause = 10 * time.Minute

// Gap is a time for which no node has archived binary logs.
type Gap struct {
	After GTID      // the last transaction before the gap
	Node  string    // in whose logs it has this number
	Since time.Time // the cluster had no later transaction than After at this time
	Cause string    // "": there is no gap
	// IsRecorded is true if a node has raised an alarm for the cause.
	IsRecorded bool
	// MayClose is true if the next archive of another node is due in a few minutes, and will probably fill the gap.
	MayClose bool
}

// GapError means that a gap lies between a backup and the target.
type GapError struct {
	Gap
	Backup Backup
	own    string // the node on which the operator works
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
		safe += " --before " + e.After.Next().On(e.Node, e.own)
	}
	return fmt.Sprintf("%s; the last safe point is: %s; to go on without the missing transactions, add --accept-loss. "+
		"If another node has them, first run there: holdfast-backup logs", e.Fact(), safe)
}

// addGap appends a gap at the end of the route, if it has a cause.
func (r *Route) addGap(g Gap) {
	if g.Cause != "" {
		g.After, g.Node, g.Since = cmp.Or(g.After, r.end.GTID), r.node, r.Until
		r.Gaps = append(r.Gaps, g)
	}
}

// gapOf returns the gap that a fault has caused; none for the zero Fault.
func gapOf(f Fault) Gap {
	if f.Kind == "" {
		return Gap{}
	}
	return Gap{Cause: "on " + f.Node + ", " + f.Problem, IsRecorded: f.Kind == UnsuitableLogs}
}

// findGapAtBackup returns why no binary logs can continue a backup, although the cluster has some.
func (c Catalog) findGapAtBackup(b Backup) Gap {
	switch {
	case c.IsAbandoned(b.Seqno, b.Time) && !b.GTID.IsZero():
		return Gap{Cause: "the cluster has gone back to an earlier state than the backup, as after a forced bootstrap"}
	case !b.GTID.IsZero() || !c.NeedsLogs(Policy{}):
		return Gap{}
	}
	// The record of a fault that still lasts can be older than the backup.
	return gapOf(c.newestFault(func(f Fault) bool { return f.Kind == UnsuitableLogs && f.Time.After(b.Begun.Add(-FaultRenewal)) }))
}

// findGap returns the gap between the end of a route and the next logs, which are zero if there are none.
//
// A gap need not lack a number: if no server has logged for some time, all go on with the number in their logs.
func (c Catalog) findGap(r Route, next Logs) Gap {
	isEnd := next.Snapshot == ""
	isApart := !isEnd && !next.continues(r.end)
	gap := gapOf(c.newestFault(func(f Fault) bool {
		isBetween := f.Time.After(r.Until) && (isEnd || !f.Time.After(next.Archived))
		switch f.Kind {
		case UnsuitableLogs:
			return isBetween && (isEnd || isApart || f.Node == next.Node && !next.overlaps(r.end) && next.From.Seqno == r.end.GTID.Seqno)
		case Outvoted:
			return isBetween && isApart
		case DefectiveLogs: // it has the time of its archive, which can reach beyond the gap
			return isBetween && isEnd || isApart
		default:
			return false
		}
	}))
	if isApart && gap.Cause == "" {
		gap.Cause = fmt.Sprintf("those of %s begin anew after %s, as after a state transfer, or if the server has deleted logs that were not archived", next.Node, next.From)
	}
	gap.MayClose = isApart && !gap.IsRecorded && slices.ContainsFunc(c.Logs, func(l Logs) bool {
		isRecent := next.Archived.Sub(l.Archived) < archivePause && !l.Time.After(r.Until)
		return l.Node != next.Node && isRecent && l.Archived.Equal(c.lastArchived(l.Node))
	})
	// The next logs use numbers again, so the transactions that had them before may have been rejected.
	if n := len(r.Segments); isApart && n > 0 && next.From.Seqno < r.end.GTID.Seqno {
		gap.After = r.end.GTID
		gap.After.Seqno = max(next.From.Seqno, r.Segments[n-1].From.GTID.Seqno)
	}
	return gap
}
