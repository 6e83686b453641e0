// Package tcpsocket ends the TCP connections of other processes.
package tcpsocket

import (
	"encoding/binary"
	"net"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Destroy ends the TCP connection of a socket. Its process gets an error. shared has the netlink socket
// for the request, or is nil.
func Destroy(shared map[int]*nl.SocketHandle, s *netlink.Socket) error {
	request := nl.NewNetlinkRequest(nl.SOCK_DESTROY, unix.NLM_F_ACK)
	request.Sockets = shared
	request.AddData(socketMessage{s})
	_, err := request.Execute(unix.NETLINK_INET_DIAG, 0)
	return err
}

// socketMessage is the kernel's struct inet_diag_req_v2 (linux/inet_diag.h) for one socket. The
// cookie distinguishes the socket from a later one with the same addresses.
type socketMessage struct{ socket *netlink.Socket }

// Len returns the size of struct inet_diag_req_v2 in bytes.
func (socketMessage) Len() int { return 56 }

// Serialize returns the message in the form that the kernel reads. It selects only this socket.
func (m socketMessage) Serialize() []byte {
	raw := make([]byte, m.Len())
	raw[0], raw[1] = m.socket.Family, unix.IPPROTO_TCP
	binary.NativeEndian.PutUint32(raw[4:], ^uint32(0)) // any state
	binary.BigEndian.PutUint16(raw[8:], m.socket.ID.SourcePort)
	binary.BigEndian.PutUint16(raw[10:], m.socket.ID.DestinationPort)
	copy(raw[12:28], rawAddress(m.socket.Family, m.socket.ID.Source))
	copy(raw[28:44], rawAddress(m.socket.Family, m.socket.ID.Destination))
	binary.NativeEndian.PutUint32(raw[44:], m.socket.ID.Interface)
	binary.NativeEndian.PutUint32(raw[48:], m.socket.ID.Cookie[0])
	binary.NativeEndian.PutUint32(raw[52:], m.socket.ID.Cookie[1])
	return raw
}

// rawAddress returns the 4 bytes of an IPv4 address or the 16 bytes of an IPv6 address.
func rawAddress(family uint8, ip net.IP) net.IP {
	if family == unix.AF_INET {
		return ip.To4()
	}
	return ip.To16()
}
