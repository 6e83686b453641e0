package main

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

const deniedGrastate = "# GALERA saved state\nversion: 2.1\nuuid: 00000000-0000-0000-0000-000000000000\nseqno: -1\nsafe_to_bootstrap: 0\n"

// outvote returns a running cluster whose other nodes have just outvoted db3. db3 has a transaction that they lack.
func outvote(t *testing.T) (*simulation, *fakeNode) {
	t.Helper()
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(5)
	n := s.node("db3")
	n.innodb.Seqno++
	n.primary, n.gvwstate, n.grastate, n.isOutvoted = false, nil, deniedGrastate, true
	s.formView()
	return s, n
}

func TestOutvotedNodeKeepsItsData(t *testing.T) {
	for call := range 120 {
		s, n := outvote(t)
		own := n.innodb
		if code, reason := s.runAction("db3", "monitor", inPromotedRole); code != ocf.ErrGeneric || !strings.HasPrefix(reason, "db3 is inconsistent") {
			t.Fatalf("monitor: %s %s", code, reason)
		}
		s.runAction("db3", "demote")
		s.stopInstance(n)
		s.callsUntilKill = call
		s.runAction("db3", "start")
		s.callsUntilKill = 0
		s.stopInstance(n)
		s.runPacemaker()
		s.checkAllPromoted()
		if n.asideData != own || s.permanent["db3"]["galera-inconsistent"] != "" {
			t.Fatalf("killed at call %d: the data at %v are kept, want %v; permanent attributes %v", call, n.asideData, own, s.permanent["db3"])
		}
	}
}

func TestOutvotedNodeWithoutSpace(t *testing.T) {
	s, n := outvote(t)
	own := n.innodb
	n.asideError = "/var/lib/mysql needs 500000 MB more space"
	s.runPacemaker()
	s.runPacemaker()
	if n.running || !n.hasArbitrator || n.innodb != own || !strings.Contains(n.statusMessage, "500000 MB more space; add space, or set overwrite_inconsistent") {
		t.Fatalf("arbitrator %v, pcs status shows %q:\n%s", n.hasArbitrator, n.statusMessage, s)
	}
	n.env["OCF_RESKEY_overwrite_inconsistent"] = "true"
	s.runPacemaker()
	s.checkAllPromoted()
}

func TestNodeOutvotedOnDDLNeedsNoSpace(t *testing.T) {
	s, n := outvote(t)
	n.hasLostOnDDL, n.asideError = true, "/var/lib/mysql needs 500000 MB more space"
	s.permanent["db3"]["holdfast-differs"] = "{}"
	s.runPacemaker()
	s.runPacemaker()
	if n.running {
		t.Fatalf("a node that was known to differ has lost its data:\n%s", s)
	}
	delete(s.permanent["db3"], "holdfast-differs")
	s.runPacemaker()
	s.checkAllPromoted()
}

func TestOutvotedNodeWinsNoElection(t *testing.T) {
	s, n := outvote(t)
	own := n.innodb
	s.runPromotedMonitor("db3")
	s.node("db1").killServer()
	s.node("db2").killServer()
	for range 3 {
		s.runElection()
		s.now = s.now.Add(time.Minute)
	}
	s.checkAllPromoted()
	if n.asideData != own || s.node("db1").innodb == own {
		t.Errorf("db3 has kept the data at %v, want %v:\n%s", n.asideData, own, s)
	}
}

func TestVoteThatNoMonitorSaw(t *testing.T) {
	s, n := outvote(t)
	own := n.innodb
	n.hasLostVote = true
	n.reboot()
	s.runPacemaker()
	s.checkAllPromoted()
	if n.asideData != own {
		t.Errorf("db3 has kept the data at %v, want %v", n.asideData, own)
	}
}

// A server whose own disk made it fail has nothing that the others lack.
func TestVoteAfterIOError(t *testing.T) {
	s, n := outvote(t)
	n.innodb.Seqno -= 2
	n.hasIOError, n.asideError = true, "no space"
	s.runPacemaker()
	s.checkAllPromoted()
}

// inconsistentStatus is the status of an outvoted server.
var inconsistentStatus = mariadb.Status{ClusterStatus: mariadb.Disconnected, State: mariadb.StateInconsistent, Comment: "Inconsistent", Closed: true}
