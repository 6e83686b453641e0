package incident

import (
	"encoding/json"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// allScenarios returns all scenarios of testdata/scenarios, and a scenario for each recording.
func allScenarios(t *testing.T) []scenario {
	t.Helper()
	var all []scenario
	for _, file := range files(t, "testdata/scenarios/*.txt") {
		readScenarios(t, file, func(_ []string, s scenario) { all = append(all, s) })
	}
	for _, file := range files(t, "testdata/*.events.jsonl") {
		all = append(all, scenario{title: filepath.Base(file), events: readEvents(t, file)})
	}
	return all
}

// finalRecords returns the last revision of each record that a tracker makes from events. The
// result is JSON, without the fields that depend on the time of writing.
func finalRecords(events []Event) string {
	records := newest(track(events))
	slices.SortFunc(records, func(a, b Record) int { return strings.Compare(a.ID, b.ID) })
	for i := range records {
		records[i].Revision = 0
		// An open record ends when it is written, and is not written again for a fact that changes
		// no interruption.
		if records[i].Open {
			records[i].Steps, records[i].Gaps, records[i].Facts = nil, nil, nil
		}
	}
	text, err := json.MarshalIndent(records, "", " ")
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// TestAnyOrder: the records do not depend on the order in which the events of different sources
// arrive.
func TestAnyOrder(t *testing.T) {
	for _, s := range allScenarios(t) {
		t.Run(s.title, func(t *testing.T) {
			t.Parallel()
			want := finalRecords(s.events)
			for seed := range uint64(variants) {
				random := rand.New(rand.NewPCG(seed, 5))
				if diff := cmp.Diff(want, finalRecords(delayed(s.events, random))); diff != "" {
					t.Fatalf("seed %d (-in order +delayed):\n%s", seed, diff)
				}
			}
		})
	}
}

// delayed returns the events in a new order: each one, except initial events, arrives up to 0.7 s
// later. The events of one source keep their order.
func delayed(events []Event, random *rand.Rand) []Event {
	last := map[Source]time.Time{} // arrival of the last event
	var all []Event
	for _, e := range events {
		at := e.At
		if e.Initial || at.Mono == 0 { // the time can be before the boot
			at = e.Seen
		}
		arrival := at.Wall // without clock steps
		if at.Mono != 0 {
			arrival = noon().Add(at.Mono - time.Hour)
		}
		step := at.Wall.Sub(arrival)
		if !e.Initial {
			arrival = laterTime(last[e.Source], arrival.Add(time.Duration(random.Int64N(int64(700*time.Millisecond)))))
		}
		last[e.Source], e.Seen.Mono, e.Seen.Wall = arrival, arrival.Sub(noon())+time.Hour, arrival.Add(step)
		all = append(all, e)
	}
	slices.SortStableFunc(all, func(a, b Event) int { return cmpDuration(a.Seen.Mono, b.Seen.Mono) })
	return all
}

func cmpDuration(a, b time.Duration) int { return int(max(-1, min(1, a-b))) }

// TestRepeatedEvents: an event that arrives again within keepTime does not change the records.
func TestRepeatedEvents(t *testing.T) {
	for _, s := range allScenarios(t) {
		t.Run(s.title, func(t *testing.T) {
			t.Parallel()
			want := finalRecords(s.events)
			for seed := range uint64(min(3, variants)) {
				random := rand.New(rand.NewPCG(seed, 7))
				var repeated []Event
				for _, e := range s.events {
					repeated = append(repeated, e)
					for random.IntN(3) == 0 {
						again := repeated[max(0, len(repeated)-1-random.IntN(5))]
						if e.Seen.Wall.Sub(again.Seen.Wall) < keepTime {
							again.Seen = e.Seen
							repeated = append(repeated, again)
						}
					}
				}
				if diff := cmp.Diff(want, finalRecords(repeated)); diff != "" {
					t.Fatalf("seed %d (-original +repeated):\n%s", seed, diff)
				}
			}
		})
	}
}

// TestOldEvents: the removal of old events changes no record, at whatever time the tracker removes them.
func TestOldEvents(t *testing.T) {
	for _, s := range allScenarios(t) {
		t.Run(s.title, func(t *testing.T) {
			t.Parallel()
			tracker := NewTracker("test")
			records := tracker.Replay(s.events)
			end, idle := tracker.seen, maxReaction+settleTime
			records = append(records, tracker.advanceUntil(end.Add(idle))...)
			for ; idle < 2*keepTime; idle += 3 * time.Second {
				if later := tracker.Advance(end.Add(idle)); len(later) > 0 {
					diff := cmp.Diff(newest(records), newest(append(records, later...)))
					t.Fatalf("%v after the last event (-before +after):\n%s", idle, diff)
				}
			}
		})
	}
}

// TestMissingEvents: if a source was disconnected during an incident, the record has a gap.
func TestMissingEvents(t *testing.T) {
	for _, s := range allScenarios(t) {
		t.Run(s.title, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(variants) {
				random := rand.New(rand.NewPCG(seed, 9))
				events, gap := removeEvents(s.events, random)
				for _, r := range newest(track(events)) {
					if overlaps(r, gap) && len(r.Gaps) == 0 {
						t.Fatalf("seed %d: %s has no gap, although %s was disconnected from %v to %v", seed, r.ID, gap.Source, gap.At.Wall, gap.Until)
					}
				}
			}
		})
	}
}

func overlaps(r Record, gap Event) bool {
	return !gap.At.Wall.After(r.End.At) && !gap.Until.Before(r.Begin.At)
}

// removeEvents replaces some events of one source by a gap, as if the source was disconnected.
func removeEvents(events []Event, random *rand.Rand) ([]Event, Event) {
	var changes []int // indexes in events
	for i, e := range events {
		if !e.Initial && e.Kind != Gap {
			changes = append(changes, i)
		}
	}
	gap := Event{Kind: Gap, Observer: events[0].Observer, Basis: Measured}
	if len(changes) == 0 {
		return events, gap
	}
	from := random.IntN(len(changes))
	to := min(len(changes)-1, from+random.IntN(8))
	first, last := events[changes[from]], events[changes[to]]
	gap.Source, gap.At, gap.Seen, gap.Until = first.Source, first.At, last.Seen, last.At.Wall
	var kept []Event
	for i, e := range events {
		if i < changes[from] || i > changes[to] || e.Source != gap.Source {
			kept = append(kept, e)
		}
		// A source also reports the start of a gap. Only for a long gap, its end alone is too late.
		if i == changes[from] && gap.Until.Sub(gap.At.Wall) > keepTime {
			start := gap
			start.Seen, start.Until = first.Seen, time.Time{}
			kept = append(kept, start)
		}
		if i == changes[to] {
			kept = append(kept, gap)
		}
	}
	return kept, gap
}
