package main

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/nodestate"
	"holdfast/ocf"
)

// An administrator starts a server while the nodes wait. The server accepts writes, so its node
// must delete its report. Otherwise another node could be elected.
func TestNoElectionWhileManuallyStartedServerRuns(t *testing.T) {
	s := newSimulation(t)
	s.crashServersAt(historyA, 10)
	s.node("db3").online = false
	s.runPacemaker()
	byHand := s.node("db1")
	(&fakeServer{s, byHand}).becomeMember() // galera_new_cluster
	s.node("db3").online = true
	s.runPacemaker()
	if s.bootstraps != 0 {
		t.Errorf("a second cluster was bootstrapped:\n%s", s)
	}
	s.checkAllPromoted()
}

// A node whose server cannot start must not delay the others if they do not need its data.
func TestElectionWithoutNodeThatCannotStart(t *testing.T) {
	s := newSimulation(t)
	s.node("db1").stopServerAt(historyA, 20, false)
	s.node("db2").stopServerAt(historyA, 21, true) // the last to leave
	n := s.node("db3")
	n.stopServerAt(historyA, 10, false)
	n.readOnly = map[string]bool{"/run/mysqld": true}
	s.runPacemaker()
	if len(s.members()) != 2 || n.role != "Unpromoted" || !strings.Contains(n.statusMessage, "cannot write in /run/mysqld") {
		t.Fatalf("db1 and db2 do not continue, or pcs status does not show why db3 waits (%q):\n%s", n.statusMessage, s)
	}
	n.readOnly = nil
	s.runPacemaker()
	s.checkAllPromoted()
}

// An operator chooses db1 after the election of db3, and Pacemaker promotes both nodes at once. Only the
// chosen node may bootstrap.
func TestOperatorsChoiceDuringElection(t *testing.T) {
	s := newSimulation(t)
	s.startAfterCrash()
	if s.attrs["db3"]["galera-bootstrap"] != historyA+":12" {
		t.Fatalf("db3 was not elected:\n%s", s)
	}
	s.attrs["db1"]["galera-bootstrap"], s.attrs["db1"]["master-galera"] = "true", nodestate.PromotionScore
	code, reason := s.runAction("db3", "promote")
	if code != ocf.Success || s.node("db3").running {
		t.Errorf("promote on db3: %v %s; want it not to bootstrap:\n%s", code, reason, s)
	}
	if code, reason := s.runAction("db1", "promote"); code != ocf.Success || !s.node("db1").running {
		t.Errorf("promote on db1: %v %s; want it to bootstrap:\n%s", code, reason, s)
	}
}

// On a slow winner, the monitors of the peers run between all steps of the promotion.
func TestPeersDoNotUndoBootstrapOfSlowWinner(t *testing.T) {
	s := newSimulation(t)
	s.startAfterCrash()
	s.duringUpdate = func() { s.runAction("db1", "monitor") }
	if code, reason := s.runAction("db3", "promote"); code != ocf.Success || !s.node("db3").running {
		t.Errorf("promote on db3: %v %s; want it to bootstrap:\n%s", code, reason, s)
	}
}

// After a temporary error the view is read again. Otherwise the election would wait for nodes that
// may never return.
func TestViewIsReadAgainAfterError(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	lost := s.node("db3")
	lost.killServer()
	lost.online, lost.role = false, "Stopped"
	s.formView()
	s.commit(5)
	for _, n := range s.nodes[:2] {
		n.killServer()
		n.viewUnreadable = true
	}
	s.runPacemaker()
	if s.bootstraps != 1 {
		t.Fatalf("bootstrapped without a view:\n%s", s)
	}
	for _, n := range s.nodes {
		n.viewUnreadable = false
	}
	s.now = s.now.Add(unreadableRetryInterval)
	s.runElection()
	s.checkAllPromoted()
}

// The first reading of the data fails, as after a kill of the run. The election does not wait for a minute.
func TestElectionReadsAgainSoon(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(5)
	for _, n := range s.nodes {
		n.killServer()
	}
	n := s.node("db1")
	n.recoverAs = "0 [ERROR] InnoDB: Unable to lock ./ibdata1\n"
	for _, action := range []string{"stop", "start"} {
		s.runAction("db1", action)
	}
	if got := s.attrs["db1"]["galera-position"]; got != "unreadable" {
		t.Fatalf("the position is %q after a failed reading", got)
	}
	n.recoverAs, s.now = "", s.now.Add(3*time.Second)
	if s.runAction("db1", "monitor"); s.attrs["db1"]["galera-position"] == "unreadable" {
		t.Error("the next monitor has not read the data again")
	}
}

// If Pacemaker may not start the resource on a node, the node never reports. If the others need its
// data, they wait, and pcs status shows the remedy.
func TestElectionWaitsForNodeWithoutInstance(t *testing.T) {
	s := newSimulation(t)
	s.crashServersAt(historyA, 10)
	s.node("db3").banned = true
	s.runPacemaker()
	s.now = s.now.Add(2 * electionQuietTime)
	s.runPacemaker()
	const want = "start galera on db3, which may have the last writes; if lost: crm_attribute -l reboot -N db1 -n galera-ignore -v db3"
	if shown := s.node("db1").statusMessage; shown != want {
		t.Errorf("pcs status shows %q", shown)
	}
}

// Pacemaker has stopped the resource on db3, as after a ban or with a lower clone-max. The other nodes
// have continued without db3, so they do not wait for its data.
func TestElectionWithoutStoppedInstance(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db3")
	s.stopInstance(n)
	n.banned = true
	s.commit(5)
	for _, peer := range s.nodes[:2] {
		peer.killServer()
	}
	n.unprobed = true // Pacemaker was restarted there: a server may run
	s.runPacemaker()
	if len(s.members()) > 0 {
		t.Fatalf("bootstrapped before the probe of db3 had ended:\n%s", s)
	}
	n.unprobed = false
	s.runElection()
	if len(s.members()) != 2 {
		t.Errorf("db1 and db2 wait for db3:\n%s", s)
	}
}

// A node that read an old status can publish the result of an election after its end. The next start
// deletes this result, but not the choice of an operator.
func TestLateElectionResultIsDeleted(t *testing.T) {
	for value, left := range map[string]string{historyA + ":10": "", nodestate.Chosen: nodestate.Chosen} {
		s, _ := twoOfThree(t)
		s.attrs["db1"]["galera-bootstrap"] = value
		if code, reason := s.runAction("db3", "start"); code != ocf.Success {
			t.Fatalf("start: %v %s", code, reason)
		}
		if got := s.attrs["db1"]["galera-bootstrap"]; got != left {
			t.Errorf("db1, which is promoted, has galera-bootstrap=%q, want %q", got, left)
		}
	}
}

// startAfterCrash crashes the servers at rising positions, and starts the resource on all nodes. So the last node is elected.
func (s *simulation) startAfterCrash() {
	for i, n := range s.nodes {
		n.crashServerAt(historyA, int64(10+i))
		s.runAction(n.name, "start")
		n.role = "Unpromoted"
	}
}
