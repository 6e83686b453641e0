package stopping

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/agents/galera/service"
	"holdfast/internal/system/mariadb"
)

// stopServer stops the server, and returns when no client can commit there. If the process still runs then, it saves this
// (phase.State.StoppingPID), and starts Finish in the background. It calls onLeft as soon as the server has no vote any more.
func stopServer(ctx context.Context, n *local.Node, onLeft func()) error {
	if err := n.CIB.FindName(ctx); err != nil {
		n.Log.Warn("the stop may delay a failover", "error", err)
	}
	o := observation{hasFailed: n.Saved.Phase == phase.Failed}
	o.grace, o.isExpendable = gracePeriod(n.Saved.State, isIncomplete(ctx, n), timeLeft(ctx, n))
	begin := n.Clock.Now()
	o.wasStopping = n.IsStopping(ctx)
	var killed time.Time
	result, err := n.Server.Stop(ctx, service.StopOptions{Grace: o.grace, Choose: func(ctx context.Context, isKilled bool) service.StopChoice {
		if o.waited, o.isKilled = n.Clock.Now().Sub(begin), isKilled; isKilled {
			killed = cmp.Or(killed, n.Clock.Now())
			o.sinceKill = system.Elapsed(n.Clock, killed)
		}
		if o.hasLeft = !o.wasStopping && !isKilled && hasLeftCluster(ctx, n); o.hasLeft {
			onLeft()
		}
		whileIdle, ifBusy := choose(o)
		if ifBusy != whileIdle && n.Scheduler.MustYield(ctx) {
			return ifBusy
		}
		return whileIdle
	}})
	if result.KillReason != "" {
		n.Log.Warn("killed the server: " + result.KillReason)
	}
	if err != nil && !errors.Is(err, service.ErrNoUnit) {
		return fmt.Errorf("stop the server: %w", err)
	}
	onLeft()
	if result.PID == 0 {
		_ = n.Saved.Update(func(s *phase.State) { s.StoppingPID = "" }) // a process that has ended counts for nothing
		return nil
	}
	if err := n.Saved.Update(func(s *phase.State) { s.StoppingPID = strconv.Itoa(result.PID) }); err != nil {
		return err
	}
	n.Log.Info("no client can commit on this node any more; the shutdown of the server goes on", "process", result.PID)
	if err := n.Host.StartAction(system.FinishStopAction); err != nil {
		n.Log.Warn("the agent cannot watch the shutdown; after its end, run: pcs resource refresh "+n.Resource, "error", err)
	}
	return nil
}

// hasLeftCluster reports whether a server that was told to stop can commit nothing any more.
func hasLeftCluster(ctx context.Context, n *local.Node) bool {
	config, _ := n.Server.CachedConfig()
	limited, cancel := context.WithTimeout(ctx, system.ExitDelay)
	defer cancel()
	if !n.Database.HasLeftCluster(limited, n.Datadir, !strings.Contains(config.ProviderOptions, "pc.recovery")) {
		return false
	}
	// A server that starts has not joined yet, but ignores SIGTERM until it has. Only one that handles it tells systemd.
	unit, err := n.Server.State(ctx)
	return err == nil && unit.Active == "deactivating"
}

// isIncomplete reports whether the server still starts, joins, or receives the writes that it has missed.
func isIncomplete(ctx context.Context, n *local.Node) bool {
	if !n.Saved.GivenUp.IsZero() { // it is killed anyway, and may not answer
		return false
	}
	if n.Saved.Phase == phase.Joining {
		st, err := n.Query(ctx, system.AnswerTimeout)
		return !system.IsAnswer(err) || !st.IsSyncedOrDonor()
	}
	if unit, err := n.Server.State(ctx); err == nil && unit.Active == "activating" {
		return true
	}
	if !n.Saved.WasExcluded() {
		return false
	}
	st, _ := n.Query(ctx, system.AnswerTimeout)
	return st.State == mariadb.StateJoining
}

// timeLeft returns the time until the action's deadline.
func timeLeft(ctx context.Context, n *local.Node) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return deadline.Sub(n.Clock.Now())
	}
	return time.Hour + killReserve
}
