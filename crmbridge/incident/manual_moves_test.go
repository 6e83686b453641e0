package incident

import (
	"slices"
	"testing"
	"time"
)

// TestManualMoveAndDisconnectedNode: a disconnected node sees the loss of the node with the floating IP.
// This must not hide a later interruption there. The nodes have different CIBs, which a scenario cannot
// describe.
func TestManualMoveAndDisconnectedNode(t *testing.T) {
	recordsOn := func(node string, lines ...string) []Record {
		events := eventsOf(t, append([]string{"0.000 maintenance"}, lines...)...)
		for i := range events {
			events[i].Observer = node
		}
		return track(events)
	}
	merged := Merge(slices.Concat(
		recordsOn("db1", "100.000 address- db1", "400.000 left db3", "400.050 lost db3", "400.100 down db3"),
		recordsOn("db2", "104.000 address+ db2", "400.000 left db3", "400.050 lost db3", "400.100 down db3",
			"800.000 died db2", "815.000 view db2 Primary 2", "817.000 synced db2"),
		recordsOn("db3", "400.000 quorum- db3", "400.000 left db1", "400.000 left db2", "400.050 lost db1", "400.060 lost db2"),
	))
	last := merged[len(merged)-1]
	if last.Cause.Kind != DatabaseDied || last.Interruption() != 17*time.Second {
		t.Errorf("the last record is %s with an interruption of %v, want %s with 17s", last.Cause.Kind, last.Interruption(), DatabaseDied)
	}
}
