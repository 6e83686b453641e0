package change

import (
	"cmp"
	"fmt"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
)

// Restart restarts the server if it has not read its option files, or with Force.
func (t Task) Restart() step.Plan {
	return step.Sequence(t.requireMember(), t.requireNoOtherRequest(), t.restart())
}

func (t Task) restart() step.Plan {
	t.Action = "restart"
	isNeeded := func(o *state.Observation, c state.Cluster) bool {
		turn := c.Turn()
		switch {
		case t.Force && turn.Node == t.Node: // an interrupted run may have restarted the server
			return o.IsStartedBefore(turn.Since) || o.ChangedOptionFile() != ""
		case t.Force && (t.Request == "" || !t.hasFinished(o.Now(), c.CIB, t.Node)):
			return true
		}
		return o.ChangedOptionFile() != ""
	}
	// The standby and its end restart the server.
	return step.Sequence(t.roll(isNeeded, nil), t.unlessDry(step.Sayf("the server of %s has read its option files", t.Node)))
}

// roll waits for the turn of this node, and runs work while the node is in standby. It does nothing unless isNeeded.
// After an interruption it goes on where it stopped, because the turn and the standby are in the CIB.
func (t Task) roll(isNeeded func(*state.Observation, state.Cluster) bool, work step.Plan) step.Plan {
	return step.Sequence(t.requireSameRelease(), t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
		if !isNeeded(o, c) && c.Turn().Node != t.Node {
			return nil
		}
		return step.Sequence(
			// After an earlier run on this node, the node with the floating IP would not wait for this one.
			deleteMarks(c.CIB, t.Action, t.Node),
			retry(turnLimit, "the other nodes to finish", step.Sequence(t.ifAnswered(t.acquireTurn), t.ifAnswered(t.awaitRebootedNodes))),
			t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
				return step.If(isNeeded(o, c) || c.IsInStandby(t.Node),
					t.enterStandby(c), t.awaitStopped(), work, step.Change(t.Node+" is back from standby", "pcs", "node", "unstandby", t.Node))
			}),
			t.awaitReady(t.promoteLimit(), t.Names()),
			t.unlessDry(retry(t.promoteLimit(), "the server of "+t.Node+" to serve clients", step.Decide(t.awaitService))),
			step.If(t.DryRun, t.endOwnTurn()))
	}), t.finish())
}

// acquireTurn waits unless this node has the turn afterwards.
func (t Task) acquireTurn(o *state.Observation, c state.Cluster) step.Plan {
	turn, endStaleTurn := readTurn(c)
	if turn.IsStopped && turn.Node != t.Node && o.Reports(state.Activity)[turn.Node].IsChanging {
		turn.IsStopped = false // the command was repeated there, but has not got to its turn yet
	}
	switch {
	case turn.Node == t.Node && turn.Change == t.Action:
		// A backup may have begun before the turn, if claimTurn did not get to its second look.
		return step.Sequence(step.If(turn.IsStopped, markStopped("no")),
			step.If(!t.DryRun && !c.IsInStandby(t.Node), step.Wait(runningBackup(o, c))))
	case turn.Node == t.Node, turn.IsStopped && t.Request == "":
		return refuse(notFinished(turn))
	case t.DryRun:
		return t.claimTurn(o, c)
	case turn.Node != "" && c.Request().Nodes[turn.Node] != nodestate.Pending && (turn.IsStopped || hasEnded(o, turn)): // a worker starts again by itself
		return step.Wait(fmt.Sprintf("holdfast-cluster %s was interrupted on %s; run it there again", turn.Change, turn.Node))
	case turn.Node != "":
		return step.Wait(fmt.Sprintf("holdfast-cluster %s is running on %s", turn.Change, turn.Node))
	}
	waits := []step.Plan{endStaleTurn, t.awaitFailedNodes(c)}
	// The node with the floating IP is the last one, so that the floating IP moves only once.
	if others := t.unfinished(o.Now(), c.CIB); len(others) > 0 && c.HasFloatingIP(t.Node) {
		remedy := reasonIf(t.Request == "", fmt.Sprintf("; run holdfast-cluster %s on %s", t.Action, list(others)))
		waits = append(waits, step.Wait(t.Node+" has the floating IP, so it must be the last node"+remedy))
	}
	// This node waits without the turn, because a restart of the peer may be the remedy. enterStandby refuses a peer
	// that is not promoted.
	for _, peer := range where(t.Names(t.Node), c.IsPromoted) {
		waits = append(waits, step.Wait(cannotServe(c, peer)))
	}
	return step.Sequence(step.Sequence(waits...), t.awaitRebootedNodes(o, c), t.claimTurn(o, c))
}

// awaitRebootedNodes lets a worker wait where enterStandby would fail, because no operator repeats its command.
func (t Task) awaitRebootedNodes(_ *state.Observation, c state.Cluster) step.Plan {
	return step.If(t.Request != "" && !c.IsInStandby(t.Node), step.Wait(c.NotRunning(t.Settings, t.Names())))
}

// cannotServe returns why the agent does not publish a server as fit, or "". The attribute is also set for a server
// that lags behind or was unfit a moment ago. A read-only server counts as fit, because a wait does not change it.
func cannotServe(c state.Cluster, node string) string {
	value, reason := c.Fitness(node)
	return reasonIf(c.Published(node, nodestate.UnfitForReading) == nodestate.Flag(true) && value.Cause != fitness.ReadOnly,
		fmt.Sprintf("the server of %s cannot serve clients (%s)", node, cmp.Or(reason, "see pcs status")))
}

func (t Task) enterStandby(c state.Cluster) step.Plan {
	if c.IsInStandby(t.Node) {
		return nil
	}
	hasCluster := len(c.NodeNames()) > 0 // a dry run also works without one
	if reason := c.NotRunning(t.Settings, t.Names()); reason != "" && (hasCluster || !t.DryRun) {
		return step.Sequence(t.unlessDry(endTurn(t.Node)), step.Failf("%s cannot go into standby now, because %s; see pcs status", t.Node, reason))
	}
	return step.Change(t.Node+" is in standby", "pcs", "node", "standby", t.Node)
}

// awaitService queries the server, because Pacemaker also promotes one that is desynced or read-only. Only the operator
// can end the latter. The fitness is read last, because the query can take seconds.
func (t Task) awaitService(o *state.Observation) step.Plan {
	server, err := o.Server()
	switch {
	case err != nil:
		return step.Wait("root cannot read the status of the server of " + t.Node + `; to see the reason, run: mariadb --execute="SHOW STATUS". If root needs a password, write it into /root/.my.cnf`)
	case !server.IsSynced():
		return step.Wait("the server of " + t.Node + " is not synced; if no backup or state transfer runs there, set wsrep_desync=OFF")
	}
	isFit := t.ifAnswered(func(_ *state.Observation, c state.Cluster) step.Plan { return step.Wait(cannotServe(c, t.Node)) })
	return step.Sequence(isFit, step.If(server.IsReadOnly && !t.AllowReadOnly,
		step.Failf(`the server of %s is read-only; remove read_only from its option files, run mariadb --execute="SET GLOBAL read_only=0", and run holdfast-cluster %s on %[1]s again. If the server is read-only on purpose, run: holdfast-cluster %[2]s --allow-read-only`,
			t.Node, t.Action)))
}
