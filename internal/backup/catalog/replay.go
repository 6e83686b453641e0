package catalog

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// Segment is a part of a replay: the transactions after From up to To, from the binary logs of one
// node.
type Segment struct {
	Logs     Logs
	From, To GTID
}

// Replay returns the binary logs that lead from a backup to a position; the zero GTID means as far
// as possible. Usually, one node has all these binary logs. A node that took a full copy (SST)
// since the backup has only the later ones.
func (c Catalog) Replay(b Backup, to GTID) ([]Segment, error) {
	switch {
	case b.GTID.IsZero() && to.IsZero():
		return nil, nil
	case b.GTID.IsZero():
		return nil, fmt.Errorf("the backup %s has no GTID, because wsrep_gtid_mode was off; to restore exactly this backup, replace --before with: --backup %s", b.ID, b.ID)
	case !to.IsZero() && to.Domain != b.GTID.Domain:
		return nil, fmt.Errorf("%s is not a transaction of the cluster, whose GTIDs begin with %d-", to, b.GTID.Domain)
	case !to.IsZero() && to.Seqno < b.GTID.Seqno:
		return nil, fmt.Errorf("the last transaction in the backup %s is %s, which is later than %s; choose an older backup from: holdfast-backup list", b.ID, b.GTID, to)
	}
	logs := slices.DeleteFunc(slices.Clone(c.Logs), func(l Logs) bool { return l.Cluster != b.Cluster })
	var segments []Segment
	for position := b.GTID; to.IsZero() || position.Seqno < to.Seqno; {
		next, ok := furthest(logs, position)
		if !ok && to.IsZero() {
			break
		}
		if !ok {
			return nil, fmt.Errorf("the binary logs in the store end at %s, before %s; on the other nodes, run holdfast-backup logs, or choose an earlier point", position, to)
		}
		end := next.To
		if !to.IsZero() && end.Seqno > to.Seqno {
			end = to
		}
		segments = append(segments, Segment{Logs: next, From: position, To: end})
		position = end
	}
	return segments, nil
}

// RecoverableUntil returns the time until which the store has all transactions since a backup. This
// is the time of the backup if no binary logs continue it.
func (c Catalog) RecoverableUntil(b Backup) time.Time {
	until := b.Time
	segments, err := c.Replay(b, GTID{})
	if err != nil || b.GTID.IsZero() {
		return until
	}
	end := b.GTID
	if len(segments) > 0 {
		end = segments[len(segments)-1].To
	}
	for _, l := range c.Logs {
		if l.Cluster == b.Cluster && l.continues(end) && l.To.Seqno == end.Seqno && l.Time.After(until) {
			until = l.Time
		}
	}
	return until
}

// Choose returns the newest proven backup that is from before a time or from before a transaction.
// The caller sets at most one of the two arguments. If both are zero, every proven backup is
// suitable. The catalog must be that of one cluster; see [Catalog.Of].
func (c Catalog) Choose(before time.Time, transaction GTID) (Backup, error) {
	b, ok := c.newestProven(func(b Backup) bool {
		switch {
		case !before.IsZero():
			return !b.Time.IsZero() && b.Time.Before(before)
		case !transaction.IsZero():
			return !b.GTID.IsZero() && b.GTID.Seqno < transaction.Seqno
		}
		return true
	})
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
