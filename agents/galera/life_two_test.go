package main

import (
	"maps"
	"strings"
	"testing"
	"time"

	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

// newTwoNodes returns a cluster of two nodes with two_node_mode.
func newTwoNodes(t *testing.T) *simulation {
	t.Helper()
	s := newSimulation(t)
	s.nodes = s.nodes[:2]
	delete(s.permanent, "db3")
	for _, n := range s.nodes {
		n.env["OCF_RESKEY_wsrep_cluster_address"] = "gcomm://db1,db2"
		n.env["OCF_RESKEY_two_node_mode"] = "true"
		n.env["OCF_RESKEY_CRM_meta_promoted_max"] = "2"
	}
	return s
}

// An arbitrator on a third machine gives db2 the majority, so db2 continues without db1. If db2 is
// then lost, db1 must not bootstrap without it.
func TestTwoNodesWithArbitrator(t *testing.T) {
	s := newTwoNodes(t)
	s.hasArbitrator = true
	s.runPacemaker()
	s.commit(5)
	db1, db2 := s.nodes[0], s.nodes[1]
	db1.recoveryDuration = time.Minute
	s.crashNodes([]*fakeNode{db1}, false)
	s.runPacemakerStep(db1)
	s.commit(5)
	s.crashNodes([]*fakeNode{db2}, true)
	for range 3 {
		s.now = s.now.Add(longestWait)
		s.runPacemaker() // fails the test if db1 bootstraps
	}
	if shown := db1.statusMessage; !strings.Contains(shown, "waiting for db2") {
		t.Errorf("pcs status shows %q", shown)
	}
	db2.online = true
	s.runPacemaker()
	s.checkAllPromoted()
}

// On db2 datadir is missing, so its server cannot start. db1 continues alone.
func TestTwoNodesWithMissingDatadir(t *testing.T) {
	s := newTwoNodes(t)
	s.runPacemaker()
	s.commit(5)
	db1, db2 := s.nodes[0], s.nodes[1]
	db2.missing = map[string]bool{"/var/lib/mysql": true}
	for _, lost := range []*fakeNode{db2, db1} {
		s.crashNodes([]*fakeNode{lost}, false)
		s.runElection()
		if len(s.members()) != 1 {
			t.Fatalf("after the crash of %s, db1 does not continue alone:\n%s", lost.name, s)
		}
	}
	db2.missing = nil
	s.runPacemaker()
	s.checkAllPromoted()
}

// The resource is banned from db2, so db1 continues alone. When the server of db1 crashes, db1 does not need
// db2.
func TestTwoNodesWithBannedResource(t *testing.T) {
	s := newTwoNodes(t)
	s.runPacemaker()
	db1, db2 := s.nodes[0], s.nodes[1]
	s.stopInstance(db2)
	db2.banned = true
	s.commit(5)
	s.crashNodes([]*fakeNode{db1}, false)
	s.runElection()
	if !db1.primary {
		t.Errorf("db1 waits for db2:\n%s", s)
	}
}

// db1 loses power, db2 continues alone, and only the CIB of db2 has the record of that. Then db2 loses power too,
// and db1 returns with its old CIB. It must wait for db2.
func TestTwoNodesLosePowerOneAfterTheOther(t *testing.T) {
	s := newTwoNodes(t)
	s.runPacemaker()
	s.commit(5)
	db1, db2 := s.nodes[0], s.nodes[1]
	oldCIB := pacemaker.Attributes{"db1": maps.Clone(s.permanent["db1"]), "db2": maps.Clone(s.permanent["db2"])}
	s.crashNodes([]*fakeNode{db1}, true)
	s.runElection()
	s.commit(5)
	s.crashNodes([]*fakeNode{db2}, true)
	newCIB := s.permanent
	s.permanent, db1.online = oldCIB, true
	s.runElection() // fails the test if db1 bootstraps
	s.permanent, db2.online = newCIB, true
	s.runElection()
	s.checkAllPromoted()
}

// Fencing is disabled, and the nodes lose the connection. Both have quorum, but only one may continue: the one on
// which an operator confirms that the other one is off.
func TestTwoNodesWithoutFencing(t *testing.T) {
	s := newTwoNodes(t)
	s.runPacemaker()
	s.commit(5)
	db1, db2 := s.nodes[0], s.nodes[1]
	s.crashNodes([]*fakeNode{db2}, true)
	db2.lost = true
	s.runElection()
	s.now = s.now.Add(2 * electionQuietTime)
	s.runPacemaker()
	if len(s.members()) > 0 || !strings.Contains(db1.statusMessage, "waiting for db2, which may have the last writes") {
		t.Fatalf("pcs status shows %q:\n%s", db1.statusMessage, s)
	}
	db2.lost = false
	s.runElection()
	s.checkAllPromoted()
}

// Both nodes lose power and return. db2 loses power again before the election. db1 continues alone, because its
// CIB would show if db2 had continued without it.
func TestTwoNodesLosePowerTogether(t *testing.T) {
	s := newTwoNodes(t)
	s.runPacemaker()
	s.commit(5)
	db1, db2 := s.nodes[0], s.nodes[1]
	s.crashNodes(s.nodes, true)
	db1.online, db2.online, db2.recoveryDuration = true, true, time.Minute
	s.runElection()
	if len(s.members()) > 0 {
		t.Fatalf("db1 does not wait for the report of db2:\n%s", s)
	}
	s.crashNodes([]*fakeNode{db2}, true)
	s.runElection()
	if !db1.primary {
		t.Errorf("db1 waits for db2:\n%s", s)
	}
}

// db2 loses power while clients use all connections of db1. So db1 leaves the primary component, and Pacemaker
// stops its server. db1 continues alone.
func TestTwoNodesWithoutFreeConnection(t *testing.T) {
	s := newTwoNodes(t)
	s.runPacemaker()
	s.commit(5)
	db1, db2 := s.nodes[0], s.nodes[1]
	s.crashNodes([]*fakeNode{db2}, true)
	db1.refusedConnections = 1 << 30
	if code, reason := s.runAction("db1", "demote"); code != ocf.Success || db1.running {
		t.Fatalf("demote: %v %s, server running: %v", code, reason, db1.running)
	}
	db1.role, db1.refusedConnections = "Unpromoted", 0
	s.runElection()
	s.checkAllPromoted()
}

// checkWaitsFor acknowledges writes and then cuts the power of the node lost. It fails the test if the
// other node bootstraps without it.
func (s *simulation) checkWaitsFor(lost *fakeNode) {
	s.t.Helper()
	s.commit(5)
	s.crashNodes([]*fakeNode{lost}, true)
	for _, n := range s.nodes {
		n.online = n != lost
	}
	s.runElection() // fails the test if the other node bootstraps
	lost.online = true
	s.runPacemaker()
	s.checkAllPromoted()
}

// db2 is off, and an operator starts the server of db1 by hand. Then db1 is lost. The last view of db2
// has both nodes as members, but db2 must not bootstrap without the writes of db1.
func TestTwoNodesAfterManualStart(t *testing.T) {
	for _, probed := range []bool{true, false} {
		s := newTwoNodes(t)
		s.runPacemaker()
		s.commit(5)
		db1 := s.nodes[0]
		s.crashNodes(s.nodes, true)
		db1.online = true
		s.setMaintenance(true)
		db1.startServerByHand()
		if probed {
			s.refresh()
		}
		s.setMaintenance(false)
		s.runPacemaker()
		s.checkWaitsFor(db1)
	}
}

// db1 is set to standby. Its server does not stop in time and is killed, but only after it has left the
// cluster. So db2 keeps the majority and continues, and is then lost. db1 must not bootstrap without the
// writes of db2, although its data look like those of a crashed member.
func TestTwoNodesKilledAfterLeave(t *testing.T) {
	s := newTwoNodes(t)
	s.runPacemaker()
	db1, db2 := s.nodes[0], s.nodes[1]
	db1.killedAfterLeave, db1.banned = true, true
	s.runAction("db1", "demote")
	s.stopInstance(db1)
	s.runPacemaker()
	db1.killedAfterLeave, db1.banned = false, false
	s.checkWaitsFor(db2)
}

// db2 is off, and an operator restarts the server of db1 with galera_new_cluster, as the manual page
// describes. Then db1 is lost. The saved state of db1 is still that of the server before the restart.
func TestTwoNodesAfterManualRestart(t *testing.T) {
	s := newTwoNodes(t)
	s.runPacemaker()
	db1, db2 := s.nodes[0], s.nodes[1]
	s.setMaintenance(true)
	s.crashNodes([]*fakeNode{db2}, true)
	db1.stopServerByHand()
	db1.startServerByHand()
	s.refresh()
	s.setMaintenance(false)
	s.runPacemaker()
	s.checkWaitsFor(db1)
}

// This is TestKilledAtEveryPoint in two_node_mode, where each bootstrap bypasses the other node.
// After the kill, the test four times ends both servers and lets one node continue alone. The other
// node must not bootstrap without that node's writes.
func TestTwoNodesKilledAtEveryPoint(t *testing.T) {
	t.Parallel()
	for call := 1; ; call++ {
		s := newTwoNodes(t)
		for i, n := range s.nodes {
			n.crashServerAt(historyA, int64(10+i))
		}
		s.lastAcknowledged = 11
		s.callsUntilKill = call
		s.runPacemaker()
		wasKilled := s.callsUntilKill == 0
		s.callsUntilKill = 0
		for i := range 4 {
			s.cleanup()
			s.runPacemaker()
			s.checkAllPromoted()
			s.commit(5)
			survivor, lost := s.nodes[i%2], s.nodes[1-i%2]
			lost.killServer()
			lost.online, lost.role = false, "Stopped"
			survivor.killServer()
			s.runPacemaker()
			if !survivor.primary {
				t.Errorf("%s does not continue alone:\n%s", survivor.name, s)
			} else {
				s.commit(5)
			}
			survivor.killServer()
			survivor.online, survivor.role, lost.online = false, "Stopped", true
			s.runPacemaker() // fails the test if the other node loses the last 5 writes
			survivor.online = true
			if t.Failed() {
				t.Fatalf("killed at call %d: failover %d failed", call, i+1)
			}
		}
		if !wasKilled {
			return
		}
	}
}
