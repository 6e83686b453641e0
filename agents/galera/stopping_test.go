package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/bootstrap"
	"holdfast/ocf"
)

// beginLongShutdown returns a running cluster in which the demote and the stop of db3 have returned, while its server needs
// another hour.
func beginLongShutdown(t *testing.T) (*simulation, *fakeNode) {
	t.Helper()
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(5)
	n, begin := s.node("db3"), s.now
	n.shutdownDuration = time.Hour
	if code, reason := s.runAction("db3", "demote"); code != ocf.Success {
		t.Fatalf("demote: %s %s", code, reason)
	}
	s.stopInstance(n)
	if took := s.now.Sub(begin); took > shutdownWait+time.Second || !n.isShuttingDown() {
		t.Fatalf("demote and stop took %v; the shutdown goes on: %v", took, n.isShuttingDown())
	}
	n.shutdownDuration = 0
	return s, n
}

func TestLongShutdownInStandby(t *testing.T) {
	s, n := beginLongShutdown(t)
	if a := s.attrs["db3"]; a["galera-stopping"] != "true" || len(a) != 1 || !n.hasDropIn || !slices.Contains(n.backgroundActions, finishStopAction) {
		t.Errorf("during the shutdown: attributes %v, drop-in %v, in the background %v", a, n.hasDropIn, n.backgroundActions)
	}
	s.attrs["db3"] = map[string]string{} // Pacemaker was restarted
	if code, reason := s.runAction("db3", "monitor", "OCF_RESKEY_CRM_meta_interval=0"); code != ocf.NotRunning || s.attrs["db3"]["galera-stopping"] != "true" {
		t.Errorf("probe: %s %s, attributes %v", code, reason, s.attrs["db3"])
	}
	s.runAction("db3", finishStopAction)
	if len(s.attrs["db3"]) != 0 || n.hasDropIn || !n.hasArbitrator || n.wasKilled {
		t.Errorf("after the shutdown: attributes %v, drop-in %v, arbitrator %v, killed %v", s.attrs["db3"], n.hasDropIn, n.hasArbitrator, n.wasKilled)
	}
}

// The fakes fail the test if anything uses the data during the shutdown.
func TestStartDuringLongShutdown(t *testing.T) {
	s, n := beginLongShutdown(t)
	s.runPacemaker()
	s.now = s.now.Add(time.Minute)
	s.runPacemaker()
	if n.running || s.attrs["db3"]["galera-position"] != "" || !strings.Contains(n.statusMessage, "still shutting down") {
		t.Errorf("pcs status shows %q:\n%s", n.statusMessage, s)
	}
	s.now = s.now.Add(time.Hour) // finishStop may have been killed
	s.runPacemaker()
	s.checkAllPromoted()
	if s.attrs["db3"]["galera-stopping"] != "" {
		t.Errorf("the attribute stays:\n%s", s)
	}
}

func TestElectionWaitsForShutdown(t *testing.T) {
	s, n := beginLongShutdown(t)
	n.banned = true
	s.node("db1").killServer()
	s.node("db2").killServer()
	s.runElection()
	s.now = s.now.Add(time.Minute)
	s.runElection()
	if shown := s.node("db1").statusMessage; len(s.members()) > 0 || !strings.Contains(shown, "last server of db3 has shut down") {
		t.Errorf("pcs status shows %q:\n%s", shown, s)
	}
	s.runAction("db3", finishStopAction)
	s.runElection()
	if len(s.members()) != 2 {
		t.Errorf("after the shutdown:\n%s", s)
	}
}

// Pacemaker reacts to the failure of a peer only after the demote has returned.
func TestDemoteYieldsToFailover(t *testing.T) {
	for name, test := range map[string]struct {
		prepare  func(*fakeNode)
		isKilled bool
	}{
		"a long shutdown": {prepare: func(n *fakeNode) { n.shutdownDuration = time.Hour }},
		"a hung server":   {prepare: func(n *fakeNode) { n.hung, n.ignoresSIGTERM = true, true; n.letTimePass(0) }, isKilled: true},
	} {
		s := newSimulation(t)
		s.runPacemaker()
		n := s.node("db3")
		test.prepare(n)
		begin := s.now
		s.beforeStatus = func() { s.node("db1").online = s.now.Sub(begin) < time.Second }
		code, reason := s.runAction("db3", "demote")
		if took := s.now.Sub(begin); code != ocf.Success || took > time.Second+2*yieldInterval || n.wasKilled != test.isKilled {
			t.Errorf("%s: %s %s after %v, killed %v", name, code, reason, took, n.wasKilled)
		}
	}
}

// Clients can commit on a server that has not left the cluster. The fake fails the test if the stop returns then.
func TestStopWaitsWhileClientsCanCommit(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db3")
	n.ignoresSIGTERM, s.node("db1").failed = true, true
	if code, reason := s.runAction("db3", "stop"); code != ocf.Success || !n.wasKilled {
		t.Errorf("stop: %s %s, killed %v", code, reason, n.wasKilled)
	}
}

// A server that was stopped outside of the primary component may lack the last writes, also if it ends after its demote.
func TestLongShutdownOfNonPrimaryServer(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db3")
	n.primary, n.shutdownDuration, n.unmanaged = false, time.Minute, true
	s.runPromotedMonitor("db3")
	s.runAction("db3", "demote")
	s.now = s.now.Add(time.Minute)
	if s.runAction("db3", "monitor"); s.attrs["db3"]["galera-interrupted"] != "true" {
		t.Errorf("the report does not show the interruption:\n%s", s)
	}
}

// After a bootstrap, each waiting node joins from its monitor when a donor is free. No promotion waits for that.
func TestWaitingNodesJoinInTurn(t *testing.T) {
	s := newSimulation(t)
	s.crashServersAt(historyA, 10)
	s.node("db1").crashServerAt(historyA, 11)
	for _, n := range s.nodes {
		n.joinDuration = 10 * time.Minute
	}
	for range 300 {
		joiners := 0
		for _, n := range s.nodes {
			begin := s.now
			s.runPacemakerStep(n)
			if took := s.now.Sub(begin); n.role == "Promoted" && took > time.Second {
				t.Fatalf("an action of the promoted %s took %v", n.name, took)
			}
			if !n.joinStarted.IsZero() {
				joiners++
			}
		}
		if joiners > len(s.members()) {
			t.Fatalf("%d servers join at once:\n%s", joiners, s)
		}
	}
	s.checkAllPromoted()
}

// The monitor of db2 runs before that of db3, but db2 needs an SST.
func TestNodeWithDataJoinsFirst(t *testing.T) {
	s := newSimulation(t)
	s.crashServersAt(historyA, 10)
	s.node("db1").crashServerAt(historyA, 11)
	empty, behind := s.node("db2"), s.node("db3")
	empty.grastate, empty.innodb = "", bootstrap.NoPosition()
	empty.joinDuration, behind.joinDuration = 5*time.Minute, 5*time.Minute
	for range 300 {
		for _, n := range s.nodes {
			s.runPacemakerStep(n)
		}
		if !empty.joinStarted.IsZero() && len(s.members()) < 2 {
			t.Fatalf("the node that needs an SST has taken the only donor:\n%s", s)
		}
	}
	s.checkAllPromoted()
}

func TestLateViewIsCollected(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.runAction("db3", "stop")
	s.node("db3").online, s.node("db3").role = false, "Stopped"
	s.commit(5)
	for _, n := range s.nodes[:2] {
		n.killServer()
		n.viewDuration = 10 * time.Minute
	}
	s.runElection()
	s.now = s.now.Add(time.Minute)
	s.runElection()
	if shown := s.node("db1").statusMessage; len(s.members()) > 0 || !strings.Contains(shown, "has read the members of the last primary component") {
		t.Errorf("pcs status shows %q:\n%s", shown, s)
	}
	s.now = s.now.Add(11 * time.Minute)
	s.runElection()
	if len(s.members()) != 2 {
		t.Errorf("no cluster after the views were read:\n%s", s)
	}
}

// The rest of an SST must not count as complete after its prepared transactions were rolled back.
func TestRollbackKeepsDenied(t *testing.T) {
	s := newSimulation(t)
	n := s.node("db1")
	n.crashServerAt(historyA, 10)
	n.grastate, n.preparedTransactions = deniedGrastate, true
	if s.runAction("db1", "start"); s.attrs["db1"]["galera-denied"] != "true" {
		t.Errorf("the attributes are %v", s.attrs["db1"])
	}
}

func TestRestartSettingIsNamed(t *testing.T) {
	s := newSimulation(t)
	s.node("db1").restartFile = "/etc/systemd/system/mariadb.service.d/zz.conf"
	if s.runAction("db1", "start"); !strings.Contains(s.output, "zz.conf sets Restart=") {
		t.Errorf("the log is %q", s.output)
	}
}
