package plan_test

import (
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestIDsOfTheOperatorStay(t *testing.T) {
	present, own := state.IDs{Step: 1, Offset: 1}, state.IDs{Step: 3, Offset: 2}
	for _, test := range []struct {
		file, option string
		isWritten    bool
		want         state.IDs
	}{
		{statetest.LaterFile, "max_connections=200", true, own},
		{statetest.EarlierFile, "auto_increment_increment=2", true, own}, // Galera has overridden it
		{statetest.EarlierFile, "wsrep_auto_increment_control=ON", true, own},
		{statetest.LaterFile, "auto_increment_increment=10", true, present},
		{statetest.EarlierFile, "wsrep_auto_increment_control=OFF", false, present},
		{statetest.LaterFile, "wsrep-auto-increment-control=0", false, present},
	} {
		m := statetest.New(t)
		m.Node = "db2"
		m.WriteOptions(test.file, test.option)
		for range 2 { // the own file must not count as one of the operator
			m.Write(state.OptionFile, plan.OptionFile(statetest.Settings(t), m.Observe(), plan.Plain))
			isWritten := strings.Contains(m.Read(state.OptionFile), "\nauto_increment_")
			if got := plan.RunningIDs(m.Observe(), present); got != test.want || isWritten != test.isWritten {
				t.Errorf("with %s in %s, the server gets %v; written: %v", test.option, test.file, got, isWritten)
			}
		}
	}
}
