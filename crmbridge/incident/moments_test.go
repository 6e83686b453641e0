package incident

import (
	"testing"
	"time"
)

// TestProbeRefutesAssumedReturn: a rebooted node first reads the CIB from before its loss, and so its
// own record assumes that its resources run.
func TestProbeRefutesAssumedReturn(t *testing.T) {
	at := func(s string) time.Time { return noon().Add(seconds(s)) }
	var facts []Fact
	for _, f := range []Fact{
		{Yes: true},
		{At: at("0"), Abrupt: true},
		{At: at("9"), Yes: true, Late: true},
		{At: at("10"), Yes: true, Assumed: true},
		{At: at("14")},
	} {
		f.Node, f.Source = "db1", FromCIB
		for _, f.Subject = range []Subject{SubjectAddress, SubjectServer} {
			facts = append(facts, f)
		}
	}
	if newServiceHistory(facts).stateAt(at("12")) != serviceDown {
		t.Error("the service counts as up between the return of the node and its probes")
	}
}
