package main

import (
	"runtime/debug"
	"time"

	"holdfast/crmbridge/incident"
)

// output writes events and records. An error ends the daemon. The journal only logs failed writes, so
// that the daemon also runs while the disk is full.
type output interface {
	WriteEvent(e incident.Event) error
	WriteRecord(r incident.Record) error
}

// recorder is the handler that turns events into records, and writes both.
type recorder struct {
	tracker *incident.Tracker
	out     output
}

var _ handler = (*recorder)(nil)

// handle writes each event, and then the records that the tracker completes with it. It returns
// the time at which handleTimer must be called if there are no events until then; the zero time
// means never.
func (r *recorder) handle(events []incident.Event) (time.Time, error) {
	for _, e := range events {
		if err := r.out.WriteEvent(e); err != nil {
			return time.Time{}, err
		}
		if err := r.writeRecords(r.tracker.Observe(e)); err != nil {
			return time.Time{}, err
		}
	}
	return r.tracker.Deadline(), nil
}

// handleTimer writes the records that are complete because no event arrived until now. Its result
// is the time of the next call, as for handle.
func (r *recorder) handleTimer(now time.Time) (time.Time, error) {
	err := r.writeRecords(r.tracker.Advance(now))
	// Making records needs several times the memory of the events, and an idle daemon would keep it for minutes.
	debug.FreeOSMemory()
	return r.tracker.Deadline(), err
}

// writeUnfinished writes the records of incidents that are still open when the daemon stops.
func (r *recorder) writeUnfinished() error { return r.writeRecords(r.tracker.Unfinished()) }

// writeRecords writes records to r.out, the journal or standard output. It ends at the first error.
func (r *recorder) writeRecords(records []incident.Record) error {
	for _, record := range records {
		if err := r.out.WriteRecord(record); err != nil {
			return err
		}
	}
	return nil
}
