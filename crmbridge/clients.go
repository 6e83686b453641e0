package main

import (
	"net"
	"net/netip"
	"slices"

	"holdfast/internal/rules/verdict"
)

// selectiveListener closes the connections of unwanted clients before anything is read from them. IPAddressAllow= of
// systemd would not do: it has no effect in a container without BPF.
type selectiveListener struct {
	net.Listener
	isWanted func(client netip.Addr) bool
}

// Accept implements [net.Listener].
func (l selectiveListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if client, isTCP := conn.RemoteAddr().(*net.TCPAddr); isTCP && l.isWanted(client.AddrPort().Addr().Unmap()) {
			return conn, nil
		}
		conn.Close()
	}
}

// isPrivate reports whether the internet does not route an address. VPNs and Kubernetes use the range of RFC 6598.
func isPrivate(a netip.Addr) bool {
	return a.IsPrivate() || a.IsLoopback() || a.IsLinkLocalUnicast() || netip.MustParsePrefix("100.64.0.0/10").Contains(a)
}

// sharesNetwork reports whether one of the networks has both a client and a floating IP. The cluster already trusts that
// network, in which any machine can take the floating IP. Another public network of a node may be full of strangers.
func sharesNetwork(client netip.Addr, floatingIPs []verdict.FloatingIP, networks []netip.Prefix) bool {
	for _, ip := range floatingIPs {
		address, _ := netip.ParseAddr(ip.Address) // no network contains the zero value
		if slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(address) && n.Contains(client) }) {
			return true
		}
	}
	return false
}

// localNetworks returns the networks in which this node has an address; none if they cannot be read.
func localNetworks() []netip.Prefix {
	addresses, _ := net.InterfaceAddrs()
	var networks []netip.Prefix
	for _, a := range addresses {
		if network, err := netip.ParsePrefix(a.String()); err == nil {
			networks = append(networks, network)
		}
	}
	return networks
}
