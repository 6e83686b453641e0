package share

import (
	"encoding/binary"
	"errors"
	"net/netip"

	"github.com/mdlayher/socket"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"holdfast/agents/internal/clients"
	"holdfast/agents/internal/lan"
)

// bufferSize is enough for more than roundAfter packets.
const bufferSize = 8 << 20

// listen returns a socket that receives only the packets for which the instructions of load yield want.
func listen(family, kind, protocol int, want uint32, load ...bpf.Instruction) (*socket.Conn, error) {
	const maxLength = 128
	filter, err := bpf.Assemble(append(load, bpf.JumpIf{Val: want, SkipFalse: 1}, bpf.RetConstant{Val: maxLength}, bpf.RetConstant{}))
	if err != nil {
		return nil, err
	}
	conn, err := socket.Socket(family, kind, protocol, "clients", nil)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(conn.SetBPF(filter), conn.SetReadBuffer(bufferSize)); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// listenForSYN returns a socket that receives a copy of each first packet of a TCP connection to ip that the firewall
// admits, whenever this node has ip. Only a packet of IPv4 begins with its IP header (raw(7), ipv6(7)).
func listenForSYN(ip netip.Addr) (*socket.Conn, error) {
	const flagsOffset = 13
	family, start, own := unix.AF_INET6, bpf.Instruction(bpf.LoadConstant{Dst: bpf.RegX}), unix.Sockaddr(&unix.SockaddrInet6{Addr: ip.As16()})
	level, freeBind := unix.SOL_IPV6, unix.IPV6_FREEBIND
	if ip.Is4() {
		family, start, own = unix.AF_INET, bpf.LoadMemShift{}, &unix.SockaddrInet4{Addr: ip.As4()}
		level, freeBind = unix.SOL_IP, unix.IP_FREEBIND
	}
	conn, err := listen(family, unix.SOCK_RAW, unix.IPPROTO_TCP, lan.SYN,
		start, bpf.LoadIndirect{Off: flagsOffset, Size: 1}, bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: lan.SYN | lan.ACK})
	if err != nil {
		return nil, err
	}
	if err := errors.Join(conn.SetsockoptInt(level, freeBind, 1), conn.Bind(own)); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// parseSYN returns the connection of a packet that the socket of listenForSYN has received.
func parseSYN(ip netip.Addr, packet []byte, from unix.Sockaddr) (c clients.Connection, ok bool) {
	var client netip.Addr
	switch from := from.(type) {
	case *unix.SockaddrInet4:
		client, packet = netip.AddrFrom4(from.Addr), packet[4*(packet[0]&0xf):] // the kernel has checked the IP header
	case *unix.SockaddrInet6:
		client = netip.AddrFrom16(from.Addr)
	}
	if len(packet) < 4 {
		return c, false
	}
	c.Client = netip.AddrPortFrom(client, binary.BigEndian.Uint16(packet))
	c.Server = netip.AddrPortFrom(ip, binary.BigEndian.Uint16(packet[2:]))
	return c, true
}
