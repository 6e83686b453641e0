package health

import (
	"fmt"
	"net/netip"
	"slices"

	"holdfast/cib"
	"holdfast/crmbridge/incident"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/verdict"
)

const (
	// serverUnit is the systemd unit of the server.
	serverUnit = "mariadb.service"
	// maxUnanswered is the number of probes in a row without an answer after which the server counts
	// as hanging. A single one can be a short stall.
	maxUnanswered = 2
)

// ocfPromoted is the exit status of a monitor that finds a promoted server.
const ocfPromoted = 8

// Node is the state of this node and its server, as events and probes report it. Create it with [New].
type Node struct {
	name      string
	addresses []netip.Addr

	isStarted  bool // systemd reported that the server process runs
	hasEnded   bool // the server process ended, and was not started again
	hangs      bool // the resource agent reported that the server does not answer
	unanswered int  // probes in a row without an answer
	refuses    bool // the server is not in the primary component, or still joins it
	isProbed   bool // refuses is the result of a probe

	database  string            // Pacemaker's resource of the servers; "" until the CIB has been read
	servers   map[string]server // by node, also those of the other nodes
	isStandby bool
}

// server is the state of a server in Pacemaker.
type server struct {
	isPromoted bool
	// The node attributes that send clients to a better server.
	isUnfit, isDrained, isUnfitForReading bool
	// isNonPrimary means that the agent reports that the server is outside of the primary component. It stays promoted
	// while it can return.
	isNonPrimary bool
	// isImpaired means that the fitness is not good. As with the floating IP, this alone takes no clients away.
	isImpaired bool
	// isPassedOver means that a good server is preferred until this one is good again: it was unfit, or it was
	// impaired when the clients of another server needed a new one.
	isPassedOver bool
}

// New returns the state of a node before the first event. name is its name in the cluster.
func New(name string) *Node {
	return &Node{name: name, servers: map[string]server{}}
}

// Answer returns what a load balancer should do with this node. Maintenance mode does not matter:
// Pacemaker then leaves the server alone, and the state of the server still counts.
func (n *Node) Answer() Answer {
	attribute, rank := n.drainReason(n.servers[n.name])
	switch failure := n.report().Outage(); {
	case failure != "":
		return Answer{Down, failure}
	case n.database == "":
		return Answer{Unknown, "Pacemaker has not reported a galera resource yet"}
	case !n.servers[n.name].isPromoted:
		return Answer{Drain, "Pacemaker has not promoted the server"}
	case n.isStandby:
		return Answer{Drain, "the node is in standby"}
	case n.hasBetterPeer(rank):
		return Answer{Drain, "the node attribute " + attribute + " is set"}
	}
	return Answer{State: Ready}
}

// report returns the facts about this node for the verdict. They come from events, and so within milliseconds.
func (n *Node) report() verdict.Report {
	r := verdict.Report{Addresses: n.addresses}
	switch {
	case n.hasEnded:
		r.IsServerSilent, r.ServerError = true, "the server is not running"
	case n.hangs || n.unanswered >= maxUnanswered:
		r.IsServerSilent, r.ServerError = true, "the server does not answer"
	default:
		r.Server = &verdict.Server{IsPrimary: !n.refuses, IsReady: !n.refuses}
	}
	return r
}

// drainReason returns the node attribute that sends the clients of a server to a better one, or "". The
// rank is 0 without such an attribute, and higher for a worse server: a drained server still works, but
// one with a full disk refuses writes.
func (n *Node) drainReason(s server) (attribute string, rank int) {
	switch {
	case s.isUnfit:
		return nodestate.Name(n.database, nodestate.Unfit), 4
	case s.isDrained:
		return nodestate.Drain, 3
	case s.isUnfitForReading:
		return nodestate.Name(n.database, nodestate.UnfitForReading), 2
	case s.isPassedOver:
		return nodestate.Name(n.database, nodestate.Fitness), 1
	}
	return "", 0
}

// hasBetterPeer reports whether another node has a promoted server with a lower rank. Otherwise clients
// stay on this node: the disks of all nodes are often full at the same time, and reads still work.
func (n *Node) hasBetterPeer(rank int) bool {
	for node, s := range n.servers {
		if _, peerRank := n.drainReason(s); node != n.name && s.isPromoted && !s.isNonPrimary && peerRank < rank {
			return true
		}
	}
	return false
}

// AnswerFor returns the answer for clients that only the node with a floating IP may serve: Ready or Down. Pacemaker's
// state does not matter. A start can succeed without the floating IP, a successor adds it before Pacemaker acts, and a
// node that has lost Corosync keeps it.
func (n *Node) AnswerFor(ip netip.Addr) Answer {
	if !n.report().Holds(ip) {
		return Answer{Down, fmt.Sprintf("the node does not have the address %s", ip)}
	}
	if failure := n.report().Outage(); failure != "" {
		return Answer{Down, failure}
	}
	return Answer{State: Ready}
}

// SetAddresses sets the IP addresses that the node has now, and reports whether they have changed.
func (n *Node) SetAddresses(addresses []netip.Addr) bool {
	isNew := !slices.Equal(n.addresses, addresses)
	n.addresses = addresses
	return isNew
}

// Probe is the result of a login to the server.
type Probe string

// The results.
const (
	Accepts  Probe = "accepts"   // the server accepts queries
	Refuses  Probe = "refuses"   // the server refuses queries, for example in a non-primary component
	Busy     Probe = "busy"      // the server refused the login, for example without a free connection
	Silent   Probe = "silent"    // no answer in time
	NoSocket Probe = "no socket" // the socket does not exist
)

// AddProbe updates the node with the result of a probe.
func (n *Node) AddProbe(p Probe) {
	switch p {
	case NoSocket:
		if !n.isStarted { // otherwise the server listens on another socket
			n.unanswered++
		}
		return
	case Silent:
		n.unanswered++
		return
	case Accepts, Refuses:
		n.refuses, n.isProbed = p == Refuses, true
	case Busy:
	}
	n.unanswered, n.hangs = 0, false
}

// Apply updates the node with an event. Of the other nodes, only the state of their servers in Pacemaker
// matters.
func (n *Node) Apply(e incident.Event) {
	if e.Kind == incident.ResourceKnown && e.Known.Role == incident.RoleDatabase {
		n.database = e.Known.Resource
	}
	before, after := n.servers[e.Node], n.serverAfter(e)
	n.servers[e.Node] = after
	if before.acceptsClients() && !after.acceptsClients() {
		n.passOverImpaired()
	}
	if e.Node != n.name {
		return
	}
	if before.isNonPrimary != after.isNonPrimary {
		// The report can be late, so a probe replaces it. It is also deleted when the server stops.
		n.refuses = after.isNonPrimary || n.refuses && n.isProbed
	}
	switch e.Kind {
	case incident.UnitStarted, incident.UnitDied:
		n.applyUnit(e)
	case incident.ServerHangs:
		n.hangs = true
	case incident.DatabaseChanged:
		// Any client can make the server log a message that looks like this event, because MariaDB
		// logs the name of a refused user. So it must not stop the clients: only a probe does.
		n.refuses = n.refuses && e.Change.Value != "Synced"
	case incident.Gap:
		if e.Source == incident.FromJournal && !e.Until.IsZero() {
			n.refuses = false // a message of the server may be missing; the next probe reads the state
		}
	case incident.OperationEnded:
		// The monitor also reports a non-primary server as promoted, while Galera can still recover.
		if n.isPromotion(e.Op) && (e.Op.Action == "promote" || !n.isProbed && !after.isNonPrimary) {
			n.refuses = false
		}
	case incident.StandbySet, incident.StandbyCleared:
		n.isStandby = e.Kind == incident.StandbySet
	default:
	}
}

// acceptsClients reports whether the server is promoted, and no flag sends its clients to another one.
func (s *server) acceptsClients() bool {
	return s.isPromoted && !s.isNonPrimary && !s.isUnfit && !s.isDrained && !s.isUnfitForReading
}

// passOverImpaired makes load balancers choose among the good servers, if there are any.
func (n *Node) passOverImpaired() {
	for node, s := range n.servers {
		s.isPassedOver = s.isImpaired
		n.servers[node] = s
	}
}

// applyUnit applies the start or the end of the server process. A server that has just started
// refuses queries until it is synced.
func (n *Node) applyUnit(e incident.Event) {
	if e.Unit.Name != serverUnit {
		return
	}
	n.isStarted, n.hasEnded = e.Kind == incident.UnitStarted, e.Kind == incident.UnitDied
	n.hangs, n.unanswered, n.isProbed = false, 0, false
	n.refuses = e.Kind == incident.UnitStarted && !e.Initial
}

// serverAfter returns the state of the server on e.Node after the event. e.Node is any node of
// the cluster, not only n. A server counts as not promoted as soon as its demotion or stop
// begins: it still serves its clients, but not for long.
func (n *Node) serverAfter(e incident.Event) server {
	s := n.servers[e.Node]
	switch e.Kind {
	case incident.ResourceRunning:
		if e.Known.Resource == n.database && e.Known.Role != incident.RoleUnknown {
			s.isPromoted = e.Known.Role == incident.RolePromoted
		}
	case incident.OperationBegun:
		if e.Op.Resource == n.database && (e.Op.Action == "demote" || e.Op.Action == "stop") {
			s.isPromoted = false
		}
	case incident.OperationEnded:
		s.isPromoted = s.isPromoted || n.isPromotion(e.Op)
	case incident.AttributeChanged:
		s.applyAttribute(e.Change)
	case incident.NodeChanged:
		if e.Node != n.name && !e.State.Member {
			return server{}
		}
	default:
	}
	return s
}

// applyAttribute applies a changed node attribute.
func (s *server) applyAttribute(c incident.Change) {
	isSet := cib.IsTrue(c.Value)
	switch {
	case c.Name == nodestate.Drain:
		s.isDrained = isSet
	case nodestate.Is(c.Name, nodestate.Unfit):
		s.isUnfit = isSet
	case nodestate.Is(c.Name, nodestate.UnfitForReading):
		s.isUnfitForReading = isSet
	case nodestate.Is(c.Name, nodestate.Fitness):
		v, err := fitness.Parse(c.Value)
		s.isNonPrimary = v.Cause == fitness.NonPrimary
		// The nodes report a stall at different times, and none of them is better meanwhile.
		if err == nil && !v.IsStall() {
			s.isImpaired = v.Level != fitness.Good
			s.isPassedOver = s.isImpaired && (s.isPassedOver || v.Level == fitness.Unfit || v.Cause == fitness.Recovered)
		}
	}
}

// isPromotion reports whether the result of an operation shows that the server is promoted.
func (n *Node) isPromotion(o incident.Operation) bool {
	return o.Resource == n.database && (o.Action == "promote" && !o.Failed || o.Action == "monitor" && o.RC == ocfPromoted)
}
