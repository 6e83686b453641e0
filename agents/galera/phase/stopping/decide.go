package stopping

import (
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/phase"
	"holdfast/agents/galera/service"
	"holdfast/internal/rules/fitness"
)

// killReserve is the part of the stop timeout that is reserved for killing the server.
const killReserve = 10 * time.Second

// killWait is how long actions wait for the end of a killed server. It needs longer if it waits for its disk, or has much
// memory to release.
const killWait = time.Second

// gracePeriod returns how long the server may take to leave the cluster before it is killed. The kill must end in the time
// that the action has left, because Pacemaker fences the node after a failed stop.
//
// isExpendable is true if killing the server destroys no work, so that it must not delay a failover: it hangs, or it is
// still joining. A joiner may ignore SIGTERM while it receives write-sets (MariaDB 10.11).
func gracePeriod(saved phase.State, isIncomplete bool, left time.Duration) (grace time.Duration, isExpendable bool) {
	grace = left - min(killReserve, left/4)
	switch cause := saved.LastFitness().Cause; {
	case !saved.GivenUp.IsZero():
		return 0, true
	case isIncomplete:
		return min(grace, local.JoinerGracePeriod), true
	default:
		return grace, saved.Phase != phase.Joining && (cause == fitness.NoAnswer || cause == fitness.DiskStalled)
	}
}

// isPlanned reports whether a demote stops a server that has a vote and has not failed. No failover waits for such a demote.
func isPlanned(saved phase.State) bool {
	return saved.Phase == phase.Member && saved.GivenUp.IsZero() && !saved.WasExcluded()
}

// observation is the state of a server that was told to stop.
type observation struct {
	grace        time.Duration
	isExpendable bool
	hasFailed    bool // the floating IP may wait for its recovery
	wasStopping  bool // an earlier action has already returned

	waited    time.Duration
	hasLeft   bool // it can commit nothing any more
	isKilled  bool
	sinceKill time.Duration
}

// choose returns what to do with a server whose process has not ended: while Pacemaker is idle, and if it has other work.
// It never returns while a client can commit.
func choose(o observation) (whileIdle, ifBusy service.StopChoice) {
	switch {
	case o.wasStopping, o.isKilled && o.sinceKill >= killWait:
		return service.Return, service.Return
	case o.isKilled:
	case o.hasLeft && (o.hasFailed || o.waited >= min(local.ShutdownWait, o.grace/2)):
		return service.Return, service.Return
	case o.hasLeft:
		return service.Wait, service.Return
	case o.isExpendable && o.waited >= local.SilentJoinerGracePeriod:
		return service.Wait, service.Kill
	}
	return service.Wait, service.Wait
}
