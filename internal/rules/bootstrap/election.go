package bootstrap

import (
	"fmt"
	"slices"
)

// election compares the nodes that have data of the cluster.
type election struct {
	nodes      []Node
	uuid       string // of the cluster's history
	candidates []Node
	excluded   []Exclusion
}

// newElection finds the candidates, which are the nodes with data of the cluster, and the excluded
// nodes. uuid is that of the cluster. A candidate in the election has no View if its last view is
// outdated (isViewCurrent).
func newElection(nodes []Node, uuid string) *election {
	e := &election{nodes: nodes, uuid: uuid}
	for _, n := range nodes {
		if reason := n.Conflict(uuid); reason != "" {
			e.excluded = append(e.excluded, Exclusion{Node: n.Name, Reason: reason})
		} else if n.hasData() {
			if !n.isViewCurrent(uuid) {
				n.View = View{}
			}
			e.candidates = append(e.candidates, n)
		}
	}
	return e
}

// decide returns the decision: the candidate with the highest position wins, unless a missing node
// may have later writes. In two_node_mode the survivor may win without them.
func (e *election) decide(c Conditions) Decision {
	if len(e.candidates) == 0 {
		return e.decideWithoutData()
	}
	// The view of a joiner may not be its last one, but it can show that another node did not stay alone.
	withViews := slices.DeleteFunc(slices.Clone(e.nodes), func(n Node) bool {
		_, candidate := findNode(e.candidates, n.Name)
		return !candidate
	})
	for _, n := range e.candidates {
		if i := slices.IndexFunc(withViews, n.hasForkedFrom); i >= 0 && n.hasWritesInView() {
			d := refuse("the last writes of " + n.Name + " and " + withViews[i].Name + " differ")
			d.WithoutView = namesOf(e.nodes, func(other Node) bool {
				return e.lacksView(other) || !other.View.isKnown() && n.hasForkedFrom(other)
			})
			return d
		}
	}
	best, d := mostAdvanced(e.candidates)
	var missing []Node
	if !e.hasLastViewOfCluster(best) {
		missing = e.missingNodes(best)
	}
	if len(missing) > 0 {
		if !c.TwoNode || !e.isSurvivor(best) {
			return Decision{Missing: namesOf(missing, isAnyNode), Remedy: GiveUpData,
				WithoutView: namesOf(e.nodes, e.lacksView), Reason: missingReason(missing)}
		}
		d = elect(best, "two_node_mode is set, and "+missing[0].Name+" has no running server")
	}
	if d.Verdict == Elect {
		d.Bypassed = namesOf(e.nodes, func(n Node) bool {
			return n.Name != best.Name && e.needsBypassRecord(best, n, c)
		})
	}
	return d
}

// decideWithoutData decides if no node reported data of the cluster. The cluster has had data, so
// no empty node may bootstrap it unless an operator chooses it.
func (e *election) decideWithoutData() Decision {
	silent := namesOf(e.nodes, func(n Node) bool { return !n.Reported && !n.Ignored })
	switch {
	case len(silent) > 0:
		return Decision{Missing: silent, Remedy: ChooseNode,
			Reason: fmt.Sprintf("waiting for %s: no other node has the data", joinNames(silent))}
	case len(e.excluded) > 0:
		return refuse("no node has data that match this cluster")
	default:
		return refuse("no node has data (is a volume not mounted?)")
	}
}

// hasLastViewOfCluster reports whether the last view of best is also the last view of the cluster.
// If so, the members of this view have all writes of the cluster: a later view with data would
// include one of them, and this member would report the later view.
func (e *election) hasLastViewOfCluster(best Node) bool {
	if !best.hasStoredView() {
		return false
	}
	for _, n := range e.candidates {
		// Two last views: a server ran without the cluster, or an operator edited grastate.dat.
		if n.hasStoredView() && n.View.Seqno >= best.View.Seqno &&
			!n.View.sameMembers(best.View) {
			return false
		}
	}
	var joiners, stopped int
	var arbitrator bool
	for _, name := range best.View.Members {
		member, _ := findNode(e.nodes, name)
		n, ok := findNode(e.candidates, name)
		switch {
		case member.isPartialCopy(), ok && n.History.Joining && n.Position.IsKnown():
			joiners++
			continue
		case !ok || !n.hasStoredView():
			return false
		}
		arbitrator = arbitrator || n.View.Arbitrator
		if !n.Interrupted {
			stopped++
		}
	}
	// Joiners would not report a later view. But they were in none if they had no majority without the
	// others (have_quorum in gcomm/src/pc_proto.cpp).
	return joiners == 0 || !arbitrator && 2*joiners+stopped <= len(best.View.Members)
}

// missingNodes returns the nodes that may have writes that best lacks. If members of the last view
// of best are among them, it returns only these members: with their reports, the other nodes may
// not matter.
func (e *election) missingNodes(best Node) []Node {
	missing := slices.DeleteFunc(slices.Clone(e.nodes), func(n Node) bool { return e.isAccountedFor(n, best) })
	members := slices.DeleteFunc(slices.Clone(missing), func(n Node) bool { return !best.View.contains(n.Name) })
	if len(members) > 0 && best.hasStoredView() {
		return members
	}
	return missing
}

// isAccountedFor reports whether the election need not wait for n: n has reported its data, has no
// transaction that best lacks, or an operator gave up its data. best is the candidate with the
// highest position.
func (e *election) isAccountedFor(n, best Node) bool {
	_, candidate := findNode(e.candidates, n.Name)
	switch {
	case candidate, n.Ignored:
		return true
	case n.wasBypassed(e.uuid):
		// best must have all transactions that this node may have had, and a view that would show an
		// outdated record (correctRecords).
		return best.Position.Seqno >= n.History.BypassedAt && best.hasStoredView()
	case n.isPartialCopy():
		return true // the state transfer has replaced the data
	case best.View.contains(n.Name):
		return false
	case n.History.UUID != "":
		return n.History.UUID != e.uuid
	default:
		return n.Reported // a node that was never in the cluster
	}
}

// needsBypassRecord reports whether the cluster must record that it was bootstrapped from the data
// of best, without those of n. This is necessary if an operator gave up the data of n, if a later
// election could elect n without best, if n needs an SST (see BypassRecords), and always in
// two_node_mode.
func (e *election) needsBypassRecord(best, n Node, c Conditions) bool {
	_, candidate := findNode(e.candidates, n.Name)
	switch {
	case c.TwoNode:
		return true
	case candidate:
		return n.View.isKnown() && !n.View.contains(best.Name) || best.mayHavePartOfDDL() && !n.Denied
	default:
		return n.Ignored || best.mayHavePartOfDDL() && !n.Reported
	}
}

// isSurvivor reports whether best is the one of two nodes that lost its peer. Without an arbitrator,
// the peer had no majority either, so it has not gone on alone. Writes that only the peer had stored
// are lost, which two_node_mode accepts, but not if the peer may have gone on alone later (Absent).
func (e *election) isSurvivor(best Node) bool {
	return len(e.nodes) == 2 && best.Interrupted && !best.NoGrastate && best.hasStoredView() &&
		!best.View.Arbitrator && !slices.ContainsFunc(e.nodes, Node.isAbsent)
}

// lacksView reports whether the node has data of the cluster, but has not reported its last view.
func (e *election) lacksView(n Node) bool {
	return n.Position.UUID == e.uuid && !n.View.isKnown() && n.isViewCurrent(e.uuid)
}

// missingReason returns the reason why the election waits for the missing nodes: they have not
// reported, or have no usable data.
func missingReason(missing []Node) string {
	nodes := joinNames(namesOf(missing, isAnyNode))
	if slices.ContainsFunc(missing, func(n Node) bool { return !n.Reported && !n.Unreadable }) {
		return fmt.Sprintf("waiting for %s, which may have the last writes", nodes)
	}
	return fmt.Sprintf("cannot read the data of %s, which may be the newest", nodes)
}

// findNode returns the node with this name; false if there is none.
func findNode(nodes []Node, name string) (Node, bool) {
	i := slices.IndexFunc(nodes, func(n Node) bool { return n.Name == name })
	if i < 0 {
		return Node{}, false
	}
	return nodes[i], true
}

// isAnyNode matches all nodes.
func isAnyNode(Node) bool { return true }
