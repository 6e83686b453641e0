package clients

import (
	"net/netip"

	"holdfast/internal/system/sockdiag"
)

// Open returns the connections of ip on this node that the server has not closed. The kernel omits the others, of which
// a server with short connections has tens of thousands.
func Open(ip netip.Addr) ([]Connection, error) {
	const omitted = 1<<sockdiag.Listen | 1<<sockdiag.FinWait2 | 1<<sockdiag.TimeWait | 1<<sockdiag.Closed
	sockets, err := sockdiag.Find(sockdiag.Filter{States: sockdiag.AllStates &^ omitted, Local: &ip})
	var open []Connection
	for _, s := range sockets {
		open = append(open, Connection{Server: s.Local, Client: s.Peer})
	}
	return open, err
}
