package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/agents/galera/attribute"
	"holdfast/agents/galera/bootstrap"
	"holdfast/agents/galera/mariadb"
	"holdfast/internal/crm"
	"holdfast/internal/fitness"
	"holdfast/ocf"
)

// released has what the agents of released commits wrote. Never change these files.
const released = "testdata/released"

// readReleasedState returns the saved state in a copy of /run/holdfast.
func readReleasedState(t *testing.T, dir string) string {
	t.Helper()
	text, err := mariadb.ReadState(filepath.Join(released, dir))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func readReleasedAttributes(t *testing.T, file string) crm.Attributes {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(released, file))
	if err != nil {
		t.Fatal(err)
	}
	var attributes crm.Attributes
	if err := json.Unmarshal(text, &attributes); err != nil {
		t.Fatal(err)
	}
	return attributes
}

// releasedView returns a view of the CIB for the resource of the samples.
func releasedView() *cibView {
	return &cibView{settings: &settings{resource: "galera"}, log: &ocf.Log{}}
}

func TestReleasedState(t *testing.T) {
	at := func(second int) time.Time { return time.Date(2027, 1, 4, 12, 0, second, 123456789, time.UTC) }
	failure, join := time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC), time.Date(2026, 11, 30, 12, 2, 1, 0, time.UTC)
	for dir, want := range map[string]state{
		"c57256c/joining":   {phase: joining, since: join, lastProgress: join},
		"c57256c/withdrawn": {phase: failed, since: failure},
		"c57256c/crashed":   {phase: waiting, since: failure},
		"c57256c/parted":    {phase: stopped, nonPrimaryPosition: historyA + ":10"},
		"81911b5d": {
			phase: joining, since: at(1), position: historyA + ":12,0-1-12", view: "9:db1,db2", lastWrite: at(2),
			readFailed: at(3), readError: "no position: the log is empty", nonPrimaryPosition: historyA + ":11",
			recordsComplete: at(4), lastProgress: at(5), joinProgress: "caught up", historyBeforeJoin: historyA + ":10",
			hungSince: at(6), attributesChecked: at(7), degradedReason: "waiting for db3 to report a position",
		},
	} {
		got, err := parseState(readReleasedState(t, dir))
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(state{})); err != nil || diff != "" {
			t.Errorf("%s: error %v (-want +got):\n%s", dir, err, diff)
		}
	}
}

// The files of the first release remain until the next reboot, and must not override a newer state.
func TestReleasedStateIsReplaced(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(released+"/c57256c/joining")); err != nil {
		t.Fatal(err)
	}
	const saved = "phase member\n"
	if err := os.WriteFile(filepath.Join(dir, "galera"), []byte(saved), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := mariadb.ReadState(dir); err != nil || got != saved {
		t.Errorf("got %q, %v; want %q", got, err, saved)
	}
}

// An upgrade of the agent must not end a state transfer.
func TestReleasedJoinContinues(t *testing.T) {
	s, n := startLongJoin(t)
	s.runAction("db3", "demote")
	n.role, n.stateFile = "Unpromoted", readReleasedState(t, "c57256c/joining")
	if code, reason := s.runAction("db3", "monitor"); code != ocf.Success || !n.running {
		t.Errorf("monitor: %s %s, server runs: %v", code, reason, n.running)
	}
	s.now = s.now.Add(n.joinDuration)
	s.runPacemaker()
	s.checkAllPromoted()
}

// After a crash, demote leaves the position to the next monitor.
func TestReleasedCrashIsReported(t *testing.T) {
	s := newSimulation(t)
	n := s.node("db3")
	n.crashServerAt(historyA, 10)
	n.role, n.stateFile = "Unpromoted", readReleasedState(t, "c57256c/crashed")
	code, reason := s.runAction("db3", "monitor")
	if position := s.attrs["db3"]["galera-position"]; code != ocf.Success || position != historyA+":10" {
		t.Errorf("monitor: %s %s, position %q", code, reason, position)
	}
}

// A server that was stopped outside of the primary component may lack the last writes.
func TestReleasedNonPrimaryStopIsReported(t *testing.T) {
	s := newSimulation(t)
	n := s.node("db3")
	n.stopServerAt(historyA, 10, false)
	n.stateFile = readReleasedState(t, "c57256c/parted")
	if code, reason := s.runAction("db3", "start"); code != ocf.Success || s.attrs["db3"]["galera-interrupted"] != "true" {
		t.Errorf("start: %s %s, attributes %v", code, reason, s.attrs["db3"])
	}
}

func TestReleasedReports(t *testing.T) {
	at := func(seqno int64) bootstrap.Position { return bootstrap.Position{UUID: historyA, Seqno: seqno} }
	last := bootstrap.Node{Name: "db1", Reported: true, Position: at(12), View: bootstrap.View{Seqno: 12, Members: []string{"db1"}}}
	crashed := bootstrap.Node{Name: "db2", Reported: true, Position: at(11), Interrupted: true}
	crashedWithView := crashed
	crashedWithView.View = bootstrap.View{Seqno: 9, Members: []string{"db1", "db2"}, Arbitrator: true}
	incomplete := bootstrap.Node{Name: "db3", Reported: true, Position: at(10), NoGrastate: true, Denied: true}
	c := releasedView()
	for commit, nodes := range map[string][]bootstrap.Node{
		"c57256c":  {last, crashed, incomplete},
		"81911b5d": {last, crashedWithView, incomplete, {Name: "db4", Unreadable: true}},
	} {
		s := &crm.Status{Attributes: readReleasedAttributes(t, commit+"/attributes.json")}
		for _, want := range nodes {
			if diff := cmp.Diff(want, c.publishedReport(s, want.Name)); diff != "" {
				t.Errorf("%s, %s (-want +got):\n%s", commit, want.Name, diff)
			}
		}
		if elected := c.of("db1").Value(s.Attributes, attribute.Bootstrap); elected != at(12).String() || !c.of("db1").HasScore(s.Attributes) {
			t.Errorf("%s: db1 is elected at %q, has a promotion score: %v", commit, elected, c.of("db1").HasScore(s.Attributes))
		}
		if seqno := c.of("db1").Value(s.Attributes, attribute.Committed); seqno != "12" {
			t.Errorf("%s: the last seqno of db1 is %q, want 12", commit, seqno)
		}
	}
}

func TestReleasedHealth(t *testing.T) {
	c := releasedView()
	c.node, c.transient = "db5", readReleasedAttributes(t, "81911b5d/attributes.json")
	for name, want := range map[string]string{attribute.State: "the disk is full", attribute.Unfit: "true", attribute.UnfitForReading: "true"} {
		if got := c.published(t.Context(), name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestReleasedHistory(t *testing.T) {
	permanent := readReleasedAttributes(t, "81911b5d/permanent-attributes.json")
	for node, want := range map[string]bootstrap.History{
		"db1": {UUID: historyA},
		"db2": {UUID: historyA, Joining: true},
		"db3": {UUID: historyA, Bypassed: true, BypassedAt: 8, NeedsSST: true},
		"db4": {UUID: historyA, Bypassed: true, BypassedAt: 7},
	} {
		if got := releasedView().historyOf(permanent, node); got != want {
			t.Errorf("%s: got %#v, want %#v", node, got, want)
		}
	}
}

// The samples are from a node with a global read lock.
func TestReleasedFitness(t *testing.T) {
	saved, err := parseState(readReleasedState(t, "6fc590d1"))
	if err != nil || saved.phase != member {
		t.Fatalf("state %+v, %v", saved, err)
	}
	memory, err := fitness.ParseMemory(saved.fitness)
	if err != nil {
		t.Fatal(err)
	}
	published := releasedView().of("db2").ReadFitness(readReleasedAttributes(t, "6fc590d1/attributes.json"))
	for _, got := range []fitness.Value{memory.Value(), published} {
		if want := "usable desynced 2027-01-05T16:57:28.228Z"; got.String() != want {
			t.Errorf("the fitness is %q, want %q", got, want)
		}
	}
}
