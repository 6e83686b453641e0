package main

import (
	"strings"
	"testing"

	"holdfast/ocf"
)

// Pacemaker keeps one failure per instance, so a crash replaces the message for the operator. A later
// stop must not delete the crash from pcs status and from the failcount.
func TestFailureReplacesDegradedReason(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db1")
	n.freeSpace = 1 << 20
	s.runPromotedMonitor("db1")
	if n.statusMessage == "" {
		t.Fatal("pcs status does not show that the disk is full")
	}
	n.killServer()
	n.result = "signal"
	s.runPromotedMonitor("db1")
	s.runAction("db1", "demote")
	s.runAction("db1", "stop")
	if n.failuresCleared > 0 {
		t.Error("stop cleared the crash from pcs status")
	}
}

// An operator can set an invalid parameter while the server runs. pcs status must show this before the
// next start fails.
func TestInvalidParameterOfRunningServer(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	invalid := "OCF_RESKEY_two_node_mode=perhaps"
	code, reason := s.runAction("db1", "monitor", inPromotedRole, invalid)
	if code != ocf.RunningPromoted || !strings.HasPrefix(reason, `two_node_mode="perhaps"`) {
		t.Errorf("%s %s", code, reason)
	}
	s.node("db1").freeSpace = 1 << 20
	s.runAction("db1", "monitor", inPromotedRole, invalid) // clears the old message
	if code, reason := s.runAction("db1", "monitor", inPromotedRole, invalid); !strings.Contains(reason, "is full") {
		t.Errorf("pcs status does not show the full disk, which is more urgent: %s %s", code, reason)
	}
}

// If the first result of a monitor were OCF_DEGRADED, the monitor would stay pending in the CIB.
func TestPendingMonitorIsNotDegraded(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db1")
	n.freeSpace, n.needsSuccess = 1<<20, true
	if code, reason := s.runAction("db1", "monitor", inPromotedRole); code != ocf.RunningPromoted || reason != "" {
		t.Errorf("the first monitor: %s %s, want no reason", code, reason)
	}
	n.needsSuccess = false
	s.runPromotedMonitor("db1")
	if !strings.Contains(n.statusMessage, "is full") {
		t.Errorf("after the second monitor, pcs status shows %q, want the full disk", n.statusMessage)
	}
}
