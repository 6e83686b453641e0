package history

import (
	"testing"
	"time"

	"holdfast/internal/rules/gtid"
)

// A node that aligns its GTIDs deletes the logs with which it could confirm the gap.
func TestGapBeforeAMarkIsNoHole(t *testing.T) {
	mark := gtid.NextMark(7, time.Unix(1_800_000_000, 0))
	for number, isDoubtful := range map[uint64]bool{mark: false, mark + 1: true, 10: true} {
		var r Result
		next := candidate{GTID: gtid.GTID{Seqno: number}, position: gtid.Position{Number: number}}
		if r.count(7, next, number); len(r.Shortfalls()) > 0 != isDoubtful {
			t.Errorf("%d after 7: %v", number, r.Shortfalls())
		}
	}
}
