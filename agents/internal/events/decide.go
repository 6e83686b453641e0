package events

// The values of mysql.event.status.
const (
	enabled  = "ENABLED"
	disabled = "DISABLED"
	unknown  = "SLAVESIDE_DISABLED" // Galera gives it to each event that another node has created or changed
)

// Times in seconds.
const (
	// settleTime after a change, no other change can get the same time, also with clocks that differ a little.
	settleTime = 2
	// lostTime after its record, the node that has changed an event will not confirm the record any more.
	lostTime = 5
	// handOverTime is how long a new holder waits for the last one to store when its scheduler has stopped.
	handOverTime = 2
)

type eventName struct{ database, name string }

// event is a row of mysql.event on this node.
type event struct {
	eventName
	status   string
	modified int64
	at       int64 // of an event for one time; otherwise 0
}

// record is a row of [eventstate.EventsTable].
type record struct {
	modified, written int64
	isEnabled         bool
}

func (r record) isFinal() bool { return r.written >= r.modified+settleTime }

// scheduler is the row of [eventstate.SchedulerTable].
type scheduler struct {
	isWanted bool
	node     string
	ranUntil int64
}

// mustPublish reports whether this node has a status of an event that the cluster lacks.
func mustPublish(e event, r record, hasRecord bool, now int64) bool {
	switch {
	case e.status == unknown:
		return false
	case !hasRecord || r.modified != e.modified:
		return !hasRecord || r.modified < e.modified
	}
	return !r.isFinal() && (now >= r.modified+settleTime || r.isEnabled != (e.status == enabled))
}

// wantedStatus returns the status that an event must have on this node. The events for one time up to ranUntil may have run.
func wantedStatus(e event, r record, hasRecord bool, now, ranUntil int64) string {
	status := e.status
	isTrusted := hasRecord && r.modified >= e.modified && (r.isFinal() || now >= r.written+lostTime)
	switch {
	case !isTrusted:
	case !r.isEnabled && (status == unknown || r.modified > e.modified):
		status = disabled
	case status == unknown:
		status = enabled
	}
	if status == enabled && e.at != 0 && e.at <= ranUntil {
		return disabled
	}
	return status
}

// takeOver returns the row with which a holder starts its scheduler, and whether it may do so now. since is when the node has
// become the holder.
func takeOver(s scheduler, node string, since, now int64) (scheduler, bool) {
	if s.node == "" { // within the same second, an event would run again
		return scheduler{true, node, s.ranUntil}, now > s.ranUntil
	}
	return scheduler{true, node, max(s.ranUntil, since)}, now > since+handOverTime
}

// passedUntil returns the time up to which a node without the floating IP counts the events for one time as done.
func passedUntil(s scheduler, now int64) int64 {
	if s.node == "" {
		return s.ranUntil
	}
	return max(s.ranUntil, now-lostTime)
}
