package transfer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"holdfast/agents/internal/tcpsocket"
	"holdfast/internal/base/account"
	"holdfast/internal/system/ports"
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
			to, info := destination(s.InetDiagMsg), s.TCPInfo
			isIST := int(to.Port()) == peer.Port+1 // Galera's default
			if (isIST || to.Port() == ports.SST) && hasAddress(ctx, peer.Address, to.Addr()) {
				found = append(found, Connection{
					Host: peer.Address, Peer: to, IsIST: isIST, IsConnecting: s.InetDiagMsg.State == netlink.TCP_SYN_SENT,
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
	for _, s := range sockets {
		if destination(s.InetDiagMsg) != peer {
			continue
		}
		if ended := tcpsocket.Destroy(nil, s.InetDiagMsg); ended != nil && !errors.Is(ended, unix.ENOENT) {
			err = errors.Join(err, fmt.Errorf("end the connection to %v: %w", peer, ended))
		}
	}
	return err
}

// sockets returns the open and the connecting TCP sockets of the server's user.
func (n Network) sockets() ([]*netlink.InetDiagTCPInfoResp, error) {
	uid, err := account.UserID(n.User)
	if err != nil {
		return nil, err
	}
	var all []*netlink.InetDiagTCPInfoResp
	for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
		sockets, err := netlink.SocketDiagTCPInfo(family)
		if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
			return nil, fmt.Errorf("list the TCP connections: %w", err)
		}
		all = append(all, sockets...)
	}
	return slices.DeleteFunc(all, func(s *netlink.InetDiagTCPInfoResp) bool {
		state := s.InetDiagMsg.State
		return int(s.InetDiagMsg.UID) != uid || s.TCPInfo == nil || state != netlink.TCP_SYN_SENT && state != netlink.TCP_ESTABLISHED
	}), nil
}

func destination(s *netlink.Socket) netip.AddrPort {
	ip, _ := netip.AddrFromSlice(s.ID.Destination)
	return netip.AddrPortFrom(ip.Unmap(), s.ID.DestinationPort)
}

// hasAddress reports whether a name or an IP address stands for ip.
func hasAddress(ctx context.Context, host string, ip netip.Addr) bool {
	addresses, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // a connection to an unknown machine is left alone
	return slices.ContainsFunc(addresses, func(a netip.Addr) bool { return a.Unmap().WithZone("") == ip })
}
