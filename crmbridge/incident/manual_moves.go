package incident

import (
	"maps"
	"slices"
)

// addManualMoves tells records how the floating IP has moved without Pacemaker. Only the kernels of the old
// and the new node report such a move, in records of their own. It matters from the first record that the
// CIB did not report, until the CIB shows where the floating IP is. records must be sorted by time.
func addManualMoves(records []Record) {
	var outdated []*Record // Pacemaker's state may be outdated in these
	for i := range records {
		r := &records[i]
		if r.Schema != Schema || r.isReportedByCIB() && len(outdated) == 0 || r.isDisconnected(records) {
			continue
		}
		outdated = append(outdated, r)
		if r.isReportedByCIB() && r.showsAddress() {
			shareAddressChanges(outdated)
			outdated = nil
		}
	}
	shareAddressChanges(outdated)
}

// shareAddressChanges adds to each record the changes of the floating IP that the others have: the last
// one of each node before the incident, and all during it. It does nothing if only Pacemaker has added the
// floating IP.
func shareAddressChanges(records []*Record) {
	if !slices.ContainsFunc(records, (*Record).hasManualAddress) {
		return
	}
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

// addEarlierFacts adds those facts of other incidents that the record does not have, and derives its
// interruptions again.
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

// showsAddress reports whether an event of the incident shows on which node the floating IP is.
func (r Record) showsAddress() bool {
	return slices.ContainsFunc(r.addressChanges(), func(f Fact) bool { return f.Yes && !f.isReturn() })
}

// hasManualAddress reports whether the floating IP was added without Pacemaker.
func (r *Record) hasManualAddress() bool {
	isAdded := func(f Fact) bool { return f.Yes && f.Source == FromKernel }
	return !r.isReportedByCIB() && slices.ContainsFunc(r.addressChanges(), isAdded)
}

// isReportedByCIB reports whether the incident has events of the CIB.
func (r Record) isReportedByCIB() bool { return r.CIB[0] != "" }
