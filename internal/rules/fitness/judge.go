package fitness

import (
	"slices"
	"time"
)

const (
	// StallLimit is how long a server may commit nothing, lag behind or pause the others before this counts.
	StallLimit = time.Second
	// noticeLimit is the time without a commit after which the agent watches the server closely.
	noticeLimit = 300 * time.Millisecond
	// HoldTime is how long a node that was unfit stays the last choice for clients.
	HoldTime = 30 * time.Second
	// peerDelay is the time in which the peers publish a cause that all nodes have.
	peerDelay = 3 * time.Second
	// lagWatchTime is how long the agent watches a server closely after it has begun to lag.
	lagWatchTime = 5 * time.Second
	// releaseLimit is how long a node may hold up a fit majority.
	releaseLimit = 30 * time.Second
	// pausedPercent is the share of the time from which the pauses of a node count as stopping the cluster.
	pausedPercent = 85
	// shortQueue is a number of write-sets with which a node starts no flow control. It is Galera's default gcs.fc_limit.
	shortQueue = 16
)

// Action is what the agent must do with the server, besides publishing its fitness.
type Action int

// The actions, the cheapest first.
const (
	NoAction Action = iota
	Release         // stop its flow control
	Engage          // start its flow control again
	Restart         // fail the monitor
	TakeOut         // kill it, because it could leave the cluster in order only after its backlog
	Elect           // fail the monitor, because only an election can restore the primary component
)

// Verdict is the fitness of a node, and what follows from it.
type Verdict struct {
	Value
	Reason string // for people; "" if the node has no problem
	Alarm  string // the message for pcs status, if an operator should know it
	// MovesWriters and MovesReaders: the floating IPs for writing, and those for reading, leave for a better node.
	MovesWriters, MovesReaders bool
	// KeepsPlacement: it is not known yet whether another node is better, so the previous values of these two stay.
	KeepsPlacement bool
	Action         Action
	// MustLeave: the server is stuck, and leaves the cluster when [TakeTurn] allows it.
	MustLeave bool
	// SeesStuckNode: this server or a peer is stuck.
	SeesStuckNode bool
	// IsPending: commits wait, but not yet for StallLimit, or they may soon. Observe the server again soon.
	IsPending bool
}

// Judge returns the fitness of a node, and the memory for the next observation.
func Judge(m Memory, o Observation, limits Limits) (Verdict, Memory) {
	if m.IsExcluded() {
		m.excluded, m.allOut, m.alone, m.stuck = time.Time{}, time.Time{}, time.Time{}, time.Time{}
	}
	before := m
	if o.Answer == Prompt || o.Answer == Late {
		m.measure(o)
		m.measureStandstill(o)
	}
	f := m.find(o)
	isBehind := f.Level == Unfit || !hasCaughtUp(f.Value) || !m.pausing.IsZero()
	m.alone = since(isBehind && o.hasFitMajority(), m.alone, o.At)
	action := m.flowAction(o, f, limits)
	if m.IsReleased = action == Release || m.IsReleased && action != Engage; m.isLeftBehind(o, f) {
		f = slow(f)
	}
	f = m.hold(o, f)
	f.Since = m.begin(o, f)
	m.last, m.observed = f, o.At
	m.stuck = since(mayRestart(o, f) && !hasAdvanced(before, m, o), m.stuck, o.At)
	cannotEngage := action == Engage && o.Answer == Silent // so the server stays released
	if (action == NoAction || cannotEngage) && hasLasted(m.stuck, o.At, limits.RestartAfter) && o.countPeers(isFit) > 0 {
		action, m.IsReleased = Restart, m.IsReleased || cannotEngage
	}
	if f.Level != Good && hasLasted(m.still, o.At, StallLimit) { // only then, because each new value changes the CIB
		f.Position = m.committed
	}
	f.IsDesynced = f.IsStall() && o.IsDesynced
	return Verdict{
		Value: f.Value, Reason: f.text(), Alarm: f.alarm(o.At), Action: action,
		MovesWriters: movesWriters(o, f), MovesReaders: f.movesReaders(),
		IsPending: m.isPending(o, f) || m.isProofPending(),
		MustLeave: f.Cause == Stuck && m.isProvenStuck(o), SeesStuckNode: f.Cause == Stuck || o.countPeers(isStuckPeer) > 0,
	}, m
}

// measure updates the durations of the effects.
func (m *Memory) measure(o Observation) {
	switch {
	case o.IsWorkUnknown && o.Committed == m.committed && !m.still.IsZero():
	case !o.isWaiting():
		m.still = time.Time{}
	case m.still.IsZero() || o.Committed != m.committed || m.still.After(o.At):
		m.still = m.waitBegin(o)
	}
	if o.Queued == 0 || o.Committed >= m.mark || m.IsReleased {
		m.marked, m.mark = time.Time{}, o.Committed+o.Queued
	}
	m.mark = min(m.mark, o.Committed+o.Queued) // the queue also has messages that are no transactions
	m.marked = since(o.Queued > 0, m.marked, o.At)
	// Short pauses are what flow control is for: they adapt the writers to a node that is a little slower.
	isRequesting := o.RequestsPause || o.PausesSent != m.pausesSent && !m.pausing.IsZero()
	if m.pausing.IsZero() || o.PausedFor-m.pausedFor < o.At.Sub(m.pausing)*pausedPercent/100 {
		m.pausing, m.pausedFor, isRequesting = time.Time{}, o.PausedFor, o.RequestsPause
	}
	m.pausing = since(isRequesting, m.pausing, o.At)
	m.committed, m.pausesSent = o.Committed, o.PausesSent
}

// waitBegin returns when a wait began that this observation is the first to show. Each commit writes to the redo
// log, so the wait is not older than the last write.
func (m *Memory) waitBegin(o Observation) time.Time {
	if o.LastWrite.IsZero() {
		return o.At
	}
	begin := slices.MaxFunc([]time.Time{o.At.Add(-o.WorkAge), o.LastWrite, m.observed}, time.Time.Compare)
	return since(true, begin, o.At)
}

// isPending reports whether another observation may soon change the finding f.
func (m *Memory) isPending(o Observation, f finding) bool {
	switch {
	case o.Answer == Silent || f.Level == Unfit:
		return false
	case o.Answer == Refused: // only its threads can show a stalled disk
		return o.At.Sub(o.LastWrite) >= noticeLimit/2 && !f.IsStall()
	}
	// A stalled disk can show later than the wait for it.
	isWaiting := hasLasted(m.still, o.At, noticeLimit) && !hasLasted(m.still, o.At, peerDelay) && !f.IsStall()
	// A queue that has begun to grow will soon pause the cluster.
	beginsToLag := f.Cause == Lagging && o.IsSynced && !hasLasted(f.Since, o.At, lagWatchTime)
	return isWaiting || beginsToLag || !m.pausing.IsZero() && !hasLasted(m.pausing, o.At, 2*StallLimit)
}

// flowAction returns what to do so that this node does not stop the others.
func (m *Memory) flowAction(o Observation, f finding, limits Limits) Action {
	isKnown := o.Answer == Prompt || o.Answer == Late
	switch {
	case m.IsReleased && !o.hasFitMajority(): // too few nodes store each write at once, so writes have to wait for this one
		return Engage
	case !limits.Release || isKnown && o.Queued <= shortQueue && !hasLasted(m.still, o.At, StallLimit):
		if m.IsReleased && isKnown {
			return Engage
		}
		return NoAction
	case o.hasFitMajority() && !isHarmless(f.Cause) && (m.IsReleased && o.Backlog > limits.MaxBacklog || m.hasBlockedPeers(o)):
		return TakeOut
	case isKnown && f.Cause == DiskStalled && o.Queued > shortQueue && !m.alone.IsZero() && !m.IsReleased:
		return Release // its queue will fill, so the others need not wait first
	case !isKnown || !hasLasted(m.pausing, o.At, StallLimit) || !o.RequestsPause || m.alone.IsZero():
		return NoAction
	case f.IsStall() && !hasLasted(m.alone, o.At, peerDelay): // the peers may be applying the same write-set
		return NoAction
	}
	return Release // also again, if the last one had no effect
}

// hasBlockedPeers reports whether a fit majority has waited for this node for releaseLimit.
func (m *Memory) hasBlockedPeers(o Observation) bool {
	if o.Answer == Silent {
		return hasLasted(m.alone, o.At, releaseLimit) &&
			o.countPeers(func(v Value) bool { return v.Cause == FlowControl && hasLasted(v.Since, o.At, releaseLimit) }) > 0
	}
	return o.Answer != Refused && hasLasted(m.alone, o.At, releaseLimit) && hasLasted(m.pausing, o.At, releaseLimit)
}

// isHarmless reports whether an operator or a client has caused the problem, and can end it without a restart.
func isHarmless(c Cause) bool { return c == Locked || c == NoConnection }

// isLeftBehind reports whether the peers have gone on without a node that otherwise would be usable.
func (m *Memory) isLeftBehind(o Observation, f finding) bool {
	isWorking := f.Cause == SchemaChange || f.Cause == LongWriteSet && (o.IsApplier || o.IsDiskStalled)
	isBehind := m.IsReleased || m.last.Cause == Slow && o.Queued > shortQueue
	return f.Level != Unfit && (isBehind || isWorking && hasLasted(m.alone, o.At, releaseLimit))
}

// hold returns Recovered instead of good for HoldTime after the node was unfit.
func (m *Memory) hold(o Observation, f finding) finding {
	switch {
	case m.last.Level == Unfit && f.Level != Unfit:
		m.recovered, m.holdsReads = o.At, m.last.movesReaders()
	case hasLasted(m.recovered, o.At, HoldTime) || m.recovered.After(o.At):
		m.recovered, m.holdsReads = time.Time{}, false
	}
	if f.Level == Good && !m.recovered.IsZero() {
		f.Value, f.servesReads = Value{Level: Usable, Cause: Recovered, Since: m.recovered}, true
	}
	if f.Level == Usable && m.holdsReads { // also during a stall, so that readers do not come and go
		f.servesReads = false
	}
	return f
}

// begin returns when the cause of f began. A time without commits keeps its beginning if its cause changes.
func (m *Memory) begin(o Observation, f finding) time.Time {
	switch {
	case f.Level == Good || f.Cause == Recovered:
		return f.Since
	case f.Cause == m.last.Cause || f.BlocksCommits() && m.last.BlocksCommits():
		return since(true, m.last.Since, o.At)
	}
	return since(true, f.Since, o.At)
}

// movesWriters reports whether the floating IP must leave this node. It does not go back to a node that was unfit
// moments ago, unless the problem here lasts.
func movesWriters(o Observation, f finding) bool {
	recovered := o.countPeers(func(v Value) bool { return v.Cause == Recovered })
	return f.Level == Unfit && (recovered == 0 || recovered < o.countPeers(isFit) || hasLasted(f.Since, o.At, peerDelay))
}

// mayRestart reports whether a new server process could end the problem.
func mayRestart(o Observation, f finding) bool {
	if f.Cause == Slow {
		return o.Answer != Refused && !o.IsWorkUnknown && (o.Work < Applying || o.IsDiskStalled)
	}
	if f.Cause == Refusing { // a joiner that has been judged like a member
		return !o.IsSynced && !o.IsDesynced && !o.IsReceiving && o.Queued > 0 && !o.IsWorkUnknown && o.Work < Applying
	}
	return o.Answer != Refused && slices.Contains([]Cause{NoAnswer, DiskStalled, CommitsWait}, f.Cause)
}

// hasAdvanced reports whether the server has committed a transaction since the previous observation.
func hasAdvanced(before, now Memory, o Observation) bool {
	if o.Answer == Silent {
		return !before.observed.IsZero() && o.LastWrite.After(before.observed)
	}
	return now.committed != before.committed
}
