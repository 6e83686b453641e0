package main

import (
	"testing"
	"time"

	"holdfast/internal/rules/nodestate"
	"holdfast/ocf"
)

const inPromotedRole = "OCF_RESKEY_CRM_meta_role=Promoted"

// runPromotedMonitor runs the recurring monitor of the promoted role.
func (s *simulation) runPromotedMonitor(node string) ocf.Code {
	code, _ := s.runAction(node, "monitor", inPromotedRole)
	return code
}

// letTimePass runs a monitor, and then advances the clock.
func (n *fakeNode) letTimePass(d time.Duration) {
	n.s.runPromotedMonitor(n.name)
	n.s.now = n.s.now.Add(d)
}

// hangUntilRestart lets the server hang for the default of restart_after.
func (n *fakeNode) hangUntilRestart() {
	n.hung, n.lastWrite = true, n.s.now.Add(-time.Hour)
	n.letTimePass(5 * time.Minute)
}

// The floating IP must not wait for the recovery of a failed server. Without a promotion score,
// Pacemaker starts it elsewhere at once.
func TestFailedServerLosesScore(t *testing.T) {
	for name, fail := range map[string]func(*fakeNode){
		"killed":      (*fakeNode).killServer,
		"hung":        (*fakeNode).hangUntilRestart,
		"frozen":      func(n *fakeNode) { n.hung, n.frozen = true, true },
		"non-Primary": func(n *fakeNode) { n.primary = false },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulation(t)
			s.runPacemaker()
			fail(s.node("db2"))
			if code := s.runPromotedMonitor("db2"); code == ocf.RunningPromoted || code == ocf.Success {
				t.Fatalf("monitor: %s", code)
			}
			if score := s.attrs["db2"]["master-galera"]; score != "" {
				t.Errorf("the score is still %s", score)
			}
			if len(s.requested) != 1 {
				t.Errorf("the monitor must request the deletion once and not wait for it; otherwise Pacemaker may cancel the monitor: %v", s.requested)
			}
			if s.attrs["db1"]["master-galera"] == "" || s.attrs["db3"]["master-galera"] == "" {
				t.Errorf("another node has lost its score:\n%s", s)
			}
		})
	}
}

func TestRecoveredServerGetsScoreBack(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.node("db2").primary = false
	s.runPromotedMonitor("db2")
	s.node("db2").primary = true
	if code := s.runPromotedMonitor("db2"); code != ocf.RunningPromoted {
		t.Fatalf("monitor: %s", code)
	}
	if s.attrs["db2"]["master-galera"] != nodestate.PromotionScore {
		t.Errorf("no score:\n%s", s)
	}
}

// An operator deletes the score to demote the node, so the monitor must not restore it.
func TestScoreDeletedByOperator(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	delete(s.attrs["db2"], "master-galera")
	s.runPromotedMonitor("db2")
	if score := s.attrs["db2"]["master-galera"]; score != "" {
		t.Errorf("the monitor restored the score %s", score)
	}
}

func TestUnfitIsPublished(t *testing.T) {
	for name, test := range map[string]struct {
		cause, fix func(*fakeNode)
		code       ocf.Code
		state      string
	}{
		"disk full": {func(n *fakeNode) { n.freeSpace = 0 }, func(n *fakeNode) { n.freeSpace = 1 << 30 }, ocf.RunningPromoted,
			"disk full: enlarge the disk of datadir"},
		"disk of the binary logs full": {func(n *fakeNode) { n.binaryLogSpace = 0 }, func(n *fakeNode) { n.binaryLogSpace = 1 << 30 }, ocf.RunningPromoted,
			"disk full: enlarge the disk of log_bin"},
		"no answer": {func(n *fakeNode) { n.hung = true }, func(n *fakeNode) { n.hung = false }, ocf.RunningPromoted, "server does not answer in time"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulation(t)
			s.runPacemaker()
			s.node("db3").lastWrite = time.Time{}
			test.cause(s.node("db3"))
			if code := s.runPromotedMonitor("db3"); code != test.code {
				t.Fatalf("monitor: %s", code)
			}
			if s.attrs["db3"]["galera-unfit"] != "true" || s.attrs["db3"]["galera-state"] != test.state {
				t.Errorf("the attributes do not show the problem:\n%s", s)
			}
			test.fix(s.node("db3"))
			s.runPromotedMonitor("db3")
			if s.attrs["db3"]["galera-unfit"] != "" || s.attrs["db3"]["galera-state"] != "" {
				t.Errorf("the attributes still show the problem:\n%s", s)
			}
		})
	}
}
