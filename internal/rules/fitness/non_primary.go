package fitness

import "time"

const (
	// ViewChangeTime is how long any server may be outside of the primary component: a change of the members takes a
	// moment.
	ViewChangeTime = time.Second
	// mergeTime is what Galera needs after a pause to connect again and to restore the primary component.
	mergeTime = 5 * time.Second
	// noticeTime is the time in which the agent of a peer finds that its server is non-primary, too.
	noticeTime = time.Second
	// catchUpQueue is the number of queued write-sets from which a returning server still has to catch up.
	catchUpQueue = 100
)

// Exclusion is what the agent has observed on a server that was a member, is outside of the primary component, and
// may return without a restart.
type Exclusion struct {
	At time.Time

	// IsReturning: the server is in a primary view again, and gets the writes that it has missed.
	IsReturning bool
	// IsReceiving: its state transfer still runs. IsApplying: one write-set takes long.
	IsReceiving, IsApplying bool
	Committed, Queued       int64

	// Published is the fitness of this node in the CIB. While Corosync waits for a node, the CIB does not change.
	Published Value

	// The next fields are only observed if [Memory.NeedsCluster].

	// LacksQuorum: Pacemaker is about to stop the server anyway, and no election can take place.
	LacksQuorum bool
	// Peers are the promoted nodes whose servers are members, as far as the CIB shows.
	Peers []Peer
	// Ended is a member of the server's last primary view whose server has ended, or whose node is lost; "" if there is
	// none, or if the view is unknown. Galera restores a primary component only with all of these members.
	Ended string
}

// HasPrimaryPeer reports whether a peer is in the primary component. The state of a hung server is unknown.
func (e Exclusion) HasPrimaryPeer() bool {
	return Observation{Peers: e.Peers}.countPeers(func(v Value) bool { return v.Cause != NoAnswer && v.Cause != DiskStalled }) > 0
}

// healingTime is how long all servers may be non-primary.
func (l Limits) healingTime() time.Duration { return l.ToleratedPause + mergeTime }

// IsExcluded reports whether the previous observation was an [Exclusion].
func (m Memory) IsExcluded() bool { return !m.excluded.IsZero() }

// isCurrent reports whether the CIB has changed since the server is non-primary.
func (m Memory) isCurrent(e Exclusion) bool {
	return e.Published.Cause == NonPrimary && e.Published.Since.UnixMilli() == m.excluded.UnixMilli()
}

// NeedsCluster reports whether [JudgeExclusion] needs the state of the other nodes, which is expensive to observe.
func (m Memory) NeedsCluster(e Exclusion, limits Limits) bool {
	return m.isCurrent(e) || hasLasted(m.excluded, e.At, limits.healingTime())
}

// JudgeExclusion is [Judge] for a server outside of the primary component. It is always unfit. The action is Restart
// if it has waited in vain for the primary component of its peers, and Elect if there is none and Galera does not
// restore it.
func JudgeExclusion(m Memory, e Exclusion, limits Limits) (Verdict, Memory) {
	if !m.IsExcluded() {
		m.still, m.marked, m.pausing, m.alone, m.stuck = time.Time{}, time.Time{}, time.Time{}, time.Time{}, time.Time{}
	}
	m.excluded = since(true, m.excluded, e.At)
	m.alone = since(m.isCurrent(e) && e.HasPrimaryPeer(), m.alone, e.At)
	m.allOut = since(!e.HasPrimaryPeer(), m.allOut, e.At)
	m.stuck = since(!e.hasAdvanced(m.committed), m.stuck, e.At)
	m.committed, m.observed = e.Committed, e.At

	f := unfit(NonPrimary, "non-primary: waits for the connection to the other nodes").from(m.excluded)
	if e.IsReturning {
		f.reason = "was non-primary: receives the writes that it has missed"
	}
	// If all servers are non-primary, no node is better, and each move would interrupt clients once more.
	isAlone := m.last.Cause == NonPrimary || hasLasted(m.alone, e.At, noticeTime)
	if isAlone {
		m.last = f
	}
	v := Verdict{
		Value: f.Value, Reason: f.reason, Action: m.exclusionAction(e, limits),
		MovesWriters: isAlone, MovesReaders: isAlone, KeepsPlacement: !isAlone,
		IsPending: !isAlone || !e.HasPrimaryPeer(),
	}
	if hasLasted(m.excluded, e.At, limits.healingTime()) {
		v.Alarm = f.alarm(e.At)
	}
	return v, m
}

// hasAdvanced reports whether a returning server has come closer to its peers since it was at the transaction before.
// One that has caught up and does not become synced has lost its message that it has joined, and stays so forever.
func (e Exclusion) hasAdvanced(before int64) bool {
	return e.IsReturning && (e.IsApplying || e.Committed != before && (e.IsReceiving || e.Queued >= catchUpQueue))
}

// exclusionAction returns whether waiting for Galera has become useless.
func (m *Memory) exclusionAction(e Exclusion, limits Limits) Action {
	outage := m.excluded
	if m.last.Cause == NonPrimary { // the peers were still primary without this server
		outage = m.allOut
	}
	switch {
	case e.HasPrimaryPeer() || e.LacksQuorum:
		if hasLasted(m.excluded, e.At, limits.healingTime()) && hasLasted(m.stuck, e.At, limits.RestartAfter) {
			return Restart
		}
	case hasLasted(outage, e.At, limits.healingTime()), e.Ended != "" && hasLasted(outage, e.At, ViewChangeTime):
		return Elect
	}
	return NoAction
}
