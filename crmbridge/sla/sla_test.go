package sla

import (
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/internal/rules/slo"
)

// now returns the fixed time at which the windows of the tests end.
func now() time.Time { return time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC) }

// failover returns the record of an incident that began some time ago, with an interruption if down
// is not 0.
func failover(id string, ago, down time.Duration, cause incident.CauseKind) incident.Record {
	begin := now().Add(-ago)
	r := incident.Record{
		ID: id, Cause: incident.Cause{Kind: cause}, Planned: cause.Planned(), Outcome: incident.Restored,
		Begin: incident.Point{At: begin}, End: incident.Point{At: begin.Add(down)},
		Occurrence:  incident.Point{At: begin, Basis: incident.Measured},
		Detection:   incident.Point{At: begin.Add(down / 2)},
		ServiceBack: incident.Point{At: begin.Add(down)}, From: "db1", To: "after " + ago.String(),
	}
	if down > 0 {
		r.Interruptions = []incident.Interruption{{From: r.Occurrence, Address: r.ServiceBack, To: r.ServiceBack}}
	}
	return r
}

// stopped returns the record of an incident after which the service is still down.
func stopped(id string, ago time.Duration, cause incident.CauseKind, outcome incident.Outcome) incident.Record {
	r := failover(id, ago, 0, cause)
	r.ServiceBack, r.Detection, r.Outcome = incident.Point{}, incident.Point{}, outcome
	r.Interruptions = []incident.Interruption{{From: r.Occurrence}}
	return r
}

const day = 24 * time.Hour

// always returns a single run of crmbridge that covers the last year.
func always() []Span { return []Span{{now().Add(-365 * day), now()}} }

func TestCompare(t *testing.T) {
	terms := Terms{Objective: objective("99.95%"), Window: 30 * day} // 21m36s
	for _, c := range []struct {
		name    string
		terms   Terms
		records []incident.Record
		runs    []Span
		want    slo.Outcome
		down    time.Duration
		reason  string
	}{
		{"no incident", terms, nil, always(), slo.Met, 0, "0s of the error budget of 21m36s."},
		{"within the budget", terms, []incident.Record{failover("a", day, 20*time.Minute, incident.NodeLost)}, always(), slo.Met, 20 * time.Minute, "20m0s"},
		{"more than the budget", terms, []incident.Record{failover("a", day, 22*time.Minute, incident.NodeLost)}, always(), slo.Breached, 22 * time.Minute, "22m0s"},
		{"before the window", terms, []incident.Record{failover("a", 31*day, 22*time.Minute, incident.NodeLost)}, always(), slo.Met, 0, "0s"},
		{"partly in the window", terms, []incident.Record{failover("a", 30*day+10*time.Minute, 22*time.Minute, incident.NodeLost)}, always(), slo.Met, 12 * time.Minute, ""},
		{"planned interruptions count", terms, []incident.Record{failover("a", day, 22*time.Minute, incident.NodeStandby)}, always(), slo.Breached, 22 * time.Minute, ""},
		{"planned interruptions are excluded", Terms{Objective: terms.Objective, Window: terms.Window, ExcludePlanned: true}, []incident.Record{failover("a", day, 22*time.Minute, incident.NodeStandby)}, always(), slo.Met, 22 * time.Minute, ""},
		{"overlapping interruptions count once", terms, []incident.Record{failover("a", day, 15*time.Minute, incident.NodeLost), failover("b", day, 15*time.Minute, incident.DatabaseDied)}, always(), slo.Met, 15 * time.Minute, ""},
		{"the service is down now", terms, []incident.Record{stopped("a", time.Minute, incident.NodeLost, incident.Down)}, always(), slo.Unknown, time.Minute, "had not recovered at the end"},
		{"the service has been down since before the window", Terms{Objective: terms.Objective, Window: time.Hour}, []incident.Record{stopped("a", 2*time.Hour, incident.Stopped, incident.Halted)}, always(), slo.Breached, time.Hour, "1h0m0s"},
		{"the service is up again in the window", Terms{Objective: terms.Objective, Window: time.Hour}, []incident.Record{
			stopped("a", 2*time.Hour, incident.Stopped, incident.Halted), failover("b", 50*time.Minute, 0, incident.Started),
		}, always(), slo.Breached, 10 * time.Minute, "10m0s"},
		{"a disconnected node returns, and the service is up", terms, []incident.Record{disconnectedNode(), returnedNode()}, always(), slo.Breached, time.Hour, ""},
		{"the server dies during maintenance, and a node is put into standby", terms, []incident.Record{
			stopped("a", time.Hour, incident.DatabaseDied, incident.Down), unmonitoredStandby(),
		}, always(), slo.Breached, time.Hour, ""},
		{"the service is stopped and started", terms, []incident.Record{
			stopped("a", time.Hour, incident.Stopped, incident.Halted), failover("b", 50*time.Minute, 0, incident.Started),
		}, always(), slo.Met, 10 * time.Minute, ""},
		{"both sides record a disconnected node", terms, []incident.Record{lostNode(), disconnectedNode()}, always(), slo.Met, time.Second, ""},
		{"crmbridge did not run", terms, nil, nil, slo.Unknown, 0, "Nothing was measured."},
		{"the records of all but one day were deleted", terms, nil, []Span{{now().Add(-day), now()}}, slo.Unknown, 0, "696h0m0s were not measured"},
		{"crmbridge did not run for one day", terms, nil, []Span{{now().Add(-40 * day), now().Add(-10 * day)}, {now().Add(-9 * day), now()}}, slo.Unknown, 0, "24h0m0s were not measured"},
	} {
		t.Run(c.name, func(t *testing.T) {
			v := Compare(c.terms, incident.Merge(c.records), c.runs, now())
			if v.Outcome != c.want || v.Down != c.down || !strings.Contains(v.Reason, c.reason) {
				t.Errorf("%s, down for %v: %s; want %s, %v, %q", v.Outcome, v.Down, v.Reason, c.want, c.down, c.reason)
			}
		})
	}
}

// TestInstalledInWindow: nothing is known of the time before crmbridge was installed.
func TestInstalledInWindow(t *testing.T) {
	covered := []Span{{now().Add(-day), now()}}
	v := Compare(Terms{Objective: objective("99.95%"), Window: 30 * day}, nil, covered, now())
	if v.Outcome != slo.Unknown || v.Unmeasured != 29*day || !strings.Contains(v.Reason, "began only 1d ago; give a --window") {
		t.Errorf("%s, %v not measured: %s", v.Outcome, v.Unmeasured, v.Reason)
	}
	if v := Compare(Terms{Objective: objective("99.95%"), Window: day}, nil, covered, now()); v.Outcome != slo.Met {
		t.Errorf("with the proposed window: %s: %s", v.Outcome, v.Reason)
	}
}

// TestPossibleInterruption: if a node without quorum recorded an interruption, and the journals of its
// peers were not read, this time counts neither as available nor as an interruption.
func TestPossibleInterruption(t *testing.T) {
	possible := func(r incident.Record) incident.Record {
		r.Unread = []string{"db3", "db1"}
		return r
	}
	for _, c := range []struct {
		name       string
		record     incident.Record
		want       slo.Outcome
		unmeasured time.Duration
		reason     string
	}{
		{"shorter than the budget", possible(failover("a", day, 11*time.Minute, incident.QuorumLoss)), slo.Met, 11 * time.Minute, "also covers the 11m0s"},
		{"longer than the budget", possible(failover("a", day, time.Hour, incident.QuorumLoss)), slo.Unknown, time.Hour, "not read: db1, db3."},
		{"lasts until now", possible(stopped("a", time.Minute, incident.QuorumLoss, incident.Halted)), slo.Unknown, time.Minute, "may be interrupted now. These journals were not read: db1, db3."},
	} {
		v := Compare(Terms{Objective: objective("99.95%"), Window: 30 * day}, []incident.Record{c.record}, always(), now())
		if v.Outcome != c.want || v.Unmeasured != c.unmeasured || v.Down != 0 || v.Ongoing || !strings.Contains(v.Reason, c.reason) {
			t.Errorf("%s: %s, down for %v, %v not measured: %s; want %s, 0s, %v, %q", c.name, v.Outcome, v.Down, v.Unmeasured, v.Reason, c.want, c.unmeasured, c.reason)
		}
	}
}

// TestInterruptionWithoutConnection: while no node is connected to a quorate cluster, an interruption
// counts as measured, so it does not use the budget twice.
func TestInterruptionWithoutConnection(t *testing.T) {
	lost := failover("a", day, 12*time.Minute, incident.ClusterLost)
	connected := []Span{{now().Add(-40 * day), lost.Begin.At}, {lost.End.At, now()}}
	v := Compare(Terms{Objective: objective("99.95%"), Window: 30 * day}, []incident.Record{lost}, connected, now())
	if v.Outcome != slo.Met || v.Down != 12*time.Minute || v.Unmeasured != 0 {
		t.Errorf("%s, down for %v, %v not measured: %s", v.Outcome, v.Down, v.Unmeasured, v.Reason)
	}
}

// lostNode returns the record of the peers of a disconnected node.
func lostNode() incident.Record {
	r := failover("a", day, time.Second, incident.NodeLost)
	r.Cause.Node = "db3"
	return r
}

// disconnectedNode returns the record of the disconnected node itself.
func disconnectedNode() incident.Record {
	r := stopped("b", day-time.Millisecond, incident.QuorumLoss, incident.Halted)
	r.Cause.Node = "db3"
	return r
}

// returnedNode returns the record that the disconnected node writes when it returns an hour later.
func returnedNode() incident.Record {
	r := stopped("c", day-time.Millisecond-time.Hour, incident.NodeReturned, incident.Unaffected)
	r.Interruptions, r.To = nil, "db1"
	r.Facts = []incident.Fact{{At: r.Begin.At, Subject: incident.SubjectAddress, Node: "db1", Yes: true}}
	return r
}

// unmonitoredStandby returns the record of a standby while Pacemaker monitors no server.
func unmonitoredStandby() incident.Record {
	r := stopped("d", 50*time.Minute, incident.NodeStandby, incident.Unaffected)
	r.Interruptions, r.From, r.To = nil, "db1", "db1"
	r.Facts = []incident.Fact{{Subject: incident.SubjectServer, Node: "db1", Yes: true}}
	return r
}

// TestSameIDAfterNewSetup: after a new setup of the cluster, an incident can have the ID of an old
// one. The interruptions of both count.
func TestSameIDAfterNewSetup(t *testing.T) {
	v := Compare(Terms{Objective: objective("99.9%"), Window: day}, []incident.Record{
		failover("a", 2*time.Hour, time.Second, incident.NodeLost), failover("a", time.Hour, 4*time.Second, incident.NodeLost),
	}, always(), now())
	if len(v.Causes) != 1 || v.Causes[0].Down != 5*time.Second || v.Causes[0].Longest != 4*time.Second {
		t.Errorf("causes %+v; want one with 5 s in total, and 4 s as the longest", v.Causes)
	}
}

func TestMTTDAndMTTR(t *testing.T) {
	estimated := failover("c", 3*time.Hour, 4*time.Second, incident.NodeLost)
	estimated.Occurrence.Basis, estimated.Occurrence.At = incident.Estimated, estimated.Detection.At
	v := Compare(Terms{Objective: objective("99.9%"), Window: day}, []incident.Record{
		failover("a", time.Hour, 2*time.Second, incident.DatabaseDied), failover("b", 2*time.Hour, 6*time.Second, incident.DatabaseDied), estimated,
		failover("d", time.Minute, time.Second, incident.ResourceMoved),
	}, always(), now())
	if want := (Mean{Mean: 2 * time.Second, Of: 2}); v.MTTD != want {
		t.Errorf("MTTD %+v, want %+v", v.MTTD, want)
	}
	if want := (Mean{Mean: 4 * time.Second, Of: 3, Estimated: 1}); v.MTTR != want {
		t.Errorf("MTTR %+v, want %+v", v.MTTR, want)
	}
	if v.Failovers != 3 || v.Planned != 1 || v.Longest != 6*time.Second || len(v.Causes) != 3 || v.Causes[0].Cause != incident.DatabaseDied {
		t.Errorf("failovers %d, planned %d, longest %v, causes %+v", v.Failovers, v.Planned, v.Longest, v.Causes)
	}
}

// TestFailoversAndStalls: only a move of the floating IP is a failover, but each interruption uses the budget.
func TestFailoversAndStalls(t *testing.T) {
	waited := func(ago, down time.Duration, cause incident.CauseKind) incident.Record {
		r := failover("w", ago, down, cause)
		r.To, r.Outcome = r.From, incident.Waited
		return r
	}
	index := waited(time.Minute, 13600*time.Millisecond, incident.ClusterStalled)
	index.Cause.Reason = "schema-change"
	records := []incident.Record{index, waited(2*time.Minute, time.Second, incident.NodeLost)}
	for i := range time.Duration(3) {
		records = append(records, failover("a", (i+1)*time.Hour, time.Second, incident.NodeLost),
			waited((i+1)*time.Hour-time.Minute, time.Second, incident.NodeReturned))
	}
	for i := range time.Duration(2) {
		records = append(records, failover("b", (i+5)*time.Hour, time.Second, incident.NodeStandby),
			waited((i+5)*time.Hour-time.Minute, time.Second, incident.StandbyOver))
	}
	v := Compare(Terms{Objective: objective("99.9%"), Window: day}, records, always(), now())
	if v.Failovers != 3 || v.Planned != 2 || v.Down != index.Interruption()+11*time.Second || v.Longest != index.Interruption() {
		t.Errorf("%d unplanned, %d planned, down for %v, longest %v", v.Failovers, v.Planned, v.Down, v.Longest)
	}
	if g := v.Causes[0]; g.Cause != incident.ClusterStalled || strings.Join(g.Stalls, " ") != "schema-change" {
		t.Errorf("the first cause is %+v, want the schema change", g)
	}
}

func TestMoveInTwoIncidentsCountsOnce(t *testing.T) {
	died := failover("a", time.Hour, time.Minute, incident.DatabaseDied)
	over := failover("b", time.Hour-time.Second, 0, incident.MaintenanceOver)
	over.To = died.To
	v := Compare(Terms{Objective: objective("99.9%"), Window: day}, []incident.Record{died, over}, always(), now())
	if v.Failovers != 1 || v.Planned != 0 {
		t.Errorf("%d unplanned, %d planned; want 1 and 0", v.Failovers, v.Planned)
	}
}

func TestKindOfFailover(t *testing.T) {
	move := func(also incident.CauseKind, node string) incident.Record {
		r := failover("a", time.Hour, time.Second, incident.ResourceMoved)
		r.Planned, r.Also = false, []incident.Cause{{Kind: also, Node: node}}
		return r
	}
	for name, c := range map[string]struct {
		record             incident.Record
		unplanned, planned int
	}{
		"a move during a stall":             {move(incident.ClusterStalled, "db1"), 0, 1},
		"a move while another node fails":   {move(incident.NodeLost, "db3"), 0, 1},
		"a move away from a dead server":    {move(incident.DatabaseDied, "db1"), 1, 0},
		"a failover just before the window": {failover("a", day+time.Second, time.Minute, incident.NodeLost), 0, 0},
	} {
		v := Compare(Terms{Objective: objective("99.9%"), Window: day}, []incident.Record{c.record}, always(), now())
		if v.Failovers != c.unplanned || v.Planned != c.planned {
			t.Errorf("%s: %d unplanned, %d planned; want %d and %d", name, v.Failovers, v.Planned, c.unplanned, c.planned)
		}
	}
}

func objective(s string) slo.Objective {
	o, err := slo.ParseObjective(s)
	if err != nil {
		panic(err)
	}
	return o
}
