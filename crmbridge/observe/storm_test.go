//go:build slow

// The test needs seven seconds of CPU time.

package observe

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/internal/system/qb"
)

// The size of the storm, and the memory that the daemon may use afterwards.
const (
	stormResources = 1000
	stormDiffs     = 20_000
	// stormHeap is the limit of the heap after a garbage collection. With GOGC=25, as in the unit,
	// the daemon then needs 25 MB of resident memory, which tests/cluster measures.
	stormHeap = 12 << 20
)

// stormConn is a connection to a simulated CIB manager. It sends the result of one operation after
// another, and then disconnects.
type stormConn struct {
	*daemonConn
	sent int
}

// Event returns the result of the next operation, or ErrDisconnected after stormDiffs results.
func (c *stormConn) Event(context.Context) (qb.Event, error) {
	if c.sent == stormDiffs {
		return qb.Event{}, qb.ErrDisconnected
	}
	c.sent++
	return qb.Event{Data: message(0, stormPatch(c.sent-1)), Received: time.Now()}, nil
}

// stormOperation returns the history entry of a successful start.
func stormOperation(resource, call int) string {
	return fmt.Sprintf(`<lrm_rsc_op id="s%d_last_0" operation_key="s%d_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" `+
		`transition-key="%d:14:0:5d6439bf-c450-9d75-61a6-a36031971780" transition-magic="0:0;%d:14:0:5d6439bf-c450-9d75-61a6-a36031971780" exit-reason="" on_node="db1" `+
		`call-id="%d" rc-code="0" op-status="0" interval="0" last-rc-change="1795438190" exec-time="143" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>`,
		resource, resource, call, call, call)
}

// stormCIB returns a CIB with three nodes and stormResources resources.
func stormCIB(updates int) string {
	var b strings.Builder
	fmt.Fprintf(&b, `<cib admin_epoch="0" epoch="3" num_updates="%d" have-quorum="1" dc-uuid="2"><configuration><crm_config/><nodes/><resources>`, updates)
	for r := range stormResources {
		fmt.Fprintf(&b, `<primitive id="s%d" class="ocf" provider="pacemaker" type="Dummy"/>`, r)
	}
	b.WriteString(`<clone id="galera-clone"><primitive id="galera" class="ocf" provider="holdfast" type="galera"/></clone><primitive id="vip" class="ocf" provider="holdfast" type="IPaddr2">`)
	b.WriteString(`<instance_attributes id="vip-i"><nvpair id="vip-i-ip" name="ip" value="192.168.205.70"/></instance_attributes></primitive>`)
	b.WriteString(`</resources><constraints/></configuration><status>`)
	for n := 1; n <= 3; n++ {
		fmt.Fprintf(&b, `<node_state id="%d" uname="db%d" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="%d"><lrm_resources>`, n, n, n)
		for r := range stormResources {
			fmt.Fprintf(&b, `<lrm_resource id="s%d" class="ocf" provider="pacemaker" type="Dummy">%s</lrm_resource>`, r, stormOperation(r, 1))
		}
		b.WriteString(`</lrm_resources></lrm></node_state>`)
	}
	b.WriteString(`</status></cib>`)
	return b.String()
}

// stormPatch returns a patch with a new result of a resource. Every second patch replaces the whole
// history of the resource.
func stormPatch(i int) string {
	resource, node := i*37%stormResources, i%3+1
	history := fmt.Sprintf(`/cib/status/node_state[@id='%d']/lrm[@id='%d']/lrm_resources`, node, node)
	place := fmt.Sprintf(`%s/lrm_resource[@id='s%d']`, history, resource)
	operation := stormOperation(resource, i+10)
	change := fmt.Sprintf(`<change operation="modify" path="%s/lrm_rsc_op[@id='s%d_last_0']"><change-list/><change-result>%s</change-result></change>`, place, resource, operation)
	if i%2 == 1 {
		change = fmt.Sprintf(`<change operation="delete" path="%s"/><change operation="create" path="%s" position="%d">`+
			`<lrm_resource id="s%d" class="ocf" provider="pacemaker" type="Dummy">%s</lrm_resource></change>`, place, history, resource, resource, operation)
	}
	return fmt.Sprintf(`<notify t="cib_notify" subt="cib_diff_notify" cib_op="cib_modify" cib_rc="0"><cib_update_result><diff format="2"><version>`+
		`<source admin_epoch="0" epoch="3" num_updates="%d"/><target admin_epoch="0" epoch="3" num_updates="%d"/></version>`+
		`<change operation="modify" path="/cib"><change-list/><change-result><cib admin_epoch="0" epoch="3" num_updates="%d" have-quorum="1" dc-uuid="2"/></change-result></change>`+
		`%s</diff></cib_update_result></notify>`, i, i+1, i+1, change)
}

// TestMemoryAfterStorm: after 20,000 results of 1,000 resources, a lost connection and a second
// read of the CIB, the daemon has only one copy of the CIB in memory. If HOLDFAST_HEAP_PROFILE is set,
// the test writes a profile of the heap to this file.
func TestMemoryAfterStorm(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(25))
	before := heapSize()
	observations := make(chan observation, maxWaiting)
	translator, tracker := newTranslator("db1", fakeMachine{}), incident.NewTracker("db1")
	events := 0
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for o := range observations {
			for _, e := range translator.translate(o) {
				events++
				tracker.Observe(e)
			}
		}
	}()
	s := &source{name: sourceCIB, out: observations, log: slog.New(slog.DiscardHandler)}
	d := &cibCopy{}
	for range 2 {
		c := &stormConn{daemonConn: newDaemonConn()}
		c.cib = func() string { return stormCIB(0) }
		err := d.follow(t.Context(), s, c)
		if !errors.Is(err, qb.ErrDisconnected) {
			t.Fatalf("ended with %v", err)
		}
		s.reportDisconnected(t.Context(), err)
	}
	close(observations)
	<-ended
	used := heapSize() - before
	if file := os.Getenv("HOLDFAST_HEAP_PROFILE"); file != "" {
		writeProfile(t, file)
	}
	t.Logf("%d events; %.1f MB in use", events, float64(used)/(1<<20))
	if events < 2*stormDiffs {
		t.Errorf("%d events of %d results", events, 2*stormDiffs)
	}
	if used > stormHeap {
		t.Errorf("%.1f MB in use", float64(used)/(1<<20))
	}
	runtime.KeepAlive(translator)
	runtime.KeepAlive(tracker)
	runtime.KeepAlive(d)
}

// heapSize returns the size of the heap after a garbage collection.
func heapSize() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// writeProfile writes a profile of the heap to a file.
func writeProfile(t *testing.T, file string) {
	t.Helper()
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := pprof.Lookup("heap").WriteTo(f, 0); err != nil {
		t.Fatal(err)
	}
}
