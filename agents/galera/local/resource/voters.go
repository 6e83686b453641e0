package resource

import (
	"math"
	"slices"

	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
)

// Voters returns this node, and the other nodes that should have a vote in Galera, or may still have one.
func (s *Status) Voters() (own fitness.Voter, others []fitness.Voter) {
	for _, name := range s.Listed {
		v := fitness.Voter{Name: name, Role: s.role(name), Value: s.Own.On(name).ReadFitness(s.Attributes)}
		if node := s.Node(name); name == s.Own.Node {
			own = v
		} else if node.Online || node.Unclean {
			others = append(others, v)
		}
	}
	return own, others
}

// role returns what the server of a node does. Pacemaker shows an instance as failed until its next start has ended.
func (s *Status) role(name string) fitness.Role {
	node := s.Node(name)
	instance, isStarted := s.InstanceOn(name)
	switch {
	case !s.Quorate || node.Unclean || node.Maintenance || s.Value(name, nodestate.Stopping) != "":
		return fitness.Changing
	case !isStarted:
		return fitness.Away
	case !instance.Managed || instance.Stopping || instance.Failed && !instance.Starting || node.Standby:
		return fitness.Changing
	case s.Value(name, nodestate.Position) != "":
		return fitness.Away
	case !instance.Promoted || instance.Starting:
		return fitness.Joiner
	case !s.Own.On(name).HasScore(s.Attributes): // its monitor has just failed
		return fitness.Changing
	}
	return fitness.Member
}

// HasStuckPeer reports whether another node has published that its server is stuck.
func (s *Status) HasStuckPeer() bool {
	return slices.ContainsFunc(s.Own.Peers(s.Attributes), func(p fitness.Peer) bool { return p.Cause == fitness.Stuck })
}

// PeersAhead returns the other members that are not stuck, and that no other one is known to have passed. Among
// equal ones, it omits the node with the floating IP.
func (s *Status) PeersAhead() []string {
	peers := slices.DeleteFunc(s.Own.Peers(s.Attributes), func(p fitness.Peer) bool { return p.Cause == fitness.Stuck })
	position := func(p fitness.Peer) int64 {
		if p.Position == 0 && p.KeepsUp() {
			return math.MaxInt64
		}
		return p.Position
	}
	var names []string
	for _, p := range peers {
		if !slices.ContainsFunc(peers, func(other fitness.Peer) bool { return position(other) > position(p) }) {
			names = append(names, p.Name)
		}
	}
	if free := slices.DeleteFunc(slices.Clone(names), s.HasFloatingIPForWriting); len(free) > 0 {
		return free
	}
	return names
}
