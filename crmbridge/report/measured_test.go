package report

import (
	"slices"
	"testing"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/journal/journaltest"
	"holdfast/crmbridge/sla"
)

func TestCoveredSpans(t *testing.T) {
	at := func(minute int) time.Time { return journaltest.End().Add(time.Duration(minute) * time.Minute) }
	event := func(minute int, kind incident.Kind, source incident.Source) incident.Event {
		return incident.Event{Kind: kind, Source: source, Seen: incident.Moment{Wall: at(minute)}}
	}
	reconnected := event(30, incident.Gap, incident.FromCIB)
	reconnected.Until = at(30)
	onNode := func(node string, e incident.Event) incident.Event {
		e.Node = node
		return e
	}
	setting := func(minute int, resource, name, value string) incident.Event {
		e := event(minute, incident.SettingChanged, incident.FromCIB)
		e.Change = incident.Change{Resource: resource, Name: name, Value: value}
		return e
	}
	resource := func(minute int, kind incident.Kind, known incident.ResourceInfo) incident.Event {
		e := onNode("db1", event(minute, kind, incident.FromCIB))
		e.Known = known
		return e
	}
	vip := incident.ResourceInfo{Resource: "vip", Role: incident.RoleAddress}
	withService := func(events ...incident.Event) []incident.Event {
		return append([]incident.Event{
			resource(0, incident.ResourceKnown, vip),
			resource(0, incident.ResourceKnown, incident.ResourceInfo{Resource: "galera", Role: incident.RoleDatabase, Parent: "galera-clone"}),
			resource(0, incident.ResourceRunning, incident.ResourceInfo{Resource: "vip", Role: incident.RoleStarted}),
		}, events...)
	}
	set, cleared := event(10, incident.MaintenanceSet, incident.FromCIB), event(20, incident.MaintenanceCleared, incident.FromCIB)
	emptyCIB := event(10, incident.DCChanged, incident.FromCIB)
	emptyCIB.Initial = true
	stepped := event(20, incident.ClockChanged, incident.FromKernel)
	stepped.Clock.Stepped = 10 * time.Minute
	interrupted := []sla.Span{{From: at(0), To: at(10)}, {From: at(20), To: at(60)}}
	for _, c := range []struct {
		name   string
		events []incident.Event
		want   []sla.Span
	}{
		{"always connected", nil, []sla.Span{{From: at(0), To: at(60)}}},
		{"isolated, and back", []incident.Event{
			event(10, incident.QuorumLost, incident.FromCorosync), event(20, incident.QuorumGained, incident.FromCorosync),
		}, []sla.Span{{From: at(0), To: at(10)}, {From: at(20), To: at(60)}}},
		{"Pacemaker is stopped and started", []incident.Event{
			event(10, incident.Gap, incident.FromCIB), reconnected,
		}, []sla.Span{{From: at(0), To: at(10)}, {From: at(30), To: at(60)}}},
		{"Pacemaker starts before the node has quorum", []incident.Event{
			event(10, incident.Gap, incident.FromCIB), event(20, incident.QuorumLost, incident.FromCorosync), reconnected,
			event(40, incident.QuorumGained, incident.FromCorosync),
		}, []sla.Span{{From: at(0), To: at(10)}, {From: at(40), To: at(60)}}},
		{"maintenance mode", withService(set, cleared), interrupted},
		{"the holder is in maintenance", withService(onNode("db1", set), onNode("db1", cleared)), interrupted},
		{"another node is in maintenance", withService(onNode("db2", set)), []sla.Span{{From: at(0), To: at(60)}}},
		{"the servers are unmanaged", withService(setting(10, "galera-clone", "is-managed", "false"), setting(20, "galera-clone", "is-managed", "")), interrupted},
		{"the floating IP is in maintenance", withService(setting(10, "vip", "maintenance", "true"), setting(20, "vip", "maintenance", "false")), interrupted},
		{"the cluster has no floating IP yet", []incident.Event{emptyCIB, resource(20, incident.ResourceKnown, vip)}, interrupted},
		{"Corosync is disconnected", []incident.Event{event(10, incident.Gap, incident.FromCorosync)}, interrupted[:1]},
		{"the clock is set ahead", []incident.Event{stepped}, interrupted},
		{"another source is disconnected", []incident.Event{event(10, incident.Gap, incident.FromSystemd)}, []sla.Span{{From: at(0), To: at(60)}}},
	} {
		if got := coveredSpans(c.events, journal.Run{From: at(0), To: at(60)}, nil); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestDroppedEventsAreNotCovered(t *testing.T) {
	at := func(minute int) time.Time { return journaltest.End().Add(time.Duration(minute) * time.Minute) }
	records := []incident.Record{{Gaps: []incident.SourceGap{
		{Observer: "db1", Source: incident.FromTracker, From: at(10), Until: at(20)},
		{Observer: "db2", Source: incident.FromTracker, From: at(30), Until: at(40)},
	}}}
	got := coveredSpans(nil, journal.Run{Node: "db1", From: at(0), To: at(60)}, records)
	if want := []sla.Span{{From: at(0), To: at(10)}, {From: at(20), To: at(60)}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestUnreadNodes: only the peers of a node that lost quorum are needed, not every node that was ever in
// its cluster.
func TestUnreadNodes(t *testing.T) {
	down := []incident.Interruption{{}}
	for _, c := range []struct {
		name          string
		cause         incident.CauseKind
		interruptions []incident.Interruption
		read, want    []string
	}{
		{"one journal", incident.QuorumLoss, down, []string{"db1"}, []string{"db2", "db3"}},
		{"all journals", incident.QuorumLoss, down, []string{"db1", "db2", "db3", "node1"}, nil},
		{"no interruption", incident.QuorumLoss, nil, []string{"db1"}, nil},
		{"recorded with quorum", incident.NodeLost, down, []string{"db1"}, nil},
	} {
		r := incident.Record{Cause: incident.Cause{Kind: c.cause}, Interruptions: c.interruptions, Nodes: []string{"db1", "db2", "db3"}}
		if got := unreadNodes(r, c.read); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
