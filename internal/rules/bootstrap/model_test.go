package bootstrap

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// cluster is a small model of a Galera cluster. The data of a node are a list of entries, and its seqno is the
// length of the list. A crash deletes the entries that the server has not flushed.
type cluster struct {
	*rand.Rand
	nodes     []*node
	primary   []*node      // the members of the primary component, including joiners
	last      *view        // the last primary view
	acked     map[int]bool // the acknowledged writes
	writes    int
	histories int
	history   string          // the UUID at the last bootstrap
	former    map[string]bool // the UUIDs of replaced clusters
	twoNode   bool
	restored  bool // an older CIB was restored since the last bootstrap
	tracing   bool
	trace     []string
	failure   string
	elections int
}

// view is a primary view.
type view struct {
	members     []*node
	arbitrators int
}

func (v *view) names() []string {
	all := make([]string, 0, len(v.members))
	for _, n := range v.members {
		all = append(all, n.name)
	}
	return all
}

// entry is a write or a view in the data of a node.
type entry struct {
	write int // the number of the write; 0: this is a view
	view  *view
}

// disk is the data directory of a node.
type disk struct {
	uuid        string
	log         []entry
	gvwstate    *view // written when a view is delivered, deleted by an orderly stop
	safe        bool
	interrupted bool
	denied      bool // a state transfer was interrupted
	ddl         bool // a DDL statement was interrupted
	claimed     int  // the seqno in the data of an interrupted state transfer
	unreadable  bool
}

// node is a node with its data, its server and its agent.
type node struct {
	disk
	name     string
	oldAgent bool    // an earlier version of the agent, which reports no view
	on       bool    // the node is online
	up       bool    // the server runs
	synced   bool    // the server has all data of the cluster
	flushed  int     // the number of flushed entries
	received []entry // all entries of the last run of the server, flushed or not
	hidden   *disk   // the data on a volume that is not mounted

	history  History
	outdated History // the record before the node joined again, which an older CIB has
	viewRead bool
	ignored  bool
}

// newCluster returns a cluster of two to five nodes, which are online and have no data yet.
func newCluster(seed uint64) *cluster {
	c := &cluster{Rand: rand.New(rand.NewPCG(seed, 0)), acked: map[int]bool{}, former: map[string]bool{}}
	size := 2 + c.IntN(4)
	c.twoNode = size == 2 && c.chance(50)
	old := c.chance(20)
	for i := range size {
		c.nodes = append(c.nodes, &node{name: fmt.Sprintf("db%d", i+1), on: true, oldAgent: old && c.chance(40)})
	}
	return c
}

func (c *cluster) chance(percent int) bool { return c.IntN(100) < percent }

// some returns random nodes, each with a probability of percent.
func (c *cluster) some(nodes []*node, percent int) []*node {
	return slices.DeleteFunc(slices.Clone(nodes), func(*node) bool { return !c.chance(percent) })
}

// without returns the nodes that are not in others.
func without(nodes, others []*node) []*node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return slices.Contains(others, n) })
}

// note adds a line to the trace, if there is one.
func (c *cluster) note(format string, args ...any) {
	if c.tracing {
		c.trace = append(c.trace, fmt.Sprintf(format, args...))
	}
}

// fail stores why the test fails. Only the first failure counts.
func (c *cluster) fail(format string, args ...any) {
	if c.failure == "" {
		c.failure = fmt.Sprintf(format, args...)
		c.note("FAILED: %s", c.failure)
	}
}

// String returns the name of the node, for the trace.
func (n *node) String() string { return n.name }

// donor returns a synced member; nil if there is none.
func (c *cluster) donor() *node {
	i := slices.IndexFunc(c.primary, func(n *node) bool { return n.synced })
	if i < 0 {
		return nil
	}
	return c.primary[i]
}

// write adds an acknowledged write to the synced nodes among members.
func (c *cluster) write(members []*node) {
	c.writes++
	for _, n := range members {
		if n.synced {
			n.log = append(slices.Clip(n.log), entry{write: c.writes})
		}
	}
	c.acked[c.writes] = true
}

// flush flushes a random number of entries.
func (c *cluster) flush(n *node) { n.flushed += c.IntN(len(n.log) - n.flushed + 1) }

// install forms a view. Sometimes members crash before they store it. Then the others form the next view
// without them.
func (c *cluster) install(members []*node, arbitrators int) {
	v := &view{members: members, arbitrators: arbitrators}
	failing := c.some(members, 10)
	if c.twoNode || len(members) < 2 || !c.chance(20) {
		failing = nil
	}
	delivered := without(members, failing)
	if !slices.ContainsFunc(delivered, func(n *node) bool { return n.synced }) {
		failing, delivered = nil, members
	}
	for _, n := range delivered {
		n.gvwstate = v
		if n.synced {
			n.log = append(slices.Clip(n.log), entry{view: v})
		}
	}
	c.primary, c.last = members, v
	c.note("view %v and %d arbitrators", members, arbitrators)
	if len(failing) > 0 {
		c.lose(failing, 0, true)
	}
}

// reform forms a view of the rest if it has the majority (have_quorum in pc_proto.cpp of Galera). left is the
// number of members that left in order.
func (c *cluster) reform(rest []*node, arbitrators, left int) {
	quorum := 2*(len(rest)+arbitrators)+left > len(c.last.members)+c.last.arbitrators
	if quorum && slices.ContainsFunc(rest, func(n *node) bool { return n.synced }) {
		c.install(rest, arbitrators)
		return
	}
	if len(rest) > 0 {
		c.note("%v non-primary", rest)
	}
	c.primary = nil
}

// lose removes members that crashed or lost the network, and the given number of arbitrators.
func (c *cluster) lose(members []*node, arbitrators int, crashed bool) {
	rest := without(c.primary, members)
	arbitrators = max(0, c.last.arbitrators-arbitrators)
	// The other members may have received a write that the lost members have not.
	if 2*(len(rest)+arbitrators) > len(c.last.members)+c.last.arbitrators && c.chance(30) {
		c.write(rest)
	}
	for _, n := range members {
		if crashed {
			n.crash(c)
		}
	}
	c.note("lost %v, crashed %t", members, crashed)
	c.reform(rest, arbitrators, 0)
}

// crash ends the server. The entries that it has not flushed are lost.
func (n *node) crash(c *cluster) {
	n.ddl = n.synced && c.chance(15)
	n.received = n.log
	n.log = n.log[:min(n.flushed, len(n.log))]
	n.up, n.synced, n.interrupted, n.viewRead = false, false, true, false
	c.note("%s crashed at %d, in a DDL statement %t", n.name, len(n.log), n.ddl)
}

// stop stops the server in order. Then the data are complete, unless the server was joining, or was killed after
// it had left the cluster. The model assumes that the server had stored its last view.
func (n *node) stop(c *cluster) {
	member := slices.Contains(c.primary, n)
	killed := n.synced && c.chance(10)
	n.safe = member && n.synced && !killed && len(c.last.members) == 1 && c.last.arbitrators == 0
	n.interrupted = !member
	n.received, n.gvwstate = n.log, nil
	for killed && len(n.log) > n.flushed && n.log[len(n.log)-1].view == nil && c.chance(80) {
		n.log = n.log[:len(n.log)-1]
	}
	n.flushed = len(n.log)
	n.up, n.synced, n.viewRead = false, false, false
	c.note("%s stopped at %d, safe %t, killed %t", n.name, len(n.log), n.safe, killed)
}

// leave stops members in order.
func (c *cluster) leave(members []*node) {
	for _, n := range members {
		n.stop(c)
	}
	c.reform(without(c.primary, members), c.last.arbitrators, len(members))
}

// admit starts a server as a joiner. If its data conflict with the cluster, the agent replaces them; Galera
// compares only the UUID.
func (c *cluster) admit(n *node) {
	donor := c.donor()
	if n.uuid == "" || n.denied || n.ddl || n.unreadable || c.report(n).Conflict(donor.uuid) != "" {
		n.disk = disk{denied: true, claimed: c.IntN(len(donor.log) + 1)}
	} else if !isPrefix(n.log, donor.log) {
		c.fail("%s joins at %d with writes that the cluster lacks", n.name, len(n.log))
	}
	if n.history.Bypassed {
		n.outdated = n.history
	}
	if !n.oldAgent || n.history.UUID != "" { // an agent that keeps records also marks them
		n.history = History{UUID: donor.uuid, Joining: true}
	}
	// The model never mounts the old volume again after the node has joined with another one.
	n.hidden = nil
	n.up, n.synced, n.safe, n.flushed = true, false, false, len(n.log)
	c.note("%s joins, state transfer %t", n.name, n.denied)
	c.install(append(slices.Clip(c.primary), n), c.last.arbitrators)
	if n.outdated.Bypassed { // so an operator cannot restore the old record before the others have flushed the view
		for _, member := range c.primary {
			member.flushed = len(member.log)
		}
	}
}

// transfer continues the state transfer of a joiner, and may complete it.
func (c *cluster) transfer(n *node) {
	donor := c.donor()
	if !n.denied && c.chance(40) {
		n.log = donor.log[:len(n.log)+c.IntN(len(donor.log)-len(n.log)+1)]
		c.flush(n)
		return
	}
	if n.denied {
		n.flushed = len(donor.log)
	}
	n.denied, n.uuid, n.log, n.synced = false, donor.uuid, donor.log, true
	c.note("%s synced at %d", n.name, len(n.log))
	if c.chance(70) {
		n.record()
	}
}

// record writes the record of a synced node, as the monitor does.
func (n *node) record() {
	if !n.oldAgent || n.history.Joining {
		n.history = History{UUID: n.uuid}
	}
}

func isPrefix(log, of []entry) bool { return len(log) <= len(of) && slices.Equal(log, of[:len(log)]) }

// report returns the report that the agent of a node publishes.
func (c *cluster) report(n *node) Node {
	r := Node{Name: n.name, Ignored: n.ignored, History: n.history}
	if !n.on {
		return r
	}
	r.State = Online
	if n.unreadable {
		r.Unreadable = true
		return r
	}
	r.Reported, r.Position = true, NoPosition()
	r.NoGrastate, r.Denied = n.denied || n.ddl || n.uuid == "", n.denied || n.ddl
	switch {
	case n.denied && (n.claimed%2 == 0 || n.history.UUID == ""):
	case n.denied:
		r.Position = Position{UUID: n.history.UUID, Seqno: int64(n.claimed)}
	case n.uuid != "":
		r.Position = Position{UUID: n.uuid, Seqno: int64(len(n.log))}
	}
	r.Interrupted = n.interrupted && !r.NoGrastate
	r.View = n.lastView()
	return r
}

// newHistory returns the UUID for a new cluster.
func (c *cluster) newHistory() string {
	c.histories++
	return fmt.Sprintf("%c%07d-0000-0000-0000-000000000000", "abcdef"[(c.histories-1)%6], c.histories)
}

// lastView returns the view in the node's report.
func (n *node) lastView() View {
	if n.safe {
		return View{Seqno: int64(len(n.log)), Members: []string{n.name}}
	}
	if n.oldAgent || !n.viewRead {
		return View{}
	}
	return n.storedView()
}

// storedView returns the view that the agent reads from the server's tables and compares with gvwstate.dat.
func (n *node) storedView() View {
	for i, e := range slices.Backward(n.log) {
		if e.view == nil {
			continue
		}
		if n.gvwstate != nil && n.gvwstate != e.view {
			break
		}
		return View{Seqno: int64(i + 1), Members: e.view.names(), Arbitrator: e.view.arbitrators > 0}
	}
	if n.gvwstate == nil {
		return View{}
	}
	members := n.gvwstate.names()
	for _, e := range slices.Backward(n.log) { // the agent reports the members of both views
		if e.view != nil {
			members = slices.Compact(slices.Sorted(slices.Values(append(members, e.view.names()...))))
			break
		}
	}
	return View{Seqno: int64(len(n.log) + 1), Members: members, Arbitrator: n.gvwstate.arbitrators > 0}
}
