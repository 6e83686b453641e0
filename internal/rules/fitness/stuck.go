package fitness

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// idleLimit is how long a server may do nothing for a write-set that a peer has committed.
	idleLimit = 4 * time.Second
	// unprovenIdleLimit is idleLimit if that peer publishes no position, but only that it has caught up. It may be
	// working on the same write-set, which it notices within idleInterval.
	unprovenIdleLimit = idleInterval + 2*time.Second
	// diskRetryTime is more than the 60 s after which MariaDB repeats a write to a full disk (wait_for_free_space in mysys).
	diskRetryTime = 70 * time.Second
	// longestSample is the most that one observation counts for. So a pause of the machine proves nothing.
	longestSample = time.Second
	// idleTicks is the processor time, in hundredths of a second, that threads need only to repeat their waits.
	idleTicks = 2
)

// Effort is what a server has spent on the write-set at which it stands. Its workers are the appliers, and the
// statements that already ran when the server came to stand, apart from reads. Later ones cannot be the cause.
type Effort struct {
	IsKnown   bool
	LastQuery int64  // the ID of the newest statement among the workers
	Ticks     uint64 // the processor time of the workers
	IO        uint64 // changes when a worker reads or writes, or InnoDB writes a page
	// IsRunning: a worker or a background thread has a processor, or waits for one or for a disk, or InnoDB does.
	IsRunning bool
	// WaitsForClient: a worker waits for a lock that a client may hold.
	WaitsForClient bool
	View           []string // the UUIDs of the members, from gvwstate.dat
}

// standstill is the memory of a server that has work, and stays at one position.
type standstill struct {
	position  int64 // 0: the server has no work, or has just advanced
	lastQuery int64
	ticks, io uint64 // when the server last worked
	idle      time.Duration
	sampled   time.Time
	full      time.Time // when a disk was last full at this position

	// calmView is Galera's view when no other node was joining; "" if one has been joining all the time.
	calmView string
	away     time.Time // since when a peer has no server
	tried    time.Time // when the server was last told to leave
}

// hasOwnWork reports whether the server has a write-set, and needs no state transfer and no client for it.
//
// A donor, and a server that a lock has desynced, wait by design. A lock also stops a server that is on its way back to
// Synced, but only between two write-sets. The queue of a joiner is its own work when its transfer has ended, and only
// then it takes part in flow control. So does a donor after its transfer, although its state changes only when an applier
// has reached that message.
func (m *Memory) hasOwnWork(o Observation) bool {
	switch {
	case o.IsDonor && !o.RequestsPause && !m.IsReleased, o.Committed <= 0:
		return false
	case o.IsApplier:
		return true
	}
	return o.Queued > 0 && !o.IsDesynced && (o.IsSynced || o.RequestsPause || m.IsReleased && !o.IsReceiving)
}

// NeedsEffort reports whether [Judge] needs the effort of the server. lastQuery is that of the earlier observations, or 0.
func (m Memory) NeedsEffort(o Observation) (lastQuery int64, isNeeded bool) {
	return m.standstill.lastQuery, m.hasOwnWork(o) && o.Committed == m.standstill.position
}

// measureStandstill updates for how long the server has done nothing for its work.
func (m *Memory) measureStandstill(o Observation) {
	s, e := &m.standstill, o.Effort
	defer func() {
		if o.FullOption != "" && s.position != 0 {
			s.full = o.At
		}
	}()
	switch {
	case o.IsWorkUnknown && o.Committed == s.position:
		return
	case !m.hasOwnWork(o):
		*s = standstill{}
		return
	case o.Committed != s.position:
		*s = standstill{position: o.Committed}
		return
	case !e.IsKnown:
		return
	}
	if len(o.Peers) == o.Nodes-1 {
		s.calmView = viewText(e.View)
	}
	step := min(max(o.At.Sub(s.sampled), 0), longestSample)
	switch {
	case s.lastQuery == 0 || e.WaitsForClient || o.IsDiskStalled || m.awaitsDiskRetry(o),
		e.IO != s.io || e.Ticks < s.ticks || e.Ticks > s.ticks+idleTicks:
		s.ticks, s.io, s.idle = e.Ticks, e.IO, 0
	case e.IsRunning: // an idle server has such moments, too; one that works has hardly any others
		s.idle = max(s.idle-step, 0)
	default:
		s.idle = min(s.idle+step, unprovenIdleLimit+idleLimit)
	}
	s.lastQuery, s.sampled = e.LastQuery, o.At
}

// awaitsDiskRetry reports whether the server may sleep in a write that has found its disk full. It goes on by itself.
func (m *Memory) awaitsDiskRetry(o Observation) bool {
	full := m.standstill.full
	return o.FullOption != "" || !full.IsZero() && o.At.Sub(full).Abs() < diskRetryTime
}

// WatchJoiner is the part of [Judge] for a server that is not synced yet. It reports whether Judge must take over: the
// server holds up the others, has been released for that, or does nothing for a write-set.
func WatchJoiner(m Memory, o Observation, isPrimary bool) (needsJudge bool, next Memory) {
	m.measureStandstill(o)
	return isPrimary && (o.RequestsPause || m.IsReleased) || m.standstill.idle >= idleLimit, m
}

// isProvenStuck reports whether the server does nothing for a write-set that a peer has committed. So the server that is
// furthest ahead is never stuck.
func (m *Memory) isProvenStuck(o Observation) bool {
	return m.standstill.idle >= idleLimit && slices.ContainsFunc(o.Peers, func(p Peer) bool {
		if p.Position > 0 {
			return p.Position > m.standstill.position && p.Cause != Stuck
		}
		return p.KeepsUp() && o.Queued > 0 && m.standstill.idle >= unprovenIdleLimit
	})
}

// KeepsUp reports whether a value proves that the server has applied what it has received.
func (v Value) KeepsUp() bool {
	return v.Level == Good || v.Cause == Recovered || v.Cause == FlowControl
}

// isProofPending reports whether further observations may soon show that the server is stuck.
func (m *Memory) isProofPending() bool {
	return m.last.Cause != Stuck && m.standstill.idle > 0 && m.standstill.idle < unprovenIdleLimit
}

// isStuck is isProvenStuck, but stays true until the server works again.
func (m *Memory) isStuck(o Observation) bool {
	return m.isProvenStuck(o) || m.last.Cause == Stuck && m.standstill.idle > 0
}

func (m *Memory) stuckFinding() finding {
	const reason = "stuck: the server does nothing for transaction %d, which another node has committed"
	return unfit(Stuck, fmt.Sprintf(reason, m.standstill.position+1)).from(m.still)
}

func isStuckPeer(v Value) bool { return v.Cause == Stuck }

func viewText(members []string) string {
	return strings.Join(slices.Sorted(slices.Values(members)), ",")
}
