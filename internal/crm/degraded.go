package crm

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/beevik/etree"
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
	root, err := readCIB(ctx)
	return err == nil && mustReportSuccess(root, node, instance, interval, time.Now())
}

// mustReportSuccess reports whether a <cib> element shows that the resource has a history without a
// success of the monitor, or that its last result is a degraded one that is at least degradedRenewal old.
func mustReportSuccess(root *etree.Element, node, instance string, interval time.Duration, now time.Time) bool {
	history := findHistory(root, node, instance)
	if history == nil { // Pacemaker has not started this monitor
		return false
	}
	key := fmt.Sprintf("%s_monitor_%d", instance, interval.Milliseconds())
	success, failure := findOperation(history, key), findOperation(history, instance+"_last_failure_0")
	if failure == nil || failure.SelectAttrValue("operation_key", "") != key {
		return success == nil || isPending(success)
	}
	if !hasSuccess(history, failure) {
		return true
	}
	changed := integerAttribute(failure, "last-rc-change")
	return changed >= integerAttribute(success, "last-rc-change") && now.Sub(time.Unix(changed, 0)) >= degradedRenewal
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
	root, err := readCIB(ctx)
	if err != nil {
		return DegradedResult{}, fmt.Errorf("read the history of %s on %s: %w", instance, node, err)
	}
	return findDegradedResult(root, node, instance), nil
}

// findDegradedResult returns the degraded result in a <cib> element. The scheduler ignores a result from
// before the last start, stop, promote or demote.
func findDegradedResult(root *etree.Element, node, instance string) DegradedResult {
	history := findHistory(root, node, instance)
	if history == nil {
		return DegradedResult{}
	}
	failure, last := findOperation(history, instance+"_last_failure_0"), findOperation(history, instance+"_last_0")
	if failure == nil || integerAttribute(failure, "interval") == 0 || !isDegraded(failure) ||
		last != nil && integerAttribute(last, "call-id") > integerAttribute(failure, "call-id") {
		return DegradedResult{}
	}
	return DegradedResult{
		Interval:  time.Duration(integerAttribute(failure, "interval")) * time.Millisecond,
		Cancelled: !hasSuccess(history, failure) && (last == nil || !isPending(last)),
	}
}

// hasSuccess reports whether a history has a success of the recurring monitor that has reported failure. All
// runs of a monitor have one call ID. That of an earlier monitor is lower, and that of a pending one is -1.
func hasSuccess(history, failure *etree.Element) bool {
	success := findOperation(history, failure.SelectAttrValue("operation_key", ""))
	return success != nil && integerAttribute(success, "call-id") >= integerAttribute(failure, "call-id")
}

// isDegraded reports whether an <lrm_rsc_op> element has the result OCF_DEGRADED or OCF_DEGRADED_PROMOTED.
func isDegraded(op *etree.Element) bool {
	code := op.SelectAttrValue("rc-code", "")
	return code == "190" || code == "191"
}

// isPending reports whether an <lrm_rsc_op> element is an operation without a result.
func isPending(op *etree.Element) bool { return op.SelectAttrValue("op-status", "") == "-1" }

// findHistory returns the <lrm_resource> element of an instance on a node, or nil.
func findHistory(root *etree.Element, node, instance string) *etree.Element {
	return root.FindElement("./status/node_state[@uname='" + node + "']//lrm_resource[@id='" + instance + "']")
}

// findOperation returns the <lrm_rsc_op> element with an ID in the history of an instance, or nil.
func findOperation(history *etree.Element, id string) *etree.Element {
	return history.FindElement("./lrm_rsc_op[@id='" + id + "']")
}

// integerAttribute returns the value of an attribute; 0 if it is missing or no integer.
func integerAttribute(e *etree.Element, name string) int64 {
	n, _ := strconv.ParseInt(e.SelectAttrValue(name, ""), 10, 64)
	return n
}
