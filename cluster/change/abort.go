package change

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/nodestate"
)

// Abort ends a change that is stuck, so that other changes and backups can run. It kills nothing, and undoes nothing: a
// worker ends after its present step.
func (t Task) Abort() step.Plan {
	// No command may fail: the workers of a request that still exists would go on.
	isChange := func(s *step.Step) { s.IsChange, s.MayFail = len(s.Command.Args) > 0, false }
	// At its start and at its end, a worker has the lock of its node, but is not reported as running.
	const workerTime = 5 * time.Second
	settle := step.Retry(t.ifAnswered(func(o *state.Observation, c state.Cluster) step.Plan {
		node := operatedNode(o, c)
		return step.Wait(reasonIf(node != "", "holdfast-cluster runs on "+node))
	}), workerTime, func(*state.Observation) bool { return false }, func(string) step.Plan { return nil })
	return step.Sequence(t.requireMember(), t.unlessDry(settle),
		t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
			if !c.Quorate && !t.Force && !t.DryRun { // the change may go on among the other nodes
				return step.Failf("%s has no quorum, so it cannot see whether the change still runs; run the command on another node. If no node has quorum, run: holdfast-cluster abort --force", t.Node)
			}
			r := c.Request()
			return step.Sequence(
				t.requireNoOperator(o, c),
				step.If(r.ID != "", deleteRequest(r).Edit(isChange),
					t.unlessDry(step.Sayf("holdfast-cluster %s is aborted", r.Command()))),
				t.awaitWorkers(r.ID != ""))
		}),
		t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
			turn := c.Turn()
			// The marks of the release upgrade stay, because they record which nodes have Debian 13.
			marks := each([]string{"upgrade", "restart", "rekey"}, func(action string) step.Plan { return deleteMarks(c.CIB, action, c.NodeNames()...) })
			isEncrypting := slices.ContainsFunc(c.NodeNames(), func(node string) bool { return c.Permanent(node, nodestate.Encryption) != "" })
			return step.Sequence(
				step.If(turn.Node != "", t.endStandby(o, c), endTurn(turn.Node).Edit(isChange), t.unlessDry(step.Sayf("the turn of %s for holdfast-cluster %s is ended", turn.Node, turn.Change))),
				step.If(!isEncrypting, marks.Edit(isChange)),
				step.If(isEncrypting, step.Failf("no change is in progress, but encrypt has not finished, so a failover is slow, and a state transfer can fail; run soon: holdfast-cluster encrypt --all")),
				step.If(len(o.RekeyingNodes(c.CIB, t.Names())) > 0, step.Failf("no change is in progress, but rekey has not finished, so the servers may accept certificates of the old secret; run soon: holdfast-cluster rekey --all")))
		}),
		step.Summarize("no change is in progress"))
}

// awaitWorkers waits until no node takes part in a change. A silent node may still do that if it has the turn, or if there
// was a request.
func (t Task) awaitWorkers(hadRequest bool) step.Plan {
	return t.await(turnLimit, "the nodes to end their present step", func(o *state.Observation, c state.Cluster) string {
		reports := o.Reports(state.Activity)
		running := where(c.NodeNames(), func(node string) bool { return reports[node].IsChanging })
		silent := where(c.NodeNames(), func(node string) bool {
			_, hasAnswered := reports[node]
			return !hasAnswered && !t.Force && (hadRequest && c.Node(node).Online || mayUseTurn(c, node))
		})
		return cmp.Or(reasonIf(len(running) > 0, "holdfast-cluster still runs on "+list(running)),
			reasonIf(len(silent) > 0, "no report from "+list(silent)+"; start "+state.Service+" there, or make sure that "+state.Worker+
				" has ended there, and run: holdfast-cluster abort --force"))
	})
}

// mayUseTurn reports whether a node has the turn, and may still run its command. Pacemaker is stopped while Debian 13 is installed.
func mayUseTurn(c state.Cluster, node string) bool {
	turn := c.Turn()
	return turn.Node == node && !turn.IsStopped && (c.Node(node).Online || turn.Change == releaseAction)
}

// operatedNode returns a node on which a command other than a worker runs, or "".
func operatedNode(o *state.Observation, c state.Cluster) string {
	reports := o.Reports(state.Activity)
	return append(where(c.NodeNames(), func(node string) bool { return reports[node].IsChanging && !reports[node].Progress.IsRunning }), "")[0]
}

// requireNoOperator ends the action while a command of an operator may run, which would go on without its turn.
func (t Task) requireNoOperator(o *state.Observation, c state.Cluster) step.Plan {
	reports, turn := o.Reports(state.Activity), c.Turn()
	if node := operatedNode(o, c); node != "" {
		return step.Failf("holdfast-cluster, or a program that it started, still runs on %s; wait for it, or end it there with Ctrl+C, and repeat this command", node)
	}
	_, hasAnswered := reports[turn.Node]
	return step.If(mayUseTurn(c, turn.Node) && !hasAnswered && !t.Force,
		step.Failf("%s does not report whether holdfast-cluster %s still runs there; make sure that it does not, and run: holdfast-cluster abort --force", turn.Node, turn.Change))
}

// endStandby lets the node with the turn serve again, if that is safe.
func (t Task) endStandby(o *state.Observation, c state.Cluster) step.Plan {
	turn := c.Turn()
	report, hasAnswered := o.Reports(state.Health)[turn.Node]
	leaving, isRemoval := strings.CutPrefix(turn.Change, "remove ")
	switch {
	case isRemoval && c.IsInStandby(leaving):
		return step.Sayf("%s stays in standby; to finish its removal, run: holdfast-cluster %s. To keep it, add it to NODES on every node again, and run holdfast-cluster setup and pcs node unstandby %[1]s", leaving, turn.Change)
	case !c.IsInStandby(turn.Node):
		return nil
	case turn.Change == releaseAction || report.IsHalfInstalled:
		return step.Sayf("%s stays in standby, because its packages may be incomplete; run there: holdfast-cluster %s, and then: pcs node unstandby %[1]s", turn.Node, turn.Change)
	case !hasAnswered || strings.Contains(turn.Change, " "): // a change of the nodes sets no standby that it would end
		return step.Sayf("%s stays in standby; when it can serve, run: pcs node unstandby %[1]s", turn.Node)
	}
	return step.Change(turn.Node+" is back from standby", "pcs", "node", "unstandby", turn.Node)
}
