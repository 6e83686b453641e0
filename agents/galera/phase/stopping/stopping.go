// Package stopping takes a server out of the cluster. An action returns when no client can commit on the node any more,
// which can be long before the process ends. ../../DESIGN.md explains why that is safe.
package stopping

import (
	"context"
	"strconv"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// Stop stops the server, even if parameters are invalid. It succeeds only if no client can commit on this
// node any more. Then it deletes the attributes of this node. After the end of the process, it or Finish
// deletes the drop-in and starts the arbitrator. If that fails, it only logs a warning.
func Stop(ctx context.Context, n *local.Node) error {
	for _, problem := range n.Request.InvalidParameters {
		n.Log.Warn("stopping in spite of an invalid parameter", "problem", problem)
	}
	if err := stopServer(ctx, n, func() {}); err != nil {
		return err
	}
	reloaded := releaseUnit(ctx, n)
	if err := n.DeleteAttributes(ctx); err != nil {
		n.Log.Warn("could not delete the attributes of this node", "error", err)
	}
	n.Health.ClearReason(ctx)
	if err := n.Saved.Enter(phase.Stopped); err != nil {
		n.Log.Warn("could not save the agent's state file", "error", err) // harmless: the next start replaces it
	}
	reloaded()
	n.EnsureArbitrator(ctx)
	return nil
}

// releaseUnit deletes the drop-in of mariadb.service, unless the server still stops. The result waits until systemd has
// noticed it.
func releaseUnit(ctx context.Context, n *local.Node) (wait func()) {
	if n.Saved.StoppingPID != "" {
		return func() {}
	}
	reloaded, err := n.Server.Release(ctx)
	if err != nil {
		n.Log.Warn("could not delete the drop-in of mariadb.service", "error", err)
	}
	return func() {
		if err := reloaded(); err != nil {
			n.Log.Warn("systemd did not reload its configuration; run: systemctl daemon-reload", "error", err)
		}
	}
}

// Demote stops the server and publishes the position of its data, but not after a crash (see
// hasServerCrashed) or while the shutdown goes on. It deletes the promotion score, so that the node is not promoted again before
// an election. It does not stop a server that is still joining.
func Demote(ctx context.Context, n *local.Node) error {
	if err := n.CIB.FindName(ctx); err != nil {
		return err
	}
	if n.IsJoining(ctx) {
		return nil
	}
	crashed := hasServerCrashed(ctx, n)
	handOver := func() {}
	if !crashed && !n.IsStopping(ctx) {
		if isPlanned(n.Saved.State) {
			handOver = n.PrepareHandOver(ctx)
		}
		if err := recordLastState(ctx, n); err != nil {
			return err
		}
	}
	if err := stopServer(ctx, n, handOver); err != nil {
		return err
	}
	if err := n.DeleteAttributes(ctx); err != nil {
		return err
	}
	if err := n.Saved.Enter(phase.Waiting); err != nil {
		return err
	}
	if crashed { // Pacemaker stops the instance next, which starts the arbitrator
		n.Log.Info("the server has crashed; the next start reads the last transaction from the data")
		return nil
	}
	if n.Saved.StoppingPID != "" { // grastate.dat looks clean before the server's last flush
		return nil
	}
	defer n.EnsureArbitrator(ctx)
	r, err := n.Data.ReadReport(ctx)
	if err != nil {
		n.Log.Warn("could not read the last transaction from the data; the next monitor tries again", "error", err)
		return nil
	}
	if err := n.CIB.Update(ctx, n.CIB.Own().ReportChanges(r.Report)...); err != nil {
		return err
	}
	n.Log.Info("the server is stopped", "position", r.Position, "safe_to_bootstrap", r.Safe)
	updateCachedConfig(ctx, n)
	return nil
}

// recordLastState saves what elections must know about a server that is about to stop: whether it is outside of the
// primary component, or was outvoted.
func recordLastState(ctx context.Context, n *local.Node) error {
	if !n.Saved.GivenUp.IsZero() { // its data will show a crash
		return nil
	}
	st, _ := n.Query(ctx, system.AnswerTimeout)
	n.RecordLostVote(ctx, st)
	if st.ClusterStatus != mariadb.NonPrimary {
		return nil
	}
	return n.Saved.Update(func(s *phase.State) { s.NonPrimaryPosition = phase.UnreadPosition })
}

// updateCachedConfig reads the option files for the arbitrator. After a crash the next start reads
// them, but in standby no start follows.
//
// Call it only after the position was read. It can run the server's program, which would kill a
// running recovery, or hang on a stalled disk and make stop fail.
func updateCachedConfig(ctx context.Context, n *local.Node) {
	ctx, cancel := context.WithTimeout(ctx, system.FileReadTimeout)
	defer cancel()
	if _, err := n.Server.Config(ctx, n.ServerOptions()); err != nil {
		n.Log.Warn("could not read the server's configuration, so the arbitrator may use the previous options", "error", err)
	}
}

// hasServerCrashed reports whether the server has crashed since its position was last read. It
// returns false if this is unknown.
//
// After a crash demote does not read the position, because this takes long and delays the floating
// IP. Pacemaker stops and starts the instance next, and start reads the position. If it does not,
// the next monitor does.
func hasServerCrashed(ctx context.Context, n *local.Node) bool {
	unit, err := n.Server.State(ctx)
	if err != nil || !unit.IsDown() || n.Saved.Phase == phase.Waiting {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, system.FileReadTimeout)
	defer cancel()
	grastate, _, err := n.Data.ReadGrastate(ctx)
	return err == nil && grastate != nil && !grastate.IsClean()
}

// Probe is the probe of a node whose last server may still shut down; isStopping is false if it does not. Pacemaker may
// have lost the attribute that shows this.
func Probe(ctx context.Context, n *local.Node) (code ocf.Code, isStopping bool) {
	// With the lock, Finish cannot delete the attribute just before the probe sets it.
	if n.Saved.StoppingPID == "" || !n.Saved.Lock(ctx, phase.LockTimeout) || !n.IsStopping(ctx) {
		return 0, false
	}
	if err := n.DeleteAttributes(ctx); err != nil {
		n.Log.Warn("could not publish that the server still shuts down", "error", err)
	}
	if n.Saved.Phase == phase.Stopped {
		return ocf.NotRunning, true
	}
	return ocf.Success, true
}

// Finish waits for the end of the server, and then does what demote or stop had to leave undone. In standby, no
// monitor would do it.
func Finish(ctx context.Context, n *local.Node) error {
	ctx = context.WithoutCancel(ctx) // a shutdown has no limit
	pid, err := strconv.Atoi(n.Saved.StoppingPID)
	if err != nil {
		return nil //nolint:nilerr // an action has already seen the end
	}
	if err := n.Server.AwaitStop(ctx, pid); err != nil {
		return err
	}
	n.Saved.Lock(ctx, time.Hour)
	ctx, cancel := context.WithTimeout(ctx, phase.LockTimeout)
	defer cancel()
	if n.Saved.StoppingPID != strconv.Itoa(pid) {
		return nil
	}
	err = n.RequireStopped(ctx)
	for attempt := 0; err != nil && attempt < 5 && n.Clock.Sleep(ctx, time.Second) == nil; attempt++ {
		err = n.RequireStopped(ctx)
	}
	if err != nil { // Pacemaker may have stopped, which deletes the attribute; otherwise the next probe or start does
		n.Log.Warn("could not publish the end of the server", "error", err)
		n.Saved.StoppingPID = ""
	}
	if n.Saved.Phase == phase.Stopped {
		releaseUnit(ctx, n)()
	}
	updateCachedConfig(ctx, n)
	n.EnsureArbitrator(ctx)
	n.Data.NoteCleanStop(ctx)
	return nil
}
