package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/agents/internal/clients"
	"holdfast/agents/internal/lan"
	"holdfast/internal/rules/writerport"
)

const (
	// holderTimeout is how long clients may wait for the service and still be reset.
	holderTimeout = 10 * time.Minute
	probeInterval = 500 * time.Millisecond
	// Linux replies to one unexpected packet in 500 ms (tcp_invalid_ratelimit in tcp(7)).
	resetInterval = 600 * time.Millisecond
	resetAttempts = 4
	// After burstSize clients, the program pauses. Otherwise it would overflow the queues of the network, and take a core
	// from the server while the clients connect again.
	burstSize  = 100
	burstPause = 2 * time.Millisecond
	// sendBuffer has room for the packets that wait for the hardware addresses of clients that are off. With a full buffer,
	// the other clients would wait for seconds.
	sendBuffer = 32 << 20
)

// connection is a TCP connection to a floating IP. The server has ended it, but perhaps not the client.
type connection = clients.Connection

// readConnections reads one connection per line: the floating IP and the client, both as
// ADDRESS:PORT, with a space between them.
func readConnections(r io.Reader) ([]connection, error) {
	var all []connection
	for lines := bufio.NewScanner(r); ; {
		if !lines.Scan() {
			return all, lines.Err()
		}
		var server, client string
		if _, err := fmt.Sscan(lines.Text(), &server, &client); err != nil {
			return nil, fmt.Errorf("read the connection %q: %w", lines.Text(), err)
		}
		var c connection
		var errs [2]error
		c.Server, errs[0] = netip.ParseAddrPort(server)
		c.Client, errs[1] = netip.ParseAddrPort(client)
		if err := errors.Join(errs[:]...); err != nil {
			return nil, err
		}
		all = append(all, c)
	}
}

// resetListedClients resets the clients of the node that had a floating IP before this one.
func resetListedClients(link string, list clients.List) error {
	listed, err := list.Read()
	if err != nil {
		return err
	}
	return resetClients(link, listed)
}

// resetClients resets the clients of ended connections, which must all be those of one floating IP.
// For IPv4, it waits until a node has this IP again, so that the clients can connect at once.
//
// Only a packet with the right sequence number resets a client, and the kernel does not report this
// number. So resetClients sends packets with a wrong number, and with the floating IP as their source. The
// client replies to the floating IP with the right number. The node that has the floating IP now has no
// such connection, so its kernel resets the client. If the client has closed the connection, or uses its
// port again, nothing happens. A connection that is open on this node gets no packet.
//
// The clients of the inner address need no wait: they reply to the writer port of this node, whose rules reset them.
//
// For IPv6, it does nothing if this node does not have the address. This is so after a stop, and then the
// clients are already reset: the kernel also sends from an address that the node does not have any more.
func resetClients(link string, ended []connection) error {
	if len(ended) == 0 {
		return nil
	}
	ip := ended[0].Server.Addr()
	if ip.Is4() && !writerport.IsInner(ip) {
		if err := waitForHolder(link, ip); err != nil {
			return err
		}
	} else if ip.Is6() && !isLocalAddress(ip, 0) {
		return nil
	}
	family, _ := socketAddress(ip, 0)
	socket, err := unix.Socket(family, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW)
	if err != nil {
		return os.NewSyscallError("socket", err)
	}
	defer unix.Close(socket)
	_ = unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, sendBuffer) // a container may lack the right
	var problem error
	for n := range resetAttempts {
		if n > 0 { // the client may still have used the old hardware address
			time.Sleep(resetInterval)
		}
		var closed []connection
		closed, problem = removeOpen(ip, ended)
		for i, c := range closed {
			if i%burstSize == burstSize-1 {
				time.Sleep(burstPause)
			}
			if err := requestReply(socket, c); err != nil {
				problem = fmt.Errorf("reset the connection of %s with %s: %w", c.Server, c.Client, err)
			}
		}
	}
	return problem
}

// removeOpen removes the connections that are open on this node. After an error, it removes none.
func removeOpen(ip netip.Addr, all []connection) ([]connection, error) {
	open, err := clients.Open(ip)
	isOpen := make(map[connection]bool, len(open))
	for _, c := range open {
		isOpen[c] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(c connection) bool { return isOpen[c] }), err
}

// requestReply sends two packets to which the client of a connection replies. The second one is for clients
// behind a stateful firewall or NAT of Linux: conntrack counts an ACK with a wrong sequence number as invalid,
// but lets a SYN+ACK pass (TCP_CONNTRACK_IGNORE in nf_conntrack_proto_tcp.c).
func requestReply(socket int, c connection) error {
	_, to := socketAddress(c.Client.Addr(), 0)
	var errs []error
	for _, flags := range []byte{lan.ACK, lan.SYN | lan.ACK} {
		errs = append(errs, unix.Sendto(socket, lan.TCPPacket(c.Server, c.Client, flags), 0, to))
	}
	return errors.Join(errs...)
}

// waitForHolder waits until this or another machine has the IPv4 address. The link may be down for
// some time. After holderTimeout, it returns an error.
func waitForHolder(link string, ip netip.Addr) error {
	var problem error
	for end := time.Now().Add(holderTimeout); time.Now().Before(end); {
		if isLocalAddress(ip, 0) {
			return nil
		}
		holder, err := lan.FindHolder(link, ip, probeInterval)
		if holder != "" {
			return nil
		}
		if problem = err; err != nil { // it has not waited for a reply
			time.Sleep(probeInterval)
		}
	}
	return errors.Join(fmt.Errorf("no machine has replied to ARP requests for the floating IP %s within %v", ip, holderTimeout), problem)
}
