package serving

import (
	"context"
	"errors"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/nodestate"
	"holdfast/ocf"
)

// Conclude ends a monitor of the promoted role that has found code or err, and returns its error. If the server has
// failed, it requests the deletion of the promotion score; the monitor must end at once after that, see withdrawScore. If
// the server has recovered without a demote, it restores the score, but not one that an operator deleted.
func Conclude(ctx context.Context, n *local.Node, code ocf.Code, err error) error {
	next, err := judgeFailure(n.Saved.State, err, n.Clock.Now())
	if err := n.Saved.Update(func(s *phase.State) { *s = next }); err != nil {
		n.Log.Warn("could not save the agent's state file; Pacemaker may count this failure of the server twice", "error", err)
	}
	switch isHealthy := err == nil && code == ocf.RunningPromoted; {
	case err == nil && code == ocf.Success: // a node that waits or joins has no promotion score
	case isHealthy && n.Saved.Phase == phase.Failed:
		if err := restoreScore(ctx, n); err != nil {
			n.Log.Warn("could not restore the promotion score; the next monitor tries again", "error", err)
		}
	case !isHealthy && (n.Saved.Phase != phase.Failed || hasWithdrawalEnded(n)):
		if err := withdrawScore(ctx, n); err != nil {
			n.Log.Warn("could not delete the promotion score of the failed server; the failover of the floating IP may take longer", "error", err)
		}
	}
	return err
}

// withdrawalTimeout is how long the cluster may take to delete a promotion score after the request,
// also on an overloaded node.
const withdrawalTimeout = 10 * time.Second

// hasWithdrawalEnded reports whether the last request to delete the score is withdrawalTimeout ago,
// so that the deletion must have finished.
func hasWithdrawalEnded(n *local.Node) bool { return n.Saved.Age() >= withdrawalTimeout }

// withdrawScore requests the deletion of this node's promotion score. With the score, Pacemaker
// would promote the same server again in the transition that recovers it, and the floating IP would
// wait for that promotion. Without it, the floating IP starts elsewhere at once (crm_simulate of
// Pacemaker 2.1.5).
//
// The timing matters. If the score were deleted before the monitor's result arrives, Pacemaker
// would demote the server, cancel this monitor, and never receive the failure. If it were deleted
// much later, the server would be demoted before the floating IP starts elsewhere, which can take a
// second longer. So the request is the last step before the process ends, and nothing waits for its
// effect: the change first has to reach all nodes and the CIB, and the scheduler has to run.
func withdrawScore(ctx context.Context, n *local.Node) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), system.PublishTimeout)
	defer cancel()
	if err := n.CIB.FindName(ctx); err != nil {
		return err
	}
	if err := errors.Join(n.Saved.Enter(phase.Member), n.Saved.Enter(phase.Failed)); err != nil { // restarts the phase's time, also after an earlier failure
		return err
	}
	if err := n.Cluster.Request(ctx, n.CIB.Own().Score("")); err != nil { // must be the last step
		return errors.Join(err, n.Saved.Enter(phase.Member))
	}
	return nil
}

// restoreScore sets the promotion score of a healthy member. While an earlier deletion may still be
// under way, the phase stays failed, and the next monitor tries again.
func restoreScore(ctx context.Context, n *local.Node) error {
	if err := n.CIB.FindName(ctx); err != nil {
		return err
	}
	s, err := n.CIB.Status(ctx)
	if err != nil {
		return err
	}
	changes := s.Missing(n.CIB.Own().Score(nodestate.PromotionScore))
	if len(changes) == 0 && n.Saved.Phase == phase.Failed && !hasWithdrawalEnded(n) {
		return nil
	}
	if err := n.CIB.Update(ctx, changes...); err != nil {
		return err
	}
	return n.Saved.Enter(phase.Member)
}
