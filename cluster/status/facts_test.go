package status

import (
	"testing"

	"holdfast/cluster/state"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/pacemaker"
)

// TestOnlyTheBuilderIsWorkedOn: a server that crashes on another node during a job of hours gets its alert at the usual time.
func TestOnlyTheBuilderIsWorkedOn(t *testing.T) {
	for _, test := range []struct {
		name     string
		isLocal  bool // the job changes the table on one node after another
		activity string
		want     bool
	}{
		{"waits for its turn", true, "", false},
		{"builds", true, "builds", true},
		{"catches up", true, "catches up", true},
		{"copies the table while it serves", false, "copies", false},
	} {
		r := Reading{Cluster: state.Cluster{Status: &pacemaker.Status{}}, Reports: map[string]state.Report{"db2": {
			Equality: &equality.Pulse{IsAltering: test.isLocal},
			Alter:    &schemachange.Pulse{Part: schemachange.Part{Job: "a", Activity: test.activity}},
		}}}
		if got := r.isWorkedOn("db2"); got != test.want || r.isWorkedOn("db3") {
			t.Errorf("a node that %s: %t, want %t; one without a report: %t", test.name, got, test.want, r.isWorkedOn("db3"))
		}
	}
}
