package check

import (
	"slices"
	"strconv"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/ports"
)

const (
	pcsdPort          = 2224
	firstCorosyncPort = 5405 // each further link has the next one
)

// checkPorts tests the ports between all nodes that are online. A closed port for state transfers has no effect until a
// server restarts, and then keeps it out.
func (c *checker) checkPorts() {
	online := slices.DeleteFunc(slices.Clone(c.Nodes), func(n config.Node) bool { return !c.cluster.Status.Node(n.Name).Online })
	var targets []ports.Target
	for _, n := range online {
		for _, port := range c.openPorts(n.Name) {
			targets = append(targets, ports.Target{Node: n.Name, Address: n.Address(), Port: port})
		}
		if c.cluster.HasServer(n.Name) && !c.cluster.IsPromoted(n.Name) { // its agent tests the ports, or a transfer may wait there
			c.wrong(c.cluster.Published(n.Name, nodestate.ClosedPort))
		}
		c.checkCorosyncLinks(n.Name)
	}
	c.judgePorts(online, targets, c.o.TestPorts(targets))
	c.otherwise("the nodes reach each other on the ports of Corosync, pcsd and the servers that run")
}

// openPorts returns the TCP ports of a node that the others must reach at present.
func (c *checker) openPorts(node string) []int {
	open := []int{pcsdPort}
	if !c.cluster.IsPromoted(node) {
		return open
	}
	open = append(open, ports.Replication, ports.IST, ports.SST)
	if server := c.o.Reports(state.Configuration)[node].Server; server != nil && server.Port != 0 && c.HasFloatingIP() {
		open = append(open, server.Port)
	}
	if port := c.cluster.WriterPort().Number; port != 0 && c.cluster.Holder(state.VIP) == node { // the others refuse it
		open = append(open, port)
	}
	return open
}

func (c *checker) judgePorts(online []config.Node, targets []ports.Target, r ports.Result) {
	var untested []string
	for _, t := range targets {
		var closedFor []string
		hasOutcome := false
		for _, o := range r.Outcomes {
			if hasOutcome = hasOutcome || o.Target == t; o.Target == t && !o.IsOpen {
				closedFor = append(closedFor, o.From)
			}
		}
		switch slices.Sort(closedFor); {
		case slices.Contains(r.Occupied, t):
			c.wrongf("another program listens on TCP port %d of %s, which its server needs to join; see there: ss -ltnp", t.Port, t.Node)
		case closedFor != nil:
			c.wrong(ports.Problem(strings.Join(closedFor, " and "), t.Node, t.Port))
		case !hasOutcome && len(online) > 1:
			untested = append(untested, t.Node)
		}
	}
	for _, n := range online {
		if len(online) > 1 && !slices.ContainsFunc(r.Outcomes, func(o ports.Outcome) bool { return o.From == n.Name }) {
			untested = append(untested, n.Name)
		}
	}
	if slices.Sort(untested); untested != nil {
		c.unknownf("not all ports from and to %s were tested; run as root, and start or upgrade holdfast-cluster.service there",
			strings.Join(slices.Compact(untested), " and "))
	}
}

// checkCorosyncLinks finds a link that is down although the nodes still have another way to each other.
func (c *checker) checkCorosyncLinks(node string) {
	for _, l := range c.o.Reports(state.Configuration)[node].DownLinks {
		if peer := c.cluster.NodeName(strconv.Itoa(l.NodeID)); peer != node && c.cluster.Status.Node(peer).Online {
			c.wrongf("link %d of Corosync from %s to %s is down; check its cables, and open UDP port %d in the firewalls",
				l.Number, node, peer, firstCorosyncPort+l.Number)
		}
	}
}
