package links

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"holdfast/internal/base/program"
	"holdfast/internal/rules/link"
)

// sizePackets lets Corosync and Galera send small packets while large ones get lost.
func (t *Tester) sizePackets(ctx context.Context, peers []*testedPeer) {
	for _, p := range peers {
		// The route would hide the limit of a tunnel, which may be the whole explanation.
		switch isNeeded := t.state.NeedsSmallPackets(p.Link) && p.tcpLimit.Load() != 0; {
		case isNeeded && !p.isShrunk:
			p.isShrunk = true
			log.Printf("no server is primary; sending %s packets of at most %d bytes, so that Galera can connect", p.Name(), link.SmallMTU)
			if err := shrinkPackets(p.address); err != nil {
				t.problem.Printf("the packets stay large: %v", err)
			}
		case !isNeeded && p.isShrunk:
			t.restore([]*testedPeer{p})
		}
	}
	t.sizeCorosyncPackets(ctx, slices.ContainsFunc(peers, func(p *testedPeer) bool { return p.Link.Quality == link.LosesLarge }))
}

func (t *Tester) restore(peers []*testedPeer) {
	for _, p := range peers {
		p.isShrunk = false
		if err := restorePackets(p.address); err != nil {
			t.problem.Printf("the packets may stay small: %v", err)
		}
	}
}

const (
	// corosyncMTUKey is Corosync's own MTU. It ignores that of a route, and needs minutes to find a lower one by itself.
	corosyncMTUKey = "totem.knet_mtu"
	// corosyncMTU is odd, so that it differs from a value of the operator, which stays.
	corosyncMTU = link.SmallMTU - 1
	cmapTimeout = time.Second
)

// sizeCorosyncPackets sets or deletes corosyncMTU. It sets it again from time to time, because Corosync may have restarted.
func (t *Tester) sizeCorosyncPackets(ctx context.Context, isSmall bool) {
	isNew := isSmall && !t.isCorosyncShrunk
	if !isSmall && !t.isCorosyncShrunk || !isNew && time.Since(t.corosyncSized) < resolveInterval {
		return
	}
	t.corosyncSized = time.Now()
	ctx, cancel := context.WithTimeout(ctx, cmapTimeout)
	defer cancel()
	keys, err := program.Tool("corosync-cmapctl", "totem.").Run(ctx) // it fails for a prefix without keys
	_, rest, isSet := strings.Cut(keys, corosyncMTUKey+" (u32) = ")
	value, _, _ := strings.Cut(rest, "\n")
	switch own := strconv.Itoa(corosyncMTU); {
	case err != nil:
	case isSmall && !isSet:
		_, err = program.Tool("corosync-cmapctl", "-s", corosyncMTUKey, "u32", own).Run(ctx)
	case !isSmall && value == own:
		_, err = program.Tool("corosync-cmapctl", "-d", corosyncMTUKey).Run(ctx)
	}
	if t.isCorosyncShrunk = isSmall || err != nil; isSmall && err != nil { // otherwise Corosync has not started yet
		t.problem.Printf("could not change the size of Corosync's packets: %v", err)
	}
}

// routeProtocol marks the routes of this service, so that it deletes no other one. No routing daemon has this number.
const routeProtocol = 104

func ownRoute(peer netip.Addr) *netlink.Route {
	mask := net.CIDRMask(peer.BitLen(), peer.BitLen())
	return &netlink.Route{Dst: &net.IPNet{IP: peer.AsSlice(), Mask: mask}, Protocol: routeProtocol}
}

// shrinkPackets adds a copy of the route to a peer with a low MTU. A new TCP connection then has small packets in both
// directions.
func shrinkPackets(peer netip.Addr) error {
	found, err := netlink.RouteGet(peer.AsSlice())
	if err != nil {
		return fmt.Errorf("find the route to %v: %w", peer, err)
	}
	for _, present := range found {
		r := ownRoute(peer)
		r.LinkIndex, r.Gw, r.Src, r.MTU = present.LinkIndex, present.Gw, present.Src, link.SmallMTU
		if err := netlink.RouteAdd(r); err != nil {
			return fmt.Errorf("add a route to %v: %w", peer, err)
		}
	}
	return nil
}

// restorePackets deletes the route of shrinkPackets, if there is one.
func restorePackets(peer netip.Addr) error {
	if err := netlink.RouteDel(ownRoute(peer)); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("delete the route to %v: %w", peer, err)
	}
	return nil
}
