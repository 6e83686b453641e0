package main

import (
	"strings"
	"testing"

	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/system/mariadb"
)

// An operator gives up the data of db3, with an attribute on db1 and on db2. db1 keeps the attribute,
// because it joins late. The attribute must not count in a later election, in which db3 has the last
// writes.
func TestIgnoreCountsForOneElection(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(5)
	s.crashNodes(s.nodes, true)
	db1, db2, db3 := s.nodes[0], s.nodes[1], s.nodes[2]
	db1.online, db2.online = true, true
	s.runPacemaker()
	s.attrs["db1"]["galera-ignore"], s.attrs["db2"]["galera-ignore"] = "db3", "db3"
	s.runAction("db1", "monitor") // elects db2
	s.runAction("db2", "promote")
	db2.role = "Promoted"
	db1.upgrade = true
	db3.online = true
	s.runPacemaker()
	if len(s.members()) != 2 {
		t.Fatalf("db2 and db3 do not continue:\n%s", s)
	}
	s.runAction("db2", "stop")
	db2.online, db2.role = false, "Stopped"
	s.commit(5)
	s.crashNodes([]*fakeNode{db3}, true)
	db2.online, db1.upgrade = true, false
	s.runPacemaker() // fails the test if db2 bootstraps without these writes
	if len(s.members()) > 0 {
		t.Errorf("the cluster was bootstrapped without db3:\n%s", s)
	}
}

// An operator chooses db3, which is in standby, although the cluster runs. Later all servers crash.
func TestLateChoiceDoesNotCount(t *testing.T) {
	s := runWithLateOverride(t, "galera-bootstrap", "true")
	s.crashNodes(s.nodes[:2], false)
	s.node("db3").banned = false
	s.runElection() // fails the test if db3 bootstraps
	s.checkAllPromoted()
}

// An operator gives up the data of db1 although the cluster runs. Later only db1 has the last writes.
func TestLateIgnoreDoesNotCount(t *testing.T) {
	s := runWithLateOverride(t, "galera-ignore", "db1")
	s.stopInstance(s.node("db2"))
	s.commit(5)
	s.crashNodes(s.nodes[:1], true)
	s.node("db3").banned = false
	if s.runElection(); len(s.members()) > 0 {
		t.Errorf("the cluster was bootstrapped without db1:\n%s", s)
	}
}

// runWithLateOverride returns a cluster that has run for a while since an operator set a transient
// attribute on db3, which is in standby. Galera has other names for the nodes than Pacemaker.
func runWithLateOverride(t *testing.T, name, value string) *simulation {
	t.Helper()
	s := newSimulation(t)
	for _, n := range s.nodes {
		n.env["OCF_RESKEY_wsrep_cluster_address"] = "gcomm://db1.example.com,db2.example.com,db3.example.com"
	}
	s.runPacemaker()
	s.stopInstance(s.node("db3"))
	s.node("db3").banned = true
	s.attrs["db3"][name] = value
	s.commit(5)
	s.now = s.now.Add(attributesCheckInterval)
	s.runPacemaker()
	return s
}

// An operator bootstraps a new, empty cluster on db1 while the other nodes are off. Later they return with
// data of the old cluster, and db1 fails. They must not bootstrap the old cluster, because clients would
// read old data.
func TestOldClusterDoesNotReplaceNewOne(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(5)
	s.crashNodes(s.nodes, true)
	db1, others := s.nodes[0], s.nodes[1:]
	db1.online, db1.grastate, db1.innodb, db1.empty = true, "", bootstrap.NoPosition(), true
	s.runPacemaker()
	s.history, s.lastAcknowledged = "bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb", -1
	s.attrs["db1"]["galera-bootstrap"] = "true"
	s.runPacemaker()
	s.commit(100)
	for _, n := range others {
		n.online, n.mounted = true, true // so the agent cannot rename datadir
	}
	s.runPacemaker()
	s.crashNodes([]*fakeNode{db1}, true)
	s.runPacemaker()
	if len(s.members()) > 0 {
		t.Errorf("the old cluster was bootstrapped:\n%s", s)
	}
	db1.online = true
	s.runPacemaker()
	if !db1.primary || len(s.members()) != 1 {
		t.Errorf("the new cluster does not continue:\n%s", s)
	}
}

// db3 was removed from Pacemaker, but is still in wsrep_cluster_address. The CIB cannot store a record for
// it, but the operator's choice must take effect.
func TestIgnoredNodeIsNotInPacemaker(t *testing.T) {
	for attribute, value := range map[string]string{"galera-ignore": "db3", "galera-bootstrap": "true"} {
		s := newSimulation(t)
		s.runPacemaker()
		s.commit(5)
		s.crashNodes(s.nodes, true)
		s.nodes = s.nodes[:2]
		delete(s.permanent, "db3")
		s.nodes[0].online, s.nodes[1].online = true, true
		s.runPacemaker()
		s.attrs["db1"][attribute] = value
		s.runPacemaker()
		if len(s.members()) != 2 {
			t.Errorf("%s has no effect:\n%s", attribute, s)
		}
	}
}

// An operator chooses db1 to bootstrap, but has also started the server of db2 by hand. db1 must wait, or
// there would be two clusters.
func TestChosenNodeWaitsForRunningServer(t *testing.T) {
	s := newSimulation(t)
	s.crashServersAt(historyA, 10)
	s.node("db3").online = false
	s.runPacemaker()
	byHand := s.node("db2")
	(&fakeServer{s, byHand}).becomeMember()       // galera_new_cluster
	byHand.status = mariadb.Status{Unknown: true} // the server refuses all logins
	byHand.status.State = -1
	s.runPacemaker()
	s.attrs["db1"]["galera-bootstrap"] = "true"
	s.runPacemaker() // fails the test if db1 bootstraps
	s.now = s.now.Add(2 * electionQuietTime)
	s.runPacemaker()
	if shown := s.node("db1").statusMessage; !strings.Contains(shown, "pcs node standby db2") {
		t.Errorf("pcs status shows %q", shown)
	}
	s.runAction("db2", "stop")
	byHand.role = "Stopped"
	s.runPacemaker()
	if !s.node("db1").primary {
		t.Errorf("the server of db2 has stopped, but db1 does not bootstrap:\n%s", s)
	}
}

// If the resource is stopped on the chosen node, the other nodes wait, and pcs status shows the
// reason.
func TestChosenNodeWithoutInstance(t *testing.T) {
	s := newSimulation(t)
	s.crashServersAt(historyA, 10)
	s.node("db3").banned = true
	s.runPacemaker()
	s.attrs["db3"]["galera-bootstrap"] = "true"
	s.now = s.now.Add(2 * electionQuietTime)
	s.runAction("db1", "monitor")
	if shown := s.node("db1").statusMessage; !strings.Contains(shown, "db3 was chosen to bootstrap, but does not run galera") || !strings.Contains(shown, "-n galera-bootstrap -D") {
		t.Errorf("pcs status shows %q", shown)
	}
}

// An operator gives up the data of a node, but forgets "-l reboot". pcs status shows this while the server
// runs, until the attribute is deleted.
func TestPermanentAttributeIsShown(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db1")
	s.permanent["db1"]["galera-ignore"] = "db3"
	s.now = s.now.Add(attributesCheckInterval)
	s.runPromotedMonitor("db1")
	if !strings.Contains(n.statusMessage, "the permanent attribute galera-ignore has no effect") {
		t.Errorf("pcs status shows %q", n.statusMessage)
	}
	delete(s.permanent["db1"], "galera-ignore")
	s.runPromotedMonitor("db1")
	if n.statusMessage != "" {
		t.Errorf("the attribute was deleted, but pcs status shows %q", n.statusMessage)
	}
}
