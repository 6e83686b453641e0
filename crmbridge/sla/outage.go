package sla

import (
	"slices"
	"time"

	"holdfast/crmbridge/incident"
)

// During returns the records of the incidents in a window. An incident lasts at least until the
// interruptions that it caused have ended.
func During(all []incident.Record, window Span) []incident.Record {
	return slices.DeleteFunc(slices.Clone(all), func(r incident.Record) bool {
		isOutside := r.End.At.Before(window.From) || r.Begin.At.After(window.To)
		return isOutside && len(interruptions(r, window)) == 0
	})
}

// Outages returns the times in a window in which the service was down because of an incident. It
// returns nil if it is only possible that the service was down (see incident.Record.Unread).
func Outages(r incident.Record, window Span) []Span {
	if len(r.Unread) > 0 {
		return nil
	}
	return interruptions(r, window)
}

// interruptions returns the interruptions of a record in a window. An interruption that has not ended
// lasts until the end of the window.
func interruptions(r incident.Record, window Span) []Span {
	var outages []Span
	for _, down := range r.Interruptions {
		to := down.To.At
		if !down.To.Known() {
			to = window.To
		}
		outages = append(outages, Span{down.From.At, to})
	}
	return Clip(outages, window)
}

// Merge returns the spans sorted, with overlapping ones merged.
func Merge(spans []Span) []Span {
	var joined []Span
	for _, s := range slices.SortedFunc(slices.Values(spans), func(a, b Span) int { return a.From.Compare(b.From) }) {
		if last := len(joined) - 1; last >= 0 && !s.From.After(joined[last].To) {
			if s.To.After(joined[last].To) {
				joined[last].To = s.To
			}
			continue
		}
		joined = append(joined, s)
	}
	return joined
}

// Clip returns the parts of spans that are inside a window.
func Clip(spans []Span, window Span) []Span {
	var inside []Span
	for _, s := range spans {
		if s.From.Before(window.From) {
			s.From = window.From
		}
		if s.To.After(window.To) {
			s.To = window.To
		}
		if s.Length() > 0 {
			inside = append(inside, s)
		}
	}
	return inside
}

// Without returns the parts of spans that are outside of a hole.
func Without(spans []Span, hole Span) []Span {
	var rest []Span
	for _, s := range spans {
		rest = append(rest, Clip([]Span{{s.From, hole.From}, {hole.To, s.To}}, s)...)
	}
	return rest
}

// Within returns how much of a window the spans cover.
func Within(spans []Span, window Span) time.Duration { return totalLength(Merge(Clip(spans, window))) }

// totalLength returns the total length of spans. Overlaps count twice.
func totalLength(spans []Span) time.Duration {
	var sum time.Duration
	for _, s := range spans {
		sum += s.Length()
	}
	return sum
}
