package fitness

import (
	"slices"
	"time"
)

// arbitratorDelay is how long a node must be without a server before the vote of its arbitrator counts. A server that
// is only restarted replaces it earlier, and Galera has excluded one that has crashed.
const arbitratorDelay = 10 * time.Second

// Role is what Pacemaker shows of the server on an online node.
type Role int

// The roles.
const (
	Changing Role = iota // it has failed, is about to stop, or is not managed
	Member               // promoted
	Joiner               // it starts or joins
	Away                 // it is down; an arbitrator may vote for it
)

// Voter is a node that should have a vote in Galera.
type Voter struct {
	Name string
	Role Role
	Value
}

// Turn is what a stuck server has observed of the cluster. The nodes are from one version of the CIB, and View was read
// after it.
type Turn struct {
	At     time.Time
	Own    Voter
	Others []Voter // the online nodes, and those that wait for their fencing
	Nodes  int     // of the cluster

	View          []string // the UUIDs of the members, from gvwstate.dat
	RequestsPause bool
	// Claim is the value of [Value.Claimed] that this check has published; zero if it has published none.
	Claim time.Time
}

// Step is what a stuck server does next.
type Step int

// The steps.
const (
	Wait        Step = iota // withdraw the claim, until the next check
	Claim                   // publish a claim, and observe again
	Hold                    // keep the claim, and observe again
	Leave                   // leave the cluster in order, and restart only if that has worked
	LeaveOrKill             // the same, but also restart otherwise: the other members are a majority
)

// TakeTurn returns the next step of a server whose verdict is MustLeave, the reason for Wait and Hold, and the memory for
// the next observation. DESIGN.md explains why two servers never leave at once.
func TakeTurn(m Memory, t Turn, limits Limits) (Step, string, Memory) {
	s := &m.standstill
	if t.find(Joiner) == "" && t.find(Changing) == "" {
		s.calmView = viewText(t.View)
	}
	s.away = since(t.find(Away) != "", s.away, t.At)
	if reason := m.obstacle(t, limits); reason != "" {
		return Wait, reason, m
	}
	rival := slices.IndexFunc(t.Others, func(v Voter) bool { return !v.Claimed.IsZero() && v.Name < t.Own.Name })
	if rival >= 0 {
		return Wait, "it restarts after " + t.Others[rival].Name, m
	}
	switch rival = slices.IndexFunc(t.Others, func(v Voter) bool { return !v.Claimed.IsZero() }); {
	case t.Claim.IsZero():
		return Claim, "", m
	case rival >= 0:
		return Hold, "it restarts after " + t.Others[rival].Name, m
	case t.Own.Claimed.UnixMilli() != t.Claim.UnixMilli():
		return Hold, "it restarts when Pacemaker passes attributes on", m
	}
	s.tried = t.At
	if members := len(slices.DeleteFunc(slices.Clone(t.Others), func(v Voter) bool { return v.Role != Member })); 2*members > t.Nodes {
		return LeaveOrKill, "", m
	}
	return Leave, "", m
}

// obstacle returns why the server must stay in the cluster for now; "" if nothing requires this.
func (m *Memory) obstacle(t Turn, limits Limits) string {
	s := m.standstill
	joiner, away := t.find(Joiner), t.find(Away)
	isOverdue := hasLasted(m.last.Since, t.At, limits.RestartAfter)
	switch unsure := slices.IndexFunc(t.Others, Voter.mayLoseVote); {
	case t.Own.Role == Changing:
		return "it restarts when Pacemaker manages it"
	case len(t.View) == 0:
		return "gvwstate.dat is missing, so the agent cannot count the votes; restart the server with pcs node standby"
	case unsure >= 0:
		return "it restarts when " + t.Others[unsure].Name + " is stable"
	case t.find(Member) == "":
		return "it restarts when another node is a member"
	case !s.tried.IsZero() && !hasLasted(s.tried, t.At, limits.RestartAfter):
		return "it does not leave the cluster in order, and a kill could cost the quorum; kill it when all nodes have a vote"
	// A joiner aborts if its donor leaves. This server has served no join that began during its standstill. If it were
	// chosen for one, it would take no part in flow control.
	case joiner != "" && t.Own.Role == Member && (s.calmView == "" || !t.RequestsPause):
		return "it restarts when " + joiner + " has joined, because it may be the donor"
	case joiner != "" && viewText(t.View) == s.calmView: // the view still has the last server there, or its arbitrator
		return "it restarts when " + joiner + " has a vote"
	case away != "" && !hasLasted(s.away, t.At, arbitratorDelay):
		return "it restarts when " + away + " has a vote"
	case len(t.View) <= len(t.Others) && !isOverdue:
		return "it restarts when all online nodes have a vote"
	}
	return ""
}

// find returns another node with a role; "" if there is none.
func (t Turn) find(r Role) string {
	for _, v := range t.Others {
		if v.Role == r {
			return v.Name
		}
	}
	return ""
}

// mayLoseVote reports whether the server of a node may end at any time, without a claim.
func (v Voter) mayLoseVote() bool {
	return v.Role == Changing || slices.Contains([]Cause{NoAnswer, DiskStalled, CommitsWait, Slow, NonPrimary, Stopping, Inconsistent}, v.Cause)
}

const (
	// yieldAfter is how long a stuck server may hold up the cluster before a joiner makes way for it.
	yieldAfter = 25 * time.Second
	// yieldMargin is the time after the beginning of a standstill in which a new join may still keep the server from leaving.
	yieldMargin = 15 * time.Second
)

// MustYieldJoin reports whether a server that has been joining since began must stop, because writes wait for a stuck
// peer that may be its donor. The next join begins after the standstill, so it lets that peer leave, and does not yield.
func MustYieldJoin(began, now time.Time, peers []Peer) bool {
	o := Observation{Peers: peers}
	isBlocked := func(v Value) bool {
		return v.Cause == Stuck && hasLasted(v.Since, now, yieldAfter) && began.Before(v.Since.Add(yieldMargin))
	}
	return o.countPeers(isBlocked) > 0 && o.countPeers(Value.IsStall) > 0 && o.countPeers(func(v Value) bool { return !v.Claimed.IsZero() }) == 0
}
