package main

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

// newTolerantCluster returns a running cluster with tolerated_pause=5, and some acknowledged writes.
func newTolerantCluster(t *testing.T) *simulation {
	s := newSimulation(t)
	for _, n := range s.nodes {
		n.env["OCF_RESKEY_tolerated_pause"] = "5"
	}
	s.runPacemaker()
	s.commit(10)
	return s
}

// separateServers makes all servers non-primary, and returns those that were primary.
func (s *simulation) separateServers() []*fakeNode {
	members := s.members()
	for _, n := range members {
		n.primary = false
	}
	return members
}

// reconnect restores the primary component of members, as Galera does if none of them has ended.
func (s *simulation) reconnect(members []*fakeNode) {
	for _, n := range members {
		if !n.running || len(n.gvwstate) == 0 {
			return
		}
	}
	for _, n := range members {
		n.primary = true
	}
	s.formView()
}

// monitorAll runs the monitors of all nodes as if they ran at the same time, and fails the test unless all succeed.
func (s *simulation) monitorAll() {
	s.t.Helper()
	begin, end := s.now, s.now
	for _, n := range s.nodes {
		s.now = begin
		if code := s.runPromotedMonitor(n.name); code != ocf.RunningPromoted {
			s.t.Fatalf("the monitor of %s returns %v:\n%s", n.name, code, s.output)
		}
		if s.now.After(end) {
			end = s.now
		}
	}
	s.now = end.Add(time.Second)
}

// checkFitness fails the test unless the fitness of a node begins with want, and both flags have the value flag.
func (s *simulation) checkFitness(node, want, flag string) {
	s.t.Helper()
	a := s.attrs[node]
	if got := a["galera-fitness"]; !strings.HasPrefix(got, want) || want == "" && got != "" || a["galera-unfit"] != flag || a["galera-unfit-for-reading"] != flag {
		s.t.Errorf("%s has the attributes %v; want the fitness %q and the flags %q", node, a, want, flag)
	}
}

// stallCorosync queues all changes of attributes until the returned function is called.
func (s *simulation) stallCorosync() (resume func()) {
	s.delayedUntil = s.now.Add(time.Hour)
	return func() {
		s.delayedUntil = time.Time{}
		s.deliverChanges()
	}
}

// deliverChanges makes the queued changes of attributes, unless Corosync still waits.
func (s *simulation) deliverChanges() {
	if s.now.Before(s.delayedUntil) {
		return
	}
	for _, c := range s.delayed {
		s.change(c)
	}
	s.delayed = nil
}

func (s *simulation) change(c pacemaker.Change) {
	if c.Value == "" {
		delete(s.attrs[c.Node], c.Name)
	} else {
		s.attrs[c.Node][c.Name] = c.Value
	}
}

// An outage of the whole network fails no monitor and moves nothing, whether Galera or Corosync recovers first.
func TestToleratedOutage(t *testing.T) {
	for name, isGaleraFirst := range map[string]bool{"Galera first": true, "Corosync first": false} {
		t.Run(name, func(t *testing.T) {
			s := newTolerantCluster(t)
			resume, members := s.stallCorosync(), s.separateServers()
			s.monitorAll()
			s.monitorAll()
			if isGaleraFirst {
				s.reconnect(members)
				s.monitorAll()
				resume()
			} else {
				resume()
				s.monitorAll()
				for _, n := range s.nodes {
					s.checkFitness(n.name, "unfit non-primary", "")
				}
				s.reconnect(members)
				s.monitorAll()
			}
			for _, n := range s.nodes {
				if s.checkFitness(n.name, "", ""); n.statusMessage != "" {
					t.Errorf("pcs status shows %q for %s", n.statusMessage, n.name)
				}
			}
			for _, c := range s.requested {
				if c.Value != "" && strings.Contains(c.Name, "unfit") {
					t.Errorf("a floating IP may move: %v", c)
				}
			}
		})
	}
}

// The flags of an earlier problem stay during an outage. Otherwise a floating IP would come to this node.
func TestOutageKeepsFlags(t *testing.T) {
	s := newTolerantCluster(t)
	s.node("db1").status = mariadb.Status{ClusterStatus: mariadb.Primary, State: mariadb.StateSynced, Refusal: "wsrep_reject_queries=NONE"}
	s.monitorAll()
	s.separateServers()
	s.runPromotedMonitor("db1")
	s.checkFitness("db1", "unfit non-primary", "true")
}

// A server that is non-primary alone loses its floating IPs, and may return through an IST until restart_after.
func TestExcludedServerReturns(t *testing.T) {
	s := newTolerantCluster(t)
	n := s.node("db1")
	n.primary = false
	s.formView()
	s.monitorAll()
	s.checkFitness("db1", "unfit non-primary", "true")
	s.now = s.now.Add(time.Minute)
	n.primary = true
	for _, status := range []string{mariadb.NonPrimary, mariadb.Primary} {
		n.status = mariadb.Status{ClusterStatus: status, State: mariadb.StateJoining}
		s.monitorAll()
		s.checkFitness("db1", "unfit non-primary", "true")
	}
	if code, _ := s.runAction("db1", "monitor", probeAction); code != ocf.RunningPromoted {
		t.Errorf("a probe returns %v", code)
	}
	n.status = mariadb.Status{}
	s.monitorAll()
	if got := s.attrs["db1"]["galera-fitness"]; !strings.HasPrefix(got, "usable recovered") {
		t.Errorf("the fitness is %q", got)
	}

	n.primary = false
	n.letTimePass(5 * time.Minute)
	if code := s.runPromotedMonitor("db1"); code != ocf.ErrGeneric {
		t.Errorf("after restart_after, the monitor returns %v", code)
	}
}

// The first monitor fails if waiting cannot help.
func TestServerThatCannotReturn(t *testing.T) {
	for name, edit := range map[string]func(*fakeNode){
		"disconnected":       func(n *fakeNode) { n.leftWithStatus = mariadb.Disconnected },
		"closed":             func(n *fakeNode) { n.leftWithStatus = mariadb.NonPrimary },
		"outvoted":           func(n *fakeNode) { n.isOutvoted = true },
		"no tolerated pause": func(n *fakeNode) { n.primary, n.env["OCF_RESKEY_tolerated_pause"] = false, "0" },
		"no state file":      func(n *fakeNode) { n.primary, n.stateNotWritable = false, true },
	} {
		s := newTolerantCluster(t)
		edit(s.node("db1"))
		if code := s.runPromotedMonitor("db1"); code != ocf.ErrGeneric {
			t.Errorf("%s: the monitor returns %v", name, code)
		}
	}
}

// Without a primary component, all servers stop for an election after the tolerated pause and some seconds, also if the
// last view is unknown.
func TestOutageEndsInElection(t *testing.T) {
	s := newTolerantCluster(t)
	resume := s.stallCorosync()
	s.separateServers()
	s.monitorAll()
	resume()
	s.now = s.now.Add(10 * time.Second)
	s.node("db1").viewUnreadable = true
	s.runElection()
	if s.checkAllPromoted(); s.bootstraps != 2 {
		t.Errorf("%d bootstraps, want the first one and another", s.bootstraps)
	}
}

// A server that had left before the last view does not end the wait.
func TestOutageWithStoppedNode(t *testing.T) {
	s := newTolerantCluster(t)
	s.stopInstance(s.node("db3"))
	s.nodes = s.nodes[:2]
	resume := s.stallCorosync()
	s.separateServers()
	s.monitorAll()
	resume()
	s.monitorAll()
}

// The example of agents/internal/longpoll/DESIGN.md: only db1 has an acknowledged write, and its server is killed. The
// two others are non-primary, and still promoted. The simulation fails the test if the write is lost.
func TestAcknowledgedWriteOfKilledServer(t *testing.T) {
	for name, isStale := range map[string]bool{"the peers have published their state": false, "the CIB is stale": true} {
		t.Run(name, func(t *testing.T) {
			s := newTolerantCluster(t)
			for _, n := range s.nodes {
				n.env["OCF_RESKEY_tolerated_pause"] = "3600"
			}
			db1 := s.node("db1")
			db1.innodb.Seqno++
			s.lastAcknowledged = db1.innodb.Seqno
			s.separateServers()
			s.monitorAll()
			if isStale {
				clear(s.attrs["db2"])
				s.attrs["db2"]["master-galera"] = "100"
			}
			db1.killServer()
			s.runPacemakerStep(db1) // the monitor fails, and Pacemaker stops the instance
			s.runPacemakerStep(db1) // start
			if isJoining := strings.HasSuffix(s.permanent["db1"]["galera-history"], ":joining"); isJoining != isStale || db1.running != isStale {
				t.Fatalf("db1 has begun to join: %t; its server runs: %t", isJoining, db1.running)
			}
			if _, reason := s.runAction("db2", "monitor", inPromotedRole); !strings.Contains(reason, "cannot restore it without db1") {
				t.Errorf("the monitor of db2 reports %q", reason)
			}
			s.runElection()
			s.checkAllPromoted()
			for _, n := range s.nodes {
				if n.innodb.Seqno != s.lastAcknowledged {
					t.Errorf("%s is at %v, but %d was acknowledged", n.name, n.innodb, s.lastAcknowledged)
				}
			}
		})
	}
}

// Actions outlast the time in which Corosync waits for a paused node.
func TestActionsWhileCorosyncWaits(t *testing.T) {
	s := newTolerantCluster(t)
	n := s.node("db1")
	for _, action := range []string{"demote", "stop", "start", "monitor", "promote"} {
		s.delayedUntil = s.now.Add(12 * time.Second)
		if code, reason := s.runAction("db1", action); code != ocf.Success {
			t.Errorf("%s: %v %s", action, code, reason)
		}
	}
	if !n.primary {
		t.Error("the server has not joined")
	}
}

// The monitor of a server that has joined does not fail if Corosync waits for longer than the monitor can.
func TestJoinerWhileCorosyncWaits(t *testing.T) {
	s := newTolerantCluster(t)
	n := s.node("db1")
	s.stopInstance(n)
	n.joinDuration = time.Minute
	s.runPacemakerStep(n)
	s.now = s.now.Add(time.Minute)
	resume := s.stallCorosync()
	if code, reason := s.runAction("db1", "monitor"); code != ocf.Success {
		t.Errorf("%v %s", code, reason)
	}
	resume()
	s.runPacemaker()
	s.checkAllPromoted()
}

// An outage during a long state transfer does not end it.
func TestJoinerOutlastsOutage(t *testing.T) {
	s := newTolerantCluster(t)
	n := s.node("db1")
	s.stopInstance(n)
	n.joinDuration = time.Hour
	s.runPacemakerStep(n)
	for _, peer := range s.separateServers() {
		s.runPromotedMonitor(peer.name)
	}
	if code, reason := s.runAction("db1", "monitor"); code != ocf.Success || !n.running {
		t.Errorf("%v %s; the server runs: %t", code, reason, n.running)
	}
}

// runOutage is a random event: all servers become non-primary. Some of them notice it, a server may be killed, and the
// network returns.
func (s *simulation) runOutage(r *rand.Rand, n *fakeNode) {
	members := s.separateServers()
	for _, m := range members {
		if r.IntN(2) == 0 && m.role == "Promoted" {
			s.runPacemakerStep(m)
		}
	}
	if n.online && r.IntN(3) == 0 {
		n.killServer()
	}
	s.reconnect(members)
}
