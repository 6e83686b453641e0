package state

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/config"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// The resources that setup creates.
const (
	Galera      = "galera"
	GaleraClone = "galera-clone"
	VIP         = "vip"
)

// SavedCIBFile has the last configuration that Pacemaker has saved on this node.
const SavedCIBFile = pacemaker.SavedCIBFile

// FenceDevice returns the name of the resource that fences a node.
func FenceDevice(node string) string { return "fence-" + node }

// Reader returns the name of the resource of an address in READERS. It contains the address, so that a change of
// READERS affects no other resource. An ID must not contain a colon.
func Reader(address string) string {
	return pacemaker.ReaderPrefix + strings.ReplaceAll(address, ":", "-")
}

// Cluster is Pacemaker's configuration and status. Nodes and Attributes are those of the status.
type Cluster struct {
	CIB
	*pacemaker.Status
}

// ErrNoAnswer means that the state of the cluster is unknown.
var ErrNoAnswer = errors.New("Pacemaker does not answer") //nolint:staticcheck // a name

// pacemakerTimeout lets status report a Pacemaker that hangs before a monitoring system ends the program.
const pacemakerTimeout = 20 * time.Second

// Cluster reads the cluster. After an error, the result is an empty cluster.
func (o *Observation) Cluster() (Cluster, error) {
	type result struct {
		Cluster
		err error
	}
	r := once(o, "cluster", func() result {
		var query, monitor Result
		Together(
			func() { query = o.Run(Command{Args: pacemaker.QueryCIB(), Timeout: pacemakerTimeout}) },
			func() { monitor = o.Run(Command{Args: pacemaker.QueryStatus(), Timeout: pacemakerTimeout}) })
		cib, cibErr := ParseCIB(query.Stdout)
		status, statusErr := pacemaker.ParseStatus([]byte(monitor.Stdout))
		if !query.OK() || !monitor.OK() || cibErr != nil || statusErr != nil {
			return result{Cluster{Status: &pacemaker.Status{}}, ErrNoAnswer}
		}
		return result{Cluster{cib, status}, nil}
	})
	return r.Cluster, r.err
}

// SavedCIB returns the configuration in [SavedCIBFile], or an empty one.
func (o *Observation) SavedCIB() CIB {
	cib, _ := ParseCIB(o.Read(SavedCIBFile)) // Pacemaker replaces the file atomically, so only a missing one fails
	return cib
}

// IsPromoted reports whether the server of a node is promoted.
func (c Cluster) IsPromoted(node string) bool {
	return slices.ContainsFunc(c.Active(Galera), func(i pacemaker.Instance) bool { return i.Node == node && i.Promoted })
}

// HasServer reports whether the resource of the server is active on a node, also if it has failed.
func (c Cluster) HasServer(node string) bool {
	return slices.ContainsFunc(c.Instances, func(i pacemaker.Instance) bool { return i.Resource == Galera && i.Node == node })
}

// Holder returns the node on which a resource has been started, or "". Pacemaker starts a fence device with a wrong
// password again and again, so a start that still runs does not count. Until a lost node is fenced, Pacemaker also
// lists the resource there, so an online node comes first.
func (c Cluster) Holder(resource string) string {
	holder := ""
	for _, i := range c.Active(resource) {
		if !i.Starting && !i.Stopping && (holder == "" || !c.Node(holder).Online) {
			holder = i.Node
		}
	}
	return holder
}

// HasFloatingIP reports whether the floating IP is on a node, or on its way there.
func (c Cluster) HasFloatingIP(node string) bool {
	return slices.ContainsFunc(c.Instances, func(i pacemaker.Instance) bool { return i.Resource == VIP && i.Node == node })
}

// attributesOf names the attributes of the server on a node.
func attributesOf(node string) nodestate.Of { return nodestate.Of{Resource: Galera, Node: node} }

// Published returns an attribute of the galera agent on a node by its name in package nodestate.
func (c Cluster) Published(node, name string) string {
	return attributesOf(node).Value(c.Attributes, name)
}

// Fitness returns the fitness that the agent of a node has published, and the reason for people.
func (c Cluster) Fitness(node string) (fitness.Value, string) {
	return attributesOf(node).ReadFitness(c.Attributes), cmp.Or(c.Published(node, nodestate.State), c.Published(node, nodestate.Fitness))
}

// IsShuttingDown reports whether the process of a server still runs after Pacemaker has stopped its resource.
func (c Cluster) IsShuttingDown(node string) bool { return attributesOf(node).IsStopping(c.Attributes) }

// IsJoining reports whether the server of a node receives a state transfer.
func (c Cluster) IsJoining(node string) bool { return attributesOf(node).IsJoining(c.Attributes) }

// LastFailure describes the last failed action of a resource in parentheses; "" if there is none. The node "" stands
// for all nodes.
func (c Cluster) LastFailure(resource, node string) string {
	key := regexp.MustCompile(`^` + regexp.QuoteMeta(resource) + `_([a-z]+)_\d+$`)
	for _, f := range slices.Backward(c.Failures) {
		if m := key.FindStringSubmatch(f.Key); m != nil && cmp.Or(node, f.Node) == f.Node {
			return strings.TrimSuffix(fmt.Sprintf(" (%s failed on %s: %s", m[1], f.Node, f.Reason), ": ") + ")"
		}
	}
	return ""
}

// NotPromoted returns why a server does not count as running, or "" if it is promoted.
func (c Cluster) NotPromoted(node string) string {
	if c.IsPromoted(node) {
		return ""
	}
	return "the server is not promoted on " + node + c.LastFailure(Galera, node)
}

// NotRunning describes a resource that does not run, or returns "". It checks the servers and the fence devices of
// these nodes, and each floating IP for which Pacemaker has a resource.
func (c Cluster) NotRunning(s config.Settings, nodes []string) string {
	for _, node := range nodes {
		if reason := c.NotPromoted(node); reason != "" {
			return reason
		}
	}
	if c.Holder(VIP) == "" {
		return "the floating IP " + s.Address + " is not started" + c.LastFailure(VIP, "")
	}
	for _, address := range s.Readers {
		if id := Reader(address); c.Has(id) && c.Holder(id) == "" {
			return "the floating IP " + address + " is not started" + c.LastFailure(id, "")
		}
	}
	for _, node := range nodes {
		if id := FenceDevice(node); s.HasFencing() && c.Holder(id) == "" {
			return "the fence device of " + node + " is not started" + c.LastFailure(id, "")
		}
	}
	return ""
}
