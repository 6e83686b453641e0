package change

import (
	"net/netip"
	"testing"

	"holdfast/cluster/state"
	"holdfast/internal/rules/writerport"
)

const withoutAddress = "ADDRESS=none\n"

// expectPort also fails unless a further setup finds nothing to do.
func (w *world) expectPort(want writerport.Port, nic string) {
	w.t.Helper()
	c := w.node("db1").observe().SavedCIB()
	if got := c.WriterPort(); got != want || c.ParametersOf(state.VIP)["nic"] != nic {
		w.t.Fatalf("the port is %v, want %v on %q; the parameters are %v", got, want, nic, c.ParametersOf(state.VIP))
	}
	w.do("db1", "setup").changesNothing()
	w.expectClean()
}

func TestClusterWithoutAddress(t *testing.T) {
	t.Parallel()
	want := writerport.Port{Number: writerport.Default, Target: writerport.Inner(false)}
	w := newMachines(t, threeNodes, withFences+withoutAddress)
	w.operate(w.doAtOnce("prepare")...)
	w.do("db1", "setup").succeeds()
	w.expectPort(want, writerport.Bridge)

	w.configure(fourNodes, withFences+withoutAddress)
	w.install("db4")
	for _, node := range []string{"db4", "db1", "db2", "db3"} {
		w.do(node, "add db4").succeeds()
	}
	w.expectEvents("added", "db4")
	w.expectPort(want, writerport.Bridge)

	w.configure(threeNodes, withFences+withoutAddress)
	for _, node := range []string{"db1", "db2", "db3", "db4"} {
		w.do(node, "remove db4").succeeds()
	}
	w.expectEvents("removed", "db4")
	w.expectPort(want, writerport.Bridge)
}

func TestChangeOverToTheWriterPort(t *testing.T) {
	t.Parallel()
	w := newCluster(t, threeNodes, withFences)
	for _, stage := range []struct {
		settings, nic string
		want          writerport.Port
	}{
		{"WRITER_PORT=3316\n", "", writerport.Port{Number: 3316, Target: netip.MustParseAddr(floatingIP)}},
		{withoutAddress, writerport.Bridge, writerport.Port{Number: 3316, Target: writerport.Inner(false)}},
		{withoutAddress + "WRITER_PORT=4000\n", writerport.Bridge, writerport.Port{Number: 4000, Target: writerport.Inner(false)}},
		{"", "", writerport.Port{}},
	} {
		w.configure(threeNodes, withFences+stage.settings)
		w.do("db1", "migrate").succeeds()
		w.expectPort(stage.want, stage.nic)
	}
	w.expectEvents("start", "")
	if value := w.resources[state.VIP].parameters["check_link_status"]; value != "" {
		t.Errorf("the floating IP keeps check_link_status=%s", value)
	}
}

func TestWriterPortNeedsNewPackages(t *testing.T) {
	t.Parallel()
	w := newCluster(t, threeNodes, withFences)
	w.node("db3").lacksPort = true
	w.do("db1", "migrate").succeeds()
	w.configure(threeNodes, withFences+withoutAddress)
	w.do("db1", "migrate").fails("Holdfast is older on db3")
}
