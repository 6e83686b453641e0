package pacemaker

import (
	"context"
	"slices"
	"time"

	"holdfast/cib"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker/ipc"
)

// KeepStatus repairs the status of a resource on a node whenever Pacemaker has damaged it in the CIB. It
// returns when ctx ends, or after an error.
//
// Pacemaker can lose the attributes of healthy nodes. A node that had no connection for about a second
// deletes those of all others when it is connected again (peer_update_callback in
// daemons/controld/controld_callbacks.c of 2.1.5). The attribute manager does not notice this. Without
// promotion scores, Pacemaker then demotes all instances. So KeepStatus writes all attributes again.
//
// If a probe finds a promoted instance, Pacemaker also records it as a failure, without the digest that
// a reload needs (build_operation_update in daemons/controld/controld_execd.c of 2.1.5; 3.0 does the same).
// The next change of a parameter would then restart all instances. So KeepStatus deletes this record.
//
// It asks the controller to do that, which otherwise restores the record at each election of a DC. Pacemaker
// 3.0 starts an election for each pcs resource update, and also for a deletion with cibadmin. The controller
// resets the failcount as well; no failure is lost, because a later one would have replaced the record.
func (c *Cluster) KeepStatus(ctx context.Context, node, resource string) error {
	return follow(ctx, func(u ipc.Update) {
		if mayBeDamage(u, resource) && needsRepair(u.Document.State(), node, resource) {
			c.repairStatus(ctx, node, resource)
		}
	})
}

// hasFailedProbe reports whether a probe has found a promoted instance, and is recorded as a failure.
func hasFailedProbe(h cib.History) bool {
	const promoted = 8
	failure, _ := h.Entry("last_failure_0")
	return failure.Probe() && failure.RC == promoted && !failure.Degraded
}

// mayBeDamage reports whether an update has the whole CIB, deletes a promotion score, or records a failure of the resource.
func mayBeDamage(u ipc.Update, resource string) bool {
	return u.Patch == nil || u.Patch.Operation == "cib_replace" || slices.ContainsFunc(u.Changes, func(c cib.Change) bool {
		before, _ := c.Before.(cib.Attribute)
		after, _ := c.After.(cib.Operation)
		return c.After == nil && before.Name == nodestate.ScoreName(resource) || after.Entry == resource+"_last_failure_0"
	})
}

// needsRepair reports whether a node has a failed probe, or lacks its promotion score.
func needsRepair(s cib.State, node, resource string) bool {
	return hasFailedProbe(s.History(node, resource)) || s.Transient()[node][nodestate.ScoreName(resource)] == ""
}

const (
	restoreAttempts = 10
	restorePause    = 100 * time.Millisecond
)

// repairStatus deletes a probe that is recorded as a failure. If the CIB lacks the promotion score of
// the node, but the attribute manager has it, it writes all transient attributes to the CIB again. It
// repeats this, because the write fails while the CIB is copied to a node that joins. It reads the CIB itself, because a
// followed copy is behind while patches wait, and a later failure must not be cleared.
func (c *Cluster) repairStatus(ctx context.Context, node, resource string) {
	score := nodestate.ScoreName(resource)
	for range restoreAttempts {
		if state, err := readCIB(ctx); err == nil {
			if hasFailedProbe(state.History(node, resource)) {
				_ = c.ClearFailure(ctx, node, resource) // after an error, the next monitor tries again
			}
			if state.Transient()[node][score] != "" {
				return
			}
			values, err := c.Private(ctx, score)
			if err == nil && values[node] == "" {
				return
			}
			if err == nil {
				_, _ = c.run(ctx, "attrd_updater", "--refresh") // the next attempt shows whether it worked
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(restorePause):
		}
	}
}
