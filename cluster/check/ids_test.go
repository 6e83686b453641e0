package check_test

import (
	"testing"

	"holdfast/cluster/state"
)

func TestIDs(t *testing.T) {
	has := func(node string, ids state.IDs) func(*machine) {
		return func(m *machine) { m.Peers[node].Server.IDs = ids }
	}
	one := state.IDs{Step: 1, Offset: 1}
	byOne := all(has("db2", one), has("db3", one), func(m *machine) { m.EditServer("increment\t3", "increment\t1") })
	automatic := has("db2", state.IDs{Step: 3, Offset: 2, IsAutomatic: true})
	checkRows(t, "ids", []row{
		{"automatic", "", automatic, "on db2, the step of AUTO_INCREMENT changes when a node leaves or joins, so drivers report " +
			"wrong generated keys; run: holdfast-cluster migrate"},
		{"automatic in a later file", "", all(automatic, sets("wsrep_auto_increment_control=ON")),
			"remove wsrep_auto_increment_control from your own option files, and run: holdfast-cluster migrate"},
		{"another step", "", has("db3", state.IDs{Step: 4, Offset: 3}), "changes in a failover (db1 has auto_increment_increment=3"},
		{"the same offset", "", has("db3", state.IDs{Step: 3, Offset: 1}), "two nodes can generate the same IDs"},
		{"an offset above the step", "", has("db3", state.IDs{Step: 3, Offset: 4}), "two nodes can generate the same IDs"},
		{"steps of 1", "", byOne, "two nodes can generate the same IDs"},
		{"steps of 1 on purpose", "", all(byOne, sets("wsrep_auto_increment_control=OFF")), "WARN two nodes generate the same IDs"},
		{"a node of 0.3", "", has("db2", state.IDs{}), ""},
	})
}
