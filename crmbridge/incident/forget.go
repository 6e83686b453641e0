package incident

import (
	"maps"
	"slices"
	"time"
)

// removeOld applies the events that are older than keepTime to the state of the cluster, and
// removes them. It keeps the events of incidents that are not over. An incident whose interruption
// has not ended is also kept if Pacemaker's state shows the service up, because then no later
// incident shows the end.
func (t *Tracker) removeOld(found []*group, at time.Time) {
	before := at.Add(-keepTime)
	goesOn := func(i *group) bool {
		isDown := i.record.Outcome == Down || i.record.Outcome == Halted
		return i.open || isDown && i.after.isUp()
	}
	// Keep all events of an incident, and of the incidents that overlap it. Otherwise the rest
	// would look like a new incident.
	for again := true; again; {
		again = false
		for _, i := range found {
			if first := i.record.firstInput(); first.Before(before) && (goesOn(i) || !i.isOverBefore(before)) {
				before, again = first, true
			}
		}
	}
	t.applyBefore(before)
	for id, w := range t.written {
		if w.at.Before(before) {
			delete(t.written, id)
		}
	}
}

// firstInput returns the time of the oldest event from which the record was calculated. Views do not
// count, because the state of the cluster keeps them.
func (r *Record) firstInput() time.Time {
	first := earliest(r.Begin, r.Occurrence)
	for _, f := range r.Facts {
		if f.Subject != SubjectView {
			first = earliest(first, f.point())
		}
	}
	return first.At
}

// applyBefore applies all events before a time to the state and removes them. Gaps are kept longer,
// because a gap shortly before an incident belongs to its record.
func (t *Tracker) applyBefore(before time.Time) {
	var past []Event
	for _, key := range slices.Sorted(maps.Keys(t.events)) {
		e, limit := t.events[key], before
		if e.Kind == Gap {
			limit = before.Add(-maxReaction)
		}
		if laterTime(e.At.Wall, e.Until).Before(limit) {
			past = append(past, e)
			delete(t.events, key)
		}
	}
	sortEvents(past)
	for _, e := range past {
		t.state.apply(e)
	}
	for _, e := range t.events { // AnotherCluster deletes the resources that add has already stored
		if e.Kind == ResourceKnown {
			t.state.known[e.Known.Resource] = e.Known
		}
	}
}

// dropAll removes all events up to a time, also those of open incidents, to limit the memory.
// Pending and failed operations are removed from the state. Later records contain a gap for this.
func (t *Tracker) dropAll(at time.Time) {
	oldest := at
	for _, e := range t.events {
		if e.At.Wall.Before(oldest) {
			oldest = e.At.Wall
		}
	}
	t.applyBefore(at.Add(time.Nanosecond))
	clear(t.state.pending)
	clear(t.state.failed)
	gap := Event{
		Kind: Gap, Source: FromTracker, Observer: t.node, Node: t.node, At: Moment{Wall: oldest},
		Until: at, Basis: Measured, Change: Change{Value: "crmbridge dropped events, because there were too many"},
	}
	t.events[gap.key()] = gap
}

// eventList returns all kept events, and the start of each gap that has not ended, sorted by key.
func (t *Tracker) eventList() []Event {
	all := maps.Clone(t.events)
	for _, gap := range t.gaps {
		if gap.Until.IsZero() {
			all[gap.key()] = gap
		}
	}
	events := make([]Event, 0, len(all))
	for _, key := range slices.Sorted(maps.Keys(all)) {
		events = append(events, all[key])
	}
	return events
}
