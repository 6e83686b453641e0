// Package waiting is the phase of a node whose resource is started, and whose server is down. The node reports its data,
// and waits for a running cluster or for an election. If it cannot go on, pcs status shows the reason and the remedy, and
// each monitor tries again. It does not fail for a problem that an operator can solve.
//
// This package never starts a server. Each function observes the node, lets a pure function decide, carries the decision
// out, and returns what comes [Next]. internal/rules/bootstrap/DESIGN.md explains why the election loses no write.
package waiting

import (
	"cmp"
	"context"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/pacemaker"
)

// Step is what a waiting node does next.
type Step int

// The steps.
const (
	Wait      Step = iota // until the next monitor
	Join                  // start the server, which joins the cluster of Peer
	Bootstrap             // start the server as the first member of the cluster
	Adopt                 // an operator has started the server, which is a member
	Postpone              // end the promotion without a server
	Repeat                // begin the promotion again, because the cluster may have changed
)

// Next is what follows from one check of a waiting node.
type Next struct {
	Step   Step
	Reason string // with Wait, the message for pcs status; with Postpone, the one for the log

	Peer    string             // with Join
	Own     datadir.Report     // with Join and Bootstrap
	Records resource.Records   // with Join in a promotion
	Plan    bootstrap.Plan     // with Bootstrap
	Changes []pacemaker.Change // to make before Bootstrap, and with Postpone
	Status  mariadb.Status     // with Adopt
}

// quietTime is how long a node may wait before pcs status shows the reason. Nodes that start together report within this
// time.
const quietTime = 15 * time.Second

// Enter begins the phase for a resource that starts. It deletes the cached position, because datadir may have changed.
func Enter(n *local.Node) error {
	if err := n.Saved.Enter(phase.Stopped); err != nil {
		return err
	}
	if err := n.Saved.Update(func(s *phase.State) { s.Position, s.View, s.ReadError = "", "", "" }); err != nil {
		return err
	}
	return n.Saved.Enter(phase.Waiting)
}

// Start is the first check after Enter. It returns Wait or Join.
func Start(ctx context.Context, n *local.Node) (Next, error) {
	if err := n.InvalidParameter(); err != nil {
		return Next{Reason: err.Error()}, nil //nolint:nilerr // the next monitor shows the error in pcs status
	}
	n.Scheduler.MustYield(ctx) // reads the CIB before a wait, so that it notices what happens meanwhile
	for begin := n.Clock.Now(); n.IsStopping(ctx) && system.Elapsed(n.Clock, begin) < local.ShutdownWait && !n.Scheduler.MustYield(ctx); {
		if n.Clock.Sleep(ctx, system.PollInterval) != nil {
			break
		}
	}
	next, err := check(ctx, n)
	if next.Step == Join {
		return admitJoin(ctx, n, next)
	}
	return next, err
}

// Monitor is each later check. It returns Wait, Adopt, or Join; the latter only when it is the turn of this node.
func Monitor(ctx context.Context, n *local.Node) (Next, error) {
	unit, err := n.Server.State(ctx)
	if err == nil && !unit.IsDown() && !n.IsStopping(ctx) {
		if st, err := n.Query(ctx, system.AnswerTimeout); err == nil && !st.Unknown && st.IsSyncedOrDonor() {
			return Next{Step: Adopt, Status: st}, nil
		}
	}
	next, err := check(ctx, n)
	if next.Step == Wait && n.Server.LacksArbitrator(ctx) {
		n.EnsureArbitrator(ctx)
	}
	if err != nil || next.Step == Wait {
		return next, err
	}
	if !n.PromotesAllInstances() {
		if next, err = admitJoin(ctx, n, next); next.Step != Join {
			return next, err
		}
		reason, err := RequestPromotion(ctx, n, next.Peer, next.Own)
		return Next{Reason: reason}, err
	}
	return joinInTurn(ctx, n, next)
}

// AfterError logs an error that only delays this node, and returns the message for pcs status. reason is the one that the
// check has found.
func AfterError(n *local.Node, reason string, err error) string {
	n.Log.Warn("this node cannot join or bootstrap a cluster now; the next monitor tries again", "error", err)
	if reason == "" && n.Saved.Age() >= quietTime {
		return err.Error()
	}
	return cmp.Or(reason, n.Saved.DegradedReason)
}

// check prepares this node and publishes its report. If a cluster runs, the node may join it, if necessary after its data
// are set aside. Otherwise it holds an election. With an error, the step is Wait.
func check(ctx context.Context, n *local.Node) (Next, error) {
	o, err := observe(ctx, n)
	if err != nil {
		return Next{Reason: o.reason()}, err
	}
	d := decide(o)
	if d.action == readView {
		o = addLastView(ctx, n, o)
		d = decide(o)
	}
	next, err := carryOut(ctx, n, o, d)
	if err != nil {
		next.Step = Wait
	}
	if reason := n.Host.BadLink(); reason != "" && next.Step == Join {
		return Next{Reason: reason}, nil
	}
	return next, err
}

// carryOut carries out any decision but readView.
func carryOut(ctx context.Context, n *local.Node, o observation, d decision) (Next, error) {
	s, noScore := o.status, o.status.Own.Score("")
	switch d.action {
	case withdraw:
		return Next{Reason: d.reason}, n.CIB.Update(ctx, s.Missing(noScore, s.Own.Change(nodestate.Position, ""))...)
	case setAside:
		if err := setAsideInconsistentData(ctx, n, o.records, d.peer); err != nil {
			return Next{Reason: err.Error()}, n.CIB.Update(ctx, s.Missing(noScore, s.Own.Change(nodestate.Position, nodestate.Unreadable))...)
		}
		return Next{Step: Join, Peer: d.peer, Own: d.own}, publishReport(ctx, n, o, d)
	default:
	}
	if err := publishReport(ctx, n, o, d); err != nil {
		return Next{Reason: d.reason}, err
	}
	if err := n.CIB.Update(ctx, lateResultDeletion(o, d.peer)...); err != nil {
		return Next{Reason: d.reason}, err
	}
	switch {
	case d.action == elect:
		reason, err := holdElection(ctx, n, o, d.own)
		return Next{Reason: reason}, err
	case d.action == join:
		return Next{Step: Join, Peer: d.peer, Own: d.own}, nil
	case d.action == moveDatadir && moveData(ctx, n, d.reason):
		return Next{Step: Join, Peer: d.peer, Own: datadir.EmptyReport()}, nil
	}
	return Next{Reason: d.reason}, n.CIB.Update(ctx, s.Missing(noScore)...)
}

// publishReport publishes the report of this node, and deletes a permanent promotion score, with which Pacemaker would
// always promote this node.
func publishReport(ctx context.Context, n *local.Node, o observation, d decision) error {
	name := nodestate.ScoreName(n.Resource)
	if score := o.records.Permanent[n.Name][name]; score != "" {
		n.Log.Warn("deleting the permanent promotion score of this node, because only the agent may set the score", "score", score)
		if err := n.Cluster.DeletePermanent(ctx, n.Name, name); err != nil {
			return err
		}
	}
	return n.CIB.Update(ctx, reportChanges(o, d)...)
}
