package nodestate

import (
	"maps"
	"slices"
	"strings"

	"holdfast/cib"
	"holdfast/internal/rules/fitness"
)

// FitnessChanges returns the changes that publish a verdict. The values come before the deletions, so that they
// reach Pacemaker together, and a floating IP never comes to a node that is between two problems.
func (o Of) FitnessChanges(v fitness.Verdict) []Change {
	changes := []Change{
		o.Change(Unfit, Flag(v.MovesWriters)),
		o.Change(Fitness, v.String()),
		o.Change(UnfitForReading, Flag(v.MovesReaders)),
		o.Change(State, strings.Join(strings.Fields(v.Reason), " ")), // the CIB does not keep a tab or a newline
	}
	if v.KeepsPlacement {
		changes = slices.DeleteFunc(changes, func(ch Change) bool { return ch.Name == o.Name(Unfit) || ch.Name == o.Name(UnfitForReading) })
	}
	isDeletion := func(ch Change) bool { return ch.Value == "" }
	isValue := func(ch Change) bool { return ch.Value != "" }
	return append(slices.DeleteFunc(slices.Clone(changes), isDeletion), slices.DeleteFunc(changes, isValue)...)
}

// ReadFitness returns the fitness that a node has published.
func (o Of) ReadFitness(all cib.Values) fitness.Value {
	return fitness.Read(o.Value(all, Fitness), o.Value(all, Unfit) != "", o.Value(all, UnfitForReading) != "")
}

// IsJoining reports whether the node has published that its server receives a state transfer.
func (o Of) IsJoining(all cib.Values) bool {
	return o.ReadFitness(all).Cause == fitness.Joining || strings.HasPrefix(o.Value(all, State), string(fitness.Joining))
}

// IsNonPrimary reports whether the node has published that its server is outside of the primary component. Without
// a tolerated pause, the monitor of such a server fails instead.
func (o Of) IsNonPrimary(all cib.Values) bool {
	return o.ReadFitness(all).Cause == fitness.NonPrimary
}

// Peers returns the other nodes whose servers are members: they have the promotion score and no position, and are
// not non-primary. Pacemaker deletes the transient attributes of a lost node.
func (o Of) Peers(transient cib.Values) []fitness.Peer {
	var peers []fitness.Peer
	for _, node := range slices.Sorted(maps.Keys(transient)) {
		peer := Of{o.Resource, node}
		if node != o.Node && peer.HasScore(transient) && peer.Value(transient, Position) == "" && !peer.IsNonPrimary(transient) {
			peers = append(peers, fitness.Peer{Name: node, Value: peer.ReadFitness(transient)})
		}
	}
	return peers
}
