package incident

import (
	"time"

	"holdfast/internal/rules/nodestate"
)

// Time limits for assigning events to incidents.
const (
	// quietTime is the time without events after which an unfinished incident no longer collects
	// new failures. Otherwise a server that cannot start, or a node that stays offline, would
	// extend one incident for ever.
	quietTime = 10 * time.Second
	// maxReaction is the longest time from a failure to its report in the CIB, because monitors
	// detect failures late, and from an incident to what else Pacemaker or an administrator does
	// about it.
	maxReaction = time.Minute
	// clockSlack is the largest difference between the times of two sources for the same change.
	clockSlack = 2 * time.Second
)

// group has the events of one incident, and the state of the cluster before and after them.
type group struct {
	root          Event        // the event that started the incident
	kind          CauseKind    // of root
	causesInCIB   []eventCause // reported by events of the CIB
	events        []Event      // sorted by time when all are assigned
	last          time.Time    // time of the newest event with a cause
	open          bool         // Pacemaker has something left to do
	before, after *cluster
	noDC          bool      // there was no DC before the incident
	end           Event     // that ended the failures, if the CIB did not report them
	initialAt     time.Time // when initial state was last read during the incident
	existing      existingCluster
	earlier       []Fact   // from earlier incidents that were not over
	start         *cluster // the state before the earlier facts
	otherFacts    []Fact   // that follow from no event of this incident
	record        Record
}

// grouper assigns the events of the CIB, in order, to incidents.
type grouper struct {
	state    *cluster
	failures map[Event]failure // events of other sources than the CIB
	groups   []*group
	current  *group
}

// groupEvents assigns events to incidents. Only events of the CIB start and end incidents, because
// all nodes receive them in the same order. unreported are the incidents that the CIB does not
// report.
func groupEvents(before *cluster, events []Event) (groups, unreported []*group) {
	g := &grouper{state: before.clone(), failures: map[Event]failure{}}
	var others []Event
	for _, e := range events {
		g.endFailures(e)
		switch {
		case e.Kind == AnotherCluster:
			g.close()
			g.state.apply(e)
			clear(g.failures) // their resources belong to the previous cluster
		case e.Initial:
			g.addInitial(e)
		case e.Op.Failed && g.state.isUnmanagedMonitor(e.Op):
			g.state.apply(e)
		case e.Source == FromCIB && e.Kind != Gap && g.state.databaseOfAttribute(e, nodestate.State) == "":
			g.add(e)
		default:
			g.state.apply(e)
			others = append(others, e)
			g.addFailure(e)
		}
	}
	if g.current != nil {
		g.current.after = g.state.clone()
	}
	unreported = g.assign(others)
	for i, one := range g.groups {
		one.open = one.open && i == len(g.groups)-1 // the next incident ends it
	}
	return g.groups, unreported
}

// addInitial applies an event with initial state, which was already true before the current
// incident. If a state of the observer is already known, another one can only complete its join.
func (g *grouper) addInitial(e Event) {
	isOwn := e.Kind == NodeChanged && e.Node == e.Observer
	if _, known := g.state.nodes[e.Observer]; known && isOwn {
		if g.state.isJoining(e.Node) && e.State.Join == "member" {
			g.state.apply(e) // a DC without quorum has kept this state, so no other event follows
		}
		return // it was a member before its Pacemaker ended, whatever it finds when it joins again
	}
	if g.current != nil {
		g.current.existing.add(e)
		g.current.before.apply(e)
	}
	g.state.apply(e)
	// A failure from before crmbridge started can be repaired.
	if g.current != nil && g.current.open && g.current.kind.Failure() {
		g.current.open, g.current.initialAt = !g.state.isFinished(g.current.before), e.At.Wall
	}
}

// close ends the current incident.
func (g *grouper) close() {
	if g.current != nil {
		g.current.after, g.current.open, g.current = g.state.clone(), false, nil
	}
}

// add applies an event of the CIB. If the event has an effect on the service or the cluster, it
// continues the current incident or starts a new one.
func (g *grouper) add(e Event) {
	cause := g.state.causeOf(e)
	if cause.kind != "" && (g.current == nil || !g.continuesIncident(cause)) {
		if g.current != nil {
			g.current.after = g.state.clone()
		}
		g.current = &group{
			root: e, kind: cause.kind, before: g.state.clone(), last: e.At.Wall, noDC: g.state.dc == "",
		}
		g.groups = append(g.groups, g.current)
	}
	g.state.apply(e)
	if g.current == nil {
		return
	}
	if cause.kind == NodeReturned && g.state.isOnline(e.Node) {
		g.current.otherFacts = append(g.current.otherFacts, g.state.returnedFacts(e)...)
	}
	if cause.kind != "" {
		g.current.causesInCIB = append(g.current.causesInCIB, cause)
		g.current.last = laterTime(g.current.last, e.At.Wall)
	}
	if e.Kind == ResourceRunning && g.current.root.Node == e.Observer && g.current.kind == NodeReturned {
		g.current.before.apply(e) // the observer returned and receives the earlier state
	} else if cause.kind != "" || g.current.open { // probes can report a state that no other event did
		g.current.events = append(g.current.events, e)
	}
	g.current.open = !g.state.isFinished(g.current.before)
}

// makesIncident reports whether a cause alone makes an incident: an operation on a resource, a lost
// or returned node, a report of an agent that its server should not serve clients, or a request for
// standby, maintenance or shutdown. A new constraint or setting is no incident if the cluster does
// not react to it.
func (c eventCause) makesIncident() bool {
	switch c.event.Kind {
	case OperationBegun, OperationEnded:
		return true
	case NodeChanged, StandbySet, MaintenanceSet, ShutdownRequested, AttributeChanged, TakenOver:
		return c.kind != ClusterDecision
	default:
		return false
	}
}

// continuesIncident reports whether a cause is a part of the current incident, instead of starting a
// new one. DESIGN.md has these cases as a table.
func (g *grouper) continuesIncident(cause eventCause) bool {
	since := cause.event.At.Wall.Sub(g.current.last)
	switch {
	case g.current.open:
		return cause.kind == ClusterDecision || since <= quietTime || g.state.isAtWork(cause)
	case cause.kind == ClusterDecision:
		return since <= maxReaction
	default:
		return since <= clockSlack && g.current.isRepeatedBy(cause)
	}
}

// isAtWork reports whether Pacemaker was still at work when it reported a cause: the service is down,
// an operation is pending, or Pacemaker waits for the node or the unfit server that the cause concerns.
func (c *cluster) isAtWork(cause eventCause) bool {
	server := instance{cause.resource, cause.event.Node}
	return !c.isUpOrDisabled() || c.isChanging() || c.isWaitingFor(server.node) || c.unfit[server] || c.isBlocked(server)
}

// isRepeatedBy reports whether a cause repeats a failure: the node whose failure or return began the incident
// fails again, as with a link that flaps, or the CIB reports the nodes of a lost partition one after another.
func (g *group) isRepeatedBy(cause eventCause) bool {
	isSameNode := !g.kind.Planned() && cause.kind.Failure() && cause.event.Node == g.root.Node
	return isSameNode || cause.kind == NodeLost && g.causesInCIB[len(g.causesInCIB)-1].kind == NodeLost
}

// lastEventTime returns the time of the newest event.
func (g *group) lastEventTime() time.Time {
	at := g.last
	for _, e := range g.events {
		at = laterTime(at, e.At.Wall)
	}
	return at
}

// isOverBefore reports whether an incident had ended more than clockSlack before a time, because
// its last events can already be signs of the next incident.
func (g *group) isOverBefore(at time.Time) bool {
	hasEnded := g.root.Source == FromCIB || g.end.Kind != ""
	return hasEnded && g.lastEventTime().Add(clockSlack).Before(at)
}

// laterTime returns the later one of two times.
func laterTime(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
