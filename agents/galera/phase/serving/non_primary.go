package serving

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/system"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// nonPrimaryTolerance is how long a server may be outside of the primary component before the
// monitor fails, unless it gets time to return (monitorExcluded).
//
// If the node has lost quorum as well, Pacemaker is about to cancel the monitor and stop all
// resources. If the monitor failed then, Pacemaker would lose the answer to the cancellation and
// wait for it for 90 s ("did not send cancel result", controller of 2.1.5).
const nonPrimaryTolerance = fitness.ViewChangeTime

// awaitPrimary queries the server until it is in the primary component, but at most for
// nonPrimaryTolerance. It returns the last status.
func awaitPrimary(ctx context.Context, n *local.Node, st mariadb.Status) mariadb.Status {
	for begin := n.Clock.Now(); !st.IsMember() && st.State != mariadb.StateInconsistent && n.Clock.Now().Sub(begin) < nonPrimaryTolerance; {
		if n.Clock.Sleep(ctx, system.PollInterval) != nil {
			return st
		}
		again, err := n.Query(ctx, system.AnswerTimeout)
		if !system.IsAnswer(err) {
			return st
		}
		st = again
	}
	return st
}

// nonPrimaryError returns the error for a server that runs outside of the primary component.
func nonPrimaryError(ctx context.Context, n *local.Node, st mariadb.Status) error {
	status := st.ClusterStatus
	if status == "" {
		status = "none"
	}
	if err := n.CIB.FindName(ctx); err != nil {
		return err
	}
	if n.RecordLostVote(ctx, st) {
		return n.InconsistentError()
	}
	return ocf.Errorf(ocf.ErrGeneric, "%s is not in the primary component (wsrep_cluster_status=%s); check the network to the other nodes", n.Name, status)
}

// monitorExcluded is the monitor of a promoted server that has lost the primary component. With a tolerated pause, it stays
// promoted while Galera can bring it back. monitorExcluded publishes that the node is unfit, and fails when waiting has
// become useless. ../../DESIGN.md explains why no write is lost.
func monitorExcluded(ctx context.Context, n *local.Node, st mariadb.Status) (local.Result, error) {
	if err := n.CIB.FindName(ctx); err != nil {
		return local.Result{}, err
	}
	if !n.Request.Probe() {
		repairSuspectTimeout(ctx, n)
	}
	memory := n.Health.Monitor().Memory
	e := observeExclusion(ctx, n, st, *memory)
	var v fitness.Verdict
	v, *memory = fitness.JudgeExclusion(*memory, e, n.Limits)
	if err := n.Health.Publish(ctx, v, *memory); err != nil {
		// Without the time at which the wait began, it would never end.
		n.Log.Warn("the server gets no time to return to the primary component", "error", err)
		return local.Result{}, nonPrimaryError(ctx, n, st)
	}
	switch {
	case v.Action == fitness.Elect && e.Ended != "":
		return local.Result{}, ocf.Errorf(ocf.ErrGeneric, "%s is not in the primary component, and Galera cannot restore it without %s; all servers stop for an election", n.Name, e.Ended)
	case v.Action == fitness.Restart && n.Host.BadLink() != "": // it does not try to return
	case v.Action != fitness.NoAction:
		return local.Result{}, nonPrimaryError(ctx, n, st)
	}
	return local.Result{Code: ocf.RunningPromoted, Reason: cmp.Or(n.Host.BadLink(), v.Alarm), IsPending: v.IsPending && !n.Request.Probe()}, nil
}

// observeExclusion adds the state of the cluster to st, the status of the server. What cannot be read stays empty: then
// no peer counts as primary, and the server waits only for the tolerated pause.
func observeExclusion(ctx context.Context, n *local.Node, st mariadb.Status, m fitness.Memory) fitness.Exclusion {
	committed, _ := strconv.ParseInt(st.Committed, 10, 64) // 0 if it is unknown
	e := fitness.Exclusion{
		At: n.Clock.Now(), Committed: committed, Queued: int64(st.Queued),
		IsReturning: st.State == mariadb.StateJoining, IsReceiving: st.IsReceivingTransfer(),
	}
	e.IsApplying = e.IsReturning && n.IsApplying(ctx)
	n.CIB.SetCached(nil)
	if transient, _, err := n.CIB.Attributes(ctx); err == nil {
		e.Published = n.CIB.Own().ReadFitness(transient)
	}
	if !m.NeedsCluster(e, n.Limits) {
		return e
	}
	limited, cancel := context.WithTimeout(ctx, system.StartAnswerTimeout)
	defer cancel()
	s, err := n.CIB.Status(limited)
	if err != nil {
		n.Log.Warn("could not read the state of the other nodes from Pacemaker", "error", err)
		return e
	}
	e.LacksQuorum = !s.Quorate
	e.Peers = slices.DeleteFunc(s.Own.Peers(s.Attributes), func(p fitness.Peer) bool { return !s.IsPrimary(p.Name) })
	if !e.HasPrimaryPeer() {
		limited, cancel := context.WithTimeout(ctx, system.AnswerTimeout)
		defer cancel()
		view, _ := n.Database.LastView(limited)
		e.Ended = findEndedMember(s, n.Names, view)
	}
	return e
}
