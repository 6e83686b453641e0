package writerport

import (
	"cmp"
	"net/netip"
	"time"
)

// Reading is the state of the holder's server and links at one time.
type Reading struct {
	Group
	At         time.Time
	Server     netip.AddrPort // at the floating IP
	GaleraPort uint16
	ProvenAt   time.Time // when the last successful causal read began
	Links      []Link
	HasFailed  bool // the kernel has not listed the links
}

// Order is what the holder does after a reading.
type Order struct {
	Table      Hold
	IsHeld     bool          // a hold begins or is renewed
	IsOver     bool          // a hold ends
	Waited     time.Duration // since the beginning of that hold
	NeedsProof bool          // a causal read may end the hold
	Pause      time.Duration // until the next reading
}

// Guard decides when the clients of the holder wait. The zero value is that of a node which has just admitted them.
type Guard struct {
	contact     Contact
	until       time.Time // of the contact at the last reading
	heldSince   time.Time // zero without a hold
	lapse       Lapse
	hasSeenPeer bool
}

// Next returns the order for a reading.
func (g *Guard) Next(r Reading) Order {
	if !g.hasSeenPeer {
		g.contact.NoteProof(r.At)
	}
	g.contact.NoteProof(r.ProvenAt)
	if !r.HasFailed {
		g.contact.NoteLinks(r.Links, r.Group, r.At)
	}
	if !r.At.Before(g.until) { // the kernel may have begun a hold, even if the contact is back by now
		g.heldSince, g.lapse = cmp.Or(g.heldSince, r.At), NewLapse(r.Links, r.At)
	}
	var o Order
	// Without a link, the kernel cannot list them, or the peers use another port. That must not stop all clients.
	if g.hasSeenPeer = g.hasSeenPeer || len(r.Links) > 0; g.hasSeenPeer {
		o.Table = Hold{Server: r.Server, GaleraPort: r.GaleraPort, Group: r.Group}
	}
	g.until = g.contact.Until(r.Group)
	o.IsHeld = o.Table.IsNeeded() && !r.At.Before(g.until)
	o.IsOver = !g.heldSince.IsZero() && !o.IsHeld && (!o.Table.IsNeeded() || g.lapse.IsOver(r.Links, r.Group, r.ProvenAt))
	if o.Waited = r.At.Sub(cmp.Or(g.heldSince, r.At)); o.IsOver {
		g.heldSince = time.Time{}
	}
	o.NeedsProof = !g.heldSince.IsZero()
	if o.Pause = min(LongestSilence(r.Keepalive)/3, HoldTime/2); !o.IsHeld {
		o.Pause = min(o.Pause, g.until.Sub(r.At))
	}
	return o
}
