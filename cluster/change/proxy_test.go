package change

import (
	"testing"

	"holdfast/cluster/state"
)

func TestProxyObjectsAreCreatedOnce(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"setup", "migrate"} {
		w := newCluster(t, threeNodes, withFences)
		w.hasProxyObjects = false
		w.do("db1", command+" --dry-run").runs("CREATE DATABASE IF NOT EXISTS holdfast_proxy")
		if w.hasProxyObjects {
			t.Errorf("a dry run of %s has created the objects", command)
		}
		w.operate(w.start("db1", command))
		if !w.hasProxyObjects {
			t.Errorf("%s has not created the objects", command)
		}
		w.do("db1", "setup").changesNothing()
	}
}

func TestSetupFailsWithoutALogin(t *testing.T) {
	t.Parallel()
	w := newCluster(t, threeNodes, withFences)
	w.node("db1").answers["procs_priv"] = state.Result{Stderr: "ERROR 1045 (28000): Access denied", Status: 1}
	w.do("db1", "setup").fails("repeat the command when root can log in")
}
