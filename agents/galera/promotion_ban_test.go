package main

import (
	"testing"

	"holdfast/internal/rules/nodestate"
	"holdfast/ocf"
)

const (
	promotionBan       = "cli-ban-galera-clone-on-db2"
	promotionBanReason = "a constraint forbids the promotion of db2; run: pcs constraint delete " + promotionBan
)

// After a crash of all servers, the node that may not be promoted must not keep the others from joining.
func TestPromotionBan(t *testing.T) {
	s := newSimulation(t)
	s.crashServersAt(historyA, 10)
	banned := s.node("db2")
	banned.promotionBan = promotionBan
	s.runElection()
	if s.node("db1").role != "Promoted" || s.node("db3").role != "Promoted" {
		t.Errorf("db1 and db3 are not both promoted:\n%s", s)
	}
	if banned.statusMessage != promotionBanReason {
		t.Errorf("pcs status shows %q for db2", banned.statusMessage)
	}
	banned.promotionBan = ""
	s.runElection()
	s.checkAllPromoted()
}

// All nodes have the same data. The node that would win otherwise may not be promoted, so another one
// bootstraps.
func TestPromotionBanOfEqualNode(t *testing.T) {
	s := newSimulation(t)
	s.crashServersAt(historyA, 10)
	s.node("db3").promotionBan = "no-database-on-db3"
	s.runElection()
	if s.node("db1").role != "Promoted" || s.node("db2").role != "Promoted" {
		t.Errorf("db1 and db2 are not both promoted:\n%s", s)
	}
}

// The server joins at the start of the resource, but is not promoted.
func TestPromotionBanOfJoiningNode(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	banned := s.node("db2")
	banned.promotionBan = promotionBan
	s.stopInstance(banned)
	for range 2 { // the reason stays
		s.runPacemaker()
		if banned.role != "Unpromoted" || banned.statusMessage != promotionBanReason {
			t.Errorf("db2 is %s, and pcs status shows %q", banned.role, banned.statusMessage)
		}
	}
	banned.promotionBan = ""
	s.runElection()
	s.checkAllPromoted()
}

// An operator starts the server of a waiting node that may not be promoted. pcs status shows the reason.
func TestPromotionBanOfManualServer(t *testing.T) {
	s := newWaitingCluster(t)
	banned := s.node("db2")
	banned.promotionBan = promotionBan
	banned.startServerByHand()
	for range 2 { // the first monitor may clear an older message
		s.runAction("db2", "monitor")
	}
	if score := s.attrs["db2"]["master-galera"]; score != "" || banned.statusMessage != promotionBanReason {
		t.Errorf("the promotion score is %q, and pcs status shows %q", score, banned.statusMessage)
	}
}

// Only db2 has the last writes. No other node may bootstrap.
func TestPromotionBanOfElectedNode(t *testing.T) {
	s := newSimulation(t)
	s.crashServersAt(historyA, 10)
	elected := s.node("db2")
	elected.crashServerAt(historyA, 12)
	elected.promotionBan = promotionBan
	s.runElection()
	for _, n := range s.nodes {
		if n.running || n.statusMessage != promotionBanReason {
			t.Errorf("%s: pcs status shows %q, and the server runs: %v", n.name, n.statusMessage, n.running)
		}
	}
	elected.promotionBan = ""
	s.runElection()
	s.checkAllPromoted()
}

// All nodes have the same data, and db3 is elected, but its server does not start there. Then another node
// must be elected.
func TestElectionAfterFailedPromotion(t *testing.T) {
	s := newSimulation(t)
	s.crashServersAt(historyA, 10)
	for _, n := range s.nodes {
		s.runAction(n.name, "start")
		n.role = "Unpromoted"
	}
	db3 := s.node("db3")
	db3.startError = "[ERROR] SSL error: Unable to get private key"
	if code, _ := s.runAction("db3", "promote"); code == ocf.Success {
		t.Fatal("the promotion of db3 succeeded")
	}
	s.runAction("db3", "demote")
	s.stopInstance(db3)
	s.attrs["db3"]["fail-count-galera#promote_0"] = "1" // Pacemaker sets it
	s.runAction("db3", "start")
	if s.attrs["db2"]["master-galera"] != nodestate.PromotionScore || s.attrs["db3"]["master-galera"] != "" {
		t.Errorf("db2 was not elected:\n%s", s)
	}
}
