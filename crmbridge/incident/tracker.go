package incident

import (
	"crypto/sha256"
	"encoding/json"
	"time"

	"holdfast/internal/rules/nodestate"
)

// Time and memory limits of the tracker.
const (
	// settleTime is the time without events after which a record is written: long enough for late
	// log messages, short enough to have the record within two seconds.
	settleTime = 1100 * time.Millisecond
	// maxRecordDelay is the longest delay between the end of a phase and its record, while events
	// keep arriving.
	maxRecordDelay = 1200 * time.Millisecond
	// keepTime is how long the events of a finished incident are kept, in case later events belong
	// to it.
	keepTime = 2 * time.Minute
	// maxOpenTime is the time without events after which an unfinished incident is closed if the
	// service is up, for example when a server does not start.
	maxOpenTime = 10 * time.Minute
	// maxEvents is the maximum number of kept events. In a larger event storm incidents cannot be
	// distinguished.
	maxEvents = 2000
	// minClockStep is the smallest difference between wall clock and monotonic clock that counts as
	// a clock step.
	minClockStep = 100 * time.Millisecond
)

// Tracker collects events and returns records. Only one goroutine may use it.
//
// If later events change the record of an incident, the tracker returns it again, with the same ID
// and a greater Revision.
type Tracker struct {
	node    string
	state   *cluster
	events  map[string]Event
	written map[string]written
	boots   map[string]time.Time // the wall clock when the monotonic one of a boot was 0
	failing map[instance]bool    // resources on a node that have failed and not started again
	unfit   map[instance]bool    // servers that should not serve clients; state.unfit lacks the kept events
	gaps    map[Source]Event     // the report of a gap that arrived last; also if it is no longer kept
	resumed Record               // from the previous run, until its interruption ends

	seen   time.Time // arrival of the newest event, by the clock that Advance uses
	newest time.Time // newest time of all events, corrected for clock steps
	due    time.Time // when Advance must be called; zero for never
}

// written is the state of the last returned record of an incident. The digest replaces the large
// record.
type written struct {
	digest   [sha256.Size]byte
	revision int
	at, step time.Time // end of the last event and of the last phase
}

// NewTracker creates a tracker that makes records from the events that a node has observed.
func NewTracker(node string) *Tracker {
	return &Tracker{
		node: node, state: newCluster(), events: map[string]Event{}, written: map[string]written{},
		boots: map[string]time.Time{}, failing: map[instance]bool{}, unfit: map[instance]bool{},
		gaps: map[Source]Event{},
	}
}

// Observe adds an event, and returns the records that are complete at its time. Most records are
// only complete later, and Advance returns them.
func (t *Tracker) Observe(e Event) []Record {
	if !t.add(e) {
		return nil
	}
	records := t.endResumed(e)
	late := !t.due.IsZero() && !t.seen.Before(t.due)
	t.scheduleAdvance(t.seen.Add(settleTime))
	if late || len(t.events) > maxEvents {
		return append(records, t.Advance(t.seen)...)
	}
	return records
}

// add stores an event. It returns false if the event is irrelevant, or not better than an earlier
// report of the same change.
func (t *Tracker) add(e Event) bool {
	if !t.isRelevant(e) {
		return false
	}
	if e.Kind == ResourceKnown { // needed at once: it decides what is relevant
		t.state.known[e.Known.Resource] = e.Known
	}
	if len(t.events) == 0 { // there are no times that must fit together
		clear(t.boots)
		t.newest = time.Time{}
	}
	if e.Kind == ClockChanged && e.Clock.Stepped != 0 {
		t.adoptClock(e.At)
	}
	e.At.Wall = t.correctedTime(e.At)
	key := e.key()
	if old, ok := t.events[key]; ok && !isBetter(e, old) {
		return false
	}
	t.events[key] = e
	if e.Kind == Gap {
		t.gaps[e.Source] = e
	}
	t.updateInstances(e)
	t.seen = e.Seen.Wall
	t.newest = laterTime(t.newest, laterTime(e.At.Wall, t.correctedTime(e.Seen)))
	return true
}

// adoptClock converts the kept events of a boot to the clock at a moment after it was set, because
// the clock is often wrong after a boot. It does nothing if there is a record, because the times of
// a record identify the incident. Later events then get the old clock when they are added.
func (t *Tracker) adoptClock(set Moment) {
	boot, known := t.boots[set.Boot]
	if !known || len(t.written) > 0 {
		return
	}
	step := set.Wall.Add(-set.Mono).Sub(boot)
	t.boots[set.Boot], t.newest = boot.Add(step), t.newest.Add(step)
	convert := func(e Event) Event {
		if e.At.Mono != 0 && e.At.Boot == set.Boot {
			e.At.Wall = e.At.Wall.Add(step)
		}
		if !e.Until.IsZero() && e.Seen.Boot == set.Boot {
			e.Until = e.Until.Add(step)
		}
		return e
	}
	events := map[string]Event{}
	for _, e := range t.events {
		e = convert(e)
		events[e.key()] = e
	}
	t.events = events
	for source, gap := range t.gaps {
		t.gaps[source] = convert(gap)
	}
}

// correctedTime returns the wall time of a moment, corrected for clock steps since the oldest kept
// event, unless adoptClock did it. Differences below minClockStep are ignored.
func (t *Tracker) correctedTime(m Moment) time.Time {
	if m.Mono == 0 {
		return m.Wall
	}
	boot, known := t.boots[m.Boot]
	if !known {
		t.boots[m.Boot] = m.Wall.Add(-m.Mono)
		return m.Wall
	}
	if wall := boot.Add(m.Mono); wall.Sub(m.Wall).Abs() > minClockStep {
		return wall
	}
	return m.Wall
}

// isRelevant reports whether an event can be part of a record.
func (t *Tracker) isRelevant(e Event) bool {
	switch e.Kind {
	case AttributeChanged:
		if t.state.unfitDatabase(e) != "" || t.state.blockedDatabase(e) != "" {
			return true
		}
		// During a state transfer, each monitor publishes how much the server has received, for hours. Such a
		// server is not unfit, because it does not serve clients yet.
		database := t.state.databaseOfAttribute(e, nodestate.State)
		return database != "" && (e.Change.Before == "" || e.Change.Value == "" || t.unfit[instance{database, e.Node}])
	case OperationBegun, OperationEnded:
		isFailing := e.Op.Failed || t.failing[instance{e.Op.Resource, e.Node}]
		return isFailing || t.state.isRecorded(e.Op.Resource)
	default:
		return true
	}
}

// updateInstances stores which instances have failed, because their recovery belongs to the incident,
// also if they are neither galera nor a floating IP. It also stores which servers are unfit.
func (t *Tracker) updateInstances(e Event) {
	if database := t.state.unfitDatabase(e); database != "" {
		t.unfit[instance{database, e.Node}] = e.Change.Value != ""
	}
	at := instance{e.Op.Resource, e.Node}
	if e.Op.Failed {
		t.failing[at] = true
	} else if e.Kind == OperationEnded && e.Op.Action != "stop" {
		delete(t.failing, at)
	}
}

// Advance returns the records that are complete if no event arrives until now. It also removes
// events that are too old for further records.
func (t *Tracker) Advance(now time.Time) []Record {
	t.due = time.Time{}
	if len(t.events) == 0 {
		return nil
	}
	// Only use the time since the newest event, because the clock can have been set.
	idleTime := max(0, now.Sub(t.seen))
	at := t.newest.Add(idleTime)
	found := assemble(t.state, t.eventList(), at)
	isFull := len(t.events) > maxEvents
	var records []Record
	for _, i := range found {
		i.record.Open = i.record.Open && !isFull // later events will be another incident
		if wait := t.remainingWait(i, at, idleTime); wait > 0 && !isFull {
			t.scheduleAdvance(now.Add(wait))
		} else if r, changed := t.revise(i); changed {
			records = append(records, r)
		}
		if rest := maxOpenTime - at.Sub(i.last); i.open && rest >= 0 {
			t.scheduleAdvance(now.Add(rest + time.Millisecond))
		}
	}
	if isFull {
		t.dropAll(at)
		return records
	}
	t.removeOld(found, at)
	// Schedule the removal of the last events, because as long as one is kept, the times of new events
	// are corrected for clock steps.
	if rest := keepTime + maxReaction - idleTime; rest >= 0 && len(t.events) > 0 {
		t.scheduleAdvance(now.Add(rest + time.Millisecond))
	}
	return records
}

// remainingWait returns how much longer the record of an incident waits for further events; 0 or
// less if it is complete. at is the current time, and idleTime is the time since the last event
// arrived.
func (t *Tracker) remainingWait(i *group, at time.Time, idleTime time.Duration) time.Duration {
	if i.waitsForDC() {
		return settleTime
	}
	wait := settleTime - max(idleTime, at.Sub(i.last))
	if step := i.record.LastPhase(); step.After(t.written[i.record.ID].step) {
		wait = min(wait, maxRecordDelay-at.Sub(step))
	}
	if i.root.Source != FromCIB { // Pacemaker can still detect the failure
		wait = max(wait, maxReaction-at.Sub(i.root.At.Wall))
	}
	return wait
}

// revise returns the record of an incident with its next revision, and stores that it was returned.
// It returns false if the record does not differ from the last returned one.
func (t *Tracker) revise(i *group) (Record, bool) {
	r, old := i.record, t.written[i.record.ID]
	digest := i.digest()
	if digest == old.digest {
		return r, false
	}
	r.Revision = old.revision + 1
	t.written[r.ID] = written{digest, r.Revision, i.last, r.LastPhase()}
	return r, true
}

// digest returns a hash of the record, to detect changes. The growing duration of an open incident
// does not change it.
func (i *group) digest() [sha256.Size]byte {
	r := i.record
	if r.Open {
		r = i.buildRecord(nil, nil, i.last)
		r.Facts = nil // only changes of the interruptions count
	}
	text, _ := json.Marshal(r) // a record is plain values: it cannot fail
	return sha256.Sum256(text)
}

// scheduleAdvance moves the deadline of the next Advance to a time, if that is earlier.
func (t *Tracker) scheduleAdvance(at time.Time) {
	if t.due.IsZero() || at.Before(t.due) {
		t.due = at
	}
}

// Deadline returns when Advance must be called if no event arrives before; zero for never.
func (t *Tracker) Deadline() time.Time { return t.due }

// Unfinished returns the records that are new or have changed since the tracker last returned
// them, also those of open incidents. Call it when the program stops. The record of a start of the
// cluster is missing if no DC is known yet.
func (t *Tracker) Unfinished() []Record {
	var records []Record
	for _, i := range assemble(t.state, t.eventList(), t.newest) {
		if i.waitsForDC() {
			continue
		}
		if r, changed := t.revise(i); changed {
			records = append(records, r)
		}
	}
	return records
}

// Replay adds recorded events, and returns the records that were due before the last event, as
// Observe and Advance would have done. These include records of open incidents, and an incident can
// have several revisions. Call Unfinished to get the records that were not due yet.
func (t *Tracker) Replay(events []Event) []Record {
	var records []Record
	for i, e := range events {
		until := e.Seen.Wall
		if i > 0 { // a clock step does not count as time
			until = events[i-1].Seen.Wall.Add(e.Seen.Since(events[i-1].Seen))
		}
		records = append(records, t.advanceUntil(until)...)
		records = append(records, t.Observe(e)...)
	}
	return records
}

// advanceUntil calls Advance at each deadline before a time.
func (t *Tracker) advanceUntil(until time.Time) []Record {
	var records []Record
	for !t.Deadline().IsZero() && t.Deadline().Before(until) {
		records = append(records, t.Advance(t.Deadline())...)
	}
	return records
}

// ReplayState adds recorded events without returning records, to build the state before later
// events. It is much faster than Replay.
func (t *Tracker) ReplayState(events []Event) {
	var lastApply time.Time // t.newest at the last call of applyBefore
	for i, e := range events {
		if i > 0 && e.Seen.Since(events[i-1].Seen) > keepTime+maxReaction { // as Advance would
			t.applyBefore(t.newest.Add(2 * maxReaction))
			lastApply = time.Time{}
		}
		t.add(e)
		if t.newest.Sub(lastApply) > keepTime {
			lastApply = t.newest
			t.applyBefore(lastApply.Add(-keepTime))
		}
	}
}
