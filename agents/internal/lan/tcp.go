package lan

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/internal/rules/writerport"
)

// The flags of a TCP segment (RFC 9293, section 3.1).
const (
	SYN = 0x02
	ACK = 0x10
)

// TCPPacket returns an IP packet with an empty TCP segment, whose sequence numbers are 0. The kernel
// completes an IPv4 header (raw(7)).
func TCPPacket(from, to netip.AddrPort, flags byte) []byte {
	const length, window = 20, 1024
	addresses, tcp := slices.Concat(from.Addr().AsSlice(), to.Addr().AsSlice()), make([]byte, length)
	binary.BigEndian.PutUint16(tcp, from.Port())
	binary.BigEndian.PutUint16(tcp[2:], to.Port())
	tcp[12], tcp[13] = length/4<<4, flags
	binary.BigEndian.PutUint16(tcp[14:], window)
	binary.BigEndian.PutUint16(tcp[16:], tcpChecksum(addresses, tcp))
	if from.Addr().Is6() {
		return append(IPv6Header(from.Addr(), to.Addr(), unix.IPPROTO_TCP, length), tcp...)
	}
	const ipv4, ttl = 0x45, 64
	return slices.Concat([]byte{ipv4, 0, 0, 0, 0, 0, 0, 0, ttl, unix.IPPROTO_TCP, 0, 0}, addresses, tcp)
}

// IPv6Header returns the header (RFC 8200, section 3) for a message of length bytes. protocol is that of the
// message, such as TCP.
func IPv6Header(from, to netip.Addr, protocol byte, length int) []byte {
	const version, hopLimit = 6 << 4, 255 // hop limit: RFC 4861, section 7.1.2
	header := []byte{version, 0, 0, 0, byte(length >> 8), byte(length), protocol, hopLimit}
	return append(append(header, from.AsSlice()...), to.AsSlice()...)
}

// tcpChecksum returns the checksum of a TCP segment with an even length (RFC 9293, section 3.1).
// addresses are the source and the destination.
func tcpChecksum(addresses, segment []byte) uint16 {
	sum := uint32(unix.IPPROTO_TCP + len(segment))
	for _, part := range [][]byte{addresses, segment} {
		for i := 0; i < len(part); i += 2 {
			sum += uint32(binary.BigEndian.Uint16(part[i:]))
		}
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}

// IsAnswered reports whether a machine has ip: it accepts or refuses a connection to MariaDB's port in the given time.
// Unlike [FindHolder], this needs no interface, and also works for IPv6.
//
// The inner address always counts as answered: no other machine can reach it, so its silence proves nothing.
func IsAnswered(ctx context.Context, ip netip.Addr, wait time.Duration) bool {
	if writerport.IsInner(ip) {
		return true
	}
	conn, err := (&net.Dialer{Timeout: wait}).DialContext(ctx, "tcp", netip.AddrPortFrom(ip, 3306).String())
	if err == nil {
		conn.Close()
	}
	return err == nil || errors.Is(err, syscall.ECONNREFUSED)
}
