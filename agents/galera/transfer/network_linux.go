package transfer

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"holdfast/internal/base/account"
	"holdfast/internal/system/ports"
	"holdfast/internal/system/sockdiag"
)

// Network is the network of this node.
type Network struct {
	User string // of the server
}

// TestOwn is [ports.TestOwn].
func (Network) TestOwn(ctx context.Context, node string, targets []ports.Target) []ports.Outcome {
	return ports.TestOwn(ctx, node, targets)
}

// Connect is [ports.Connect].
func (Network) Connect(node string, targets []ports.Target) []ports.Outcome {
	return ports.Connect(node, targets)
}

// Transfers returns the connections of the server's user to the ports for state transfers. peers have the port for replication.
func (n Network) Transfers(ctx context.Context, peers []ports.Target) ([]Connection, error) {
	sockets, err := n.sockets()
	var found []Connection
	for _, peer := range peers {
		for _, s := range sockets {
			to, info := s.Peer, s.Info
			isIST := int(to.Port()) == peer.Port+1 // Galera's default
			if (isIST || to.Port() == ports.SST) && hasAddress(ctx, peer.Address, to.Addr()) {
				found = append(found, Connection{
					Host: peer.Address, Peer: to, IsIST: isIST, IsConnecting: s.State == sockdiag.SynSent,
					HasReceived: info.Bytes_received > 0, Silence: time.Duration(info.Last_data_recv) * time.Millisecond,
					Timeouts: int(max(info.Retransmits, info.Probes)), Probes: int(info.Backoff),
				})
			}
		}
	}
	return found, err
}

// End ends the connections of the server's user to an address and port.
func (n Network) End(peer netip.AddrPort) error {
	sockets, err := n.sockets()
	if err != nil {
		return err
	}
	_, err = sockdiag.End(slices.DeleteFunc(sockets, func(s sockdiag.Entry) bool { return s.Peer != peer }))
	return err
}

// sockets returns the open and the connecting TCP sockets of the server's user.
func (n Network) sockets() ([]sockdiag.Entry, error) {
	uid, err := account.UserID(n.User)
	if err != nil {
		return nil, err
	}
	all, err := sockdiag.Find(sockdiag.Filter{States: 1<<sockdiag.SynSent | 1<<sockdiag.Established, HasInfo: true})
	return slices.DeleteFunc(all, func(s sockdiag.Entry) bool { return int(s.UID) != uid || s.Info == nil }), err
}

// hasAddress reports whether a name or an IP address stands for ip.
func hasAddress(ctx context.Context, host string, ip netip.Addr) bool {
	addresses, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // a connection to an unknown machine is left alone
	return slices.ContainsFunc(addresses, func(a netip.Addr) bool { return a.Unmap().WithZone("") == ip })
}
