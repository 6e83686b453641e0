package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"holdfast/agents/ipaddr2/plan"
	"holdfast/internal/crm"
	"holdfast/ocf"
)

// This file has the part of a hand-over on the node that loses the address, and forwarding.go that on the
// new node. DESIGN.md explains both.

// server is the MariaDB server of this node.
type server interface {
	// CheckPrimary returns an error if the server is not in the primary component, or if this is
	// unknown.
	CheckPrimary() error
}

// handOverAttribute returns the name of the private attribute of an old node. formatOldNode returns its
// value.
func handOverAttribute(ip netip.Addr) string { return "hand-over-" + ip.String() }

// formatOldNode returns the own address of an old node, and the time after which it serves no connection
// any more. So the new node does not depend on the deletion of the attribute.
func formatOldNode(own netip.Addr, end time.Time) string {
	return fmt.Sprintf("%s %d", own, end.Unix())
}

// parseOldNode parses the result of formatOldNode. own is the old node's own address, not the
// floating IP. The old node serves no connection any more after end.
func parseOldNode(value string) (own netip.Addr, end time.Time, err error) {
	address, seconds, _ := strings.Cut(value, " ")
	own, err = netip.ParseAddr(address)
	if err != nil {
		return own, end, err
	}
	unix, err := strconv.ParseInt(seconds, 10, 64)
	return own, time.Unix(unix, 0), err
}

var errNoConnections = errors.New("there are no open connections")

// beginHandOver prepares this node to continue the open connections of the address after the stop, unless
// they have to end with the stop. link is the interface that has the address. After the stop, isHandingOver
// shows the result.
func (a *agent) beginHandOver(ctx context.Context, req *ocf.Request, s settings, link string) {
	if s.handOver == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, a.handOverTimeout)
	defer cancel()
	own, err := a.checkHandOver(ctx, req, s)
	if errors.Is(err, errNoConnections) {
		return
	}
	if err != nil {
		req.Log.Info("open connections end", "reason", err)
		return
	}
	if err := a.startHandOver(ctx, req, s, link, own); err != nil {
		// The node still has the address, so this delays no client. It is tried only once, because endHandOver
		// repeats it in the background.
		err = errors.Join(err, a.kernel.ForgetKept(ctx, s.wanted.IP), a.deleteAttribute(ctx, req.Meta.OnNode(), s.wanted.IP))
		req.Log.Warn("open connections end", "error", err)
		return
	}
	req.Log.Info("open connections continue on this node", "address", s.wanted.IP, "limit", s.handOver)
}

// checkHandOver checks whether open connections of the floating IP can continue on this node, and
// returns the node's own address in the network of the floating IP. It returns errNoConnections if there
// are none and the server is not in the primary component, as after a crash. It returns another error if
// this node is not healthy, because its clients then need another server at once, or if no other node can
// take the floating IP.
//
// It returns no error for a healthy server without connections, because a client may connect before the
// address is removed.
func (a *agent) checkHandOver(ctx context.Context, req *ocf.Request, s settings) (own netip.Addr, err error) {
	open, err := a.kernel.Connections(s.wanted.IP)
	if err != nil {
		return own, err
	}
	notPrimary := a.server.CheckPrimary()
	if len(open) == 0 && notPrimary != nil {
		return own, errNoConnections
	}
	place, network, err := a.findPlace(ctx, s)
	if err != nil {
		return own, err
	}
	own, ok := plan.OwnAddress(place, network)
	switch {
	case !plan.IsServed(place, network) || !place.Link.Up || !place.Link.Carrier:
		return own, fmt.Errorf("the interface %s lacks the floating IP %s, is down or has no carrier", place.Link.Name, s.wanted.IP)
	case len(plan.LoopbackCopies(s.wanted.IP, network)) > 0:
		return own, fmt.Errorf("%s is also on a loopback interface", s.wanted.IP)
	case !ok:
		return own, fmt.Errorf("%s has no other address in the network of %s", place.Link.Name, s.wanted.IP)
	case notPrimary != nil:
		return own, notPrimary
	}
	return own, a.cluster.CheckPlannedMove(ctx, req.Meta.OnNode(), req.Resource())
}

// lifetimeReserve is added to the time after which the kernel deletes the kept address. Normally
// endHandOver deletes it earlier.
const lifetimeReserve = 5 * time.Second

// startHandOver keeps the floating IP on this node for open TCP connections, and publishes own,
// the node's own address, for the new node. It first starts endHandOver in the background: that
// process removes both at the end of the hand-over, also if Pacemaker kills the stop before this
// function returns.
func (a *agent) startHandOver(ctx context.Context, req *ocf.Request, s settings, link string, own netip.Addr) error {
	ip, lifetime := s.wanted.IP, s.handOver+lifetimeReserve
	if err := a.startInBackground(); err != nil {
		return err
	}
	if err := a.kernel.KeepForTCP(ctx, ip, link, lifetime); err != nil {
		return err
	}
	value := formatOldNode(own, time.Now().Add(lifetime))
	return a.cluster.SetPrivate(ctx, crm.Change{Node: req.Meta.OnNode(), Name: handOverAttribute(ip), Value: value})
}

// isHandingOver reports whether the floating IP ip has moved to another node, while this node still
// serves its open connections. It returns false if the addresses of this node cannot be read.
func (a *agent) isHandingOver(ctx context.Context, ip netip.Addr) bool {
	network, err := a.kernel.Addresses(ctx, ip)
	return err == nil && plan.IsHandingOver(ip, network)
}

// cleanUp removes what this node has added for a drain, or as the old node of a hand-over that has ended or
// was interrupted. It does not end a hand-over. Each start and stop calls it, because the parameters
// may have changed.
func (a *agent) cleanUp(ctx context.Context, req *ocf.Request, ip netip.Addr) {
	limited, cancel := context.WithTimeout(ctx, a.handOverTimeout)
	defer cancel()
	if err := a.kernel.AdmitConnections(limited, ip); err != nil {
		req.Log.Warn("could not remove the rules of a drain from nftables; they lose their effect by themselves", "error", err)
	}
	if a.kernel.IsKept(ip) {
		a.forgetHandOver(ctx, req, ip, a.handOverTimeout)
	}
}

// forgetHandOver removes the routes, the packet filter and the node attribute of a hand-over that has ended. It
// does nothing during a hand-over. With the attribute, the new node forwards packets to this node, and does not reset
// the clients. So forgetHandOver tries to delete it until timeout has passed.
func (a *agent) forgetHandOver(ctx context.Context, req *ocf.Request, ip netip.Addr, timeout time.Duration) {
	if a.isHandingOver(ctx, ip) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	errKept := a.kernel.ForgetKept(ctx, ip)
	errAttribute := a.deleteAttribute(ctx, req.Meta.OnNode(), ip)
	for errAttribute != nil && ctx.Err() == nil {
		time.Sleep(handOverPoll)
		if a.isHandingOver(ctx, ip) {
			return // the attribute belongs to a new hand-over
		}
		errAttribute = a.deleteAttribute(ctx, req.Meta.OnNode(), ip)
	}
	if err := errors.Join(errKept, errAttribute); err != nil {
		req.Log.Warn("could not remove the addresses, rules and node attribute of a finished hand-over", "error", err)
	}
}

// deleteAttribute deletes the private attribute handOverAttribute of a node.
func (a *agent) deleteAttribute(ctx context.Context, node string, ip netip.Addr) error {
	return a.cluster.SetPrivate(ctx, crm.Change{Node: node, Name: handOverAttribute(ip)})
}
