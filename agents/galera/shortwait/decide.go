// Package shortwait shortens the time for which Galera waits for a dead server.
//
// All commits wait until the survivors have excluded a dead member, and Galera ignores that the connection to
// it has closed. So each survivor lowers evs.suspect_timeout for two of Galera's checks. The quorum does not
// depend on a timeout, so a wrong decision cannot lose a write. But it can exclude a live peer, and then the
// survivors are non-primary.
//
// [Decide] does no I/O. [Shortener] observes and acts. agents/internal/longpoll/DESIGN.md has the reasons.
package shortwait

import (
	"slices"
	"time"

	"holdfast/internal/rules/writerport"
	"holdfast/internal/system/mariadb/options"
)

// Observation is the state of the local server after its connection to a peer has closed.
type Observation struct {
	options.Timers
	IsPrimary     bool
	IsOperational bool // wsrep_evs_state: the members are not changing
	Members       int  // of the last primary view, with this server
	// Silences has, for each peer that is still connected, the time since its last data.
	Silences []time.Duration
	// SinceClose is the time since the connection closed. The dead peer has been silent at least so long.
	SinceClose time.Duration
	// SinceLowered is the time since the timeout was lowered for another death.
	SinceLowered time.Duration
}

// Decision is what to do next. The zero value leaves the timeout alone.
type Decision struct {
	Delay time.Duration // observe again after this time
	// Timeout is the value for evs.suspect_timeout, and Hold is the time until it is restored.
	Timeout, Hold time.Duration
}

// Decide returns whether and when to lower evs.suspect_timeout.
//
// Each change of the option restarts the timer of Galera's check. So the time of the next check is known, and
// the timeout can be the longest one that this check finds expired for the dead peer. If the machine is slow
// and the decision is late, the live peers get a larger margin.
func Decide(o Observation) Decision {
	timeout := (o.SinceClose + o.Check).Truncate(time.Millisecond)
	shortest := o.shortest()
	switch {
	case !o.IsPrimary || !o.IsOperational:
		return Decision{}
	case o.Members < 3: // one survivor is no majority
		return Decision{}
	case len(o.Silences) != o.Members-2: // the peer has left the view, or another peer is lost too
		return Decision{}
	case o.SinceLowered < 2*o.Suspect: // a series of changes would delay Galera's checks
		return Decision{}
	case max(timeout, shortest)+o.Check >= o.Suspect: // nothing to gain
		return Decision{}
	case timeout < shortest:
		return Decision{Delay: shortest - timeout}
	case slices.Max(o.Silences)+2*o.Check+o.Check/5 > timeout: // a check could find a live peer silent for too long
		return Decision{Delay: max(o.Check/10, time.Millisecond)}
	}
	// The survivor that checks first begins the change of members. This restarts the timer of the others
	// (shift_to in gcomm/src/evs_proto.cpp), so they need a second period. There should be no third check.
	return Decision{Timeout: timeout, Hold: o.Check * 14 / 5}
}

// shortest returns the lowest timeout. A firewall can refuse the connections to a holder that lives, so it leaves that holder the
// time to hold its clients. It also grows with the usual timeout, because an operator sets a long one for servers that pause.
func (o Observation) shortest() time.Duration {
	return max(writerport.LongestSilence(o.Keepalive), o.Suspect*3/10).Truncate(time.Millisecond)
}
