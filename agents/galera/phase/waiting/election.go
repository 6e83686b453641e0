package waiting

import (
	"context"
	"errors"
	"slices"
	"strings"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// holdElection decides which node bootstraps the cluster, and sets the promotion score of that node. The choice of an
// operator replaces the election. Every waiting node does this. All reach the same decision, because they read the same
// reports. If no node may bootstrap yet, the result is the message for pcs status.
//
// If the election needs the last view of this node, it only reads and publishes the view, and the next monitor decides.
func holdElection(ctx context.Context, n *local.Node, o observation, own datadir.Report) (reason string, err error) {
	if name := o.records.Choice(o.status); name != "" {
		r := judgeChoice(o.status, name)
		if r = addManualServer(ctx, n, o.status, r); r.reason != "" && n.Saved.Age() < quietTime {
			return "", nil
		}
		if len(r.changes) > 0 {
			n.Log.Warn("no election, because an operator chose the node that bootstraps the cluster", "node", name)
		}
		return r.reason, n.CIB.Update(ctx, r.changes...)
	}
	d := bootstrap.Decide(electionNodes(ctx, n, o, own), conditions(o.status, n.TwoNode))
	if slices.Contains(d.WithoutView, n.Name) && !own.IsViewRead && n.Data.MayRead() {
		switch view, err := readLastView(ctx, n, own); {
		case err == nil:
			return "", n.CIB.Update(ctx, n.CIB.Own().Change(nodestate.View, nodestate.FormatView(view)))
		case errors.Is(err, datadir.ErrReadingView): // the next monitors show it in pcs status
			return "", nil
		}
	}
	if d.Verdict != bootstrap.Elect && n.Saved.Age() < quietTime {
		n.Log.Info("no election: "+d.Reason, "waiting_for", strings.Join(d.Missing, ","))
		return "", nil
	}
	r := addManualServer(ctx, n, o.status, judgeElection(o, d))
	if len(r.changes) > 0 {
		n.Log.Info("elected <"+d.Node+"> to bootstrap the cluster: "+d.Reason, "position", d.Position)
	}
	return r.reason, n.CIB.Update(ctx, r.changes...)
}

// addManualServer returns the result of an election after a check for a server that an operator has started.
func addManualServer(ctx context.Context, n *local.Node, s *resource.Status, r result) result {
	if r.unlessManualServer {
		if reason := manualServerReason(ctx, n, s); reason != "" {
			return result{reason: reason}
		}
	}
	return r
}

// electionNodes returns all nodes of wsrep_cluster_address with their reports, in the order of the address. own is the
// report of this node, which may be newer than the observation.
func electionNodes(ctx context.Context, n *local.Node, o observation, own datadir.Report) []bootstrap.Node {
	s := o.status
	checkRecordsComplete(n, s)
	stopped, err := n.Cluster.Stopped(ctx, n.Resource) // for instance because of a ban or a failed start; they will not report
	if err != nil {
		n.Log.Warn("could not read on which nodes Pacemaker has stopped the resource, so the election of a node to bootstrap the cluster also waits for reports of these nodes", "error", err)
	}
	nodes := make([]bootstrap.Node, 0, len(s.Listed))
	for _, name := range s.Listed {
		node, err := s.Report(name)
		_, recordErr := bootstrap.ParseHistory(s.Own.On(name).Value(o.records.Permanent, nodestate.History))
		if err = errors.Join(err, recordErr); err != nil {
			n.Log.Error("the election ignores an attribute of "+name+" that is not valid; the agent on "+name+" writes it again", "error", err)
		}
		if name == n.Name {
			node.Reported, node.Unreadable, node.Position, node.View = true, false, own.Position, own.View
			node.NoGrastate, node.Denied, node.Interrupted = own.NoGrastate, own.Denied, own.Interrupted
		}
		instance, _ := s.InstanceOn(name)
		node.PromotionBanned = instance.PromotionBan != ""
		node.PromotionFailed = o.transient[name]["fail-count-"+n.Resource+"#promote_0"] != "" // crm_mon does not show this attribute
		node.State = pacemakerState(s, name, slices.Contains(stopped, name), !n.Saved.RecordsComplete.IsZero())
		node.History, node.Ignored = o.records.History(name), o.records.IsIgnored(s, name)
		nodes = append(nodes, node)
	}
	return nodes
}

// checkRecordsComplete saves that the CIB has the records of all nodes, if all nodes are online.
func checkRecordsComplete(n *local.Node, s *resource.Status) {
	if !n.Saved.RecordsComplete.IsZero() || slices.ContainsFunc(s.Nodes, func(node pacemaker.Node) bool { return !node.Online }) {
		return
	}
	if err := n.Saved.Update(func(s *phase.State) { s.RecordsComplete = n.Clock.Now() }); err != nil {
		n.Log.Warn("could not save that all nodes are online; with two_node_mode, this node may wait for the other one", "error", err)
	}
}
