package main

import (
	"slices"
	"testing"

	"holdfast/ocf"
)

// newClusterWithManualServer returns a cluster in which db1 and db2 have rebooted. The resource is banned
// from db3, but an operator has started a server there.
func newClusterWithManualServer(t *testing.T) *simulation {
	t.Helper()
	s := newSimulation(t)
	s.runPacemaker()
	banned := s.node("db3")
	s.stopInstance(banned)
	banned.banned = true
	s.commit(5)
	for _, n := range s.nodes[:2] {
		n.reboot()
	}
	s.lastAcknowledged = banned.innodb.Seqno // the operator continues with the data of db3
	banned.startServerByHand()
	return s
}

const manualServerMessage = "a server that Pacemaker did not start runs on db3; on db3 run: systemctl stop mariadb"

// While the server of db3 runs, a bootstrap would create a second cluster.
func TestNoBootstrapBesideManualServer(t *testing.T) {
	for _, chosen := range []bool{false, true} {
		s := newClusterWithManualServer(t)
		s.runPacemaker()
		if chosen {
			s.attrs["db1"]["galera-bootstrap"] = "true"
		}
		s.now = s.now.Add(2 * electionQuietTime)
		s.runElection()
		if s.bootstraps != 1 {
			t.Fatalf("chosen by an operator: %v: bootstrapped while the server of db3 runs:\n%s", chosen, s)
		}
		shown := []string{s.node("db1").statusMessage, s.node("db2").statusMessage}
		if !slices.Contains(shown, manualServerMessage) {
			t.Errorf("chosen by an operator: %v: pcs status shows %q", chosen, shown)
		}
		s.node("db3").killServer()
		s.runPacemaker()
		s.runPacemaker()
		if len(s.members()) != 2 {
			t.Errorf("chosen by an operator: %v: the server of db3 has stopped, but db1 and db2 still wait:\n%s", chosen, s)
		}
	}
}

// The other nodes wait for db3, so pcs status would ask to start the resource there. But then they
// would join its server with an IST, and keep writes that db3 lacks.
func TestWaitForNodeWithManualServer(t *testing.T) {
	for name, waitForDB3 := range map[string]func(*simulation){
		"an operator has chosen db3": func(s *simulation) { s.attrs["db3"]["galera-bootstrap"] = "true" },
		"the views do not count after a probe": func(s *simulation) {
			for _, n := range s.nodes {
				s.permanent[n.name]["galera-history"] = historyA + ":joining"
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newClusterWithManualServer(t)
			waitForDB3(s)
			s.runPacemaker()
			s.now = s.now.Add(2 * electionQuietTime)
			s.runElection()
			for _, n := range s.nodes[:2] {
				if n.statusMessage != manualServerMessage {
					t.Errorf("pcs status shows %q for %s", n.statusMessage, n.name)
				}
			}
		})
	}
}

// An operator starts the server of db3 between the election and the promotion.
func TestPromoteFindsManualServer(t *testing.T) {
	s := newClusterWithManualServer(t)
	s.node("db3").killServer()
	for range 3 {
		for _, n := range s.nodes[:2] {
			if n.role == "Stopped" {
				s.runAction(n.name, "start")
				n.role = "Unpromoted"
			}
			s.runAction(n.name, "monitor")
		}
	}
	winner := s.nodes[0]
	if s.attrs["db2"]["master-galera"] != "" {
		winner = s.nodes[1]
	}
	if s.attrs[winner.name]["master-galera"] == "" {
		t.Fatalf("no node was elected:\n%s", s)
	}
	s.node("db3").startServerByHand()
	code, reason := s.runAction(winner.name, "promote")
	if code != ocf.Success || winner.running || s.attrs[winner.name]["master-galera"] != "" {
		t.Errorf("promote: %v %s; want it not to bootstrap:\n%s", code, reason, s)
	}
}

// All nodes wait, and an operator starts the server of db1. From the second query on, it does not answer in
// time, or clients use all its connections. The agent must not stop the only server.
func TestManualServerUnderLoad(t *testing.T) {
	for name, fail := range map[string]func(*fakeNode){
		"no answer in time":  func(n *fakeNode) { n.timeouts = 1 },
		"no free connection": func(n *fakeNode) { n.refusedConnections = 1 << 30 },
	} {
		t.Run(name, func(t *testing.T) {
			s := newWaitingCluster(t)
			n := s.node("db1")
			n.startServerByHand()
			s.beforeStatus = func() { fail(n) } // the first query comes before the first call of crm_mon
			for _, action := range []string{"monitor", "monitor", "promote"} {
				if code, reason := s.runAction("db1", action); code != ocf.Success || !n.running {
					t.Fatalf("%s: %v %s, running %v", action, code, reason, n.running)
				}
			}
			n.role, n.timeouts, n.refusedConnections, s.beforeStatus = "Promoted", 0, 0, nil
			s.runPacemaker()
			s.checkAllPromoted()
		})
	}
}

// Clients have written to the server that the operator started. So the operator chooses db3, and the
// cluster must continue with its data. db1 and db2 have other writes, and must not keep them, even if db3 has
// more writes than they have.
func TestClusterContinuesWithDataOfManualServer(t *testing.T) {
	for _, writes := range []int64{2, 100} {
		s := newClusterWithManualServer(t)
		s.commit(writes)
		s.runPacemaker()
		n := s.node("db3")
		s.attrs["db3"]["galera-bootstrap"] = "true"
		n.stopServerAt(historyA, n.innodb.Seqno, true)
		n.killServer()
		s.runPacemaker()
		if s.bootstraps != 1 {
			t.Fatalf("%d writes: bootstrapped without db3:\n%s", writes, s)
		}
		n.banned = false
		s.runPacemaker()
		s.checkAllPromoted()
		if moved := s.node("db1").movedData.Seqno; moved != 5 {
			t.Errorf("%d writes: the old data of db1 were not kept: the renamed datadir is at %d, want 5", writes, moved)
		}
	}
}

// db3 is in standby, and has writes that the cluster lacks. An operator starts its server, which joins with an
// IST, and a probe finds the server. When db3 leaves standby, it must still join with an SST.
func TestProbeKeepsRecordOfBypassedNode(t *testing.T) {
	s, n := twoOfThree(t)
	n.crashServerAt(historyA, 8)
	s.permanent["db3"]["galera-history"] = historyA + ":5"
	n.startServerByHand()
	if code, reason := s.runAction("db3", "monitor", probeAction); code != ocf.RunningPromoted {
		t.Fatalf("probe: %v %s", code, reason)
	}
	s.stopInstance(n) // Pacemaker stops the server because of the standby
	s.runPacemaker()
	s.checkAllPromoted()
	if n.movedData.Seqno != 10 {
		t.Errorf("db3 has joined with its data: the renamed datadir is at %v, want seqno 10", n.movedData)
	}
}

// newWaitingCluster returns a cluster whose nodes wait for an election, and have published their positions.
func newWaitingCluster(t *testing.T) *simulation {
	t.Helper()
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(5)
	s.crashNodes(s.nodes, false)
	s.noQuorum = true
	s.runPacemaker()
	s.noQuorum = false
	for _, n := range s.nodes {
		if n.role != "Unpromoted" || s.attrs[n.name]["galera-position"] == "" {
			t.Fatalf("%s does not wait:\n%s", n.name, s)
		}
	}
	return s
}

// In maintenance mode an administrator starts the servers of nodes that wait for an election. Then the
// published positions are out of date. If they counted, a node would bootstrap a second cluster, at once
// or after a restart of its server.
func TestManualStartOfWaitingCluster(t *testing.T) {
	for name, c := range map[string]struct {
		started int // the number of servers that the administrator starts; Pacemaker starts the others
		probed  bool
	}{
		"all, with a probe": {3, true}, "all": {3, false},
		"one, with a probe": {1, true}, "one": {1, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newWaitingCluster(t)
			s.attrs["db1"]["galera-ignore"] = "db3" // an operator forgot to delete it
			s.setMaintenance(true)
			for _, n := range s.nodes[:c.started] {
				n.startServerByHand()
			}
			if c.probed {
				s.refresh()
			}
			s.setMaintenance(false)
			s.runPacemaker()
			s.checkAllPromoted()
			for _, n := range s.nodes {
				s.commit(5)
				s.crashNodes([]*fakeNode{n}, false)
				s.runPacemaker()
				s.checkAllPromoted()
			}
			if s.bootstraps != 1 {
				t.Errorf("the agent bootstrapped %d times, want only the first bootstrap", s.bootstraps)
			}
		})
	}
}

// In maintenance mode an administrator starts the server of a waiting node, and stops it again. Then the
// node has later writes than its published position.
func TestManualServerStoppedInMaintenance(t *testing.T) {
	for _, probed := range []bool{true, false} {
		s := newWaitingCluster(t)
		s.setMaintenance(true)
		n := s.node("db1")
		n.startServerByHand()
		s.commit(5)
		n.stopServerByHand()
		if probed {
			s.refresh()
		}
		s.setMaintenance(false)
		s.runPacemaker()
		s.checkAllPromoted()
	}
}

// Only db1 is in maintenance. An administrator starts its server, and stops it again. The published
// position of db1 is then out of date, and no monitor deletes it.
func TestWaitingNodeInMaintenance(t *testing.T) {
	s := newWaitingCluster(t)
	n := s.node("db1")
	n.unmanaged = true
	n.startServerByHand()
	s.runPacemaker() // fails the test if another node bootstraps
	s.commit(5)
	n.stopServerByHand()
	s.runPacemaker()
	s.now = s.now.Add(2 * electionQuietTime)
	s.runPacemaker()
	if len(s.members()) > 0 {
		t.Fatalf("bootstrapped without the writes of db1:\n%s", s)
	}
	const want = "waiting for db1 to report a position; run: pcs node unmaintenance db1"
	if shown := s.node("db2").statusMessage; shown != want {
		t.Errorf("pcs status shows %q", shown)
	}
	n.unmanaged = false
	s.runPacemaker()
	s.checkAllPromoted()
}
