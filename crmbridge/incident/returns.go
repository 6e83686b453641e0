package incident

import (
	"slices"
	"time"
)

// maxShortLoss is how long a node may be lost without an interruption for clients, if no other
// server excluded its server.
const maxShortLoss = 2 * time.Second

// isRefuted reports whether the next report contradicts f, if f only repeats from Pacemaker's state that
// a resource runs. The state is outdated if the node has rebooted, or has stopped the resource while it had
// no quorum. later are the reports about this resource after f.
func (r factLog) isRefuted(f Fact, later timeline) bool {
	i := slices.IndexFunc(later, func(o Fact) bool { return !o.isFromState() })
	if !f.isFromState() || i < 0 || later[i].Yes || later[i].Source != FromCIB || later[i].Late {
		return false
	}
	next := later[i]
	if next.isNodeLoss() { // the node is still joining, and this is its old state
		_, isLostAgain := r.tokenStop(f.Node, f.At, next.At.Add(maxEstimateError))
		return next.At.Sub(f.At) <= clockSlack && !isLostAgain
	}
	isStop := func(o Fact) bool { return o.Pending && o.At.After(f.At) && !o.At.After(next.At) }
	return !slices.ContainsFunc(r.bySubject[f.Subject].ofNode(f.Node), isStop)
}

// addReturn adds the fact f that a node returned with its resources, because it was only
// disconnected. If the other servers had excluded the node's server, the server serves clients again
// when it is back in their component. Otherwise a short loss is removed, because clients did not
// notice it. The return of a node that is being fenced is left out.
func (r factLog) addReturn(t timeline, f Fact) timeline {
	first := len(t) // of the reports of the loss, which the CIB can repeat
	for first > 0 && !t[first-1].Yes {
		first--
	}
	if first == len(t) || r.bySubject[SubjectFencing].ofNode(f.Node).states(true, f.At) {
		return t
	}
	lost := t[first]
	for _, view := range r.exclusions {
		if view.At.After(lost.At) && !view.At.After(f.At) {
			return r.addRejoined(t, f, view)
		}
	}
	if f.At.Sub(lost.At) <= max(maxShortLoss, lossFactor*lost.Silence) {
		return append(t[:first], slices.DeleteFunc(t[first:], func(o Fact) bool { return o.Source == FromCIB })...)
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
