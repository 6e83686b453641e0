package main

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/wsrep"
)

// All nodes lose power during a long ALTER TABLE. grastate.dat marks the data of all nodes as
// incomplete, and Galera refuses to bootstrap with it.
func TestPowerCutDuringDDL(t *testing.T) {
	for name, prepare := range map[string]func(*simulation){
		"all nodes are members": func(*simulation) {},
		"one node is stopped": func(s *simulation) {
			s.stopInstance(s.node("db1"))
			s.node("db1").banned = true
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulation(t)
			s.runPacemaker()
			prepare(s)
			s.commit(5)
			s.crashDuringDDL(s.nodes, true)
			for _, n := range s.nodes {
				n.online = true
			}
			s.runElection()
			if n := s.node("db3"); !n.primary || n.innodb.Seqno != 5 || n.innodb.UUID != historyA {
				t.Fatalf("the cluster does not continue from transaction 5:\n%s", s)
			}
			s.node("db1").banned = false
			s.runPacemaker()
			s.checkAllPromoted()
		})
	}
}

// db1 is off for repair. db2 and db3 lose power and return. Their redo log is outside of datadir.
func TestPowerCutWithSeparateRedoLog(t *testing.T) {
	s := newSimulation(t)
	for _, n := range s.nodes {
		n.redoLogDir = "/ssd/redo"
	}
	s.runPacemaker()
	s.stopInstance(s.nodes[0])
	s.nodes[0].online = false
	s.commit(5)
	s.crashNodes(s.nodes, true)
	s.nodes[1].online, s.nodes[2].online = true, true
	s.runElection()
	s.checkAllPromoted()
}

// The command that pcs status shows must work, even if grastate.dat marks the data as incomplete.
func TestChosenNodeWithDeniedData(t *testing.T) {
	s := newSimulation(t)
	for i, n := range s.nodes {
		n.crashServerAt(historyA, int64(10+i))
		n.writeGrastate(wsrep.Grastate{Version: "2.1", Position: bootstrap.NoPosition()})
	}
	s.lastAcknowledged = 12
	s.runPacemaker()
	s.now = s.now.Add(2 * electionQuietTime)
	s.runPacemaker()
	const remedy = "crm_attribute -l reboot -N db3 -n galera-bootstrap -v true"
	if shown := s.node("db3").statusMessage; !strings.Contains(shown, remedy) {
		t.Fatalf("pcs status shows %q", shown)
	}
	s.attrs["db3"]["galera-bootstrap"] = "true" // the effect of the command
	s.runPacemaker()
	s.checkAllPromoted()
}

// newSimulationDuringSST returns a simulation in which db1 is off, and db2 receives an SST from db3.
func newSimulationDuringSST(t *testing.T) *simulation {
	t.Helper()
	s := newSimulation(t)
	s.runPacemaker()
	db1, db2 := s.nodes[0], s.nodes[1]
	s.stopInstance(db1)
	db1.online = false
	s.stopInstance(db2)
	s.commit(5)
	db2.grastate, db2.joinDuration = "", time.Hour
	s.runAction("db2", "start")
	return s
}

// db1 is off for repair. While db2 receives an SST from db3, both lose power. db3 has all data, so the
// election must not wait for db1.
func TestPowerCutDuringSST(t *testing.T) {
	for name, recovered := range map[string]string{
		"no data": "", "unreadable data": "[ERROR] InnoDB: Corrupted page\n",
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulationDuringSST(t)
			db1, db2, db3 := s.nodes[0], s.nodes[1], s.nodes[2]
			s.crashNodes(s.nodes, true)
			db2.recoverAs, db2.joinDuration = recovered, 0
			db2.online, db3.online = true, true
			s.runElection()
			if !db3.primary {
				t.Errorf("db3 waits for db1:\n%s", s)
			}
			db1.online = true
			s.runPacemaker()
			s.checkAllPromoted()
		})
	}
}

// db1 is off for repair. The server of db2 crashes while it receives an SST from db3. So db3 loses the
// majority, and Pacemaker stops its server. db3 has all data, and must not wait for db1.
func TestJoinerCrashesDuringSST(t *testing.T) {
	s := newSimulationDuringSST(t)
	db2, db3 := s.nodes[1], s.nodes[2]
	db2.role = "Unpromoted"
	s.crashNodes([]*fakeNode{db2}, false)
	db2.joinDuration = 0
	s.runElection()
	if !db3.primary || !db2.primary {
		t.Errorf("db3 waits for db1:\n%s", s)
	}
}

// db2 and db3 crash. db2 is elected and continues with db1, while db3 cannot join. Then all nodes lose power
// while db2 receives an SST from db1. db2 and db3 return. The last view of db3 has only them as members, but
// they must wait for db1.
func TestInterruptedSSTAfterBootstrap(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	db1, db2, db3 := s.nodes[0], s.nodes[1], s.nodes[2]
	s.stopInstance(db1)
	db1.online = false
	s.commit(5)
	s.crashNodes([]*fakeNode{db2, db3}, false)
	db2.innodb.Seqno++
	for range 10 {
		if s.runPacemakerStep(db3); s.runPacemakerStep(db2) && db2.primary {
			break
		}
	}
	db3.missing = map[string]bool{"/var/lib/mysql": true}
	db1.online = true
	s.runPacemaker()
	s.commit(5)
	s.stopInstance(db2)
	db2.grastate, db2.joinDuration = "", time.Hour
	s.runAction("db2", "start")
	s.crashNodes(s.nodes, true)
	db2.joinDuration, db3.missing = 0, nil
	db2.online, db3.online = true, true
	s.runElection() // fails the test if db3 bootstraps without the writes of db1
	if len(s.members()) > 0 || db3.innodb.Seqno != 5 {
		t.Fatalf("db2 and db3 do not wait for db1:\n%s", s)
	}
	db1.online = true
	s.runPacemaker()
	s.checkAllPromoted()
}

// db3 was recorded as bypassed after its SST was interrupted. It joins, but only after its unreadable data are set aside.
func TestInterruptedSSTOfBypassedNode(t *testing.T) {
	s, n := twoOfThree(t)
	n.crashServerAt(historyA, 8)
	s.permanent["db3"]["galera-history"] = historyA + ":5"
	n.grastate, n.recoverAs, n.mounted = deniedGrastate, "[ERROR] InnoDB: Corrupted page\n", true
	s.runAction("db3", "start")
	s.runAction("db3", "monitor")
	if n.running || s.attrs["db3"]["galera-position"] != nodestate.Unreadable || !strings.HasSuffix(n.statusMessage, "move the files out of /var/lib/mysql") {
		t.Fatalf("datadir cannot be renamed, and pcs status shows %q:\n%s", n.statusMessage, s)
	}
	n.mounted, n.role = false, "Unpromoted"
	s.runElection()
	s.checkAllPromoted()
	if n.movedData.Seqno != 8 {
		t.Errorf("the renamed datadir is at %v, want seqno 8", n.movedData)
	}
}
