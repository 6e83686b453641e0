package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"holdfast/agents/ipaddr2/plan"
)

// Network returns all links, and the addresses and routes of the family of ip.
func (k netlinkKernel) Network(ctx context.Context, ip netip.Addr) (plan.Network, error) {
	n, err := k.Addresses(ctx, ip)
	if err != nil {
		return n, err
	}
	routes, err := dump(ctx, "routes", func() ([][]byte, error) {
		// This includes the table local, which has the routes of loopback addresses.
		request := nl.NewNetlinkRequest(unix.RTM_GETROUTE, unix.NLM_F_DUMP)
		request.AddData(nl.NewIfInfomsg(addressFamily(ip)))
		return request.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWROUTE)
	})
	names := linkNames(n.Links)
	for _, message := range routes {
		if route, ok := parseRoute(message, names); ok {
			n.Routes = append(n.Routes, route)
		}
	}
	return n, err
}

// Addresses returns all links, and the addresses of the family of ip. It is faster than Network,
// which also reads the routes.
func (netlinkKernel) Addresses(ctx context.Context, ip netip.Addr) (plan.Network, error) {
	links, err := dump(ctx, "links", listLinks)
	if err != nil {
		return plan.Network{}, err
	}
	addresses, err := dump(ctx, "addresses", func() ([]netlink.Addr, error) {
		return netlink.AddrList(nil, addressFamily(ip))
	})
	n := plan.Network{Links: links}
	names := linkNames(links)
	for _, a := range addresses {
		n.Addresses = append(n.Addresses, convertAddress(a, names))
	}
	return n, err
}

// dumpAttempts is how often dump reads a table that changes meanwhile.
const dumpAttempts = 10

// dump reads a table of the kernel with the function list. If the table changes meanwhile, the
// result may be inconsistent, so it is read again. table is its name for errors.
func dump[T any](ctx context.Context, table string, list func() ([]T, error)) ([]T, error) {
	for range dumpAttempts {
		all, err := list()
		if err == nil {
			return all, nil
		}
		if !errors.Is(err, netlink.ErrDumpInterrupted) || ctx.Err() != nil {
			return nil, fmt.Errorf("list %s: %w", table, err)
		}
	}
	return nil, fmt.Errorf("list %s: the list changed while the agent read it; the next operation reads the list again", table)
}

// listLinks returns all links. netlink.LinkList would also request the virtual functions of the
// network cards. If there are many, the reply is too long for the library.
func listLinks() ([]plan.Link, error) {
	request := nl.NewNetlinkRequest(unix.RTM_GETLINK, unix.NLM_F_DUMP)
	request.AddData(nl.NewIfInfomsg(unix.AF_UNSPEC))
	messages, err := request.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWLINK)
	var links []plan.Link
	for _, m := range messages {
		if link, err := netlink.LinkDeserialize(nil, m); err == nil { // the library may not know a new kind
			links = append(links, convertLink(link.Attrs()))
		}
	}
	return links, err
}

// linkNames returns the names of links by index.
func linkNames(links []plan.Link) map[int]string {
	names := make(map[int]string, len(links))
	for _, l := range links {
		names[l.Index] = l.Name
	}
	return names
}

func convertLink(l *netlink.LinkAttrs) plan.Link {
	return plan.Link{
		Index:        l.Index,
		Name:         l.Name,
		AltNames:     l.AltNames,
		Up:           l.RawFlags&unix.IFF_UP != 0,
		Carrier:      l.OperState != netlink.OperDown && l.OperState != netlink.OperLowerLayerDown,
		Loopback:     l.RawFlags&unix.IFF_LOOPBACK != 0,
		NoARP:        l.RawFlags&unix.IFF_NOARP != 0,
		HardwareAddr: l.HardwareAddr,
	}
}

// convertAddress converts an address. links has the names of the links by index.
func convertAddress(a netlink.Addr, links map[int]string) plan.Address {
	mask := a.Mask
	if a.Peer != nil { // on a point-to-point link, the prefix length is that of the peer
		mask = a.Peer.Mask
	}
	return plan.Address{
		Prefix:    convertPrefix(a.IP, mask),
		Link:      links[a.LinkIndex],
		Label:     a.Label,
		Broadcast: convertIP(a.Broadcast),
		Tentative: a.Flags&unix.IFA_F_TENTATIVE != 0,
		DADFailed: a.Flags&unix.IFA_F_DADFAILED != 0,
		Temporary: a.Flags&unix.IFA_F_PERMANENT == 0,
	}
}

// parseRoute parses a struct rtmsg with its attributes (rtnetlink(7)). It returns false for a route with
// a gateway or from another table than plan.Route describes. links has the names of the links by index.
//
// netlink.RouteList would decode all attributes, and fail if it cannot decode one of any route.
func parseRoute(message []byte, links map[int]string) (plan.Route, bool) {
	header := nl.DeserializeRtMsg(message)
	attributes, err := nl.ParseRouteAttrAsMap(message[header.Len():])
	_, hasGateway := attributes[unix.RTA_GATEWAY]
	_, hasOtherGateway := attributes[unix.RTA_VIA]
	isHost := header.Table == unix.RT_TABLE_LOCAL && header.Scope == unix.RT_SCOPE_HOST
	isCloned := header.Flags&unix.RTM_F_CLONED != 0
	if err != nil || isCloned || hasGateway || hasOtherGateway || !isHost && header.Table != unix.RT_TABLE_MAIN {
		return plan.Route{}, false
	}
	destination := convertIP(attributes[unix.RTA_DST].Value)
	if !destination.IsValid() { // the default route has no attribute
		destination = netip.IPv4Unspecified()
		if header.Family == unix.AF_INET6 {
			destination = netip.IPv6Unspecified()
		}
	}
	r := plan.Route{
		Destination: netip.PrefixFrom(destination, int(header.Dst_len)),
		Source:      convertIP(attributes[unix.RTA_PREFSRC].Value),
		Host:        isHost,
		OnLink:      header.Scope == unix.RT_SCOPE_LINK,
	}
	if metric := attributes[unix.RTA_PRIORITY].Value; len(metric) == 4 {
		r.Metric = binary.NativeEndian.Uint32(metric)
	}
	if index := attributes[unix.RTA_OIF].Value; len(index) == 4 {
		r.Link = links[int(binary.NativeEndian.Uint32(index))]
	}
	return r, true
}

func convertPrefix(ip net.IP, mask net.IPMask) netip.Prefix {
	bits, _ := mask.Size()
	return netip.PrefixFrom(convertIP(ip), bits)
}

// convertIP returns an invalid address for nil, and an IPv4 address for one in the form of IPv6.
func convertIP(ip net.IP) netip.Addr {
	address, _ := netip.AddrFromSlice(ip)
	return address.Unmap()
}
