package clients

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Open returns the connections of ip on this node that the server has not closed. The kernel omits the others, of which
// a server with short connections has tens of thousands. A server that listens on [::] has its IPv4 connections in
// sockets of IPv6.
func Open(ip netip.Addr) ([]Connection, error) {
	var open []Connection
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		if family == unix.AF_INET && ip.Is6() {
			continue
		}
		request := nl.NewNetlinkRequest(nl.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP)
		request.AddRawData(dumpRequest(family))
		err := request.ExecuteIter(unix.NETLINK_INET_DIAG, nl.SOCK_DIAG_BY_FAMILY, func(message []byte) bool {
			if c := parseSocket(message); c.Server.Addr() == ip {
				open = append(open, c)
			}
			return true
		})
		if err != nil && !errors.Is(err, nl.ErrDumpInterrupted) {
			return nil, fmt.Errorf("list the connections of %s: %w", ip, err)
		}
	}
	return open, nil
}

// dumpRequest returns the kernel's struct inet_diag_req_v2 (linux/inet_diag.h).
func dumpRequest(family byte) []byte {
	const size, omitted = 56, 1<<unix.BPF_TCP_LISTEN | 1<<unix.BPF_TCP_FIN_WAIT2 | 1<<unix.BPF_TCP_TIME_WAIT | 1<<unix.BPF_TCP_CLOSE
	const all = 1<<(unix.BPF_TCP_NEW_SYN_RECV+1) - 1
	request := make([]byte, size)
	request[0], request[1] = family, unix.IPPROTO_TCP
	binary.NativeEndian.PutUint32(request[4:], all&^omitted)
	return request
}

// parseSocket returns the connection of the kernel's struct inet_diag_msg.
func parseSocket(message []byte) Connection {
	end := func(port, address int) netip.AddrPort {
		ip := netip.AddrFrom16([16]byte(message[address:])).Unmap()
		if message[0] == unix.AF_INET {
			ip = netip.AddrFrom4([4]byte(message[address:]))
		}
		return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(message[port:]))
	}
	return Connection{Server: end(4, 8), Client: end(6, 24)}
}
