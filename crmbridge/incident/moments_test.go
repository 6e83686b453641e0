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
	lost := func(s string) Fact { return Fact{At: at(s), Abrupt: true} }
	returned := func(s string) Fact { return Fact{At: at(s), Yes: true, Late: true} }
	view := func(s string, members int) Fact {
		return Fact{At: at(s), Subject: SubjectView, Node: "db2", Yes: true, Members: members}
	}
	for _, c := range []struct {
		name       string
		cib, other []Fact // besides a loss at 0 s and a return at 9 s
		at         string
		want       serviceState
	}{
		{"repeated loss", []Fact{lost("11")}, nil, "9.5", serviceDown},
		{"Corosync reports a second loss", []Fact{lost("11")}, []Fact{{At: at("10"), Subject: SubjectToken}}, "9.5", serviceUp},
		{"only the CIB reports a later loss", []Fact{lost("18")}, nil, "9.5", serviceUp},
		{"return after the repeated loss", []Fact{lost("11"), returned("12")}, nil, "13", serviceUp},
		{"the server is still excluded", []Fact{lost("11"), returned("14")}, []Fact{view("-1", 3), view("3", 2), view("20", 3)}, "15", serviceDown},
	} {
		facts := cibFactsOfNode(append([]Fact{{Yes: true}, lost("0"), returned("9")}, c.cib...))
		if got := newServiceHistory(append(facts, c.other...)).stateAt(at(c.at)); got != c.want {
			t.Errorf("%s: the state of the service at %s s is %d, want %d", c.name, c.at, got, c.want)
		}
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
