// Package sockdiag reads the state of Galera's TCP connections from the kernel. That needs no answer of the server.
package sockdiag

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The kernel's interface for the state of sockets: sock_diag(7), linux/sock_diag.h and linux/inet_diag.h.
const (
	destroyedTCPGroups = 1<<0 | 1<<2 // SKNLGRP_INET_TCP_DESTROY and SKNLGRP_INET6_TCP_DESTROY
	infoAttribute      = 2           // INET_DIAG_INFO, a struct tcp_info
	establishedState   = 1           // TCP_ESTABLISHED

	messageSize, requestSize                = 72, 56 // of struct inet_diag_msg and struct inet_diag_req_v2
	messagePortsOffset, peerOffset          = 4, 24  // in a message; the local port is before the peer's
	requestStatesOffset, requestPortsOffset = 4, 8
	cookieOffset                            = 44 // in a message
)

// ErrUnsupported means that the kernel has refused a list.
var ErrUnsupported = errors.New("the kernel does not list TCP connections; load the module tcp_diag")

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
	Acknowledged                 uint64        // bytes
	IsDelivered                  bool          // the peer has acknowledged all that was written
}

// parseConnection reads a struct inet_diag_msg and its attributes.
func parseConnection(data []byte) (Connection, bool) {
	if len(data) < messageSize {
		return Connection{}, false
	}
	c := Connection{Cookie: binary.NativeEndian.Uint64(data[cookieOffset:]), Peer: netip.AddrFrom16([16]byte(data[peerOffset:])).Unmap()}
	if data[0] == unix.AF_INET {
		c.Peer = netip.AddrFrom4([4]byte(data[peerOffset:]))
	}
	for rest := data[messageSize:]; len(rest) >= unix.SizeofRtAttr; {
		size, kind := int(binary.NativeEndian.Uint16(rest)), binary.NativeEndian.Uint16(rest[2:])
		if size < unix.SizeofRtAttr || size > len(rest) {
			break
		}
		if kind == infoAttribute {
			return c.withInfo(rest[unix.SizeofRtAttr:size]), true
		}
		rest = rest[min((size+3)&^3, len(rest)):]
	}
	return Connection{}, false
}

// withInfo adds the values of a struct tcp_info, whose size depends on the kernel.
func (c Connection) withInfo(data []byte) Connection {
	var info unix.TCPInfo
	copy(unsafe.Slice((*byte)(unsafe.Pointer(&info)), unix.SizeofTCPInfo), data) //nolint:gosec // the layout is the kernel's
	c.Silence, c.Segments = time.Duration(info.Last_data_recv)*time.Millisecond, info.Data_segs_in
	c.SinceSent = time.Duration(info.Last_data_sent) * time.Millisecond
	c.SinceAcknowledged = time.Duration(info.Last_ack_recv) * time.Millisecond
	c.Acknowledged, c.IsDelivered = info.Bytes_acked, info.Unacked == 0 && info.Notsent_bytes == 0
	return c
}

// Socket is a netlink socket of sock_diag. It does not block, so that Go's network poller waits for it.
type Socket struct {
	*os.File
	buffer []byte
}

func openDiagSocket() (Socket, int, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return Socket{}, 0, fmt.Errorf("open a socket for sock_diag: %w", err)
	}
	return Socket{os.NewFile(uintptr(fd), "sock_diag"), make([]byte, 8192)}, fd, nil
}

// Receive waits for the next packet, and returns its connections of members. isLast is true at the end of a list.
func (s Socket) Receive() (connections []Connection, isLast bool, err error) {
	size, err := s.Read(s.buffer)
	if err != nil {
		return nil, false, err
	}
	messages, err := syscall.ParseNetlinkMessage(s.buffer[:size])
	for _, m := range messages {
		isLast = m.Header.Type == unix.NLMSG_DONE
		hasErrorNumber := isLast && len(m.Data) >= 4 && binary.NativeEndian.Uint32(m.Data) != 0
		if m.Header.Type == unix.NLMSG_ERROR || hasErrorNumber {
			return nil, false, ErrUnsupported
		}
		if c, ok := parseConnection(m.Data); ok && c.Segments >= memberSegments {
			connections = append(connections, c)
		}
	}
	return connections, isLast, err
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
				unix.SockFilter{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_ABS, K: unix.NLMSG_HDRLEN + messagePortsOffset + offset},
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
	var all []Connection
	for _, request := range listRequests(ports) {
		if _, err := s.Write(request); err != nil {
			return nil, err
		}
		for isLast := false; !isLast; {
			var connections []Connection
			if connections, isLast, err = s.Receive(); err != nil {
				return nil, err
			}
			all = append(all, connections...)
		}
	}
	return all, nil
}

// listRequests returns a request for each address family, direction and port. The kernel then skips the
// connections of clients, which can be thousands.
func listRequests(ports []uint16) (requests [][]byte) {
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		for _, port := range ports {
			for _, offset := range []int{0, 2} {
				request := make([]byte, unix.NLMSG_HDRLEN+requestSize)
				binary.NativeEndian.PutUint32(request, uint32(len(request)))
				binary.NativeEndian.PutUint16(request[4:], unix.SOCK_DIAG_BY_FAMILY)
				binary.NativeEndian.PutUint16(request[6:], unix.NLM_F_REQUEST|unix.NLM_F_DUMP)
				body := request[unix.NLMSG_HDRLEN:]
				body[0], body[1], body[2] = family, unix.IPPROTO_TCP, 1<<(infoAttribute-1)
				binary.NativeEndian.PutUint32(body[requestStatesOffset:], 1<<establishedState)
				binary.BigEndian.PutUint16(body[requestPortsOffset+offset:], port)
				requests = append(requests, request)
			}
		}
	}
	return requests
}
