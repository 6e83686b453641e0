package incident

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Merge merges the records that several nodes wrote about the same incidents. The interruptions are
// calculated again from the facts of all nodes. Only the newest revision of each node counts. An
// interruption without an end lasts until another record shows that the service was up. The result
// is sorted by time.
func Merge(records []Record) []Record {
	byID := map[string][]Record{}
	for _, r := range records {
		byID[r.ID] = append(byID[r.ID], r)
	}
	var merged []Record
	for _, id := range sortedKeys(byID) {
		for _, same := range splitByIncident(byID[id]) {
			merged = append(merged, merge(newestRevisions(same)))
		}
	}
	merged = mergeOwnReturns(merged)
	slices.SortStableFunc(merged, func(a, b Record) int { return a.Begin.At.Compare(b.Begin.At) })
	addManualMoves(merged)
	for i := range merged {
		merged[i].Interruptions = slices.Clone(merged[i].Interruptions)
		if r := &merged[i]; r.isDisconnected(merged) {
			r.Facts, r.Interruptions, r.ServiceBack, r.Outcome = nil, nil, Point{}, Unaffected
		}
	}
	for i := range merged {
		merged[i].endInterruption(merged)
	}
	removeOverlaps(merged)
	return merged
}

// removeOverlaps shortens interruptions, so that no time counts in two incidents: the interruption
// that began first keeps the time. An interruption is in two records if no node received the events
// of both incidents.
func removeOverlaps(records []Record) {
	var all []*Interruption
	for _, r := range records {
		for i := range r.Interruptions {
			all = append(all, &r.Interruptions[i])
		}
	}
	slices.SortStableFunc(all, func(a, b *Interruption) int { return a.From.At.Compare(b.From.At) })
	var up Point
	for _, down := range all {
		if down.From.At.Before(up.At) {
			down.From = up
		}
		if down.To.At.After(up.At) {
			up = down.To
		}
	}
	for i := range records {
		r := &records[i]
		r.Interruptions = slices.DeleteFunc(r.Interruptions, func(d Interruption) bool {
			return d.To.Known() && !d.To.At.After(d.From.At)
		})
	}
}

// maxDetectionGap is the longest time between the detection of a network failure on its two sides.
const maxDetectionGap = 30 * time.Second

// isDisconnected reports whether a record is that of a disconnected node: the node lost quorum
// while its peers recorded its loss, and had not returned since then. If it was fenced before it lost
// quorum, it has only recorded the same interruption as its peers, with the cause ServiceUnseen. Only
// the records of the peers show the state of the service.
func (r Record) isDisconnected(all []Record) bool {
	switch r.Cause.Kind {
	case QuorumLoss:
		return slices.ContainsFunc(all, func(peers Record) bool {
			losses := append([]Evidence{{At: peers.Begin.At}}, peers.Cause.Evidence...) // the node can be lost again
			return peers.Cause.isLossOf(r.Cause.Node) && slices.ContainsFunc(losses, func(loss Evidence) bool {
				return loss.At.Sub(r.Begin.At).Abs() <= maxDetectionGap && !hasReturned(all, r.Cause.Node, loss.At, r.Begin.At)
			})
		})
	case ServiceUnseen:
		return len(r.Interruptions) == 1 && slices.ContainsFunc(all, func(peers Record) bool {
			return peers.Cause.isLossOf(r.Cause.Node) && slices.ContainsFunc(peers.Interruptions, func(i Interruption) bool {
				return i.From.At.Sub(r.Interruptions[0].From.At).Abs() <= maxEstimateError
			})
		})
	default:
		return false
	}
}

// isLossOf reports whether the cause is that a node was lost or fenced.
func (c Cause) isLossOf(node string) bool {
	return (c.Kind == NodeLost || c.Kind == NodeFenced) && c.Node == node
}

// hasReturned reports whether a node joined the cluster again between two times.
func hasReturned(records []Record, node string, from, to time.Time) bool {
	isBetween := func(e Evidence) bool { return e.At.After(from) && e.At.Before(to) }
	return slices.ContainsFunc(records, func(r Record) bool {
		return slices.ContainsFunc(r.causes(), func(c Cause) bool {
			return c.Kind == NodeReturned && c.Node == node && slices.ContainsFunc(c.Evidence, isBetween)
		})
	})
}

// endInterruption sets the end of the last interruption, if it has none: the first time at which
// one of the other records shows the service up. others must be sorted by time.
func (r *Record) endInterruption(others []Record) {
	if !r.isInterrupted() {
		return
	}
	last := &r.Interruptions[len(r.Interruptions)-1]
	for _, o := range others {
		switch {
		case last.To.Known() && o.Begin.At.After(last.To.At):
			return
		case o.Outcome == Unaffected && o.Begin.At.Before(last.From.At):
			continue
		}
		for _, up := range append(newServiceHistory(o.Facts).recoveries(), o.ServiceUp()) {
			if up.At.After(last.From.At) && (!last.To.Known() || up.At.Before(last.To.At)) {
				last.Address, last.To = up, up
				r.Outcome, r.ServiceBack, r.To = Restored, up, o.To
			}
		}
	}
}

// setupInterval is the time after which two records with the same ID are different incidents. The
// cluster was set up again in between, so the versions of its CIB restarted.
const setupInterval = 10 * time.Minute

// IsSameIncident reports whether two records describe the same incident. Their times can differ,
// because nodes receive events at different times, and log messages can be late.
func (r Record) IsSameIncident(o Record) bool {
	return r.ID == o.ID && r.Begin.At.Sub(o.Begin.At).Abs() <= setupInterval
}

// splitByIncident divides records with the same ID by incident, and sorts them by time. Usually
// there is one incident, but a cluster that was set up again uses its IDs a second time (see
// setupInterval).
func splitByIncident(records []Record) [][]Record {
	slices.SortStableFunc(records, func(a, b Record) int { return a.Begin.At.Compare(b.Begin.At) })
	var all [][]Record
	for i, r := range records {
		if i == 0 || !r.IsSameIncident(records[i-1]) {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], r)
	}
	return all
}

// newestRevisions returns the newest record that each node wrote, sorted by the node's name. All
// given records must be about the same incident.
func newestRevisions(records []Record) []Record {
	newest := map[string]Record{}
	for _, r := range records {
		node := strings.Join(r.Observers, " ")
		if old, known := newest[node]; !known || r.Revision > old.Revision {
			newest[node] = r
		}
	}
	var kept []Record
	for _, node := range sortedKeys(newest) {
		kept = append(kept, newest[node])
	}
	return kept
}

// merge merges the records of one incident. Fields that cannot be merged come from the most
// complete record: a finished one of a node that kept quorum, if there is one. Of several, this is
// the one that ended last.
func merge(all []Record) Record {
	slices.SortStableFunc(all, func(a, b Record) int {
		return cmp.Or(
			compareBool(a.hasCause(QuorumLoss), b.hasCause(QuorumLoss)), compareBool(a.Open, b.Open),
			compareBool(a.hasCause(ClusterStarted), b.hasCause(ClusterStarted)),
			b.End.At.Compare(a.End.At), cmp.Compare(a.Observers[0], b.Observers[0]))
	})
	m := all[0]
	for _, r := range all[1:] {
		m.add(r)
	}
	return m
}

// add adds the content of another node's record about the same incident, and derives the
// interruptions again. Records of schema version 1 have no facts, so their interruptions stay.
func (r *Record) add(o Record) {
	causes := r.causes()
	for _, c := range o.causes() {
		causes = addCause(causes, c)
	}
	r.Cause, r.Also = causes[0], causes[1:]
	r.Observers = sorted(slices.Concat(r.Observers, o.Observers))
	r.Revision = max(r.Revision, o.Revision)
	r.Planned = r.Planned && o.Planned
	r.addFacts(o)
	r.Detection, r.Begin = earliest(r.Detection, o.Detection), earliest(r.Begin, o.Begin)
	r.Steps = slices.Clone(r.Steps)
	for _, p := range o.Steps {
		same := func(x Phase) bool {
			return x.Name == p.Name && x.Node == p.Node && x.Resource == p.Resource
		}
		if p.Name != PhaseUnfinished && !slices.ContainsFunc(r.Steps, same) {
			r.Steps = append(r.Steps, p)
		}
	}
	sortSteps(r.Steps)
	r.Transitions = slices.Clone(r.Transitions)
	for _, t := range o.Transitions {
		r.Transitions = addTransition(r.Transitions, t)
	}
	r.Clocks, r.Gaps = slices.Concat(r.Clocks, o.Clocks), slices.Concat(r.Gaps, o.Gaps)
	r.Nodes = sorted(slices.Concat(r.Nodes, o.Nodes))
	r.Resources = sorted(slices.Concat(r.Resources, o.Resources))
	if r.Schema == Schema {
		r.derive()
	}
}

// addFacts adds the facts of another node, except the state before the incident: r has this state,
// and a node that returned during the incident read it too late. If the other node lost quorum
// and r has its loss or is finished, it was disconnected: then only the facts about itself are added.
// Otherwise its peers have failed, and only this node can report that.
func (r *Record) addFacts(o Record) {
	node := o.Observers[0]
	hasLoss := slices.ContainsFunc(r.causes(), func(c Cause) bool { return c.isLossOf(node) })
	isDisconnected := o.hasCause(QuorumLoss) && (hasLoss || !r.Open)
	theirs := slices.DeleteFunc(slices.Clone(o.Facts), func(f Fact) bool {
		return f.At.IsZero() || isDisconnected && f.Node != node
	})
	r.Facts = slices.Concat(r.Facts, theirs)
}

// addCause adds a cause to a list of at most maxCauses, and returns the list. If the list already
// has the same cause, that one gets the new evidence, and the more exact kind.
func addCause(all []Cause, c Cause) []Cause {
	i := slices.IndexFunc(all, c.isSame)
	if i < 0 {
		return append(all, c)[:min(len(all)+1, maxCauses)]
	}
	same := &all[i]
	if exactness(c.Kind) > exactness(same.Kind) {
		same.Kind = c.Kind
	}
	if c.Node != "" && (same.Node == "" || same.Reason == "") { // a stall gets the first node that does more than wait
		same.Node, same.Reason = c.Node, c.Reason
	}
	earlier := slices.Clone(same.Evidence)
	same.Evidence = nil
	for _, e := range c.Evidence {
		if known := slices.IndexFunc(earlier, e.isSame); known >= 0 {
			if earlier[known].At.Before(e.At) { // nodes report the same event at slightly different times
				e = earlier[known]
			}
			earlier = slices.Delete(earlier, known, known+1)
		}
		same.Evidence = append(same.Evidence, e)
	}
	same.Evidence = slices.Concat(earlier, same.Evidence)
	slices.SortStableFunc(same.Evidence, func(a, b Evidence) int { return a.At.Compare(b.At) })
	return all
}

// isSame reports whether two nodes recorded the same event as evidence for the same cause. One node
// records an event only once. The texts are not compared, because versions of crmbridge describe an
// event differently.
func (e Evidence) isSame(o Evidence) bool {
	isKind := e.Kind == o.Kind || e.Kind == "" || o.Kind == "" // older versions did not write the kind
	isMoment := e.CIB == o.CIB && (e.CIB != "" || e.At.Sub(o.At).Abs() <= clockSlack)
	return e.Observer != o.Observer && e.Source == o.Source && isKind && isMoment
}

// earliest returns the earlier one of two points, ignoring unknown ones.
func earliest(a, b Point) Point {
	if !a.Known() || b.Known() && b.At.Before(a.At) {
		return b
	}
	return a
}

// hasReturnOf reports whether the return of a node is a cause of an incident. Another failure can
// be the main cause, because it can follow while the node joins.
func (r Record) hasReturnOf(node string) bool {
	return slices.ContainsFunc(r.causes(), func(c Cause) bool {
		return c.Kind == NodeReturned && c.Node == node
	})
}

// mergeOwnReturns merges a node's record of its own return into the record of its peers, if there
// is one. The two have different IDs, because the node receives the CIB later.
func mergeOwnReturns(records []Record) []Record {
	isOwn := func(r Record) bool { return len(r.Observers) == 1 && r.hasReturnOf(r.Observers[0]) }
	var merged []Record
	for _, r := range records {
		if !isOwn(r) {
			merged = append(merged, r)
		}
	}
	for _, own := range records {
		if !isOwn(own) {
			continue
		}
		i := slices.IndexFunc(merged, func(r Record) bool {
			within := !own.Begin.At.Add(clockSlack).Before(r.Begin.At) && !own.Begin.At.After(r.End.At)
			return r.hasReturnOf(own.Observers[0]) && within
		})
		if i < 0 {
			merged = append(merged, own)
			continue
		}
		own.Gaps = nil // the peers recorded what this node missed
		merged[i].add(own)
	}
	return merged
}
