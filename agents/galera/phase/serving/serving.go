// Package serving is the phase of a member of the cluster. Its monitor publishes the fitness of the node, and fails only
// if the server has ended, is frozen or does not return to the primary component, or if the package fitness finds that a
// restart is the last remedy. The monitor also finds servers that the agent has not started.
//
// internal/rules/fitness/DESIGN.md explains the reactions, and why going on without a slow node loses no write.
package serving

import (
	"cmp"
	"context"
	"errors"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/health"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/agents/galera/serverlog"
	"holdfast/agents/galera/service"
	"holdfast/agents/internal/monitor"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// Monitor returns the state of the server, whatever the saved phase is: a probe, or an operator, may know better.
func Monitor(ctx context.Context, n *local.Node) (local.Result, error) {
	// Checked first, because a query to a frozen server only ends with its timeout.
	if pid := n.Watcher.FrozenPID(); pid != 0 {
		n.Health.JournalEvent(ctx, serverlog.EventHangs, n.Clock.Now())
		return local.Result{}, ocf.Errorf(ocf.ErrGeneric, "the server hangs: process %d was frozen by a signal or the cgroup freezer", pid)
	}
	r, err := n.Health.Monitor().Query(ctx)
	if err == nil {
		return monitorRunning(ctx, n, r)
	}
	unit, unitErr := n.Server.State(ctx)
	switch {
	case unit.Load == "not-found" && unit.IsDown():
		return local.Result{Code: ocf.NotRunning}, nil
	case unitErr != nil:
		return local.Result{}, unitErr
	case unit.IsDown():
		code, err := monitorStopped(ctx, n, unit)
		return local.Result{Code: code}, err
	case unit.Active == "deactivating":
		return local.Result{}, serverEndError(ctx, n, unit)
	case unit.Active != "active":
		return local.Result{}, ocf.Errorf(ocf.ErrGeneric, "mariadb.service is %s: %s", unit.Active, unit.StatusText)
	case errors.Is(err, mariadb.ErrNoServer) && hasSocketChanged(ctx, n):
		n.Health.Reconnect()
		return Monitor(ctx, n)
	case errors.Is(err, mariadb.ErrNoServer) || n.Watcher.AwaitEnd(0):
		n.Health.JournalLastWrite(ctx) // the server may be dying
		return local.Result{}, ocf.Errorf(ocf.ErrGeneric, "the server runs, but does not answer: %w", err)
	}
	r.Unknown = r.ClusterStatus == "" // only the status file can show that it is no member
	return monitorRunning(ctx, n, r)
}

// hasSocketChanged reads the configuration again, and reports whether the server has another socket
// than the agent assumed: an operator can have restarted it with other options in maintenance mode.
func hasSocketChanged(ctx context.Context, n *local.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, system.FileReadTimeout) // the server may also be dying
	defer cancel()
	previous := n.Socket
	if _, err := n.ReadConfiguration(ctx); err != nil {
		n.Log.Warn("no server listens on the socket, and the agent could not read from the configuration whether mariadb.service now uses another socket", "socket", previous, "error", err)
	}
	return n.Socket != previous
}

// monitorRunning returns the result for a running server. One that cannot return to the primary component is an error.
func monitorRunning(ctx context.Context, n *local.Node, r monitor.Reading) (local.Result, error) {
	mayReturn := func() bool { return isRecoverable(n.Saved.State, r.Status) && n.CIB.ToleratedPause(ctx) > 0 }
	if !n.Request.Probe() && !mayReturn() {
		r.Status = awaitPrimary(ctx, n, r.Status)
	}
	isExcluded := mayReturn()
	switch {
	case !isExcluded && r.IsMember(), isExcluded && n.Health.NeedsJudge(ctx, r.Status):
		return monitorMember(ctx, n, r)
	case isUnitStopping(ctx, n):
		return local.Result{}, stoppedByOthersError(ctx, n)
	case isExcluded:
		return monitorExcluded(ctx, n, r.Status)
	}
	return local.Result{}, nonPrimaryError(ctx, n, r.Status)
}

// monitorMember publishes the fitness of a member of the primary component. In a probe, or if the agent did not start the
// server, it first takes the server over.
func monitorMember(ctx context.Context, n *local.Node, r monitor.Reading) (local.Result, error) {
	result := local.Result{Code: ocf.RunningPromoted}
	if n.Request.Probe() || n.Saved.Phase != phase.Member && n.Saved.Phase != phase.Failed {
		adoptRunningServer(ctx, n, r.Status)
	}
	if n.Request.Probe() {
		return result, nil
	}
	if isBeingStopped(ctx, n) {
		result.Reason = n.Saved.DegradedReason // pcs status continues to show it
		return result, nil
	}
	repairSuspectTimeout(ctx, n)
	v := n.Health.Judge(ctx, r)
	alarm, err := n.Act(ctx, v, r.Status)
	if err != nil {
		return local.Result{}, err
	}
	if result.Reason, result.IsPending = alarm, v.IsPending; n.Health.HasHealthyAttributes() || r.Answer == fitness.Silent {
		return result, nil
	}
	isRight, mistake := checkAttributes(ctx, n, r.Status)
	if result.Reason = cmp.Or(result.Reason, mistake); isRight && n.Health.IsShown() && v.Level == fitness.Good {
		if err := n.Saved.Update(func(s *phase.State) { s.AttributesChecked = n.Clock.Now() }); err != nil {
			n.Log.Warn("could not save the agent's state file; the next monitor reads the attributes again", "error", err)
		}
	}
	return result, nil
}

// isBeingStopped reports whether systemd is stopping the server because of a command of an administrator
// or of apt, and not of Pacemaker.
func isBeingStopped(ctx context.Context, n *local.Node) bool {
	if n.Health.HasHealthyAttributes() || n.CIB.Published(ctx, nodestate.State) != health.StoppingReason { // the usual case, without a request to systemd
		return false
	}
	return isUnitStopping(ctx, n)
}

// isUnitStopping reports whether systemd is stopping mariadb.service.
func isUnitStopping(ctx context.Context, n *local.Node) bool {
	unit, err := n.Server.State(ctx)
	return err == nil && unit.Active == "deactivating"
}

// monitorStopped returns the result if the server is down. In a probe this is no failure: the node waits, or the resource is
// stopped, and the arbitrator starts. But a server outside of mariadb.service is an error, and Pacemaker stops it. In a
// recurring monitor a stopped server is a failure.
func monitorStopped(ctx context.Context, n *local.Node, unit service.UnitState) (ocf.Code, error) {
	if n.Request.Probe() {
		if err := n.CheckNoStrayServer(ctx); err != nil {
			return 0, err
		}
	}
	if err := n.RequireStopped(ctx); err != nil {
		n.Log.Warn("could not publish the end of the last server", "error", err)
	}
	switch {
	case !n.Request.Probe():
		return 0, serverEndError(ctx, n, unit)
	case n.Saved.Phase == phase.Waiting:
		return ocf.Success, nil
	}
	n.EnsureArbitrator(ctx)
	return ocf.NotRunning, nil
}

// serverEndError returns the error for a server that has ended or is ending: it has crashed, or an
// administrator or a program has stopped it. After a crash systemd first ends the other processes of
// the unit, but already has the result.
func serverEndError(ctx context.Context, n *local.Node, unit service.UnitState) error {
	if unit.Result == "" || unit.Result == "success" {
		return stoppedByOthersError(ctx, n)
	}
	n.Health.JournalLastWrite(ctx)
	return ocf.Errorf(ocf.NotRunning, "mariadb.service crashed (%s); see journalctl -u mariadb", unit.Result)
}

// stoppedByOthersError returns the error for a server that was stopped, but not by Pacemaker. The
// monitor returns it while the server is stopping and afterwards: the executor counts each new
// status as another failure, and a few failures ban the node. After an upgrade, the saved reason still
// tells why the server was stopped.
func stoppedByOthersError(ctx context.Context, n *local.Node) error {
	if n.Saved.DegradedReason == local.ErrUpgrade.Error() || n.Host.IsServerUpgrading(ctx) {
		return ocf.Errorf(ocf.NotRunning, "%w", local.ErrUpgrade)
	}
	return ocf.Errorf(ocf.NotRunning, "an administrator or a program stopped mariadb.service; use pcs node standby instead")
}
