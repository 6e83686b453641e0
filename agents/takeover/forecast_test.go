package main

import (
	"testing"

	"holdfast/agents/takeover/decide"
	"holdfast/cib"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// A holder gives its address up for a published successor, so a node that would take no lease must have no score.
func TestFailedSimulationWithdrawsTheScore(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	p := placementOf(cib.State{}, "db1", earlyVIP)
	o := decide.Observation{
		Node: p.Own, Server: decide.Server{State: decide.Primary}, IsCurrent: true, Forecast: simulate(t.Context(), pacemaker.New(), p).of("vip", p),
	}
	if _, memory := decide.Next(o, decide.Memory{Score: nodestate.ReadyScore}); memory.Score != 0 {
		t.Errorf("the score is %d without crm_simulate, want none", memory.Score)
	}
	o.Address = decide.Leased
	if action, _ := decide.Next(o, decide.Memory{}); action != decide.Lease {
		t.Errorf("the action for a lease is %q without crm_simulate, want that the lease goes on", action)
	}
}
