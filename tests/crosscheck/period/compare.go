package period

import (
	"fmt"
	"slices"
	"time"

	"holdfast/chaos/result"
	"holdfast/crmbridge/incident"
)

const (
	// Threshold is the option --threshold for chaos watch. It is well below minInterruption, so
	// that an interruption of about that length is measured, and does not count only as recorded.
	Threshold = 100 * time.Millisecond
	// minInterruption is the shortest interruption that must be in a record. A commit may take as long without a failure.
	minInterruption = 250 * time.Millisecond
	// maxTimeError is the largest difference between the two sources for the same time.
	maxTimeError = 50 * time.Millisecond
	// maxSumDifference is the smallest difference between the sums of all interruptions that is a
	// disagreement, as a share of the measured sum.
	maxSumDifference = 0.02
)

// Report is the result of the comparison.
type Report struct {
	Agree         bool                `json:"agree"`
	Measured      result.Milliseconds `json:"measured_ms"` // sum of all interruptions
	Recorded      result.Milliseconds `json:"recorded_ms"`
	Short         Sums                `json:"short"`      // of short interruptions, which are not in Measured and Recorded
	Difference    float64             `json:"difference"` // of the sums, as a share of Measured
	Interruptions []Interruption      `json:"interruptions"`
	Disagreements []string            `json:"disagreements"`
}

// Sums is the total length of interruptions according to each source.
type Sums struct {
	Measured result.Milliseconds `json:"measured_ms"`
	Recorded result.Milliseconds `json:"recorded_ms"`
}

// Interruption is a time without service according to at least one source. Overlapping
// interruptions of the two sources are combined into one.
type Interruption struct {
	From     time.Time           `json:"from"`
	Fault    string              `json:"fault,omitempty"` // the last fault before the end
	Measured result.Milliseconds `json:"measured_ms"`
	Recorded result.Milliseconds `json:"recorded_ms"`
	Records  []string            `json:"records"` // IDs and causes
}

// Compare compares the interruptions that chaos watch measured with those that crmbridge recorded.
// They disagree if one source has an interruption, or a part of one, of more than
// minInterruption that the other source does not have. They also disagree if the sums of
// all interruptions differ by a share of maxSumDifference or more. These sums leave out the interruptions
// that are below minInterruption in both sources, because a slow commit can take as long.
func Compare(p Period) Report {
	measured, recorded := p.measuredSpans(), p.recordedSpans()
	r := Report{Interruptions: []Interruption{}, Disagreements: []string{}}
	for _, s := range merge(slices.Concat(measured, recorded)) {
		i := Interruption{
			From: s.from, Fault: p.faultBefore(s.to), Records: p.recordsOf(s),
			Measured: result.Of(s.sumOverlapping(measured)), Recorded: result.Of(s.sumOverlapping(recorded)),
		}
		r.Interruptions = append(r.Interruptions, i)
		if max(i.Measured, i.Recorded).Duration() < minInterruption {
			r.Short.Measured += i.Measured
			r.Short.Recorded += i.Recorded
			continue
		}
		r.Measured += i.Measured
		r.Recorded += i.Recorded
	}
	for _, s := range measured {
		for _, part := range s.subtract(recorded) {
			if part.length() > minInterruption {
				r.addDisagreement("%s: no record has the measured interruption of %d ms from %s",
					p.faultBefore(part.to), part.length().Milliseconds(), formatTime(part.from))
			}
		}
	}
	for _, s := range recorded {
		for _, part := range s.subtract(measured) {
			if part.length() > minInterruption+maxTimeError {
				r.addDisagreement("%s: chaos did not measure the interruption of %d ms from %s in the records %v",
					p.faultBefore(part.to), part.length().Milliseconds(), formatTime(part.from), p.recordsOf(part))
			}
		}
	}
	if r.Difference = share(r.Recorded-r.Measured, r.Measured); max(r.Difference, -r.Difference) >= maxSumDifference {
		r.addDisagreement("the sums of all interruptions differ by %.1f %%", 100*r.Difference)
	}
	r.Agree = len(r.Disagreements) == 0
	return r
}

func (r *Report) addDisagreement(format string, args ...any) {
	r.Disagreements = append(r.Disagreements, fmt.Sprintf(format, args...))
}

// share returns a part as a share of the whole. If the whole is 0, it returns 1, or 0 if the part
// is also 0.
func share(part, whole result.Milliseconds) float64 {
	switch {
	case part == 0:
		return 0
	case whole == 0:
		return 1
	}
	return float64(part / whole)
}

// measuredSpans returns the interruptions that chaos watch measured. They do not overlap.
func (p Period) measuredSpans() []span {
	var all []span
	for _, g := range p.Measured.Gaps {
		all = append(all, span{p.timeAt(g.From), p.timeAt(g.To)})
	}
	return merge(all)
}

// recordedSpans returns the interruptions in all records while chaos watch was running. They do not
// overlap.
func (p Period) recordedSpans() []span {
	var all []span
	for _, r := range p.Records {
		all = append(all, p.interruptions(r)...)
	}
	return merge(all)
}

// interruptions returns the interruptions in a record while chaos watch was running. An
// interruption without an end lasts until the end of the measurement.
func (p Period) interruptions(r incident.Record) []span {
	watched := span{p.timeAt(0), p.timeAt(p.Measured.Observed)}
	var all []span
	for _, i := range r.Interruptions {
		s := span{i.From.At, i.To.At}
		if !i.To.Known() {
			s.to = watched.to
		}
		if s = s.clip(watched); s.length() > 0 {
			all = append(all, s)
		}
	}
	return all
}

// timeAt returns the time of an offset, which chaos watch measures from its start.
func (p Period) timeAt(offset result.Milliseconds) time.Time {
	return p.Measured.Started.Add(offset.Duration())
}

// recordsOf returns "ID CAUSE" for each record with an interruption that overlaps a span.
func (p Period) recordsOf(s span) []string {
	records := []string{}
	for _, r := range p.Records {
		if slices.ContainsFunc(p.interruptions(r), s.overlaps) {
			records = append(records, r.ID+" "+string(r.Cause.Kind))
		}
	}
	return records
}

// faultBefore returns the name of the last fault before a time, or "no fault".
func (p Period) faultBefore(t time.Time) string {
	name := "no fault"
	for _, f := range p.Faults {
		if f.At.Before(t) {
			name = f.Name
		}
	}
	return name
}
