package decide

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/agents/internal/floating"
	"holdfast/internal/rules/nodestate"
)

// model is a cluster with one floating IP: Galera's views, the service of each node, and a Pacemaker whose messages
// arrive late, or not at all while Corosync waits. A server that lags reports its views late, and fencing can fail.
type model struct {
	nodes []*modelNode
	cib   modelCIB
	// isStalled: Corosync waits for a node. Pacemaker does nothing, and no attribute reaches the CIB.
	isStalled       bool
	lastView        []string // the last primary view
	starts          int
	isFencingBroken bool
	history         []string
}

// modelCIB is a version of the CIB.
type modelCIB struct {
	configuration             int
	holder                    Holder
	scores                    map[string]int
	lost                      []Holder        // nodes that Corosync has lost with the resource, until they are fenced
	banned                    map[string]bool // also stands for standby
	preferred                 string          // with the score INFINITY
	isMaintenance, isDisabled bool
}

type modelNode struct {
	name                  string
	isOff                 bool
	lacksService          bool
	isRunning, isPrimary  bool       // the server
	missed                int        // primary views without the server
	view                  []string   // its last primary view, as in gvwstate.dat
	isLagging             bool       // the server reports no view, and commits nothing
	late                  [][]string // the arguments of notify for the views that it has not reported
	isLost                bool       // its Corosync stands still
	hasLeft               bool
	server                Server
	memory                Memory
	address               Address
	releaseAge            int // in seconds
	cib                   modelCIB
	forecast              Forecast
	forecastConfiguration int
	forecastHolder        string
}

// newModel returns a calm cluster with the floating IP on db1, whose successor is db2.
func newModel(size int, withoutService ...string) *model {
	m := &model{cib: modelCIB{scores: map[string]int{}, banned: map[string]bool{}}}
	for i := range size {
		name := fmt.Sprint("db", i+1)
		m.nodes = append(m.nodes, &modelNode{name: name, isRunning: true, lacksService: slices.Contains(withoutService, name)})
	}
	m.formView(m.nodes...)
	m.settle()
	return m
}

func (m *model) node(name string) *modelNode {
	return m.nodes[slices.IndexFunc(m.nodes, func(n *modelNode) bool { return n.name == name })]
}

func (m *model) log(format string, args ...any) {
	m.history = append(m.history, fmt.Sprintf(format, args...))
}

// notify runs wsrep_notify_cmd on a node.
func (m *model) notify(n *modelNode, primary string, members []string) {
	if n.lacksService {
		return
	}
	var list []string
	for _, name := range members {
		list = append(list, name+"/"+name+"/192.0.2.1:0")
	}
	n.late = append(n.late, []string{"--primary", primary, "--index", fmt.Sprint(slices.Index(members, n.name)), "--members", strings.Join(list, ",")})
	m.report(n)
}

// report passes the views of a server to its service, unless the server lags.
func (m *model) report(n *modelNode) {
	for !n.isLagging && len(n.late) > 0 {
		n.server, n.late = n.server.WithView(n.late[0]), n.late[1:]
		m.step(n)
	}
}

// lag locks a server, or lets it catch up.
func (m *model) lag(n *modelNode) {
	n.isLagging = !n.isLagging && n.isRunning
	m.report(n)
}

// formView makes these nodes the primary component. A node that rejoins first reports the views that it has missed.
func (m *model) formView(members ...*modelNode) {
	m.lastView = nil
	for _, n := range members {
		m.lastView = append(m.lastView, n.name)
	}
	for _, n := range m.nodes {
		if !slices.Contains(members, n) {
			n.isPrimary = false
			n.missed++
			continue
		}
		if !n.isPrimary && n.view != nil { // after a pause, it has not noticed
			m.notify(n, "no", []string{n.name})
		}
		for ; n.missed > 0; n.missed-- {
			m.notify(n, "yes", []string{"another"})
		}
		n.isPrimary, n.view = true, m.lastView
		m.notify(n, "yes", m.lastView)
	}
}

func (m *model) primaries() []*modelNode {
	return slices.DeleteFunc(slices.Clone(m.nodes), func(n *modelNode) bool { return !n.isPrimary })
}

// exclude removes a node from the primary component. The node does not notice it yet.
func (m *model) exclude(n *modelNode) {
	if !n.isPrimary {
		return
	}
	n.isPrimary = false
	if rest := m.primaries(); 2*len(rest) > len(m.lastView) {
		m.formView(rest...)
	} else {
		m.cutAll()
	}
}

// notice lets an excluded server find that it is alone.
func (m *model) notice(n *modelNode) {
	if n.isRunning && !n.isPrimary {
		m.notify(n, "no", []string{n.name})
	}
}

func (m *model) cutAll() {
	for _, n := range m.nodes {
		n.isPrimary = false
		m.notice(n)
	}
}

// launch starts an ended server. Its first view is non-primary.
func (m *model) launch(n *modelNode) {
	if !n.isOff && !n.isRunning {
		n.isRunning, n.server = true, Server{Exclusions: n.server.Exclusions + 1}
		m.notice(n)
	}
}

// rejoin lets a server join the primary component. Without one, all running servers form it.
func (m *model) rejoin(n *modelNode) {
	if n.isOff || n.isPrimary || n.hasLeft {
		return
	}
	m.launch(n)
	members := append(m.primaries(), n)
	if len(members) == 1 {
		members = slices.DeleteFunc(slices.Clone(m.nodes), func(n *modelNode) bool { return !n.isRunning || n.hasLeft })
	}
	m.formView(members...)
}

func (m *model) kill(n *modelNode) {
	if n.isRunning && !n.lacksService {
		n.server.State = Ended
		m.step(n)
		n.server.State = Unknown
	}
	n.isRunning, n.isLagging, n.hasLeft, n.late, n.view = false, false, false, nil, nil
	m.exclude(n)
}

func (m *model) powerOff(n *modelNode) {
	*n = modelNode{name: n.name, isOff: true, lacksService: n.lacksService, isPrimary: n.isPrimary, isLost: n.isLost}
	m.isStalled = true
	m.exclude(n)
}

// hasRival is the check of the agent before it adds the address. It reads the present CIB, and gvwstate.dat.
func (m *model) hasRival(n *modelNode) bool {
	var claims []floating.Claim
	for _, other := range m.nodes {
		isLost := slices.ContainsFunc(m.cib.lost, func(h Holder) bool { return h.Node == other.name })
		if other != n && (isLost || m.cib.holder.Node == other.name || m.cib.scores[other.name] >= nodestate.LeaseScore) {
			claims = append(claims, floating.Claim{Node: other.name, Server: other.name})
		}
	}
	peers := n.view
	if !n.isPrimary {
		peers = []string{""}
	}
	_, exists := floating.Nodes{}.Rival(claims, peers)
	return exists
}

// leave takes a holder out of the view if it is on its own, and cannot serve.
func (m *model) leave(n *modelNode) {
	if !n.isOff && !n.hasLeft && m.observe(n).MustLeave(!n.isLagging) {
		m.log("%s leaves the view", n.name)
		n.hasLeft = true
		m.step(n)
		m.exclude(n)
		m.notice(n)
	}
}

func (m *model) observe(n *modelNode) Observation {
	o := Observation{
		Node: n.name, Server: n.server, IsLate: n.server.IsLate(n.view), HasLeft: n.hasLeft, Address: n.address, IsCurrent: !n.isLost,
		IsMaintenance: n.cib.isMaintenance, IsRunning: n.cib.holder.Node == n.name, Holder: n.cib.holder, Scores: n.cib.scores,
	}
	if n.forecastConfiguration == n.cib.configuration && n.forecastHolder == n.cib.holder.Node {
		o.Forecast = n.forecast
	}
	return o
}

// step runs one decision of the service of a node, and the action of the agent.
func (m *model) step(n *modelNode) {
	if n.isOff || n.lacksService {
		return
	}
	var action Action
	action, n.memory = Next(m.observe(n), n.memory)
	if action == Lease && !m.isStalled {
		m.cib.scores[n.name] = n.memory.Score
	}
	before := n.address
	switch action {
	case Lease:
		if n.address == Leased || !m.hasRival(n) {
			n.address = Leased
		}
	case EndLease:
		if n.address == Leased {
			n.address = Absent
		}
	case Release, Wait:
		n.address, n.releaseAge = Released, 0
	case Restore, Reclaim:
		if action == Reclaim && m.addresses() != "" {
			break
		}
		if n.address = Started; m.hasRival(n) {
			n.address = Waiting
		}
	case None:
	}
	if n.address != before {
		m.log("%s: %s", n.name, action)
	}
}

// passSecond lets each part do its regular work once.
func (m *model) passSecond() {
	for _, n := range m.nodes {
		n.releaseAge++
		m.step(n)
		m.leave(n)
		m.exchange(n)
		m.simulate(n)
		m.exchange(n)
	}
	m.act()
}

func (m *model) settle() {
	for range 20 {
		m.passSecond()
	}
}

// addresses returns the nodes that answer for the floating IP; a lease has a star.
func (m *model) addresses() string {
	var names []string
	for _, n := range m.nodes {
		if mark, answers := map[Address]string{Started: "", Leased: "*"}[n.address]; answers {
			names = append(names, n.name+mark)
		}
	}
	return strings.Join(names, " ")
}

// writers returns the nodes on which a client of the floating IP can commit.
func (m *model) writers() (names []string) {
	for _, n := range m.nodes {
		if (n.address == Started || n.address == Leased) && n.isPrimary && len(n.late) == 0 {
			names = append(names, n.name)
		}
	}
	return names
}
