package plan_test

import (
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestConflict(t *testing.T) {
	routes := func(text string) func(*machine) { return func(m *machine) { m.Print("route list match", text) } }
	for _, test := range []struct {
		name, settings string
		change         func(*machine)
		want           string
	}{
		{"default prefix", "ADDRESS_PREFIX", routes("default via 192.168.205.1\n192.168.0.0/16 dev eth1\n192.168.205.0/24 dev eth0\n"), ""},
		{"smaller network", "ADDRESS_PREFIX", routes("192.168.205.64/26 dev eth0\n"), "set ADDRESS_PREFIX=26"},
		{"route over a router", "ADDRESS_PREFIX", routes("192.168.0.0/16 via 10.0.0.1 dev eth0\n"), ""},
		{"prefix is set", "ADDRESS_PREFIX=32", routes("192.168.205.64/26 dev eth0\n"), ""},
		{"deleted line", "RESTART_AFTER", parameter("galera", "restart_after=900"), ""},
		{"never migrated", "", replace(statetest.Pairs("fresh_reads=true"), ""), "first install Holdfast 0.3 on all nodes"},
	} {
		m := statetest.Healthy(t)
		test.change(m)
		m.Write(state.SavedCIBFile, m.CIB)
		if got := plan.Conflict(statetest.Settings(t, strings.Fields(test.settings)...), m.Observe()); !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}
