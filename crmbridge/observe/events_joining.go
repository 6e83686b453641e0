package observe

import (
	"slices"
	"time"

	"holdfast/cib"
	"holdfast/crmbridge/incident"
)

// dcChange returns the node ID of the DC before and after changes of the CIB, or "" if there was no
// DC. If the DC stays the same, both results are equal, and may be "" although there is a DC.
func dcChange(changes []cib.Change) (before, after string) {
	for _, c := range changes {
		b, ok1 := c.Before.(cib.Cluster)
		a, ok2 := c.After.(cib.Cluster)
		if ok1 && ok2 {
			return b.DC, a.DC
		}
	}
	return "", ""
}

// lostDC reports whether the cluster's DC was removed from the CIB: this node left the cluster.
func lostDC(changes []cib.Change) bool {
	before, after := dcChange(changes)
	return before != "" && after == ""
}

// deletedAttributeEvents returns an initial event for each transient attribute that is missing in the
// current CIB, because this node left the cluster. When the node joins again, it receives the
// attributes that its peers still have, but no event for those that were deleted.
func (t *translator) deletedAttributeEvents(o observation, r cibSnapshot) []incident.Event {
	var events []incident.Event
	for _, c := range r.changes {
		a, ok := c.Before.(cib.Attribute)
		if !ok || c.After != nil || !a.Transient {
			continue
		}
		for _, e := range attributeEvents(c, a) {
			e.CIB, e.Initial = r.version.String(), true
			events = append(events, t.newEvent(o, e))
		}
	}
	return events
}

// isOtherCluster reports whether the current CIB belongs to another cluster than the previous one,
// for example when the real cluster replaces the single-node default of Debian's package. Then no
// node of the previous CIB is left. If the current CIB has no nodes at all, its version must also
// be lower. A CIB that only lost its last changes in a crash still has its nodes.
func isOtherCluster(previousVersion cib.Version, previousFacts []cib.Fact, current *cib.Document) bool {
	before, after := nodeNames(previousFacts), nodeNames(current.Facts())
	shared := slices.ContainsFunc(after, func(name string) bool { return slices.Contains(before, name) })
	anew := current.Version().Configuration().Compare(previousVersion.Configuration()) < 0
	return len(before) > 0 && !shared && (anew || len(after) > 0)
}

// nodeNames returns the names of all nodes in facts of the CIB.
func nodeNames(facts []cib.Fact) []string {
	var names []string
	for _, f := range facts {
		if n, ok := f.(cib.Node); ok {
			names = append(names, n.Name)
		}
	}
	return names
}

// gainedDC reports whether a patchset adds a DC to the CIB: this node has joined a cluster, and the
// CIB is now the cluster's.
func gainedDC(changes []cib.Change) bool {
	before, after := dcChange(changes)
	return before == "" && after != ""
}

// isJoining reports whether a node has the cluster's CIB, but is not yet a full member. Until it
// is, the operations that it receives are from the past.
func isJoining(facts []cib.Fact, node string) bool {
	var cluster, outside bool
	for _, f := range facts {
		switch f := f.(type) {
		case cib.Cluster:
			cluster = f.DC != ""
		case cib.NodeState:
			outside = outside || f.Name == node && f.Join != joinMember
		}
	}
	return cluster && outside
}

// joinMember is the value of "join" in the node_state of a full member (Pacemaker Explained).
const joinMember = "member"

// isPastWhileJoining reports whether an event that arrives while this node joins describes the past.
// Only a change of this node's own state is new.
func (t *translator) isPastWhileJoining(e incident.Event) bool {
	return e.Kind != incident.NodeChanged || e.Node != t.node
}

// isIncompleteOwnState reports whether an event says that this node is no member, although the CIB
// has no DC that could have lost it. A controller that has just started can write that it is online
// before it writes the membership.
func (t *translator) isIncompleteOwnState(e incident.Event) bool {
	return t.cib.noDC && e.Node == t.node && e.IsLoss()
}

// maxMergeTime is how long after a merge of partitions a DC may still write its former membership.
const maxMergeTime = 5 * time.Second

// isOutdatedLoss reports whether an event that was received at a time is the loss of a node that
// has not left the quorate partition of this node. When two partitions merge, the DC of the one
// without quorum can still write the membership that it had before, in one change of the CIB or in
// several. At other times every loss counts, because the CIB can report it before Corosync does. So
// does the loss of a fenced node.
func (t *translator) isOutdatedLoss(e incident.Event, received time.Time) bool {
	v := &t.corosync
	isNode := func(id uint32) bool { return v.names[id] == e.Node }
	isMerging := received.Sub(v.mergedAt) <= maxMergeTime
	return e.IsLoss() && e.State.Expected != "down" && isMerging && slices.ContainsFunc(v.stayed, isNode)
}

// markInitial marks the events for which old returns true as initial state, and drops the failed
// operations among them. A joining node receives the history of all peers at once; those failures
// are not new.
func markInitial(events []incident.Event, old func(incident.Event) bool) []incident.Event {
	events = slices.DeleteFunc(events, func(e incident.Event) bool { return old(e) && e.Kind == incident.OperationEnded && e.Op.Failed })
	for i, e := range events {
		events[i].Initial = e.Initial || old(e)
	}
	return events
}
