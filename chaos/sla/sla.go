package sla

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/chaos/result"
	"holdfast/internal/rules/slo"
)

// Terms has the objective and the longest allowed interruption. Both are optional.
type Terms struct {
	Objective       slo.Objective
	Window          time.Duration // of Objective; needed with it
	MaxInterruption time.Duration // longer is a breach
}

// Interruption is a time without service. From and To are offsets from the start of the observation.
type Interruption struct {
	From, To time.Duration
	Open     bool // the service had not recovered at the end of the observation
}

// Observation has the interruptions of one client. They may overlap and need not be sorted.
type Observation struct {
	Length        time.Duration
	Interruptions []Interruption
	Unmeasured    time.Duration // part of Length that was not measured
	// IsCampaign means that the interruptions were caused on purpose. The question is then whether they fit into the
	// budget, and not what happened in the rest of the window.
	IsCampaign bool
}

// Verdict is the result of [Evaluate].
type Verdict struct {
	Terms         Terms
	Observed      time.Duration
	Unmeasured    time.Duration
	Interruptions int
	Down          time.Duration // sum of all interruptions
	Availability  float64       // of the time measured, 0 to 1
	Longest       time.Duration
	Open          bool          // the last interruption is open
	Budget        time.Duration // of one window
	Used          time.Duration // used budget in the worst window
	Left          time.Duration // negative when breached
	Outcome       slo.Outcome
	Reasons       []string // one sentence for each of the terms
}

// Evaluate compares an observation with terms. Without terms, the outcome is Unknown.
func Evaluate(terms Terms, seen Observation) Verdict {
	all := mergeOverlapping(seen.Interruptions)
	v := Verdict{Terms: terms, Observed: seen.Length, Unmeasured: seen.Unmeasured, Interruptions: len(all)}
	for _, i := range all {
		v.Down += i.To - i.From
		v.Longest = max(v.Longest, i.To-i.From)
		v.Open = v.Open || i.Open
	}
	if measured := seen.Length - seen.Unmeasured; measured > 0 {
		v.Availability = max(0, 1-float64(v.Down)/float64(measured))
	}
	if terms.Objective.IsSet() {
		v.Budget = terms.Objective.Budget(terms.Window)
		v.Used = worstWindow(all, terms.Window)
		v.Left = v.Budget - v.Used
		usage := slo.Usage{Budget: v.Budget, Used: v.Used, Measured: v.Observed - v.Unmeasured, Unmeasured: v.Unmeasured, Ongoing: v.Open}
		if !seen.IsCampaign {
			usage.Unmeasured += max(0, terms.Window-seen.Length)
		}
		v.addOutcome(slo.CompareBudget(usage))
		if seen.IsCampaign {
			v.Reasons[0] += " This counts only the faults of this run."
		}
	}
	if terms.MaxInterruption > 0 {
		v.addOutcome(v.lengthOutcome())
	}
	if v.Outcome == "" {
		v.addOutcome(slo.Unknown, "Neither --objective nor --max-interruption was given, so chaos does not judge the interruptions.")
	}
	return v
}

// addOutcome adds the outcome of one of the terms, with the reason for it. The worst outcome
// counts: Breached, then Unknown, then Met.
func (v *Verdict) addOutcome(o slo.Outcome, reason string) {
	v.Reasons = append(v.Reasons, reason)
	if v.Outcome == "" || o == slo.Breached || o == slo.Unknown && v.Outcome == slo.Met {
		v.Outcome = o
	}
}

// lengthOutcome compares the longest interruption with the maximum. It returns the outcome and a
// sentence with the reason. The outcome is Unknown if an interruption that was not measured or has
// not ended may be longer than the allowed maximum.
func (v *Verdict) lengthOutcome() (slo.Outcome, string) {
	limit := v.Terms.MaxInterruption
	switch {
	case v.Longest > limit:
		return slo.Breached, fmt.Sprintf("The longest interruption took %s; the allowed maximum is %s.", round(v.Longest), limit)
	case v.Observed <= v.Unmeasured:
		return slo.Unknown, "Nothing was measured, so the longest interruption is unknown."
	case v.Open:
		return slo.Unknown, fmt.Sprintf("The service had not recovered at the end of the measurement, so the interruption may be longer than the allowed maximum of %s.", limit)
	case v.Unmeasured > limit:
		return slo.Unknown, fmt.Sprintf("For %s in total, chaos did not measure whether clients can write, so an interruption may have been longer than the allowed maximum of %s; repeat the measurement.", round(v.Unmeasured), limit)
	case v.Interruptions == 0:
		return slo.Met, fmt.Sprintf("There was no interruption; the allowed maximum is %s.", limit)
	}
	return slo.Met, fmt.Sprintf("The longest interruption took %s; the allowed maximum is %s.", round(v.Longest), limit)
}

// mergeOverlapping sorts interruptions and joins overlapping ones.
func mergeOverlapping(all []Interruption) []Interruption {
	sorted := slices.Clone(all)
	slices.SortFunc(sorted, func(a, b Interruption) int { return cmp.Compare(a.From, b.From) })
	var joined []Interruption
	for _, i := range sorted {
		last := len(joined) - 1
		if last < 0 || i.From > joined[last].To {
			joined = append(joined, i)
			continue
		}
		joined[last].To = max(joined[last].To, i.To)
		joined[last].Open = joined[last].Open || i.Open
	}
	return joined
}

// worstWindow returns the total time of the interruptions in the worst window of this length. The
// worst window starts or ends with an interruption.
func worstWindow(all []Interruption, window time.Duration) time.Duration {
	var worst time.Duration
	for _, i := range all {
		worst = max(worst, interruptedTime(all, i.From, i.From+window), interruptedTime(all, i.To-window, i.To))
	}
	return worst
}

// interruptedTime returns the interrupted time between from and to.
func interruptedTime(all []Interruption, from, to time.Duration) time.Duration {
	var sum time.Duration
	for _, i := range all {
		sum += max(0, min(i.To, to)-max(i.From, from))
	}
	return sum
}

// AffordableCount returns how many interruptions of the given length the budget allows. Without a length, there is no
// limit and it returns -1.
func AffordableCount(budget, length time.Duration) int64 {
	if length <= 0 {
		return -1
	}
	return int64(budget / length)
}

// round rounds d to whole milliseconds.
func round(d time.Duration) time.Duration { return d.Round(time.Millisecond) }

// Result converts the verdict for the result of a run.
func (v Verdict) Result() *result.SLA {
	r := &result.SLA{
		MaxInterruption: result.Of(v.Terms.MaxInterruption),
		Observed:        result.Of(v.Observed),
		Unmeasured:      result.Of(v.Unmeasured),
		Interruptions:   v.Interruptions,
		Interrupted:     result.Of(v.Down),
		Availability:    v.Availability,
		Longest:         result.Of(v.Longest),
		Open:            v.Open,
		Verdict:         string(v.Outcome),
		Reason:          strings.Join(v.Reasons, " "),
	}
	if v.Terms.Objective.IsSet() {
		r.Objective, r.Window = v.Terms.Objective.String(), slo.FormatWindow(v.Terms.Window)
		r.Budget, r.Used, r.Left = result.Of(v.Budget), result.Of(v.Used), result.Of(v.Left)
	}
	return r
}
