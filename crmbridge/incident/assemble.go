package incident

import (
	"slices"
	"time"
)

// waitsForDC reports whether the record must wait: the node that records it has not received the
// name of the DC yet, so it is unknown whether the cluster started or the node joined an existing
// one.
func (g *group) waitsForDC() bool { return g.isClusterStart() && g.after.dc == "" }

// assemble assigns events to incidents, and returns one group with its record for each incident.
// before is the state of the cluster before the events, and does not change. now is the time up
// to which events is complete. assemble sorts events in place, by time; those with the same time must
// already be sorted by Event.key.
func assemble(before *cluster, events []Event, now time.Time) []*group {
	sortEvents(events)
	groups, unreported := groupEvents(before, events)
	only := func(kind Kind) (found []Event) {
		for _, e := range events {
			if e.Kind == kind {
				found = append(found, e)
			}
		}
		return found
	}
	gaps, clocks := only(Gap), only(ClockChanged)
	incidents := append(selectIncidents(groups), unreported...)
	slices.SortStableFunc(incidents, func(a, b *group) int { return a.root.At.Wall.Compare(b.root.At.Wall) })
	for _, g := range incidents {
		slices.SortStableFunc(g.events, func(a, b Event) int { return a.At.Wall.Compare(b.At.Wall) })
	}
	addEarlier(incidents, before, events)
	for _, g := range incidents {
		if now.Sub(g.last) > maxOpenTime && g.after.isUpOrDisabled() {
			g.open = false
		}
		g.record = g.buildRecord(gaps, clocks, now)
	}
	// Without an interruption, an administrator stopped a server that Pacemaker had not started.
	return slices.DeleteFunc(incidents, func(g *group) bool {
		return g.record.Cause.Kind == ServiceUnseen && len(g.record.Interruptions) == 0
	})
}

// isIncident reports whether a group has a cause that alone makes an incident, for example an
// operation on a resource. The end of a long join is no incident.
func (g *group) isIncident() bool {
	return slices.ContainsFunc(g.causesInCIB, eventCause.makesIncident) && !g.endsJoin()
}

// endsJoin reports whether the group is only the end of a long join: the service was up before it,
// and Pacemaker only promoted and monitored servers. A server can join its cluster for hours, and
// Pacemaker then promotes it long after the end of the incident in which it started the server.
func (g *group) endsJoin() bool {
	isOther := func(c eventCause) bool {
		o := c.event.Op
		isPart := g.before.isDatabase(o.Resource) && (o.Action == "promote" || o.Action == "monitor")
		return c.kind != ClusterDecision || c.makesIncident() && !isPart
	}
	return !slices.ContainsFunc(g.causesInCIB, isOther) && g.before.isUpOrDisabled()
}

// selectIncidents returns the groups that are incidents. The others only have changes to which the
// cluster did not react, such as a removed constraint. Their events are added to the previous
// incident, because an administrator often removes a constraint after a failover. If that incident
// ended more than maxReaction before, the events are dropped.
func selectIncidents(groups []*group) []*group {
	var active []*group
	for _, g := range groups {
		switch {
		case g.isIncident():
			active = append(active, g)
		case len(active) > 0 && g.root.At.Wall.Sub(active[len(active)-1].last) <= maxReaction:
			active[len(active)-1].addEvents(g.events...)
		}
	}
	return active
}
