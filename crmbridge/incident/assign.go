package incident

import (
	"slices"
	"time"
)

// failure describes an event of another source than the CIB that reports a failure. A stop by
// Pacemaker counts, too.
type failure struct {
	resource string   // "" if a client got a bad answer
	facts    []Fact   // that the event states
	state    *cluster // at that time
	end      Event    // that ended the failure; the zero Event if it has not ended
}

// addFailure stores an event if it is a failure: a server ended or hangs, a floating IP was removed,
// or a client got a bad answer. A floating IP that was added by hand counts as a failure that ends at
// once, so that it gets a record: no other node knows of it.
func (g *grouper) addFailure(e Event) {
	if g.state.isAddedByHand(e) {
		g.failures[e] = failure{resource: g.state.resourceOf(e), state: g.state.clone(), end: e}
	}
	ends := e.Kind == UnitDied || e.Kind == ServerHangs || e.Kind == AddressRemoved || e.stopsServing()
	if resource := g.state.resourceOf(e); e.Kind == ProbeBad || ends && resource != "" {
		g.failures[e] = failure{resource: resource, facts: g.state.factsOf(e), state: g.state.clone()}
	}
}

// endFailures stores e as the end of the failures that it ends (see Fact.ends).
func (g *grouper) endFailures(e Event) {
	facts := g.state.factsOf(e)
	for failed, f := range g.failures {
		isEnd := func(now Fact) bool { return slices.ContainsFunc(f.facts, now.ends) }
		if f.end.Kind == "" && slices.ContainsFunc(facts, isEnd) {
			f.end = e
			g.failures[failed] = f
		}
	}
}

// assign adds the events in others, which are of other sources than the CIB, to their incidents. If
// a failure has no incident, because the CIB did not report it, for example during maintenance,
// assign creates one and returns it in unreported. That incident lasts until the failure has ended.
// Further failures in that time belong to it, too (see includes).
func (g *grouper) assign(others []Event) (unreported []*group) {
	for _, one := range g.groups {
		for i, c := range one.causesInCIB {
			if c.kind == NodeLost {
				one.causesInCIB[i].silence = tokenSilence(others, c.event)
			}
		}
	}
	for i, e := range others {
		f, isFailure := g.failures[e]
		if !isFailure {
			f.end = findReconnection(e, others[i+1:])
		}
		owner := g.incidentOf(e, f)
		if owner == nil && isFailure {
			if n := len(unreported); n == 0 || !unreported[n-1].includes(e, f) {
				unreported = append(unreported, &group{root: e, end: f.end, before: f.state, after: f.state})
				unreported[len(unreported)-1].addEvents(lastMessages(others, e)...)
			}
			owner = unreported[len(unreported)-1]
		}
		if owner != nil {
			owner.addEvents(e)
			owner.addEvents(findAdmission(e, others[i+1:])...)
		}
		if isFailure {
			owner.addEnd(f.end)
		}
	}
	return unreported
}

// tokenSilence returns how long before the loss of a node Corosync's token had stopped; 0 if no event
// reports this. With long timeouts, the first signs of the loss are many seconds old.
func tokenSilence(events []Event, loss Event) time.Duration {
	for _, e := range slices.Backward(events) {
		since := loss.At.Wall.Sub(e.At.Wall) + e.Silence
		if e.Kind == TokenLost && !e.At.Wall.After(loss.At.Wall) && since < lossFactor*e.Silence {
			return since
		}
	}
	return 0
}

// findReconnection returns the first of the later events in which Corosync regains the link, the node
// or the quorum whose loss e reports; the zero Event if there is none.
func findReconnection(e Event, later []Event) Event {
	kind, isLoss := map[Kind]Kind{LinkDown: LinkUp, NodeLeft: NodeJoined, QuorumLost: QuorumGained}[e.Kind]
	if !isLoss {
		return Event{}
	}
	for _, o := range later {
		if o.Kind == kind && o.Node == e.Node {
			return o
		}
	}
	return Event{}
}

// findAdmission returns the later events about the Galera view that admits the peer whose connection
// e reports. They end a wait that began with e, even if the next incident has begun by then.
func findAdmission(e Event, later []Event) (views []Event) {
	if e.Kind != PeerConnected {
		return nil
	}
	for _, o := range later {
		switch {
		case o.Kind != ViewChanged || o.Node != e.Node:
		case len(views) == 0 && o.At.Wall.Sub(e.At.Wall) <= clockSlack, len(views) > 0 && o.View.Applied:
			views = append(views, o)
		default:
			return views
		}
	}
	return views
}

// lastMessages returns the events in which the server of a failure e lost its peers shortly before. It could
// not commit since their last messages.
func lastMessages(events []Event, e Event) (lost []Event) {
	for _, sign := range events {
		late := e.At.Wall.Sub(sign.At.Wall)
		if sign.Kind == PeerSuspected && sign.Node == e.Node && late >= 0 && late <= clockSlack {
			lost = append(lost, sign)
		}
	}
	return lost
}

// includes reports whether the failure e, which f describes, belongs to an incident that the CIB did not
// report: it happened before the end of the incident, and does not make a planned incident unplanned.
// But if a server does not start after a planned stop, this is the same incident.
func (g *group) includes(e Event, f failure) bool {
	if !isDown(g.end, e.At.Wall) {
		return false
	}
	kind, causes := (&group{before: f.state, after: f.state}).causeOutsideCIB(e).kind, g.causes()
	isUnplanned := kind != "" && kind.Failure()
	isSame := Cause{Kind: kind, Node: e.Node, Resource: f.resource}.isSame
	return !isUnplanned || !g.isPlanned(causes) || slices.ContainsFunc(causes, isSame)
}

// addEvents adds events that the incident does not have yet.
func (g *group) addEvents(events ...Event) {
	for _, e := range events {
		if !slices.Contains(g.events, e) {
			g.events = append(g.events, e)
		}
	}
}

// addEnd adds the event that ended a failure to the incident of the failure, even if the event also
// belongs to another incident. An incident that the CIB did not report lasts at least until this
// event. end is the zero Event if the failure has not ended.
func (g *group) addEnd(end Event) {
	isReported := g.root.Source == FromCIB
	switch {
	case end.Kind != "" && end.Source != FromCIB:
		g.addEvents(end)
	case !isReported:
		g.otherFacts = append(g.otherFacts, g.factsOf(end)...)
	}
	if isReported {
		return
	}
	if g.end.Kind != "" && isDown(end, g.end.At.Wall) {
		g.end = end
	}
	g.last = laterTime(g.lastEventTime(), end.At.Wall)
}

// isDown reports whether a failure still lasted at a time. end is the event that ended the failure,
// or the zero Event.
func isDown(end Event, at time.Time) bool { return end.Kind == "" || !end.At.Wall.Before(at) }

// incidentOf returns the incident that e, an event of another source than the CIB, belongs to; nil
// if there is none. If e is a failure, f describes it; otherwise f has at most the event that ended e.
//
//   - The failure of a resource belongs to the incident in which Pacemaker detected it. During an
//     operation, the agent can also handle a failure itself; then it is like any other event.
//   - Any other event belongs to the last incident that began before it, if that incident had not
//     ended yet.
//   - An event can also be an early sign of a failure that the CIB reports later (hasSign). Then it
//     belongs to the incident of that failure, unless the last event of the earlier incident is
//     nearer.
func (g *grouper) incidentOf(e Event, f failure) *group {
	if f.resource != "" {
		i := instance{f.resource, e.Node}
		if owner := g.detectingIncident(e, f); owner != nil || !f.state.pending[i] || !f.state.isManaged(i) {
			return owner
		}
	}
	var before, next *group
	var untilFailure time.Duration
	for _, one := range g.groups {
		if !one.isIncident() { // nothing follows from it
			continue
		}
		if !one.root.At.Wall.After(e.At.Wall) {
			before = one
		}
		i := slices.IndexFunc(one.causesInCIB, func(r eventCause) bool { return r.hasSign(e, f.end) })
		if next == nil && i >= 0 {
			next, untilFailure = one, one.causesInCIB[i].event.At.Wall.Sub(e.At.Wall)
		}
	}
	if before == nil {
		return next
	}
	sinceLast := e.At.Wall.Sub(before.last)
	switch {
	case next != nil && untilFailure < sinceLast:
		return next
	case next != nil && e.Kind == TokenLost && sinceLast > 0: // long timeouts delay the loss
		return next
	case before.open || sinceLast <= clockSlack:
		return before
	case next == nil && (e.Kind == PeerConnected || e.Kind == ViewChanged) && sinceLast <= arbitratorJoinTime:
		return before
	}
	return next
}

// arbitratorJoinTime is how long after the stop of a server the arbitrator of its node joins, at most.
const arbitratorJoinTime = 10 * time.Second

// detectingIncident returns the incident in which Pacemaker detected the failure e of a resource,
// or stopped the resource; nil if there is none. If there are several, the nearest one in time
// counts. The result is nil if the resource was not managed, for example during maintenance: then
// Pacemaker did not react.
func (g *grouper) detectingIncident(e Event, f failure) (owner *group) {
	if !f.state.isManaged(instance{f.resource, e.Node}) {
		return nil
	}
	nearest := maxReaction + 1
	for _, one := range g.groups {
		isStopped := one.stoppedByPacemaker(e, f.resource)
		slack := maxEstimateError // the time at which a server hung is an estimate
		if isStopped {
			slack = clockSlack // the CIB reports the start of the stop, too
		}
		for _, c := range one.causesInCIB {
			isReport := (isStopped || c.isDetection()) && c.isAbout(e.Node, f.resource) && !c.isAfter(f.end)
			if late := c.event.At.Wall.Sub(e.At.Wall); isReport && late >= -slack && late.Abs() < nearest {
				owner, nearest = one, late.Abs()
			}
		}
	}
	return owner
}

// isDetection reports whether Pacemaker detected a failure, for example a failed operation or a
// lost node. A probe that did not find the floating IP counts, too.
func (c eventCause) isDetection() bool {
	return c.event.Op.IsProbe() || c.kind.Failure() && c.kind != ClusterDecision
}

// isAbout reports whether the cause concerns a resource on a node, or the whole node.
func (c eventCause) isAbout(node, resource string) bool {
	of := c.event.Op.Resource
	return c.event.Node == node && (of == "" || of == resource)
}

// hasSign reports whether the event e, from another source than the CIB, is an early sign of the
// cause c. For a failure this is, for example, the loss of Corosync's token shortly before. If
// Pacemaker acted for an unknown reason (ClusterDecision), it is the start of that transition. If e
// is a failure or a loss in Corosync that has ended, end is the event that ended it, otherwise the
// zero Event: a cause that the CIB reported more than clockSlack after end is another failure.
func (c eventCause) hasSign(e, end Event) bool {
	limit, late := max(clockSlack, c.silence), c.event.At.Wall.Sub(e.At.Wall)
	switch e.Kind {
	case TransitionBegun: // each DC numbers its transitions from 0, so the number alone is not enough
		isSame := c.event.Op.Key != "" && c.event.Op.Transition == e.Transition.Number
		return c.kind == ClusterDecision && isSame && late >= 0 && late <= maxReaction
	case DiskFull: // the agent notices a full disk within clockSlack
	case UnitStopping:
		if e.Node != c.event.Node {
			return false
		}
	case TokenLost: // its node is the observer, not the node that has failed
	case ProbeBad:
		limit = maxReaction
	case PeerSuspected, ViewChanged:
		if c.event.Kind != NodeChanged { // a monitor detects late what the other servers have noticed
			limit = maxReaction
		}
	case QuorumLost, NodeLeft, LinkDown, FencingRequested, FencingEnded, LastWrite:
		if e.Node == c.event.Node {
			limit = maxReaction
		}
	default:
		return false
	}
	return c.isDetection() && late >= 0 && late <= limit && !c.isAfter(end)
}

// isAfter reports whether the CIB reported this cause more than clockSlack after an event. It is
// false for the zero Event.
func (c eventCause) isAfter(e Event) bool {
	return e.Kind != "" && c.event.At.Wall.Sub(e.At.Wall) > clockSlack
}
