package bootstrap

import (
	"slices"
	"strings"
)

// Decide elects the node that may bootstrap the cluster, or returns the reason why none may. nodes
// are those of wsrep_cluster_address, in its order. All nodes that call Decide with the same
// version of the CIB get the same decision.
func Decide(nodes []Node, c Conditions) Decision {
	if len(nodes) == 0 {
		return Decision{Verdict: Refuse, Reason: "wsrep_cluster_address lists no node"}
	}
	if !c.Quorate {
		return Decision{Reason: "this partition of the cluster has no quorum"}
	}
	// Any server that may run could be bootstrapping the cluster.
	if lost := namesOf(nodes, Node.isUnclean); len(lost) > 0 {
		return Decision{Missing: lost, Remedy: ConfirmFencing,
			Reason: "waiting for the fencing of " + joinNames(lost)}
	}
	if starting := namesOf(nodes, Node.mustReport); len(starting) > 0 {
		return Decision{Missing: starting,
			Reason: "waiting for " + joinNames(starting) + " to report a position"}
	}
	nodes = correctRecords(nodes)
	uuid, d := clusterHistory(nodes)
	if uuid == "" {
		return d
	}
	e := newElection(nodes, uuid)
	d = e.decide(c)
	d.Excluded = e.excluded
	return d
}

// clusterHistory returns the UUID of the cluster's data. If there is none, or it is not certain, it
// returns "" and the decision of the election, which can elect a node for a new cluster. Seqnos can
// only be compared within one history, and a node with data of another history would lose them when
// it joins.
func clusterHistory(nodes []Node) (string, Decision) {
	var recorded, reported []string
	for _, n := range nodes {
		if n.History.UUID != "" {
			recorded = append(recorded, n.History.UUID)
		}
		// Data of a bypassed node have no vote, because the cluster went on without them.
		if n.hasData() && (!n.History.Bypassed || n.History.UUID == n.Position.UUID) {
			reported = append(reported, n.Position.UUID)
		}
	}
	most := majority(reported, len(nodes))
	if len(recorded) > 0 {
		uuid := majority(recorded, len(recorded))
		switch {
		case uuid == "":
			return "", refuse("the CIB records different Galera clusters")
		case most != "" && most != uuid:
			return "", refuse("most nodes have data of a cluster not in the CIB")
		}
		return uuid, Decision{}
	}
	if most != "" {
		return most, Decision{}
	}
	return unrecordedHistory(nodes, reported)
}

// unrecordedHistory returns the UUID of the cluster's history if the CIB records none and no majority of
// the nodes reported the same one. If there is none, or it is not certain, it returns "" and the decision
// of the election. reported are the UUIDs of the reported data.
func unrecordedHistory(nodes []Node, reported []string) (string, Decision) {
	silent := namesOf(nodes, func(n Node) bool { return !n.Reported })
	missing := namesOf(nodes, func(n Node) bool { return !n.Reported && !n.Ignored })
	standalone := slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return !n.hasStandaloneData() })
	switch {
	case len(missing) > 0:
		d := Decision{Missing: missing, Remedy: GiveUpData,
			Reason: "waiting for " + joinNames(missing) + " to report a position"}
		if len(reported) == 0 {
			d.Remedy = ChooseNode // galera-ignore alone never allows an empty cluster
		}
		return "", d
	case len(reported) == 0 && len(silent) > 0:
		return "", refuse("only " + joinNames(silent) + " may have data")
	case len(reported) == 0 && len(standalone) > 1:
		return "", refuse(joinNames(namesOf(standalone, isAnyNode)) + " have standalone databases")
	case len(reported) == 0 && len(standalone) == 1:
		return "", elect(standalone[0], "it is the only node with databases")
	case len(reported) == 0:
		last := nodes[len(nodes)-1]
		return "", elect(last, "no node has data, and "+last.Name+" is the last node in wsrep_cluster_address")
	case len(slices.Compact(slices.Clone(reported))) > 1:
		return "", refuse("the nodes have data of different clusters")
	}
	return reported[0], Decision{}
}

// majority returns the vote that more than half of the voters cast; "" if there is none.
func majority(votes []string, voters int) string {
	for _, v := range votes {
		same := 0
		for _, other := range votes {
			if other == v {
				same++
			}
		}
		if 2*same > voters {
			return v
		}
	}
	return ""
}

// mostAdvanced returns the candidate with the highest position, and the decision to elect it. If
// these data may be incomplete, the decision is to refuse.
func mostAdvanced(candidates []Node) (Node, Decision) {
	var best, doubtful Node
	for _, n := range candidates {
		switch {
		case n.hasCompleteData():
			if !best.Reported || n.winsOver(best) {
				best = n
			}
		case !doubtful.Reported || n.Position.Seqno >= doubtful.Position.Seqno:
			doubtful = n
		}
	}
	switch {
	case best.Reported && (!doubtful.Reported || doubtful.Position.Seqno <= best.Position.Seqno):
		return best, elect(best, "it has the most recent data")
	case best.Reported:
		// These data may be incomplete, or the only ones with the last writes.
		return doubtful, refuse("the newest data (" + doubtful.Name + ") may be incomplete")
	default:
		return doubtful, refuse("the data of all nodes may be incomplete")
	}
}

// winsOver reports whether n, which is later in the list than best, wins the election. The higher
// position wins. If both are equal, a node with a grastate.dat wins, because Galera guarantees its
// position. If this is equal, too, a node that can be promoted wins, and then one with a stored view,
// because the view may prove that no other node matters. Otherwise n wins.
func (n Node) winsOver(best Node) bool {
	switch {
	case n.Position.Seqno != best.Position.Seqno:
		return n.Position.Seqno > best.Position.Seqno
	case n.NoGrastate != best.NoGrastate:
		return best.NoGrastate
	case n.PromotionBanned != best.PromotionBanned:
		return best.PromotionBanned
	case n.PromotionFailed != best.PromotionFailed:
		return best.PromotionFailed
	}
	return n.hasStoredView() || !best.hasStoredView()
}

// elect returns the decision that n may bootstrap.
func elect(n Node, reason string) Decision {
	return Decision{Verdict: Elect, Node: n.Name, Position: n.Position, Reason: reason}
}

// refuse returns the decision that an operator has to choose a node.
func refuse(reason string) Decision {
	return Decision{Verdict: Refuse, Remedy: ChooseNode, Reason: reason}
}

// namesOf returns the names of the nodes for which match returns true.
func namesOf(nodes []Node, match func(Node) bool) []string {
	var matching []string
	for _, n := range nodes {
		if match(n) {
			matching = append(matching, n.Name)
		}
	}
	return matching
}

// joinNames returns the names as a list for a message.
func joinNames(names []string) string { return strings.Join(names, ", ") }
