package plan_test

import (
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestUnreplicatedTables(t *testing.T) {
	const no, yes = "ALLOW_NON_INNODB=no", "ALLOW_NON_INNODB=yes"
	replica := func(mode, engine string) *state.Replica {
		return &state.Replica{Variables: map[string]string{"wsrep_mode": mode}, Engines: map[string]string{"a.t": engine}}
	}
	for _, test := range []struct {
		setting string
		db3     *state.Replica
		want    string
	}{
		{no, &state.Replica{}, ""},
		{no, replica("", "MyISAM"), "the rows of a.t (MyISAM), and the servers would refuse writes to them; first run: holdfast-cluster convert"},
		{yes, replica("", "MyISAM"), ""},
		{no, replica("", "FEDERATED"), "would refuse writes to a.t (FEDERATED)"},
		{no, replica(plan.Mode, "FEDERATED"), ""},
		{no, &state.Replica{Error: "the server does not answer"}, "db3 does not report its tables: the server does not answer;"},
		{no, nil, "db3 does not report its tables: it needs Corosync"},
	} {
		m := statetest.Healthy(t)
		m.Peers["db3"].Replica = test.db3
		if got := plan.UnreplicatedTables(statetest.Settings(t, test.setting), m.Observe()); !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s, %+v: %q, want %q", test.setting, test.db3, got, test.want)
		}
	}
}

func TestRunningMode(t *testing.T) {
	for _, test := range []struct{ allow, laterOption, present, want string }{
		{"no", "", "", plan.Mode},
		{"no", "", "STRICT_REPLICATION,REQUIRED_PRIMARY_KEY", "REQUIRED_PRIMARY_KEY," + plan.Mode},
		{"no", "", "STRICT_REPLICATION,REQUIRED_PRIMARY_KEY,DISALLOW_LOCAL_GTID", "STRICT_REPLICATION,REQUIRED_PRIMARY_KEY,DISALLOW_LOCAL_GTID"},
		{"yes", "", plan.Mode, ""},
		{"yes", "wsrep_mode=STRICT_REPLICATION", "STRICT_REPLICATION", "STRICT_REPLICATION"},
	} {
		m := statetest.Healthy(t)
		m.WriteOptions(statetest.LaterFile, test.laterOption)
		if got := plan.RunningMode(statetest.Settings(t, "ALLOW_NON_INNODB="+test.allow), m.Observe(), test.present); got != test.want {
			t.Errorf("%+v: %q", test, got)
		}
	}
}
