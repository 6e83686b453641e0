package incident

import (
	"testing"
	"time"
)

// TestOldGap: a gap that ended long before an incident is not in its record.
func TestOldGap(t *testing.T) {
	for range 50 { // the order of the events in the map is random
		tracker := NewTracker("db2")
		for _, e := range healthyCluster() {
			tracker.Observe(e)
		}
		at := func(after time.Duration) Moment { return Moment{Wall: noon().Add(after)} }
		for _, source := range []Source{FromCorosync, FromFencer, FromJournal} {
			gap := Event{Kind: Gap, Source: source, Observer: "db2", Node: "db2", Basis: Measured, At: at(0), Seen: at(0)}
			tracker.Observe(gap)
			gap.Until, gap.Seen = noon().Add(2*time.Second), at(2*time.Second)
			tracker.Observe(gap)
		}
		tracker.Advance(noon().Add(10 * time.Minute))
		lost := Event{Kind: NodeChanged, Source: FromCIB, Observer: "db2", Node: "db3", CIB: "0.5.99", Basis: Measured, At: at(11 * time.Minute), Seen: at(11 * time.Minute)}
		lost.State = NodeState{Expected: "down"}
		tracker.Observe(lost)
		for _, r := range tracker.Advance(noon().Add(12 * time.Minute)) {
			if len(r.Gaps) > 0 {
				t.Fatalf("the record of %s has the gaps %+v", r.Cause.Kind, r.Gaps)
			}
		}
	}
}

// TestOpenGap: a record has the gap of a source that is still disconnected, however long ago it began.
func TestOpenGap(t *testing.T) {
	events := eventsOf(t,
		"0.000 disconnected fencer",
		"3600.000 failed vip monitor db1", "3600.060 begun vip stop db1", "3600.100 ended vip stop db1",
		"3600.110 begun vip start db3", "3600.120 address+ db3", "3600.150 ended vip start db3",
	)
	records := newest(track(events))
	if len(records) != 1 {
		t.Fatalf("%d records, want 1", len(records))
	}
	gaps := records[0].Gaps
	if len(gaps) != 1 || gaps[0].Source != FromFencer || !gaps[0].From.Equal(noon()) || !gaps[0].Until.IsZero() {
		t.Errorf("the gaps are %+v, want one of the fencer from %v, without an end", gaps, noon())
	}
}
