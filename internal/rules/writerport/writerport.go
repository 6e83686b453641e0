// Package writerport describes the writer port: a port of each node's own address that leads to the server only while the
// node has the floating IP. It also decides when the clients of a holder must wait, with or without that port. It does no I/O.
// agents/ipaddr2/DESIGN.md argues why both are safe.
//
// A cluster without a floating IP in its network has the inner address instead. The agents move it like any floating IP, but
// it is on a bridge without ports, so no other machine sees it.
package writerport

import (
	"fmt"
	"net/netip"
)

const (
	// Default is the port of a cluster with the inner address.
	Default = 3316
	// Attribute is the meta attribute of the floating IP that has the port. Unlike a parameter, it changes without a restart.
	Attribute = "holdfast-writer-port"
	// Bridge is the interface of the inner address.
	Bridge = "holdfast0"
	// Table is the table of nftables, in the family inet.
	Table = "holdfast-writer"
)

var (
	// No router forwards a link-local address, and no machine chooses one of the last 256 (RFC 3927, section 2.1).
	inner4 = netip.MustParseAddr("169.254.255.106") //nolint:gochecknoglobals // a constant
	// A unique local address with a random prefix (RFC 4193).
	inner6 = netip.MustParseAddr("fd6b:2f9c:71e4::106") //nolint:gochecknoglobals // a constant
)

// Inner returns the inner address. It must have the IP version of the nodes, because nftables cannot translate between versions.
func Inner(isIPv6 bool) netip.Addr {
	if isIPv6 {
		return inner6
	}
	return inner4
}

// IsInner reports whether a floating IP is the inner address.
func IsInner(ip netip.Addr) bool { return ip == inner4 || ip == inner6 }

// Port is the writer port of a cluster. The zero value is a closed port.
type Port struct {
	Number int
	Target netip.Addr // the floating IP for writing
}

// IsOpen reports whether the cluster has a writer port.
func (p Port) IsOpen() bool { return p.Number != 0 }

// IsOnlyWay reports whether clients cannot connect to the floating IP itself.
func (p Port) IsOnlyWay() bool { return p.IsOpen() && IsInner(p.Target) }

// Rules returns the commands of nftables that replace the table in one transaction. For a closed port, they delete it.
//
// The rules are the same on all nodes, and a failover does not change them: the kernel tests for each packet whether the node has
// the floating IP.
func (p Port) Rules(serverPort int) string {
	if !p.IsOpen() {
		return Deletion(Table)
	}
	match, family := "meta nfproto ipv4", "ip"
	if p.Target.Is6() {
		match, family = "meta nfproto ipv6", "ip6"
	} else if !IsInner(p.Target) {
		// The kernel would drop the packet on its way from the loopback interface to the network, before a rule can refuse it.
		match = "ip daddr != 127.0.0.0/8"
	}
	server := netip.AddrPortFrom(p.Target, uint16(serverPort)) //nolint:gosec // a port has 16 bits
	translate := fmt.Sprintf("%s tcp dport %d fib daddr type local dnat %s to %s", match, p.Number, family, server)
	// The rule does not name the floating IP, so that it also resets the connections from before a change of that address.
	refuse := fmt.Sprintf("meta l4proto tcp ct status dnat ct direction original ct original proto-dst %d fib daddr type != local "+
		"reject with tcp reset", p.Number)
	// The hook output is for the clients on the node itself. nftables 1.0.6 has no name for its priority.
	return Deletion(Table) + fmt.Sprintf(`table inet %[1]s {
	chain translate { type nat hook prerouting priority -100; %[2]s; }
	chain translate_own { type nat hook output priority -100; %[2]s; }
	chain refuse { type filter hook prerouting priority 0; %[3]s; }
	chain refuse_own { type filter hook output priority 0; %[3]s; }
}
`, Table, translate, refuse)
}

// Deletion returns the commands that delete a table. The first one creates a missing table, so that the second cannot fail.
func Deletion(table string) string {
	return "table inet " + table + "\ndelete table inet " + table + "\n"
}
