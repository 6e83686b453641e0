package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/phase"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// released has what the agents of released commits wrote. Never change these files.
const released = "testdata/released"

// readReleasedState returns the saved state in a copy of /run/holdfast.
func readReleasedState(t *testing.T, dir string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(released, dir, "galera"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func readReleasedAttributes(t *testing.T, file string) pacemaker.Attributes {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(released, file))
	if err != nil {
		t.Fatal(err)
	}
	var attributes pacemaker.Attributes
	if err := json.Unmarshal(text, &attributes); err != nil {
		t.Fatal(err)
	}
	return attributes
}

// sampleOf returns the attributes of the resource of the samples on a node.
func sampleOf(node string) nodestate.Of { return nodestate.Of{Resource: "galera", Node: node} }

func TestReleasedState(t *testing.T) {
	at := func(second int) time.Time { return time.Date(2027, 1, 4, 12, 0, second, 123456789, time.UTC) }
	inLab := func(minute, second, nanos int) time.Time {
		return time.Date(2027, 1, 9, 10, minute, second, nanos, time.UTC)
	}
	const labHistory = "bbb15c8f-0c15-11f2-ae19-4af8c80ec216"
	for dir, want := range map[string]phase.State{
		"81911b5d": {
			Phase: phase.Joining, Since: at(1), Position: historyA + ":12,0-1-12", View: "9:db1,db2", LastWrite: at(2),
			ReadFailed: at(3), ReadError: "no position: the log is empty", NonPrimaryPosition: historyA + ":11",
			RecordsComplete: at(4), LastProgress: at(5), JoinProgress: "caught up", HistoryBeforeJoin: historyA + ":10",
			HungSince: at(6), AttributesChecked: at(7), DegradedReason: "waiting for db3 to report a position",
		},
		"1cb452ee": { // a node that has rejoined after a crash
			Phase: phase.Member, Since: inLab(18, 3, 190616790), Position: labHistory + ":45,0-1-42", LastWrite: inLab(17, 56, 969107733),
			RecordsComplete: inLab(17, 54, 655696499), LastProgress: inLab(18, 3, 190616790), HistoryBeforeJoin: labHistory,
			AttributesChecked: inLab(18, 3, 748769442),
		},
	} {
		got, err := phase.ParseState(readReleasedState(t, dir))
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: error %v (-want +got):\n%s", dir, err, diff)
		}
	}
}

func TestReleasedReports(t *testing.T) {
	at := func(seqno int64) bootstrap.Position { return bootstrap.Position{UUID: historyA, Seqno: seqno} }
	last := bootstrap.Node{Name: "db1", Reported: true, Position: at(12), View: bootstrap.View{Seqno: 12, Members: []string{"db1"}}}
	crashed := bootstrap.Node{Name: "db2", Reported: true, Position: at(11), Interrupted: true}
	crashed.View = bootstrap.View{Seqno: 9, Members: []string{"db1", "db2"}, Arbitrator: true}
	incomplete := bootstrap.Node{Name: "db3", Reported: true, Position: at(10), NoGrastate: true, Denied: true}
	s := &resource.Status{Status: &pacemaker.Status{Attributes: readReleasedAttributes(t, "81911b5d/attributes.json")}, Own: sampleOf("db1")}
	for _, want := range []bootstrap.Node{last, crashed, incomplete, {Name: "db4", Unreadable: true}} {
		got, err := s.Report(want.Name)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s (-want +got):\n%s", want.Name, diff)
		}
	}
	if elected := sampleOf("db1").Value(s.Attributes, nodestate.Bootstrap); elected != at(12).String() || !sampleOf("db1").HasScore(s.Attributes) {
		t.Errorf("db1 is elected at %q, has a promotion score: %v", elected, sampleOf("db1").HasScore(s.Attributes))
	}
	if seqno := sampleOf("db1").Value(s.Attributes, nodestate.Committed); seqno != "12" {
		t.Errorf("the last seqno of db1 is %q, want 12", seqno)
	}
}

func TestReleasedHealth(t *testing.T) {
	transient := readReleasedAttributes(t, "81911b5d/attributes.json")
	for name, want := range map[string]string{nodestate.State: "the disk is full", nodestate.Unfit: "true", nodestate.UnfitForReading: "true"} {
		if got := sampleOf("db5").Value(transient, name); got != want {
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
		if got := (resource.Records{Own: sampleOf("db1"), Permanent: permanent}).History(node); got != want {
			t.Errorf("%s: got %#v, want %#v", node, got, want)
		}
	}
}

// The samples are from a node with a global read lock.
func TestReleasedFitness(t *testing.T) {
	saved, err := phase.ParseState(readReleasedState(t, "6fc590d1"))
	if err != nil || saved.Phase != phase.Member {
		t.Fatalf("state %+v, %v", saved, err)
	}
	memory, err := fitness.ParseMemory(saved.Fitness)
	if err != nil {
		t.Fatal(err)
	}
	published := sampleOf("db2").ReadFitness(readReleasedAttributes(t, "6fc590d1/attributes.json"))
	for _, got := range []fitness.Value{memory.Value(), published} {
		if want := "usable desynced 2027-01-05T16:57:28.228Z"; got.String() != want {
			t.Errorf("the fitness is %q, want %q", got, want)
		}
	}
}
