// Package sockdiag reads the state of TCP sockets from the kernel, and ends connections. That needs no answer of their process.
package sockdiag

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// memberSegments is the number of received packets with data from which a connection counts as that of a member.
// A failed attempt to connect, a duplicate connection that Galera closes after its handshake, and the connection
// of an agent that tests the port have fewer. So two agents cannot keep each other busy.
const memberSegments = 10

// Connection is a TCP connection from or to a port of Galera.
type Connection struct {
	Cookie   uint64 // the kernel's number for the socket
	Peer     netip.Addr
	Silence  time.Duration // since the last data from the peer
	Segments uint32        // received packets with data

	SinceSent, SinceAcknowledged time.Duration // since the last data to the peer, and since its last packet of any kind
	Written, Acknowledged        uint64        // bytes
}

// members are the connections of members among some sockets.
type members []Connection

func (m *members) add(e Entry) {
	if e.Info == nil || e.Info.Data_segs_in < memberSegments {
		return
	}
	c := Connection{Cookie: binary.NativeEndian.Uint64(e.id[cookieOffset:]), Peer: e.Peer.Addr()}
	c.Silence, c.Segments = time.Duration(e.Info.Last_data_recv)*time.Millisecond, e.Info.Data_segs_in
	c.SinceSent = time.Duration(e.Info.Last_data_sent) * time.Millisecond
	c.SinceAcknowledged = time.Duration(e.Info.Last_ack_recv) * time.Millisecond
	c.Written, c.Acknowledged = e.Info.Bytes_acked+uint64(e.Queued), e.Info.Bytes_acked
	*m = append(*m, c)
}

// Receive waits for the next packet, and returns its connections of members. isLast is true at the end of a list.
func (s Socket) Receive() (connections []Connection, isLast bool, err error) {
	var found members
	isLast, err = s.receive(found.add)
	return found, isLast, err
}

// Subscribe returns a socket that receives each closed TCP connection from or to one of the ports. The kernel
// drops all others, so that the connections of clients do not wake the agent.
func Subscribe(ports []uint16) (Socket, error) {
	s, fd, err := openDiagSocket()
	if err != nil {
		return s, err
	}
	var filter []unix.SockFilter
	for _, port := range ports {
		for _, offset := range []uint32{0, 2} {
			filter = append(filter,
				unix.SockFilter{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_ABS, K: unix.NLMSG_HDRLEN + idOffset + offset},
				unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: uint32(port), Jf: 1},
				unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: ^uint32(0)})
		}
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K})
	err = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
	if err == nil {
		err = unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: destroyedTCPGroups})
	}
	if err != nil {
		return s, errors.Join(fmt.Errorf("subscribe to closed connections: %w", err), s.Close())
	}
	return s, nil
}

// List returns the open connections of members from or to one of the ports.
func List(ctx context.Context, ports []uint16) ([]Connection, error) {
	s, _, err := openDiagSocket()
	if err != nil {
		return nil, err
	}
	defer s.Close()
	deadline, _ := ctx.Deadline()
	if err := s.SetDeadline(deadline); err != nil {
		return nil, err
	}
	var all members
	for _, r := range listRequests(ports) {
		if err := s.list(r, all.add); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// listRequests returns a request for each address family, direction and port. The kernel then skips the
// connections of clients, which can be thousands.
func listRequests(ports []uint16) (requests []request) {
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		for _, port := range ports {
			for _, offset := range []int{0, 2} {
				r := listRequest(family, 1<<Established, true)
				binary.BigEndian.PutUint16(r.id[offset:], port)
				requests = append(requests, r)
			}
		}
	}
	return requests
}
