// Package ping sends and receives the ICMP echo requests with which the package link tests the network. It needs the
// capability CAP_NET_RAW.
package ping

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/internal/rules/link"
)

const (
	headerSize = 8
	// mark begins the data of a request with a message.
	mark = "holdfast-link "
	// largestPacket is more than any jumbo frame. The MTU of loopback does not fit into an IP packet.
	largestPacket = 16 << 10
	bufferSize    = 4 << 20
)

// family has what differs between IPv4 and IPv6.
type family struct {
	network         string
	request, reply  byte
	ipHeader        int
	level, mtu      int // the socket option with the MTU of a route
	discover, probe int // the option and its value with which a packet is sent whole, whatever that MTU is
}

func familyOf(address netip.Addr) family {
	if address.Is4() {
		return family{"ip4:1", 8, 0, 20, unix.IPPROTO_IP, unix.IP_MTU, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_PROBE}
	}
	return family{"ip6:58", 128, 129, 40, unix.IPPROTO_IPV6, unix.IPV6_MTU, unix.IPV6_MTU_DISCOVER, unix.IPV6_PMTUDISC_PROBE}
}

// Conn is a raw socket for one address family.
type Conn struct {
	net.PacketConn
	family family
	id     uint16
	buffer []byte
}

// Open returns a socket for the family of an address.
func Open(peer netip.Addr) (*Conn, error) {
	f := familyOf(peer)
	conn, err := net.ListenIP(f.network, nil)
	if err != nil {
		return nil, fmt.Errorf("open a socket for echo requests: %w", err)
	}
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			// Fragments would pass the test while a node has shrunk its packets.
			_ = unix.SetsockoptInt(int(fd), f.level, f.discover, f.probe)
			// The default buffers hold only some jumbo frames, and an overflow would look like a loss on each link. They stay
			// without CAP_NET_ADMIN.
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, bufferSize)
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, bufferSize)
		})
	}
	return &Conn{conn, f, uint16(rand.Uint32()), make([]byte, largestPacket)}, nil //nolint:gosec // it only tells programs apart
}

// MTU returns the size of the largest packet on the route to a peer. It sends nothing.
func MTU(peer netip.Addr) (mtu int, err error) {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(peer, 9)))
	if err != nil {
		return 0, fmt.Errorf("find the route to %v: %w", peer, err)
	}
	defer conn.Close()
	mtu, err = readOption(conn, familyOf(peer).level, familyOf(peer).mtu)
	return min(mtu, largestPacket), err
}

const (
	// pcsdPort is a TCP port that each node has open to its peers, and on which a connection without data does no harm.
	pcsdPort = 2224
	// tcpHeader and tcpTimestamps are the bytes of a segment that its size does not count.
	tcpHeader, tcpTimestamps = 20, 12
	dialTimeout              = 200 * time.Millisecond
)

// TCPLimit returns the size of the largest packet of TCP to a peer, if that is less than the MTU; otherwise, or if it is
// unknown, a size above each MTU. The peer may have a lower MTU, or a tunnel may lower the size of the segments.
func TCPLimit(peer netip.Addr) (size int, isKnown bool) {
	mtu, _ := MTU(peer) // without a route, the connection fails too
	conn, err := net.DialTimeout("tcp", netip.AddrPortFrom(peer, pcsdPort).String(), dialTimeout)
	if err != nil {
		return largestPacket, false
	}
	defer conn.Close()
	segment, err := readOption(conn, unix.IPPROTO_TCP, unix.TCP_MAXSEG)
	switch size := segment + tcpHeader + familyOf(peer).ipHeader; {
	case err != nil:
		return largestPacket, false
	case size+tcpTimestamps < mtu:
		return size, true
	}
	return largestPacket, true
}

func readOption(conn net.Conn, level, name int) (value int, err error) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return 0, errors.ErrUnsupported
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0, err
	}
	controlErr := raw.Control(func(fd uintptr) { value, err = unix.GetsockoptInt(int(fd), level, name) })
	return value, errors.Join(controlErr, err)
}

// Rounds is the number after which the numbers of the rounds begin again.
const Rounds = 1 << 15

// SendRound sends a small request with a message, which may be empty, and a large one that fills a packet of size bytes.
// A request that cannot be sent at once is lost, like any other.
func (c *Conn) SendRound(to netip.Addr, number uint16, message []byte, size int) {
	if len(message) > 0 {
		message = append([]byte(mark), message...)
	}
	for i, data := range [][]byte{message, make([]byte, max(0, size-c.family.ipHeader-headerSize))} {
		packet := binary.BigEndian.AppendUint16([]byte{c.family.request, 0, 0, 0}, c.id)
		packet = append(binary.BigEndian.AppendUint16(packet, 2*number+uint16(i)), data...) //nolint:gosec // i is 0 or 1
		if to.Is4() {                                                                       // for IPv6, the kernel computes it
			binary.BigEndian.PutUint16(packet[2:], checksum(packet))
		}
		_ = c.SetWriteDeadline(time.Now().Add(link.TestInterval / 5))
		_, _ = c.WriteTo(packet, &net.IPAddr{IP: to.AsSlice(), Zone: to.Zone()})
	}
}

// checksum is that of RFC 1071.
func checksum(packet []byte) uint16 {
	var sum uint32
	for i, b := range packet {
		sum += uint32(b) << (8 * (1 - i%2))
	}
	for sum>>16 != 0 {
		sum = sum&0xffff + sum>>16
	}
	return ^uint16(sum) //nolint:gosec // it has 16 bits
}

// Packet is the answer to a request of this socket, or the message of another one.
type Packet struct {
	From    netip.Addr
	Message []byte // nil in an answer
	Round   uint16
	IsLarge bool
}

// Receive waits for the next packet.
func (c *Conn) Receive() (Packet, error) {
	for {
		size, from, err := c.ReadFrom(c.buffer)
		if err != nil {
			return Packet{}, err
		}
		address, _ := netip.ParseAddr(from.String()) // the invalid address is that of no peer
		if size < headerSize {
			continue
		}
		kind, id, sequence := c.buffer[0], binary.BigEndian.Uint16(c.buffer[4:]), binary.BigEndian.Uint16(c.buffer[6:])
		if kind == c.family.reply && id == c.id {
			return Packet{From: address, Round: sequence / 2, IsLarge: sequence%2 == 1}, nil
		}
		if message, ok := bytes.CutPrefix(c.buffer[headerSize:size], []byte(mark)); ok && kind == c.family.request {
			return Packet{From: address, Message: bytes.Clone(message)}, nil
		}
	}
}

// Test tests the link to a peer with packets as large as the route and limit allow. It takes less than a second.
func Test(peer netip.Addr, limit int) (q link.Quality, size int, err error) {
	if size, err = MTU(peer); err != nil {
		return 0, 0, err
	}
	size = min(size, limit)
	c, err := Open(peer)
	if err != nil {
		return 0, 0, err
	}
	defer c.Close()
	var m link.Meter
	receiveFor := func(d time.Duration) {
		_ = c.SetReadDeadline(time.Now().Add(d)) // fails only if c is closed
		for p, err := c.Receive(); err == nil; p, err = c.Receive() {
			if p.Message == nil && p.From == peer {
				m.Answered(p.Round, p.IsLarge)
			}
		}
	}
	for number := range uint16(link.TestRounds) {
		m.Sent(number, time.Now())
		c.SendRound(peer, number, nil, size)
		receiveFor(link.TestInterval / 10)
	}
	receiveFor(link.AnswerTime)
	return m.Judge(time.Now()).Quality, size, nil
}
