// Package causes checks the record that crmbridge has written for a fault of chaos: its cause, its phases, and the nodes
// that have it. Package period compares the interruptions.
package causes

import (
	"fmt"
	"slices"
	"time"

	"holdfast/chaos/result"
	"holdfast/crmbridge/incident"
)

// maxOccurrenceError is how much earlier than its fault a record may begin, because an occurrence may be an estimate.
const maxOccurrenceError = time.Second

// History has the records of a cluster.
type History struct {
	Nodes    []string
	Records  []incident.Record   // as crmbridge history merged them
	LeftOpen map[string][]string // by node, the IDs of the records that the node has written and never closed
}

// Check returns what is wrong in the records of one injected fault.
func (h History) Check(f result.Fault) (problems []string) {
	report := func(format string, args ...any) {
		problems = append(problems, f.Name+": "+fmt.Sprintf(format, args...))
	}
	e, known := expectationOf(f.Name)
	if !known {
		report("no record is expected; add the fault to tests/crosscheck/causes/expected.go")
		return problems
	}
	observers := e.observers(h.Nodes, f.Targets)
	var found []incident.CauseKind
	var best *incident.Record // with the right cause, from the most observers
	for _, r := range h.Records {
		if at := occurredAt(r); at.Before(f.Injected.Add(-maxOccurrenceError)) || at.After(f.Injected.Add(f.To.Duration())) {
			continue
		}
		found = append(found, r.Cause.Kind)
		if err := checkPhases(r); err != nil {
			report("in the record %s, %v", r.ID, err)
		}
		for _, node := range observers {
			if slices.Contains(h.LeftOpen[node], r.ID) {
				report("%s has left the record %s open", node, r.ID)
			}
		}
		if e.matches(r, f.Targets) && (best == nil || len(without(observers, r.Observers)) < len(without(observers, best.Observers))) {
			best = &r
		}
	}
	if best == nil {
		if !e.recordOptional {
			report("no record has one of the causes %v on %v; the records of that time have %v", e.causes, f.Targets, found)
		}
		return problems
	}
	if best.Planned != e.planned {
		report("the record %s has planned %t, want %t", best.ID, best.Planned, e.planned)
	}
	if missing := without(observers, best.Observers); len(missing) > 0 {
		report("the record %s is missing on %v, or has another ID there", best.ID, missing)
	}
	return problems
}

// occurredAt returns when the failure in a record occurred or, if that is unknown, when the record begins.
func occurredAt(r incident.Record) time.Time {
	if r.Occurrence.Known() {
		return r.Occurrence.At
	}
	return r.Begin.At
}

func without(all, excluded []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(excluded, s) })
}

// checkPhases returns an error if the phases of a record do not add up to its interruption, or if the failure was detected
// before it occurred.
func checkPhases(r incident.Record) error {
	var sum time.Duration
	for _, p := range r.Phases() {
		if p.Duration != p.End.Sub(p.Begin) || p.Duration < 0 {
			return fmt.Errorf("the phase %s lasts %v from %v to %v", p.Name, p.Duration, p.Begin, p.End)
		}
		if p.Path {
			sum += p.Duration
		}
	}
	if r.Occurrence.Known() && r.Detection.Known() && r.Occurrence.At.Sub(r.Detection.At) > maxOccurrenceError {
		return fmt.Errorf("the failure was detected at %v, before it occurred at %v", r.Detection.At, r.Occurrence.At)
	}
	if interruption := r.Interruption(); sum != interruption {
		return fmt.Errorf("the phases last %v in total, but the interruption lasts %v", sum, interruption)
	}
	return nil
}
