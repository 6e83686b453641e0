package bootstrap

import (
	"maps"
	"testing"
)

// An operator chooses db3, which has data up to 300. db1 can have only a part of them, and must not keep other
// data. db2 was bypassed at 90, and keeps this lower point.
func TestBypassRecords(t *testing.T) {
	a := uuidOf("a")
	for name, c := range map[string]struct {
		history History // of db3
		view    View    // of db3
		want    int64   // the last transaction that db1 can have in common with db3
		joining bool    // the view of db3 is not its last one
	}{
		"all nodes were in the last view":              {History{UUID: a}, View{Seqno: 80, Members: []string{"db1", "db2", "db3"}}, 300, false},
		"the last view is unknown":                     {History{UUID: a}, View{}, 300, false},
		"the cluster had gone on without db3":          {History{UUID: a, Bypassed: true, BypassedAt: 120}, View{}, 120, true},
		"an operator had started db3 alone at 110":     {History{UUID: a}, View{Seqno: 111, Members: []string{"db3"}}, 110, false},
		"db1 can have joined again after db3 had left": {History{UUID: a}, View{Seqno: 111, Members: []string{"db2", "db3"}}, 300, false},
	} {
		nodes := []Node{
			{Name: "db1", History: History{UUID: a}},
			{Name: "db2", History: History{UUID: a, Bypassed: true, BypassedAt: 90}},
			{Name: "db3", Reported: true, Position: Position{UUID: a, Seqno: 300}, History: c.history},
		}
		want := map[string]History{
			"db1": {UUID: a, Bypassed: true, BypassedAt: c.want},
			"db2": {UUID: a, Bypassed: true, BypassedAt: 90},
			"db3": {UUID: a, Joining: c.joining},
		}
		if got := BypassRecords(nodes, "db3", c.view, []string{"db1", "db2"}); !maps.Equal(got, want) {
			t.Errorf("%s: BypassRecords = %v; want %v", name, got, want)
		}
	}
}

// An older CIB was restored, in which db2 and db3 are bypassed at 90. db1 has a later view with them, so they
// must be able to join without an SST.
func TestBypassRecordsAfterRestoredCIB(t *testing.T) {
	a := uuidOf("a")
	outdated := History{UUID: a, Bypassed: true, BypassedAt: 90}
	nodes := []Node{
		{Name: "db1", Reported: true, Position: Position{UUID: a, Seqno: 200}, History: History{UUID: a},
			View: View{Seqno: 150, Members: []string{"db1", "db2", "db3"}}},
		{Name: "db2", Reported: true, Position: Position{UUID: a, Seqno: 250}, History: outdated},
		{Name: "db3", Reported: true, Position: Position{UUID: a, Seqno: 300}, History: outdated},
	}
	joining := History{UUID: a, Joining: true}
	if got, want := BypassRecords(nodes, "db3", View{}, nil), map[string]History{"db2": joining, "db3": joining}; !maps.Equal(got, want) {
		t.Errorf("BypassRecords = %v; want %v", got, want)
	}
}

// An operator chose db1 at 5, and later db2, which crashed before it stored its view 9. Now db2 is elected, and its
// server fails before its first view. gvwstate.dat is gone then, so db2 reports view 7, from before both choices.
// This view must not count as a proof that db1 has joined again.
func TestOlderViewAfterFailedBootstrap(t *testing.T) {
	a := uuidOf("a")
	received := View{Seqno: 9, Members: []string{"db2"}}
	for name, c := range map[string]struct{ reported, chosen View }{"elected": {reported: received}, "chosen": {chosen: received}} {
		nodes := []Node{
			{Name: "db1", State: Online, Reported: true, Position: Position{UUID: a, Seqno: 28}, History: History{UUID: a, Bypassed: true, BypassedAt: 5}},
			{Name: "db2", State: Online, Reported: true, Position: Position{UUID: a, Seqno: 8}, History: History{UUID: a}, View: c.reported},
		}
		records := BypassRecords(nodes, "db2", c.chosen, []string{"db1"})
		nodes[0].History, nodes[1].History = records["db1"], records["db2"]
		nodes[1].View = View{Seqno: 7, Members: []string{"db1", "db2"}}
		if d := Decide(nodes, Conditions{Quorate: true}); d.Node == "db1" || len(d.Excluded) != 1 {
			t.Errorf("%s: want the data of db1 excluded, got\n%s", name, formatDecision(d))
		}
	}
}

// An operator has bootstrapped db3 by hand at 90, and now chooses db1. db3 must not keep its transactions after 90.
func TestBypassRecordsAfterFork(t *testing.T) {
	a := uuidOf("a")
	for seqno, want := range map[int64]History{
		95: {UUID: a, Bypassed: true, BypassedAt: 90},
		91: {UUID: a, Bypassed: true, BypassedAt: 100, NeedsSST: true}, // only its view
	} {
		nodes := []Node{
			{Name: "db1", Reported: true, Position: Position{UUID: a, Seqno: 100}, History: History{UUID: a}},
			{Name: "db3", Reported: true, Position: Position{UUID: a, Seqno: seqno}, History: History{UUID: a}, View: View{Seqno: 91, Members: []string{"db3"}}},
		}
		if got := BypassRecords(nodes, "db1", View{}, []string{"db3"})["db3"]; got != want {
			t.Errorf("db3 ends at %d: its record is %v; want %v", seqno, got, want)
		}
	}
}
