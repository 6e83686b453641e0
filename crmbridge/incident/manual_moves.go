package incident

import (
	"maps"
	"slices"
)

// addManualMoves tells the records that the CIB did not report how the floating IP has moved without
// Pacemaker. Only the kernels of the old and the new node report such a move, in records of their own.
// records must be sorted by time.
func addManualMoves(records []Record) {
	var unreported []*Record
	for i := range records {
		switch r := &records[i]; {
		case r.Schema != Schema:
		case !r.isReportedByCIB():
			unreported = append(unreported, r)
		case len(r.addressChanges()) > 0: // Pacemaker's state is correct again
			shareAddressChanges(unreported)
			unreported = nil
		}
	}
	shareAddressChanges(unreported)
}

// shareAddressChanges adds to each record the changes of the floating IP that the others have: the last
// one of each node before the incident, and all during it. It then derives the interruptions again.
func shareAddressChanges(records []*Record) {
	var changes []Fact
	for _, r := range records {
		changes = append(changes, r.addressChanges()...)
	}
	slices.SortStableFunc(changes, compareFacts)
	last := map[string]Fact{}
	for _, r := range records {
		for ; len(changes) > 0 && changes[0].At.Before(r.Begin.At); changes = changes[1:] {
			last[changes[0].Node] = changes[0]
		}
		shared, end := slices.SortedFunc(maps.Values(last), compareFacts), laterTime(r.End.At, r.ServiceBack.At)
		for i := 0; i < len(changes) && !changes[i].At.After(end); i++ {
			shared = append(shared, changes[i])
		}
		r.addEarlierFacts(shared)
	}
}

// addEarlierFacts adds those facts of other incidents that the record does not have.
func (r *Record) addEarlierFacts(facts []Fact) {
	facts = slices.DeleteFunc(facts, func(f Fact) bool { return slices.Contains(r.Facts, f) })
	for i := range facts {
		facts[i].Earlier = true
	}
	if len(facts) > 0 {
		r.Facts = slices.Concat(r.Facts, facts)
		r.derive()
	}
}

// addressChanges returns the facts about the floating IP that follow from the events of the incident.
func (r Record) addressChanges() []Fact {
	return slices.DeleteFunc(slices.Clone(r.Facts), func(f Fact) bool {
		return f.Subject != SubjectAddress || f.At.IsZero() || f.Earlier
	})
}

// isReportedByCIB reports whether the incident has events of the CIB.
func (r Record) isReportedByCIB() bool { return r.CIB[0] != "" }
