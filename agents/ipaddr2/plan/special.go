package plan

import "net/netip"

// AddOffset returns ip + n, as unique_clone_address of the heartbeat agent does. It changes only
// the last byte of an IPv4 address, up to 254, or the last two bytes of an IPv6 address. If the
// result is too large or n is negative, it returns false.
func AddOffset(ip netip.Addr, n int) (netip.Addr, bool) {
	if n < 0 {
		return netip.Addr{}, false
	}
	raw := ip.AsSlice()
	last := len(raw) - 1
	if ip.Is4() {
		if n > 254-int(raw[last]) {
			return netip.Addr{}, false
		}
		raw[last] += byte(n)
		return netip.AddrFrom4([4]byte(raw)), true
	}
	sum := int(raw[last-1])<<8 | int(raw[last])
	if n > 0xffff-sum {
		return netip.Addr{}, false
	}
	sum += n
	raw[last-1], raw[last] = byte(sum>>8), byte(sum)
	return netip.AddrFrom16([16]byte(raw)), true
}

// LoopbackCopies returns the entries for ip on loopback links with the longest prefix (/32 or
// /128). The real server of a Linux Virtual Server has one, and must not have it while the node has
// the floating IP.
func LoopbackCopies(ip netip.Addr, n Network) []Address {
	var found []Address
	for _, a := range n.AddressesOf(ip) {
		if l, ok := n.Link(a.Link); ok && l.Loopback && a.Prefix.IsSingleIP() {
			found = append(found, a)
		}
	}
	return found
}
