package plan

import "slices"

import "net/netip"

// Link is a network interface.
type Link struct {
	Index        int
	Name         string
	AltNames     []string
	Up           bool // set up by the administrator
	Carrier      bool // the operational state is neither DOWN nor LOWERLAYERDOWN
	Loopback     bool
	NoARP        bool
	HardwareAddr []byte
}

// HasName reports whether name is the name or an alternative name of the link.
func (l Link) HasName(name string) bool {
	if l.Name == name {
		return true
	}
	return slices.Contains(l.AltNames, name)
}

// Address is an address on a link.
type Address struct {
	Prefix    netip.Prefix // the address with its prefix length
	Link      string
	Label     string
	Broadcast netip.Addr // invalid for none
	Tentative bool       // IPv6: duplicate address detection is running
	DADFailed bool       // IPv6: another machine has the address
	Temporary bool       // the kernel deletes the address after some time
}

// Route is a route without a gateway from the main table, or a route with host scope from the local
// table.
type Route struct {
	Destination netip.Prefix
	Link        string
	Source      netip.Addr // preferred source address; invalid for none
	Metric      uint32
	Host        bool // scope host, table local
	OnLink      bool // scope link
}

// Network is the network configuration of the node.
type Network struct {
	Links     []Link
	Addresses []Address
	Routes    []Route
}

// Link returns the link with this name or alternative name, or false if there is none.
func (n Network) Link(name string) (Link, bool) {
	for _, l := range n.Links {
		if l.HasName(name) {
			return l, true
		}
	}
	return Link{}, false
}

// AddressesOf returns all entries for ip, on any link and with any prefix.
func (n Network) AddressesOf(ip netip.Addr) []Address {
	var found []Address
	for _, a := range n.Addresses {
		if a.Prefix.Addr() == ip {
			found = append(found, a)
		}
	}
	return found
}
