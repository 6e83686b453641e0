package main

import (
	"strings"
	"testing"
	"time"

	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// When a bypassed node joins, it receives later transactions of the cluster. If it crashes before its
// promotion, these must not count as transactions that the cluster lacks.
func TestBypassedNodeCrashesWhileJoining(t *testing.T) {
	s, n := twoOfThree(t)
	n.crashServerAt(historyA, 5)
	s.permanent["db3"]["galera-history"] = historyA + ":5"
	if code, reason := s.runAction("db3", "start"); code != ocf.Success || !n.running {
		t.Fatalf("start: %v %s, running %v", code, reason, n.running)
	}
	if record := s.permanent["db3"]["galera-history"]; record != historyA+":joining" {
		t.Errorf("the record of the joining node is %q", record)
	}
	n.killServer()
	s.runPacemaker()
	s.checkAllPromoted()
	if n.statusMessage != "" {
		t.Errorf("pcs status shows %q", n.statusMessage)
	}
}

// After a failed IST, Galera deletes gvwstate.dat, so the files look like those of a server that never
// joined. But it has received transactions, which must not count as transactions that the cluster lacks.
func TestISTOfBypassedNodeFails(t *testing.T) {
	s, n := twoOfThree(t)
	n.crashServerAt(historyA, 5)
	s.permanent["db3"]["galera-history"] = historyA + ":5"
	n.istFails, n.mounted = true, true // mounted, so that the agent cannot rename datadir
	if code, reason := s.runAction("db3", "start"); code != ocf.Success || n.running || n.innodb.Seqno != 6 {
		t.Fatalf("start: %v %s, running %v, position %s", code, reason, n.running, n.innodb)
	}
	if record := s.permanent["db3"]["galera-history"]; record != historyA+":joining" {
		t.Errorf("the record after the failed IST is %q", record)
	}
	n.role = "Unpromoted"
	s.runPacemaker()
	s.checkAllPromoted()
}

// A server that is ending has neither gvwstate.dat nor a socket, but its state transfer may have changed the data.
func TestJoinerEndsWithItsCluster(t *testing.T) {
	s, n := twoOfThree(t)
	n.crashServerAt(historyA, 5)
	s.permanent["db3"]["galera-history"] = historyA + ":5"
	n.joinDuration = time.Hour
	if code, reason := s.runAction("db3", "start"); code != ocf.Success || !n.isJoining() {
		t.Fatalf("start: %v %s, joining %v", code, reason, n.isJoining())
	}
	for _, node := range s.nodes {
		node.killServer()
		node.failed = node != n
	}
	n.role, n.stopping, n.gvwstate = "Unpromoted", true, nil
	s.runAction("db3", "monitor", "OCF_RESKEY_CRM_meta_interval=3000")
	if got := n.savedState().Phase; got != phase.Waiting {
		t.Fatalf("the phase is %v", got)
	}
	if record := s.permanent["db3"]["galera-history"]; record != historyA+":joining" {
		t.Errorf("the record is %q", record)
	}
}

// If the record cannot be written, a later monitor writes it. A healthy server must not be
// restarted for this.
func TestRecordIsWrittenLater(t *testing.T) {
	for name, c := range map[string]struct{ cause, fix func(*simulation, *fakeNode) }{
		"the promotion cannot write it": {
			func(s *simulation, n *fakeNode) {
				s.runPacemaker()
				s.runAction("db3", "stop")
				s.runAction("db3", "start")
				n.role, s.noRecords = "Unpromoted", true
			},
			func(s *simulation, _ *fakeNode) { s.noRecords = false }},
		"the server refuses the login, so its cluster is unknown": {
			func(_ *simulation, n *fakeNode) {
				n.status = mariadb.Status{ClusterStatus: mariadb.Primary, State: mariadb.StateSynced}
			},
			func(*simulation, *fakeNode) {}},
		"the saved state and the record are lost": {
			func(s *simulation, n *fakeNode) {
				s.runPacemaker()
				n.stateFile, s.noRecords = "", true
				delete(s.permanent["db3"], "galera-history")
			},
			func(s *simulation, _ *fakeNode) { s.noRecords = false }},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulation(t)
			n := s.node("db3")
			c.cause(s, n)
			s.runPacemaker()
			for range 2 {
				if code := s.runPromotedMonitor("db3"); code != ocf.RunningPromoted {
					t.Fatalf("monitor: %v", code)
				}
				c.fix(s, n)
			}
			if record := s.permanent["db3"]["galera-history"]; record != historyA {
				t.Errorf("the record is %q", record)
			}
		})
	}
}

// During an upgrade of the agents, the running peers may have no record. Then the record of this node counts.
func TestBypassedNodeAndPeerWithoutRecord(t *testing.T) {
	s, n := twoOfThree(t)
	for _, peer := range []string{"db1", "db2"} {
		delete(s.permanent[peer], "galera-history")
	}
	n.crashServerAt(historyA, 8)
	s.permanent["db3"]["galera-history"] = historyA + ":5"
	n.mounted = true // so that the agent cannot rename datadir
	if code, reason := s.runAction("db3", "start"); code != ocf.Success || n.running {
		t.Errorf("start: %v %s, running %v with 3 transactions that the cluster lacks", code, reason, n.running)
	}
	n.crashServerAt(historyA, 5)
	s.runAction("db3", "stop")
	if code, reason := s.runAction("db3", "start"); code != ocf.Success || !n.running {
		t.Errorf("start: %v %s, running %v", code, reason, n.running)
	}
	if record := s.permanent["db3"]["galera-history"]; record != historyA+":joining" {
		t.Errorf("the record of the joining node is %q", record)
	}
}

// db1 bootstraps a new cluster, but its record still contains the UUID of the old one. If the agent cannot
// replace the record, promote must fail: nodes with data of the old cluster could join and lose them.
func TestNewClusterNeedsRecord(t *testing.T) {
	s := newSimulation(t)
	s.node("db1").empty = true
	s.permanent["db1"]["galera-history"] = historyA // its disk was replaced
	for _, n := range s.nodes[1:] {
		n.crashServerAt(historyA, 10)
	}
	s.history = "bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb"
	s.runAction("db1", "start")
	s.attrs["db1"]["galera-bootstrap"], s.noRecords = "true", true
	if code, reason := s.runAction("db1", "promote"); code != ocf.ErrGeneric {
		t.Errorf("promote: %v %s", code, reason)
	}
}

// newClusterOfOperator returns a cluster whose nodes wait. db3 has lost its data, and an operator has created
// a new cluster there.
func newClusterOfOperator(t *testing.T) *simulation {
	t.Helper()
	s := newWaitingCluster(t)
	db3 := s.node("db3")
	db3.grastate, db3.innodb = "", bootstrap.NoPosition()
	s.history, s.lastAcknowledged = "bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb", -1
	db3.startServerByHand()
	return s
}

// db1 must not join the new cluster, also before the first monitor after the promotion of db3: an SST would
// delete the data of db1.
func TestNodeDoesNotJoinNewClusterOfOperator(t *testing.T) {
	s := newClusterOfOperator(t)
	db1, db3 := s.node("db1"), s.node("db3")
	for _, n := range []*fakeNode{db3, db1} {
		s.runAction(n.name, "monitor")
		if code, reason := s.runAction(n.name, "promote"); code != ocf.Success {
			t.Fatalf("promote on %s: %v %s", n.name, code, reason)
		}
		n.role = "Promoted"
	}
	if !db3.running || db1.running || db1.innodb.UUID != historyA {
		t.Errorf("db1 has joined the new cluster, or db3 has stopped:\n%s", s)
	}
}

// Clients write to the new cluster, and db3 loses power. The other nodes must not bootstrap the former cluster,
// which lacks these writes. An operator then chooses db3.
func TestNewClusterOfOperatorIsNotReplaced(t *testing.T) {
	s := newClusterOfOperator(t)
	db3 := s.node("db3")
	s.runPacemaker()
	s.commit(100)
	s.crashNodes([]*fakeNode{db3}, true)
	for _, online := range []bool{false, true} {
		db3.online = online
		s.runElection()
		if len(s.members()) > 0 {
			t.Fatalf("db3 online %v: a node bootstraps without a choice of the operator:\n%s", online, s)
		}
	}
	s.attrs["db3"]["galera-bootstrap"] = "true"
	s.runPacemaker()
	s.checkAllPromoted()
}

// The former cluster went on without db1, which has databases from before that cluster. db1 must not lose them
// when it joins the new cluster.
func TestNewClusterOfOperatorKeepsDatabases(t *testing.T) {
	s := newClusterOfOperator(t)
	db1 := s.node("db1")
	db1.grastate, db1.innodb, db1.databases, db1.lastWrite = "", bootstrap.NoPosition(), true, s.now
	s.permanent["db1"]["galera-history"] = historyA + ":0"
	s.runPacemaker() // fails the test if an SST replaces the databases
	// db2 has data, so db1 first pauses. But db2 never joins.
	s.now = s.now.Add(11 * time.Second)
	s.runPacemaker()
	if !db1.primary || db1.movedLogs == "" {
		t.Errorf("db1 has not joined, or its old data were not kept:\n%s", s)
	}
}

// db3 has writes that the cluster lacks. It joins with an SST, and the agent keeps the old data and binary logs.
func TestDatadirOfBypassedNodeIsRenamed(t *testing.T) {
	s, n := twoOfThree(t)
	n.crashServerAt(historyA, 8)
	s.permanent["db3"]["galera-history"] = historyA + ":5"
	s.runPacemaker()
	s.checkAllPromoted()
	if n.movedData.Seqno != 8 || n.movedLogs != "/var/lib/mysql-binlog/holdfast" {
		t.Errorf("the renamed datadir is at %v, want seqno 8; the binary logs %q were moved", n.movedData, n.movedLogs)
	}
	if !n.prepared["/var/lib/mysql-binlog"] { // it can be in datadir, and the server does not create it
		t.Errorf("the server starts without a directory for its binary logs; prepared are %v", n.prepared)
	}
}

// The redo log of db3 is not in datadir. An operator has to move it together with datadir, so pcs status shows both.
func TestDataWithRedoLogElsewhere(t *testing.T) {
	s, n := twoOfThree(t)
	n.crashServerAt(historyA, 8)
	s.permanent["db3"]["galera-history"] = historyA + ":5"
	n.otherData = []string{"/ssd/redo"}
	s.runAction("db3", "start")
	s.runAction("db3", "monitor")
	const want = "; to join with an SST, move the files out of /var/lib/mysql and /ssd/redo"
	if n.running || n.innodb.Seqno != 8 || !strings.HasSuffix(n.statusMessage, want) {
		t.Errorf("running %v, the data are at %v, and pcs status shows %q", n.running, n.innodb, n.statusMessage)
	}
}

// datadir is a mount point, so the agent cannot rename it. It tries again at each monitor, but does not log the
// error again when pcs status shows that an operator has to act.
func TestFailedRenameIsNotLoggedAgain(t *testing.T) {
	s, n := twoOfThree(t)
	n.crashServerAt(historyA, 8)
	s.permanent["db3"]["galera-history"] = historyA + ":5"
	n.mounted = true
	for i, action := range []string{"start", "monitor", "monitor", "monitor"} {
		s.runAction("db3", action)
		if logged := strings.Contains(s.output, "could not rename datadir"); logged != (i < 2) {
			t.Errorf("%s %d: logged %v:\n%s", action, i, logged, s.output)
		}
	}
}

// db3 was a member of the last view, and its data are missing. They may have contained the last writes, so
// the others must wait for an operator.
func TestNoElectionWithoutDataOfMember(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	s.commit(5)
	for _, n := range s.nodes {
		n.killServer()
	}
	n := s.node("db3")
	saved := *n
	n.empty, n.grastate, n.innodb = true, "", bootstrap.NoPosition()
	for range 3 {
		s.runPacemaker()
		s.now = s.now.Add(electionQuietTime)
	}
	if len(s.members()) > 0 {
		t.Errorf("the cluster was bootstrapped without the data of db3:\n%s", s)
	}
	n.empty, n.grastate, n.innodb = false, saved.grastate, saved.innodb
	s.runPacemaker()
	s.checkAllPromoted()
}

// An administrator restores an old CIB, with an old record or none. The monitor writes the current record
// again.
func TestRecordsAfterRestoredCIB(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	for _, old := range []string{"", historyA + ":5"} {
		s.permanent["db3"]["galera-history"] = old
		s.now = s.now.Add(attributesCheckInterval)
		if code := s.runPromotedMonitor("db3"); code != ocf.RunningPromoted || s.permanent["db3"]["galera-history"] != historyA {
			t.Errorf("monitor: %s, the record is %q", code, s.permanent["db3"]["galera-history"])
		}
	}
}

// All nodes are stopped, db3 last. Then an administrator restores an older CIB, in which db3 is still bypassed,
// although it has joined again since. The others must not bootstrap without the last writes of db3.
func TestElectionAfterRestoredCIB(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	for _, n := range s.nodes {
		s.commit(5)
		s.stopInstance(n)
	}
	s.permanent["db3"]["galera-history"] = historyA + ":1"
	s.node("db3").online = false
	s.runElection() // fails the test if db2 bootstraps
	s.node("db3").online = true
	s.runElection()
	s.checkAllPromoted()
}

// db3 is off, and the servers of db1 and db2 crash. db1 tries to join before Pacemaker has detected the
// failure of db2. It joins no cluster, so its last view is still valid, and the election must not wait for
// db3.
func TestJoinWithoutClusterRestoresRecord(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	db1, db2, db3 := s.nodes[0], s.nodes[1], s.nodes[2]
	s.stopInstance(db3)
	db3.online = false
	s.commit(5)
	db1.killServer()
	db2.killServer()
	s.stopInstance(db1)
	s.runAction("db1", "start")
	db1.role = "Unpromoted"
	s.runElection()
	s.checkAllPromoted()
}

// If the record cannot be written to the CIB, the promotion is postponed. It must not fail, because a few
// failures would ban the node.
func TestPromotionNeedsRecord(t *testing.T) {
	s, n := twoOfThree(t)
	s.noRecords = true
	s.runAction("db3", "start")
	n.role = "Unpromoted"
	if code, reason := s.runAction("db3", "promote"); code != ocf.Success || n.running {
		t.Errorf("promote: %v %s, running %v", code, reason, n.running)
	}
	s.noRecords = false
	s.runPacemaker()
	s.checkAllPromoted()
}
