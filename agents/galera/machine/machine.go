// Package machine leads a node from one phase to the next. It has one function for each action of Pacemaker, which calls
// the phase of the node, and then what that phase returns as the next step. ../DESIGN.md has the diagram.
package machine

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/agents/galera/phase/joining"
	"holdfast/agents/galera/phase/serving"
	"holdfast/agents/galera/phase/stopping"
	"holdfast/agents/galera/phase/waiting"
	"holdfast/agents/internal/monitor"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

// Start prepares the node for its promotion. If a cluster runs, it also starts the server,
// which joins the cluster; but if Pacemaker may not promote all instances (promoted-max), only
// Promote starts the server. If no cluster runs, the server stays down, and the node publishes the
// position of its data for an election.
//
// A failed start bans the node from the resource. So Start fails only if a later monitor could not
// solve the problem.
func Start(ctx context.Context, n *local.Node) error {
	if n.IsJoining(ctx) {
		return nil
	}
	if err := n.ValidateResource(ctx); err != nil {
		return err
	}
	if err := waiting.Enter(n); err != nil {
		return err
	}
	next, err := waiting.Start(ctx, n)
	switch {
	case next.Step == waiting.Join && n.PromotesAllInstances():
		_, err := join(ctx, n, next, joining.StartWait)
		return err
	case next.Step == waiting.Join:
		if _, err = waiting.RequestPromotion(ctx, n, next.Peer, next.Own); err == nil {
			return nil
		}
	case err == nil && next.Reason != "":
		n.Log.Warn("this node waits: " + next.Reason)
	}
	if err != nil {
		waiting.AfterError(n, "", err)
	}
	n.EnsureArbitrator(ctx)
	return nil
}

// join leads from waiting to joining, and back if the join fails. reason is the message for pcs status.
func join(ctx context.Context, n *local.Node, next waiting.Next, limit time.Duration) (reason string, err error) {
	needsPromotion, err := joining.Join(ctx, n, next.Peer, next.Own, limit)
	if !needsPromotion {
		return "", err
	}
	if reason, err = waiting.RequestPromotion(ctx, n, next.Peer, next.Own); err != nil {
		waiting.AfterError(n, reason, err)
	}
	return reason, nil
}

// Promote makes the node a member. If its server is down, the server joins the running cluster, or bootstraps the cluster
// if this node was elected.
//
// If the server cannot start yet, or joins for long, Promote deletes the promotion score and succeeds. Pacemaker then
// demotes the node, and a joining server goes on.
func Promote(ctx context.Context, n *local.Node) error {
	if err := n.ValidateResource(ctx); err != nil {
		return err
	}
	if isRunning, err := joining.Promote(ctx, n); isRunning {
		return err
	}
	next, err := waiting.Promote(ctx, n)
	if err != nil {
		return err
	}
	switch next.Step {
	case waiting.Join:
		if err = joining.JoinInPromotion(ctx, n, next.Records, next.Peer, next.Own); errors.Is(err, joining.ErrNotRecorded) {
			return waiting.PostponePromotion(ctx, n, err.Error())
		}
		return err
	case waiting.Bootstrap:
		return joining.Bootstrap(ctx, n, next.Own, next.Plan, next.Changes)
	case waiting.Repeat:
		return Promote(ctx, n)
	default:
		return waiting.PostponePromotion(ctx, n, next.Reason, next.Changes...)
	}
}

// pendingLimit is how long one check observes a server whose commits have begun to wait.
const pendingLimit = 2 * time.Second

// Monitor returns the state of this node. On a node that waits or joins, it also continues the election or the join. If a
// promoted server has failed, it withdraws the promotion score. If an operator has to act, pcs status shows the reason.
func Monitor(ctx context.Context, n *local.Node) (ocf.Code, error) {
	r, err := check(ctx, n)
	for begin := n.Clock.Now(); err == nil && r.IsPending && system.Elapsed(n.Clock, begin) < pendingLimit && n.Clock.Sleep(ctx, monitor.RecheckInterval) == nil; {
		r, err = check(ctx, n)
	}
	if errors.Is(err, pacemaker.ErrNotVisible) && n.CIB.ToleratedPause(ctx) > 0 { // only the monitor of a joining server returns it
		n.Log.Warn("Corosync delays the changes of attributes; the next monitor checks them", "error", err)
		r.Code, err = ocf.Success, nil
	}
	if r.Code == ocf.RunningPromoted {
		_ = n.Host.PublishSocket(n.Socket) // for a server that no promote has started; the next monitor tries again
	}
	if role := n.Request.Meta.Get("role"); !n.Request.Probe() && (role == "Promoted" || role == "Master") {
		err = serving.Conclude(ctx, n, r.Code, err)
	}
	if err != nil || n.Request.Probe() || r.Code != ocf.Success && r.Code != ocf.RunningPromoted {
		return r.Code, err
	}
	if invalid := n.InvalidParameter(); invalid != nil {
		r.Reason = cmp.Or(r.Reason, invalid.Error())
	}
	return n.Health.ShowReason(ctx, r.Code, r.Reason)
}

// check lets the phase of the node check it once. If a parameter is invalid, a node that waits or joins does not go on.
func check(ctx context.Context, n *local.Node) (local.Result, error) {
	switch p := n.Saved.Phase; {
	case (p == phase.Joining || p == phase.Waiting) && n.InvalidParameter() != nil:
		return local.Result{}, nil //nolint:nilerr // Monitor shows the error in pcs status
	case p == phase.Joining:
		return joining.Monitor(ctx, n)
	case n.Request.Probe():
		if code, isStopping := stopping.Probe(ctx, n); isStopping {
			return local.Result{Code: code}, nil
		}
	case p == phase.Waiting && !n.Saved.Lock(ctx, 0): // an operator runs another action by hand
		return local.Result{Reason: n.Saved.DegradedReason}, nil
	case n.Saved.Phase == phase.Waiting: // Lock has read the state again
		return local.Result{Reason: checkWaiting(ctx, n)}, nil
	}
	return serving.Monitor(ctx, n)
}

// checkWaiting carries out the next step of a waiting node, and returns the message for pcs status. If the node cannot go on,
// this is no failure: the next monitor tries again.
func checkWaiting(ctx context.Context, n *local.Node) (reason string) {
	next, err := waiting.Monitor(ctx, n)
	switch reason = next.Reason; next.Step {
	case waiting.Adopt:
		if reason, err = adopt(ctx, n, next.Status); err != nil {
			n.Log.Warn("could not take over the server that an operator has started; the next monitor tries again", "error", err)
		}
		return reason
	case waiting.Join:
		reason, err = join(ctx, n, next, joining.MonitorWait)
	default:
	}
	if err != nil {
		return waiting.AfterError(n, reason, err)
	}
	return reason
}

// adopt leads from waiting to joining for a server that an operator has started, and that is a synced member with the
// status st. From then on, the node is in the same phase as if the agent had started the server.
func adopt(ctx context.Context, n *local.Node, st mariadb.Status) (reason string, err error) {
	if err := serving.Adopt(ctx, n, st); err != nil {
		return "", err
	}
	s, err := n.CIB.Status(ctx)
	if err != nil {
		return "", err
	}
	if reason, err = joining.RequestPromotion(ctx, n, s, st); err != nil {
		return reason, err
	}
	return reason, n.Saved.Enter(phase.Joining)
}

// Conclude is called after each action, with its result. After a failure it deletes the
// saved reason: Pacemaker keeps one failure per instance, so the new one replaces the reason in pcs
// status. If the agent cleared the reason later, it would hide the failure and reset its count. An
// upgrade is no fault, so the agent does clear its failure.
func Conclude(n *local.Node, code ocf.Code, err error) {
	if err != nil {
		code = ocf.CodeOf(err)
	}
	successes := []ocf.Code{ocf.Success, ocf.RunningPromoted, ocf.Degraded, ocf.DegradedPromoted}
	if slices.Contains(successes, code) || n.Request.Probe() || n.Request.Action == "validate-all" {
		return
	}
	reason := ""
	if code == ocf.NotRunning && errors.Is(err, local.ErrUpgrade) {
		reason = err.Error()
	}
	if err := n.Saved.Update(func(s *phase.State) { s.DegradedReason = reason }); err != nil {
		n.Log.Warn("could not save the state of the agent, so the failure of this operation may disappear from pcs status before the problem is solved", "error", err)
	}
}
