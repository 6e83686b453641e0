package incident

import (
	"testing"
	"time"
)

// TestProbeRefutesAssumedReturn: a rebooted node first reads the CIB from before its loss, and so its
// own record assumes that its resources run.
func TestProbeRefutesAssumedReturn(t *testing.T) {
	at := func(s string) time.Time { return noon().Add(seconds(s)) }
	facts := cibFactsOfNode([]Fact{
		{Yes: true},
		{At: at("0"), Abrupt: true},
		{At: at("9"), Yes: true, Late: true},
		{At: at("10"), Yes: true, Assumed: true},
		{At: at("14")},
	})
	if newServiceHistory(facts).stateAt(at("12")) != serviceDown {
		t.Error("the service counts as up between the return of the node and its probes")
	}
}

// TestLossAfterReturn: a node that has just booted can report the old loss after its peers have
// reported its return. A second loss differs from this, because Corosync reports it too.
func TestLossAfterReturn(t *testing.T) {
	at := func(s string) time.Time { return noon().Add(seconds(s)) }
	facts := cibFactsOfNode([]Fact{
		{Yes: true},
		{At: at("0"), Abrupt: true},
		{At: at("9"), Yes: true, Late: true},
		{At: at("11"), Abrupt: true},
	})
	if newServiceHistory(facts).stateAt(at("9.5")) != serviceDown {
		t.Error("the service counts as up between the return of the node and the repeated report of its loss")
	}
	facts = append(facts, Fact{At: at("10"), Subject: SubjectToken})
	if newServiceHistory(facts).stateAt(at("9.5")) != serviceUp {
		t.Error("the service counts as down between the return of the node and its second loss")
	}
}

// cibFactsOfNode returns each report as a fact of the CIB about the floating IP of db1, and as one
// about its server.
func cibFactsOfNode(reports []Fact) (facts []Fact) {
	for _, f := range reports {
		f.Node, f.Source = "db1", FromCIB
		for _, f.Subject = range []Subject{SubjectAddress, SubjectServer} {
			facts = append(facts, f)
		}
	}
	return facts
}
