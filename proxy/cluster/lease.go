package cluster

import (
	"time"

	"holdfast/internal/rules/movesignal"
)

const (
	// leaseTime is how long after the beginning of a successful causal read no other node can commit. Galera may answer that read
	// locally for one keepalive period, and excludes a node after the suspect timeout. Their difference is at least this.
	leaseTime = 200 * time.Millisecond
	// statusLeaseTime is for a reading of the status, which proves less. It lasts until the next reading.
	statusLeaseTime = 2 * pingInterval
	// steadyTimeouts is the number of suspect timeouts after which a node has certainly noticed that it is cut off.
	steadyTimeouts = 3
)

// lease is why the proxy passes commands to a node of a list. A holder that is cut off from its peers answers reads until it
// notices that, and its successor may commit before then.
type lease struct {
	node     string
	until    time.Time // commands that have arrived before it may run
	provenAt time.Time // when the last successful causal read began

	ended, counted ddlCount // before that read, so this DDL has ended; the last count
	steadiness
}

// ddlCount is a reading of the DDL that has begun on a server.
type ddlCount struct {
	definitions int64
	isKnown     bool
}

// steadiness is an unbroken series of readings in which a node was in contact with a primary component.
type steadiness struct{ since, last time.Time }

// note adds a reading, and reports whether the series is too long for a node that is cut off. A gap ends the series, because a
// node that was paused has had no time to notice anything.
func (s *steadiness) note(o observation, at time.Time) bool {
	if !o.isInContact() {
		*s = steadiness{}
		return false
	}
	if at.Sub(s.last) > o.suspectTimeout {
		s.since = at
	}
	s.last = at
	return at.Sub(s.since) >= max(steadyTimeouts*o.suspectTimeout, time.Second)
}

// isInContact uses the values of Galera's group communication. wsrep_ready changes only after the running DDL.
func (o observation) isInContact() bool { return !o.isOutside && o.isOperational && o.weight > 0 }

func (l *lease) extend(until time.Time) {
	if until.After(l.until) {
		l.until = until
	}
}

// noteCausalRead records one that has succeeded, with the last count before it.
func (l *lease) noteCausalRead(began time.Time, before ddlCount) {
	if began.Before(l.provenAt) {
		return
	}
	l.provenAt, l.ended = began, before
	l.extend(began.Add(leaseTime))
}

// noteStatus records a reading that began while the causal read was overdue. It replaces that read if something else than the
// network explains the wait.
func (l *lease) noteStatus(o observation, began time.Time) {
	if l.last.Before(l.provenAt) {
		l.steadiness = steadiness{}
	}
	isSteady := l.note(o, began)
	hasNewDDL := l.ended.isKnown && o.conflicts.Definitions > l.ended.definitions
	if isSteady || hasNewDDL && o.isInContact() {
		l.extend(began.Add(statusLeaseTime))
	}
}

// yields reports whether another node may replace the writer. A writer that works stays, so two nodes that answer cannot alternate.
func (l *lease) yields(e evidence, now time.Time) bool {
	return !now.Before(l.until) || e.signAt.After(l.provenAt) || e.signal == movesignal.Leaving
}
