package main

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/ocf"
)

// The floating IP starts after the promotion of the first node. It must not wait for other promotions
// in the same transition, so the other nodes request theirs later, one after another.
func TestJoinWaitsForFloatingIP(t *testing.T) {
	s := newSimulation(t)
	for _, name := range []string{"db1", "db2", "db3"} {
		if code, reason := s.runAction(name, "start"); code != ocf.Success {
			t.Fatalf("start on %s: %s %s", name, code, reason)
		}
		s.node(name).role = "Unpromoted"
	}
	first := ""
	for _, n := range s.nodes {
		if s.attrs[n.name]["master-galera"] != "" {
			first = n.name
		}
	}
	if first == "" {
		t.Fatalf("no node was elected:\n%s", s)
	}
	if code, reason := s.runAction(first, "promote"); code != ocf.Success {
		t.Fatalf("promote on %s: %s %s", first, code, reason)
	}
	s.node(first).role = "Promoted"
	countScores := func() (n int) {
		for _, attributes := range s.attrs {
			if attributes["master-galera"] != "" {
				n++
			}
		}
		return n
	}
	if countScores() != 1 {
		t.Errorf("other nodes already have a promotion score:\n%s", s)
	}
	monitorUnpromoted := func() {
		for _, n := range s.nodes {
			if n.role == "Unpromoted" {
				s.runAction(n.name, "monitor", "OCF_RESKEY_CRM_meta_role=Unpromoted")
			}
		}
	}
	monitorUnpromoted()
	if monitorUnpromoted(); countScores() != 2 {
		t.Errorf("not exactly one other node has requested its promotion:\n%s", s)
	}
	for _, n := range s.nodes {
		if n.name != first && s.attrs[n.name]["master-galera"] != "" {
			if code, reason := s.runAction(n.name, "promote"); code != ocf.Success {
				t.Fatalf("promote on %s: %s %s", n.name, code, reason)
			}
			n.role = "Promoted"
		}
	}
	if monitorUnpromoted(); countScores() != 3 {
		t.Errorf("the last node has not requested its promotion:\n%s", s)
	}
	s.runPacemaker()
	s.checkAllPromoted()
}

// pcs status shows why a node waits, until the problem is solved.
func TestReasonOfWaitingNode(t *testing.T) {
	for name, c := range map[string]struct {
		cause, fix func(*simulation, *fakeNode)
		words      []string
	}{
		"another cluster's data": {
			func(_ *simulation, n *fakeNode) { n.stopServerAt("bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb", 900, true) },
			func(_ *simulation, n *fakeNode) { n.grastate, n.innodb = "", bootstrap.NoPosition() },
			[]string{"of another cluster (bbbbbbbb)", "move the files out of /var/lib/mysql"},
		},
		"not in wsrep_cluster_address": {
			func(_ *simulation, n *fakeNode) { n.env["OCF_RESKEY_wsrep_cluster_address"] = "gcomm://db1,db2" },
			func(_ *simulation, n *fakeNode) { delete(n.env, "OCF_RESKEY_wsrep_cluster_address") },
			[]string{"db3 is not in wsrep_cluster_address", "cluster_host_map"},
		},
		"a node twice in wsrep_cluster_address": {
			func(_ *simulation, n *fakeNode) {
				n.env["OCF_RESKEY_wsrep_cluster_address"] = "gcomm://10.0.0.1,db1,db3"
				n.env["OCF_RESKEY_cluster_host_map"] = "db1:10.0.0.1"
			},
			func(_ *simulation, n *fakeNode) { delete(n.env, "OCF_RESKEY_wsrep_cluster_address") },
			[]string{"10.0.0.1 and db1 in wsrep_cluster_address are the same node"},
		},
		"no status of the cluster": {
			func(s *simulation, _ *fakeNode) {
				s.noStatus = true
				s.runPacemaker()
				s.now = s.now.Add(electionQuietTime)
			},
			func(s *simulation, _ *fakeNode) { s.noStatus = false },
			[]string{"crm_mon did not answer in time"},
		},
		"damaged data": {
			func(_ *simulation, n *fakeNode) {
				n.crashServerAt(historyA, 5)
				n.recoverAs = "[ERROR] InnoDB: Corrupted page\n"
			},
			func(s *simulation, n *fakeNode) { n.recoverAs = ""; s.now = s.now.Add(unreadableRetryInterval) },
			[]string{"Corrupted page"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, n := twoOfThree(t)
			c.cause(s, n)
			s.runPacemaker()
			for _, words := range c.words {
				if !strings.Contains(n.statusMessage, words) {
					t.Errorf("pcs status shows %q, want %q in it", n.statusMessage, words)
				}
			}
			if n.role != "Unpromoted" || n.running || len(s.members()) != 2 {
				t.Errorf("db3 does not wait, or the other nodes do:\n%s", s)
			}
			c.fix(s, n)
			s.runPacemaker()
			s.checkAllPromoted()
			if n.statusMessage != "" {
				t.Errorf("pcs status still shows %q", n.statusMessage)
			}
		})
	}
}

// After electionQuietTime, pcs status shows the missing node and the command that gives up its data.
func TestReasonOfWaitingElection(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(5)
	for _, n := range s.nodes {
		n.killServer()
	}
	lost := s.node("db3")
	lost.online, lost.role = false, "Stopped"
	s.runPacemaker()
	if len(s.members()) > 0 {
		t.Fatalf("bootstrapped without a member of the last view:\n%s", s)
	}
	s.now = s.now.Add(2 * electionQuietTime)
	s.runPacemaker()
	const remedy = "crm_attribute -l reboot -N db1 -n galera-ignore -v db3"
	if shown := s.node("db1").statusMessage; !strings.Contains(shown, "db3") || !strings.Contains(shown, remedy) {
		t.Fatalf("pcs status shows %q", shown)
	}
	s.attrs["db1"]["galera-ignore"] = "db3" // the effect of the command
	s.lastAcknowledged = -1                 // the operator accepts the loss of writes
	s.runPacemaker()
	s.checkAllPromoted()
	if history := s.permanent["db3"]["galera-history"]; history != historyA+":5" {
		t.Errorf("db3 was bypassed, but its record is %q", history)
	}
}

// The clock is set back while the nodes wait. pcs status must show the reason now, and not when the
// clock has reached the begin of the wait again.
func TestReasonOfWaitingNodeAfterClockStep(t *testing.T) {
	for name, c := range map[string]struct {
		cause func(*simulation)
		want  string
	}{
		"election":                 {func(*simulation) {}, "start galera on db3"},
		"operator's choice":        {func(s *simulation) { s.attrs["db3"]["galera-bootstrap"] = nodestate.Chosen }, "db3 was chosen to bootstrap"},
		"no status of the cluster": {func(s *simulation) { s.noStatus = true }, "crm_mon did not answer in time"},
		"server's upgrade":         {func(s *simulation) { s.node("db1").upgrade = true }, "dpkg is installing mariadb-server"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulation(t)
			s.crashServersAt(historyA, 10)
			s.node("db3").banned = true
			s.runPacemaker()
			n := s.node("db1")
			c.cause(s)
			s.now = s.now.Add(-time.Hour)
			s.runAction("db1", "monitor")
			if !strings.Contains(n.statusMessage, c.want) {
				t.Errorf("pcs status shows %q, want %q in it", n.statusMessage, c.want)
			}
		})
	}
}

// The server cannot create files in /var/log, but its log file exists there and belongs to its user.
func TestExistingLogFileInSharedDirectory(t *testing.T) {
	const path = "/var/log/mysqld.log"
	s := newSimulation(t)
	for _, n := range s.nodes {
		n.env["OCF_RESKEY_log"] = path
		n.readOnly, n.writable = map[string]bool{"/var/log": true}, map[string]bool{path: true}
	}
	s.runPacemaker()
	s.checkAllPromoted()
}

// Before Pacemaker starts the resource on db2, the CIB shows db2 as stopped. With two_node_mode, db1
// must still wait for the data of db2.
func TestTwoNodesStartOneAfterTheOther(t *testing.T) {
	s := newSimulation(t)
	s.nodes = s.nodes[:2]
	for _, n := range s.nodes {
		n.env["OCF_RESKEY_wsrep_cluster_address"] = "gcomm://db1,db2"
		n.env["OCF_RESKEY_two_node_mode"] = "true"
	}
	s.runPacemaker()
	s.commit(5)
	for _, n := range s.nodes {
		n.killServer()
		n.role = "Stopped"
	}
	s.node("db1").innodb.Seqno-- // received, but not stored
	s.runAction("db1", "start")
	s.node("db1").role = "Unpromoted"
	for range 2 { // the first monitor reads the last view, the second one decides
		s.runAction("db1", "monitor", "OCF_RESKEY_CRM_meta_role=Unpromoted")
	}
	if score := s.attrs["db1"]["master-galera"]; score != "" {
		t.Errorf("db1 was elected without the data of db2:\n%s", s)
	}
	s.runPacemaker()
	s.checkAllPromoted()
}

// If nodes start together, their monitors run at the same time. Still, only one node may join at a time.
func TestOneNodeJoinsAtATime(t *testing.T) {
	s := newSimulation(t)
	s.node("db1").stopServerAt(historyA, 10, true)
	for _, n := range s.nodes[1:] {
		n.stopServerAt(historyA, 9, false)
	}
	for _, n := range s.nodes {
		s.runAction(n.name, "start")
		n.role = "Unpromoted"
	}
	s.runAction("db1", "promote")
	s.node("db1").role = "Promoted"
	begin := s.now
	s.beforeStatus = func() {
		if s.now.Sub(begin) > dependentsStartTime { // now the monitor of db2 requests the promotion of db2
			s.attrs["db2"]["master-galera"] = nodestate.PromotionScore
		}
	}
	s.runAction("db3", "monitor", "OCF_RESKEY_CRM_meta_role=Unpromoted")
	if s.attrs["db3"]["master-galera"] != "" {
		t.Errorf("db2 and db3 have both requested their promotion:\n%s", s)
	}
}
