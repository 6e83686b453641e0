package link

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// harmTime is how long it counts that the server was non-primary.
	harmTime = time.Minute
	// proofAge is the greatest age of a report that lets a node leave.
	proofAge = 500 * time.Millisecond
	// reportAge is the age until which a report shows that the peers serve. Most of them get lost on a very bad link.
	reportAge = 3 * time.Second
	// askTime is how long a node tests its links after a peer has asked for it, or its server was non-primary.
	askTime = 3 * time.Second
	// neededAfter is how long the peers may be without a primary component before the node returns for them.
	neededAfter = time.Second
)

// SmallMTU is the size of packets that each link passes. IPv6 requires it.
const SmallMTU = 1280

// Report is what a node sends in its small requests. Nodes of different releases read it, so fields are only added.
type Report struct {
	Host string `json:"host"` // as in wsrep_cluster_address
	Node string `json:"node"`
	MTU  int    `json:"mtu"` // of its route to the receiver
	// Reaches are the hosts whose links are proven.
	Reaches []string `json:"reaches,omitempty"`
	// Members are the names in its present primary view; none if its server is not primary, or has not reported that view.
	Members []string `json:"members,omitempty"`
	IsOut   bool     `json:"out,omitempty"`
	Asks    bool     `json:"asks,omitempty"` // the receiver should test its links
}

// Peer is another node.
type Peer struct {
	Host     string
	Link     Result
	Report   Report
	Received time.Time // zero: it has sent no report
}

// Name returns the name of the peer for people.
func (p Peer) Name() string { return cmp.Or(p.Report.Node, p.Host) }

// Server is the server of this node.
type Server struct {
	Exists       bool
	IsNonPrimary bool
	Names        []string // that it, or the arbitrator of this node, has in a view
	IsManaged    bool     // false in maintenance mode
}

// State is what [Next] has decided. The zero value is that of a node with good links.
type State struct {
	IsOut bool
	// Asks: this node tests its links, and asks the peers to do the same. MustTest: it tests them for any reason.
	Asks, MustTest bool
	// Problem is the alarm, with the remedy; "" if there is none.
	Problem string

	harmed         time.Time // when the server was last non-primary
	unserved       time.Time // since when no peer is known to be primary
	isDown         bool      // no server is primary, also not this one
	hasReconnected bool      // the server has been out since unserved
}

// NeedsSmallPackets reports whether the packets on a link must be at most SmallMTU. Galera restores a primary component
// only when all its members have connected again, and a handshake of TLS can have large packets.
func (s State) NeedsSmallPackets(link Result) bool {
	return link.Quality == LosesLarge && s.isDown
}

// Next returns the state of a node after a round.
func Next(s State, server Server, peers []Peer, now time.Time) State {
	if server.IsNonPrimary {
		s.harmed = now
	}
	reports := func(age time.Duration, condition func(Report) bool) bool {
		return slices.ContainsFunc(peers, func(p Peer) bool { return now.Sub(p.Received) <= age && condition(p.Report) })
	}
	if reports(reportAge, func(r Report) bool { return len(r.Members) > 0 }) {
		s.unserved = time.Time{}
	} else if s.unserved.IsZero() {
		s.unserved = now
	}
	s.isDown = !s.unserved.IsZero() && (server.IsNonPrimary || !server.Exists)
	switch {
	case !server.IsManaged || slices.ContainsFunc(peers, func(p Peer) bool { return p.Link.Quality == Good }):
		s.IsOut = false
	case s.IsOut:
		s.IsOut = s.unserved.IsZero() || now.Sub(s.unserved) < neededAfter
	case s.isDown && server.Exists && !s.hasReconnected && isCulprit(peers, now) && !slices.ContainsFunc(peers, func(p Peer) bool { return p.Link.Quality != LosesLarge }):
		s.IsOut, s.unserved = true, now // for neededAfter, to end the connections in which large packets are stuck
	case !server.Exists || now.Sub(s.harmed) <= harmTime:
		isMajority := func(r Report) bool {
			others := slices.DeleteFunc(slices.Clone(r.Members), func(name string) bool { return slices.Contains(server.Names, name) })
			return 2*len(others) > len(peers)+1
		}
		s.IsOut = isCulprit(peers, now) && reports(proofAge, isMajority) && !reports(reportAge, func(r Report) bool { return r.IsOut })
	}
	s.hasReconnected = !s.unserved.IsZero() && (s.hasReconnected || s.IsOut)
	s.Asks = slices.ContainsFunc(peers, func(p Peer) bool { return p.Link.NeedsTest })
	s.MustTest = s.Asks || now.Sub(s.harmed) <= askTime || reports(askTime, func(r Report) bool { return r.Asks })
	s.Problem = describe(s.IsOut, peers)
	return s
}

// isCulprit reports whether the link to each peer is bad, while each two peers have just proven the link between them.
// The report of one of the two is enough, because it covers both directions.
func isCulprit(peers []Peer, now time.Time) bool {
	for i, a := range peers {
		if !a.Link.Quality.IsBad() {
			return false
		}
		for _, b := range peers[:i] {
			hasA, hasB := now.Sub(a.Received) <= proofAge, now.Sub(b.Received) <= proofAge
			if !hasA && !hasB || hasA && !slices.Contains(a.Report.Reaches, b.Host) || hasB && !slices.Contains(b.Report.Reaches, a.Host) {
				return false
			}
		}
	}
	return len(peers) >= 2
}

// describe returns the alarm.
func describe(isOut bool, peers []Peer) string {
	var names []string
	worst := LosesSome
	for _, p := range peers {
		if p.Link.Quality.IsBad() {
			names, worst = append(names, p.Name()), min(worst, p.Link.Quality)
		}
	}
	switch {
	case isOut && len(names) == 0:
		return "stays out: its network has not passed a test yet"
	case isOut:
		return "stays out: " + worst.Problem(strings.Join(names, " and "))
	case len(names) > 0:
		return worst.Problem(strings.Join(names, " and "))
	}
	return ""
}

// Problem returns the text for a bad link to some peers, with the remedy.
func (q Quality) Problem(peers string) string {
	if q == LosesLarge {
		return fmt.Sprintf("the link to %s loses large packets; set the same MTU on the nodes and switches", peers)
	}
	return fmt.Sprintf("the link to %s loses packets; check the cables and switch ports, and that no firewall limits ICMP echo", peers)
}
