package incident

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// step identifies an operation, a fencing, a membership change, or a client's bad answers.
type step struct {
	name           PhaseName
	node, resource string
}

// steps returns the operations, fencings, membership changes, and times without good answers for a
// client. Those without an end last until now, and are named PhaseUnfinished.
func (g *group) steps(now time.Time) []Phase {
	var phases []Phase
	firstEvents := map[step]Event{}
	for _, e := range g.events {
		of := g.stepOf(e)
		begin, seen := firstEvents[of]
		switch {
		case of == (step{}):
		case e.Kind == OperationBegun, e.Kind == FencingRequested, e.Kind == TokenLost, e.Kind == ProbeBad:
			firstEvents[of] = e
		case seen, e.Kind == FencingEnded, e.Kind == OperationEnded && of.name != PhaseMonitor:
			phases = append(phases, of.phase(begin, e))
			delete(firstEvents, of)
		}
	}
	delete(firstEvents, step{name: PhaseMembership}) // the token was only late, and the membership did not change
	for of, e := range firstEvents {
		p := newPhase(PhaseUnfinished, pointOf(e), Point{At: now}, false)
		p.Node, p.Resource, p.Basis = of.node, of.resource, e.Basis
		p.Note = Describe(e) + "; its end was not recorded"
		phases = append(phases, p)
	}
	sortSteps(phases)
	return phases
}

// stepOf identifies the step that an event starts or ends; the zero step if none. Probes, and
// monitors of other resources than floating IPs, are ignored. Pacemaker only reports the first run
// of a recurring monitor, unless a later one fails.
func (g *group) stepOf(e Event) step {
	switch e.Kind {
	case OperationBegun, OperationEnded:
		isIgnored := e.Op.isNotifyOrReload() || e.Op.Action == "monitor" && (e.Op.IsProbe() || !g.after.isAddress(e.Op.Resource))
		if g.after.isRecorded(e.Op.Resource) && !isIgnored {
			return step{g.phaseName(e.Op), e.Node, e.Op.Resource}
		}
	case FencingRequested, FencingEnded:
		return step{name: PhaseFencing, node: e.Node}
	case TokenLost, NodeLeft:
		return step{name: PhaseMembership}
	case ProbeBad, ProbeGood:
		return step{name: PhaseClient}
	default:
	}
	return step{}
}

// phaseName returns the phase of an operation. Start and stop of a floating IP have their own
// names.
func (g *group) phaseName(o Operation) PhaseName {
	switch {
	case g.after.isAddress(o.Resource) && o.Action == "stop":
		return PhaseRelease
	case g.after.isAddress(o.Resource) && o.Action == "start":
		return PhaseAddress
	}
	return PhaseName(o.Action)
}

// phase creates the phase of a step that has ended. If begin is the zero Event, the start was not
// recorded. It is then calculated from the end and the run time that Pacemaker reports.
func (s step) phase(begin, end Event) Phase {
	p := newPhase(s.name, pointOf(begin), pointOf(end), false)
	p.Node, p.Resource, p.Failed = s.node, s.resource, end.Op.Failed || end.Fencing.Failed
	switch {
	case end.Kind == NodeLeft:
		p.Node = end.Node
	case end.Kind == FencingEnded:
		p.Note = cmp.Or(end.Fencing.Reason, "by "+end.Fencing.Delegate)
	case end.Op.Late > 0 && !end.Op.Failed:
		p.Note = describeDelay(end.Op.Late, end.Node)
	case end.Kind == OperationEnded && !end.Op.Failed:
		p.Note = ""
	}
	if begin.Kind == "" {
		p.Begin, p.Duration, p.Basis = p.End.Add(-end.Op.Exec), end.Op.Exec, Estimated
		p.Note = strings.TrimPrefix(p.Note+"; its start was not recorded", "; ")
	}
	return p
}

// sortSteps sorts phases by their start.
func sortSteps(phases []Phase) {
	slices.SortStableFunc(phases, func(a, b Phase) int {
		return cmp.Or(a.Begin.Compare(b.Begin), a.End.Compare(b.End), cmp.Compare(a.Name, b.Name),
			cmp.Compare(a.Node, b.Node), cmp.Compare(a.Resource, b.Resource))
	})
}

// describeDelay returns the delay of a late report as a clause.
func describeDelay(late time.Duration, node string) string {
	return "reported up to " + late.String() + " late according to the clock of " + node
}

// unreportedSteps returns a gap for each step whose start or end was not reported.
func (g *group) unreportedSteps(steps []Phase) []SourceGap {
	var all []SourceGap
	for _, p := range steps {
		if p.Name != PhaseUnfinished && (p.Basis != Estimated || p.Name == PhaseMembership) {
			continue
		}
		source, what := FromFencer, string(p.Name)
		if p.Resource != "" {
			source, what = FromCIB, what+" of "+p.Resource
		}
		what += " on " + p.Node
		switch {
		case p.Name == PhaseUnfinished:
			what = p.Note
		case p.Note != "":
			what += ": " + p.Note
		}
		all = append(all, SourceGap{g.root.Observer, source, p.Begin, p.End, what})
	}
	return all
}
