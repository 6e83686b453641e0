package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

const twoLinks = "NODES=db1=192.0.2.1,fd00::1 db2=192.0.2.2,fd00::2 db3=192.0.2.3,fd00::3"

func TestTimeoutsFollowTheToleratedPause(t *testing.T) {
	for _, test := range []struct {
		settings string
		corosync state.Corosync
		want     string // token, consensus, link timeout and pong count
	}{
		{"TOLERATED_PAUSE", "", "1000 5500 6400 10"},
		{"TOLERATED_PAUSE=0", "", "400 300 600 10"},
		{"TOLERATED_PAUSE=0|" + twoLinks, "", "400 300 600 1"},
		{"TOLERATED_PAUSE=0|TOKEN=3000|CONSENSUS=3600", "", "3000 3600 600 10"},
		{"TOLERATED_PAUSE=1", "", "1000 1500 2400 10"},
		{"TOLERATED_PAUSE=2", "", "1000 5500 6400 10"},
		{"TOLERATED_PAUSE=6", "", "1000 8500 9400 10"},
		{"TOKEN=3000", "", "3000 5500 8400 10"},
		{"LINK_TIMEOUT=300|" + twoLinks, "", "1000 5500 300 1"},
		{twoLinks, "ring0_addr: 192.0.2.1", "1000 5500 600 1"},
		{"TOKEN", "ring0_addr: 192.0.2.1\nring1_addr: fd00::1", "1000 5500 600 1"}, // a link that NODES does not have
	} {
		s := statetest.Settings(t, strings.Split(test.settings, "|")...)
		totem, link := plan.Totem(s), plan.LinkOptions(s, test.corosync)
		if got := strings.Join([]string{totem.Get("token"), totem.Get("consensus"), link.Get("ping_timeout"), link.Get("pong_count")}, " "); got != test.want {
			t.Errorf("%s: %s, want %s", test.settings, got, test.want)
		}
	}
}

func TestChangedOptionsOfCorosync(t *testing.T) {
	c := statetest.Healthy(t).Observe().Corosync()
	for line, want := range map[string]string{"TOKEN": "[] []", "JOIN=60": "[join=60] []", "TOKEN=3000": "[token=3000] [ping_timeout=8400]"} {
		s := statetest.Settings(t, line)
		if got := fmt.Sprint(plan.ChangedTotem(s, c), plan.ChangedLinkOptions(s, c, c.Values)); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
	c = "ring0_addr: a\nring1_addr: b\n" + state.Corosync(strings.Repeat("knet_ping_interval: 200\nknet_ping_timeout: 600\n", 2)) + "knet_pong_count: 1\nknet_pong_count: 10\n"
	if got := fmt.Sprint(plan.ChangedLinkOptions(statetest.Settings(t), c, c.Values)); got != "[pong_count=1]" {
		t.Errorf("the second link has another pong count, but the changed options are %s", got)
	}
}

func TestNodesMustMatchTheCluster(t *testing.T) {
	const c = "node {\nname: db1\nring0_addr: fd00::1\n}\nnode {\nname: db2\nring0_addr: fd00::2\n}\nnode {\nname: db3\nring0_addr: fd00::3\n}\n"
	for nodes, want := range map[string]string{
		"db2=fd00::2 db3=FD00:0::3":           "",
		"DB2=fd00::2 db3=fd00::3":             "NODES has DB2, but the node is called db2 in the running cluster; write db2 in NODES on every node",
		"db2=fd00::2 db4=fd00::4":             "db3 is in the running cluster, but not in NODES; add it to NODES on every node, or remove it from the cluster: holdfast-cluster remove db3",
		"db2=fd00::2 db3=fd00::3 db4=fd00::4": "db4 is in NODES, but not in the running cluster; to add it, run on every node, first on db4: holdfast-cluster add db4",
		"db2=fd00::2 db3=fd00::9":             "NODES gives db3 the address fd00::9, but the cluster uses fd00::3; correct NODES, or stop the cluster and run: pcs cluster link update 0 db3=fd00::9",
	} {
		if got := plan.DifferentNodes(statetest.Settings(t, "NODES=db1=fd00::1 "+nodes, "FENCE_OPTIONS_db2", "FENCE_OPTIONS_db3"), c); got != want {
			t.Errorf("%s: %q\nwant %q", nodes, got, want)
		}
	}
}
