package pacemaker

import (
	"context"
	"fmt"
	"time"

	"holdfast/cib"
)

// degradedRenewal is the age at which a degraded result is recorded again: half of the shortest
// failure-timeout that holdfast-cluster sets.
const degradedRenewal = 30 * time.Second

// MustReportSuccess reports whether a recurring monitor with this interval must return success
// instead of OCF_DEGRADED, and leave that result to its next run. instance is OCF_RESOURCE_INSTANCE.
// After an error, the result is false.
//
// Pacemaker records a degraded result as the last failure only, and only if the exit status has
// changed (pcmk__create_history_xml). So it needs a success in two situations:
//
//   - The history has no success of the monitor. A new monitor would stay pending, and with Pacemaker 3.0,
//     crm_resource --wait and pcs resource delete would wait in vain. Or the monitor would look as if
//     it was cancelled (DegradedResult).
//   - The degraded result is old. Pacemaker 3.0 hides it after failure-timeout (remap_operation).
func (c *Cluster) MustReportSuccess(ctx context.Context, node, instance string, interval time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, cibTimeout)
	defer cancel()
	state, err := readCIB(ctx)
	return err == nil && mustReportSuccess(state.History(node, instance), interval, time.Now())
}

// mustReportSuccess reports whether a history lacks a success of the monitor, or its last result is a degraded one that
// is at least degradedRenewal old.
func mustReportSuccess(h cib.History, interval time.Duration, now time.Time) bool {
	if len(h) == 0 { // Pacemaker has not started this monitor
		return false
	}
	success, exists := h.Entry(monitorEntry(interval))
	failure, _ := h.Entry("last_failure_0")
	if failure.Action != "monitor" || failure.Interval != interval {
		return !exists || success.Pending()
	}
	return !hasSuccess(h, failure) || !failure.Changed.Before(success.Changed) && now.Sub(failure.Changed) >= degradedRenewal
}

// DegradedResult is a degraded result in the history of a resource that the scheduler takes for a running
// monitor (process_recurring in lib/pengine/unpack.c of 2.1.5 and 3.0). The zero value means that there is none.
//
// When Pacemaker cancels a monitor, it deletes its success, but keeps this result (erase_lrm_history_by_op in
// daemons/controld/controld_execd.c of 2.1.5). So it never starts this monitor again.
type DegradedResult struct {
	Interval time.Duration // of the monitor
	// Cancelled is true if the history has no success of the monitor, and no other action runs. This is also
	// so from the election of a DC until the next run of the monitor: a controller keeps only the latest result.
	Cancelled bool
}

// FindDegradedResult reads the degraded result of an instance on a node from the CIB. instance is
// OCF_RESOURCE_INSTANCE.
func (c *Cluster) FindDegradedResult(ctx context.Context, node, instance string) (DegradedResult, error) {
	state, err := readCIB(ctx)
	if err != nil {
		return DegradedResult{}, fmt.Errorf("read the history of %s on %s: %w", instance, node, err)
	}
	return findDegradedResult(state.History(node, instance)), nil
}

// findDegradedResult returns the degraded result in a history. The scheduler ignores a result from before the last
// start, stop, promote or demote.
func findDegradedResult(h cib.History) DegradedResult {
	failure, _ := h.Entry("last_failure_0")
	last, _ := h.Entry("last_0")
	if failure.Interval == 0 || !failure.Degraded || last.CallID > failure.CallID {
		return DegradedResult{}
	}
	return DegradedResult{Interval: failure.Interval, Cancelled: !hasSuccess(h, failure) && !last.Pending()}
}

// hasSuccess reports whether a history has a success of the recurring monitor that has reported failure. All
// runs of a monitor have one call ID. That of an earlier monitor is lower, and that of a pending one is -1.
func hasSuccess(h cib.History, failure cib.Operation) bool {
	success, exists := h.Entry(monitorEntry(failure.Interval))
	return exists && success.CallID >= failure.CallID
}

func monitorEntry(interval time.Duration) string {
	return fmt.Sprint("monitor_", interval.Milliseconds())
}
