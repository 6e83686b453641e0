package qb

import (
	"context"
	"sync"
	"time"
)

// Event is a message that the server sent without a request.
type Event struct {
	Data     []byte    // the whole message, header included
	Received time.Time // when it arrived, with a monotonic reading
}

// queue holds received events until Conn.Event returns them. Its size is limited in bytes.
type queue struct {
	limit int

	mu     sync.Mutex
	events []Event
	bytes  int
	err    error // set when the connection has ended; the queued events can still be read
	stats  Stats
	// changed is closed and replaced whenever events or err change.
	changed chan struct{}
}

// Stats are counters of the events of a connection.
type Stats struct {
	Events  uint64 // delivered by the server
	Bytes   uint64 // in those events
	Queued  int    // events that Event has not returned yet
	Peak    int    // the most bytes ever queued
	Stalled uint64 // times that the queue was full and the server had to wait
}

// newQueue creates a queue for limit bytes of events.
func newQueue(limit int) *queue {
	return &queue{limit: limit, changed: make(chan struct{})}
}

// put appends an event. While the queue is full it waits; if abort is closed before there is space,
// it drops the event and returns false.
func (q *queue) put(e Event, abort <-chan struct{}) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	// One event always fits, however large.
	for full := false; q.bytes > 0 && q.bytes+len(e.Data) > q.limit; full = true {
		if !full {
			q.stats.Stalled++
		}
		changed := q.changed
		q.mu.Unlock()
		select {
		case <-changed:
			q.mu.Lock()
		case <-abort:
			q.mu.Lock()
			return false
		}
	}
	q.events = append(q.events, e)
	q.bytes += len(e.Data)
	q.stats.Events++
	q.stats.Bytes += uint64(len(e.Data))
	q.stats.Peak = max(q.stats.Peak, q.bytes)
	q.wakeAll()
	return true
}

// finish ends the queue: after the remaining events, get returns err. Only the first call counts.
// put can still append events.
func (q *queue) finish(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.err == nil {
		q.err = err
		q.wakeAll()
	}
}

// get removes and returns the oldest event. If the queue is empty, get waits for an event. It
// returns the error of finish when the queue has ended, or the cause of ctx when ctx ends.
func (q *queue) get(ctx context.Context) (Event, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.events) == 0 {
		if q.err != nil {
			return Event{}, q.err
		}
		changed := q.changed
		q.mu.Unlock()
		select {
		case <-changed:
			q.mu.Lock()
		case <-ctx.Done():
			q.mu.Lock()
			return Event{}, context.Cause(ctx)
		}
	}
	e := q.events[0]
	q.events[0] = Event{}
	if q.events = q.events[1:]; len(q.events) == 0 {
		q.events = nil // to free the memory after a burst
	}
	q.bytes -= len(e.Data)
	q.wakeAll()
	return e, nil
}

// wakeAll wakes all goroutines that wait for a change of the queue.
func (q *queue) wakeAll() {
	close(q.changed)
	q.changed = make(chan struct{})
}

// snapshot returns the current counters.
func (q *queue) snapshot() Stats {
	q.mu.Lock()
	defer q.mu.Unlock()
	s := q.stats
	s.Queued = len(q.events)
	return s
}
