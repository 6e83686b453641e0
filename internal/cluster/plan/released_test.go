package plan_test

import (
	"os"
	"testing"

	"holdfast/internal/cluster/config"
	"holdfast/internal/cluster/plan"
	"holdfast/internal/cluster/state"
)

// The sample is the configuration that the released commit created from its example. Never change it. After an upgrade,
// setup must not edit it: a changed parameter restarts the floating IP.
func TestReleasedClusterNeedsNoEdit(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	cib, err := state.ParseCIB(read("testdata/released/6fc590d1/cib.xml"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"cluster.conf", "without-lines.conf"} {
		s, err := config.Parse(file, read("../config/testdata/released/6fc590d1/"+file), "db1")
		if err != nil {
			t.Fatal(err)
		}
		compare(t, plan.Pacemaker(s, cib), nil)
	}
}
