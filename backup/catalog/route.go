package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Target is the state to which the binary logs are to lead. With neither To nor Before, it is the
// newest state.
type Target struct {
	To       Cursor
	Node     string    // in whose logs To has its number, if it is only a number and the store has these logs
	Before   time.Time // the first transaction of this time, or a later one, is not replayed
	SkipGaps bool
}

// Segment is a part of a route: the transactions between two cursors in one archive.
type Segment struct {
	Logs     Logs
	From, To Cursor
	// IsUnconfirmed is true if only the numbers show that the logs continue what is before them.
	IsUnconfirmed bool
}

// Route is how the binary logs in the store lead from a backup to a target.
type Route struct {
	Segments []Segment
	Gaps     []Gap
	Until    time.Time // the logs have the newest state of this time, apart from the gaps
	IsOld    bool      // see EarlierRelease

	end  Cursor
	node string // in whose logs end has its number
}

// Seqno returns the last transaction of the cluster that the logs reach, in Galera's count; 0 if it is unknown.
func (r Route) Seqno() int64 { return max(r.end.Seqno, r.end.Last.Seqno) }

// EarlierRelease is the note for a route with the field IsOld.
const EarlierRelease = "an earlier release has made the backup or archived binary logs without Galera's position in them, so they are joined by their GTIDs"

// ErrNotArchived means that the binary logs in the store end before the target.
var ErrNotArchived = errors.New("the binary logs in the store end")

// Route returns the binary logs that lead from a backup to a target. Usually, one node has them all. A
// node that took a full copy (SST) since the backup has only the later ones.
func (c Catalog) Route(b Backup, t Target) (Route, error) {
	to := t.To.GTID
	c = c.Usable(b)
	own := c.logsWith(t)
	switch {
	case to.IsZero():
	case b.GTID.IsZero():
		return Route{}, fmt.Errorf("the backup %s has no GTID, because it was made without binary logs; to restore exactly this backup, replace --before with: --backup %s", b.ID, b.ID)
	case to.Domain != b.GTID.Domain:
		return Route{}, fmt.Errorf("%s is not a transaction of the cluster, whose GTIDs begin with %d-", to, b.GTID.Domain)
	case compareLogged(t.To, b.Cursor()) < 0 && (own.Snapshot == "" || own.Node == b.Node):
		return Route{}, b.TooLateError(to)
	}
	r, isReached := c.follow(b, t.To, own)
	r.IsOld = len(r.Segments) > 0 && b.Last.Seqno == 0 || slices.ContainsFunc(r.Segments, func(s Segment) bool { return !s.Logs.HasPositions })
	r.Gaps = slices.DeleteFunc(r.Gaps, func(g Gap) bool { return !t.Before.IsZero() && !t.Before.After(g.Since) })
	switch {
	case len(r.Gaps) > 0 && !t.SkipGaps:
		return r, GapError{Gap: r.Gaps[0], Backup: b, own: t.Node}
	case len(r.Gaps) > 0 && r.Gaps[len(r.Gaps)-1].After == r.end.GTID: // the operator accepts that the logs end there
	case !to.IsZero() && !isReached:
		return r, fmt.Errorf("%w at %s, before %s; on the other nodes, run holdfast-backup logs, or choose an earlier point", ErrNotArchived, r.end.GTID, to)
	case t.Before.After(r.Until):
		return r, fmt.Errorf("the store has the transactions until %s only; choose an earlier time, or restore everything until then: replace --before with: --backup %s", FormatTime(r.Until), b.ID)
	}
	return r, nil
}

// TooLateError returns the error for a state that is older than the backup.
func (b Backup) TooLateError(to GTID) error {
	return fmt.Errorf("the backup %s (%s on %s) has later transactions than %s; choose an older backup from: holdfast-backup list", b.ID, b.GTID, b.Node, to)
}

// logsWith returns the newest archive in which the number of a target has its meaning; zero if there is none.
func (c Catalog) logsWith(t Target) Logs {
	for _, l := range slices.Backward(c.Logs) {
		if number := t.To.GTID.Seqno; !t.To.hasSeqno() && l.Node == t.Node && l.First.Seqno > 0 && l.First.Number <= number && number <= l.End().GTID.Seqno {
			return l
		}
	}
	return Logs{}
}

// follow returns the route from a backup to a cursor, across all gaps, and whether the logs reach that cursor. With the
// zero cursor, it follows the logs to their end. The route ends in the archive last, unless that is zero.
func (c Catalog) follow(b Backup, to Cursor, last Logs) (r Route, isReached bool) {
	r = Route{Until: b.Time, end: b.Cursor(), node: b.Node}
	if gap := c.findGapAtBackup(b); gap.Cause != "" || b.GTID.IsZero() {
		if to.GTID != b.GTID || b.GTID.IsZero() {
			r.addGap(gap)
		}
		return r, to.GTID == b.GTID
	}
	for logs := slices.Clone(c.Logs); ; {
		if isLast := last.Snapshot == "" || len(r.Segments) > 0 && r.Segments[len(r.Segments)-1].Logs == last; isLast && r.endAt(to) {
			return r, true
		}
		next := r.chooseNext(logs)
		if last.Snapshot != "" && (last.continues(r.end) || next.Snapshot == "") {
			next = last
		}
		r.addGap(c.findGap(r, next))
		if next.Snapshot == "" {
			return r, false
		}
		r.add(next, next == last)
		logs = slices.DeleteFunc(logs, func(l Logs) bool { return l == next })
	}
}

// chooseNext returns the archive with which the route goes on; zero if none has anything new. It is the one that leads
// furthest, and else the first one after a gap.
func (r *Route) chooseNext(logs []Logs) Logs {
	var bySeqno, byNumber, apart Logs
	for _, l := range logs { // the oldest first
		switch isFurther := func(best Logs) bool { return best.Snapshot == "" || compareApplied(l.End(), best.End()) >= 0 }; {
		case !r.gainsFrom(l):
		case l.overlaps(r.end):
			if isFurther(bySeqno) {
				bySeqno = l
			}
		case l.continues(r.end):
			if isFurther(byNumber) {
				byNumber = l
			}
		case apart.Snapshot == "" || cmp.Or(compareStarts(apart, l), compareApplied(l.End(), apart.End())) >= 0:
			apart = l
		}
	}
	// Numbers are the weaker link. But if a node has begun new logs, the end of its old ones may have been rejected.
	if byNumber.Node == bySeqno.Node && byNumber.Archived.After(bySeqno.Archived) {
		return byNumber
	}
	return cmp.Or(bySeqno, byNumber, apart)
}

// gainsFrom reports whether an archive has transactions after the end of the route, or shows that there were none until a
// later time.
func (r *Route) gainsFrom(l Logs) bool {
	end := l.End()
	switch {
	case l.Time.IsZero() && l.From == l.To:
		return false
	case !l.overlaps(r.end) && end.Seqno > 0 && end.Seqno <= r.end.Seqno: // its numbers may be others
		return l.continues(r.end) && end.GTID == r.end.GTID && end.Seqno == r.end.Seqno && l.Time.After(r.Until)
	}
	return cmp.Or(compareApplied(end, r.end), l.Time.Compare(r.Until)) > 0
}

// compareStarts orders archives by their first transactions.
func compareStarts(a, b Logs) int {
	if a.First.Seqno > 0 && b.First.Seqno > 0 {
		return cmp.Compare(a.First.Seqno, b.First.Seqno)
	}
	return cmp.Compare(a.From.Seqno, b.From.Seqno)
}

// add continues the route with an archive. Where it overlaps the archive before, it replaces that one: the last
// transactions of a node that has left the cluster may have been rejected. An archive without new transactions is read
// only if it is needed.
func (r *Route) add(l Logs, isNeeded bool) {
	from := l.Locate(r.end)
	for n := len(r.Segments); n > 0 && l.overlaps(r.end); n-- {
		previous := &r.Segments[n-1]
		if from = previous.From; l.overlaps(from) {
			r.Segments = r.Segments[:n-1]
			continue
		}
		from = Cursor{GTID: GTID{Domain: l.To.Domain, Server: l.To.Server, Seqno: l.First.Number}, Last: l.First}
		previous.To = from
		break
	}
	if !l.continues(r.end) {
		from = Cursor{GTID: l.From}
	}
	isUnconfirmed := l.HasPositions && r.end.hasSeqno() && l.continues(r.end) && !l.overlaps(r.end) && !l.adjoins(r.end)
	if isNeeded || compareLogged(l.End(), from) != 0 {
		r.Segments = append(r.Segments, Segment{Logs: l, From: from, To: Cursor{GTID: l.End().GTID}, IsUnconfirmed: isUnconfirmed})
	}
	r.end, r.node = l.End(), l.Node
	if l.Time.After(r.Until) {
		r.Until = l.Time
	}
}

// endAt ends the route at a cursor. It returns false if the route does not reach it.
func (r *Route) endAt(to Cursor) bool {
	if to.GTID.IsZero() || compareApplied(r.end, to) < 0 && compareLogged(r.end, to) < 0 {
		return false
	}
	if n := len(r.Segments); n > 0 {
		r.Segments[n-1].To = r.Segments[n-1].Logs.Locate(to)
	}
	return true
}

// RecoverableUntil returns the time until which the store has all transactions since a backup. This
// is the time of the backup if no binary logs continue it.
func (c Catalog) RecoverableUntil(b Backup) time.Time {
	r, _ := c.Usable(b).follow(b, Cursor{}, Logs{})
	if len(r.Gaps) > 0 {
		return r.Gaps[0].Since
	}
	return r.Until
}
