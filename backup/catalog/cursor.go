package catalog

import (
	"cmp"
	"errors"
	"math"
	"strconv"
	"strings"

	"holdfast/internal/rules/gtid"
)

// GTID names a transaction of a backup or an archive.
type GTID = gtid.GTID

// Position is a GTID's number with Galera's seqno.
type Position = gtid.Position

// parsePosition reads the value of a tag; "" is the zero Position.
func parsePosition(text string) (p Position, err error) {
	if text == "" {
		return p, nil
	}
	number, seqno, _ := strings.Cut(text, ":")
	var seqnoError error
	p.Number, err = strconv.ParseUint(number, 10, 64)
	p.Seqno, seqnoError = strconv.ParseInt(seqno, 10, 64)
	return p, errors.Join(err, seqnoError)
}

// Cursor is a point between two transactions that can be found in the logs of every node: after the transaction with a
// seqno, and as many more numbers as lie between Last and GTID. Without Last, it is only a number.
type Cursor struct {
	GTID  GTID     // the last transaction before the point
	Last  Position // the last one with a seqno, in the same logs
	Seqno int64    // the server had applied all transactions up to this one, also those that it has not logged; 0: unknown

	unlogged uint64 // how many of the last numbers are not in the logs; the cluster may use them again
	exactOn  string // if Last is only an estimate, the node in whose logs GTID is exact
}

// hasSeqno reports whether the cursor is more than a number.
func (c Cursor) hasSeqno() bool { return c.Last.Seqno > 0 }

// Limit returns the highest number before the cursor in any log. previous is the last transaction with a seqno that
// was read from that log; without one, the cursor is still ahead.
func (c Cursor) Limit(previous Position) uint64 {
	switch {
	case !c.hasSeqno():
		return c.GTID.Seqno
	case previous.Seqno == 0:
		return math.MaxUint64
	case previous.Seqno > c.Last.Seqno: // the node of the cursor has not logged it
		return previous.Number + uint64(max(0, c.Seqno-previous.Seqno))
	}
	return previous.Number + uint64(c.Last.Seqno-previous.Seqno) + c.GTID.Seqno - c.Last.Number
}

// IsAfter reports whether the cursor is after a transaction of any log. previous is as for Limit.
func (c Cursor) IsAfter(transaction, previous Position) bool {
	if c.hasSeqno() && transaction.Seqno > 0 {
		return transaction.Seqno <= max(c.Last.Seqno, c.Seqno)
	}
	return transaction.Number <= c.Limit(previous)
}

// compareLogged orders cursors by the transactions that were logged before them.
func compareLogged(a, b Cursor) int {
	if !a.hasSeqno() || !b.hasSeqno() {
		return cmp.Compare(a.GTID.Seqno, b.GTID.Seqno)
	}
	return cmp.Or(cmp.Compare(a.Last.Seqno, b.Last.Seqno), cmp.Compare(a.GTID.Seqno-a.Last.Number, b.GTID.Seqno-b.Last.Number))
}

// compareApplied orders cursors by how far the cluster was. An outvoted node has logged more than the others, but they
// have applied more: the change of the membership has a seqno, too.
func compareApplied(a, b Cursor) int {
	if a.Seqno > 0 && b.Seqno > 0 && a.Seqno != b.Seqno {
		return cmp.Compare(a.Seqno, b.Seqno)
	}
	return compareLogged(a, b)
}
