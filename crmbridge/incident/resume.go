package incident

import "slices"

// Resume continues a record from the previous run of crmbridge in which the service is still down:
// Observe returns the record again when the service is up. Resume ignores all other records, and
// also incidents that the CIB reported, because a later incident shows the end of these.
func (t *Tracker) Resume(r Record) {
	if r.Schema == Schema && !r.isReportedByCIB() && r.isInterrupted() {
		t.resumed = r
	}
}

// endResumed adds an event to the resumed record. If the service is then up again, it returns the
// next revision of the record, and otherwise nil. Initial events do not count, because during
// maintenance Pacemaker's state is outdated.
func (t *Tracker) endResumed(e Event) []Record {
	r := &t.resumed
	if e.Initial || !r.isInterrupted() {
		return nil
	}
	if e.Kind == Gap {
		r.Gaps = append(r.Gaps, gapsBetween([]Event{e}, r.Begin.At, e.Seen.Wall)...)
	}
	facts := (&group{before: t.state, after: t.state}).factsOf(e)
	if len(facts) == 0 {
		return nil
	}
	r.Facts = slices.Concat(r.Facts, facts)
	r.derive()
	if r.isInterrupted() {
		return nil
	}
	r.Revision++
	return []Record{*r}
}
