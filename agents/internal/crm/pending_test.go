package crm

import (
	"testing"
	"time"

	"github.com/beevik/etree"
)

func TestIsMonitorPending(t *testing.T) {
	doc := etree.NewDocument()
	err := doc.ReadFromString(`<cib><status>
		<node_state uname="db1"><lrm><lrm_resources><lrm_resource id="galera">
			<lrm_rsc_op id="galera_monitor_1000" op-status="0" rc-code="8"/>
			<lrm_rsc_op id="galera_monitor_2000" op-status="-1" rc-code="193"/>
		</lrm_resource></lrm_resources></lrm></node_state>
		<node_state uname="db2"/>
	</status></cib>`)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, node, instance string
		interval             time.Duration
		want                 bool
	}{
		{"no result yet", "db1", "galera", 2 * time.Second, true},
		{"a result, while the monitor of the other role has none", "db1", "galera", time.Second, false},
		{"another resource", "db1", "vip", 2 * time.Second, false},
		{"another node", "db2", "galera", 2 * time.Second, false},
	} {
		if got := isMonitorPending(doc.Root(), tt.node, tt.instance, tt.interval); got != tt.want {
			t.Errorf("%s: pending is %v, want %v", tt.name, got, tt.want)
		}
	}
}
