package campaign

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast/crmbridge/incident"
)

// maxOccurrenceError is how much earlier than its fault a record may begin, because an occurrence
// may be an estimate.
const maxOccurrenceError = time.Second

// repetition is one repetition of a fault, with the records that belong to it.
type repetition struct {
	measurement
	expectedObservers []string // the nodes that must record the fault
	records           []incident.Record
	// faultRecord is the record of the fault itself, and interruptionRecord the one with the
	// interruption: a fault in several steps has several records. Both are nil without a record.
	faultRecord, interruptionRecord *incident.Record
	causeIsRight                    bool // of faultRecord
}

// assignRecords returns all repetitions of a campaign with their records. A record belongs to the
// last repetition whose fault had taken effect when the failure in the record occurred. It returns
// an error for a fault that is not in expectations.
func assignRecords(c Campaign) ([]repetition, error) {
	nodes := recordingNodes(c.Revisions)
	var all []repetition
	for _, f := range c.Repetitions {
		e, known := expectationOf(f.Name)
		if !known {
			return nil, fmt.Errorf("the fault %q has no expected record; add it to expectations in tests/crosscheck/campaign/expected.go", f.Name)
		}
		all = append(all, repetition{measurement: newMeasurement(f, e), expectedObservers: expectedObservers(nodes, f.Targets, e)})
	}
	for _, r := range c.Records {
		if i := findRepetition(all, r); i >= 0 {
			all[i].records = append(all[i].records, r)
		}
	}
	for i := range all {
		all[i].chooseRecords()
	}
	return all, nil
}

// findRepetition returns the index of the repetition to which a record belongs, or -1 if the
// failure occurred outside of all repetitions.
func findRepetition(all []repetition, r incident.Record) int {
	at := occurredAt(r)
	for i, p := range slices.Backward(all) {
		if !at.Before(p.tookEffect.Add(-maxOccurrenceError)) {
			if at.After(p.end()) {
				return -1
			}
			return i
		}
	}
	return -1
}

// occurredAt returns when the failure in a record occurred or, if that is unknown, when the record
// begins.
func occurredAt(r incident.Record) time.Time {
	if r.Occurrence.Known() {
		return r.Occurrence.At
	}
	return r.Begin.At
}

// recordingNodes returns the names of the nodes that wrote records, sorted.
func recordingNodes(revisions []Revision) []string {
	var nodes []string
	for _, r := range revisions {
		nodes = append(nodes, r.Node)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// expectedObservers returns the nodes that must record a fault: all nodes that can observe it.
func expectedObservers(nodes, targets []string, e expectation) []string {
	if e.repairedLocally {
		return targets
	}
	if !e.targetsLost {
		return nodes
	}
	return without(nodes, targets)
}

// without returns the elements of all that are not in excluded.
func without(all, excluded []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(excluded, s) })
}

// chooseRecords sets faultRecord, causeIsRight and interruptionRecord. They stay unset if no
// record can be of the fault itself. As faultRecord, it prefers a record with the right cause,
// then one from many nodes, then one that begins close to the fault. If faultRecord has no
// interruption, interruptionRecord is another record with the right cause that has one.
func (p *repetition) chooseRecords() {
	sorted := slices.Clone(p.records)
	slices.SortStableFunc(sorted, func(a, b incident.Record) int {
		return cmp.Or(p.rank(a)-p.rank(b), len(b.Observers)-len(a.Observers), cmp.Compare(p.distance(a), p.distance(b)))
	})
	if len(sorted) == 0 || p.rank(sorted[0]) > lastPossibleRank {
		return
	}
	p.faultRecord, p.causeIsRight = &sorted[0], p.matches(sorted[0], p.Targets)
	p.interruptionRecord = p.faultRecord
	if p.faultRecord.Interruption() > 0 || !p.causeIsRight {
		return
	}
	for i, r := range sorted {
		if r.Interruption() > 0 && p.matches(r, p.Targets) && !p.onlyFromLostNodes(r) {
			p.interruptionRecord = &sorted[i]
			return
		}
	}
}

// distance returns the time between the fault and the begin of a record. It is never negative.
func (p *repetition) distance(r incident.Record) time.Duration {
	return r.Begin.At.Sub(p.tookEffect).Abs()
}

// lastPossibleRank is the last rank of a record that can be of the fault itself.
const lastPossibleRank = 2

// rank returns how likely a record describes the fault itself. 0 is the best rank. With a rank
// above lastPossibleRank, it cannot.
func (p *repetition) rank(r incident.Record) int {
	isSoon := occurredAt(r).Sub(p.tookEffect) < sameFaultWindow
	switch {
	case p.matches(r, p.Targets) && !p.onlyFromLostNodes(r):
		return 0
	case p.matches(r, p.Targets):
		return 1
	case !p.explains(r, p.Targets) && !p.recordOptional && isSoon && !p.onlyFromLostNodes(r):
		return lastPossibleRank
	}
	return lastPossibleRank + 1
}

// sameFaultWindow is how long after a fault a record with another cause counts as a wrong record of
// this fault. A later record is about something else.
const sameFaultWindow = 3 * time.Second

// onlyFromLostNodes reports whether only nodes that the cluster had lost wrote the record. It
// returns false if the cluster had lost all nodes.
func (p *repetition) onlyFromLostNodes(r incident.Record) bool {
	isExpected := func(node string) bool { return slices.Contains(p.expectedObservers, node) }
	return len(p.expectedObservers) > 0 && !slices.ContainsFunc(r.Observers, isExpected)
}

// unexplainedRecords returns the records of the repetition that the fault does not explain.
func (p *repetition) unexplainedRecords() []incident.Record {
	return slices.DeleteFunc(slices.Clone(p.records), func(r incident.Record) bool {
		return p.faultRecord != nil && r.ID == p.faultRecord.ID || p.explains(r, p.Targets)
	})
}

// earlierOpenRecord returns a record of an earlier failure that had not ended when the fault took
// effect. It returns false if there is none.
func earlierOpenRecord(p repetition, all []incident.Record) (incident.Record, bool) {
	for _, r := range all {
		if occurredAt(r).Before(p.tookEffect.Add(-maxOccurrenceError)) && r.End.At.After(p.tookEffect) {
			return r, true
		}
	}
	return incident.Record{}, false
}
