// Package nodestate has the names and formats of all node attributes and cluster properties of Holdfast. Programs of
// different releases read each other's values, so a format never changes. Most names of the galera agent are those of
// ocf:heartbeat:galera, because operators and tools know them. The package does no I/O.
package nodestate

import (
	"strings"

	"holdfast/cib"
)

// The attributes of a node whose server is down. Their names follow the ID of the resource.
const (
	Position   = "position"          // UUID:SEQNO, compared by elections; or Unreadable
	Committed  = "last-committed"    // the seqno of Position
	Safe       = "safe-to-bootstrap" // safe_to_bootstrap in grastate.dat: 0 or 1
	NoGrastate = "no-grastate"       // Galera does not guarantee the position
	// Denied: grastate.dat exists, but marks the data as incomplete, as after an interrupted state transfer.
	Denied = "denied"
	// Interrupted: the server ended without leaving the cluster in order.
	Interrupted = "interrupted"
	// View is the last primary view of the node; see [FormatView].
	View = "view"
	// Bootstrap is set on the node that may bootstrap: to Chosen by an operator, or to its position by an election.
	Bootstrap = "bootstrap"
	// Ignore is set by an operator on an online node. It lists the nodes whose data the cluster gives up, separated
	// by commas.
	Ignore = "ignore"
	// Stopping: the process of the server still runs, although its demote or stop has returned.
	Stopping = "stopping"
	// ClosedPort is the port that keeps the server from joining, with the remedy, for people. The node sets it before a start,
	// and a donor that has ended the state transfer sets it on its joiner, which then stops.
	ClosedPort = "closed-port"
)

// The attributes with the fitness of a node. A good node has none.
const (
	Fitness = "fitness" // see [fitness.Value.String]
	State   = "state"   // the reason, for people
	// Unfit and UnfitForReading are for the location rules of the floating IPs for writing, and of those for reading.
	Unfit           = "unfit"
	UnfitForReading = "unfit-for-reading"
)

// The permanent attributes.
const (
	History = "history" // see [bootstrap.History]
	// Inconsistent is the time at which the other nodes outvoted this one. It stays until its data are set aside.
	Inconsistent = "inconsistent"
)

// The permanent attributes that belong to no resource. holdfast-cluster.service sets them.
const (
	// Differs is set on a node that is known to differ from the others; see [equality.Record].
	Differs = "holdfast-differs"
	// Outvoted has the time and a description of the last DDL for which the node was outvoted.
	Outvoted = "holdfast-outvoted"
	// Repaired has the time and the cause of the last state transfer that has repaired the node.
	Repaired = "holdfast-repaired"
)

const (
	// Chosen is the value of Bootstrap on a node that an operator chose.
	Chosen = "true"
	// Unreadable is the value of Position if the data cannot be read.
	Unreadable = "unreadable"
	// PromotionScore is the score of a node that Pacemaker should promote.
	PromotionScore = "100"
)

// The transient attributes that belong to no resource.
const (
	// Arbitrator is set while Galera's arbitrator may run on the node. Its value is for people: "true", or a message that
	// begins with NoVote.
	//
	// No node may bootstrap the cluster while any node has the attribute: after the last server has left, the arbitrator
	// alone is a primary component. A server that is then bootstrapped is a second one, and acknowledges writes. When the
	// next node joins, it connects both components, only the older one stays primary, and the server aborts ("aborting due
	// to conflicting prims", pc::Proto::handle_state in gcomm/src/pc_proto.cpp of Galera 26.4).
	Arbitrator = "galera-arbitrator"
	// Member is set on each node whose takeover service gets the views of its server. Its value is the name of the server.
	Member = "holdfast-member"
	// Link is set by the takeover service of a node with a bad link. Its value is the problem and the remedy, for people.
	Link = "holdfast-link"
	// Drain is set by an operator, so that load balancers give the node no new clients.
	Drain = "holdfast-drain"
)

// NoVote begins the value of State or Arbitrator on a node that has neither a server nor an arbitrator.
const NoVote = "no vote in Galera: "

// Change is a change of an attribute of a node. An empty Value deletes the attribute.
type Change struct{ Node, Name, Value string }

// Name returns the full name of an attribute of a resource.
func Name(resource, name string) string { return resource + "-" + name }

// ResourceOf returns the resource in the full name of an attribute, if the attribute is the one with this name.
func ResourceOf(attribute, name string) (resource string, found bool) {
	return strings.CutSuffix(attribute, Name("", name))
}

// Is reports whether a full name is that of an attribute of any resource.
func Is(attribute, name string) bool { return strings.HasSuffix(attribute, Name("", name)) }

// ScoreName returns the name of the attribute that has the promotion score of a resource (pcmk_promotion_score_name in
// lib/common/attrs.c of Pacemaker 2.1.5).
func ScoreName(resource string) string { return "master-" + resource }

// Of names the attributes of one resource on one node.
type Of struct{ Resource, Node string }

// On returns the attributes of the same resource on another node.
func (o Of) On(node string) Of { return Of{o.Resource, node} }

// Name returns the full name of an attribute.
func (o Of) Name(name string) string { return Name(o.Resource, name) }

// Value returns the value of an attribute; "" if the node does not have it.
func (o Of) Value(all cib.Values, name string) string { return all[o.Node][o.Name(name)] }

// Change returns the change that sets an attribute; the value "" deletes it.
func (o Of) Change(name, value string) Change {
	return Change{Node: o.Node, Name: o.Name(name), Value: value}
}

// Deletions returns the changes that delete attributes.
func (o Of) Deletions(names ...string) []Change {
	changes := make([]Change, 0, len(names))
	for _, name := range names {
		changes = append(changes, o.Change(name, ""))
	}
	return changes
}

// Score returns the change that sets the promotion score; the value "" deletes it.
func (o Of) Score(value string) Change {
	return Change{Node: o.Node, Name: ScoreName(o.Resource), Value: value}
}

// HasScore reports whether the node has the promotion score.
func (o Of) HasScore(all cib.Values) bool {
	return all[o.Node][ScoreName(o.Resource)] == PromotionScore
}

// IsStopping reports whether the node has the attribute Stopping.
func (o Of) IsStopping(all cib.Values) bool { return o.Value(all, Stopping) == Flag(true) }

// Flag returns the value of a flag, as ocf:heartbeat:galera writes it: "true", or no attribute.
func Flag(set bool) string {
	if set {
		return "true"
	}
	return ""
}

// Missing returns the changes that the attributes of the nodes do not have yet. The others are not necessary, and each
// deletion costs a process.
func Missing(all cib.Values, changes ...Change) []Change {
	var rest []Change
	for _, ch := range changes {
		if all[ch.Node][ch.Name] != ch.Value {
			rest = append(rest, ch)
		}
	}
	return rest
}
