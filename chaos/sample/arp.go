package sample

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ethernet"
	"github.com/mdlayher/packet"

	"holdfast/chaos/mariadb"
)

const protocolARP = 0x0806

// ARPReply is one ARP reply for the floating IP.
type ARPReply struct {
	Node     string // node with this hardware address, or the hardware address if it is unknown
	Hardware net.HardwareAddr
	At       time.Duration
}

// ARP sends ARP requests for the floating IP. Create it with [ListenARP].
type ARP struct {
	client  *arp.Client
	conn    *packet.Conn
	source  net.HardwareAddr // unused address, so that replies do not update neighbour tables
	address netip.Addr
	ifi     *net.Interface
	local   netip.Addr            // address of this machine on ifi
	nodes   map[netip.Addr]string // names of the nodes, by IP address
	names   map[string]string     // of the nodes, by hardware address
}

// ListenARP opens a packet socket on the interface of the address, which must be IPv4. It needs
// CAP_NET_RAW, and this machine must be in the network of the address. nodes are the nodes whose
// names replace their hardware addresses in replies.
func ListenARP(address string, nodes []mariadb.Node) (*ARP, error) {
	ip, err := netip.ParseAddr(mariadb.Host(address))
	if err != nil || !ip.Is4() {
		return nil, fmt.Errorf("%s is not an IPv4 address, and ARP works only with IPv4 addresses", mariadb.Host(address))
	}
	if ip.IsLoopback() {
		return nil, fmt.Errorf("%s is a loopback address, such as that of a proxy, and no node replies for it", ip)
	}
	ifi, local, err := findInterface(ip)
	if err != nil {
		return nil, err
	}
	conn, err := packet.Listen(ifi, packet.Raw, protocolARP, nil)
	if err != nil {
		return nil, fmt.Errorf("listen for ARP on %s, which needs root or CAP_NET_RAW: %w", ifi.Name, err)
	}
	// The interface does not have the address to which replies are sent.
	err = conn.SetPromiscuous(true)
	var client *arp.Client
	if err == nil {
		client, err = arp.New(ifi, conn)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("listen for ARP on %s: %w", ifi.Name, err), conn.Close())
	}
	a := &ARP{client: client, conn: conn, source: make(net.HardwareAddr, 6), address: ip, ifi: ifi, local: local,
		nodes: map[netip.Addr]string{}, names: map[string]string{}}
	_, _ = rand.Read(a.source)           // crypto/rand never fails
	a.source[0] = a.source[0]&^0x01 | 02 // unicast, locally administered (IEEE 802, clause 8.2)
	for _, n := range nodes {
		if ip, err := netip.ParseAddr(mariadb.Host(n.Server.Address())); err == nil {
			a.nodes[ip] = n.Name
		}
	}
	return a, nil
}

// Interface returns the floating IP, its interface and the local address on this interface.
func (a *ARP) Interface() (address netip.Addr, ifi *net.Interface, local netip.Addr) {
	return a.address, a.ifi, a.local
}

// findInterface returns the interface whose network contains ip, and the local address on this interface.
func findInterface(ip netip.Addr) (*net.Interface, netip.Addr, error) {
	none := netip.Addr{}
	conn, err := net.Dial("udp4", netip.AddrPortFrom(ip, 9).String()) // sends nothing
	if err != nil {
		return nil, none, fmt.Errorf("find the interface for %s: %w", ip, err)
	}
	defer conn.Close()
	local, err := netip.ParseAddrPort(conn.LocalAddr().String())
	if err != nil {
		return nil, none, fmt.Errorf("find the interface for %s: %w", ip, err)
	}
	all, err := net.Interfaces()
	if err != nil {
		return nil, none, fmt.Errorf("list the interfaces: %w", err)
	}
	for _, ifi := range all {
		addresses, err := ifi.Addrs()
		if err != nil {
			return nil, none, fmt.Errorf("list the addresses of %s: %w", ifi.Name, err)
		}
		for _, a := range addresses {
			prefix, err := netip.ParsePrefix(a.String())
			if err == nil && prefix.Addr() == local.Addr() && prefix.Contains(ip) {
				return &ifi, local.Addr(), nil
			}
		}
	}
	return nil, none, fmt.Errorf("%s is not in a network of this machine; run chaos on a machine in the network of the floating IP", ip)
}

// Run sends a request for the floating IP once per interval until ctx is done. Then it closes out and the socket. At
// longer intervals, it also sends requests for the addresses of the nodes, to learn their hardware addresses.
func (a *ARP) Run(ctx context.Context, origin time.Time, interval time.Duration, out chan<- ARPReply) {
	defer close(out)
	asking, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		a.sendRequests(asking, interval)
		_ = a.conn.Close() // ends the Read below
	}()
	for {
		answer, _, err := a.client.Read()
		switch {
		case ctx.Err() != nil || errors.Is(err, net.ErrClosed):
			return
		case err != nil || answer.Operation != arp.OperationReply || answer.TargetHardwareAddr.String() != a.source.String():
			continue // other ARP traffic or an invalid frame
		}
		hardware := answer.SenderHardwareAddr.String()
		if node, known := a.nodes[answer.SenderIP]; known {
			a.names[hardware] = node
		}
		if answer.SenderIP != a.address {
			continue
		}
		name := hardware
		if node, known := a.names[hardware]; known {
			name = node
		}
		out <- ARPReply{Node: name, Hardware: answer.SenderHardwareAddr, At: time.Since(origin)}
	}
}

// nodeProbeInterval is the number of intervals between two requests for the addresses of the nodes. Their hardware
// addresses may change after a reboot.
const nodeProbeInterval = 50

// sendRequests sends the requests of [ARP.Run] until ctx is done.
func (a *ARP) sendRequests(ctx context.Context, interval time.Duration) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for n := 0; ; n++ {
		if n%nodeProbeInterval == 0 {
			for ip := range a.nodes {
				a.sendRequest(ip)
			}
		}
		a.sendRequest(a.address)
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// sendRequest sends an ARP probe, which has no sender address (RFC 5227, section 1.1). An error counts as a missing
// reply.
func (a *ARP) sendRequest(ip netip.Addr) {
	probe, err := arp.NewPacket(arp.OperationRequest, a.source, netip.IPv4Unspecified(), ethernet.Broadcast, ip)
	if err == nil {
		_ = a.client.WriteTo(probe, ethernet.Broadcast)
	}
}
