package incident

import (
	"cmp"
	"slices"
	"time"
)

// Subject is a property of the service that a fact states.
type Subject string

// The subjects. A fact states that the comment is true, or not true, from its time on.
const (
	SubjectAddress Subject = "address" // the floating IP is on the node
	SubjectServer  Subject = "server"  // the server on the node accepts clients
	SubjectView    Subject = "view"    // the server on the node is in a primary component
	SubjectClient  Subject = "client"  // a client of the service gets good answers
	SubjectToken   Subject = "token"   // Corosync's token circulates; if not, a node is silent
	SubjectFencing Subject = "fencing" // the node is being fenced
	SubjectWrote   Subject = "wrote"   // last write of the server, whose process has ended
	SubjectSpace   Subject = "space"   // the disk of the server on the node has space for a write
	SubjectPeers   Subject = "heard"   // the server on the node receives messages from all its peers
	SubjectMembers Subject = "members" // all peers of the server on the node are members of its component
	SubjectCommits Subject = "commits" // by the report of its agent, nothing blocks commits on the node
)

// Fact states whether a subject is true on a node from At on. A fact without At was true before the
// incident.
type Fact struct {
	At       time.Time     `json:"at,omitzero"`
	Since    time.Time     `json:"since,omitzero"` // of commits: when the reported change began; of a late view: when it arrived
	Subject  Subject       `json:"subject"`
	Node     string        `json:"node,omitempty"`
	Yes      bool          `json:"yes,omitempty"`
	Members  int           `json:"members,omitempty"`   // of a view
	Silence  time.Duration `json:"silence,omitempty"`   // after which Corosync reported that its token had stopped
	Timeout  time.Duration `json:"timeout,omitempty"`   // from the stop of the token until Corosync removes a node
	Abrupt   bool          `json:"abrupt,omitempty"`    // the server or node did not leave in order
	Late     bool          `json:"late,omitempty"`      // detected at At, but may have happened earlier
	Pending  bool          `json:"pending,omitempty"`   // an operation started at At, and makes the change later
	HandOver bool          `json:"hand_over,omitempty"` // see Address.HandOver
	Takeover bool          `json:"takeover,omitempty"`  // follows from an early takeover, which the CIB reports late
	Earlier  bool          `json:"earlier,omitempty"`   // of an earlier incident that was not over
	Assumed  bool          `json:"assumed,omitempty"`   // no source reported it, but Pacemaker had nothing left to do
	Stalls   bool          `json:"stalls,omitempty"`    // of commits: the other nodes wait for this one, too
	Basis    Basis         `json:"basis,omitempty"`
	Source   Source        `json:"source,omitempty"`
	Observer string        `json:"observer,omitempty"`
	How      string        `json:"how,omitempty"`
}

// point returns the time of a fact, and how that time is known.
func (f Fact) point() Point { return Point{At: f.At, Basis: f.Basis, How: f.How} }

// maxLossTime returns the longest time from the stop of Corosync's token until Pacemaker reports the loss of a node.
func (f Fact) maxLossTime() time.Duration { return max(lossFactor*f.Silence, f.Timeout*3/2) }

// atSince returns the fact with the time Since, if it has one.
func (f Fact) atSince() Fact {
	if !f.Since.IsZero() {
		f.At, f.Since, f.Basis = f.Since, time.Time{}, Estimated
	}
	return f
}

// ends reports whether this fact shows the end of a failure: what failed works again, or the
// floating IP is on another node.
func (f Fact) ends(failure Fact) bool {
	isSame := f.Subject == failure.Subject && f.Node == failure.Node
	isMoved := f.Subject == SubjectAddress && f.Node != failure.Node && failure.Subject != SubjectClient
	return f.Yes && !f.Assumed && (isSame || isMoved)
}

// isOwnFailure reports whether the fact is a failure or a stop in this incident, not in an earlier
// one.
func (f Fact) isOwnFailure() bool { return !f.Yes && !f.Earlier && !f.At.IsZero() }

// isNodeLoss reports whether the fact follows from the CIB's report that its node is no member.
func (f Fact) isNodeLoss() bool { return f.Source == FromCIB && f.Abrupt && !f.Late }

// isReturn reports whether the fact follows from the return of a lost node, which may still run its
// resources.
func (f Fact) isReturn() bool { return f.Yes && f.Late }

// isFromState reports whether the fact only repeats from Pacemaker's state that a resource runs.
func (f Fact) isFromState() bool { return f.isReturn() || f.Yes && f.Assumed }

// isUndetectedFailure reports whether the fact is a failure that the CIB has not reported, so that
// Pacemaker has not repaired it.
func (f Fact) isUndetectedFailure() bool { return !f.Yes && f.Source != FromCIB && !f.At.IsZero() }

// compareFacts compares facts by time. If two facts of one moment contradict each other, the one that
// states yes comes last, so it counts. The other fields are only compared to get the same order on
// every node.
func compareFacts(a, b Fact) int {
	return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Subject, b.Subject),
		cmp.Compare(a.Node, b.Node), compareBool(a.Yes, b.Yes), cmp.Compare(a.Observer, b.Observer))
}

// timeline is a list of facts about one subject, sorted by time. Most have the facts of one node,
// those in a factLog have the facts of all nodes.
type timeline []Fact

// at returns the newest fact up to a time; false if there is none.
func (t timeline) at(moment time.Time) (last Fact, known bool) {
	for _, f := range t {
		if f.At.After(moment) {
			break
		}
		last, known = f, true
	}
	return last, known
}

// states reports whether the timeline states yes (or no) at a time. If it states nothing, the
// result is false.
func (t timeline) states(yes bool, moment time.Time) bool {
	f, known := t.at(moment)
	return known && f.Yes == yes
}

// firstBetween returns the first fact after one time and not after another; false if there is none.
func (t timeline) firstBetween(after, until time.Time) (Fact, bool) {
	for _, f := range t {
		if f.At.After(after) && !f.At.After(until) {
			return f, true
		}
	}
	return Fact{}, false
}

// ofNode returns the facts about one node.
func (t timeline) ofNode(node string) timeline {
	return slices.DeleteFunc(slices.Clone(t), func(f Fact) bool { return f.Node != node })
}
