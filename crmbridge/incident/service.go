package incident

import (
	"slices"
	"time"
)

// serviceState is the state of the service at a moment, from the worst to the best.
type serviceState int

const (
	serviceDown serviceState = iota // no node has both the floating IP and a server that accepts clients
	noCommits                       // there is one, but it cannot commit
	serviceUp
)

// serviceHistory is the state of the service over time, by node.
type serviceHistory struct {
	address, server map[string]timeline
	commits         map[string]timeline
	waits           []wait
	client          timeline
	changes         []Fact  // all that can change it, in the order of time
	reported        factLog // all facts, before their times were corrected
}

// wait is a time in which a server could not commit, because a Galera peer was silent and not yet
// excluded, or had asked to join and was not yet admitted.
type wait struct{ from, to Fact }

// stateAt returns the state of the service at a time. This is the definition of an interruption:
// the service is up when a node has the floating IP, and its server accepts clients and can commit.
// If a client reports its answers, only the last answer before that time counts.
func (s *serviceHistory) stateAt(t time.Time) serviceState {
	if answer, known := s.client.at(t); known {
		if answer.Yes {
			return serviceUp
		}
		return serviceDown
	}
	best := serviceDown
	for node, address := range s.address {
		switch {
		case !address.states(true, t), s.server[node].states(false, t):
		case s.commits[node].states(false, t), s.isWaiting(node, t), s.isStalled(t):
			best = noCommits
		default:
			return serviceUp
		}
	}
	return best
}

// isStalled reports whether any server holds up the writes of all at a time. The agent on the node with the floating IP does
// not always detect this. The report about a server that has failed or left is out of date.
func (s *serviceHistory) isStalled(t time.Time) bool {
	for node, commits := range s.commits {
		if f, _ := commits.at(t); f.Stalls && s.server[node].states(true, t) {
			return true
		}
	}
	return false
}

// isWaiting reports whether the server on a node cannot commit at a time. If the log of that server
// has no wait then, the logs of the other servers are used, without the time in which these were behind.
func (s *serviceHistory) isWaiting(node string, t time.Time) bool {
	own := slices.DeleteFunc(slices.Clone(s.waits), func(w wait) bool { return w.to.Node != node })
	return slices.ContainsFunc(s.waits, func(w wait) bool {
		if w.to.Node != node {
			w.to = w.to.atSince()
		}
		isAt := !t.Before(w.from.At) && t.Before(w.to.At)
		return isAt && (w.to.Node == node || !slices.ContainsFunc(own, w.overlaps))
	})
}

// overlaps reports whether two waits, which different servers logged, can have a common time.
func (w wait) overlaps(o wait) bool {
	return w.from.At.Before(o.to.At.Add(clockSlack)) && o.from.At.Before(w.to.At.Add(clockSlack))
}

// Interruption is a time in which the service was down.
type Interruption struct {
	From      Point `json:"from"`
	Detection Point `json:"detection,omitzero"` // the first report of a failure by Pacemaker or Corosync since From
	Decision  Point `json:"decision,omitzero"`  // the first reaction of Pacemaker to it
	// Address is when clients could connect again; writes may have waited longer. It is the zero
	// Point if clients could connect all the time.
	Address Point `json:"address,omitzero"`
	To      Point `json:"to,omitzero"` // the zero Point if the service is still down
}

// Length returns the length of an interruption; 0 if it has not ended.
func (i Interruption) Length() time.Duration {
	if !i.To.Known() {
		return 0
	}
	return i.To.At.Sub(i.From.At)
}

// phases divides an ended interruption into detection, decision, recovery and writes (see
// PhaseName). If clients could connect all the time, there is only the phase writes.
func (i Interruption) phases() []Phase {
	type end struct {
		name PhaseName
		Point
	}
	ends := []end{{PhaseWrites, i.To}}
	if i.Address.Known() {
		ends = []end{
			{PhaseDetection, i.Detection}, {PhaseDecision, i.Decision}, {PhaseRecovery, i.Address},
			{PhaseWrites, i.To},
		}
	}
	var phases []Phase
	at := i.From
	for _, end := range ends {
		if end.At.After(at.At) && !end.At.After(i.To.At) {
			phases = append(phases, newPhase(end.name, at, end.Point, true))
			at = end.Point
		}
	}
	return phases
}

// interruptions returns the times in which the service was down because of this incident. otherwise
// is the history without the failures of this incident (withoutFailures). While the service is down
// in otherwise, too, this incident is not the reason.
func (s *serviceHistory) interruptions(otherwise *serviceHistory) (all []Interruption) {
	var open *Interruption
	before := serviceUp
	for _, f := range s.changes {
		now := s.stateAt(f.At)
		if otherwise.stateAt(f.At) != serviceUp {
			now = serviceUp
		}
		switch {
		case now == before:
		case before == serviceUp:
			open = &Interruption{From: f.point()}
		case now == serviceUp:
			if open.To = f.point(); before != noCommits {
				open.Address = open.To
			}
			all, open = append(all, *open), nil
		case now == noCommits:
			open.Address = f.point()
		}
		before = now
	}
	if open != nil {
		all = append(all, *open)
	}
	return all
}

// recoveries returns when the service came up since the incident began, also if an earlier incident
// had interrupted the service.
func (s *serviceHistory) recoveries() (all []Point) {
	var hasBegun, wasUp bool
	for _, f := range s.changes {
		hasBegun = hasBegun || !f.Earlier && !f.At.IsZero()
		isUp := s.stateAt(f.At) == serviceUp
		if isUp && !wasUp && hasBegun {
			all = append(all, f.point())
		}
		wasUp = isUp
	}
	return all
}

// withoutFailures returns the history without the failures and stops of this incident. They are removed
// after the times were corrected, because the corrections need the facts of all incidents.
func (s *serviceHistory) withoutFailures() *serviceHistory {
	filter := func(all map[string]timeline) map[string]timeline {
		kept := map[string]timeline{}
		for node, t := range all {
			kept[node] = slices.DeleteFunc(slices.Clone(t), Fact.isOwnFailure)
		}
		return kept
	}
	o := &serviceHistory{address: filter(s.address), server: filter(s.server), commits: filter(s.commits)}
	o.client = slices.DeleteFunc(slices.Clone(s.client), Fact.isOwnFailure)
	o.waits = slices.DeleteFunc(slices.Clone(s.waits), func(w wait) bool { return w.from.isOwnFailure() })
	return o
}

// newServiceHistory calculates the state of the service over time from facts.
func newServiceHistory(facts []Fact) *serviceHistory {
	r := newFactLog(facts)
	s := &serviceHistory{
		address: r.timelines(SubjectAddress), server: r.timelines(SubjectServer), client: r.bySubject[SubjectClient],
		commits: r.commitTimelines(), reported: r,
	}
	s.changes = slices.Clone(s.client)
	for _, subject := range []map[string]timeline{s.address, s.server, s.commits} {
		for _, t := range subject {
			s.changes = append(s.changes, t...)
		}
	}
	slices.SortStableFunc(s.changes, compareFacts)
	s.addWaits()
	return s
}

// timelines returns the facts about a subject for each node, with corrected times.
func (r factLog) timelines(subject Subject) map[string]timeline {
	var facts []Fact
	for _, f := range r.bySubject[subject] {
		if f.Source != FromCIB || !isReportedByKernel(f, r.bySubject[subject]) {
			facts = append(facts, r.correctTakeover(r.correctHandOver(f)))
		}
	}
	slices.SortStableFunc(facts, compareFacts)
	nodes := map[string]timeline{}
	for _, f := range facts {
		nodes[f.Node] = append(nodes[f.Node], f)
	}
	for node, reports := range nodes {
		nodes[node] = r.correct(reports)
	}
	return nodes
}

// addWaits adds the times in which servers could not commit, because a silent peer was not yet
// excluded, or a joining one not yet admitted.
func (s *serviceHistory) addWaits() {
	r := s.reported
	var changes []Fact
	add := func(from Fact, view viewChange) {
		s.waits = append(s.waits, wait{from, view.Fact})
		changes = append(changes, from, view.Fact)
		if !view.Since.IsZero() {
			changes = append(changes, view.atSince())
		}
	}
	for _, view := range r.exclusions {
		if from, found := s.waitStart(view, r.bySubject[SubjectPeers]); found {
			add(from, view)
		}
	}
	for _, death := range s.deaths() {
		// Without an exclusion, only the death of another server proves a wait: Galera can still
		// reach a node that Corosync has lost.
		if from, _ := s.waitStart(death, nil); from.Source == FromSystemd && from.Node != death.Node {
			add(from, death)
		}
	}
	for _, view := range r.admissions {
		connected, _ := r.bySubject[SubjectMembers].ofNode(view.Node).at(view.At)
		if view.endsAdmission(connected) {
			add(connected, view)
		}
	}
	s.changes = append(s.changes, changes...)
	slices.SortStableFunc(s.changes, compareFacts)
}

// deaths returns the ends of the server processes that died, each with the last view in the log of its
// server. Like an exclusion, such a death ends the wait for a member that has died since this view.
func (s *serviceHistory) deaths() (all []viewChange) {
	for _, f := range s.changes {
		view, isLogged := s.reported.bySubject[SubjectView].ofNode(f.Node).at(f.At)
		if f.Abrupt && f.Source == FromSystemd && isLogged {
			all = append(all, viewChange{f, view})
		}
	}
	return all
}

// endsAdmission reports whether a server waited for this view since a peer connected. The number of
// members stays the same if this peer or a member failed meanwhile. But peers also connect without
// joining, so the connection then only counts if it was shortly before the view.
func (v viewChange) endsAdmission(connected Fact) bool {
	isRecent := v.At.Sub(connected.At) <= clockSlack
	return connected.At.After(v.previous.At) && (v.Members > v.previous.Members || isRecent)
}

// isReportedByKernel reports whether the kernel of the node reported the same change of the
// floating IP as f, a fact of the CIB, up to clockSlack earlier. After the start of a stop, the
// kernel can also be that much later. addresses has the facts of all sources.
func isReportedByKernel(f Fact, addresses timeline) bool {
	return slices.ContainsFunc(addresses.ofNode(f.Node), func(k Fact) bool {
		late := f.At.Sub(k.At)
		isSame := k.Source == FromKernel && k.Yes == f.Yes && late.Abs() <= clockSlack
		return isSame && (late >= 0 || f.Pending)
	})
}

// waitStart returns the start of the time in which a server could not commit, because it waited for
// a silent member that it excluded with view. This is the failure of a server or node, or else the
// last message that a server received from a peer, as stated in peers. It returns false if neither
// is known.
func (s *serviceHistory) waitStart(view viewChange, peers timeline) (Fact, bool) {
	for _, f := range s.changes {
		if f.Abrupt && f.At.After(view.previous.At) && f.At.Before(view.At) {
			return f, true
		}
	}
	return peers.firstBetween(view.previous.At, view.At)
}

// newPhase creates a phase between two points. Its Basis is that of the less exact point. path
// means that the phase is a part of the interruption.
func newPhase(name PhaseName, begin, end Point, path bool) Phase {
	return Phase{
		Name: name, Begin: begin.At, End: end.At, Duration: end.At.Sub(begin.At),
		Basis: lessExact(begin.Basis, end.Basis), Path: path, Note: end.How,
	}
}
