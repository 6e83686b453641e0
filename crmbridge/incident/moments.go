package incident

import (
	"slices"
	"time"
)

// factLog has all facts by subject. The times of some facts are corrected with the help of others.
type factLog struct {
	bySubject              map[Subject]timeline
	exclusions, admissions []viewChange
}

const (
	// maxLossDelay is the longest time from the loss of a node in Corosync until Pacemaker reports
	// it, with short timeouts.
	maxLossDelay = 5 * time.Second
	// lossFactor gives this time for long timeouts, as a multiple of the silence after which Corosync
	// reports that its token has stopped. That is 0.75 of token; a node is lost after token and
	// consensus, by default 2.2 of token (corosync.conf(5)).
	lossFactor = 4
	// maxEstimateError is the largest difference between two estimates of the same silence.
	maxEstimateError = 150 * time.Millisecond
	// maxExitDelay is the longest time from the death of a process until systemd reports its end.
	// The kernel first frees the memory of the process.
	maxExitDelay = 100 * time.Millisecond
	// maxShortLoss is how long a node may be lost without an interruption for clients, if no other
	// server excluded its server.
	maxShortLoss = 2 * time.Second
	// shortestHandOver is how long the old node of a hand-over at least accepts new connections, unless
	// its server fails or becomes unfit. ocf:holdfast:IPaddr2 has the same constant.
	shortestHandOver = time.Second
)

// newFactLog sorts facts by subject and time.
func newFactLog(facts []Fact) factLog {
	r := factLog{bySubject: map[Subject]timeline{}}
	for _, f := range slices.SortedStableFunc(slices.Values(facts), compareFacts) {
		r.bySubject[f.Subject] = append(r.bySubject[f.Subject], f)
	}
	r.exclusions, r.admissions = viewChanges(r.bySubject[SubjectView], r.bySubject[SubjectServer])
	return r
}

// viewChange is a Galera view, with the previous view of the same server.
type viewChange struct {
	Fact
	previous Fact
}

// viewChanges returns the primary Galera views in which servers excluded a member, and those that may
// have ended an attempt to admit one, sorted by time. servers states when each server accepted clients.
// The views of a server that did not are left out, because it was joining, and so are views from before
// the incident.
func viewChanges(views, servers timeline) (exclusions, admissions []viewChange) {
	last := map[string]Fact{}
	for _, v := range views {
		before, known := last[v.Node]
		if !known {
			before = last[""]
		}
		last[v.Node] = v
		isOld := !known && v.Earlier || servers.ofNode(v.Node).states(false, v.At)
		switch change := (viewChange{v, before}); {
		case !v.Yes || isOld:
		case v.Members < before.Members:
			exclusions = append(exclusions, change)
		default:
			admissions = append(admissions, change)
		}
	}
	return exclusions, admissions
}

// addCorrected adds a fact to the timeline t of its subject and node, after correcting its time,
// and returns the timeline. It leaves out an assumed fact that contradicts a failure that the CIB
// has not reported. The return of a node can remove its short loss instead (addReturn), and is
// removed if the next fact refutes it.
func (r factLog) addCorrected(t timeline, f Fact) timeline {
	previous, _ := t.at(f.At)
	switch {
	case f.Assumed && !previous.Yes && previous.Source != FromCIB && !previous.At.IsZero():
		return t // the CIB has not reported the failure, so Pacemaker has not repaired it
	case f.Assumed && f.Yes && previous.isReturn():
		return t // only a probe shows whether a node has returned with its resources
	case f.isReturn():
		return r.addReturn(t, f, previous)
	case f.Yes:
	case len(t) > 0 && r.repeatsLoss(f, t[len(t)-1]):
		return t[:len(t)-1] // the first loss continues
	case len(t) > 0 && r.refutesReturn(f, t[len(t)-1]):
		t = t[:len(t)-1]
	case f.Subject == SubjectAddress && f.Source == FromJournal:
		f = r.correctTotalLoss(f)
	case previous.isNodeLoss() && f.isNodeLoss():
		return t // the CIB repeats the loss before a return; addReturn would take it for a short loss
	case !previous.Yes:
		f.Abrupt = false // it was already down
	case f.Source == FromSystemd && f.Abrupt:
		// The server died between its last write and this time.
		if last, wrote := r.bySubject[SubjectWrote].ofNode(f.Node).at(f.At); wrote {
			f.At, f.Basis = f.At.Add(-min(f.At.Sub(last.At), maxExitDelay)/2), Logged
		}
	case f.Abrupt:
		f = r.correctLoss(f, previous)
	case f.Late:
		f = r.correctFailure(f, previous)
	case f.Subject == SubjectAddress:
		f = r.correctStop(f, previous)
	}
	return append(t, f)
}

// correctHandOver corrects the time of f if it is the removal of a floating IP with a hand-over, or the
// start of an operation that waits for this hand-over. The old node served clients until a node had the
// floating IP again, but only shortestHandOver is certain.
func (r factLog) correctHandOver(f Fact) Fact {
	if !f.HandOver && !f.Pending {
		return f
	}
	var end Point
	for _, a := range r.bySubject[SubjectAddress] {
		switch {
		case a.HandOver && a.Node == f.Node && !a.At.After(f.At):
			end = Point{At: a.At.Add(shortestHandOver), Basis: Estimated, How: "the hand-over on " + f.Node + " may have ended"}
		case a.Yes && a.At.Before(end.At):
			end = a.point()
		}
	}
	if end.At.After(f.At) {
		f.At, f.Basis, f.How = end.At, end.Basis, end.How
	}
	return f
}

// correctStop moves f, the stop of a floating IP, back by at most clockSlack, to the time until which
// writes had been failing on the full disk of its node. previous is the fact before f about the same floating IP.
func (r factLog) correctStop(f, previous Fact) Fact {
	for _, full := range slices.Backward(r.bySubject[SubjectSpace].ofNode(f.Node)) {
		if early := f.At.Sub(full.At); early > 0 && early <= clockSlack && full.At.After(previous.At) {
			f.At, f.Basis, f.How = full.At, full.Basis, full.How
		}
	}
	return f
}

// refutesReturn reports whether f shows that a node did not return with a running resource, as the fact
// before states. The CIB then reports the resource as stopped, without a failure or the start of a
// stop: the node has rebooted, or has stopped the resource while it had no quorum.
func (r factLog) refutesReturn(f, before Fact) bool {
	isStopped := f.Source == FromCIB && !f.Late && !f.Abrupt
	isStop := func(o Fact) bool { return o.Pending && o.At.After(before.At) && !o.At.After(f.At) }
	return before.isReturn() && isStopped && !slices.ContainsFunc(r.bySubject[f.Subject].ofNode(f.Node), isStop)
}

// repeatsLoss reports whether the CIB reports the loss f of a node just after its return, the fact
// before, although Corosync has not lost it again. The node is still joining, and f is its old state.
func (r factLog) repeatsLoss(f, before Fact) bool {
	late := f.At.Sub(before.At)
	if !before.isReturn() || !f.isNodeLoss() || late < 0 || late > clockSlack {
		return false
	}
	_, isLostAgain := r.tokenStop(f.Node, before.At, f.At.Add(maxEstimateError))
	return !isLostAgain
}

// correctTotalLoss corrects the time of f, the loss of all nodes. Each node reports the time of its own
// last journal entry. The service worked until the latest of these.
func (r factLog) correctTotalLoss(f Fact) Fact {
	for _, entry := range r.bySubject[SubjectAddress] {
		if entry.Source == FromJournal {
			f.At, f.How = entry.At, entry.How
		}
	}
	return f
}

// correctFailure corrects the time of f, the failure of a server that a monitor detected late. The
// server failed when its peers received the last message from it. If that is unknown, the time when
// they excluded it is used, or else f is not changed. previous is the fact before f about the same
// server; the failure was later.
func (r factLog) correctFailure(f, previous Fact) Fact {
	alive := laterTime(previous.At, r.lastMembership(f.Node, f.At))
	last, _ := r.bySubject[SubjectPeers].at(f.At)
	since := laterTime(alive, last.At.Add(-clockSlack)) // an earlier silence was another server's
	if silence, found := r.bySubject[SubjectPeers].firstBetween(since, f.At); found {
		f.At, f.Basis, f.How, f.Abrupt = silence.At, silence.Basis, silence.How, true
		return f
	}
	for _, view := range slices.Backward(r.exclusions) {
		// The others can get the same view a little later than this server.
		if view.At.After(alive.Add(clockSlack)) && view.At.Before(f.At) {
			f.At, f.Basis, f.How = view.At, Estimated, "at the latest when "+view.How
			break
		}
	}
	return f
}

// lastMembership returns when, before until, the Galera views last show that the server on a node
// worked: this server got a primary view, or another server got a larger one than before, which may
// include this server. An exclusion before that time belongs to an earlier failure. The result is
// zero if there is no such view.
func (r factLog) lastMembership(node string, until time.Time) (last time.Time) {
	members := map[string]int{}
	for _, v := range r.bySubject[SubjectView] {
		before, known := members[v.Node]
		members[v.Node] = v.Members
		switch {
		case !v.Yes || !v.At.Before(until):
		case v.Node == node, known && v.Members > before:
			last = laterTime(last, v.At)
		}
	}
	return last
}

// correctLoss corrects the time of f, the loss of a node, to the time when Corosync's token
// stopped. But if the other servers received messages from the node's server until the node was
// fenced, the server served clients until the fencing. previous is the fact before f about the same
// server or floating IP on this node; the loss was later.
func (r factLog) correctLoss(f, previous Fact) Fact {
	reportedAt := f.At
	if token, found := r.tokenStop(f.Node, previous.At, reportedAt); found {
		f.At, f.Basis, f.How, f.Silence = token.At, token.Basis, token.How, token.Silence
	}
	var excludedAt time.Time
	for _, view := range slices.Backward(r.exclusions) {
		if view.At.After(f.At) {
			excludedAt = view.At
		}
	}
	fencing := r.bySubject[SubjectFencing].ofNode(f.Node)
	fenced, _ := fencing.at(excludedAt)
	message, found := r.bySubject[SubjectPeers].firstBetween(f.At.Add(-maxEstimateError), laterTime(reportedAt, excludedAt))
	switch after := message.At.Sub(f.At); {
	case found && after < 0: // both are estimates of one moment
		f.At = f.At.Add(after / 2)
	case fencing.states(true, message.At):
		f.At, f.Basis, f.How = message.At, message.Basis, message.How
	case !found && !fenced.Yes && fenced.At.After(f.At):
		f.At, f.Basis, f.How = fenced.At, Estimated, "at the latest when "+fenced.How
	}
	return f
}

// tokenStop returns when Corosync's token stopped because a node was lost, or else when the node left
// the membership. It only uses facts after one time and shortly before another, and returns
// false if there is none. If the token stopped again after another node had left, the earlier stop was because of that node.
func (r factLog) tokenStop(node string, after, until time.Time) (stop Fact, found bool) {
	var hasOtherLeft bool
	for _, t := range r.bySubject[SubjectToken] {
		switch {
		case !t.At.After(after) || until.Sub(t.At) >= max(maxLossDelay, lossFactor*t.Silence):
		case t.Node == node && found && t.At.Sub(until) <= maxEstimateError: // the CIB can be faster
			return stop, true
		case t.At.After(until):
		case t.Node == node:
			return t, true
		case t.Node != "":
			hasOtherLeft = true
		case !found, hasOtherLeft:
			stop, found, hasOtherLeft = t, true, false
		}
	}
	// The node has not left the membership, so an old stop of the token had another reason.
	return stop, found && until.Sub(stop.At) < maxLossDelay
}

// addReturn adds the fact f that a node returned with its resources, because it was only
// disconnected. lost is the fact before f. If the other servers had excluded the node's server, the
// server serves clients again when it is back in their component. Otherwise a short loss is
// removed, because clients did not notice it. The return of a node that is being fenced is left out.
func (r factLog) addReturn(t timeline, f, lost Fact) timeline {
	if lost.Yes || r.bySubject[SubjectFencing].ofNode(f.Node).states(true, f.At) {
		return t
	}
	for _, view := range r.exclusions {
		if view.At.After(lost.At) && !view.At.After(f.At) {
			return r.addRejoined(t, f, view)
		}
	}
	if len(t) > 0 && f.At.Sub(lost.At) <= max(maxShortLoss, lossFactor*lost.Silence) {
		return t[:len(t)-1]
	}
	return append(t, f)
}

// addRejoined adds the fact f, but not before the excluded server was back in the component. If it was
// not, addRejoined adds nothing.
func (r factLog) addRejoined(t timeline, f Fact, view viewChange) timeline {
	for _, v := range r.bySubject[SubjectView].ofNode(view.Node) {
		if v.At.After(view.At) && v.Members > view.Members {
			if v.At.After(f.At) {
				f.At, f.Basis, f.How = v.At, v.Basis, v.How
			}
			return append(t, f)
		}
	}
	return t
}
