package plan

import (
	"maps"
	"net/netip"
	"testing"
)

// TestDrain shows a drain one session several times. The drain has to wait until the last time.
func TestDrain(t *testing.T) {
	client := netip.MustParseAddrPort("192.0.2.7:40000")
	idle, running := Session{}, Session{Running: true}
	in := func(id uint64) Session { return Session{InTransaction: true, Transaction: id} }
	runningIn := func(id uint64) Session { return Session{Running: true, InTransaction: true, Transaction: id} }
	for name, states := range map[string][]Session{
		"idle":                        {idle},
		"statement with autocommit":   {running, runningIn(7), running, idle},
		"transaction":                 {in(7), runningIn(7), in(7), running, idle},
		"read, then write":            {in(0), in(0), in(7), in(7), idle},
		"next transaction at once":    {in(7), in(8)},
		"next transaction only reads": {in(7), in(0)},
		"next transaction may commit": {in(7), runningIn(8), runningIn(9), in(10)},
		"killed":                      {in(7), {Killed: true, Running: true, InTransaction: true, Transaction: 7}},
	} {
		drain := Drain{}
		for i, s := range states {
			s.ID, s.Client = 1, client
			want := map[netip.AddrPort]bool{client: i < len(states)-1}
			if got := drain.Next([]Session{s}, Clients{client.Port(): {client}}); !maps.Equal(got, want) {
				t.Errorf("%s, state %d: %v, want %v", name, i, got, want)
			}
		}
	}
}

func TestDrainFindsClients(t *testing.T) {
	at := netip.MustParseAddrPort
	clients := Clients{}
	for _, client := range []string{"192.0.2.7:1", "192.0.2.7:2", "192.0.2.8:2", "192.0.2.7:3"} {
		clients.Add(at(client))
	}
	sessions := []Session{
		{ID: 1, Client: at("192.0.2.7:1")},
		{ID: 2, Client: at("192.0.2.9:1"), Running: true},                   // of another address
		{ID: 3, Client: netip.AddrPortFrom(netip.Addr{}, 2), Running: true}, // with a host name
		{ID: 4, Client: netip.AddrPortFrom(netip.Addr{}, 2)},
	}
	// The port 3 has no session, because it belongs to another service.
	want := map[netip.AddrPort]bool{at("192.0.2.7:1"): false, at("192.0.2.7:2"): true, at("192.0.2.8:2"): true}
	if got := (Drain{}).Next(sessions, clients); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestNextUnused(t *testing.T) {
	sessions := func(count int, s Session) (all []Session) {
		for port := range count {
			s.Client = netip.AddrPortFrom(netip.MustParseAddr("192.0.2.7"), uint16(port))
			all = append(all, s)
		}
		return all
	}
	clients := Clients{}
	for _, s := range sessions(2000, Session{})[50:] { // the others use another address
		clients.Add(s.Client)
	}
	for name, test := range map[string]struct {
		sessions []Session
		want     int
	}{
		"many":           {sessions(2000, Session{IsUnused: true}), unusedBatch},
		"few":            {sessions(120, Session{IsUnused: true}), 0},
		"in use":         {sessions(2000, Session{}), 0},
		"in transaction": {sessions(2000, Session{IsUnused: true, InTransaction: true}), 0},
	} {
		if got := NextUnused(test.sessions, clients); len(got) != test.want {
			t.Errorf("%s: %d sessions, want %d", name, len(got), test.want)
		}
	}
}
