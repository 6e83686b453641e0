package main

import (
	"testing"
	"time"

	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/wsrep"
	"holdfast/ocf"
)

// checkAllPromoted fails the test unless all online nodes are promoted members of one cluster.
func (s *simulation) checkAllPromoted() {
	s.t.Helper()
	for _, n := range s.nodes {
		if n.online && (n.role != "Promoted" || !n.running || !n.primary) {
			s.t.Fatalf("%s is not promoted:\n%s", n.name, s)
		}
		if n.online && n.innodb != s.members()[0].innodb {
			s.t.Fatalf("%s has other data than the first member:\n%s", n.name, s)
		}
		for name := range s.attrs[n.name] {
			if n.online && name != "master-galera" {
				s.t.Errorf("%s is promoted and still has the attribute %s", n.name, name)
			}
		}
	}
}

// stopAll stops the resource on all nodes, one after another.
func (s *simulation) stopAll() {
	s.t.Helper()
	for _, n := range s.nodes {
		for _, action := range []string{"demote", "stop"} {
			if code, reason := s.runAction(n.name, action); code != ocf.Success {
				s.t.Fatalf("%s on %s: %s %s", action, n.name, code, reason)
			}
		}
		n.role = "Stopped"
		if len(s.attrs[n.name]) > 0 {
			s.t.Errorf("%s is stopped, but still has the attributes %v", n.name, s.attrs[n.name])
		}
	}
}

func TestFirstStart(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.checkAllPromoted()
	if s.bootstraps != 1 {
		t.Errorf("bootstrapped %d times", s.bootstraps)
	}
}

// If one node has databases from before the cluster, it bootstraps. If two nodes have some, an
// operator must choose one, and the agent keeps the databases of the other.
func TestFirstStartWithDatabases(t *testing.T) {
	s := newSimulation(t)
	s.node("db1").databases = true
	s.node("db1").writeGrastate(wsrep.Grastate{Version: "2.1", Position: bootstrap.NoPosition()}) // from a start without a cluster
	s.runPacemaker()
	s.checkAllPromoted()

	s = newSimulation(t)
	s.node("db1").databases, s.node("db2").databases = true, true
	s.runPacemaker()
	if s.bootstraps != 0 {
		t.Fatalf("bootstrapped without a choice of the operator:\n%s", s)
	}
	s.attrs["db1"]["galera-bootstrap"] = "true"
	s.runPacemaker()
	s.checkAllPromoted()
}

func TestCrashedNodeJoinsAgain(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(10)
	s.node("db2").killServer()
	s.commit(5)
	s.runPacemaker()
	s.checkAllPromoted()
	if s.bootstraps != 1 {
		t.Errorf("bootstrapped %d times; the crashed node must join", s.bootstraps)
	}
}

func TestStopAndStartOfAllNodes(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(10)
	s.stopAll() // db1, db2, db3: db3 leaves last
	if code, reason := s.runAction("db1", "start"); code != ocf.Success {
		t.Fatalf("start: %s %s", code, reason)
	}
	s.runPacemaker()
	s.checkAllPromoted()
	if s.bootstraps != 2 {
		t.Errorf("bootstrapped %d times, want 2: at the first start and at the restart", s.bootstraps)
	}
}

func TestAllKilledWithDifferentPositions(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(10)
	for _, n := range s.nodes {
		n.killServer()
	}
	s.node("db2").innodb.Seqno += 3 // the cluster must continue with these transactions
	s.lastAcknowledged = s.node("db2").innodb.Seqno
	s.runPacemaker()
	s.checkAllPromoted()
}

func TestLastNodeToLeaveBootstraps(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(10)
	s.stopAll()
	s.node("db1").online, s.node("db2").online = false, false
	s.runPacemaker()
	s.checkAllPromoted()
	s.node("db1").online, s.node("db2").online = true, true
	s.runPacemaker()
	s.checkAllPromoted()
}

func TestElectionWaitsForOfflineNode(t *testing.T) {
	s := newSimulation(t)
	s.node("db1").crashServerAt(historyA, 10)
	s.node("db2").crashServerAt(historyA, 12)
	s.node("db3").crashServerAt(historyA, 15)
	s.lastAcknowledged = 15
	s.node("db3").online = false
	s.runPacemaker()
	if s.bootstraps != 0 {
		t.Fatal("bootstrapped without db3, which has the last transactions")
	}
	s.node("db3").online = true
	s.runPacemaker()
	s.checkAllPromoted()
}

func TestOperatorChoosesNode(t *testing.T) {
	s := newSimulation(t)
	s.node("db1").crashServerAt(historyA, 10)
	s.node("db2").crashServerAt(historyA, 12)
	s.node("db3").online = false
	s.runPacemaker()
	if s.bootstraps != 0 {
		t.Fatal("bootstrapped without db3")
	}
	s.attrs["db1"]["galera-bootstrap"] = "true"
	s.attrs["db1"]["master-galera"] = "100"
	s.runPacemaker()
	if n := s.node("db1"); n.role != "Promoted" || s.bootstraps != 1 {
		t.Errorf("the chosen node does not bootstrap:\n%s", s)
	}
}

func TestDataOfAnotherClusterAreKept(t *testing.T) {
	s := newSimulation(t)
	s.node("db1").stopServerAt(historyA, 10, false)
	s.node("db2").stopServerAt(historyA, 10, true)
	s.node("db3").stopServerAt("bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb", 900, true)
	s.runPacemaker()
	if s.bootstraps != 1 || len(s.members()) != 2 || s.node("db3").innodb.Seqno != 900 {
		t.Errorf("db1 and db2 do not continue, or the data of db3 were replaced:\n%s", s)
	}
}

// If the other servers end while a node is joining, the agent must stop the joining server and publish its
// position for an election. Galera itself would wait for the other servers forever.
func TestClusterStopsDuringJoin(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(10)
	s.node("db3").killServer()
	s.runAction("db3", "demote")
	s.runAction("db3", "stop")
	raiseCloneMax(s.node("db3")) // so that it joins in promote
	s.runAction("db3", "start")
	s.node("db3").role = "Unpromoted"
	s.node("db1").killServer()
	s.node("db2").killServer()
	s.node("db1").failed, s.node("db2").failed = true, true
	if code, _ := s.runAction("db3", "promote"); code != ocf.Success {
		t.Fatalf("promote: %s", code)
	}
	n := s.node("db3")
	if n.running || s.attrs["db3"]["galera-position"] == "" || s.attrs["db3"]["master-galera"] != "" {
		t.Fatalf("db3 does not wait for an election:\n%s", s)
	}
	if record := s.permanent["db3"]["galera-history"]; record != historyA {
		t.Errorf("db3 has never joined, but its record is %q", record)
	}
	n.role = "Promoted"
	s.runPacemaker()
	s.checkAllPromoted()
}

// Between the election of db3 and its promotion, db1 publishes a later position. So db3 must not bootstrap.
func TestPromoteDecidesAgain(t *testing.T) {
	s := newSimulation(t)
	s.startAfterCrash()
	if s.attrs["db3"]["galera-bootstrap"] != historyA+":12" {
		t.Fatalf("db3 was not elected:\n%s", s)
	}
	s.attrs["db1"]["galera-position"] = historyA + ":20"
	code, _ := s.runAction("db3", "promote")
	if code != ocf.Success || s.node("db3").running || s.attrs["db3"]["master-galera"] != "" {
		t.Errorf("promote: %s; want it not to bootstrap:\n%s", code, s)
	}
}

// The test starts the cluster again and again. Each time it kills the agent at a later call to another
// system. No write may be lost, no second cluster may be created, and the cluster must recover.
func TestKilledAtEveryPoint(t *testing.T) {
	t.Parallel()
	scenarios := map[string]func(s *simulation){
		"first start": func(*simulation) {},
		"after a crash": func(s *simulation) {
			for i, n := range s.nodes {
				n.crashServerAt(historyA, int64(10+i))
			}
			s.lastAcknowledged = 12
		},
		"after an orderly stop": func(s *simulation) {
			s.node("db1").stopServerAt(historyA, 15, false)
			s.node("db2").stopServerAt(historyA, 17, true)
			s.node("db3").stopServerAt(historyA, 16, false)
			s.lastAcknowledged = 17
		},
	}
	scenarios["after an orderly stop, the last node without grastate.dat"] = func(s *simulation) {
		scenarios["after an orderly stop"](s)
		s.node("db2").grastate = ""
	}
	scenarios["after a crash, all nodes without grastate.dat"] = func(s *simulation) {
		scenarios["after a crash"](s)
		for _, n := range s.nodes {
			n.grastate = ""
		}
	}
	scenarios["after a crash, with prepared transactions"] = func(s *simulation) {
		scenarios["after a crash"](s)
		s.node("db3").preparedTransactions = true
	}
	scenarios["after an orderly stop, with a long state transfer"] = func(s *simulation) {
		scenarios["after an orderly stop"](s)
		s.node("db3").joinDuration = 5 * time.Minute
	}
	for name, prepare := range scenarios {
		t.Run(name, func(t *testing.T) {
			for call := 1; ; call++ {
				s := newSimulation(t)
				prepare(s)
				s.callsUntilKill = call
				s.runPacemaker()
				if s.callsUntilKill > 0 { // the cluster has started without the kill
					if call < 50 {
						t.Fatalf("the start took fewer than %d calls", call)
					}
					return
				}
				s.cleanup()
				s.runPacemaker()
				s.checkAllPromoted()
				s.commit(1)
				if t.Failed() {
					t.Fatalf("killed at call %d", call)
				}
			}
		})
	}
}

// cleanup runs stop on each node where the resource is stopped, also after a failed start. The next
// runPacemaker starts the resource there, as after pcs resource cleanup.
func (s *simulation) cleanup() {
	for _, n := range s.nodes {
		if n.role == "Stopped" {
			s.runAction(n.name, "stop")
		}
	}
}
