package period

import (
	"slices"
	"time"
)

// span is a time without service. This package does not use the spans of crmbridge/sla, because an
// error in them would then be on both sides of the comparison.
type span struct{ from, to time.Time }

func (s span) length() time.Duration { return s.to.Sub(s.from) }

func (s span) overlaps(o span) bool { return s.from.Before(o.to) && o.from.Before(s.to) }

// clip returns the part of s that is inside the window. If there is none, the length of the result
// is not positive.
func (s span) clip(window span) span {
	if s.from.Before(window.from) {
		s.from = window.from
	}
	if s.to.After(window.to) {
		s.to = window.to
	}
	return s
}

// merge returns the spans sorted by time. It joins those that overlap or touch.
func merge(spans []span) []span {
	var merged []span
	for _, s := range slices.SortedFunc(slices.Values(spans), func(a, b span) int { return a.from.Compare(b.from) }) {
		last := len(merged) - 1
		switch {
		case last < 0 || s.from.After(merged[last].to):
			merged = append(merged, s)
		case s.to.After(merged[last].to):
			merged[last].to = s.to
		}
	}
	return merged
}

// subtract returns the parts of s that are in none of the other spans. These must be the result of
// merge.
func (s span) subtract(others []span) []span {
	var parts []span
	for _, o := range others {
		if !s.overlaps(o) {
			continue
		}
		if s.from.Before(o.from) {
			parts = append(parts, span{s.from, o.from})
		}
		s.from = o.to
	}
	if s.from.Before(s.to) {
		parts = append(parts, s)
	}
	return parts
}

// sumOverlapping returns the total length of all spans that overlap with s, including their parts
// outside of s.
func (s span) sumOverlapping(spans []span) (total time.Duration) {
	for _, o := range spans {
		if s.overlaps(o) {
			total += o.length()
		}
	}
	return total
}
