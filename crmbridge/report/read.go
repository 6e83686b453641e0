package report

import (
	"context"
	"slices"
	"time"

	"holdfast/crmbridge/archive"
	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/sla"
	"holdfast/crmbridge/unit"
)

// History has the incidents of one or more nodes, from their journals or from what they have kept.
type History struct {
	Records []incident.Record       // merged over all nodes
	log     *journal.Log            // the entries that were read
	runs    []journal.Run           // when crmbridge ran
	covered [][]sla.Span            // for each run, when it would have recorded an interruption
	written []journal.WrittenRecord // the records of log, not merged

	kept            map[string]archive.Part // for each node, the period and the covered times of all its parts
	members, silent []string                // the nodes of the cluster, and those of them that have not answered
	problems        []string                // what could not be read
}

// Read reads journals, or this node's journal if there are no paths (see journal.Read). If a node
// lost power before it wrote a record, the record is rebuilt from its journaled events.
//
// since is the time from which the caller needs incidents; earlier ones may be missing. If it is
// not zero, the many events in this node's journal are only read if a record can be missing. now is
// the current time.
func Read(ctx context.Context, since, now time.Time, paths ...string) (History, error) {
	until := now
	if len(paths) == 0 && isDaemonStopped(ctx) {
		until = time.Time{} // the daemon crashed, and was not restarted
	}
	if len(paths) == 0 && !since.IsZero() {
		l, err := journal.ReadWithoutEvents(ctx)
		if err != nil {
			return History{}, err
		}
		h, err := newHistory(l, until)
		if err != nil || !h.needsEvents(since) {
			return h, err
		}
	}
	l, err := journal.Read(ctx, paths...)
	if err != nil {
		return History{}, err
	}
	return newHistory(l, until)
}

// ReadLast returns a history with only the last incident that this node has recorded.
func ReadLast(ctx context.Context) (History, error) {
	l, err := journal.ReadLastRecords(ctx)
	if err != nil {
		return History{}, err
	}
	records, err := l.Records()
	h := History{log: l}
	if len(records) > 0 {
		h.Records = []incident.Record{slices.MaxFunc(incident.Merge(records), func(a, b incident.Record) int { return a.Occurred().Compare(b.Occurred()) })}
	}
	return h, err
}

// isDaemonStopped reports whether the daemon of this node is not running, according to systemd. It
// is false if systemd cannot be reached.
func isDaemonStopped(ctx context.Context) bool {
	s, err := unit.ReadState(ctx, journal.Unit)
	return err == nil && s.Active != "active"
}

// newHistory merges the records in l with those that can be rebuilt from events in l. until is
// the time until which a daemon without an end entry ran.
func newHistory(l *journal.Log, until time.Time) (History, error) {
	written, err := l.WrittenRecords()
	if err != nil {
		return History{}, err
	}
	h, records := History{log: l, runs: l.Runs(until), written: written}, withoutTimes(written)
	for _, run := range h.runs {
		events, err := l.EventsDuring(run)
		if err != nil {
			return History{}, err
		}
		for _, r := range rebuildRecords(events, run, records) {
			records, h.written = append(records, r), append(h.written, journal.WrittenRecord{Written: run.To, Record: r, Node: run.Node})
		}
		h.covered = append(h.covered, coveredSpans(events, run, records))
	}
	h.Records = incident.Merge(records)
	read := l.Nodes()
	for i := range h.Records {
		h.Records[i].Unread = unreadNodes(h.Records[i], read)
	}
	return h, nil
}

// needsEvents reports whether the record of an incident after since can be missing, because the
// daemon crashed before it wrote the record. An incident was over before since if the service was
// up between the crash and since. A running daemon writes its records within seconds.
func (h History) needsEvents(since time.Time) bool {
	return len(h.runs) == 0 || slices.ContainsFunc(h.runs, func(run journal.Run) bool {
		return run.Crashed && !slices.ContainsFunc(h.Records, func(x incident.Record) bool {
			return x.ServiceUp().At.After(run.To) && x.ServiceUp().At.Before(since)
		})
	})
}

// maxWriteDelay is the longest time between the end of an incident and the writing of its record.
const maxWriteDelay = time.Minute

// rebuildRecords returns the records that a node could not write before a run ended. written
// are the existing records. events are all events of the run, because an incident can only be
// analysed from the state before it. If they lack the initial state, the result is nil.
func rebuildRecords(events []incident.Event, run journal.Run, written []incident.Record) []incident.Record {
	if !slices.ContainsFunc(events, func(e incident.Event) bool { return e.Kind == incident.ResourceKnown }) {
		return nil // the initial state is missing, and events cannot be analysed without it
	}
	t := incident.NewTracker(run.Node)
	from := rebuildFrom(events, run, written)
	begin := slices.IndexFunc(events, func(e incident.Event) bool { return !e.Seen.Wall.Before(from) })
	if begin < 0 {
		begin = len(events)
	}
	t.ReplayState(events[:begin])
	made := t.Replay(events[begin:])
	made = append(made, t.Unfinished()...)
	return slices.DeleteFunc(made, func(r incident.Record) bool {
		return !r.Open && run.To.Sub(r.End.At) > maxWriteDelay || slices.ContainsFunc(written, func(o incident.Record) bool {
			return o.IsSameIncident(r) && slices.Contains(o.Observers, run.Node)
		})
	})
}

// rebuildFrom returns the time from which events are needed to rebuild the unwritten records of a
// run: two minutes before its end, or earlier if an incident was still open then. If the clock was set
// in these minutes, it returns the time by the clock before. events are all events of the run.
func rebuildFrom(events []incident.Event, run journal.Run, written []incident.Record) time.Time {
	from := run.To.Add(-2 * maxWriteDelay)
	end := events[len(events)-1].Seen
	first := slices.IndexFunc(events, func(e incident.Event) bool {
		return !end.Wall.Add(-end.Since(e.Seen)).Before(from)
	})
	if first >= 0 && events[first].Seen.Wall.Before(from) {
		from = events[first].Seen.Wall
	}
	last := map[string]incident.Record{}
	for _, r := range written {
		if slices.Contains(r.Observers, run.Node) && !r.Begin.At.After(run.To) && !r.End.At.Before(run.From) {
			last[r.ID] = r
		}
	}
	for _, r := range last {
		if begin := r.Begin.At.Add(-maxWriteDelay); begin.Before(from) && (r.Open || r.End.At.After(from)) {
			from = begin
		}
	}
	return from
}
