package bootstrap

import "slices"

// State is what Pacemaker reports about a node.
type State int

// The states of a node.
const (
	// Offline: no server runs on the node. The node was shut down or fenced, or is in standby.
	Offline State = iota
	// Unclean: the node is lost, but not fenced. Its server may run.
	Unclean
	// Online: the agent runs on the node. It reports the data when the server is down.
	Online
	// Absent: Pacemaker lists no server on the node, but the node may have newer data: Pacemaker may be
	// about to start the resource there, the node was off when this one started and may have gone on alone
	// before, or it is lost and was not fenced. Only with two_node_mode does this differ from Offline.
	Absent
)

// Node is one node of wsrep_cluster_address, with its report.
type Node struct {
	Name  string
	State State

	// Reported: the node has reported its data, and the fields up to View are valid. A node reports
	// only while its server is down.
	Reported bool
	Position Position
	// NoGrastate: Galera does not guarantee the position, because grastate.dat is missing, invalid,
	// or marks the data as incomplete.
	NoGrastate bool
	// Denied: grastate.dat exists, but marks the data as incomplete, as during a state transfer or a
	// DDL statement.
	Denied bool
	// Interrupted: the server was a member of the primary component until it crashed or lost its
	// peers. It did not leave the cluster in order.
	Interrupted bool
	View        View // the last primary view of the node

	// Unreadable: the server is down, but the agent cannot read the data. Never together with
	// Reported.
	Unreadable bool

	// History is the permanent record of the node. It is valid in every state.
	History History
	// PromotionBanned: a constraint forbids the promotion of the node. PromotionFailed: a promotion has
	// failed there. Another node with the same position wins.
	PromotionBanned, PromotionFailed bool
	// Ignored: an operator gave up the data of the node. This has no effect if the node reports
	// data of the cluster, or if its server may run.
	Ignored bool
}

// isUnclean reports whether the node is lost but not fenced, so that its server may run.
func (n Node) isUnclean() bool { return n.State == Unclean }

// isAbsent reports whether Pacemaker lists no server on the node, but the node may have newer data.
func (n Node) isAbsent() bool { return n.State == Absent }

// mustReport reports whether the node is online, but has not reported its data. Its server may run:
// a node deletes its report before it bootstraps.
func (n Node) mustReport() bool { return n.State == Online && !n.Reported && !n.Unreadable }

// hasData reports whether the node reported data of a cluster.
func (n Node) hasData() bool { return n.Reported && !n.Position.IsNone() }

// hasStandaloneData reports whether the node has databases that were never in a cluster. It would
// lose them if it joined one. Data of a node with a record do not count: they are the rest of an
// interrupted SST, unless the node was bypassed.
func (n Node) hasStandaloneData() bool {
	return n.Reported && n.Position == StandalonePosition() && (n.History.UUID == "" || n.History.Bypassed)
}

// hasCompleteData reports whether the data are complete up to the position. A missing grastate.dat
// does not matter: Galera writes it before it changes the data, so an operator must have deleted
// it. If the file denies the data of a node that was synced, a DDL statement was interrupted, and
// all earlier transactions are complete.
func (n Node) hasCompleteData() bool {
	return n.Reported && n.Position.IsKnown() && (!n.Denied || n.History == History{UUID: n.Position.UUID})
}

// isPartialCopy reports whether the data are those of an interrupted state transfer. The node was not
// synced since it started to join.
func (n Node) isPartialCopy() bool { return n.Reported && n.Denied && n.History.Joining }

// hasStoredView reports whether the data include the last view of the node. If not, the real seqno
// of the view is unknown, and cannot be compared.
func (n Node) hasStoredView() bool {
	return n.View.isKnown() && n.View.Seqno <= n.Position.Seqno
}

// View is a primary view: the servers that formed the primary component.
type View struct {
	// Seqno is the position at which the view formed. If it is above the position of the node, the
	// server received the view, but did not store it.
	Seqno int64
	// Members are the Pacemaker names of the servers. Without members, the view is unknown.
	Members []string
	// Arbitrator: an arbitrator was connected too. So the other members may have kept the majority
	// when they lost this node.
	Arbitrator bool
}

// isKnown reports whether the node reported a view.
func (v View) isKnown() bool { return len(v.Members) > 0 }

// contains reports whether the node is a member of the view.
func (v View) contains(name string) bool { return slices.Contains(v.Members, name) }

// sameMembers reports whether both views have the same members.
func (v View) sameMembers(other View) bool {
	return len(v.Members) == len(other.Members) && !slices.ContainsFunc(v.Members,
		func(name string) bool { return !other.contains(name) })
}
