package main

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/rules/nodestate"
)

// A node is promoted only when its SST is on the disk, in whatever way its server has joined.
func TestFlushAfterSST(t *testing.T) {
	for name, prepare := range map[string]func(*fakeNode){
		"in start":     func(*fakeNode) {},
		"in a monitor": func(n *fakeNode) { n.joinDuration = time.Minute },
		"in promote":   raiseCloneMax,
		"after a failed join": func(n *fakeNode) {
			n.startError = "the donor has ended"
			n.s.runAction(n.name, "start")
			n.role, n.startError = "Unpromoted", ""
		},
		"started by hand": func(n *fakeNode) {
			n.s.noStatus = true
			n.s.runAction(n.name, "start")
			n.role, n.s.noStatus = "Unpromoted", false
			n.startServerByHand()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, n := twoOfThree(t)
			n.hasUnflushedSST, n.flushesSlowly = true, true
			prepare(n)
			for range 10 {
				s.runPacemakerStep(n)
			}
			if !n.primary || n.role == "Promoted" || !slices.Contains(n.backgroundActions, flushAction) || s.attrs[n.name]["galera-state"] != "joining: "+flushingStatus {
				t.Fatalf("before the flush, the actions in the background are %v:\n%s", n.backgroundActions, s)
			}
			s.runAction(n.name, flushAction)
			s.runPacemaker()
			s.checkAllPromoted()
		})
	}
}

func TestNoFlushAfterIST(t *testing.T) {
	s, n := twoOfThree(t)
	s.runPacemaker()
	if s.checkAllPromoted(); slices.Contains(n.backgroundActions, flushAction) {
		t.Errorf("the actions in the background are %v", n.backgroundActions)
	}
}

const emptyFile = "[ERROR] mariadbd: Got error 'Size of control file is smaller than expected'\n"

// All nodes lose their power before the SST of db3 is flushed. db3 has had no clients, so the election does not need it.
func TestPowerCutBeforeFlush(t *testing.T) {
	s, n := twoOfThree(t)
	n.hasUnflushedSST, n.flushesSlowly = true, true
	s.runPacemakerStep(n)
	s.crashNodes(s.nodes, true)
	for _, n := range s.nodes {
		n.online = true
	}
	n.recoverAs, n.flushesSlowly = emptyFile, false
	s.runElection()
	s.checkAllPromoted()
}

// A power cut has emptied the files of a complete SST. The node gets another one, but only from a running cluster.
func TestPowerCutAfterSST(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db3")
	s.crashNodes([]*fakeNode{n}, true)
	n.online, n.hasUnflushedSST, n.recoverAs = true, true, emptyFile
	s.runPacemaker()
	s.checkAllPromoted()

	s.crashNodes(s.nodes, true)
	n.online, n.hasUnflushedSST, n.recoverAs = true, true, emptyFile
	if s.runAction("db3", "start"); s.attrs["db3"]["galera-position"] != nodestate.Unreadable {
		t.Errorf("without a running cluster, db3 has the attributes %v", s.attrs["db3"])
	}
}
