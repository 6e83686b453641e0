package report

import (
	"slices"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/sla"
)

// connectedSpans returns the times of a run in which its node was connected to a quorate cluster.
// Only then the node records what happens to the service on other nodes. events are all events of
// the run.
func connectedSpans(events []incident.Event, run journal.Run) []sla.Span {
	var spans []sla.Span
	from, lost := run.From, map[incident.Source]bool{}
	addUntil := func(to time.Time) {
		if len(lost) == 0 {
			spans = append(spans, sla.Span{From: from, To: to})
		}
		from = to
	}
	for _, e := range events {
		isGap := e.Kind == incident.Gap && e.Source == incident.FromCIB
		switch {
		case e.Kind == incident.QuorumLost, isGap && e.Until.IsZero():
			addUntil(e.Seen.Wall)
			lost[e.Source] = true
		case e.Kind == incident.QuorumGained, isGap:
			addUntil(e.Seen.Wall)
			delete(lost, e.Source)
		}
	}
	addUntil(run.To)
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

// Compare compares the availability with an objective, in the window that ends at now.
func (h History) Compare(terms sla.Terms, now time.Time) sla.Verdict {
	installed, isComplete := h.log.Oldest()
	if !isComplete {
		installed = time.Time{}
	}
	return sla.Compare(terms, h.Records, h.connected, installed, now)
}
