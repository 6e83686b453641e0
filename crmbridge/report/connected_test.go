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

func TestConnectedSpans(t *testing.T) {
	at := func(minute int) time.Time { return journaltest.End().Add(time.Duration(minute) * time.Minute) }
	event := func(minute int, kind incident.Kind, source incident.Source) incident.Event {
		return incident.Event{Kind: kind, Source: source, Seen: incident.Moment{Wall: at(minute)}}
	}
	reconnected := event(30, incident.Gap, incident.FromCIB)
	reconnected.Until = at(30)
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
		{"another source is disconnected", []incident.Event{event(10, incident.Gap, incident.FromSystemd)}, []sla.Span{{From: at(0), To: at(60)}}},
	} {
		if got := connectedSpans(c.events, journal.Run{From: at(0), To: at(60)}); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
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
