package change

import (
	"fmt"
	"time"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// claimTurn tries to get the turn, which no node has. It waits if another node was faster, or for a backup.
func (t Task) claimTurn(o *state.Observation, c state.Cluster) step.Plan {
	create := step.Try(pacemaker.Turn.Claim(t.Node, nodestate.TurnPairs(t.Action, o.Now())...)...)
	if t.DryRun {
		return create
	}
	return step.Sequence(step.Wait(runningBackup(o, c)), create, t.ifAnswered(func(o *state.Observation, c state.Cluster) step.Plan {
		if c.Turn().Node != t.Node {
			return step.Wait("another node has started")
		}
		// holdfast-backup also looks again after it has taken its lock, so at least one of the two yields.
		backup := runningBackup(o, c)
		return step.If(backup != "", endTurn(t.Node), step.Wait(backup))
	}))
}

// runningBackup returns the reason to wait for holdfast-backup, or "". A killed run leaves its lock in the CIB.
func runningBackup(o *state.Observation, c state.Cluster) string {
	node := pacemaker.BackupLock.Holder(c.State)
	if node == "" || !c.Node(node).Online {
		return ""
	}
	report, hasAnswered := o.Reports(state.Activity)[node]
	reason := "holdfast-backup makes or restores a backup on " + node
	if !hasAnswered {
		return reason + ", or was killed; then its next run there releases the lock"
	}
	return reasonIf(report.IsBackingUp, reason)
}

// endTurn ends the turn of a node, but not that of a node that was faster.
func endTurn(node string) step.Plan { return step.Quiet(pacemaker.Turn.Release(node)...) }

// readTurn returns the turn. If its node was removed from the cluster, and so cannot end it, the result is no turn, and a
// plan that ends it.
func readTurn(c state.Cluster) (nodestate.Turn, step.Plan) {
	turn := c.Turn()
	if turn.Node != "" && !c.HasNode(turn.Node) {
		return nodestate.Turn{}, endTurn(turn.Node)
	}
	return turn, nil
}

// hasEnded reports whether the node with the turn reports that no action runs there, as after kill -9.
func hasEnded(o *state.Observation, turn nodestate.Turn) bool {
	report, hasAnswered := o.Reports(state.Activity)[turn.Node]
	return hasAnswered && !report.IsChanging
}

func notFinished(turn nodestate.Turn) string {
	return fmt.Sprintf("%s has not finished holdfast-cluster %s; run that command on %[1]s again, and then repeat this one. To give it up, run: holdfast-cluster abort", turn.Node, turn.Change)
}

func markStopped(value string) step.Plan {
	return step.Quiet(pacemaker.Turn.Set(nodestate.TurnStopped, value)...)
}

// Leave follows an action that has failed or was interrupted. If this node has the turn, the nodes that wait for it
// then end with an error.
func (t Task) Leave() step.Plan {
	return t.unlessDry(step.Decide(func(o *state.Observation) step.Plan {
		c, _ := o.Cluster() // without an answer, the others find that no action runs here
		return step.If(c.Turn().Node == t.Node, markStopped("yes"))
	}))
}

// hasFinished reports whether a node has finished the action. An action that was not run on every node leaves its marks,
// which count only for a day. Those of the release upgrade and of encrypt last, because a node does not repeat its part.
func (t Task) hasFinished(now time.Time, c state.CIB, node string) bool {
	if r := c.Request(); r.IsOpen() && r.Action == t.Action && r.Nodes[node] == nodestate.Done {
		return true // its worker does not run again, so it cannot renew a mark
	}
	limit := 24 * time.Hour
	if t.Action == releaseAction || c.Permanent(node, nodestate.Encryption) != "" {
		limit *= 365
	}
	at := nodestate.ParseEpoch(c.Permanent(node, nodestate.MarkTime(t.Action)))
	return c.Permanent(node, nodestate.Mark(t.Action)) == nodestate.Finished && now.Sub(at) < limit
}

// unfinished returns the other nodes that have not finished the action.
func (t Task) unfinished(now time.Time, c state.CIB) []string {
	return where(t.Names(t.Node), func(node string) bool { return !t.hasFinished(now, c, node) })
}

func deleteMarks(c state.CIB, action string, nodes ...string) step.Plan {
	return each(nodes, func(node string) step.Plan {
		return deleteAttributes(c, node, nodestate.Mark(action), nodestate.MarkTime(action))
	})
}

// finish marks this node, and ends its turn. The last node deletes all marks.
func (t Task) finish() step.Plan {
	return t.unlessDry(
		step.Decide(func(o *state.Observation) step.Plan {
			return setAttribute(t.Node, nodestate.MarkTime(t.Action), nodestate.FormatEpoch(o.Now()))
		}),
		setAttribute(t.Node, nodestate.Mark(t.Action), nodestate.Finished),
		t.endOwnTurn(),
		t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
			if others := t.unfinished(o.Now(), c.CIB); len(others) > 0 {
				return step.If(t.Request == "", step.Sayf("not finished yet: %s; run holdfast-cluster %s there", list(others), t.Action))
			}
			// Only its mark keeps an interrupted worker from a second forced restart, so these marks end with the request.
			isForced := t.Force && t.Request != ""
			return step.Sequence(step.If(!isForced, deleteMarks(c.CIB, t.Action, t.Names()...)), step.Sayf("every node has finished"))
		}))
}

func (t Task) endOwnTurn() step.Plan {
	return t.decide(func(_ *state.Observation, c state.Cluster) step.Plan {
		return step.If(t.DryRun || c.Turn().Node == t.Node, endTurn(t.Node))
	})
}
