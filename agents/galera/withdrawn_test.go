package main

import (
	"testing"

	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/nodestate"
	"holdfast/ocf"
)

// checkWithdrawal removes the server from the primary component, and checks that the monitor deletes the
// promotion score.
func (s *simulation) checkWithdrawal(n *fakeNode) {
	s.t.Helper()
	n.primary = false
	if s.runPromotedMonitor(n.name); s.attrs[n.name]["master-galera"] != "" {
		s.t.Error("the server failed again, but kept its promotion score")
	}
}

// Each case is an event after the agent has withdrawn the score of a failed server. At the end the server
// is healthy and promoted, and has its score again. If an operator then deletes the score, the monitor
// must not restore it.
func TestWithdrawalEndsAfterRecovery(t *testing.T) {
	const probe = "OCF_RESKEY_CRM_meta_interval=0"
	restart := func(s *simulation, n *fakeNode, actions ...string) {
		for _, action := range actions {
			if code, reason := s.runAction(n.name, action); code != ocf.Success {
				s.t.Fatalf("%s: %s %s", action, code, reason)
			}
		}
		n.role = "Stopped"
		s.runPacemaker()
	}
	for name, event := range map[string]func(*simulation, *fakeNode){
		"Pacemaker recovers the server": func(s *simulation, n *fakeNode) { restart(s, n, "demote", "stop") },
		"an operator demotes the node": func(s *simulation, n *fakeNode) {
			n.primary = true
			s.runAction(n.name, "demote")
			n.role = "Unpromoted"
			s.runPacemaker()
		},
		"the resource is stopped without a demote": func(s *simulation, n *fakeNode) { restart(s, n, "stop") },
		"the stop is killed": func(s *simulation, n *fakeNode) {
			n.killServer()
			n.role = "Stopped"
			s.runPacemaker()
		},
		"the node reboots": func(s *simulation, n *fakeNode) {
			n.reboot()
			s.runPacemaker()
		},
		"the server recovers without Pacemaker": func(s *simulation, n *fakeNode) {
			s.runPromotedMonitor(n.name)
			n.primary = true
			s.runPromotedMonitor(n.name)
		},
		"the server fails repeatedly": func(s *simulation, n *fakeNode) {
			for range 3 {
				n.primary = true
				s.runPromotedMonitor(n.name)
				s.checkWithdrawal(n)
			}
			n.primary = true
			s.runPromotedMonitor(n.name)
		},
		"cleanup of a healthy server": func(s *simulation, n *fakeNode) {
			n.primary = true
			s.runAction(n.name, "monitor", probe)
		},
		"cleanup, and the server fails again": func(s *simulation, n *fakeNode) {
			n.primary = true
			s.runAction(n.name, "monitor", probe)
			s.checkWithdrawal(n)
			n.primary = true
			s.runPromotedMonitor(n.name)
		},
		"the resource is created again while the server runs": func(s *simulation, n *fakeNode) {
			n.primary = true
			delete(s.attrs[n.name], "master-galera")
			s.runAction(n.name, "monitor", probe)
		},
		"the score is deleted after the recovery": func(s *simulation, n *fakeNode) {
			s.attrs[n.name]["master-galera"] = nodestate.PromotionScore // not deleted yet
			n.primary = true
			s.runPromotedMonitor(n.name)
			delete(s.attrs[n.name], "master-galera")
			s.runPromotedMonitor(n.name)
		},
		"the score is never deleted": func(s *simulation, n *fakeNode) {
			s.attrs[n.name]["master-galera"] = nodestate.PromotionScore
			n.primary = true
			s.runPromotedMonitor(n.name)
			s.now = s.now.Add(withdrawalTimeout)
			s.runPromotedMonitor(n.name)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulation(t)
			s.runPacemaker()
			n := s.node("db2")
			n.primary = false
			if s.runPromotedMonitor("db2"); n.savedState().Phase != phase.Failed || s.attrs["db2"]["master-galera"] != "" {
				t.Fatalf("the score was not deleted:\n%s", s)
			}
			event(s, n)
			if code := s.runPromotedMonitor("db2"); code != ocf.RunningPromoted || s.attrs["db2"]["master-galera"] != nodestate.PromotionScore {
				t.Errorf("monitor: %s; want a healthy server with its score:\n%s", code, s)
			}
			delete(s.attrs["db2"], "master-galera")
			if s.runPromotedMonitor("db2"); s.attrs["db2"]["master-galera"] != "" || n.savedState().Phase == phase.Failed {
				t.Errorf("an operator deleted the score, and the monitor restored it (%q)", n.stateFile)
			}
		})
	}
}

// If the request to delete the score fails, the next monitor repeats it. If it has no effect, a monitor
// repeats it after withdrawalTimeout.
func TestFailedWithdrawalIsRetried(t *testing.T) {
	for name, fail := range map[string]func(*simulation){
		"the request fails": func(s *simulation) {
			s.requestsFail = true
			s.runPromotedMonitor("db2")
			s.requestsFail = false
		},
		"the request has no effect": func(s *simulation) {
			s.runPromotedMonitor("db2")
			s.attrs["db2"]["master-galera"] = nodestate.PromotionScore
			s.requested = nil
			if s.runPromotedMonitor("db2"); len(s.requested) > 0 {
				s.t.Error("the request was repeated too early")
			}
			s.now = s.now.Add(withdrawalTimeout)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulation(t)
			s.runPacemaker()
			s.node("db2").primary = false
			fail(s)
			if s.runPromotedMonitor("db2"); s.attrs["db2"]["master-galera"] != "" {
				t.Errorf("the score is still there:\n%s", s)
			}
		})
	}
}

// If the server is still joining at the end of promote, promote deletes the score itself. The monitor must
// not treat this as a failure.
func TestJoinIsNoFailure(t *testing.T) {
	s, n := startLongJoin(t)
	if code := s.runPromotedMonitor("db3"); code != ocf.Success || n.savedState().Phase == phase.Failed || len(s.requested) > 0 {
		t.Errorf("monitor: %s, %s", code, n.stateFile)
	}
}
