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
//   - The monitor has no result yet. It would stay pending, and with Pacemaker 3.0, crm_resource --wait
//     and pcs resource delete would wait in vain.
//   - The degraded result is old. Pacemaker 3.0 hides it after failure-timeout (remap_operation).
func (c *Cluster) MustReportSuccess(ctx context.Context, node, instance string, interval time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, cibTimeout)
	defer cancel()
	root, err := readCIB(ctx)
	return err == nil && mustReportSuccess(root, node, instance, interval, time.Now())
}

// mustReportSuccess reports whether a <cib> element shows that the monitor is pending, or that its
// last result is a degraded one that is at least degradedRenewal old.
func mustReportSuccess(root *etree.Element, node, instance string, interval time.Duration, now time.Time) bool {
	key := fmt.Sprintf("%s_monitor_%d", instance, interval.Milliseconds())
	var success, failure time.Time
	for _, op := range root.FindElements("./status/node_state[@uname='" + node + "']//lrm_rsc_op[@operation_key='" + key + "']") {
		seconds, _ := strconv.ParseInt(op.SelectAttrValue("last-rc-change", ""), 10, 64)
		switch {
		case op.SelectAttrValue("op-status", "") == "-1":
			return true
		case op.SelectAttrValue("id", "") == key:
			success = time.Unix(seconds, 0)
		default:
			failure = time.Unix(seconds, 0)
		}
	}
	isLatest := !failure.IsZero() && !failure.Before(success)
	return isLatest && now.Sub(failure) >= degradedRenewal
}
