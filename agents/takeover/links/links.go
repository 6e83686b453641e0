// Package links tests the links of a node to its peers, and lets Corosync and Galera send small packets while large ones get lost.
// internal/rules/link/DESIGN.md explains why, and that package decides.
package links

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"holdfast/agents/internal/address"
	"holdfast/agents/internal/badlink"
	"holdfast/agents/internal/servicelog"
	"holdfast/internal/rules/link"
	"holdfast/internal/system/ping"
)

const (
	// ethernetMTU is assumed for a peer that reports none.
	ethernetMTU = 1500
	// roundInterval is the time between two rounds while no link needs a test.
	roundInterval = time.Second
	// resolveInterval is the time after which the names of the peers are resolved again, if that has failed.
	// It is also the time between two connections that find the largest packet of TCP.
	resolveInterval = 10 * time.Second
)

// Input is what the test of the links needs from Galera's views and from the CIB.
type Input struct {
	ClusterAddress, Node string
	Server               link.Server
	Members              []string // of the present primary view; nil if they are unknown
}

// Tester tests the links to the peers. It needs neither Corosync nor a change of the CIB.
type Tester struct {
	input   atomic.Pointer[Input]
	wake    chan struct{} // the server has become non-primary
	results chan link.State

	state   link.State
	written time.Time // the file of badlink
	// isCorosyncShrunk: Corosync may have corosyncMTU. corosyncSized is the time of the last attempt to change that.
	isCorosyncShrunk bool
	corosyncSized    time.Time
	problem          servicelog.LastMessage
}

// testedPeer is a peer with the rounds of its link.
type testedPeer struct {
	link.Peer
	address netip.Addr
	meter   link.Meter
	mtu     int
	// tcpLimit is a result of ping.TCPLimit, or 0. limited is the time of the last attempt.
	tcpLimit atomic.Int64
	limited  time.Time
	sent     time.Time // the last round
	isShrunk bool      // see shrinkPackets
}

// NewTester returns a tester that begins after the first call of [Tester.Update].
func NewTester() *Tester {
	return &Tester{wake: make(chan struct{}, 1), results: make(chan link.State, 1)}
}

// Results receives the state whenever IsOut or Problem change.
func (t *Tester) Results() <-chan link.State { return t.results }

// Update replaces the input. It does not wait.
func (t *Tester) Update(in Input) {
	last := t.input.Swap(&in)
	if last == nil || last.Server.IsNonPrimary != in.Server.IsNonPrimary || last.ClusterAddress != in.ClusterAddress {
		select {
		case t.wake <- struct{}{}:
		default:
		}
	}
}

// Run tests the links of each configuration in turn, until ctx ends.
func (t *Tester) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if in := t.input.Load(); in != nil && in.ClusterAddress != "" {
			err := t.test(ctx, in.ClusterAddress)
			if t.show(link.State{}); err == nil {
				continue
			}
			t.problem.Printf("the links to the other nodes are not tested: %v", err)
		}
		select {
		case <-ctx.Done():
		case <-t.wake:
		case <-time.After(resolveInterval):
		}
	}
}

// test returns nil when ctx ends, or the cluster has other nodes than those of clusterAddress.
func (t *Tester) test(ctx context.Context, clusterAddress string) error {
	own, peers, err := findPeers(ctx, clusterAddress)
	if err != nil {
		return err
	}
	conn, err := ping.Open(peers[0].address)
	if err != nil {
		return err
	}
	defer conn.Close()
	t.restore(peers) // the service may have been killed
	defer t.restore(peers)
	t.isCorosyncShrunk = true // likewise
	defer func() {
		t.corosyncSized = time.Time{}
		t.sizeCorosyncPackets(context.WithoutCancel(ctx), false)
	}()
	packets := make(chan ping.Packet, 64*len(peers))
	go func() {
		for p, err := conn.Receive(); !errors.Is(err, net.ErrClosed); p, err = conn.Receive() {
			if err == nil && len(packets) < cap(packets) {
				packets <- p
			}
		}
	}()
	timer := time.NewTimer(0)
	for number := uint16(0); ; {
		select {
		case <-ctx.Done():
			return nil
		case p := <-packets:
			if isAsked := receive(peers, p); t.state.MustTest || !isAsked {
				continue
			}
		case <-t.wake:
		case <-timer.C:
		}
		in := t.input.Load()
		if in.ClusterAddress != clusterAddress {
			return nil
		}
		number = (number + 1) % ping.Rounds
		t.show(link.Next(t.state, in.Server, judge(peers), time.Now()))
		t.sizePackets(ctx, peers)
		t.send(conn, peers, number, link.Report{Host: own, Node: in.Node, Members: in.Members})
		if timer.Reset(roundInterval); t.state.MustTest {
			timer.Reset(link.TestInterval)
		}
	}
}

// receive notes a packet, and reports whether it asks for a test.
func receive(peers []*testedPeer, p ping.Packet) (isAsked bool) {
	var report link.Report
	isReport := p.Message != nil && json.Unmarshal(p.Message, &report) == nil
	for _, peer := range peers {
		switch {
		case p.Message == nil && p.From == peer.address:
			peer.meter.Answered(p.Round, p.IsLarge)
		case isReport && report.Host == peer.Host:
			peer.Report, peer.Received, isAsked = report, time.Now(), report.Asks
		}
	}
	return isAsked
}

func judge(peers []*testedPeer) (judged []link.Peer) {
	for _, p := range peers {
		p.Link = p.meter.Judge(time.Now())
		judged = append(judged, p.Peer)
	}
	return judged
}

// send sends a round to each peer.
func (t *Tester) send(conn *ping.Conn, peers []*testedPeer, number uint16, r link.Report) {
	r.IsOut, r.Asks = t.state.IsOut, t.state.Asks
	for _, p := range peers {
		if p.Link.IsProven {
			r.Reaches = append(r.Reaches, p.Host)
		}
	}
	for _, p := range peers {
		// Requests to a node that is off wait in the buffer of the socket, which all peers share.
		if p.Link == (link.Result{}) && time.Since(p.sent) < roundInterval/2 {
			continue
		}
		if p.sent = time.Now(); !p.isShrunk && (p.mtu == 0 || number%16 == 0 || p.Link.NeedsTest) {
			p.mtu, _ = ping.MTU(p.address) // without a route, nothing is sent
		}
		p.findTCPLimit()
		r.MTU = p.mtu
		message, _ := json.Marshal(r) // a report has only texts and numbers
		p.meter.Sent(number, time.Now())
		conn.SendRound(p.address, number, message, min(p.mtu, cmp.Or(p.Report.MTU, ethernetMTU), cmp.Or(int(p.tcpLimit.Load()), p.mtu)))
	}
}

// findTCPLimit updates tcpLimit in the background, while it is unknown, or may explain a loss.
func (p *testedPeer) findTCPLimit() {
	isUnknown, isLosing := p.tcpLimit.Load() == 0, p.Link.Quality == link.LosesLarge
	pause := resolveInterval
	if isUnknown && isLosing { // as after a boot, when pcsd starts late
		pause = time.Second
	}
	if p.isShrunk || !isUnknown && !isLosing || time.Since(p.limited) < pause {
		return
	}
	p.limited = time.Now()
	go func() {
		// A later result as low as SmallMTU is that of the peer's route for small packets.
		if limit, isKnown := ping.TCPLimit(p.address); isKnown && (isUnknown || limit > link.SmallMTU) {
			p.tcpLimit.Store(int64(limit))
		}
	}()
}

// show makes next the state, and passes it to the event loop and to the other programs of this node.
func (t *Tester) show(next link.State) {
	hasChanged := next.IsOut != t.state.IsOut || next.Problem != t.state.Problem
	if t.state = next; hasChanged || next.IsOut && time.Since(t.written) >= badlink.Lifetime/5 {
		reason := ""
		if t.written = time.Now(); next.IsOut {
			reason = next.Problem
		}
		if err := badlink.Write(reason); err != nil {
			t.problem.Printf("could not tell the agent about the links: %v", err)
		}
	}
	if hasChanged {
		log.Print(cmp.Or(next.Problem, "no link to another node is bad any more"))
		select {
		case <-t.results:
		default:
		}
		t.results <- next
	}
}

// findPeers returns the host of this node in a wsrep_cluster_address, and the other ones.
func findPeers(ctx context.Context, clusterAddress string) (own string, peers []*testedPeer, err error) {
	hosts, err := address.Parse(clusterAddress)
	if err != nil {
		return "", nil, err
	}
	local, err := net.InterfaceAddrs()
	if err != nil {
		return "", nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, resolveInterval)
	defer cancel()
	for _, host := range hosts {
		addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		if err != nil {
			return "", nil, err
		}
		ip := addresses[0].Unmap()
		isOwn := func(a net.Addr) bool { prefix, _ := netip.ParsePrefix(a.String()); return prefix.Addr() == ip }
		if ip.IsLoopback() || slices.ContainsFunc(local, isOwn) {
			own = host
		} else {
			peers = append(peers, &testedPeer{Host: host, address: ip})
		}
	}
	if own == "" || len(peers) == 0 {
		return "", nil, fmt.Errorf("%s must have an address of this node, and one of another", clusterAddress)
	}
	return own, peers, nil
}
