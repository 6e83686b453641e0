package bootstrap

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var schedules = flag.Uint64("schedules", 3000, "how many random schedules to run with fixed seeds, and as many with new seeds")

// TestRandomSchedules runs elections in the model, between random events. Half of the seeds are the same in
// each run.
func TestRandomSchedules(t *testing.T) {
	first := uint64(time.Now().UnixNano())
	t.Logf("new schedules from seed %d", first)
	elections := 0
	for i := range *schedules {
		for _, seed := range []uint64{i, first + i} {
			c := runSchedule(seed, false)
			if c.failure != "" {
				t.Fatalf("%s\nseed %d", strings.Join(runSchedule(seed, true).trace, "\n"), seed)
			}
			elections += c.elections
		}
	}
	t.Logf("%d elections in %d schedules", elections, 2**schedules)
}

// runSchedule runs random events on a new cluster until one fails, at most 89. The same seed leads to the same events.
func runSchedule(seed uint64, tracing bool) *cluster {
	c := newCluster(seed)
	c.tracing = tracing
	for range 30 + c.IntN(60) {
		if c.failure != "" {
			break
		}
		if c.primary != nil {
			c.runningEvent()
		} else {
			c.stoppedEvent()
		}
	}
	return c
}

// runningEvent is a random event while a primary component exists.
func (c *cluster) runningEvent() {
	n := c.nodes[c.IntN(len(c.nodes))]
	member := slices.Contains(c.primary, n)
	switch event := c.IntN(100); {
	case event < 30:
		c.write(c.primary)
	case event < 50 && member && n.synced:
		c.flush(n)
	case event < 62 && member && !n.synced:
		c.transfer(n)
	case event < 62 && !member && n.up:
		n.stop(c)
	case event < 62 && !member && n.on:
		c.admit(n)
	case event < 70 && member && n.synced:
		n.record()
	case event < 78:
		c.leave(c.some(c.primary, 40))
	case event < 84:
		c.lose(c.some(c.primary, 40), c.IntN(2), true)
	case event < 87:
		c.lose(slices.Clone(c.primary), 0, true)
	case event < 91:
		c.lose(c.some(c.primary, 40), c.IntN(2), false)
	case event < 94:
		c.install(c.primary, c.IntN(3))
	case !n.up:
		c.changeNode(n)
	}
}

// changeNode is a random event on a node whose server is down.
func (c *cluster) changeNode(n *node) {
	switch event := c.IntN(100); {
	case event < 40 || !n.on:
		n.on = !n.on
		c.note("%s on %t", n.name, n.on)
	case event < 50 && n.hidden != nil:
		n.disk, n.hidden, n.viewRead = *n.hidden, nil, false
		c.note("%s: the old volume is mounted again", n.name)
	case event < 60 && n.hidden == nil && n.uuid != "" && n.history.UUID != "":
		old := n.disk
		n.disk, n.hidden, n.viewRead = disk{}, &old, false
		if c.chance(40) {
			n.disk = disk{uuid: c.newHistory(), log: make([]entry, c.IntN(100)), safe: c.chance(50)}
		}
		c.note("%s: another volume is mounted, history %.1s", n.name, n.uuid)
	case event < 70:
		n.unreadable = !n.unreadable
		c.note("%s unreadable %t", n.name, n.unreadable)
	}
}

// stoppedEvent is a random event while no primary component exists: the members of the last view reconnect, a
// node changes, or the agents hold an election.
func (c *cluster) stoppedEvent() {
	n := c.nodes[c.IntN(len(c.nodes))]
	switch event := c.IntN(100); {
	case event < 5 && c.last != nil && !slices.ContainsFunc(c.last.members,
		func(n *node) bool { return !n.up || !n.synced || n.gvwstate != c.last }):
		c.note("the members of the last view reconnect")
		c.install(c.last.members, c.last.arbitrators)
	case event < 40 && !n.up:
		c.changeNode(n)
	case event < 43 && n.up:
		n.crash(c)
	case event < 45:
		c.restoreCIB()
	case event < 50:
	default:
		c.elect()
	}
}

// restoreCIB simulates an operator who restores a CIB from before the bypassed nodes joined again. This is possible
// only if no server runs.
func (c *cluster) restoreCIB() {
	if slices.ContainsFunc(c.nodes, func(n *node) bool { return n.up }) {
		return
	}
	for _, n := range c.nodes {
		n.ignored = false // a transient attribute
		if n.outdated.Bypassed {
			n.history, c.restored = n.outdated, true
			c.note("an older CIB is restored, in which %s is bypassed at %d", n.name, n.history.BypassedAt)
		}
	}
}

// elect holds an election. Then the elected node bootstraps, or an operator may intervene.
func (c *cluster) elect() {
	for _, n := range c.nodes {
		if n.up {
			n.stop(c)
		}
	}
	around := Conditions{Quorate: true, TwoNode: c.twoNode}
	nodes, d := c.decide(around)
	if c.tracing {
		c.note("%s%s", formatNodes(nodes), formatDecision(d))
	}
	c.checkWait(nodes, d)
	if d.Verdict == Elect {
		winner := c.find(d.Node)
		c.checkWinner(winner, nodes, d)
		c.bootstrap(winner, nodes, View{}, d.Bypassed)
		c.checkSecond(winner, nodes, around)
		return
	}
	switch {
	case d.Remedy == GiveUpData && !c.restored && c.chance(20): // see "What remains" in DESIGN.md
		for _, name := range d.Missing {
			c.find(name).ignored = true
		}
		c.note("the operator gives up %v", d.Missing)
	case d.Remedy == ChooseNode && c.chance(20) || c.chance(2):
		n := c.nodes[c.IntN(len(c.nodes))]
		if n.on && n.uuid != "" && !n.denied && !n.unreadable && !c.former[n.uuid] {
			c.choose(n)
		}
	}
}

// choose simulates an operator who chooses n to bootstrap, and may have started its server by hand before.
func (c *cluster) choose(n *node) {
	if !n.oldAgent && !n.ddl && c.chance(50) {
		c.runByHand(n)
	}
	c.note("the operator chooses %s", n.name)
	var nodes []Node
	var others []string
	for _, other := range c.nodes {
		nodes = append(nodes, c.report(other))
		if other != n {
			others = append(others, other.name)
		}
	}
	c.bootstrap(n, nodes, n.storedView(), others)
}

// runByHand simulates an operator who starts the server of n without the others (galera_new_cluster). Clients write
// to it. Then it stops in order.
func (c *cluster) runByHand(n *node) {
	c.note("the operator starts the server of %s at %d", n.name, len(n.log))
	n.up, n.synced, n.flushed = true, true, len(n.log)
	c.install([]*node{n}, 0)
	for range c.IntN(20) {
		c.write(c.primary)
	}
	c.leave(c.primary)
}

func (c *cluster) find(name string) *node {
	return c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.name == name })]
}

// decide returns the reports and the decision. The nodes read their last view if the decision needs it.
func (c *cluster) decide(around Conditions) ([]Node, Decision) {
	for {
		var nodes []Node
		for _, n := range c.nodes {
			nodes = append(nodes, c.report(n))
		}
		d, read := Decide(nodes, around), false
		for _, name := range d.WithoutView {
			if n := c.find(name); !n.oldAgent && !n.viewRead {
				n.viewRead, read = true, true
			}
		}
		if !read {
			return nodes, d
		}
	}
}

// bootstrap bootstraps the cluster with w, and updates the records of the nodes. view is that of a chosen node.
func (c *cluster) bootstrap(w *node, nodes []Node, view View, bypassed []string) {
	c.elections++
	if w.uuid == "" {
		w.disk = disk{uuid: c.newHistory()}
	}
	if c.history != w.uuid {
		c.former[c.history], c.history = true, w.uuid
	}
	for name, record := range BypassRecords(nodes, w.name, view, bypassed) {
		c.find(name).history = record
	}
	if w.history.UUID == "" && !w.oldAgent {
		w.history = History{UUID: w.uuid}
	}
	kept := map[int]bool{}
	for _, e := range w.log {
		kept[e.write] = c.acked[e.write]
	}
	c.acked = kept
	for _, n := range c.nodes {
		n.ignored, n.outdated = false, History{}
	}
	c.restored = false
	w.up, w.synced, w.safe, w.ddl, w.flushed = true, true, false, false, len(w.log)
	if c.chance(10) {
		w.gvwstate, c.last = nil, nil
		w.crash(c) // before its first view, so it ran no DDL statement
		w.ddl = false
		return
	}
	c.install([]*node{w}, 0)
	for _, n := range without(c.nodes, []*node{w}) {
		if n.history == (History{UUID: w.uuid}) {
			n.history.Joining = true
		}
	}
}

// checkWinner fails if another node has an acknowledged write that the winner lacks, unless the operator gave
// up the data of that node.
func (c *cluster) checkWinner(w *node, nodes []Node, d Decision) {
	has := map[int]bool{}
	for _, e := range w.log {
		has[e.write] = true
	}
	for i, n := range c.nodes {
		excluded := slices.ContainsFunc(d.Excluded, func(e Exclusion) bool { return e.Node == n.name })
		if n == w || n.ignored && (!nodes[i].hasData() || excluded) {
			continue
		}
		log := n.log
		if n.hidden != nil {
			log = append(slices.Clip(log), n.hidden.log...)
		}
		for _, e := range log {
			accepted := c.twoNode && slices.Contains(d.Bypassed, n.name) && slices.Contains(w.received, e)
			if c.acked[e.write] && !has[e.write] && !accepted {
				c.fail("%s is elected without write %d, which %s has", w.name, e.write, n.name)
				return
			}
		}
	}
}

// checkSecond fails if a second node is elected while the winner bootstraps, or is lost and not fenced.
func (c *cluster) checkSecond(w *node, nodes []Node, around Conditions) {
	for _, state := range []State{Online, Unclean} {
		again := slices.Clone(nodes)
		i := slices.IndexFunc(again, func(n Node) bool { return n.Name == w.name })
		again[i] = Node{Name: w.name, State: state, History: w.history}
		if d := Decide(again, around); d.Verdict == Elect {
			c.fail("%s is elected while %s bootstraps", d.Node, w.name)
		}
	}
}

// checkWait fails if the election waits although all members of the last primary view have reported their
// data and have stored that view. Joiners need not report: they have acknowledged nothing, and had no majority
// alone. But a joiner that would win may be synced, if its record was not written in time.
func (c *cluster) checkWait(nodes []Node, d Decision) {
	newest := Node{Position: NoPosition()} // of the nodes that are neither joining nor bypassed
	for _, n := range nodes {
		if n.Position.UUID == c.history && !n.History.Joining && !n.History.Bypassed && n.Position.Seqno > newest.Position.Seqno {
			newest = n
		}
	}
	if d.Verdict != Wait || c.last == nil || c.restored || slices.ContainsFunc(nodes, func(n Node) bool {
		return n.History.Joining && n.Position.UUID == c.history && (n.Position.Seqno > newest.Position.Seqno ||
			n.Position == newest.Position && newest.NoGrastate && !n.NoGrastate)
	}) {
		return
	}
	recorded, joiners, stopped := false, 0, 0
	for i, n := range c.nodes {
		recorded = recorded || n.history.UUID != ""
		if !slices.Contains(c.last.members, n) {
			continue
		}
		if nodes[i].isPartialCopy() || n.history.Joining && nodes[i].Position.IsKnown() && n.uuid == c.history {
			joiners++
			continue
		}
		if !nodes[i].Interrupted {
			stopped++
		}
		stored := slices.ContainsFunc(n.log, func(e entry) bool { return e.view == c.last })
		if !nodes[i].Reported || n.oldAgent || !stored {
			return
		}
	}
	if joiners > 0 && (c.last.arbitrators > 0 || 2*joiners+stopped > len(c.last.members)) {
		return
	}
	if recorded {
		c.fail("the election waits for %v, but does not need their data", d.Missing)
	}
}

// formatNodes returns the reports in the format of testdata.
func formatNodes(nodes []Node) string {
	var b strings.Builder
	b.WriteString("election\n")
	for _, n := range nodes {
		fmt.Fprintf(&b, "%s  %s", n.Name, map[State]string{Online: "online ", Offline: "offline"}[n.State])
		switch {
		case n.Unreadable:
			b.WriteString(" unreadable")
		case !n.Reported:
			b.WriteString(" -")
		case n.Position.IsNone():
			b.WriteString(" none")
		default:
			fmt.Fprintf(&b, " %s:%d", strings.ToUpper(n.Position.UUID[:1]), n.Position.Seqno)
		}
		if n.View.isKnown() {
			fmt.Fprintf(&b, " view=%d:%s", n.View.Seqno, strings.Join(n.View.Members, ","))
			if n.View.Arbitrator {
				b.WriteString("+arbitrator")
			}
		}
		switch h := n.History; {
		case h.Joining:
			fmt.Fprintf(&b, " joining=%s", strings.ToUpper(h.UUID[:1]))
		case h.Bypassed:
			fmt.Fprintf(&b, " bypassed=%s:%d", strings.ToUpper(h.UUID[:1]), h.BypassedAt)
		case h.UUID != "":
			fmt.Fprintf(&b, " record=%s", strings.ToUpper(h.UUID[:1]))
		}
		for _, m := range []struct {
			set  bool
			name string
		}{
			{n.Denied, "denied"}, {n.NoGrastate && !n.Denied, "no-grastate"},
			{n.Interrupted, "interrupted"}, {n.Ignored, "ignored"},
		} {
			if m.set {
				b.WriteString(" " + m.name)
			}
		}
		b.WriteString("\n")
	}
	return b.String()
}
