package main

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// fakeAppliers are the appliers of the node n.
type fakeAppliers struct{ n *fakeNode }

func (f fakeAppliers) Effort(context.Context, int64, int64) (fitness.Effort, error) {
	return fitness.Effort{IsKnown: f.n.isDeadlocked, LastQuery: 1}, nil
}

func (f fakeAppliers) Appliers(context.Context) (int, error) { return f.n.appliers, nil }

func (f fakeAppliers) SetAppliers(_ context.Context, count int) error {
	f.n.s.countCall()
	f.n.appliers = count
	return nil
}

// Leave takes the server out of the views. Its status stays, because no applier reads the change.
func (f fakeAppliers) Leave(context.Context) error {
	if !f.n.ignoresSIGTERM {
		f.n.status.Closed, f.n.gvwstate = true, nil
		for _, peer := range f.n.s.nodes {
			peer.gvwstate = slices.DeleteFunc(slices.Clone(peer.gvwstate), func(member string) bool { return member == f.n.name })
		}
	}
	f.n.s.countCall()
	return nil
}

// deadlock returns a cluster whose writes on db1 wait for the deadlocked appliers of db2 and db3.
func deadlock(t *testing.T) *simulation {
	t.Helper()
	s := newSimulation(t)
	s.runPacemaker()
	s.floatingIP = "db1"
	for i, n := range s.nodes {
		n.status, n.work, n.appliers, n.pausedSince = synced(strconv.Itoa(600-500*min(i, 1))), mariadb.Work{Kind: fitness.DDL, IsApplier: i > 0}, 4, s.now
		n.status.IsPaused, n.status.RequestsPause, n.isDeadlocked = true, i > 0, i > 0
	}
	return s
}

// monitorFor runs the monitors of the promoted nodes for some seconds, and returns the nodes whose monitors have failed.
func (s *simulation) monitorFor(seconds int) (failed []string) {
	for range seconds {
		for _, n := range s.nodes {
			if n.role == "Promoted" && s.runPromotedMonitor(n.name) == ocf.ErrGeneric && !slices.Contains(failed, n.name) {
				failed = append(failed, n.name)
			}
		}
		s.now = s.now.Add(time.Second)
	}
	return failed
}

func TestStuckServersRestartOneAfterAnother(t *testing.T) {
	s := deadlock(t)
	db1, db2, db3 := s.node("db1"), s.node("db2"), s.node("db3")
	if failed := s.monitorFor(60); !slices.Equal(failed, []string{"db2"}) || !db2.status.Closed || db3.status.Closed {
		t.Fatalf("the monitors of %v have failed:\n%s", failed, s)
	}
	if !strings.Contains(db3.savedState().DegradedReason, "it restarts when db2") || db1.appliers != 1 {
		t.Errorf("db3 shows %q, and db1 has %d appliers", db3.savedState().DegradedReason, db1.appliers)
	}
	db2.shutdownDuration = time.Hour
	if s.runAction("db2", "demote"); !db2.wasKilled {
		t.Error("demote did not kill the stuck server")
	}
	s.stopInstance(db2)
	if failed := s.monitorFor(60); len(failed) > 0 {
		t.Fatalf("without the vote of db2, the monitors of %v have failed:\n%s", failed, s)
	}
	db2.status, db2.work, db2.isDeadlocked, db2.joinDuration = mariadb.Status{}, mariadb.Work{}, false, time.Hour
	s.runPacemakerStep(db2)
	if failed := s.monitorFor(2); !slices.Equal(failed, []string{"db3"}) || !slices.Equal(db2.donors, []string{"db1"}) {
		t.Fatalf("while db2 joins from %v, the monitors of %v have failed:\n%s", db2.donors, failed, s)
	}
	s.runAction("db3", "demote")
	db1.status, db1.work = mariadb.Status{}, mariadb.Work{}
	db1.letTimePass(time.Hour)
	if s.runPromotedMonitor("db1"); db1.appliers != 4 {
		t.Errorf("after an hour, db1 has %d appliers", db1.appliers)
	}
}

func TestStuckServerStays(t *testing.T) {
	for name, prepare := range map[string]func(*simulation){
		"no node is ahead":        func(s *simulation) { s.node("db1").status.Committed = "100" },
		"Pacemaker has no quorum": func(s *simulation) { s.noQuorum = true },
		"a peer is unmanaged":     func(s *simulation) { s.node("db1").unmanaged = true },
		"no leave in order, and no majority without it": func(s *simulation) {
			s.node("db2").ignoresSIGTERM = true
			s.runAction("db3", "stop")
			s.node("db3").online, s.node("db3").role = false, "Stopped"
		},
	} {
		s := deadlock(t)
		prepare(s)
		if failed := s.monitorFor(60); len(failed) > 0 {
			t.Errorf("%s: the monitors of %v have failed:\n%s", name, failed, s)
		}
	}
}

func TestNodeWithBadLinkDoesNotJoin(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db3")
	n.killServer()
	n.badLink = "stays out: the link loses packets"
	if s.runPacemaker(); n.running || n.savedState().DegradedReason != n.badLink {
		t.Fatalf("db3 does not wait with the reason:\n%s", s)
	}
	n.badLink = ""
	if s.runPacemaker(); n.role != "Promoted" {
		t.Errorf("db3 has not joined after the repair:\n%s", s)
	}
}
