package writerport

import (
	"maps"
	"net/netip"
	"slices"
	"time"
)

// LongestSilence returns how long the holder serves its clients after its peers have last received data from it. No node is excluded
// sooner: Galera's suspect timeout has at least three keepalive periods, and agents/galera/shortwait keeps this limit.
func LongestSilence(keepalive time.Duration) time.Duration { return 2 * keepalive }

// Link is the kernel's state of one connection between the server and a peer.
type Link struct {
	ID           uint64
	Peer         netip.Addr
	Idle         time.Duration // since the last data to the peer, or since its last packet, whichever is longer
	Acknowledged uint64        // bytes
	Written      uint64
}

// Group is what the server has last reported in a primary view.
type Group struct {
	Members   int // with this server
	Keepalive time.Duration
}

// Contact is the evidence that no successor can serve. The peers exclude a node when they have received nothing from it, and TCP's
// acknowledgements show what they have received. That also works while DDL blocks a causal read and delays the server's next view.
type Contact struct {
	at           time.Time // until then, too many peers had data from this node to form a primary component without it
	received     map[netip.Addr]time.Time
	acknowledged map[uint64]uint64 // of each link that counts, at the last reading
}

// NoteProof records that the node was in the primary component at a time.
func (c *Contact) NoteProof(at time.Time) {
	if at.After(c.at) {
		c.at = at
	}
}

// NoteLinks records a reading of all links. The peers close their links to a node that they exclude, and they also acknowledge its
// data on later ones. So a link counts only if it has existed while the node was in contact.
func (c *Contact) NoteLinks(links []Link, g Group, now time.Time) {
	if c.received == nil {
		c.received = map[netip.Addr]time.Time{}
	}
	acknowledged := map[uint64]uint64{}
	for _, l := range links {
		last, isKnown := c.acknowledged[l.ID]
		if !isKnown && !now.Before(c.Until(g)) {
			continue
		}
		acknowledged[l.ID] = l.Acknowledged
		// A peer that receives nothing still sends packets, but they acknowledge no new data.
		isReceived := l.Acknowledged == l.Written || l.Acknowledged > last
		if at := now.Add(-l.Idle); isReceived && at.After(c.received[l.Peer]) {
			c.received[l.Peer] = at
		}
	}
	c.acknowledged = acknowledged
	newest := append(slices.Collect(maps.Values(c.received)), now) // this node has its own data
	slices.SortFunc(newest, func(a, b time.Time) int { return b.Compare(a) })
	if half := (g.Members + 1) / 2; half >= 1 && half <= len(newest) {
		c.NoteProof(newest[half-1])
	}
}

// Until returns the time from which the clients must wait.
func (c *Contact) Until(g Group) time.Time { return c.at.Add(LongestSilence(g.Keepalive)) }

// Lapse is a time at which the contact had expired, so the kernel may hold the clients. The zero value is none.
//
// [Contact] is not enough to end that hold. After a pause, the acknowledgements for the data from before it look like new ones.
type Lapse struct {
	at      time.Time
	written map[uint64]uint64 // by link
}

// NewLapse returns the lapse at a reading of all links.
func NewLapse(links []Link, now time.Time) Lapse {
	l := Lapse{at: now, written: map[uint64]uint64{}}
	for _, link := range links {
		l.written[link.ID] = link.Written
	}
	return l
}

// IsOver reports whether a causal read has begun since the lapse, or enough peers have acknowledged data that were written since.
func (l Lapse) IsOver(links []Link, g Group, provenAt time.Time) bool {
	peers := map[netip.Addr]bool{}
	for _, link := range links {
		if written, isKnown := l.written[link.ID]; isKnown && link.Acknowledged > written {
			peers[link.Peer] = true
		}
	}
	return provenAt.After(l.at) || 2*(len(peers)+1) >= g.Members
}
