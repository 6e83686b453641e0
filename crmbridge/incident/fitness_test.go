package incident

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/verdict"
)

// TestFitnessCountsAsInVerdict: a fitness interrupts the service if, and only if, the verdict is that clients cannot commit.
func TestFitnessCountsAsInVerdict(t *testing.T) {
	for word := range strings.FieldsSeq(`usable,schema-change,0 usable,schema-change,0,desynced usable,write-set,0 usable,flow-control,0
		usable,desynced,0 usable,lagging,0 usable,no-connection,0 usable,recovered,0 usable,no-login,0
		unfit,no-answer,0 unfit,disk-stalled,0 unfit,disk-full,0 unfit,locked,0 unfit,read-only,0 unfit,refusing,0 unfit,other-port,0
		unfit,no-login,0 unfit,slow,0 unfit,commits-wait,0 unfit,stuck,0 unfit,stopping,0 unfit,joining,0 unfit,inconsistent,0`) {
		for _, node := range []string{"db1", "db3"} {
			events := eventsOf(t, fmt.Sprintf("1.000 fitness %s good %s", node, word), fmt.Sprintf("5.000 fitness %s %s good", node, word))
			records := newest(track(events))
			isInterrupted := len(records) == 1 && records[0].Interruption() > 0
			if v := judgeFitness(node, parseFitness(word)); v.CanCommit == isInterrupted {
				t.Errorf("%s on %s: interrupted %t, but the verdict is: %s", word, node, isInterrupted, v.Summary)
			}
		}
	}
}

// judgeFitness returns the verdict on the healthy cluster of the scenarios, in which one node has a fitness attribute.
func judgeFitness(node, attribute string) verdict.Verdict {
	names, address := []string{"db1", "db2", "db3"}, netip.MustParseAddr("192.168.205.70")
	f := verdict.Facts{
		Observer: "db2", HasDC: true, IsQuorate: true,
		FloatingIPs: []verdict.AddressFacts{{Resource: "vip", Address: address, IsForWriting: true, Started: "db1"}},
	}
	for _, name := range names {
		n := verdict.NodeFacts{
			Name: name, Role: verdict.Promoted, IsOnline: true, HasServer: true, IsPromoted: true,
			Report: &verdict.Report{Server: &verdict.Server{State: "Synced", IsPrimary: true, IsReady: true, Members: names}},
		}
		if name == node {
			n.Fitness = fitness.Read(attribute, false, false)
		}
		f.Nodes = append(f.Nodes, n)
	}
	return verdict.Judge(f)
}
