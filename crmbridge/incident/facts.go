package incident

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// facts returns all facts about the service for the record: from the state before the incident,
// from earlier incidents and from its events. The result is sorted by time.
func (g *group) facts() []Fact {
	facts := slices.Concat(g.start.facts(), g.earlier, g.otherFacts, g.eventFacts())
	if last := g.before.lastKnownAddress; last.Node != "" && g.isClusterStart() {
		lost := newFact(last)
		lost.Subject, lost.Basis = SubjectAddress, Estimated
		facts = append(facts, Fact{Subject: SubjectAddress, Node: last.Node, Yes: true}, lost)
	}
	facts = append(facts, g.assumedFacts()...)
	slices.SortStableFunc(facts, compareFacts)
	return facts
}

// maxApplyDelay is the longest time in which a server that keeps up applies a Galera view. A longer delay has its
// reason in this server, for example a lock or a long queue.
const maxApplyDelay = 500 * time.Millisecond

// eventFacts returns the facts about the service that the events of the incident report.
func (g *group) eventFacts() []Fact {
	var facts []Fact
	lastView := map[string]time.Time{}
	for i, e := range g.events {
		switch e.Kind {
		case ViewChanged:
			arrived, hasArrived := lastView[e.Node]
			lastView[e.Node] = e.At.Wall
			if next, found := g.nextView(i); found && next.View.Applied && next.View.ID == e.View.ID {
				continue // a view counts from the time when the server can commit in it
			}
			if e.View.Applied && hasArrived && e.At.Wall.Sub(arrived) > maxApplyDelay {
				late := g.factsOf(e)[0]
				late.Since = arrived
				facts = append(facts, late)
				continue
			}
		case PeerConnected: // the peer has asked to join before the next view
			if next, found := g.nextView(i); found {
				e.Delay = min(e.Delay, next.At.Wall.Sub(e.At.Wall)/2)
			}
		case PeerSuspected: // the peer has agreed to the last view, so its silence began later
			if view, found := lastView[e.Node]; found {
				e.Silence = min(e.Silence, e.At.Wall.Sub(view)-time.Millisecond) // not at the same time
			}
		default:
		}
		facts = append(facts, g.factsOf(e)...)
	}
	return facts
}

// addEarlier adds to each incident what was known when it began: the newest Galera view of each
// server, and the facts of the earlier incidents that were not over. These show where the floating
// IP was, and what had already failed. incidents must be sorted by time; before is the state of the
// cluster before all events.
func addEarlier(incidents []*group, before *cluster, events []Event) {
	for i, g := range incidents {
		begin, _ := g.firstAndLast()
		views := maps.Clone(before.views)
		for _, e := range events {
			if e.Kind == ViewChanged && e.At.Wall.Before(begin.At) {
				views[e.Node] = e
			}
		}
		for _, node := range sortedKeys(views) {
			g.earlier = append(g.earlier, g.factsOf(views[node])...)
		}
		first, since := i, begin.At
		for k, o := range slices.Backward(incidents[:i]) {
			if !o.isOverBefore(since) { // go back to a time between two incidents
				first, since = k, o.root.At.Wall
			}
		}
		g.start = incidents[first].before
		for _, o := range incidents[first:i] {
			g.earlier = slices.Concat(g.earlier, o.otherFacts, o.eventFacts())
		}
		for k := range g.earlier {
			g.earlier[k].Earlier = true
		}
	}
}

// factsOf returns the facts about the service that an event of the incident reports. There are none
// if a node left in order: it has already stopped its resources, except during maintenance.
func (g *group) factsOf(e Event) []Fact {
	if e.Kind == NodeChanged && e.State.Expected == "down" && g.isAskedToLeave(e.Node) {
		return nil
	}
	return g.after.factsOf(e)
}

// factsOf returns the facts about the service that an event reports, usually one; nil if there is
// none. They only depend on the event and on the known resources.
func (c *cluster) factsOf(e Event) []Fact {
	f := newFact(e)
	switch e.Kind {
	case OperationBegun, OperationEnded:
		c.completeFromOperation(&f, e)
	case ResourceRunning:
		if e.Known.Role != RoleUnknown {
			f.Subject = c.subjectOf(e.Known.Resource)
			f.Yes, f.Assumed = e.Known.Role == c.servingRole(e.Known.Resource), true
		}
	case AttributeChanged:
		if c.blockedDatabase(e) != "" {
			return fitnessFacts(e)
		}
		// An initial event can mean that this node left the cluster, which says nothing about the server.
		if c.unfitDatabase(e) != "" && e.Change.Value == "" && !e.Initial {
			f.Subject, f.Yes = SubjectServer, true
		}
	case TakenOver:
		return takeoverFacts(e)
	case NodeChanged:
		if e.IsLoss() {
			f.Subject, f.Abrupt = SubjectServer, true
			address := f
			address.Subject = SubjectAddress
			return []Fact{f, address}
		}
	default:
		c.completeFromSource(&f, e)
	}
	if f.Subject == "" {
		return nil
	}
	return []Fact{f}
}

// assumedFacts returns facts for everything that runs in Pacemaker's state at the end of the
// incident; nil if the incident is still open. Without them, the service would stay down for ever
// if no source reported its recovery. Unmanaged resources are left out, because the state can be
// outdated.
func (g *group) assumedFacts() []Fact {
	if g.open || g.root.Source != FromCIB {
		return nil
	}
	at := laterTime(g.lastEventTime(), g.initialAt)
	managed := g.after.clone()
	maps.DeleteFunc(managed.roles, func(i instance, _ Role) bool { return !g.after.isManaged(i) })
	var facts []Fact
	for _, f := range managed.facts() {
		if f.Subject != SubjectView && f.Yes {
			f.At, f.Basis, f.Source = at.Add(1), Estimated, FromCIB // after all that is known better
			f.Observer, f.How, f.Assumed = g.root.Observer, "Pacemaker has no pending actions", true
			facts = append(facts, f)
		}
	}
	return facts
}

// newFact creates a fact from an event, without its subject.
func newFact(e Event) Fact {
	return Fact{
		At: e.At.Wall, Node: e.Node, Basis: e.Basis, Source: e.Source, Observer: e.Observer,
		How: Describe(e),
	}
}

// tokenFact returns the fact of an event of the kind TokenLost.
func tokenFact(e Event) Fact {
	f := newFact(e)
	f.Subject, f.Node, f.At, f.Basis = SubjectToken, "", f.At.Add(-e.Silence), Estimated
	f.Silence, f.How = e.Silence, "Corosync's token stopped circulating"
	if e.Delay > 0 {
		f.Timeout = e.Silence + e.Delay
	}
	return f
}

// completeFromSource adds to a fact what an event of another source than the CIB shows: the subject,
// and whether it is true from then on. If the event shows nothing about the service, the subject
// stays "". If the event reports that a node or server is silent, the time is set back to the start
// of the silence. If its effect is delayed, the time is that of the effect.
func (c *cluster) completeFromSource(f *Fact, e Event) {
	switch e.Kind {
	case AddressAdded, AddressRemoved:
		f.Subject, f.Yes = c.subjectOf(c.resourceOf(e)), e.Kind == AddressAdded
		f.HandOver = e.Address.HandOver
	case UnitDied:
		f.Subject, f.Abrupt = c.subjectOf(c.resourceOf(e)), !e.Unit.Job
	case ServerHangs:
		f.Subject, f.Late, f.Basis = SubjectServer, true, Estimated
	case DiskFull:
		f.Subject = SubjectSpace
	case LastWrite:
		f.Subject = SubjectWrote
	case ViewChanged:
		f.Subject, f.Members, f.Yes = SubjectView, e.View.Members, e.View.Status == "Primary"
	case DatabaseChanged:
		if e.stopsServing() || e.Change.Value == synced {
			f.Subject, f.Yes, f.Late = SubjectServer, e.Change.Value == synced, e.Change.Value == connected
		}
	case FencingRequested, FencingEnded:
		if !e.Fencing.Failed {
			f.Subject, f.Yes = SubjectFencing, e.Kind == FencingRequested
		}
	case NodeLeft:
		f.Subject, f.Basis = SubjectToken, Estimated
	case TokenLost:
		*f = tokenFact(e)
	case PeerSuspected:
		f.Subject, f.At, f.Basis = SubjectPeers, f.At.Add(-e.Silence), Estimated
		f.How = fmt.Sprintf("the server on %s received no more messages from a Galera peer", e.Node)
	case PeerConnected:
		f.Subject, f.At, f.Basis = SubjectMembers, f.At.Add(e.Delay), Estimated
		f.How = fmt.Sprintf("a Galera peer asked the server on %s to admit it", e.Node)
	case ProbeBad, ProbeGood:
		f.Subject, f.Node, f.Yes = SubjectClient, "", e.Kind == ProbeGood
	default:
	}
}

// States of a Galera server.
const (
	disconnecting = "Disconnecting" // leaving its peers in order
	connected     = "Connected"     // not in a primary component
	synced        = "Synced"        // full member
)

// stopsServing reports whether a server began to disconnect, or a member fell back to the state
// connected. A server that connects to its peers does not count: it did not accept clients before.
func (e Event) stopsServing() bool {
	wasMember := e.Change.Before != "disconnected" && e.Change.Before != "connected"
	return e.Change.Value == disconnecting || e.Change.Value == connected && wasMember
}

// facts returns the state of the service as facts without a time: where the floating IPs are, which
// servers accept clients and can commit, and how many members the Galera cluster has. For that it uses
// the number of online nodes, because a node without a server runs an arbitrator (garbd), which is also
// a member.
func (c *cluster) facts() []Fact {
	var facts []Fact
	for i, role := range c.roles {
		subject := c.subjectOf(i.resource)
		if n, known := c.nodes[i.node]; subject == "" || known && !n.Member && !c.leaving[i.node] {
			continue
		}
		serves := role == c.servingRole(i.resource) && c.failed[i] == ""
		facts = append(facts, Fact{Subject: subject, Node: i.node, Yes: serves})
	}
	for i, text := range c.fitness {
		v, isBlocking := blockingValue(text)
		facts = append(facts, Fact{Subject: SubjectCommits, Node: i.node, Yes: !isBlocking, Stalls: v.HoldsUpPeers()})
	}
	members := 0
	for node := range c.nodes {
		if c.isOnline(node) {
			members++
		}
	}
	return append(facts, Fact{Subject: SubjectView, Yes: true, Members: members})
}

// returnedFacts returns facts for the resources that run on a returned node. They never stopped if
// the node was only disconnected; otherwise a later fact refutes them.
func (c *cluster) returnedFacts(returned Event) []Fact {
	var facts []Fact
	for _, state := range c.facts() {
		if state.Node == returned.Node && state.Yes {
			f := newFact(returned)
			f.Subject, f.Yes, f.Late = state.Subject, true, true
			facts = append(facts, f)
		}
	}
	return facts
}

// servingRole returns the role in which a resource serves clients: Started for a floating IP,
// otherwise Promoted.
func (c *cluster) servingRole(resource string) Role {
	if c.isAddress(resource) {
		return RoleStarted
	}
	return RolePromoted
}

// subjectOf returns the subject that a resource belongs to; "" if it is neither galera nor a
// floating IP.
func (c *cluster) subjectOf(resource string) Subject {
	return map[Role]Subject{RoleAddress: SubjectAddress, RoleDatabase: SubjectServer}[c.known[resource].Role]
}

// completeFromOperation adds to a fact what an operation shows: the subject, which is the server or
// the floating IP of a node, and whether it serves clients from then on. If the operation does not
// show this, the subject stays "". A resource stops serving when its stop or demote starts, or when
// an operation on it fails.
func (c *cluster) completeFromOperation(f *Fact, e Event) {
	subject, role := c.subjectOf(e.Op.Resource), roleAfter(e.Op)
	switch {
	case e.Kind == OperationBegun:
		if e.Op.Action == "stop" || e.Op.Action == "demote" {
			f.Subject, f.Pending = subject, true
		}
	case e.Op.Failed && !e.Op.IsProbe():
		f.Subject, f.Late = subject, e.Op.Action == "monitor"
	case role != "":
		f.Subject, f.Yes = subject, role == c.servingRole(e.Op.Resource)
	}
}

// nextView returns the first event about a Galera view after event i, on the node of event i; false
// if there is none.
func (g *group) nextView(i int) (Event, bool) {
	for _, next := range g.events[i+1:] {
		if next.Kind == ViewChanged && next.Node == g.events[i].Node {
			return next, true
		}
	}
	return Event{}, false
}
