package joining

import (
	"context"
	"errors"

	"holdfast/agents/galera/files"
	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/agents/galera/service"
	"holdfast/agents/internal/monitor"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// Monitor is the monitor of an unpromoted instance whose server is joining. When the server
// is synced, it sets the promotion score. If no peer is a member of the cluster any more, it stops
// the server for an election.
//
// It fails if the server has ended, has closed its connection to the cluster, or makes no progress.
// Pacemaker then restarts the server.
func Monitor(ctx context.Context, n *local.Node) (local.Result, error) {
	var r local.Result
	if err := n.CIB.FindName(ctx); err != nil {
		return r, err
	}
	unit, err := n.Server.State(ctx)
	if err != nil {
		return r, err
	}
	if !n.Request.Probe() && readClosedPort(ctx, n) != "" && !n.CIB.Own().HasScore(n.CIB.Cached()) {
		r.Reason, err = postponeJoin(ctx, n)
		return r, err
	}
	if unit.IsDown() {
		return r, addLoggedCause(ctx, n, errors.New("mariadb.service ended while joining the cluster"))
	}
	s, err := n.CIB.Status(ctx)
	if err != nil {
		return r, err
	}
	st, err := n.Query(ctx, system.AnswerTimeout)
	if !system.IsAnswer(err) {
		st = mariadb.Status{}
	}
	if n.RecordLostVote(ctx, st) {
		return r, n.InconsistentError()
	}
	switch stage := findStage(st, errors.Is(err, context.DeadlineExceeded) && s.Own.HasScore(s.Attributes), n.Saved.LastFitness()); {
	case stage == synced:
		r.Reason, err = RequestPromotion(ctx, n, s, st)
		return r, err
	case stage == disconnected:
		return r, addLoggedCause(ctx, n, errJoinFailed)
	case n.Request.Probe():
		return r, nil
	case stage == receiving && !hasPromotedPeer(ctx, n, s):
		return r, abandonJoin(ctx, n)
	case stage == receiving && fitness.MustYieldJoin(n.Saved.Since, n.Clock.Now(), s.Own.Peers(s.Attributes)):
		n.Log.Warn("the join begins again, because all writes wait for a stuck server that may be its donor")
		return r, stopAndPublishPosition(ctx, n)
	case stage == pausing || n.Health.NeedsJudge(ctx, st):
		v := n.Health.Judge(ctx, monitor.Reading{Status: st})
		alarm, err := n.Act(ctx, v, st)
		return local.Result{Reason: alarm, IsPending: v.IsPending}, err
	}
	n.LimitAppliers(ctx, st, false)
	r.Reason, err = checkProgress(ctx, n, s, unit, st)
	return r, err
}

// HasPromotedPeer reports whether a peer still has a promoted server. s is the first reading
// of the cluster's status. It reads the status again before it returns false, because one reading
// may fall between two states. If that fails, it returns true.
func hasPromotedPeer(ctx context.Context, n *local.Node, s *resource.Status) bool {
	for attempt := 1; ; attempt++ {
		if s.HasPromotedPeer() {
			return true
		}
		if attempt == noPeerLimit || n.Clock.Sleep(ctx, peerCheckInterval) != nil {
			return false
		}
		again, err := n.CIB.Status(ctx)
		if err != nil {
			n.Log.Warn("could not read the state of the other nodes from Pacemaker; the server continues to join the cluster", "error", err)
			return true
		}
		s = again
	}
}

// checkProgress publishes how far a joining server is, and returns the message for pcs status. It returns an error if
// Pacemaker must restart the server. st is empty if the server did not answer.
func checkProgress(ctx context.Context, n *local.Node, s *resource.Status, unit service.UnitState, st mariadb.Status) (alarm string, err error) {
	o := observation{status: st, unitText: unit.StatusText, datadir: n.Datadir, peers: s.Own.Peers(s.Attributes)}
	if o.isApplying = st.Committed != "" && n.IsApplying(ctx); o.isApplying {
		o.activity = n.Server.Activity(unit.MainPID)
	} else if st.IsReceivingTransfer() {
		limited, cancel := context.WithTimeout(ctx, system.FileReadTimeout)
		defer cancel()
		if o.data, err = n.Files.DataState(limited); err != nil {
			n.Log.Warn("could not read how much data the state transfer has received", "error", err)
			o.data, o.isDiskSilent = files.DataState{}, true
		}
	}
	o.at = n.Clock.Now()
	v, next := judgeProgress(n.Saved.State, o, n.Limits.RestartAfter)
	if err := n.Saved.Update(func(s *phase.State) { *s = next }); err != nil {
		return "", err
	}
	if v.mustRestart {
		return "", ocf.Errorf(ocf.ErrGeneric, "the server makes no progress in joining the cluster; Pacemaker restarts the server")
	}
	n.Health.ShowJoining(ctx, v.text)
	return v.alarm, nil
}
