package decide

import (
	"strings"
	"testing"

	"holdfast/internal/rules/nodestate"
)

// play runs the steps of a scenario, separated by semicolons. "= db2*" requires that exactly these nodes have the
// address, and "starts 1" that Pacemaker has started the resource so often since the first step.
func play(t *testing.T, m *model, script string) {
	t.Helper()
	m.starts, m.history = 0, nil
	m.cib.holder.Start = "first"
	m.settle()
	for step := range strings.SplitSeq(script, ";") {
		verb, argument, _ := strings.Cut(strings.TrimSpace(step), " ")
		switch verb {
		case "=":
			if got := m.addresses(); got != argument {
				t.Fatalf("the address is on %q, want %q; history:\n%s", got, argument, strings.Join(m.history, "\n"))
			}
		case "starts":
			if got := string(rune('0' + m.starts)); got != argument {
				t.Fatalf("%s starts, want %s; history:\n%s", got, argument, strings.Join(m.history, "\n"))
			}
		default:
			m.run(verb, argument)
		}
		if writers := m.writers(); len(writers) > 1 {
			t.Fatalf("%v both commit; history:\n%s", writers, strings.Join(m.history, "\n"))
		}
	}
}

// run lets an event happen. node is ignored by events of the whole cluster.
func (m *model) run(event, node string) {
	m.log("-- %s %s", event, node)
	map[string]func(){
		"exclude":     func() { m.exclude(m.node(node)) },
		"notice":      func() { m.notice(m.node(node)) },
		"rejoin":      func() { m.rejoin(m.node(node)) },
		"kill":        func() { m.kill(m.node(node)) },
		"launch":      func() { m.launch(m.node(node)) },
		"power-off":   func() { m.powerOff(m.node(node)) },
		"exchange":    func() { m.exchange(m.node(node)) },
		"simulate":    func() { m.simulate(m.node(node)) },
		"lag":         func() { m.lag(m.node(node)) },
		"lose":        func() { m.lose(m.node(node)) },
		"fencing":     func() { m.isFencingBroken = !m.isFencingBroken },
		"outage":      m.cutAll,
		"stall":       func() { m.isStalled = true },
		"resume":      m.resume,
		"act":         m.act,
		"second":      m.passSecond,
		"settle":      m.settle,
		"ban":         func() { m.configure(func(c *modelCIB) { c.banned[node] = !c.banned[node] }) },
		"prefer":      func() { m.configure(func(c *modelCIB) { c.preferred = node }) },
		"maintenance": func() { m.configure(func(c *modelCIB) { c.isMaintenance = !c.isMaintenance }) },
		"disable":     func() { m.configure(func(c *modelCIB) { c.isDisabled = !c.isDisabled }) },
	}[event]()
}

func TestScenarios(t *testing.T) {
	for _, s := range []struct {
		name           string
		size           int
		withoutService string
		script         string
	}{
		{"power cut of the holder", 3, "", "power-off db1; = db2*; settle; = db2*; resume; settle; = db2; starts 1"},
		{"power cut of another node", 3, "", "power-off db3; = db1; resume; settle; = db1; starts 0"},
		{"killed server", 3, "", "kill db1; = db2*; settle; = db2; starts 1"},
		{"paused holder returns", 3, "", "stall; exclude db1; = db1 db2*; rejoin db1; = db2*; resume; settle; = db2; starts 1"},
		{"one-way partition", 3, "", "exclude db1; notice db1; = db2*; settle; = db2; rejoin db1; settle; = db2; starts 1"},
		{"holder is non-primary before the others exclude it", 3, "", "outage; = ; rejoin db1; = db1"},
		{"flapping cable", 3, "", "stall; exclude db1; rejoin db1; = db2*; exclude db1; notice db1; rejoin db1; = db2*; resume; settle; = db2; starts 1"},
		{"whole network away", 3, "", "stall; outage; settle; = ; rejoin db1; = db1; resume; settle; = db1; starts 0"},
		{"whole network away after a takeover", 3, "", "stall; exclude db1; rejoin db1; outage; = ; rejoin db1; = ; resume; settle; = db1; starts 1"},
		{"successor dies first", 5, "", "power-off db2; resume; settle; power-off db1; = db3*; resume; settle; = db3; starts 1"},
		{"successor dies with the lease", 5, "", "power-off db1; kill db2; = ; resume; settle; = db3; starts 1"},
		{"successor is excluded with the lease", 5, "", "power-off db1; exclude db2; notice db2; = ; resume; settle; = db3"},
		{"holder and successor fail together", 5, "", "power-off db2; power-off db1; = ; resume; settle; = db3; starts 1"},
		{"two takeovers in turn", 5, "", "power-off db1; resume; settle; power-off db2; = db3*; resume; settle; = db3; starts 2"},
		{"banned node is no successor", 3, "", "ban db2; settle; power-off db1; = db3*; resume; settle; = db3"},
		{"ban just before the failure", 3, "", "ban db2; exchange db2; power-off db1; = ; settle; = ; resume; settle; = db3"},
		{"all others are banned", 3, "", "ban db2; ban db3; settle; stall; exclude db1; notice db1; = ; rejoin db1; = db1; resume; settle; = db1; starts 0"},
		{"ban during a lease", 3, "", "power-off db1; resume; ban db2; exchange db2; simulate db2; = ; settle; = db3"},
		{"disabled during a lease", 3, "", "power-off db1; resume; disable; settle; = "},
		{"holder is preferred", 3, "", "prefer db1; settle; exclude db1; notice db1; settle; = db2*; rejoin db1; second; = db2*; settle; = db1; starts 1"},
		{"start on a server that joins", 3, "", "kill db3; launch db3; prefer db3; act; act; exchange db3; = db3; rejoin db3; = db3; settle; starts 1"},
		{"holder has not seen its successor", 3, "", "prefer db1; ban db2; ban db3; settle; ban db2; exchange db2; simulate db2; exchange db2; " +
			"exclude db1; rejoin db1; = db2*; exchange db2; exchange db1; = db2*; settle; = db1; starts 1"},
		{"maintenance mode", 3, "", "maintenance; settle; exclude db1; notice db1; settle; = db1; rejoin db1; maintenance; settle; = db1; starts 0"},
		{"maintenance mode begins during a lease", 3, "", "exclude db1; notice db1; maintenance; settle; rejoin db1; settle; = db2*; maintenance; settle; = db2"},
		{"successor has reported a view without the holder, and lags", 3, "", "prefer db3; settle; kill db1; lag db2; rejoin db1; prefer; ban db3; settle; = db1; settle; = db1; starts 2"},
		{"successor lags at a power cut", 3, "", "lag db2; power-off db1; = ; lag db2; = db2*"},
		{"Corosync of the holder stands still", 3, "", "lose db1; settle; = db1; resume; settle; = db2; starts 1"},
		{"and fencing fails", 3, "", "fencing; lose db1; resume; settle; = db1; starts 1; fencing; resume; settle; = db2; starts 1"},
		{"and then it loses its power", 3, "", "fencing; lose db1; resume; settle; power-off db1; = db2; starts 1"},
		{"and then it cannot serve", 3, "", "fencing; lose db1; resume; settle; lag db1; second; = db2; lag db1; rejoin db1; settle; = db2"},
		{"and it was excluded for a moment", 3, "", "fencing; ban db2; ban db3; settle; ban db3; lose db1; exclude db1; rejoin db1; resume; = ; settle; = db3"},
		{"and the node that waits fails", 5, "", "fencing; lose db1; resume; settle; kill db2; settle; = db1"},
		{"successor without Corosync takes no lease", 5, "", "fencing; lose db2; resume; settle; power-off db1; = db3*"},
		{"holder has no service", 3, "db1", "power-off db1; settle; = ; resume; settle; = db2"},
		{"successor has no service", 3, "db2", "ban db3; settle; stall; exclude db1; notice db1; = ; rejoin db1; = db1"},
	} {
		t.Run(s.name, func(t *testing.T) { play(t, newModel(s.size, s.withoutService), s.script) })
	}
}

// A node without Pacemaker or quorum cannot know where the resource runs.
func TestWithoutCurrentCIB(t *testing.T) {
	o := Observation{
		Node: "db2", Server: Server{State: Primary, Name: "db2", Members: []string{"db2", "db3"}},
		Holder: Holder{Node: "db1", Server: "db1", Start: "1"}, Forecast: Here, Scores: map[string]int{"db1": nodestate.ReadyScore, "db2": nodestate.ReadyScore},
	}
	for address, want := range map[Address]Action{Absent: None, Leased: EndLease, Started: None} {
		o.Address = address
		if got, _ := Next(o, Memory{}); got != want {
			t.Errorf("address %d: %q, want %q", address, got, want)
		}
	}
	o.Address, o.Server.State = Started, NonPrimary
	if got, _ := Next(o, Memory{}); got != Release {
		t.Errorf("a non-primary holder whose Corosync was killed: %q, want %q", got, Release)
	}
}

// The stop of an address waits for a server that hangs, and the clients must not.
func TestHolderThatStops(t *testing.T) {
	o := Observation{
		Node: "db2", Server: Server{State: Primary, Name: "db2", Members: []string{"db2", "db3"}}, IsCurrent: true,
		Holder: Holder{Node: "db1", Server: "db1", Start: "stop", IsStopping: true}, Forecast: Here, Scores: map[string]int{"db2": nodestate.ReadyScore},
	}
	if got, _ := Next(o, Memory{}); got != Lease {
		t.Errorf("after the exclusion of the holder: %q, want %q", got, Lease)
	}
	o.Address, o.Server.Members = Leased, []string{"db1", "db2", "db3"}
	if got, _ := Next(o, Memory{Replaced: "start"}); got != Lease {
		t.Errorf("after the holder has rejoined: %q, want that the lease goes on", got)
	}
}

// A holder that can receive but not send is the last to find that it is excluded.
func TestAnnouncedLease(t *testing.T) {
	o := Observation{Node: "db1", Server: Server{State: Primary, Name: "db1"}, IsCurrent: true, Holder: Holder{Node: "db1"}}
	for _, step := range []struct {
		address    Address
		isReplaced bool
		want       Action
	}{{Started, true, Release}, {Released, true, Wait}, {Released, false, Restore}} { // the last one after a false frame
		o.Address, o.IsReplaced = step.address, step.isReplaced
		if got, _ := Next(o, Memory{}); got != step.want {
			t.Errorf("%+v: got %q", step, got)
		}
	}
}
