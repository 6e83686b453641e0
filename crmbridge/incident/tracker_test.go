package incident

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"
)

// TestRecordWhileServerIsUnfit: the first record of an incident is written when the service is up
// again, although the server is still not healthy.
func TestRecordWhileServerIsUnfit(t *testing.T) {
	tracker := NewTracker("db2")
	for _, e := range eventsOf(t, "0.000 attribute galera-unfit db1 true",
		"0.050 begun vip stop db1", "0.100 ended vip stop db1", "0.110 begun vip start db2", "0.120 address+ db2", "0.150 ended vip start db2",
	) {
		tracker.Observe(e)
	}
	records := tracker.Advance(noon().Add(150*time.Millisecond + settleTime))
	if len(records) != 1 {
		t.Fatalf("%d records after the service was up again, want 1", len(records))
	}
	if r := records[0]; !r.Open || r.Outcome != Restored || r.Interruption() == 0 {
		t.Errorf("open %v, %s, interruption %v; want an open record with the service restored", r.Open, r.Outcome, r.Interruption())
	}
	cleared := parseEvent(t, "20.000 attribute galera-unfit db1", 40)
	tracker.Observe(cleared)
	records = tracker.Advance(cleared.Seen.Wall.Add(settleTime))
	if len(records) != 1 || records[0].Open || records[0].Revision != 2 {
		t.Errorf("after the server is healthy again: %+v", records)
	}
}

// TestDeletedAttributeAndFailure: when a node leaves the cluster, its CIB loses the attribute of a server
// that hangs. The server still hangs.
func TestDeletedAttributeAndFailure(t *testing.T) {
	state := newCluster()
	for _, e := range healthyCluster() {
		state.apply(e)
	}
	hang, cleared := parseEvent(t, "0.000 hangs db1 0", 20), parseEvent(t, "5.000 attribute galera-unfit db1", 21)
	if _, unreported := groupEvents(state, []Event{hang, cleared}); unreported[0].end.Kind == "" {
		t.Error("the agent deleted the attribute, but the failure has not ended")
	}
	cleared.Initial = true
	if _, unreported := groupEvents(state, []Event{hang, cleared}); unreported[0].end.Kind != "" {
		t.Error("the node left the cluster, and the failure has ended")
	}
}

// TestReplayState: after ReplayState, later incidents have the same records as after Replay.
func TestReplayState(t *testing.T) {
	events := eventsOf(t,
		"0.000 failed vip monitor db1", "0.060 begun vip stop db1", "0.100 ended vip stop db1",
		"0.110 begun vip start db3", "0.120 address+ db3", "0.150 ended vip start db3",
		"900.000 left db3", "900.050 lost db3", "900.100 begun vip start db2", "900.120 address+ db2", "900.150 ended vip start db2",
	)
	first := len(events) - 5
	replayed := NewTracker("db2")
	before := replayed.Replay(events[:first])
	before = append(before, replayed.advanceUntil(events[first].Seen.Wall)...)
	want := append(replayed.Replay(events[first:]), replayed.Unfinished()...)
	if len(before) == 0 || len(want) == 0 {
		t.Fatalf("%d records before and %d after", len(before), len(want))
	}
	tracker := NewTracker("db2")
	tracker.ReplayState(events[:first])
	got := append(tracker.Replay(events[first:]), tracker.Unfinished()...)
	got = slices.DeleteFunc(got, func(r Record) bool { return r.ID == before[0].ID }) // the first incident is still kept
	if !reflect.DeepEqual(got, want) {
		t.Errorf("after ReplayState:\n%+v\nwant:\n%+v", got, want)
	}
}

// TestReplayStateWithClockStep: if the clock was set long before an incident, the rebuilt record has
// the wall times after the clock step.
func TestReplayStateWithClockStep(t *testing.T) {
	const step = -time.Hour
	early, late := eventsOf(t, "0.000 standby db2", "600.000 unstandby db2"), eventsOf(t, "1200.000 standby db3")
	early[len(early)-1].At.Wall = early[len(early)-1].At.Wall.Add(step)
	early[len(early)-1].Seen.Wall = early[len(early)-1].At.Wall
	last := late[len(late)-1]
	last.At.Wall, last.Seen.Wall, last.CIB = last.At.Wall.Add(step), last.At.Wall.Add(step), "0.5.90"
	tracker := NewTracker("db2")
	tracker.ReplayState(early)
	tracker.Replay([]Event{last})
	records := tracker.Unfinished()
	if r := records[len(records)-1]; !r.Begin.At.Equal(last.Seen.Wall) {
		t.Errorf("the record begins at %v, want %v", r.Begin.At, last.Seen.Wall)
	}
}

// TestOverlappingIncidentsAreRemoved: the tracker removes all events of an incident together, even if
// the next incident began before its end. If some of them remained, they would look like a new
// incident.
func TestOverlappingIncidentsAreRemoved(t *testing.T) {
	tracker := NewTracker("db2")
	events := eventsOf(t,
		"0.000 token 267", "0.500 left db1", "0.550 lost db1", "0.600 fence db1", "0.700 begun vip start db2", "0.710 address+ db2",
		"0.750 ended vip start db2", "3.000 fenced db1", "3.010 down db1", "4.000 link- db1", "4.100 transition 31 pe-input-26",
		"4.200 begun vip monitor db2", "4.250 ended vip monitor db2", "5.000 joined db1", "5.100 joining db1", "5.500 member db1",
		"6.000 begun galera start db1", "14.000 ended galera start db1", "14.100 begun galera promote db1", "14.200 ended galera promote db1",
		"14.300 begun galera monitor db1", "14.400 ended galera monitor db1",
	)
	records := newest(tracker.Replay(events))
	end := events[len(events)-1].Seen.Wall
	records = newest(append(records, tracker.advanceUntil(end.Add(10*time.Second))...))
	if len(records) != 2 {
		t.Fatalf("%d incidents, want 2: %+v", len(records), records)
	}
	for after := 10 * time.Second; after < 5*time.Minute; after += time.Second {
		for _, r := range tracker.Advance(end.Add(after)) {
			t.Errorf("%v later: a new record of %s", after, r.Cause.Kind)
		}
	}
	if len(tracker.events) > 0 {
		t.Errorf("%d events are still kept", len(tracker.events))
	}
}

// TestUnfinished: Unfinished returns the record of an open incident, and returns it only once.
func TestUnfinished(t *testing.T) {
	events := eventsOf(t, "0.000 failed vip monitor db1", "0.060 begun vip stop db1", "0.100 ended vip stop db1", "0.110 begun vip start db3")
	tracker := NewTracker("db2")
	if early := tracker.Replay(events); len(early) > 0 {
		t.Fatalf("records too early: %+v", early)
	}
	records := tracker.Unfinished()
	if len(records) != 1 || !records[0].Open || records[0].Revision != 1 || records[0].Cause.Kind != AddressLost {
		t.Fatalf("want one open record: %+v", records)
	}
	end := events[len(events)-1].Seen.Wall.Add(10 * time.Second)
	if later := tracker.advanceUntil(end); len(later) != 0 {
		t.Fatalf("%d records later: %+v", len(later), later)
	}
	if again := tracker.Unfinished(); len(again) > 0 {
		t.Errorf("the same record again: %+v", again)
	}
}

// TestRecordDelay: a log message that arrives late does not delay the record of an incident whose
// last phase has ended.
func TestRecordDelay(t *testing.T) {
	events := eventsOf(t,
		"0.000 failed vip monitor db1", "0.060 begun vip stop db1", "0.100 ended vip stop db1",
		"0.110 begun vip start db3", "0.120 address+ db3", "0.150 ended vip start db3", "0.200 transition 31 pe-input-26",
	)
	late := &events[len(events)-1].Seen
	late.Wall, late.Mono = late.Wall.Add(800*time.Millisecond), late.Mono+800*time.Millisecond
	tracker := NewTracker("db2")
	if early := tracker.Replay(events); len(early) > 0 {
		t.Fatalf("records too early: %+v", early)
	}
	phase := noon().Add(150 * time.Millisecond)
	records := tracker.advanceUntil(phase.Add(maxRecordDelay + time.Millisecond))
	if len(records) != 1 || !records[0].LastPhase().Equal(phase) {
		t.Errorf("%v after the last phase: %+v; want one record", maxRecordDelay, records)
	}
}

// TestJoinProgress: during a state transfer, each monitor publishes how much the server has received.
// Only the first message changes the record, also if the server was unfit until its failure.
func TestJoinProgress(t *testing.T) {
	tracker := NewTracker("db2")
	tracker.Replay(eventsOf(t,
		"0.000 attribute galera-unfit db3 true", "1000.000 failed galera monitor db3 7", "1000.100 begun galera stop db3",
		"1000.300 attribute galera-unfit db3", "1000.500 ended galera stop db3",
		"1000.600 begun galera start db3", "1030.600 ended galera start db3",
	))
	tracker.advanceUntil(noon().Add(1033 * time.Second))
	var records []Record
	before := ""
	for i := range 20 {
		line := fmt.Sprintf("%d.000 attribute galera-state db3 joining since 2026-11-23T12:16:41Z: %d MB received", 1033+3*i, 100*i)
		e := parseEvent(t, line, 40+i)
		e.Change.Before, before = before, e.Change.Value
		records = append(records, tracker.Replay([]Event{e})...)
	}
	if records = append(records, tracker.advanceUntil(noon().Add(1120*time.Second))...); len(records) != 1 {
		t.Errorf("%d records after 20 messages, want 1", len(records))
	}
}

// TestReasonOfUnfitServer: the record has the reason why a server is unfit, also if its agent had
// published another message before.
func TestReasonOfUnfitServer(t *testing.T) {
	events := eventsOf(t, "0.000 attribute galera-unfit db1 true", "0.002 attribute galera-state db1 disk full")
	events[len(events)-1].Change.Before = "Donor/Desynced: may lag behind the cluster"
	r := track(events)[0]
	if r.Cause.Kind != DatabaseUnfit || len(r.Cause.Evidence) != 2 {
		t.Errorf("want the cause database-unfit, with the message as evidence: %+v", r.Cause)
	}
}

// TestLateEventsAreRemoved: the last events of an incident are removed with it. Otherwise they
// could look like signs of the next one.
func TestLateEventsAreRemoved(t *testing.T) {
	tracker := NewTracker("db2")
	events := eventsOf(t,
		"0.000 failed vip monitor db1", "0.060 begun vip stop db1", "0.100 ended vip stop db1", "0.110 begun vip start db3", "0.120 address+ db3",
		"0.150 ended vip start db3", "0.300 view db2 Primary 2", "2.500 lost db1",
	)
	records := newest(tracker.Replay(events))
	end := events[len(events)-1].Seen.Wall
	records = newest(append(records, tracker.advanceUntil(end.Add(10*time.Second))...))
	if len(records) != 2 {
		t.Fatalf("%d incidents, want 2: %+v", len(records), records)
	}
	for after := 110 * time.Second; after < 3*time.Minute; after += 50 * time.Millisecond {
		for _, r := range tracker.Advance(end.Add(after)) {
			t.Errorf("%v later: a new record of %s from %v", after, r.Cause.Kind, r.Begin)
		}
	}
}

// TestResourcesOfNewCluster: the tracker keeps the resources of a new cluster when it removes the
// event AnotherCluster.
func TestResourcesOfNewCluster(t *testing.T) {
	at := func(s int) Moment { return Moment{Wall: noon().Add(time.Duration(s) * time.Second)} }
	tracker := NewTracker("db2")
	tracker.Observe(Event{Kind: AnotherCluster, Source: FromCIB, Observer: "db2", At: at(0), Seen: at(0), CIB: "0.1.0"})
	tracker.Observe(Event{Kind: ResourceKnown, Source: FromCIB, Observer: "db2", At: at(20), Seen: at(20), CIB: "0.2.0", Known: ResourceInfo{Resource: "galera", Role: RoleDatabase}})
	tracker.applyBefore(at(10).Wall)
	unfit := Event{Kind: AttributeChanged, Source: FromCIB, Observer: "db2", Node: "db1", At: at(30), CIB: "0.2.1", Change: Change{Name: "galera-unfit", Value: "true"}}
	if !tracker.isRelevant(unfit) {
		t.Error("an attribute of the new galera resource is not relevant")
	}
}

// TestIncidentWithoutEnd: an incident that Pacemaker does not finish is closed after a while if the
// service is up, but not while the service is down.
func TestIncidentWithoutEnd(t *testing.T) {
	broken := []string{
		"0.000 died db1", "0.500 failed galera monitor db1 7", "0.600 begun vip stop db1", "0.700 ended vip stop db1",
	}
	moved := []string{"0.800 begun vip start db2", "0.900 ended vip start db2"}
	for _, c := range []struct {
		name  string
		lines []string
		isUp  bool
	}{
		{"the server stays down, and the floating IP moves", slices.Concat(broken, moved), true},
		{"the server stays down, and the floating IP cannot move", broken, false},
		{"a node loses power after a request to shut down", []string{"0.000 shutdown db1", "0.500 lost db1", "0.600 fence db1", "2.000 fenced db1", "2.010 down db1"}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			tracker := NewTracker("db2")
			records := append(tracker.Replay(eventsOf(t, c.lines...)), tracker.advanceUntil(noon().Add(time.Hour))...)
			if isKept := len(tracker.events) > 0; isKept == c.isUp {
				t.Errorf("%d events are kept after an hour", len(tracker.events))
			}
			if last := records[len(records)-1]; last.Open == c.isUp {
				t.Errorf("the last record is open: %v", last.Open)
			}
		})
	}
}

// TestServiceUp: the record of an incident that did not affect the service shows that the service was
// up. It does not show this if the server was not monitored, or if a client got no answer.
func TestServiceUp(t *testing.T) {
	for _, c := range []struct {
		name  string
		lines []string
		want  bool
	}{
		{"standby", []string{"0.000 standby db2"}, true},
		{"standby during maintenance", []string{"0.000 maintenance", "5.000 died db1", "600.000 standby db2"}, false},
		{"standby during maintenance of another node", []string{"0.000 maintenance db1", "5.000 died db1", "600.000 standby db2"}, false},
		{"standby while a client gets no answer", []string{"0.000 probe-", "100.000 standby db3"}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			records := newest(track(eventsOf(t, c.lines...)))
			r := records[len(records)-1]
			if r.Cause.Kind != NodeStandby || r.Outcome != Unaffected || r.ServiceUp().Known() != c.want {
				t.Errorf("%s, %s, service up at %v; want %v", r.Cause.Kind, r.Outcome, r.ServiceUp(), c.want)
			}
		})
	}
}

// TestLongInterruptionOfClient: if only a client reported an interruption, only its next good
// answer ends the interruption.
func TestLongInterruptionOfClient(t *testing.T) {
	records := newest(track(eventsOf(t,
		"0.000 probe-", "300.000 move vip db2", "300.030 begun vip stop db1", "300.050 ended vip stop db1",
		"300.070 begun vip start db2", "300.100 ended vip start db2", "900.000 transition 31 pe-input-26", "1200.000 probe+",
	)))
	r := records[0]
	if r.Cause.Kind != ServiceUnseen || r.Interruption() != 20*time.Minute || r.From != "db1" || r.Revision != 2 {
		t.Errorf("want the cause service-unseen, an interruption of 20 minutes on db1, and revision 2: %+v", r)
	}
}

// TestLongInterruptionAfterMove: the tracker keeps the incident of a move until the client gets a good
// answer, even after 15 minutes.
func TestLongInterruptionAfterMove(t *testing.T) {
	records := newest(track(eventsOf(t,
		"0.000 move vip db2", "0.030 begun vip stop db1", "0.040 probe-", "0.050 ended vip stop db1",
		"0.070 begun vip start db2", "0.100 ended vip start db2", "300.000 transition 31 pe-input-26", "900.030 probe+",
	)))
	if r := records[0]; len(records) != 1 || r.Interruption() != 15*time.Minute || r.Outcome != Restored {
		t.Errorf("want one record, with an interruption of 15 minutes: %+v", records)
	}
}

// TestStopAfterServerRestart: during an upgrade, crmbridge can stop shortly after the server was
// restarted. The interruption must be recorded.
func TestStopAfterServerRestart(t *testing.T) {
	tracker := NewTracker("db2")
	tracker.Replay(eventsOf(t, "0.000 maintenance", "30.000 unit-stopped db1", "33.000 synced db1"))
	records := tracker.Unfinished()
	if len(records) != 1 || records[0].Cause.Kind != Maintenance || records[0].Interruption() != 3*time.Second {
		t.Errorf("want one record, with the cause maintenance and an interruption of 3 s: %+v", records)
	}
}

// TestRestartWhileServerIsDown: an upgrade restarts crmbridge while the server is stopped, or a reboot
// ends crmbridge after the server has disconnected from its peers, but before it has ended. The new
// process ends the interruption in the last record of the old one. Pacemaker's state must not end
// it: during maintenance, it shows the server as promoted.
func TestRestartWhileServerIsDown(t *testing.T) {
	for _, stop := range []string{"unit-stopped", "disconnecting"} {
		before := NewTracker("db2")
		before.Replay(eventsOf(t, "0.000 maintenance", "30.000 "+stop+" db1"))
		stopped := before.Unfinished()
		last := stopped[len(stopped)-1]
		after := NewTracker("db2")
		after.Resume(last)
		records := after.Replay(eventsOf(t, "40.000 gap journal 2", "42.000 initial-history galera db1 Promoted", "60.000 synced db1", "70.000 synced db1"))
		if len(records) != 1 {
			t.Fatalf("%s: want one record: %+v", stop, records)
		}
		r := records[0]
		isNext := r.ID == last.ID && r.Revision == last.Revision+1
		if !isNext || r.Cause.Kind != Maintenance || !r.Planned || r.Interruption() != 30*time.Second || len(r.Gaps) != 1 {
			t.Errorf("%s: want the next revision of %s, planned, with an interruption of 30 s and one gap: %+v", stop, last.ID, r)
		}
	}
}

// TestNodeInMaintenanceLosesPower: the incident is open until the floating IP is started on
// another node.
func TestNodeInMaintenanceLosesPower(t *testing.T) {
	lost := []string{"0.000 maintenance db1", "60.000 left db1", "60.050 lost db1", "60.100 fence db1", "62.000 fenced db1", "62.010 down db1"}
	moved := []string{"62.100 begun vip start db2", "62.200 ended vip start db2"}
	for _, c := range []struct {
		lines []string
		want  Outcome
	}{{lost, Down}, {slices.Concat(lost, moved), Restored}} {
		records := newest(track(eventsOf(t, c.lines...)))
		r := records[len(records)-1]
		if r.Cause.Kind != NodeLost || r.Outcome != c.want || r.Open != (c.want == Down) {
			t.Errorf("%s, %s, open %v; want %s", r.Cause.Kind, r.Outcome, r.Open, c.want)
		}
	}
}
