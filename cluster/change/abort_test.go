package change

import (
	"testing"

	"holdfast/cluster/state"
)

func TestAbortWaitsForASilentNode(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	w.node("db2").breakInstallation()
	w.do("db1", "upgrade --all").fails("has failed on db2")
	w.node("db1").setState(state.Service, "inactive")
	abort := w.do("db3", "abort").waits("no report from db1")
	w.node("db1").setState(state.Service, "active")
	w.run()
	abort.succeeds()

	w.node("db1").setState(state.Service, "inactive")
	w.do("db3", "abort").changesNothing()
}
