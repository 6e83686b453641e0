package main

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// Pacemaker counts each new exit status of the monitor as another failure.
func TestStopCountsAsOneFailure(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	db2 := s.node("db2")
	monitor := func(when string) {
		t.Helper()
		if code, reason := s.runAction("db2", "monitor", "OCF_RESKEY_CRM_meta_role=Promoted"); code != ocf.NotRunning {
			t.Errorf("%s: %s %s, want %s", when, code, reason, ocf.NotRunning)
		}
	}
	db2.stopping, db2.leftWithStatus = true, mariadb.Disconnected
	monitor("while the server leaves the cluster")
	db2.hung = true
	monitor("while the server no longer answers")
	db2.killServer()
	db2.stopping, db2.result = false, "success"
	monitor("after the server has stopped")
}

// A server that hangs may end before Pacemaker recovers it, for instance while Pacemaker waits for a fence
// device. This must count as one failure.
func TestHangAndCrashCountAsOneFailure(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	db2 := s.node("db2")
	db2.hangUntilRestart()
	if code := s.runPromotedMonitor("db2"); code != ocf.ErrGeneric {
		t.Fatalf("while the server hangs: %s", code)
	}
	db2.killServer()
	db2.result = "signal"
	if code := s.runPromotedMonitor("db2"); code != ocf.ErrGeneric {
		t.Errorf("after the end of the server: %s, which counts as another failure", code)
	}
	s.runAction("db2", "demote")
	s.stopInstance(db2)
	s.runPacemaker()
	db2.killServer()
	if code := s.runPromotedMonitor("db2"); code != ocf.NotRunning {
		t.Errorf("after the next crash: %s", code)
	}
}

// An upgrade stops the server without a fault. Its failure must not stay in pcs status.
func TestFailureByUpgradeIsCleared(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	db2 := s.node("db2")
	db2.killServer()
	db2.result, db2.upgrade = "success", true
	code, reason := s.runAction("db2", "monitor", inPromotedRole)
	if code != ocf.NotRunning || !strings.Contains(reason, "dpkg is installing") {
		t.Errorf("monitor: %s %s", code, reason)
	}
	db2.upgrade = false
	s.runAction("db2", "monitor", inPromotedRole) // Pacemaker can be busy with another node
	s.runAction("db2", "demote")
	s.runAction("db2", "stop")
	if db2.failuresCleared != 1 {
		t.Errorf("the agent cleared %d failures, want 1", db2.failuresCleared)
	}
}

// During an upgrade the package scripts stop the server repeatedly, so the agent must not start it.
func TestServerWaitsForItsUpgrade(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	db2 := s.node("db2")
	db2.killServer()
	db2.upgrade = true
	s.runAction("db2", "demote")
	s.runAction("db2", "stop")
	if code, reason := s.runAction("db2", "start"); code != ocf.Success {
		t.Fatalf("start: %s %s", code, reason)
	}
	db2.role = "Unpromoted"
	if s.runAction("db2", "monitor"); db2.running || db2.statusMessage != "" {
		t.Errorf("server runs: %v, pcs status shows %q", db2.running, db2.statusMessage)
	}
	s.now = s.now.Add(time.Minute)
	if s.runAction("db2", "monitor"); !strings.Contains(db2.statusMessage, "dpkg --configure -a") {
		t.Errorf("after a minute pcs status shows %q", db2.statusMessage)
	}
	db2.upgrade = false
	s.runPacemaker()
	if !db2.primary || db2.statusMessage != "" {
		t.Errorf("after the upgrade: member %v, pcs status shows %q", db2.primary, db2.statusMessage)
	}
}

// If all servers are upgraded at once, the election waits until each node has published its position.
func TestElectionWaitsForUpgrades(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	for _, n := range s.nodes {
		n.upgrade = true
		n.stopServerAt(historyA, n.innodb.Seqno, false)
		n.killServer()
	}
	s.runPacemaker()
	s.node("db1").upgrade, s.node("db2").upgrade = false, false
	s.runPacemaker()
	if len(s.members()) > 0 {
		t.Errorf("a server was started before db3 had published its position:\n%s", s)
	}
	s.now = s.now.Add(2 * electionQuietTime)
	s.runPacemaker()
	const want = "waiting for db3 to report a position; to go on without the node, run: pcs node standby db3"
	if shown := s.node("db1").statusMessage; shown != want {
		t.Errorf("pcs status shows %q", shown)
	}
	s.node("db3").upgrade = false
	s.runPacemaker()
	if len(s.members()) != 3 {
		t.Errorf("not all servers are members after the upgrade:\n%s", s)
	}
}

// If an upgrade begins before the promotion, the promotion is postponed.
func TestUpgradePostponesPromotion(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	db2 := s.node("db2")
	db2.killServer()
	db2.upgrade = true
	if code, reason := s.runAction("db2", "promote"); code != ocf.Success {
		t.Fatalf("promote: %s %s", code, reason)
	}
	if db2.running || s.attrs["db2"]["master-galera"] != "" || s.attrs["db2"]["galera-position"] == "" {
		t.Errorf("server runs: %v, attributes %v", db2.running, s.attrs["db2"])
	}
}

// If the chosen node cannot start its server because of an upgrade, it remains the chosen one.
func TestOperatorsChoiceOutlastsUpgrade(t *testing.T) {
	s := newSimulation(t)
	s.crashServersAt(historyA, 10)
	s.node("db3").online = false
	s.runPacemaker()
	s.attrs["db1"]["galera-bootstrap"], s.attrs["db1"]["master-galera"] = "true", nodestate.PromotionScore
	s.node("db1").upgrade = true
	if code, reason := s.runAction("db1", "promote"); code != ocf.Success || s.attrs["db1"]["master-galera"] != "" {
		t.Errorf("promote: %s %s, attributes %v", code, reason, s.attrs["db1"])
	}
	s.node("db1").upgrade = false
	s.runPacemaker()
	if !s.node("db1").primary {
		t.Errorf("after the upgrade, the chosen node does not bootstrap:\n%s", s)
	}
}
