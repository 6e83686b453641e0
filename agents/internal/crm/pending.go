package crm

import (
	"context"
	"fmt"
	"time"

	"github.com/beevik/etree"
)

// IsMonitorPending reports whether the CIB has no result yet for the recurring monitor with this
// interval. instance is OCF_RESOURCE_INSTANCE. After an error, the result is false.
//
// A pending monitor must not return OCF_DEGRADED. Pacemaker records that result as the last failure
// only, so the monitor would stay pending (pcmk__create_history_xml). With Pacemaker 3.0,
// crm_resource --wait and pcs resource delete then wait in vain, for whichever resource.
func (c *Cluster) IsMonitorPending(ctx context.Context, node, instance string, interval time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, cibTimeout)
	defer cancel()
	root, err := readCIB(ctx)
	return err == nil && isMonitorPending(root, node, instance, interval)
}

// isMonitorPending is IsMonitorPending for a <cib> element.
func isMonitorPending(root *etree.Element, node, instance string, interval time.Duration) bool {
	const path = "./status/node_state[@uname='%s']//lrm_rsc_op[@id='%s_monitor_%d'][@op-status='-1']"
	return root.FindElement(fmt.Sprintf(path, node, instance, interval.Milliseconds())) != nil
}
