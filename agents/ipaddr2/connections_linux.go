package main

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"holdfast/agents/internal/tcpsocket"
)

// The kernel's TCP states (linux/tcp_states.h) of sockets without a connected client.
const (
	tcpFinWait2  = 5
	tcpTimeWait  = 6
	tcpCloseWait = 8
	tcpListen    = 10
)

// sockets returns the TCP sockets that have ip as their own address, but not those that listen or are in the
// state TIME-WAIT. It also reads IPv6 sockets for an IPv4 address, because a server that listens on [::] has
// its IPv4 connections there. Sockets that change meanwhile may be missing.
func sockets(ip netip.Addr) ([]*netlink.Socket, error) {
	var found []*netlink.Socket
	for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
		if family == unix.AF_INET && ip.Is6() {
			continue
		}
		all, err := netlink.SocketDiagTCP(family)
		if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
			return nil, fmt.Errorf("list the connections of %s: %w", ip, err)
		}
		for _, s := range all {
			if convertIP(s.ID.Source) == ip && s.State != tcpListen && s.State != tcpTimeWait {
				found = append(found, s)
			}
		}
	}
	return found, nil
}

// Connections returns the TCP connections of ip on this node that neither side has closed.
func (netlinkKernel) Connections(ip netip.Addr) ([]connection, error) {
	all, err := sockets(ip)
	var open []connection
	for _, s := range all {
		if s.State != tcpFinWait2 && s.State != tcpCloseWait {
			open = append(open, connectionOf(s))
		}
	}
	return open, err
}

// EndConnections ends the selected TCP connections of ip on this node and returns them. After an error
// with one connection it continues with the others.
func (netlinkKernel) EndConnections(ip netip.Addr, isSelected func(connection) bool) ([]connection, error) {
	all, err := sockets(ip)
	if err != nil {
		return nil, err
	}
	diag, err := nl.GetNetlinkSocketAt(netns.None(), netns.None(), unix.NETLINK_INET_DIAG)
	if err != nil {
		return nil, fmt.Errorf("end the connections of %s: %w", ip, err)
	}
	defer diag.Close()
	// With a socket for each request, stop would take longer if there are many connections.
	shared := map[int]*nl.SocketHandle{unix.NETLINK_INET_DIAG: {Socket: diag}}
	var ended []connection
	var problems []error
	for _, s := range all {
		c := connectionOf(s)
		// Without an inode, the server has closed the socket. In this state, the client has confirmed that, and needs no reset.
		if !isSelected(c) || s.State == tcpFinWait2 && s.INode == 0 {
			continue
		}
		if err := tcpsocket.Destroy(shared, s); err == nil {
			ended = append(ended, c)
		} else if !errors.Is(err, unix.ENOENT) { // the client has closed it
			problems = append(problems, fmt.Errorf("end the connection of %s with %s: %w", c.server, c.client, err))
		}
	}
	return ended, errors.Join(problems...)
}

// connectionOf returns the connection of a socket.
func connectionOf(s *netlink.Socket) connection {
	return connection{
		server: netip.AddrPortFrom(convertIP(s.ID.Source), s.ID.SourcePort),
		client: netip.AddrPortFrom(convertIP(s.ID.Destination), s.ID.DestinationPort),
	}
}
