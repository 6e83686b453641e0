package history

import (
	"math"
	"time"

	"holdfast/internal/backup/catalog"
)

// bound is what an archive or a backup has recorded about the seqnos of the cluster's transactions.
type bound struct {
	catalog.Position
	// isUpper: no transaction up to Number has a higher seqno. Otherwise each later transaction has.
	isUpper bool
	logs    catalog.Logs // zero for a backup
	time    time.Time    // when the node still had this history
	owner   string       // for messages
}

// excludes reports whether a transaction cannot be of the same history as the bound.
func (b bound) excludes(p catalog.Position) bool {
	if b.isUpper {
		return p.Number <= b.Number && p.Seqno > b.Seqno
	}
	return p.Number > b.Number && p.Seqno <= b.Seqno
}

// bounds checks transactions against many bounds, in constant time for most transactions.
type bounds struct {
	all []bound
	// Up to the number validUpTo, a seqno must be above floor, and at most ceiling.
	validUpTo      uint64
	floor, ceiling int64
}

// newBounds returns the bounds in a catalog for the transactions after base. base itself is always right.
//
// A backup has no lower bound: its GTID is the last one in the log of its node, which may lack later ones.
func newBounds(c catalog.Catalog, base catalog.Backup) *bounds {
	var all []bound
	for _, b := range c.Backups {
		if b.ID == base.ID {
			b.Time = time.Unix(math.MaxInt32<<8, 0)
		}
		if b.GTID.Domain == base.GTID.Domain && !b.GTID.IsZero() {
			all = append(all, bound{Position: catalog.Position{Number: b.GTID.Seqno, Seqno: b.Seqno}, isUpper: true, time: b.Time, owner: "the backup " + b.ID})
		}
	}
	for _, l := range c.Logs {
		add := func(p catalog.Position, isUpper bool) {
			all = append(all, bound{Position: p, isUpper: isUpper, logs: l, time: l.Time, owner: "the logs of " + l.Node})
		}
		if l.To.Domain == base.GTID.Domain && l.Last.Seqno > 0 {
			add(l.Last, true)
			add(catalog.Position{Number: l.Last.Number - 1, Seqno: l.Last.Seqno - 1}, false)
		}
		if l.To.Domain == base.GTID.Domain && l.Applied.Seqno > 0 {
			add(l.Applied, false)
		}
	}
	return &bounds{all: all}
}

// check removes and returns the bounds that exclude a transaction. The numbers must not decrease from
// call to call.
func (b *bounds) check(p catalog.Position) (violated []bound) {
	if p.Number <= b.validUpTo && b.floor < p.Seqno && p.Seqno <= b.ceiling {
		return nil
	}
	b.validUpTo, b.floor, b.ceiling = math.MaxUint64, 0, math.MaxInt64
	kept := b.all[:0]
	for _, one := range b.all {
		if one.excludes(p) {
			violated = append(violated, one)
			continue
		}
		kept = append(kept, one)
		if one.Number >= p.Number {
			b.validUpTo = min(b.validUpTo, one.Number)
		}
		if one.isUpper && one.Number >= p.Number {
			b.ceiling = min(b.ceiling, one.Seqno)
		} else if !one.isUpper && one.Number < p.Number {
			b.floor = max(b.floor, one.Seqno)
		}
	}
	b.all = kept
	return violated
}
