package cluster

import (
	"time"

	"holdfast/internal/rules/movesignal"
)

// Fate is why a connection has ended.
type Fate byte

// The fates. A session goes on only after Moved or Failed.
const (
	Undecided Fate = iota // the connection is open, or the watcher has not looked since its end
	Moved                 // the node has signalled that it ends its sessions
	Failed                // another node answers, or this one has restarted, was out of the cluster, or was unreachable
	Ended                 // by a KILL or a timeout: the node serves as before
)

const (
	// signSlack is how long after a sign of a failure the end of an older connection can still arrive.
	signSlack = time.Second
	// A node without a signal ends unused sessions for up to unsignalledTime before a move, if it has largePool connections.
	largePool       = 100
	unsignalledTime = 7 * time.Second
)

// origin is what a connection has read at its login.
type origin struct {
	Node       string
	signal     movesignal.Signal
	loggedInAt time.Time
}

// evidence is what the proxy has seen of the writer.
type evidence struct {
	node      string
	signal    movesignal.Signal
	leftNode  string    // the last holder, if it has signalled its move
	seenAt    time.Time // when the newest login or poll that has read them began
	startedBy time.Time // the server has restarted, and was running by then
	signAt    time.Time // the last sign of a failure
	checkedAt time.Time // when the last complete check of the watcher began
	largeAt   time.Time // when the server last had largePool connections
}

// outdates returns the fate of a connection that cannot be open any more, and otherwise Undecided.
func (e evidence) outdates(o origin) Fate {
	switch hadSignal := o.signal.IsServing() || o.signal == movesignal.Leaving; {
	case o.Node != e.node && o.Node == e.leftNode:
		return Moved
	case o.Node != e.node, o.loggedInAt.Before(e.startedBy):
		return Failed
	case hadSignal && e.signal.IsServing() && e.signal != o.signal:
		return Moved
	}
	return Undecided
}

// judge returns the fate of a connection whose end was noticed at lostAt. The end alone proves no failover.
func (e evidence) judge(o origin, lostAt, now time.Time) Fate {
	switch fate := e.outdates(o); {
	case fate != Undecided:
		return fate
	case e.signal == movesignal.Leaving:
		return Moved
	case e.signAt.After(o.loggedInAt) && e.signAt.After(lostAt.Add(-signSlack)):
		return Failed
	case !e.checkedAt.After(lostAt):
		return Undecided
	case !e.signal.IsServing() && lostAt.Sub(e.largeAt) < unsignalledTime && now.Sub(lostAt) < unsignalledTime:
		return Undecided
	}
	return Ended
}

// observation is the status of a server.
type observation struct {
	started     int64 // Unix seconds by its clock
	uptime      time.Duration
	membership  string
	isOutside   bool // of the primary component
	connections int
	conflicts   Conflicts

	members        string        // their addresses
	isOperational  bool          // no change of the members has begun
	weight         int64         // of the primary component; 0 outside of it
	suspectTimeout time.Duration // only from readContact
}

// note records an observation of the writer. last is the one before it on that node, or zero.
func (e *evidence) note(last, o observation, now time.Time) {
	if last.started != 0 && o.started != 0 && o.started != last.started {
		e.startedBy = now.Add(min(0, time.Second-o.uptime)) // the uptime has whole seconds
	}
	// Other nodes change the members too, so this counts only where no signal says more.
	hasOtherMembers := last.membership != "" && o.membership != last.membership && !e.signal.IsServing()
	if o.isOutside || hasOtherMembers {
		e.signAt = now
	}
	if o.connections >= largePool {
		e.largeAt = now
	}
}
