package incident

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// gapWindow is how long before an incident a gap or a clock step can be, to be listed in its
// record.
const gapWindow = 10 * time.Second

// buildRecord builds the record of an incident. gaps and clocks are all events of these kinds; now
// is the time up to which the events are complete.
func (g *group) buildRecord(gaps, clocks []Event, now time.Time) Record {
	if !g.open { // the incident ended at g.last, also for operations without an end
		now = g.last
	}
	causes := g.causes()
	if own, returned := g.isOwnReturn(causes[0], gaps); returned {
		causes[0].Kind, causes[0].Node, causes[0].Resource = NodeReturned, g.root.Observer, ""
		causes[0].Evidence = append([]Evidence{newEvidence(own)}, causes[0].Evidence...)
	}
	if g.isClusterStart() {
		causes = g.startCauses(causes)
	}
	r := Record{
		Schema: Schema, ID: g.id(), Observers: []string{g.root.Observer}, Open: g.open,
		Cause: causes[0], Also: causes[1:], Planned: g.isPlanned(causes),
		Detection: detection(causes[:1], time.Time{}), Steps: g.steps(now), Facts: g.facts(), Transitions: g.transitions(), Operator: g.operatorActions(),
		DC: g.after.dc,
	}
	r.Begin, r.End = g.firstAndLast()
	r.Nodes, r.Resources, r.CIB = g.affected()
	since := r.Begin.At.Add(-gapWindow)
	r.Gaps = append(gapsBetween(gaps, since, r.End.At), g.unreportedSteps(r.Steps)...)
	r.Clocks = g.clockStates(clocks, since, r.End.At)
	r.derive()
	return r
}

// derive calculates the fields that follow from the facts, the causes and the steps of the record:
// the occurrence, the interruptions, the recovery, the nodes with the floating IP, and the outcome.
func (r *Record) derive() {
	s := newServiceHistory(r.Facts)
	otherwise := s.withoutFailures()
	r.Occurrence = s.occurrence(r.Cause)
	r.Interruptions, r.ServiceBack = s.interruptions(otherwise), Point{}
	if ups := s.recoveries(); len(ups) > 0 {
		r.ServiceBack = ups[len(ups)-1]
	}
	for i := range r.Interruptions {
		down := &r.Interruptions[i]
		down.Detection = detection(r.causes(), down.From.At)
		down.Decision = decision(r.Steps, down.Detection)
	}
	end := r.End.At
	if n := len(s.changes); n > 0 {
		end = laterTime(end, s.changes[n-1].At)
	}
	r.From, r.To = otherwise.nodeAt(r.Begin.At.Add(-1)), s.nodeAt(end)
	// Without a hand-over, a move interrupts the service, even if no source has reported this.
	isHandOver := slices.ContainsFunc(r.Facts, func(f Fact) bool { return f.HandOver && !f.Earlier })
	wasDown := r.From != r.To && !isHandOver || slices.ContainsFunc(r.Interruptions, func(i Interruption) bool {
		return i.Address.Known()
	})
	switch {
	case r.isInterrupted() && (r.Planned || r.hasCause(QuorumLoss)):
		r.Outcome = Halted
	case r.isInterrupted():
		r.Outcome = Down
	case wasDown, len(r.Interruptions) == 0 && r.ServiceBack.Known():
		r.Outcome = Restored
	case len(r.Interruptions) > 0:
		r.Outcome = Waited
	default:
		r.Outcome = Unaffected
	}
}

// nodeAt returns the node that had the floating IP at a time, or "". If several nodes had it, the
// last one to get it counts.
func (s *serviceHistory) nodeAt(t time.Time) string {
	last, node := time.Time{}, ""
	for _, n := range sortedKeys(s.address) {
		if f, _ := s.address[n].at(t); f.Yes && (node == "" || f.At.After(last)) {
			last, node = f.At, n
		}
	}
	return node
}

// occurrence returns when a cause happened: at the first failure of its node or server, or if none
// is known, at its first evidence. A node whose server continued to work was lost when Corosync's
// token stopped.
func (s *serviceHistory) occurrence(c Cause) Point {
	first := c.Evidence[0]
	if c.Kind.Failure() {
		for _, f := range s.changes {
			isPeer := f.Subject == SubjectPeers || f.Subject == SubjectMembers // the peer is not named
			its := f.Node == c.Node && !isPeer || c.Kind == QuorumLoss && f.Abrupt
			if c.Kind == ClusterStalled {
				its = f.Subject == SubjectCommits || f.Subject == SubjectClient
			}
			isLater := f.At.After(first.At) && c.Kind != ClusterLost // only one node reported the first evidence
			if its && f.isOwnFailure() && !isLater && !s.isStillStopped(f) {
				return f.point()
			}
		}
	}
	token, found := s.reported.tokenStop(c.Node, time.Time{}, first.At)
	if c.Kind == NodeLost && found && token.At.Before(first.At) {
		return token.point()
	}
	return Point{At: first.At, Basis: first.Basis, How: first.What}
}

// isStillStopped reports whether a fact that states no is only the result of an operation on a resource
// that did not serve clients before, like a probe on a node that has returned.
func (s *serviceHistory) isStillStopped(f Fact) bool {
	before := s.server[f.Node]
	if f.Subject == SubjectAddress {
		before = s.address[f.Node]
	}
	return f.Source == FromCIB && !f.Abrupt && !before.states(true, f.At.Add(-1))
}

// detection returns when Pacemaker or Corosync first reported one of the failures after a time; the
// zero Point if neither did. Reports of the kernel and systemd do not count, because the cluster
// does not react to them.
func detection(causes []Cause, after time.Time) (first Point) {
	for _, c := range causes {
		noticed := []Source{FromCIB, FromCorosync, FromFencer}
		if c.Kind != ClusterLost { // its evidence in the journal is from before the failure
			noticed = append(noticed, FromJournal)
		}
		for _, e := range c.Evidence {
			if c.Kind.Failure() && slices.Contains(noticed, e.Source) && !e.At.Before(after) {
				first = earliest(first, Point{At: e.At, Basis: e.Basis, How: e.What})
			}
		}
	}
	return first
}

// decision returns the start of the first operation or fencing after the cluster had detected a
// failure; the zero Point if there is none.
func decision(steps []Phase, detected Point) Point {
	for _, p := range steps {
		isAction := p.Node != "" && p.Name != PhaseMonitor && p.Name != PhaseMembership
		if isAction && detected.Known() && !p.Begin.Before(detected.At) {
			return Point{At: p.Begin, Basis: p.Basis}
		}
	}
	return Point{}
}

// firstAndLast returns the first and the last event of an incident. The last write of a server is
// never the first event, because an idle server wrote long before it failed. A log message is never
// the last event, because it can be late.
func (g *group) firstAndLast() (begin, end Point) {
	first, last := g.root, g.root
	for _, e := range g.events {
		if e.At.Wall.Before(first.At.Wall) && e.Kind != LastWrite {
			first = e
		}
		if e.At.Wall.After(last.At.Wall) && e.Source != FromJournal {
			last = e
		}
	}
	return pointOf(first), pointOf(last)
}

// pointOf converts an event to a point in a record.
func pointOf(e Event) Point { return Point{At: e.At.Wall, Basis: e.Basis, How: Describe(e)} }

// affected returns the nodes and resources that failed or were changed, and the first and last
// version of the CIB.
func (g *group) affected() (nodes, resources []string, versions [2]string) {
	for _, e := range g.events {
		if e.CIB != "" && e.Basis != Estimated {
			versions = [2]string{cmp.Or(versions[0], e.CIB), e.CIB}
		}
		switch e.Kind {
		case OperationBegun, OperationEnded:
			if e.Op.Failed || g.after.isRecorded(e.Op.Resource) {
				nodes, resources = append(nodes, e.Node), append(resources, e.Op.Resource)
			}
		case NodeChanged, FencingRequested, FencingEnded, StandbySet, StandbyCleared, UnitDied,
			AddressRemoved, ShutdownRequested:
			nodes, resources = append(nodes, e.Node), append(resources, g.after.resourceOf(e))
		case AttributeChanged:
			if database := g.after.blockedDatabase(e); database != "" {
				nodes, resources = append(nodes, e.Node), append(resources, database)
			}
		case AddressAdded:
			if e == g.root {
				nodes, resources = append(nodes, e.Node), append(resources, g.after.resourceOf(e))
			}
		case ConstraintSet, ConstraintCleared, SettingChanged:
			resources = append(resources, cmp.Or(e.Constraint.Resource, e.Change.Resource))
		default:
		}
	}
	return sorted(nodes), sorted(resources), versions
}

// sorted sorts names in place, and returns them without duplicates and empty names.
func sorted(names []string) []string {
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(s string) bool { return s == "" })
}

// sortedKeys returns the keys of a map, sorted.
func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// clockStates returns the state of each node's clock, and by how much it was set between from and
// to.
func (g *group) clockStates(changes []Event, from, to time.Time) []ClockState {
	var all []ClockState
	for _, node := range sortedKeys(g.after.clock) {
		state := ClockState{Node: node, Clock: g.after.clock[node]}
		state.Stepped = 0
		if node == g.root.Observer && g.root.At.Mono != 0 {
			state.Read = g.root.At
		}
		for _, e := range changes {
			if e.Observer == node && !e.At.Wall.Before(from) && !e.At.Wall.After(to) {
				state.Stepped += e.Clock.Stepped
			}
		}
		all = append(all, state)
	}
	return all
}

// transitions returns the transitions that the DC logged during the incident, and those that the
// operations of the incident belonged to.
func (g *group) transitions() []TransitionRef {
	var all []TransitionRef
	for _, e := range g.events {
		switch e.Kind {
		case OperationBegun, OperationEnded:
			// A failed result has the number of the transition that once started the monitor.
			if !e.Op.Failed && e.Op.Transition >= 0 && e.Op.Key != "" && g.after.isRecorded(e.Op.Resource) {
				all = addTransition(all, TransitionRef{Number: e.Op.Transition})
			}
		case TransitionBegun, TransitionEnded:
			t := e.Transition
			all = addTransition(all, TransitionRef{Number: t.Number, DC: e.Node, PEInput: t.PEInput, Outcome: t.Outcome})
		default:
		}
	}
	return all
}

// addTransition adds a transition to a list, and returns the list. If the list already has the
// transition, that one gets the missing fields, and the new outcome.
func addTransition(all []TransitionRef, t TransitionRef) []TransitionRef {
	i := slices.IndexFunc(all, func(o TransitionRef) bool {
		return o.Number == t.Number && (o.DC == t.DC || o.DC == "" || t.DC == "") // each DC has its own numbers
	})
	if i < 0 {
		return append(all, t)
	}
	o := all[i]
	all[i] = TransitionRef{t.Number, cmp.Or(o.DC, t.DC), cmp.Or(o.PEInput, t.PEInput), cmp.Or(t.Outcome, o.Outcome)}
	return all
}

// operatorActions returns the changes that administrators made during the incident.
func (g *group) operatorActions() []Action {
	var all []Action
	for _, e := range g.events {
		switch e.Kind {
		case ConstraintSet, ConstraintCleared, StandbySet, StandbyCleared, MaintenanceSet,
			MaintenanceCleared, SettingChanged, ShutdownRequested:
			all = append(all, Action{e.At.Wall, e.By, Describe(e)})
		default:
			if e.isFencedByHand() || e.Kind == OperationEnded && e.Op.Injected {
				all = append(all, Action{e.At.Wall, cmp.Or(e.Fencing.Client, e.By), Describe(e)})
			}
		}
	}
	return all
}

// gapsBetween returns the gaps that overlap the time between from and to.
func gapsBetween(gaps []Event, from, to time.Time) []SourceGap {
	var all []SourceGap
	for _, gap := range gaps {
		// The start of a gap is an event of its own; skip it if the whole gap is listed.
		ended := gap.Until.IsZero() && slices.ContainsFunc(gaps, func(o Event) bool {
			isSame := o.Source == gap.Source && o.Observer == gap.Observer
			return isSame && o.Until.After(gap.At.Wall)
		})
		if ended || gap.At.Wall.After(to) || !gap.Until.IsZero() && gap.Until.Before(from) {
			continue
		}
		all = append(all, SourceGap{
			Observer: gap.Observer, Source: gap.Source, From: gap.At.Wall, Until: gap.Until,
			What: gap.Change.Value,
		})
	}
	return all
}
