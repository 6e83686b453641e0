package main

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// pauseCluster returns a running cluster whose writes wait for the full queue of db3.
func pauseCluster(t *testing.T) (*simulation, *fakeNode) {
	t.Helper()
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db3")
	n.status = synced("100")
	n.status.Queued, n.status.RequestsPause, n.status.IsPaused, n.pausedSince = 500, true, true, s.now
	return s, n
}

// Whenever the agent is killed, a later monitor gives the server its flow control back.
func TestSlowNodeIsReleased(t *testing.T) {
	for call := range 80 {
		s, n := pauseCluster(t)
		s.callsUntilKill = call
		s.runPromotedMonitor("db3")
		s.callsUntilKill = 0
		if code := s.runPromotedMonitor("db3"); code != ocf.RunningPromoted || !n.isReleased || s.attrs["db3"]["galera-unfit"] != "true" {
			t.Fatalf("killed at call %d: %s, released %v:\n%s", call, code, n.isReleased, s)
		}
		n.status = synced("600")
		s.callsUntilKill = call
		s.runPromotedMonitor("db3")
		s.callsUntilKill = 0
		if s.runPromotedMonitor("db3"); n.isReleased || s.attrs["db3"]["galera-unfit"] != "" {
			t.Fatalf("killed at call %d: after it has caught up, released %v:\n%s", call, n.isReleased, s)
		}
	}
}

func TestSlowNodeIsBoundWithoutMajority(t *testing.T) {
	s, n := pauseCluster(t)
	for range 2 {
		s.runPromotedMonitor("db3")
	}
	if s.runPromotedMonitor("db3"); !n.isReleased {
		t.Fatalf("db3 is not released beside two fit peers:\n%s", s)
	}
	s.runAction("db2", "stop")
	if code := s.runPromotedMonitor("db3"); code != ocf.RunningPromoted || n.isReleased {
		t.Errorf("after the stop of db2: %s, released %v", code, n.isReleased)
	}
}

func TestSlowNodeIsNotReleased(t *testing.T) {
	for name, prepare := range map[string]func(*simulation){
		"the parameter is off":       func(s *simulation) { s.node("db3").env["OCF_RESKEY_release_slow_node"] = "false" },
		"a peer has an arbitrator":   func(s *simulation) { s.runAction("db2", "stop") },
		"an older agent is unfit":    func(s *simulation) { s.attrs["db2"]["galera-unfit"] = "true" },
		"a peer lags behind as well": func(s *simulation) { s.attrs["db2"]["galera-fitness"] = "usable lagging 2027-01-04T12:00:00.000Z" },
	} {
		s, n := pauseCluster(t)
		prepare(s)
		n.letTimePass(time.Hour)
		if code := s.runPromotedMonitor("db3"); code != ocf.RunningPromoted || n.isReleased {
			t.Errorf("%s: %s, released %v", name, code, n.isReleased)
		}
	}
}

// In order, the server could leave only after its backlog.
func TestSlowNodeIsTakenOut(t *testing.T) {
	for name, prepare := range map[string]func(*fakeNode){
		"the release has no effect": func(n *fakeNode) { n.ignoresRelease = true },
		"the backlog is too large":  func(n *fakeNode) { n.cacheOverflow = 2 << 30 },
	} {
		s, n := pauseCluster(t)
		prepare(n)
		n.shutdownDuration = time.Hour
		n.letTimePass(31 * time.Second)
		if code, reason := s.runAction("db3", "monitor", inPromotedRole); code != ocf.ErrGeneric || !strings.Contains(reason, "holds up the other nodes") {
			t.Errorf("%s: %s %s", name, code, reason)
		}
		if s.runAction("db3", "demote"); !n.wasKilled {
			t.Errorf("%s: demote did not kill the server", name)
		}
	}
}

// synced returns the status of a synced member that has committed this transaction.
func synced(committed string) mariadb.Status {
	return mariadb.Status{ClusterStatus: mariadb.Primary, State: mariadb.StateSynced, Comment: "Synced", Committed: committed, History: historyA}
}
