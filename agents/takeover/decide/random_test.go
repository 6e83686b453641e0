package decide

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// TestRandomEvents mixes faults, changes of an administrator and late messages. When all is calm, exactly one node has
// the address, and it is the one that Pacemaker names. Meanwhile, a server that knows that it is not primary has no lease,
// and at most one node commits for clients of the address.
func TestRandomEvents(t *testing.T) {
	events := strings.Fields(`exclude exclude notice notice rejoin rejoin rejoin kill launch power-off outage stall resume resume
		exchange exchange exchange simulate simulate act act second second settle ban prefer maintenance disable lag lag lose fencing`)
	leases := 0
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 0))
		withoutService := []string{"", "", "", "db1", "db2", "db3"}[r.IntN(6)]
		m := newModel(3+2*r.IntN(2), withoutService)
		fail := func(problem string) {
			t.Fatalf("seed %d: %s; the address is on %q, and Pacemaker names %q\n%s", seed, problem, m.addresses(), m.cib.holder.Node, strings.Join(m.history, "\n"))
		}
		for range 40 {
			m.run(events[r.IntN(len(events))], m.nodes[r.IntN(len(m.nodes))].name)
			if writers := m.writers(); len(writers) > 1 && withoutService == "" {
				fail(strings.Join(writers, " and ") + " commit")
			}
			for _, n := range m.nodes {
				if n.address == Leased {
					leases++
					if n.server.State != Primary {
						fail(n.name + " has a lease, but is not primary")
					}
				}
			}
		}
		m.isFencingBroken = false
		m.run("resume", "")
		m.configure(func(c *modelCIB) { c.isMaintenance, c.isDisabled, c.banned[m.nodes[0].name] = false, false, false })
		for _, n := range m.nodes {
			if n.isLagging {
				m.run("lag", n.name)
			}
			m.run("rejoin", n.name)
		}
		m.settle()
		starts := m.starts
		if m.cib.holder.Node == "" || m.addresses() != m.cib.holder.Node {
			fail("the cluster is calm")
		}
		if m.settle(); m.starts != starts {
			fail("the address goes on moving")
		}
	}
	if leases < 1000 {
		t.Errorf("the runs had a lease after only %d events; they do not test the takeover", leases)
	}
}
