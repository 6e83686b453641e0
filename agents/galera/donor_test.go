package main

import (
	"testing"
	"time"

	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// donorStatus returns the status of a server that sends its data to a joining server.
func donorStatus() mariadb.Status {
	return mariadb.Status{ClusterStatus: mariadb.Primary, State: mariadb.StateDonor, Comment: "Donor/Desynced", Committed: "1000"}
}

// With several joining nodes, Galera may choose a server as donor as soon as it is synced, before its
// promotion. The promotion must not wait for the end of that state transfer, which can take hours.
func TestPromotionOfDonor(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T) (*simulation, *fakeNode){
		"joined in start": func(t *testing.T) (*simulation, *fakeNode) {
			s, n := twoOfThree(t)
			s.runAction(n.name, "start")
			return s, n
		},
		"joined after start": func(t *testing.T) (*simulation, *fakeNode) {
			s, n := twoOfThree(t)
			n.joinDuration = time.Hour
			s.runAction(n.name, "start")
			s.now = s.now.Add(2 * time.Hour)
			return s, n
		},
		"bootstraps the cluster": func(t *testing.T) (*simulation, *fakeNode) {
			s := newSimulation(t)
			s.startAfterCrash()
			return s, s.node("db3")
		},
		"started by an operator": func(t *testing.T) (*simulation, *fakeNode) {
			s := newWaitingCluster(t)
			s.node("db1").startServerByHand()
			return s, s.node("db1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, n := prepare(t)
			n.role, n.status = "Unpromoted", donorStatus()
			if code, reason := s.runAction(n.name, "monitor"); code != ocf.Success || s.attrs[n.name]["master-galera"] != nodestate.PromotionScore {
				t.Fatalf("monitor: %v %s; want a promotion score:\n%s", code, reason, s)
			}
			before := s.now
			if code, reason := s.runAction(n.name, "promote"); code != ocf.Success || n.savedState().Phase != phase.Member {
				t.Errorf("promote: %v %s, state %s", code, reason, n.stateFile)
			}
			if took := s.now.Sub(before); took > 10*time.Second {
				t.Errorf("the promotion took %v", took)
			}
		})
	}
}

// A donor that lags behind stays unfit for reading while Pacemaker promotes it.
func TestPromotionOfLaggingDonor(t *testing.T) {
	s, n := twoOfThree(t)
	n.joinDuration = time.Hour
	s.runAction(n.name, "start")
	s.now, n.role, n.status = s.now.Add(2*time.Hour), "Unpromoted", donorStatus()
	n.status.Queued = fitness.LagLimit
	for _, action := range []string{"monitor", "promote"} {
		if code, reason := s.runAction(n.name, action); code != ocf.Success || s.attrs[n.name]["galera-unfit-for-reading"] != "true" {
			t.Errorf("%s: %v %s; want the node unfit for reading:\n%s", action, code, reason, s)
		}
	}
}

// A former donor catches up with the cluster when the other servers leave. It is the last complete server.
func TestFormerDonorKeepsRunning(t *testing.T) {
	s, n := twoOfThree(t)
	n.joinDuration = time.Hour
	s.runAction(n.name, "start")
	s.now, n.role = s.now.Add(2*time.Hour), "Unpromoted"
	n.status = mariadb.Status{ClusterStatus: mariadb.Primary, State: mariadb.StateJoined, Comment: "Joined", Committed: "1000"}
	for _, other := range s.nodes {
		if other != n {
			other.role = "Unpromoted"
		}
	}
	if code, reason := s.runAction(n.name, "monitor"); code != ocf.Success || !n.running {
		t.Errorf("monitor: %v %s; the server runs: %v", code, reason, n.running)
	}
}
