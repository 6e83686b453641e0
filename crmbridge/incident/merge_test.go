package incident

import (
	"bytes"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/golden"
)

// TestMergeRecordings merges the records that all nodes have of a recorded fault.
func TestMergeRecordings(t *testing.T) {
	faults := map[string]int{ // number of merged records
		"planned-move": 1, "standby": 2, "mariadb-killed": 1, "database-hung": 1, "address-lost": 1, "power-cut": 2,
		"cable-out":   2, // the disconnected node has a record of its own
		"quorum-lost": 1, "cluster-lost": 1, "node-returned": 1,
	}
	for _, fault := range slices.Sorted(maps.Keys(faults)) {
		t.Run(fault, func(t *testing.T) {
			var records []Record
			for _, file := range files(t, "testdata/"+fault+"-*.events.jsonl") {
				records = append(records, track(readEvents(t, file))...)
			}
			merged := Merge(records)
			var out bytes.Buffer
			for _, r := range merged {
				printRecord(&out, r)
			}
			if len(merged) != faults[fault] {
				t.Errorf("%d records, want %d:\n%s", len(merged), faults[fault], out.String())
			}
			golden.Compare(t, filepath.Join("testdata", fault+".merged"), out.String())
			slices.Reverse(records)
			var again bytes.Buffer
			for _, r := range Merge(records) {
				printRecord(&again, r)
			}
			if again.String() != out.String() {
				t.Errorf("the result depends on the order of the records:\n%s", again.String())
			}
		})
	}
}

// TestPhasesAddUp: the phases of the interruptions add up to their length, also in merged records.
func TestPhasesAddUp(t *testing.T) {
	all := map[string][]Record{}
	for _, s := range allScenarios(t) {
		fault, _, _ := strings.Cut(s.title, "-db")
		all[fault] = append(all[fault], newest(track(s.events))...)
	}
	for name, records := range all {
		for _, r := range slices.Concat(records, Merge(records)) {
			var sum time.Duration
			for _, p := range r.InterruptionPhases() {
				sum += p.Duration
			}
			if sum != r.Interruption() {
				t.Errorf("%s %s: the phases are %v, the interruption %v", name, r.ID, sum, r.Interruption())
			}
		}
	}
}

// TestMergeUsesLocalEvents: the merged record has the time at which systemd reported the end of the
// server, although only one node received that event.
func TestMergeUsesLocalEvents(t *testing.T) {
	var own, other []Event
	for _, s := range allScenarios(t) {
		if s.title == "the server is killed and restarted on its node" {
			own = s.events
		}
	}
	for _, e := range own {
		if e.Kind == UnitDied || e.Source == FromKernel {
			continue
		}
		e.Observer = "db3"
		other = append(other, e)
	}
	merged := Merge(slices.Concat(track(other), track(own)))
	if len(merged) != 1 {
		t.Fatalf("%d records, want 1", len(merged))
	}
	r := merged[0]
	if r.Occurrence.Basis != Measured || !slices.Equal(r.Observers, []string{"db2", "db3"}) || r.Cause.Kind != DatabaseDied {
		t.Errorf("occurrence %v, observers %v, cause %v", r.Occurrence, r.Observers, r.Cause)
	}
}

// TestMergeUsesViewOfPeer: writes wait until the running servers get a Galera view without the dead
// server. Only their nodes report this view, so the merged record must use it.
func TestMergeUsesViewOfPeer(t *testing.T) {
	for title, want := range map[string]time.Duration{"the floating IP is up again before": 900 * time.Millisecond, "is killed on a node without the floating IP": 850 * time.Millisecond} {
		all := allScenarios(t)
		i := slices.IndexFunc(all, func(s scenario) bool { return strings.Contains(s.title, title) })
		if i < 0 {
			t.Fatalf("no scenario has the title %q", title)
		}
		var own []Event
		for _, e := range all[i].events {
			if e.Observer = "db1"; e.Kind != ViewChanged {
				own = append(own, e)
			}
		}
		records := slices.Concat(track(own), track(all[i].events))
		for range 2 {
			merged := Merge(records)
			if len(merged) != 1 || merged[0].Interruption() != want {
				t.Errorf("%s: %d records, the first with an interruption of %v; want one of %v", title, len(merged), merged[0].Interruption(), want)
			}
			slices.Reverse(records)
		}
	}
}

// TestSameVersionInNewCluster: after a new setup of the cluster, the versions of the CIB restart. Two
// incidents can then have the same version, but must not be merged.
func TestSameVersionInNewCluster(t *testing.T) {
	in := func(cluster, observer string) []Record {
		var events []Event
		for _, e := range readEvents(t, "testdata/planned-move-"+observer+".events.jsonl") {
			if e.CIB != "" {
				e.Cluster = cluster
			}
			events = append(events, e)
		}
		return track(events)
	}
	merged := Merge(slices.Concat(in("a", "db1"), in("a", "db2"), in("b", "db1"), in("b", "db3")))
	if len(merged) != 2 || merged[0].ID == merged[1].ID || len(merged[0].Observers) != 2 || len(merged[1].Observers) != 2 {
		t.Fatalf("%d records, want one for each cluster, each from two nodes: %+v", len(merged), merged)
	}
}

// TestOnlyTheNewestRevisionCounts: Merge ignores older revisions, even if they begin at another time,
// because a late log message can change the begin. But a record that begins more than ten
// minutes later is another incident: after a new setup of the cluster, IDs can repeat.
func TestOnlyTheNewestRevisionCounts(t *testing.T) {
	record := func(revision int, begin time.Duration, cause CauseKind) Record {
		at := Point{At: noon().Add(begin), Basis: Measured}
		evidence := []Evidence{{At: at.At, What: string(cause)}}
		return Record{ID: "a", Revision: revision, Observers: []string{"db1"}, Cause: Cause{Kind: cause, Evidence: evidence}, Begin: at, End: at}
	}
	merged := Merge([]Record{
		record(1, 10*time.Minute+50*time.Millisecond, ClusterDecision), record(2, 10*time.Minute-50*time.Millisecond, AddressLost),
		record(3, time.Hour, NodeLost),
	})
	if len(merged) != 2 || merged[0].Cause.Kind != AddressLost || len(merged[0].Also) != 0 || merged[1].Cause.Kind != NodeLost {
		t.Errorf("want an incident with address-lost only, and one with node-lost: %+v", merged)
	}
}

// TestLaterIncidentEndsInterruption: an administrator stops the service, and starts it again ten
// minutes later. The second incident ends the interruption of the first.
func TestLaterIncidentEndsInterruption(t *testing.T) {
	merged := Merge(track(eventsOf(t,
		"0.000 disable vip", "0.030 begun vip stop db1", "0.060 ended vip stop db1",
		"600.000 enable vip", "600.030 begun vip start db2", "600.060 ended vip start db2",
	)))
	if len(merged) != 2 || merged[0].Interruption() != 600*time.Second+30*time.Millisecond || merged[0].Outcome != Restored {
		t.Errorf("want two records, the first with an interruption of 10m0.03s: %+v", merged)
	}
}

// TestMergeEvidence: the merged record lists an event once, even if versions of crmbridge describe it
// differently. Different events are all listed.
func TestMergeEvidence(t *testing.T) {
	at := func(ms int) time.Time { return noon().Add(time.Duration(ms) * time.Millisecond) }
	token := func(ms int) Evidence { return Evidence{Kind: TokenLost, Source: FromJournal, At: at(ms)} }
	link := func(ms int) Evidence { return Evidence{Kind: LinkDown, Source: FromJournal, At: at(ms)} }
	lost := func(ms int, version string) Evidence {
		return Evidence{Kind: NodeChanged, Source: FromCIB, At: at(ms), CIB: version}
	}
	withoutKind := func(e Evidence) Evidence { e.Kind = ""; return e }
	for _, c := range []struct {
		name     string
		db1, db2 []Evidence
		want     int
	}{
		{"one version of the CIB", []Evidence{lost(0, "0.5.1")}, []Evidence{lost(5000, "0.5.1")}, 1},
		{"two versions of the CIB", []Evidence{lost(0, "0.5.1")}, []Evidence{lost(0, "0.5.2")}, 2},
		{"one moment", []Evidence{token(0)}, []Evidence{token(100)}, 1},
		{"two moments", []Evidence{token(0)}, []Evidence{token(5000)}, 2},
		{"two kinds", []Evidence{token(0)}, []Evidence{token(100), link(200)}, 2},
		{"two events on one node", []Evidence{token(0), token(100)}, nil, 2},
		{"the second event on one node only", []Evidence{token(0)}, []Evidence{token(50), token(150)}, 2},
		{"an older version on one node", []Evidence{withoutKind(token(0))}, []Evidence{token(100)}, 1},
		{"an older version on both nodes", []Evidence{withoutKind(token(0)), withoutKind(link(200))}, []Evidence{withoutKind(token(100)), withoutKind(link(300))}, 2},
	} {
		record := func(observer string, evidence []Evidence) Record {
			for i := range evidence {
				evidence[i].Observer, evidence[i].What = observer, "described by "+observer
			}
			return Record{ID: "a", Observers: []string{observer}, Cause: Cause{Kind: NodeLost, Node: "db3", Evidence: evidence}}
		}
		merged := Merge([]Record{record("db1", c.db1), record("db2", c.db2)})
		if len(merged) != 1 || len(merged[0].Cause.Evidence) != c.want {
			t.Errorf("%s: want one record with %d pieces of evidence: %+v", c.name, c.want, merged)
		}
	}
}

// TestMergeOwnReturn: a node's record of its own return is merged with the record of its peers,
// even if it begins earlier.
func TestMergeOwnReturn(t *testing.T) {
	at := func(s int) Point { return Point{At: noon().Add(time.Duration(s) * time.Second), Basis: Measured} }
	cause := Cause{Kind: NodeReturned, Node: "db3"}
	peers := Record{ID: "a", Observers: []string{"db1", "db2"}, Cause: cause, Begin: at(0), End: at(30)}
	later := Record{ID: "c", Observers: []string{"db3"}, Cause: cause, Begin: at(300), End: at(330)}
	for _, begin := range []int{4, -1} {
		own := Record{ID: "b", Observers: []string{"db3"}, Cause: cause, Begin: at(begin), End: at(30), Gaps: []SourceGap{{Observer: "db3"}}}
		merged := Merge([]Record{own, peers, later})
		if len(merged) != 2 || merged[0].ID != "a" || merged[1].ID != "c" {
			t.Fatalf("own record from %d s: got %+v", begin, merged)
		}
		if len(merged[0].Observers) != 3 || len(merged[0].Gaps) != 0 {
			t.Errorf("own record from %d s: got observers %v, gaps %v", begin, merged[0].Observers, merged[0].Gaps)
		}
	}
}

// TestMergeEventsOfReturnedNode: the interruptions follow from the events of all nodes, also from
// those that only a returned node received. But that node reads the state of the cluster late, so
// this is not the state before the incident.
func TestMergeEventsOfReturnedNode(t *testing.T) {
	peers := eventsOf(t,
		"-40.000 left db3", "-39.950 lost db3", "-39.900 fence db3", "-37.000 fenced db3", "-36.900 down db3",
		"0.050 joining db3", "0.300 begun vip stop db1", "0.350 ended vip stop db1", "0.400 begun vip start db2", "0.500 ended vip start db2",
		"1.000 member db3", "1.500 begun galera promote db3", "5.000 ended galera promote db3",
		"5.100 begun vip stop db2", "5.200 ended vip stop db2", "5.300 begun vip start db3", "6.000 ended vip start db3",
	)
	var own []Event
	for i, line := range []string{
		"-0.090 resource galera database", "-0.080 resource vip address 192.168.205.70", "0.040 up db3", "0.900 initial-dc db1",
		"0.900 +initial-member db1", "0.900 initial-history vip db2 Started", "0.900 initial-history galera db2 Promoted",
	} {
		own = append(own, parseEvent(t, line, i))
	}
	own = append(own, peers[len(peers)-7:]...) // since db3 is a member
	own = append(own, parseEvent(t, "5.400 address+ db3", 0))
	for i := range own {
		own[i].Observer = "db3"
	}
	slices.SortStableFunc(own, func(a, b Event) int { return a.Seen.Wall.Compare(b.Seen.Wall) })
	merged := Merge(slices.Concat(track(peers), track(own)))
	if len(merged) != 2 || merged[1].Cause.Kind != NodeReturned || len(merged[1].Observers) != 2 {
		t.Fatalf("want the loss of db3, and its return from two nodes: %+v", merged)
	}
	var lengths []time.Duration
	for _, down := range merged[1].Interruptions {
		lengths = append(lengths, down.Length())
	}
	if want := []time.Duration{200 * time.Millisecond, 300 * time.Millisecond}; !slices.Equal(lengths, want) || merged[1].From != "db1" {
		t.Errorf("interruptions of %v, the floating IP was on %q; want %v and db1", lengths, merged[1].From, want)
	}
}

// TestMergeFailureWhileJoining: db3 is still joining when the server on db1 dies. The record of db3
// is merged with the record of its peers.
func TestMergeFailureWhileJoining(t *testing.T) {
	at := func(s int) Point { return Point{At: noon().Add(time.Duration(s) * time.Second), Basis: Measured} }
	died, returned := Cause{Kind: DatabaseDied, Node: "db1", Resource: "galera"}, Cause{Kind: NodeReturned, Node: "db3"}
	peers := Record{ID: "a", Observers: []string{"db1", "db2"}, Cause: died, Also: []Cause{returned}, Begin: at(0), End: at(30)}
	own := Record{ID: "b", Observers: []string{"db3"}, Cause: died, Also: []Cause{returned}, Begin: at(4), End: at(30)}
	merged := Merge([]Record{own, peers})
	if len(merged) != 1 || merged[0].ID != "a" || len(merged[0].Observers) != 3 || len(merged[0].Also) != 1 {
		t.Errorf("want the record of the peers, completed by db3: %+v", merged)
	}
}

// TestMergeClusterLost: db1 was shut down before the other nodes lost power, so its record has the
// cause cluster-start. The merged record has the cause cluster-lost.
func TestMergeClusterLost(t *testing.T) {
	var lost []Record
	for _, file := range files(t, "testdata/cluster-lost-*.events.jsonl") {
		events := readEvents(t, file)
		if strings.Contains(file, "-db1.") {
			events = slices.DeleteFunc(events, func(e Event) bool { return e.Kind == ServiceKnown })
		}
		lost = append(lost, track(events)...)
	}
	if !slices.ContainsFunc(lost, func(r Record) bool { return r.Cause.Kind == ClusterStarted && r.Observers[0] == "db1" }) {
		t.Fatal("db1 has no record with the cause cluster-start")
	}
	merged := Merge(lost)
	if len(merged) != 1 || merged[0].Cause.Kind != ClusterLost || merged[0].Planned || !slices.Equal(merged[0].Observers, []string{"db1", "db2", "db3"}) {
		t.Errorf("want one record with the cause cluster-lost: %+v", merged)
	}
}

// TestDisconnectedAgain: a node returns, and is lost again. Its own record begins at the second loss.
func TestDisconnectedAgain(t *testing.T) {
	t.Parallel()
	at := func(seconds int) time.Time { return time.Unix(int64(seconds), 0) }
	lost := Record{Begin: Point{At: at(0)}, Cause: Cause{Kind: NodeLost, Node: "db1", Evidence: []Evidence{{At: at(0)}, {At: at(10)}}}}
	lost.Also = []Cause{{Kind: NodeReturned, Node: "db1", Evidence: []Evidence{{At: at(1)}}}}
	own := Record{Begin: Point{At: at(10)}, Cause: Cause{Kind: QuorumLoss, Node: "db1"}}
	if !own.isDisconnected([]Record{lost, own}) {
		t.Error("the record of the node shows the state of the service")
	}
	lost.Cause.Evidence = lost.Cause.Evidence[:1] // then its peers have failed
	if own.isDisconnected([]Record{lost, own}) {
		t.Error("the outage that only the returned node recorded is deleted")
	}
}

// TestMergeIgnoresDisconnectedNode: a node that is cut off right after an incident can add the loss
// of its peers to that incident, although they have finished it.
func TestMergeIgnoresDisconnectedNode(t *testing.T) {
	incident := []string{"0.000 failed galera monitor db3 7", "0.100 begun galera promote db3", "3.000 ended galera promote db3"}
	events := eventsOf(t, incident...)
	for i := range events {
		events[i].Observer = "db3"
	}
	cutOff := eventsOf(t, append(incident, "3.900 left db1", "3.901 quorum- db2", "4.000 lost db3", "4.000 lost db1")...)
	merged := Merge(append(track(events), track(cutOff)...))
	if len(merged) != 1 || len(merged[0].Interruptions) > 0 {
		t.Errorf("got %d records, the first with the interruptions %v; want one without any", len(merged), merged[0].Interruptions)
	}
}
