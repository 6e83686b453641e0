package plan

import "net/netip"

// IsHandingOver reports whether the floating IP ip has moved away from this node, but the node still serves its
// open connections. For these, a loopback link has the address with a limited lifetime. An entry of an
// administrator has no limit.
func IsHandingOver(ip netip.Addr, n Network) bool {
	isKept := false
	for _, a := range n.AddressesOf(ip) {
		if l, ok := n.Link(a.Link); !ok || !l.Loopback {
			return false
		}
		isKept = isKept || a.Temporary
	}
	return isKept
}

// IsLocalClient reports whether a client of the floating IP ip runs on this node, also in a container or a
// virtual machine with a network of its own. A client in another physical network of this node is not local,
// because its packets may arrive through a router.
func IsLocalClient(client, ip netip.Addr, n Network) bool {
	link, ok := n.Link(n.linkTo(client))
	return len(n.AddressesOf(client)) > 0 || ok && link.Virtual && link.Name != n.linkTo(ip)
}

// linkTo returns the link with the smallest network that contains ip, or "" if there is none. It ignores entries
// for ip itself.
func (n Network) linkTo(ip netip.Addr) string {
	var nearest Address
	for _, a := range n.Addresses {
		if a.Prefix.Addr() != ip && a.Prefix.Contains(ip) && a.Prefix.Bits() > nearest.Prefix.Bits() {
			nearest = a
		}
	}
	return nearest.Link
}

// OwnAddress returns the address from which this node sends to the network of the floating IP: the
// preferred source of the existing route. It returns false if the route has no preferred source,
// or if that is the floating IP itself.
func OwnAddress(place Place, n Network) (netip.Addr, bool) {
	ip := place.Prefix.Addr()
	route, _ := bestRoute(Wanted{IP: ip}, place.Link.Name, n.Routes)
	return route.Source, route.Source.IsValid() && route.Source != ip
}
