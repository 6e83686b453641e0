package waiting

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/agents/internal/arbitrator"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

// Promote is the check in a promotion. It returns Join, Bootstrap, Postpone or Repeat.
func Promote(ctx context.Context, n *local.Node) (Next, error) {
	problem := n.InvalidParameter()
	if problem == nil {
		problem = prepareNode(ctx, n)
	}
	if problem != nil {
		return Next{Step: Postpone, Reason: problem.Error()}, nil //nolint:nilerr // the next monitor shows it in pcs status
	}
	if err := n.Saved.Enter(phase.Waiting); err != nil { // the saved state may be lost
		return Next{}, err
	}
	o := observation{isPrepared: true}
	if o.own, o.problem = n.Data.ReadReport(ctx); local.IsTemporary(o.problem) {
		return Next{Step: Postpone, Reason: o.problem.Error()}, nil
	}
	if err := o.addCluster(ctx, n); err != nil {
		return Next{}, err
	}
	_, hasPeer := o.status.PrimaryPeer()
	o.hasIncompleteSST = hasPeer && o.problem != nil && hasIncompleteSST(ctx, n, o.records)
	next, err := decidePromotion(o)
	if reason := n.Host.BadLink(); reason != "" && next.Step == Join {
		return Next{Step: Postpone, Reason: reason}, nil
	}
	if next.Step == Join {
		if next, err = admitJoin(ctx, n, next); err == nil && next.Step == Wait {
			next.Step = Postpone
		}
	}
	if next.Step != Bootstrap {
		return next, err
	}
	return planBootstrap(ctx, n, o, next)
}

// planBootstrap completes the step Bootstrap if this node has won, and if no server or arbitrator runs on another node.
func planBootstrap(ctx context.Context, n *local.Node, o observation, next Next) (Next, error) {
	s := o.status
	nodes := electionNodes(ctx, n, o, o.own)
	bypassed, objection := confirmWinner(o, nodes, conditions(s, n.TwoNode))
	if objection != "" {
		return loseTurn(s, objection), nil
	}
	if s.NodeWithArbitrator() != "" {
		return Next{Step: Repeat}, awaitArbitratorsStopped(ctx, n)
	}
	next.Plan = bootstrap.Plan{Nodes: nodes}
	if o.records.IsChosen(s, n.Name) {
		n.Log.Warn(fmt.Sprintf("bootstrapping the cluster, because an operator set %s=true; newer transactions of other nodes are lost",
			s.Own.Name(nodestate.Bootstrap)), "position", o.own.Position)
		next.Plan.View = viewOfChosenNode(ctx, n, o.own)
	}
	if reason := manualServerReason(ctx, n, s); reason != "" {
		return Next{Step: Postpone, Reason: reason}, nil
	}
	for _, name := range bypassed {
		if _, isKnown := o.records.Permanent[name]; isKnown { // otherwise the CIB cannot store a record
			next.Plan.Bypassed = append(next.Plan.Bypassed, name)
		} else {
			n.Log.Warn("the cluster continues without the data of a node that is not in Pacemaker's configuration; before you add that node again, delete its datadir", "node", name)
		}
	}
	return next, nil
}

// arbitratorStopTimeout limits the wait for the arbitrators of other nodes. They end as soon as the
// cluster has no server.
const arbitratorStopTimeout = 20 * time.Second

// awaitArbitratorsStopped waits until no node runs an arbitrator. A new server would abort if an
// arbitrator were still in an old primary component. After arbitratorStopTimeout it returns an
// error.
func awaitArbitratorsStopped(ctx context.Context, n *local.Node) error {
	for begin := n.Clock.Now(); ; {
		s, err := n.CIB.Status(ctx)
		if err != nil {
			return err
		}
		node := s.NodeWithArbitrator()
		if node == "" {
			return nil
		}
		if n.Clock.Now().Sub(begin) > arbitratorStopTimeout && !n.CIB.MayCorosyncWait(ctx, begin) {
			// Not "stop": it would not delete the attribute if the unit is already down.
			return ocf.Errorf(ocf.ErrGeneric, "the Galera arbitrator on %s does not stop; on %s run: systemctl restart %s", node, node, arbitrator.Unit)
		}
		if err := n.Clock.Sleep(ctx, system.PollInterval); err != nil {
			return err
		}
	}
}

// viewOfChosenNode returns the last primary view in the data of this node, which an operator chose to bootstrap. After an
// orderly stop, the view in the report may only name the node, without the seqno at which the view formed. It returns
// the zero View for a node without data, and if the data have no usable view.
func viewOfChosenNode(ctx context.Context, n *local.Node, own datadir.Report) bootstrap.View {
	switch {
	case own.Position.IsNone():
		return bootstrap.View{}
	case own.IsViewRead:
		return nodestate.ParseView(n.Saved.View)
	}
	view, err := n.Data.ReadLastView(ctx, own)
	for errors.Is(err, datadir.ErrReadingView) && n.Clock.Sleep(ctx, system.PollInterval) == nil { // a bootstrap may take long
		if runs, _ := n.Helper.IsHelperRunning(ctx); !runs {
			view, err = n.Data.ReadLastView(ctx, own)
		}
	}
	if err != nil {
		n.Log.Warn("could not read which nodes were in the last primary component, so the other nodes set their data aside, and join with an SST", "error", err)
		return bootstrap.View{Seqno: 1, Members: []string{n.Name}} // as if an operator had started the server before all writes
	}
	return view
}

// PostponePromotion ends a promotion whose server must not or cannot start now; it logs why. It makes the given changes
// of attributes, and deletes the promotion score. Pacemaker then demotes the node, and the next monitor decides again.
//
// If the node has published no position, it publishes "unreadable": without a position, peers would
// take this node for a member of the cluster.
func PostponePromotion(ctx context.Context, n *local.Node, why string, changes ...pacemaker.Change) error {
	n.Log.Warn("promotion postponed: " + why)
	if n.CIB.Published(ctx, nodestate.Position) == "" {
		changes = append(changes, n.CIB.Own().Change(nodestate.Position, nodestate.Unreadable))
	}
	return n.CIB.Update(ctx, append(changes, n.CIB.Own().Score(""))...)
}
