package waiting

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/local/resource"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// result is what an election or the choice of an operator leads to.
type result struct {
	changes []pacemaker.Change // that make Pacemaker promote the winner
	reason  string             // why no node may bootstrap
	// unlessManualServer: the result holds only if no server that an operator has started runs on another node.
	unlessManualServer bool
}

// conditions returns the inputs of an election that do not belong to one node.
func conditions(s *resource.Status, isTwoNodeMode bool) bootstrap.Conditions {
	return bootstrap.Conditions{Quorate: s.Quorate, TwoNode: isTwoNodeMode && len(s.Nodes) == 2}
}

// pacemakerState returns the state of a node for an election: whether a server may run there, according to Pacemaker.
// isStopped is true if Pacemaker has stopped the resource there. hasAllRecords is [phase.State.RecordsComplete].
func pacemakerState(s *resource.Status, name string, isStopped, hasAllRecords bool) bootstrap.State {
	_, started := s.InstanceOn(name)
	switch node := s.Node(name); {
	case node.Unclean:
		return bootstrap.Unclean
	case s.Value(name, nodestate.Stopping) != "": // its last transactions are not on its disk yet
		return bootstrap.Online
	case node.Lost, !node.Online && !hasAllRecords: // without fencing, a lost node may still run
		return bootstrap.Absent
	case !node.Online, !started && node.Standby:
		return bootstrap.Offline
	case !started && isStopped:
		return bootstrap.Absent
	}
	return bootstrap.Online
}

// judgeChoice returns the result if an operator has chosen a node.
func judgeChoice(s *resource.Status, name string) result {
	if s.NodeWithoutInstance([]string{name}) != "" {
		return result{unlessManualServer: true, reason: fmt.Sprintf("%s was chosen to bootstrap, but does not run %s; start it, or run: crm_attribute -l reboot -N %s -n %s -D",
			name, s.Own.Resource, name, s.Own.Name(nodestate.Bootstrap))}
	}
	if other := s.PeerWithoutReport(name); other != "" {
		return result{reason: fmt.Sprintf("%s was chosen to bootstrap, but a server may run on %s; %s", name, other, reportRemedy(s, other))}
	}
	return promoteWinner(s, name)
}

// judgeElection returns the result of an election. The bootstrap attribute and the promotion score of an earlier winner
// are deleted first: that election had older reports.
func judgeElection(o observation, d bootstrap.Decision) result {
	if d.Verdict != bootstrap.Elect {
		return explainWait(o, d)
	}
	s := o.status
	var changes []pacemaker.Change
	for _, name := range s.Listed {
		if name != d.Node && s.Value(name, nodestate.Bootstrap) != "" {
			changes = append(changes, s.Own.On(name).Change(nodestate.Bootstrap, ""), s.Own.On(name).Score(""))
		}
	}
	return promoteWinner(s, d.Node, append(changes, s.Own.On(d.Node).Change(nodestate.Bootstrap, d.Position.String()))...)
}

// promoteWinner returns the result that makes the changes, and then lets Pacemaker promote a node, if it may.
func promoteWinner(s *resource.Status, name string, changes ...pacemaker.Change) result {
	if reason := s.PromotionBanReason(name); reason != "" {
		return result{reason: reason}
	}
	return result{changes: s.Missing(append(changes, s.Own.On(name).Score(nodestate.PromotionScore))...), unlessManualServer: true}
}

// explainWait returns why no node was elected, with a remedy if there is one.
func explainWait(o observation, d bootstrap.Decision) result {
	s := o.status
	for _, e := range d.Excluded {
		if e.Node == s.Own.Node {
			return result{reason: o.conflictReason(e.Reason)}
		}
	}
	if mistake := o.records.MistakeReason(); mistake != "" {
		return result{reason: mistake}
	}
	r, waiting := result{reason: d.Reason}, d.Reason
	if name := s.NodeWithoutInstance(d.Missing); name != "" {
		r.unlessManualServer, waiting = true, "start "+s.Own.Resource+" on "+name+", which may have the last writes"
	}
	switch {
	case d.Remedy == bootstrap.ConfirmFencing:
		r.reason += "; if the node is off, run: pcs stonith confirm " + d.Missing[0]
	case d.Remedy == bootstrap.GiveUpData:
		r.reason = waiting + "; if lost: " + setCommand(s.Own, nodestate.Ignore, strings.Join(d.Missing, ","))
	case d.Remedy == bootstrap.ChooseNode:
		r.reason += "; to bootstrap here: " + setCommand(s.Own, nodestate.Bootstrap, nodestate.Chosen)
	case len(d.Missing) == 0:
	case s.Value(d.Missing[0], nodestate.Stopping) != "":
		r.reason = "the election waits until the last server of " + d.Missing[0] + " has shut down"
	default: // the node is online; it may be recovering its data
		r.reason = waiting + "; " + reportRemedy(s, d.Missing[0])
	}
	return r
}

// reportRemedy returns the command that ends the wait for the report of a node.
func reportRemedy(s *resource.Status, node string) string {
	if s.Node(node).Maintenance {
		return "run: pcs node unmaintenance " + node
	}
	return "to go on without the node, run: pcs node standby " + node
}

// decidePromotion returns what a promotion does with a node whose server is down. With Bootstrap, the node still has to
// win the election.
func decidePromotion(o observation) (Next, error) {
	s, self := o.status, o.status.Own.Node
	peer, hasPeer := s.PrimaryPeer()
	switch other := s.PeerWithoutReport(self); {
	case hasPeer && o.records.LostVote() != "":
		return loseTurn(s, "this node was outvoted, and has not set its data aside yet"), nil
	case o.hasIncompleteSST:
		return Next{Step: Join, Peer: peer, Own: datadir.EmptyReport(), Records: o.records}, nil
	case o.problem != nil:
		return Next{}, o.problem
	case hasPeer && joinConflict(o.own, o.records, peer) != "":
		return loseTurn(s, "the data of this node conflict with those of the running cluster"), nil
	case hasPeer:
		return Next{Step: Join, Peer: peer, Own: o.own, Records: o.records}, nil
	case other != "" && o.records.IsChosen(s, self):
		return Next{Step: Postpone, Reason: "a server may run on " + other + ", so this node does not bootstrap the cluster yet"}, nil
	}
	return Next{Step: Bootstrap, Own: o.own, Changes: o.records.ElectionDeletions(s.Attributes)}, nil
}

// loseTurn postpones a promotion, and deletes the result of the election or the operator's choice, which does not count
// any more.
func loseTurn(s *resource.Status, why string) Next {
	return Next{Step: Postpone, Reason: why, Changes: s.Own.Deletions(nodestate.Bootstrap)}
}

// confirmWinner decides again, with the current reports, whether this node may bootstrap. Only the operator's choice or a
// valid election counts; an attribute from an earlier election does not. It returns the nodes whose data the cluster goes
// on without, or why this node has not won.
func confirmWinner(o observation, nodes []bootstrap.Node, c bootstrap.Conditions) (bypassed []string, objection string) {
	const lost = "no cluster is running, and this node was not elected to bootstrap the cluster"
	s, self := o.status, o.status.Own.Node
	switch chosen := o.records.Choice(s); {
	case chosen == self:
		return slices.DeleteFunc(slices.Clone(s.Listed), func(name string) bool { return name == self }), ""
	case chosen != "": // Pacemaker may promote that node at the same moment
		return nil, lost + ", because an operator chose " + chosen
	case s.Value(self, nodestate.Bootstrap) == "":
		return nil, lost
	}
	d := bootstrap.Decide(nodes, c)
	if d.Verdict != bootstrap.Elect || d.Node != self {
		return nil, fmt.Sprintf("%s, because the election has a new result: %s %s (%s)", lost, d.Verdict, d.Node, d.Reason)
	}
	return d.Bypassed, ""
}
