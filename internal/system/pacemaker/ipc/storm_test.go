//go:build lab

package ipc

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/beevik/etree"

	"holdfast/internal/system/qb"
)

// TestStormOfDiffs writes pending probes of the resources of tests/cluster to the CIB for STORM_TIME, so
// that the CIB managers send as many patches. Pacemaker's controller ignores pending probes. After
// each result it would run the scheduler, which takes longer than a change, and the CIB manager
// would disconnect the controller. pacemakerd restarts an overloaded CIB manager, so the test
// connects again after an error.
func TestStormOfDiffs(t *testing.T) {
	duration, err := time.ParseDuration(os.Getenv("STORM_TIME"))
	if err != nil {
		t.Fatalf("STORM_TIME: %v", err)
	}
	c := client{conn: dialWhenRunning(t, ServiceCIBWrite)}
	begin, diffs, failed := time.Now(), 0, 0
	for i := 0; time.Since(begin) < duration; i++ {
		diffs++
		if i%1000 == 0 {
			t.Logf("%d after %v", i, time.Since(begin).Round(time.Second))
		}
		answer, err := writePendingProbe(t.Context(), &c, i)
		if err != nil {
			t.Logf("change %d: %v", i, err)
			c = client{conn: dialWhenRunning(t, ServiceCIBWrite)}
		}
		if err != nil || answer.SelectAttrValue("cib_rc", "0") != "0" {
			failed++
		}
	}
	if failed > diffs/100 {
		t.Errorf("more than 1 %% of the changes failed")
	}
	took := time.Since(begin)
	t.Logf("%d changes in %v, %.0f a second; %d failed", diffs, took.Round(time.Second), float64(diffs)/took.Seconds(), failed)
}

// dialWhenRunning connects to a service as soon as its daemon accepts connections.
func dialWhenRunning(t *testing.T, service string) *qb.Conn {
	t.Helper()
	d := nodeDialer(t)
	for ctx := deadline(t, timeout); ; time.Sleep(100 * time.Millisecond) {
		c, err := d.Dial(ctx, service)
		if err == nil {
			t.Cleanup(func() { c.Close() })
			return c
		}
		if ctx.Err() != nil {
			t.Fatal(err)
		}
	}
}

// writePendingProbe writes a pending probe to the CIB. i selects the resource and the node.
func writePendingProbe(ctx context.Context, c *client, i int) (*etree.Element, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	node, resource := i%3+1, fmt.Sprintf("storm%d", i*37%1000)
	key := fmt.Sprintf("%d:1:7:00000000-0000-0000-0000-000000000000", i)
	doc := etree.NewDocument()
	if err := doc.ReadFromString(fmt.Sprintf(`<cib_calldata><status><node_state id="%d"><lrm id="%d"><lrm_resources><lrm_resource id="%s" type="Dummy" class="ocf" provider="pacemaker">`+
		`<lrm_rsc_op id="%s_last_0" operation_key="%s_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="%s" `+
		`transition-magic="-1:193;%s" exit-reason="" on_node="db%d" call-id="-1" rc-code="193" op-status="-1" interval="0" last-rc-change="%d" exec-time="0" queue-time="0" `+
		`op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource></lrm_resources></lrm></node_state></status></cib_calldata>`,
		node, node, resource, resource, resource, key, key, node, time.Now().Unix())); err != nil {
		return nil, err
	}
	command := newElement("cib_command", "t", "cib", "cib_op", "cib_modify", "cib_section", "status",
		"cib_callid", strconv.Itoa(i+1), "cib_callopt", strconv.Itoa(callSync))
	command.AddChild(doc.Root())
	return c.request(ctx, command)
}
