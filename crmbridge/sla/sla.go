package sla

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/internal/rules/slo"
)

// Terms are the objective and how to apply it.
type Terms struct {
	Objective slo.Objective
	Window    time.Duration // up to now
	Month     Span          // instead of Window, if it is not zero
	// ExcludePlanned means that planned interruptions do not use the budget.
	ExcludePlanned bool
}

// Span returns the time that the terms judge. It ends at now at the latest.
func (t Terms) Span(now time.Time) Span {
	switch {
	case t.Month == Span{}:
		return Span{now.Add(-t.Window), now}
	case t.Month.To.After(now):
		return Span{t.Month.From, now}
	}
	return t.Month
}

// Span is a time range.
type Span struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Length returns the length of a span; 0 if it ends before it starts.
func (s Span) Length() time.Duration { return max(0, s.To.Sub(s.From)) }

// Hull returns the shortest span that contains both. The zero Span counts as empty.
func (s Span) Hull(o Span) Span {
	if s.From.IsZero() || o.From.Before(s.From) {
		s.From = o.From
	}
	if o.To.After(s.To) {
		s.To = o.To
	}
	return s
}

// Verdict compares the availability in a window with the objective. Durations are nanoseconds in
// JSON.
type Verdict struct {
	Objective string        `json:"objective"`
	Window    time.Duration `json:"window"`
	Span                    // the window
	Measured  time.Duration `json:"measured"` // time in the window for which the state of the service was recorded
	// Unmeasured is the rest of the window.
	Unmeasured   time.Duration `json:"unmeasured"`
	Down         time.Duration `json:"down"`
	PlannedDown  time.Duration `json:"planned_down"` // of Down
	Availability float64       `json:"availability"` // share of Measured, 0 to 1
	Failovers    int           `json:"failovers"`    // unplanned moves of the floating IP to another node
	Planned      int           `json:"planned"`      // planned ones
	Longest      time.Duration `json:"longest"`      // the interruptions of one incident, as history adds them
	Ongoing      bool          `json:"ongoing"`      // the service is interrupted now
	MTTD         Mean          `json:"mttd"`
	MTTR         Mean          `json:"mttr"`
	Causes       []CauseGroup  `json:"causes"`
	Budget       time.Duration `json:"budget"`
	Used         time.Duration `json:"used"`
	Left         time.Duration `json:"left"` // negative when breached
	Outcome      slo.Outcome   `json:"outcome"`
	Reason       string        `json:"reason"`

	Month string `json:"month,omitempty"` // like 2027-01, if the window is a calendar month
	// Remaining is the rest of a month that has not ended. It is no part of the window, but of the budget.
	Remaining time.Duration `json:"remaining,omitempty"`
	Observers []Observer    `json:"observers"`
	// Problems are sentences about records that could not be read.
	Problems []string `json:"problems,omitempty"`
}

// Observer is a node whose records a verdict rests on, or lacks.
type Observer struct {
	Node     string        `json:"node"`
	Measured time.Duration `json:"measured"` // time in the window in which it would have recorded an interruption
	// IsSilent means that the node has not answered. Then its records after CopyEnd are missing; all if that is zero.
	IsSilent bool      `json:"silent,omitempty"`
	CopyEnd  time.Time `json:"copy_end,omitzero"`
}

// Mean is a mean duration of several incidents.
type Mean struct {
	Mean time.Duration `json:"mean"`
	Of   int           `json:"of"` // number of incidents; if it is 0, there is no mean
	// Estimated is how many of these durations are estimates.
	Estimated int `json:"estimated,omitempty"`
}

// CauseGroup summarises all incidents with the same cause.
type CauseGroup struct {
	Cause     incident.CauseKind `json:"cause"`
	Planned   bool               `json:"planned"` // all of them were planned
	Incidents int                `json:"incidents"`
	Down      time.Duration      `json:"down"`
	Longest   time.Duration      `json:"longest"`
	MTTD      Mean               `json:"mttd"`
	MTTR      Mean               `json:"mttr"`
	// Stalls are the reasons of the stalls that interrupted the service in these incidents, such as schema-change.
	Stalls []string `json:"stalls,omitempty"`
}

// Compare compares the availability with an objective, in the window of the terms. records are
// the results of incident.Merge, also from before the window. covered are the times in which
// a node would have recorded an interruption; overlaps count once. Only this time and the
// interruptions count as measured.
//
// If it is only possible that the service was interrupted, this time counts as unmeasured (see
// incident.Record.Unread).
func Compare(terms Terms, records []incident.Record, covered []Span, now time.Time) Verdict {
	v := newVerdict(terms, now)
	var all, planned, possible []Span // interruptions
	var unread []string
	groups := map[incident.CauseKind]*CauseGroup{}
	for _, r := range During(records, v.Span) {
		if r.Cause.Kind == incident.QuorumLoss && len(r.Interruptions) == 0 {
			continue // its peers recorded the loss of this node
		}
		if len(r.Unread) > 0 {
			possible, unread = append(possible, interruptions(r, v.Span)...), append(unread, r.Unread...)
			continue
		}
		outage := Outages(r, v.Span)
		v.countIncident(r, outage, groups)
		if all = append(all, outage...); r.Planned {
			planned = append(planned, outage...)
		}
	}
	v.Down, v.PlannedDown = totalLength(Merge(all)), totalLength(Merge(planned))
	recorded := Merge(slices.Concat(Clip(covered, v.Span), all, possible))
	v.Measured = totalLength(recorded) - totalLength(Merge(possible))
	v.Unmeasured = v.Window - v.Measured
	for _, s := range Merge(all) {
		v.Ongoing = v.Ongoing || s.To.Equal(now)
	}
	if v.Measured > 0 {
		v.Availability = max(0, 1-float64(v.Down)/float64(v.Measured))
	}
	if v.Used = v.Down; terms.ExcludePlanned {
		v.Used -= v.PlannedDown
	}
	v.Left = v.Budget - v.Used
	v.countFailovers(records)
	v.summarize(groups)
	v.Outcome, v.Reason = slo.CompareBudget(slo.Usage{
		Budget: v.Budget, Used: v.Used, Measured: v.Measured, Unmeasured: v.Unmeasured, Ongoing: v.Ongoing,
	})
	if v.Outcome == slo.Unknown && len(recorded) > 0 && recorded[0].From.Sub(v.From) > v.Budget {
		if v.Month != "" {
			v.Reason += " The measurement began only on " + recorded[0].From.In(v.From.Location()).Format(time.DateTime) + "."
		} else {
			v.Reason += " The measurement began only " + slo.FormatWindow(now.Sub(recorded[0].From).Truncate(time.Second)) + " ago; give a --window that is not longer."
		}
	}
	v.considerUnread(possible, unread, now)
	if v.Outcome == slo.Met && v.Remaining > 0 {
		v.Outcome, v.Reason = slo.Unknown, "The month has not ended; so far, the budget suffices. "+v.Reason
	}
	return v
}

// newVerdict returns a verdict with its window and its budget. A month has the whole budget from its first day on: with
// only a share, one failover on that day would breach the objective.
func newVerdict(terms Terms, now time.Time) Verdict {
	v := Verdict{Objective: terms.Objective.String(), Span: terms.Span(now), Observers: []Observer{}}
	v.Window = v.Length()
	if terms.Month != (Span{}) {
		v.Month, v.Remaining = terms.Month.From.Format(monthLayout), terms.Month.Length()-v.Window
	}
	v.Budget = terms.Objective.Budget(v.Window + v.Remaining)
	return v
}

// considerUnread changes the outcome from met to unknown if one of the possible interruptions lasts
// until now. If the outcome is unknown, it adds the names of the unread nodes to the
// reason.
func (v *Verdict) considerUnread(possible []Span, unread []string, now time.Time) {
	if v.Outcome == slo.Met && slices.ContainsFunc(possible, func(s Span) bool { return s.To.Equal(now) }) {
		v.Outcome, v.Reason = slo.Unknown, "The service may be interrupted now."
	}
	if v.Outcome == slo.Unknown && len(unread) > 0 {
		slices.Sort(unread)
		v.Reason += " These journals were not read: " + strings.Join(slices.Compact(unread), ", ") +
			". Start these nodes, or export the journal of each node, and give each file with --journal."
	}
}

// countFailovers counts the incidents in which the floating IP has moved. The short waits while another node leaves or joins
// are no failovers. A failover across the end of a window counts only where it began.
func (v *Verdict) countFailovers(records []incident.Record) {
	var last incident.Record
	for _, r := range records {
		if r.From == "" && r.To != "" { // the service has started, on any node
			last = r
		}
		if !r.IsFailover() || r.From == last.From && r.To == last.To { // incidents that overlap have the same move
			continue
		}
		last = r
		switch at := r.Occurred(); {
		case at.Before(v.From) || !at.Before(v.To):
		case r.IsPlannedFailover():
			v.Planned++
		default:
			v.Failovers++
		}
	}
}

// countIncident adds an incident and its outage, the time without service, to the group of its
// cause. It does not change v.Down, because the outages of incidents may overlap. Only failures
// count for MTTD and MTTR.
func (v *Verdict) countIncident(r incident.Record, outage []Span, groups map[incident.CauseKind]*CauseGroup) {
	g := groups[r.Cause.Kind]
	if g == nil {
		g = &CauseGroup{Cause: r.Cause.Kind, Planned: r.Planned}
		groups[r.Cause.Kind] = g
	}
	g.Incidents++
	g.Planned = g.Planned && r.Planned
	down := totalLength(outage)
	g.Down += down
	g.Longest, v.Longest = max(g.Longest, down), max(v.Longest, down)
	if stall, _ := r.Stall(); stall.Reason != "" && down > 0 && !slices.Contains(g.Stalls, string(stall.Reason)) {
		g.Stalls = append(g.Stalls, string(stall.Reason))
	}
	if r.Planned || r.Cause.Kind.Neutral() {
		return
	}
	if r.Occurrence.Known() && r.Detection.Known() && r.Occurrence.At.Before(r.Detection.At) {
		g.MTTD.add(r.Detection.At.Sub(r.Occurrence.At), r.Occurrence.Basis)
		v.MTTD.add(r.Detection.At.Sub(r.Occurrence.At), r.Occurrence.Basis)
	}
	if r.Interruption() > 0 {
		g.MTTR.add(r.Interruption(), r.Occurrence.Basis)
		v.MTTR.add(r.Interruption(), r.Occurrence.Basis)
	}
}

// add adds the duration of an incident. basis is how exactly it is known; estimates are also
// counted in Estimated. Until divide is called, Mean is the sum.
func (m *Mean) add(d time.Duration, basis incident.Basis) {
	m.Mean += d
	m.Of++
	if basis == incident.Estimated {
		m.Estimated++
	}
}

// divide divides the sum by the number of durations.
func (m *Mean) divide() {
	if m.Of > 0 {
		m.Mean /= time.Duration(m.Of)
	}
}

// summarize calculates all means, and stores the groups, sorted by the length of their
// interruptions.
func (v *Verdict) summarize(groups map[incident.CauseKind]*CauseGroup) {
	v.MTTD.divide()
	v.MTTR.divide()
	v.Causes = []CauseGroup{}
	for _, g := range groups {
		g.MTTD.divide()
		g.MTTR.divide()
		v.Causes = append(v.Causes, *g)
	}
	slices.SortFunc(v.Causes, func(a, b CauseGroup) int {
		return cmp.Or(cmp.Compare(b.Down, a.Down), cmp.Compare(b.Incidents, a.Incidents), cmp.Compare(a.Cause, b.Cause))
	})
}
