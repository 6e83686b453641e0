package crm

import (
	"fmt"
	"testing"
	"time"

	"github.com/beevik/etree"
)

func TestMustReportSuccess(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	entry := func(id, key string, status int, age int64) string {
		const format = `<lrm_rsc_op id="%s" operation_key="%s" op-status="%d" last-rc-change="%d"/>`
		return fmt.Sprintf(format, id, key, status, now.Unix()-age)
	}
	const monitor, otherRole = "galera_monitor_1000", "galera_monitor_3000"
	pending := func(key string) string { return entry(key, key, -1, 0) }
	success := func(age int64) string { return entry(monitor, monitor, 0, age) }
	degraded := func(key string, age int64) string { return entry("galera_last_failure_0", key, 0, age) }
	for _, tt := range []struct {
		name, db1, db2 string // the entries of the nodes; the monitor runs on db1
		want           bool
	}{
		{name: "no result yet", db1: pending(monitor), want: true},
		{name: "healthy for a long time", db1: success(900)},
		{name: "degraded a moment ago", db1: success(900) + degraded(monitor, 5)},
		{name: "degraded for some time", db1: success(900) + degraded(monitor, 30), want: true},
		{name: "degraded in the second of the success", db1: success(30) + degraded(monitor, 30), want: true},
		{name: "the success is recorded", db1: success(1) + degraded(monitor, 31)},
		{name: "a new DC knows only the degraded result", db1: degraded(monitor, 30), want: true},
		{name: "entries of the other role", db1: success(900) + pending(otherRole) + degraded(otherRole, 30)},
		{name: "entries of another node", db1: success(900), db2: pending(monitor)},
	} {
		doc := etree.NewDocument()
		const cib = `<cib><status><node_state uname="db1">%s</node_state><node_state uname="db2">%s</node_state></status></cib>`
		if err := doc.ReadFromString(fmt.Sprintf(cib, tt.db1, tt.db2)); err != nil {
			t.Fatal(err)
		}
		if got := mustReportSuccess(doc.Root(), "db1", "galera", time.Second, now); got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}
