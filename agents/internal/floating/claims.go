package floating

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"holdfast/cib"
	"holdfast/internal/rules/nodestate"
)

// Claim is another node that has a floating IP, as far as the CIB shows.
type Claim struct {
	Node string
	// Server is the name of its server in Galera's views. It is "" if no service has published the name. Such a node does
	// not give the address up by itself.
	Server string
	IsLost bool // Pacemaker cannot stop the resource there, and has not fenced the node
}

// Nodes is the state of the nodes, as one of them has it.
type Nodes struct {
	cib.State
	Own string
	// Remembered has the values of [nodestate.Member] by node. Pacemaker deletes the attributes of a lost node.
	Remembered map[string]string
	// Awaited is the holder for which this node waits. If Pacemaker starts there again, it has no history until its probe.
	Awaited string
}

// IsOnline reports whether Pacemaker runs on a node.
func (n Nodes) IsOnline(node string) bool {
	return slices.ContainsFunc(n.NodeStates, func(s cib.NodeState) bool { return s.Name == node && s.Online })
}

// Values returns the values of a transient attribute on the online nodes.
func (n Nodes) Values(name string) map[string]string {
	values := map[string]string{}
	for _, a := range n.Attributes {
		if a.Transient && a.Name == name && n.IsOnline(a.Node) {
			values[a.Node] = a.Value
		}
	}
	return values
}

// Scores returns the scores that the online nodes have published for a resource.
func (n Nodes) Scores(resource string) map[string]int {
	scores := map[string]int{}
	for node, value := range n.Values(nodestate.Name(resource, nodestate.Takeover)) {
		scores[node], _ = strconv.Atoi(value) // any other value counts as no score
	}
	return scores
}

// Servers returns the names of the servers by node, as far as they are published or remembered.
func (n Nodes) Servers() map[string]string {
	servers := map[string]string{}
	maps.Copy(servers, n.Remembered)
	maps.Copy(servers, n.Values(nodestate.Member))
	return servers
}

// Running returns the nodes on which Pacemaker has started or found a resource, and has not completed its stop. Pacemaker
// keeps the history of a lost node until that node is fenced or returns.
func (n Nodes) Running(resource string) (nodes []string) {
	const notInstalled, notConfigured, notRunning = 5, 6, 7 // exit statuses of OCF
	for _, o := range n.Operations {
		isStopped := o.Action == "stop" && !o.Pending() && o.RC == 0 ||
			o.Probe() && (o.Pending() || slices.Contains([]int{notInstalled, notConfigured, notRunning}, o.RC))
		if o.Entry == resource+"_last_0" && !isStopped {
			nodes = append(nodes, o.Node)
		}
	}
	return nodes
}

// Claims returns the other nodes on which a resource runs, or that have a lease of it.
func (n Nodes) Claims(resource string) (claims []Claim) {
	nodes := n.Running(resource)
	isKnown := func(o cib.Operation) bool {
		return o.Node == n.Awaited && o.Entry == resource+"_last_0" && !o.Pending()
	}
	if n.IsOnline(n.Awaited) && !slices.ContainsFunc(n.Operations, isKnown) {
		nodes = append(nodes, n.Awaited)
	}
	for node, score := range n.Scores(resource) {
		if score >= nodestate.LeaseScore {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	for _, node := range slices.Compact(nodes) {
		if node != n.Own {
			claims = append(claims, Claim{Node: node, Server: n.Servers()[node], IsLost: !n.IsOnline(node)})
		}
	}
	return claims
}

// Rival returns a claim whose node may be in Galera's primary view, and so may still serve the address. peers are the
// names of the other servers in that view; "" stands for a server whose name is not known yet.
func (n Nodes) Rival(claims []Claim, peers []string) (rival Claim, exists bool) {
	servers := n.Servers()
	isStranger := func(name string) bool { // by default, a server has the name of its node
		return !slices.ContainsFunc(n.NodeStates, func(s cib.NodeState) bool { return cmp.Or(servers[s.Name], s.Name) == name })
	}
	for _, c := range claims {
		mayBeHere := func(name string) bool {
			return name == "" || name == cmp.Or(c.Server, c.Node) || c.Server == "" && isStranger(name)
		}
		if slices.ContainsFunc(peers, mayBeHere) {
			return c, true
		}
	}
	return Claim{}, false
}
