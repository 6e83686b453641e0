package report

import (
	"slices"
	"strings"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/sla"
	"holdfast/internal/rules/slo"
)

// coveredSpans returns the times of a run in which its node would have recorded an interruption. events are all events
// of the run, and records are the incidents.
func coveredSpans(events []incident.Event, run journal.Run, records []incident.Record) []sla.Span {
	var spans []sla.Span
	coverage := incident.NewCoverage()
	from, isCovered := run.From, true
	for _, e := range events {
		coverage.Apply(e)
		if coverage.IsComplete() == isCovered {
			continue
		}
		if isCovered {
			spans = append(spans, sla.Span{From: from, To: e.Seen.Wall})
		}
		from, isCovered = e.Seen.Wall, !isCovered
	}
	if isCovered {
		spans = append(spans, sla.Span{From: from, To: run.To})
	}
	for _, e := range events {
		if e.Kind == incident.ClockChanged && e.Clock.Stepped > time.Second { // the clock has skipped this time
			spans = sla.Without(spans, sla.Span{From: e.Seen.Wall.Add(-e.Clock.Stepped), To: e.Seen.Wall})
		}
	}
	return withoutDropped(spans, run.Node, records)
}

// withoutDropped removes the times in which a node has dropped events. Only the records have them.
func withoutDropped(spans []sla.Span, node string, records []incident.Record) []sla.Span {
	for _, r := range records {
		for _, gap := range r.Gaps {
			if gap.Source == incident.FromTracker && gap.Observer == node {
				spans = sla.Without(spans, sla.Span{From: gap.From, To: gap.Until})
			}
		}
	}
	return spans
}

// unreadNodes returns the nodes of r whose journals were not read, if r has interruptions because of a
// loss of quorum. These nodes may have kept the service running. read are the nodes that were read.
func unreadNodes(r incident.Record, read []string) []string {
	if r.Cause.Kind != incident.QuorumLoss || len(r.Interruptions) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Nodes), func(node string) bool { return slices.Contains(read, node) })
}

// intactCoverage returns the covered times of each node, according to the journals. A run from which entries were removed,
// or whose entries were altered, does not count, because it can lack an interruption. isDamaged states whether such a run
// is in the window.
func (h History) intactCoverage(window sla.Span) (covered map[string][]sla.Span, isDamaged bool) {
	covered = map[string][]sla.Span{}
	_, findings := h.log.Verify()
	for i, run := range h.runs {
		if slices.ContainsFunc(findings, func(f journal.Finding) bool { return h.log.Concerns(f, run) }) {
			isDamaged = isDamaged || run.To.After(window.From) && run.From.Before(window.To)
			continue
		}
		covered[run.Node] = append(covered[run.Node], h.covered[i]...)
	}
	return covered, isDamaged
}

// Compare compares the availability with an objective, and states how much each node has measured.
func (h History) Compare(terms sla.Terms, now time.Time) sla.Verdict {
	window := terms.Span(now)
	covered, isDamaged := h.intactCoverage(window)
	var measured []sla.Span
	var observers []sla.Observer
	var lacking []string
	for _, node := range h.nodes() {
		spans := slices.Concat(covered[node], h.kept[node].Covered)
		o := sla.Observer{Node: node, Measured: sla.Within(spans, window), IsSilent: slices.Contains(h.silent, node)}
		if o.IsSilent {
			if o.CopyEnd = h.kept[node].Period.To; o.CopyEnd.Before(window.To) {
				lacking = append(lacking, node)
			}
		}
		if measured = append(measured, spans...); o.Measured > 0 || slices.Contains(h.members, node) {
			observers = append(observers, o)
		}
	}
	v := sla.Compare(terms, h.Records, measured, now)
	v.Observers, v.Problems = append(v.Observers, observers...), h.problems
	if v.Outcome == slo.Unknown && isDamaged {
		v.Reason += " Journal entries are missing or altered; crmbridge verify lists them."
	}
	if len(lacking) > 0 {
		v.Reason += " Records of " + strings.Join(lacking, ", ") + " are missing."
	}
	return v
}
