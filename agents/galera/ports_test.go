package main

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/agents/galera/transfer"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/ports"
	"holdfast/ocf"
)

// fakeNetwork is the network of the node n.
type fakeNetwork struct{ n *fakeNode }

func (f fakeNetwork) TestOwn(_ context.Context, _ string, targets []ports.Target) (outcomes []ports.Outcome) {
	for _, peer := range f.n.s.nodes {
		if peer != f.n && peer.online {
			outcomes = append(outcomes, f.Connect(peer.name, targets)...)
		}
	}
	return outcomes
}

func (f fakeNetwork) Connect(node string, targets []ports.Target) (outcomes []ports.Outcome) {
	for _, t := range targets {
		outcomes = append(outcomes, ports.Outcome{
			From: node, Target: t, IsOpen: !f.n.s.closed[fmt.Sprint(node, " ", t.Node, " ", t.Port)],
		})
	}
	return outcomes
}

func (f fakeNetwork) Transfers(context.Context, []ports.Target) ([]transfer.Connection, error) {
	return slices.Clone(f.n.transfers), nil
}

func (f fakeNetwork) End(peer netip.AddrPort) error {
	f.n.transfers = slices.DeleteFunc(f.n.transfers, func(c transfer.Connection) bool { return c.Peer == peer })
	return nil
}

func TestNoServerStartsBehindClosedPort(t *testing.T) {
	for want, closed := range map[string][]string{
		"TCP port 4568 of db3 is closed for db1 and db2": {"db1 db3 4568", "db2 db3 4568"},
		"TCP port 4444 of db3 is closed for db2":         {"db1 db3 4568", "db2 db3 4444"},
		"TCP port 4567 of db1 and db2 is closed for db3": {"db3 db1 4567", "db3 db2 4567"},
	} {
		s, n := twoOfThree(t)
		for _, port := range closed {
			s.closed[port] = true
		}
		s.runPacemaker()
		s.runPacemaker()
		if n.running || n.failed || !n.hasArbitrator || !strings.Contains(n.statusMessage, want) {
			t.Fatalf("pcs status shows %q, want %q:\n%s", n.statusMessage, want, s)
		}
		clear(s.closed)
		s.runPacemaker()
		s.checkAllPromoted()
		if left := s.attrs["db3"]["galera-closed-port"]; left != "" {
			t.Errorf("after the join, the attribute is %q", left)
		}
	}
}

func TestDonorThatReachesTheJoiner(t *testing.T) {
	s, n := twoOfThree(t)
	s.floatingIP, s.closed["db2 db3 4568"] = "db1", true
	if s.runAction("db3", "start"); !n.running || !slices.Equal(n.donors, []string{"db1"}) {
		t.Errorf("the donors are %v:\n%s", n.donors, s)
	}
}

func TestDonorEndsBlockedJoin(t *testing.T) {
	s, n := twoOfThree(t)
	donor := s.node("db2")
	n.joinDuration = time.Hour
	s.runPacemakerStep(n)
	for _, pause := range []time.Duration{5 * time.Second, 10 * time.Second, 20 * time.Second} {
		donor.status = synced("100")
		donor.status.State = mariadb.StateDonor
		donor.transfers = []transfer.Connection{{
			Host: "db3", Peer: netip.MustParseAddrPort("192.0.2.3:4568"), IsIST: true, IsConnecting: true, Timeouts: 1,
		}}
		if s.runPromotedMonitor("db2"); !n.running || len(donor.transfers) > 0 {
			t.Fatalf("the donor still has %v:\n%s", donor.transfers, s)
		}
		if code, reason := s.runAction("db3", "monitor"); code != ocf.Success || n.running ||
			!strings.Contains(reason, "4568 of db3 is closed for db2") {
			t.Fatalf("monitor: %v %q:\n%s", code, reason, s)
		}
		ended := s.now
		for !n.running && s.now.Sub(ended) < time.Minute {
			s.now = s.now.Add(time.Second)
			s.runAction("db3", "monitor")
		}
		if waited := n.joinStarted.Sub(ended); waited < pause || waited > pause+5*time.Second {
			t.Fatalf("the next join began after %v, want %v:\n%s", waited, pause, s)
		}
	}
}
