// Package port keeps the bridge and the rules of the writer port in the kernel of this node, and guards the clients of the
// holder against old reads. See package writerport.
package port

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"holdfast/internal/rules/writerport"
)

// Wanted is what the kernel should have.
type Wanted struct {
	Port       writerport.Port
	ServerPort int
	Inner      netip.Addr // the zero value if the node needs no bridge
}

// Keeper changes the kernel. The zero value is valid.
type Keeper struct {
	table     table
	isRemoved bool // the kernel has nothing of the writer port
}

// Apply repairs what differs. It runs no program unless the rules have changed or are missing.
func (k *Keeper) Apply(ctx context.Context, w Wanted) error {
	isUnused := !w.Port.IsOpen() && !w.Inner.IsValid()
	if isUnused && k.isRemoved {
		return nil
	}
	hasBridge, err := applyBridge(w.Inner)
	err = errors.Join(err, k.table.apply(ctx, writerport.Table, w.Port.Rules(w.ServerPort)))
	k.isRemoved = isUnused && !hasBridge && err == nil
	return err
}

// applyBridge reports whether the bridge exists afterwards.
func applyBridge(inner netip.Addr) (exists bool, err error) {
	bridge, err := netlink.LinkByName(writerport.Bridge)
	_, isMissing := errors.AsType[netlink.LinkNotFoundError](err)
	switch {
	case isMissing && !inner.IsValid():
		return false, nil
	case isMissing:
		bridge = &netlink.Bridge{LinkAttrs: netlink.NewLinkAttrs()}
		bridge.Attrs().Name = writerport.Bridge
		err = netlink.LinkAdd(bridge)
	case err == nil && !inner.IsValid():
		return removeBridge(bridge)
	}
	if err == nil {
		err = prepareBridge(bridge, inner)
	}
	if err != nil {
		return true, fmt.Errorf("set up the bridge %s for the writer port: %w", writerport.Bridge, err)
	}
	return true, nil
}

func prepareBridge(bridge netlink.Link, inner netip.Addr) error {
	// Without ARP, the agent sends no announcements.
	if flags := bridge.Attrs().RawFlags; flags&unix.IFF_UP == 0 || flags&unix.IFF_NOARP == 0 {
		if err := errors.Join(netlink.LinkSetARPOff(bridge), netlink.LinkSetUp(bridge)); err != nil {
			return err
		}
	}
	if err := netlink.RouteAdd(routeTo(inner, bridge)); !errors.Is(err, unix.EEXIST) {
		return err
	}
	return nil
}

// routeTo returns the route that a client on a node without the inner address needs: the kernel routes its packet before a
// rule can refuse it. Only the loopback interface accepts the source 127.0.0.1, but it accepts no route of IPv6.
func routeTo(inner netip.Addr, bridge netlink.Link) *netlink.Route {
	const loopback = 1
	route := &netlink.Route{LinkIndex: bridge.Attrs().Index, Dst: netlink.NewIPNet(net.IP(inner.AsSlice()))}
	if inner.Is4() {
		route.LinkIndex, route.Scope = loopback, netlink.SCOPE_LINK
	}
	return route
}

// removeBridge leaves a bridge that has the inner address, because only the agent may end the sessions of that address.
func removeBridge(bridge netlink.Link) (exists bool, err error) {
	addresses, err := netlink.AddrList(bridge, netlink.FAMILY_ALL) //nolint:forbidigo // an interrupted dump is an error, and the keeper repeats it
	isInUse := slices.ContainsFunc(addresses, func(a netlink.Addr) bool {
		ip, _ := netip.AddrFromSlice(a.IP)
		return writerport.IsInner(ip.Unmap())
	})
	if err == nil && !isInUse {
		_ = netlink.RouteDel(routeTo(writerport.Inner(false), bridge)) // a cluster with IPv6 has none
		err = netlink.LinkDel(bridge)
	}
	if err != nil {
		return true, fmt.Errorf("remove the bridge %s: %w", writerport.Bridge, err)
	}
	return isInUse, nil
}
