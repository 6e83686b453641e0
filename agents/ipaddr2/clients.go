package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/writerport"
	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

// A node that loses its power cannot reset its clients, so the node that gets the floating IP next does it.
// holdfast-takeover.service gives it all connections (agents/takeover/share/DESIGN.md). For nodes without that service,
// the monitor also publishes up to maxClients lasting connections in an attribute.

const (
	// clientsInterval is the time between two lists of the connections. Each list takes the kernel some
	// milliseconds of CPU time, because it searches its whole table of connections.
	clientsInterval = 10 * time.Second
	// maxClients limits the size of the attribute to 30 kB, or 53 kB with IPv6. Pacemaker accepts messages
	// of 128 kB.
	maxClients = 1000
)

// sharesClients reports whether the nodes reset the clients of a lost node. In a network namespace, the
// agent has no connection to Pacemaker. The clients of the inner address are connected to the own address of the lost node.
func (s settings) sharesClients() bool {
	return s.endConnections && s.namespace == "" && !writerport.IsInner(s.wanted.IP)
}

// publishClients publishes the connections of the floating IP until ctx ends. The monitor calls it in the
// background, so that it delays no event.
func (a *agent) publishClients(ctx context.Context, node string, ip netip.Addr) {
	defer func() { _ = recover() }() // a panic would end the monitor, and Pacemaker would stop the floating IP
	var last []connection
	for ctx.Err() == nil {
		open, err := a.kernel.Connections(ip)
		if err == nil {
			// After an error, the next monitor tries it again.
			_ = a.publishLasting(ctx, node, ip, last, open)
		}
		last = open
		select {
		case <-ctx.Done():
		case <-time.After(clientsInterval):
		}
	}
}

// publishLasting publishes the connections that are in both lists, last and open, for all nodes except node,
// because Pacemaker deletes the attributes of a lost node.
// Pacemaker logs each change of an attribute. So short connections are not published, and the end of a
// connection causes no change.
func (a *agent) publishLasting(ctx context.Context, node string, ip netip.Addr, last, open []connection) error {
	lasting := slices.DeleteFunc(slices.Clone(open), isMissingIn(last))
	if len(lasting) == 0 {
		return nil
	}
	lasting = lasting[:min(len(lasting), maxClients)]
	nodes, err := a.cluster.Private(ctx, pacemaker.ProtocolAttribute)
	if err != nil {
		return err
	}
	published, err := a.cluster.Private(ctx, nodestate.Clients(ip))
	if err != nil {
		return err
	}
	var errs []error
	for other := range nodes {
		if other != node && slices.ContainsFunc(lasting, isMissingIn(parseClients(ip, published[other]))) {
			change := pacemaker.Change{Node: other, Name: nodestate.Clients(ip), Value: formatClients(lasting)}
			errs = append(errs, a.cluster.SetPrivate(ctx, change))
		}
	}
	return errors.Join(errs...)
}

// isMissingIn returns a function that reports whether a connection is missing in list.
func isMissingIn(list []connection) func(connection) bool {
	known := make(map[connection]bool, len(list))
	for _, c := range list {
		known[c] = true
	}
	return func(c connection) bool { return !known[c] }
}

// resetClientsOfLostNode resets, in the background, the clients of the node that had the floating IP
// before. It is called when clients can already use the floating IP here.
//
// If the old node has not lost its power, this does no harm: the client of an open connection only sends
// an acknowledgement.
func (a *agent) resetClientsOfLostNode(ctx context.Context, req *ocf.Request, s settings, link string) {
	if !s.sharesClients() {
		return
	}
	listErr := a.announcer.ResetListedClients(link, s.wanted.IP)
	published, err := a.cluster.Private(ctx, nodestate.Clients(s.wanted.IP))
	if clients := parseClients(s.wanted.IP, published[req.Meta.OnNode()]); len(clients) > 0 {
		err = a.announcer.ResetClients(link, clients)
	}
	if err := errors.Join(listErr, err); err != nil {
		req.Log.Warn("could not reset the clients of the previous node; if that node lost its power, clients that wait for an answer hang until their own timeout", "error", err)
	}
}

// formatClients returns the value of the attribute [nodestate.Clients].
func formatClients(list []connection) string {
	var words []string
	for _, c := range list {
		words = append(words, fmt.Sprint(c.server.Port()), c.client.String())
	}
	return strings.Join(words, " ")
}

// parseClients parses the result of formatClients. It skips invalid connections.
func parseClients(ip netip.Addr, value string) []connection {
	var list []connection
	for pair := range slices.Chunk(strings.Fields(value), 2) {
		port, err := strconv.ParseUint(pair[0], 10, 16)
		client, clientErr := netip.ParseAddrPort(pair[len(pair)-1])
		if err == nil && clientErr == nil {
			list = append(list, connection{server: netip.AddrPortFrom(ip, uint16(port)), client: client})
		}
	}
	return list
}
