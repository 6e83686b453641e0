package status_test

import (
	"strings"
	"testing"

	"holdfast/cluster/state/statetest"
	"holdfast/cluster/status"
	"holdfast/internal/rules/verdict"
)

func TestHealthyClusterWithoutAddress(t *testing.T) {
	m := statetest.Healthy(t)
	m.RemoveFloatingIP()
	withBackup(m, "db2", 0)
	s := status.Read(m.Observe())
	text := printStatus(s)
	const want = "Clients can commit at port 3316 on db2, and"
	if s.Level != verdict.OK || !strings.HasPrefix(text, want) || strings.Contains(text, "169.254") {
		t.Errorf("%s:\n%s", s.Level, text)
	}
}

func TestVerdictOnTheWriterPort(t *testing.T) {
	moveToDB3 := func(m *machine) {
		m.Greetings["192.168.205.73 3316"] = statetest.Greeting
		delete(m.Greetings, "192.168.205.72 3316")
		m.SetMembers("db1", "db3")
	}
	for name, c := range map[string]struct {
		change func(*machine)
		want   string
	}{
		"closed": {func(m *machine) { clear(m.Greetings) }, cannot + "no server answers on 192.168.205.72 port 3316"},
		"lease": {func(m *machine) {
			m.Peers["db3"].Addresses = m.Peers["db2"].Addresses
			moveToDB3(m)
			delete(m.Peers, "db2")
		}, "Clients can commit at port 3316 on db3"},
		"lease while Corosync waits": {func(m *machine) {
			moveToDB3(m)
			clear(m.Peers)
			m.HasSilentCorosync = true
		}, "Clients can commit at port 3316 on db3"},
	} {
		m := statetest.Healthy(t)
		m.RemoveFloatingIP()
		c.change(m)
		if got := status.Read(m.Observe()).Summary; !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %s\nwant %s", name, got, c.want)
		}
	}
}
