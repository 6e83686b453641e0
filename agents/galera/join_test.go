package main

import (
	"strings"
	"testing"
	"time"

	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// twoOfThree returns a running cluster of two nodes, and the third node, which is stopped.
func twoOfThree(t *testing.T) (*simulation, *fakeNode) {
	t.Helper()
	s := newSimulation(t)
	s.node("db3").online = false
	s.node("db1").stopServerAt(historyA, 10, true)
	s.node("db2").stopServerAt(historyA, 9, false) // the view of db1 alone has seqno 10
	s.runPacemaker()
	n := s.node("db3")
	n.online = true
	return s, n
}

// If a cluster runs, start begins the join. If promote did so, a demote would follow, after which Pacemaker
// treats an old failure as a new one, and restarts the resource.
func TestStartJoinsRunningCluster(t *testing.T) {
	for name, test := range map[string]struct {
		transfer time.Duration
		score    string // after the start
	}{
		"without a state transfer":   {0, nodestate.PromotionScore},
		"with a long state transfer": {time.Hour, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, n := twoOfThree(t)
			n.joinDuration = test.transfer
			before := s.now
			if code, reason := s.runAction("db3", "start"); code != ocf.Success || !n.running {
				t.Fatalf("start: %v %s, running %v", code, reason, n.running)
			}
			if took := s.now.Sub(before); took > 2*startJoinTimeout {
				t.Errorf("the start took %v", took)
			}
			if score := s.attrs["db3"]["master-galera"]; score != test.score {
				t.Errorf("after the start the score is %q", score)
			}
			n.role = "Unpromoted"
			if code, reason := s.runAction("db3", "start"); code != ocf.Success {
				t.Errorf("a second start: %v %s", code, reason)
			}
			if code, reason := s.runAction("db3", "monitor"); code != ocf.Success {
				t.Errorf("monitor: %v %s", code, reason)
			}
			s.now = s.now.Add(2 * test.transfer)
			s.runPacemaker()
			s.checkAllPromoted()
			if n.demoted != 0 {
				t.Errorf("demoted %d times", n.demoted)
			}
		})
	}
}

// A failed start would ban the node. So start succeeds, and promote tries again and returns the error.
func TestFailedJoinIsRetriedByPromote(t *testing.T) {
	s, n := twoOfThree(t)
	n.startError = "WSREP: SST failed"
	if code, reason := s.runAction("db3", "start"); code != ocf.Success || n.running {
		t.Fatalf("start: %v %s, running %v", code, reason, n.running)
	}
	n.role = "Unpromoted"
	if s.attrs["db3"]["galera-position"] == "" || s.attrs["db3"]["master-galera"] != nodestate.PromotionScore {
		t.Errorf("db3 has no position or no promotion score:\n%s", s)
	}
	if code, reason := s.runAction("db3", "promote"); code != ocf.ErrGeneric || !strings.Contains(reason, "SST failed") {
		t.Errorf("promote: %v %s", code, reason)
	}
}

// A server that joins can leave one query without an answer forever. promote must query it again, and not
// wait for the answer until its own timeout.
func TestLostQueryDoesNotDelayPromotion(t *testing.T) {
	s, n := twoOfThree(t)
	raiseCloneMax(n)
	s.runAction("db3", "start")
	n.role, n.lostQueries = "Unpromoted", 1
	before := s.now
	if code, reason := s.runAction("db3", "promote", "OCF_RESKEY_CRM_meta_timeout=3600000"); code != ocf.Success || n.lostQueries != 0 {
		t.Fatalf("promote: %v %s, lost queries left: %d", code, reason, n.lostQueries)
	}
	if took := s.now.Sub(before); took > 10*time.Second {
		t.Errorf("the promotion took %v", took)
	}
}

// raiseCloneMax sets clone-max above promoted-max. Then only promote starts a server, not start.
func raiseCloneMax(n *fakeNode) { n.env["OCF_RESKEY_CRM_meta_clone_max"] = "4" }

// startLongJoin returns a running cluster of two nodes, and the third node, which is still joining at the
// end of promote.
func startLongJoin(t *testing.T) (*simulation, *fakeNode) {
	t.Helper()
	s, n := twoOfThree(t)
	raiseCloneMax(n)
	n.joinDuration = time.Hour
	s.runAction("db3", "start")
	n.role = "Unpromoted"
	before := s.now
	if code, reason := s.runAction("db3", "promote"); code != ocf.Success {
		t.Fatalf("promote: %v %s", code, reason)
	}
	if took := s.now.Sub(before); took > 2*promoteJoinTimeout {
		t.Errorf("the promotion took %v, during which Pacemaker starts no failover", took)
	}
	n.role = "Promoted"
	return s, n
}

func TestJoinContinuesAfterPromote(t *testing.T) {
	s, n := startLongJoin(t)
	if score := s.attrs["db3"]["master-galera"]; score != "" {
		t.Errorf("the server is still joining, but the promotion score is %q", score)
	}
	if code, reason := s.runAction("db3", "demote"); code != ocf.Success {
		t.Fatalf("demote: %v %s", code, reason)
	}
	n.role = "Unpromoted"
	if !n.running {
		t.Fatal("demote stopped the joining server")
	}
	code, reason := s.runAction("db3", "monitor")
	if code != ocf.Success {
		t.Errorf("monitor: %v %s", code, reason)
	}
	if state := s.attrs["db3"]["galera-state"]; !strings.HasPrefix(state, "joining since ") || !strings.Contains(state, "123 MB received") {
		t.Errorf("galera-state is %q", state)
	}
	s.now = s.now.Add(2 * time.Hour)
	if code, reason := s.runAction("db3", "monitor"); code != ocf.Success {
		t.Errorf("monitor after the join: %v %s", code, reason)
	}
	s.runPacemaker()
	s.checkAllPromoted()
	if state := s.attrs["db3"]["galera-state"]; state != "" || n.savedState().Phase == phase.Joining {
		t.Errorf("after the join, galera-state is %q, and the saved state is %v", state, n.stateFile)
	}
}

func TestLongJoinResults(t *testing.T) {
	for name, c := range map[string]struct {
		event  func(*simulation, *fakeNode)
		code   ocf.Code
		reason string
		runs   bool
	}{
		"the server ends": {func(_ *simulation, n *fakeNode) { n.killServer(); n.startError = "WSREP SST failed" }, ocf.ErrGeneric, "WSREP SST failed", false},
		"the other servers end": {func(s *simulation, _ *fakeNode) {
			for _, name := range []string{"db1", "db2"} {
				s.node(name).killServer()
				s.node(name).online, s.node(name).role = false, "Stopped"
			}
		}, ocf.Success, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			s, n := startLongJoin(t)
			s.runAction("db3", "demote")
			n.role = "Unpromoted"
			c.event(s, n)
			code, reason := s.runAction("db3", "monitor")
			if code != c.code || !strings.Contains(reason, c.reason) || n.running != c.runs {
				t.Errorf("%v %q running=%v, want %v %q running=%v", code, reason, n.running, c.code, c.reason, c.runs)
			}
		})
	}
}

// If a state transfer fails, Galera closes its connection to the cluster, but the server continues to run.
// The cluster status depends on the phase of the join.
func TestFailedJoin(t *testing.T) {
	for _, status := range []string{mariadb.Disconnected, "non-Primary"} {
		t.Run(status, func(t *testing.T) {
			s, n := twoOfThree(t)
			raiseCloneMax(n)
			n.leftWithStatus = status
			s.runAction("db3", "start")
			n.role = "Unpromoted"
			before := s.now
			code, reason := s.runAction("db3", "promote")
			if code != ocf.ErrGeneric || !strings.Contains(reason, "failed to join") {
				t.Errorf("promote: %v %q", code, reason)
			}
			if took := s.now.Sub(before); took > 10*time.Second {
				t.Errorf("promote waited %v for a server that cannot join any more", took)
			}
			n.failed, n.leftWithStatus = true, ""
			s.runPacemaker()
			s.checkAllPromoted()
		})
	}
}

func TestFailedLongJoin(t *testing.T) {
	for _, status := range []string{mariadb.Disconnected, "non-Primary"} {
		t.Run(status, func(t *testing.T) {
			s, n := startLongJoin(t)
			s.runAction("db3", "demote")
			n.role = "Unpromoted"
			s.now = s.now.Add(2 * time.Hour)
			n.leftWithStatus = status
			code, reason := s.runAction("db3", "monitor")
			if code != ocf.ErrGeneric || !strings.Contains(reason, "failed to join") {
				t.Errorf("monitor: %v %q", code, reason)
			}
		})
	}
}

func TestStopOfJoiningServer(t *testing.T) {
	s, n := startLongJoin(t)
	s.runAction("db3", "demote")
	if code, reason := s.runAction("db3", "stop"); code != ocf.Success || n.running || n.savedState().Phase == phase.Joining {
		t.Errorf("stop: %v %s, running=%v, saved state %v", code, reason, n.running, n.stateFile)
	}
}

// With two_node_mode, db2 is fenced, and db1 loses its majority. Pacemaker restarts the server of db1, which
// must then bootstrap with all its data.
func TestStopOfNonPrimaryServer(t *testing.T) {
	s := newSimulation(t)
	s.nodes = s.nodes[:2]
	for _, n := range s.nodes {
		n.env["OCF_RESKEY_wsrep_cluster_address"] = "gcomm://db1,db2"
		n.env["OCF_RESKEY_two_node_mode"] = "true"
	}
	s.node("db1").stopServerAt(historyA, 10, true)
	s.node("db2").stopServerAt(historyA, 10, false)
	s.runPacemaker()
	s.commit(5)
	lost, n := s.node("db2"), s.node("db1")
	lost.killServer()
	lost.online, lost.role = false, "Stopped" // fenced
	n.primary, n.status = false, mariadb.Status{ClusterStatus: "non-Primary", State: 0}
	if code, _ := s.runAction("db1", "monitor"); code != ocf.ErrGeneric {
		t.Errorf("monitor of a non-primary server: %v", code)
	}
	s.runPacemaker()
	if !n.running || !n.primary || n.innodb.Seqno != 15 {
		t.Errorf("db1 does not continue alone: %v\n%s", n.stateFile, s)
	}
}

func TestPreparedTransactionsAreRolledBack(t *testing.T) {
	s := newSimulation(t)
	n := s.node("db1")
	n.crashServerAt(historyA, 10)
	n.preparedTransactions = true
	if code, reason := s.runAction("db1", "start"); code != ocf.Success {
		t.Fatalf("start: %v %s", code, reason)
	}
	if n.grastate != "" || s.attrs["db1"]["galera-no-grastate"] != "true" || s.attrs["db1"]["galera-position"] != historyA+":10" {
		t.Errorf("grastate %q, attributes %v", n.grastate, s.attrs["db1"])
	}
}

// A rollback of prepared transactions can outlast the action. A later action must not start it again.
func TestLongRollback(t *testing.T) {
	s := newSimulation(t)
	for _, n := range s.nodes {
		n.crashServerAt(historyA, 10)
		n.preparedTransactions, n.rollbackDuration = n.name == "db1", 10*time.Minute
	}
	for range 15 {
		s.runPacemaker()
		s.now = s.now.Add(time.Minute)
	}
	s.checkAllPromoted()
}

func TestEnableCreation(t *testing.T) {
	for _, enabled := range []bool{true, false} {
		s := newSimulation(t)
		n := s.node("db1")
		n.empty = true
		if enabled {
			n.env["OCF_RESKEY_enable_creation"] = "1"
		}
		s.runAction("db1", "start")
		if n.empty == enabled {
			t.Errorf("enable_creation=%v: the datadir is empty: %v", enabled, n.empty)
		}
	}
}

// start succeeds despite these errors, because a failed start would ban the node. The next monitor tries
// again.
func TestStartSucceedsDespiteErrors(t *testing.T) {
	for name, setError := range map[string]func(s *simulation, set bool){
		"crm_mon fails":                   func(s *simulation, set bool) { s.noStatus = set },
		"the CIB cannot be written":       func(s *simulation, set bool) { s.noRecords = set },
		"a failed join destroys the data": func(s *simulation, set bool) { s.node("db3").joinDestroysData = set },
	} {
		t.Run(name, func(t *testing.T) {
			s, n := twoOfThree(t)
			setError(s, true)
			if code, reason := s.runAction("db3", "start"); code != ocf.Success {
				t.Fatalf("start: %v %s", code, reason)
			}
			n.role = "Unpromoted"
			setError(s, false)
			s.now = s.now.Add(unreadableRetryInterval)
			s.runPacemaker()
			s.checkAllPromoted()
		})
	}
}

// The saved state is lost.
func TestPromoteWithoutSavedState(t *testing.T) {
	s, n := twoOfThree(t)
	raiseCloneMax(n)
	s.runAction("db3", "start")
	n.role, n.stateFile = "Unpromoted", ""
	if code, reason := s.runAction("db3", "promote"); code != ocf.Success || !n.running {
		t.Errorf("promote: %v %s, running %v", code, reason, n.running)
	}
}

// Pacemaker does not promote an unmanaged instance, even if it has a promotion score. Other nodes must not
// wait for this promotion.
func TestUnmanagedNodeDelaysNoPeer(t *testing.T) {
	s, n := twoOfThree(t)
	unmanaged := s.node("db2")
	unmanaged.killServer()
	unmanaged.role, unmanaged.unmanaged = "Unpromoted", true
	s.attrs["db2"]["master-galera"] = nodestate.PromotionScore
	raiseCloneMax(n)
	s.runAction("db3", "start")
	if score := s.attrs["db3"]["master-galera"]; score != nodestate.PromotionScore {
		t.Errorf("db3 waits for db2: its score is %q", score)
	}
}

// After an interrupted SST the data are incomplete and unreadable. The node joins with a new SST.
func TestJoinAfterInterruptedSST(t *testing.T) {
	for name, prepare := range map[string]func(*fakeNode){
		"join in start": func(*fakeNode) {}, "join in promote": raiseCloneMax,
	} {
		t.Run(name, func(t *testing.T) {
			s, n := twoOfThree(t)
			prepare(n)
			n.grastate, n.recoverAs = deniedGrastate, "[ERROR] InnoDB: Corrupted page\n"
			s.runPacemaker()
			s.checkAllPromoted()
		})
	}
	s := newSimulation(t)
	s.crashServersAt(historyA, 10)
	n := s.node("db3")
	n.grastate, n.recoverAs = deniedGrastate, "[ERROR] InnoDB: Corrupted page\n"
	if s.runAction("db3", "start"); s.attrs["db3"]["galera-position"] != nodestate.Unreadable {
		t.Errorf("without a running cluster, db3 has the attributes %v", s.attrs["db3"])
	}
}

// A joining server is killed after a short grace period. A synced server needs more time to leave the
// cluster in order, even if it is not promoted yet, or is already a donor.
func TestStopOfSyncedUnpromotedServer(t *testing.T) {
	for name, status := range map[string]mariadb.Status{"synced": {}, "donor": donorStatus()} {
		s, n := twoOfThree(t)
		s.runAction("db3", "start")
		if n.savedState().Phase != phase.Joining {
			t.Fatalf("%s: state: %s", name, n.stateFile)
		}
		n.status = status
		s.runAction("db3", "stop")
		if n.grace <= joinerGracePeriod {
			t.Errorf("%s: the grace period is only %v", name, n.grace)
		}
	}
}
