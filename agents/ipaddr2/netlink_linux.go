package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"holdfast/agents/ipaddr2/plan"
)

// netlinkKernel reads and changes the network over netlink.
type netlinkKernel struct{}

var _ kernel = netlinkKernel{}

// addressFamily returns netlink's constant for IPv4 or IPv6.
func addressFamily(ip netip.Addr) int {
	if ip.Is4() {
		return netlink.FAMILY_V4
	}
	return netlink.FAMILY_V6
}

// linkIndex returns the index of the link with this name. The error is ENODEV if there is none.
func linkIndex(name string) (int, error) {
	request := nl.NewNetlinkRequest(unix.RTM_GETLINK, 0)
	request.AddData(nl.NewIfInfomsg(unix.AF_UNSPEC))
	request.AddData(nl.NewRtAttr(unix.IFLA_IFNAME, nl.ZeroTerminated(name)))
	messages, err := request.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWLINK)
	if err != nil {
		return 0, fmt.Errorf("find the interface %s: %w", name, err)
	}
	return int(nl.DeserializeIfInfomsg(messages[0]).Index), nil
}

// AddAddress adds an address to its link. If the link already has it, only its lifetimes change. The
// library's function is not used: it does not support metric and proto, and sets a broadcast
// address even if none is given.
func (netlinkKernel) AddAddress(a plan.Address, o addressOptions) error {
	err := sendAddressRequest(unix.RTM_NEWADDR, unix.NLM_F_CREATE|unix.NLM_F_REPLACE, a, addressAttributes(a, o))
	if err != nil {
		return fmt.Errorf("add %s to %s: %w", a.Prefix, a.Link, err)
	}
	return nil
}

// sendAddressRequest sends a request to add or delete an address. kind is RTM_NEWADDR or
// RTM_DELADDR.
func sendAddressRequest(kind, flags int, a plan.Address, attributes []*nl.RtAttr) error {
	index, err := linkIndex(a.Link)
	if err != nil {
		return err
	}
	message := nl.NewIfAddrmsg(addressFamily(a.Prefix.Addr()))
	message.Index = uint32(index)
	message.Prefixlen = uint8(a.Prefix.Bits())
	message.Scope = uint8(addressScope(a.Prefix.Addr()))
	request := nl.NewNetlinkRequest(kind, flags|unix.NLM_F_ACK)
	request.AddData(message)
	for _, attribute := range attributes {
		request.AddData(attribute)
	}
	_, err = request.Execute(unix.NETLINK_ROUTE, 0)
	return err
}

// addressAttributes returns the attributes of a new address (rtnetlink(7) and linux/if_addr.h).
func addressAttributes(a plan.Address, o addressOptions) []*nl.RtAttr {
	ip := a.Prefix.Addr().AsSlice()
	list := []*nl.RtAttr{nl.NewRtAttr(unix.IFA_LOCAL, ip), nl.NewRtAttr(unix.IFA_ADDRESS, ip)}
	if a.Broadcast.IsValid() {
		list = append(list, nl.NewRtAttr(unix.IFA_BROADCAST, a.Broadcast.AsSlice()))
	}
	if a.Label != "" {
		list = append(list, nl.NewRtAttr(unix.IFA_LABEL, nl.ZeroTerminated(a.Label)))
	}
	var flags uint32
	if o.noDAD {
		flags |= unix.IFA_F_NODAD
	}
	if o.noPrefixRoute {
		flags |= unix.IFA_F_NOPREFIXROUTE
	}
	if flags != 0 {
		list = append(list, nl.NewRtAttr(unix.IFA_FLAGS, nl.Uint32Attr(flags)))
	}
	if o.preferred != math.MaxUint32 {
		valid := cmp.Or(uint32(o.lifetime.Seconds()), math.MaxUint32)
		lifetimes := nl.IfaCacheInfo{Valid: valid, Prefered: o.preferred} //nolint:misspell // the kernel's spelling
		list = append(list, nl.NewRtAttr(unix.IFA_CACHEINFO, lifetimes.Serialize()))
	}
	if o.metric != 0 {
		list = append(list, nl.NewRtAttr(unix.IFA_RT_PRIORITY, nl.Uint32Attr(o.metric)))
	}
	if o.proto != 0 {
		const addressProto = 11 // IFA_PROTO
		list = append(list, nl.NewRtAttr(addressProto, []byte{o.proto}))
	}
	return list
}

// RemoveAddress removes an address from its link. It returns no error if the address or the link
// does not exist.
//
// It first sets promote_secondaries of the link. After a restart of the network, the link may have got the
// floating IP before the node's own address in the same subnet. Without this setting, the kernel would then
// remove both addresses.
func (netlinkKernel) RemoveAddress(a plan.Address) error {
	if a.Prefix.Addr().Is4() {
		// The address must also be removed if /proc/sys is read-only, because another node may get it.
		_ = os.WriteFile("/proc/sys/net/ipv4/conf/"+a.Link+"/promote_secondaries", []byte("1"), 0o644)
	}
	ip := nl.NewRtAttr(unix.IFA_LOCAL, a.Prefix.Addr().AsSlice())
	err := sendAddressRequest(unix.RTM_DELADDR, 0, a, []*nl.RtAttr{ip})
	if err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) && !errors.Is(err, unix.ENODEV) {
		return fmt.Errorf("remove %s from %s: %w", a.Prefix, a.Link, err)
	}
	return nil
}

// SetLinkUp sets the interface up, as ip link set NAME up does.
func (netlinkKernel) SetLinkUp(name string) error {
	index, err := linkIndex(name)
	if err != nil {
		return err
	}
	if err := netlink.LinkSetUp(&netlink.Device{Index: index}); err != nil {
		return fmt.Errorf("set the interface %s up: %w", name, err)
	}
	return nil
}

// addressScope returns the scope that ip(8) uses, because the kernel rejects two scopes in one
// subnet: host for a loopback address, global for all others.
func addressScope(ip netip.Addr) int {
	if ip.IsLoopback() {
		return unix.RT_SCOPE_HOST
	}
	return unix.RT_SCOPE_UNIVERSE
}

// Neighbours returns the hardware addresses of those IPv4 peers that are in the neighbour table of
// the link.
func (netlinkKernel) Neighbours(ctx context.Context, link string, peers []netip.Addr) ([]net.HardwareAddr, error) {
	if len(peers) == 0 {
		return nil, nil
	}
	index, err := linkIndex(link)
	if err != nil {
		return nil, err
	}
	known, err := netlink.NeighList(index, netlink.FAMILY_V4)
	if err != nil && (!errors.Is(err, netlink.ErrDumpInterrupted) || ctx.Err() != nil) {
		return nil, fmt.Errorf("list the neighbours on %s: %w", link, err)
	}
	var found []net.HardwareAddr
	for _, n := range known {
		ip, ok := netip.AddrFromSlice(n.IP)
		for _, peer := range peers {
			if ok && ip.Unmap() == peer && len(n.HardwareAddr) == 6 {
				found = append(found, n.HardwareAddr)
			}
		}
	}
	return found, nil
}
