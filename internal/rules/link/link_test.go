package link

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// fault reports whether a packet between two nodes is lost.
type fault func(r *rand.Rand, from, to int, isLarge bool) bool

// cluster is three nodes that test their links. Galera is not simulated: a test says which servers are primary.
type cluster struct {
	t      *testing.T
	random *rand.Rand
	now    time.Time
	nodes  [3]node
}

type node struct {
	Server
	state       State
	meters      [3]Meter
	peers       [3]Peer
	number      uint16
	due         time.Time
	hasNoReport bool // its service does not run
}

func name(i int) string { return fmt.Sprint("db", i+1) }

func newCluster(t *testing.T, seed uint64) *cluster {
	c := &cluster{t: t, random: rand.New(rand.NewPCG(seed, 0)), now: time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)}
	for i := range c.nodes {
		c.nodes[i].Server = Server{Exists: true, IsManaged: true, Names: []string{name(i)}}
		c.nodes[i].due = c.now.Add(time.Duration(c.random.IntN(1000)) * time.Millisecond)
	}
	c.run(10*time.Second, none)
	return c
}

// run returns the nodes that are out at the end. It fails the test if two are out at any time.
func (c *cluster) run(d time.Duration, loses fault) (out string) {
	c.t.Helper()
	for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(TestInterval) {
		out = ""
		for i := range c.nodes {
			if n := &c.nodes[i]; !n.hasNoReport && !c.now.Before(n.due) {
				c.round(i, loses)
			}
			if c.nodes[i].state.IsOut {
				out += name(i)
			}
		}
		if len(out) > len("db1") {
			c.t.Fatalf("%s are out", out)
		}
	}
	return out
}

func (c *cluster) round(i int, loses fault) {
	n := &c.nodes[i]
	report := Report{Host: name(i)}
	var peers []Peer
	for j := range c.nodes {
		if other := c.nodes[j]; n.Exists && !n.IsNonPrimary && !other.IsNonPrimary && !other.state.IsOut {
			report.Members = append(report.Members, name(j))
		}
		if p := &n.peers[j]; j != i {
			if p.Host, p.Link = name(j), n.meters[j].Judge(c.now); p.Link.IsProven {
				report.Reaches = append(report.Reaches, p.Host)
			}
			peers = append(peers, *p)
		}
	}
	n.state, n.number, n.due = Next(n.state, n.Server, peers, c.now), n.number+1, c.now.Add(time.Second)
	if report.IsOut, report.Asks = n.state.IsOut, n.state.Asks; n.state.MustTest {
		n.due = c.now
	}
	for j := range c.nodes {
		n.meters[j].Sent(n.number, c.now)
		for _, isLarge := range []bool{false, true} {
			if j == i || loses(c.random, i, j, isLarge) {
				continue
			}
			if other := &c.nodes[j]; !isLarge {
				if other.peers[i].Report, other.peers[i].Received = report, c.now; report.Asks {
					other.due = c.now
				}
			}
			if !loses(c.random, j, i, isLarge) {
				n.meters[j].Answered(n.number, isLarge)
			}
		}
	}
}

func none(*rand.Rand, int, int, bool) bool { return false }

// between returns a fault on the links whose two ends are both in one of the lists. Of 100 packets, it loses small and large ones.
func between(small, large int, links ...[]int) fault {
	return func(r *rand.Rand, from, to int, isLarge bool) bool {
		isOn := slices.ContainsFunc(links, func(ends []int) bool { return slices.Contains(ends, from) && slices.Contains(ends, to) })
		return isOn && (isLarge && r.IntN(100) < large || !isLarge && r.IntN(100) < small)
	}
}

func ofDB3(small, large int) fault { return between(small, large, []int{0, 2}, []int{1, 2}) }

func TestWhoStaysOut(t *testing.T) {
	excluded := func(c *cluster) { c.nodes[2].IsNonPrimary = true }
	for title, x := range map[string]struct {
		prepare    func(*cluster)
		fault      fault
		out, alarm string // the latter on db3
	}{
		"large packets":          {excluded, ofDB3(0, 100), "db3", "stays out: the link to db1 and db2 loses large packets"},
		"a tenth of all":         {excluded, ofDB3(10, 10), "db3", "stays out: the link to db1 and db2 loses"},
		"a third of all":         {excluded, ofDB3(33, 33), "db3", "stays out: "},
		"only one direction":     {excluded, func(_ *rand.Rand, _, to int, isLarge bool) bool { return isLarge && to == 2 }, "db3", "large packets"},
		"no server":              {func(c *cluster) { c.nodes[2].Exists = false }, ofDB3(0, 100), "db3", "stays out"},
		"one older peer":         {func(c *cluster) { excluded(c); c.nodes[0].hasNoReport = true }, ofDB3(0, 100), "db3", "stays out"},
		"two older peers":        {func(c *cluster) { excluded(c); c.nodes[0].hasNoReport, c.nodes[1].hasNoReport = true, true }, ofDB3(0, 100), "", "large packets"},
		"Galera copes":           {func(*cluster) {}, ofDB3(0, 100), "", "large packets"},
		"maintenance mode":       {func(c *cluster) { excluded(c); c.nodes[2].IsManaged = false }, ofDB3(0, 100), "", "large packets"},
		"no majority without it": {func(c *cluster) { excluded(c); c.nodes[1].IsNonPrimary = true }, ofDB3(0, 100), "", "large packets"},
		"one link":               {excluded, between(0, 100, []int{0, 2}), "", "the link to db1 loses large"},
		"all links":              {excluded, between(0, 100, []int{0, 1, 2}), "", "large packets"},
		"a tenth on all links":   {excluded, between(10, 10, []int{0, 1, 2}), "", "loses"},
		"an outage":              {excluded, ofDB3(100, 100), "", ""},
	} {
		t.Run(title, func(t *testing.T) {
			for seed := range uint64(5) {
				c := newCluster(t, seed)
				x.prepare(c)
				early, late, alarm := c.run(5*time.Second, x.fault), c.run(20*time.Second, x.fault), c.nodes[2].state.Problem
				if early != x.out || late != x.out || !strings.Contains(alarm, x.alarm) || x.alarm == "" && alarm != "" {
					t.Fatalf("seed %d: %q is out, then %q, with the alarm %q", seed, early, late, alarm)
				}
				if out := c.run(8*time.Second, none); out != "" || c.nodes[2].state.Problem != "" {
					t.Fatalf("seed %d: after the repair, %q is out: %+v", seed, out, c.nodes[2].state)
				}
			}
		})
	}
}

func TestNodeReturnsIfItIsNeeded(t *testing.T) {
	c, fault := newCluster(t, 1), ofDB3(0, 100)
	for _, step := range []struct {
		nonPrimary [3]bool
		out        string
	}{{[3]bool{2: true}, "db3"}, {[3]bool{true, true, true}, ""}, {[3]bool{}, "db3"}} {
		for i, is := range step.nonPrimary {
			c.nodes[i].IsNonPrimary = is
		}
		if out := c.run(3*time.Second, fault); out != step.out {
			t.Errorf("with the non-primary servers %v, %q is out", step.nonPrimary, out)
		}
	}
}

func TestOutageIsNoBadLink(t *testing.T) {
	c := newCluster(t, 1)
	c.nodes[2].IsNonPrimary = true
	for _, d := range []time.Duration{100 * time.Millisecond, time.Second, time.Minute} {
		if out := c.run(d, ofDB3(100, 100)) + c.run(time.Second, none); out != "" || c.nodes[2].state.Problem != "" {
			t.Errorf("after an outage of %v, %q is out: %+v", d, out, c.nodes[2].state)
		}
	}
	c.nodes[2].IsNonPrimary = false
	if c.run(15*time.Second, none); c.nodes[0].state.MustTest || c.nodes[2].state.MustTest {
		t.Error("the nodes go on testing good links")
	}
}

// All servers were non-primary a moment ago, and are primary again, so that only the links decide.
func TestNeverTwoNodes(t *testing.T) {
	for seed := range uint64(15) {
		c := newCluster(t, seed)
		for range 12 {
			var links [][]int
			for _, ends := range [][]int{{0, 1}, {0, 2}, {1, 2}} {
				if c.random.IntN(3) > 0 {
					links = append(links, ends)
				}
			}
			for i := range c.nodes {
				c.nodes[i].state.harmed = c.now
			}
			small := []int{0, 5, 30, 100}[c.random.IntN(4)]
			c.run(time.Duration(c.random.IntN(8000))*time.Millisecond, between(small, max(small, 100*c.random.IntN(2)), links...))
		}
	}
}

func TestSmallPacketsOnlyWhileNoPeerServes(t *testing.T) {
	now := time.Unix(1e9, 0)
	peers := []Peer{{Host: "a", Link: Result{Quality: LosesLarge}, Received: now}, {Host: "b", Link: Result{Quality: LosesSome}, Received: now}}
	s := Next(State{}, Server{Exists: true, IsNonPrimary: true, IsManaged: true}, peers, now)
	if !s.NeedsSmallPackets(peers[0].Link) || s.NeedsSmallPackets(peers[1].Link) {
		t.Error("without a primary peer, not exactly the link that loses large packets gets small ones")
	}
	peers[1].Report.Members = []string{"a", "b"}
	if s = Next(s, Server{Exists: true, IsManaged: true}, peers, now); s.NeedsSmallPackets(peers[0].Link) {
		t.Error("the packets stay small although a peer serves")
	}
}

func TestReconnectsOnceWhileAllAreNonPrimary(t *testing.T) {
	c := newCluster(t, 1)
	for i := range c.nodes {
		c.nodes[i].IsNonPrimary = true
	}
	var changes []string
	for range 10 * time.Second / TestInterval {
		changes = append(changes, c.run(TestInterval, ofDB3(0, 100)))
	}
	if changes = slices.Compact(changes); !slices.Equal(changes, []string{"", "db3", ""}) {
		t.Errorf("out, one after another: %q", changes)
	}
}
