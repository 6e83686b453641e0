package pacemaker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/beevik/etree"

	"holdfast/cib"
)

func TestMustReportSuccess(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	entry := func(id, key string, call int, age int64) string {
		const format = `<lrm_rsc_op id="%s" operation="%s" interval="%s" op-status="%d" call-id="%d" last-rc-change="%d"/>`
		words := strings.Split(key, "_")
		return fmt.Sprintf(format, id, words[1], words[2], min(call, 0), call, now.Unix()-age)
	}
	const monitor, otherRole = "galera_monitor_1000", "galera_monitor_3000"
	pending := func(key string) string { return entry(key, key, -1, 0) }
	success := func(age int64) string { return entry(monitor, monitor, 10, age) }
	degraded := func(key string, age int64) string { return entry("galera_last_failure_0", key, 10, age) }
	for _, tt := range []struct {
		name, db1, db2 string // the entries of the nodes; the monitor runs on db1
		want           bool
	}{
		{name: "no result yet", db1: pending(monitor), want: true},
		{name: "no result yet, with record-pending=false", db1: entry("galera_last_0", "galera_start_0", 9, 0), want: true},
		{name: "not started by Pacemaker"},
		{name: "the first result was degraded", db1: pending(monitor) + degraded(monitor, 1), want: true},
		{name: "the success is of an earlier monitor", db1: entry(monitor, monitor, 5, 900) + degraded(monitor, 1), want: true},
		{name: "healthy for a long time", db1: success(900)},
		{name: "degraded a moment ago", db1: success(900) + degraded(monitor, 5)},
		{name: "degraded for some time", db1: success(900) + degraded(monitor, 30), want: true},
		{name: "degraded in the second of the success", db1: success(30) + degraded(monitor, 30), want: true},
		{name: "the success is recorded", db1: success(1) + degraded(monitor, 31)},
		{name: "a new DC knows only the degraded result", db1: degraded(monitor, 1), want: true},
		{name: "entries of the other role", db1: success(900) + pending(otherRole) + degraded(otherRole, 30)},
		{name: "entries of another node", db1: success(900), db2: pending(monitor)},
	} {
		if got := mustReportSuccess(historyOfDB1(t, tt.db1, tt.db2), time.Second, now); got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestFindDegradedResult(t *testing.T) {
	entry := func(id, key string, interval, call, code int) string {
		const format = `<lrm_rsc_op id="galera_%s" operation_key="galera_%s" interval="%d" op-status="%d" call-id="%d" rc-code="%d"/>`
		return fmt.Sprintf(format, id, key, interval, min(call, 0), call, code)
	}
	promote, stop := entry("last_0", "promote_0", 0, 9, 0), entry("last_0", "stop_0", 0, 11, 0)
	success, otherRole := entry("monitor_1000", "monitor_1000", 1000, 10, 8), entry("monitor_3000", "monitor_3000", 3000, 8, 0)
	result := func(code int) string { return entry("last_failure_0", "monitor_1000", 1000, 10, code) }
	for _, tt := range []struct {
		name, db1, db2   string // the entries of the nodes; the question is about db1
		found, cancelled bool
	}{
		{name: "no history"},
		{name: "healthy", db1: promote + success},
		{name: "degraded", db1: promote + success + result(191), found: true},
		{name: "degraded, then maintenance mode", db1: promote + result(191), found: true, cancelled: true},
		{name: "the same when unpromoted", db1: promote + result(190), found: true, cancelled: true},
		{name: "the same without another operation", db1: result(191), found: true, cancelled: true},
		{name: "only the other role has a success", db1: promote + otherRole + result(191), found: true, cancelled: true},
		{name: "the first result was degraded", db1: promote + entry("monitor_1000", "monitor_1000", 1000, -1, 193) + result(191), found: true, cancelled: true},
		{name: "the success is of an earlier monitor", db1: promote + entry("monitor_1000", "monitor_1000", 1000, 5, 8) + result(191), found: true, cancelled: true},
		{name: "a demote runs", db1: entry("last_0", "demote_0", 0, -1, 193) + result(191), found: true},
		{name: "stopped since", db1: stop + result(191)},
		{name: "a failure, which Pacemaker must recover", db1: promote + result(7)},
		{name: "a degraded probe", db1: entry("last_failure_0", "monitor_0", 0, 10, 190)},
		{name: "another node", db1: promote, db2: promote + result(191)},
	} {
		want := DegradedResult{Cancelled: tt.cancelled}
		if tt.found {
			want.Interval = time.Second
		}
		if got := findDegradedResult(historyOfDB1(t, tt.db1, tt.db2)); got != want {
			t.Errorf("%s: got %+v, want %+v", tt.name, got, want)
		}
	}
}

// historyOfDB1 reads it from a CIB with these <lrm_rsc_op> elements of galera on db1 and db2.
func historyOfDB1(t *testing.T, db1, db2 string) cib.History {
	t.Helper()
	node := func(name, entries string) string {
		if entries != "" {
			entries = `<lrm><lrm_resources><lrm_resource id="galera">` + entries + `</lrm_resource></lrm_resources></lrm>`
		}
		return `<node_state uname="` + name + `">` + entries + `</node_state>`
	}
	doc := etree.NewDocument()
	if err := doc.ReadFromString(`<cib><status>` + node("db1", db1) + node("db2", db2) + `</status></cib>`); err != nil {
		t.Fatal(err)
	}
	return cib.Read(doc.Root()).History("db1", "galera")
}
