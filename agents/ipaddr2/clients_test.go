package main

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// TestPublishLasting: db1 has the floating IP. It changes the list of another node only if a lasting connection is
// missing there.
func TestPublishLasting(t *testing.T) {
	const a, b = "3306 192.0.2.7:40000", "3306 192.0.2.8:40000"
	var many []string
	for port := range maxClients + 1 {
		many = append(many, fmt.Sprintf("3306 [2001:db8::7]:%d", 10000+port))
	}
	for _, test := range []struct {
		name               string
		last, open         string
		published, changed map[string]string // by node
	}{
		{"first connection", a, a, nil, map[string]string{"db2": a, "db3": a}},
		{"short connections", a, b, nil, nil},
		{"no new connection", a, a, map[string]string{"db2": a + " " + b, "db3": a}, nil},
		{"a node has joined", a, a, map[string]string{"db2": a}, map[string]string{"db3": a}},
		{"new connection", a + " " + b, a + " " + b, map[string]string{"db2": a, "db3": b + " " + a}, map[string]string{"db2": a + " " + b}},
		{
			"too many connections", strings.Join(many, " "), strings.Join(many, " "), map[string]string{"db3": strings.Join(many[:maxClients], " ")},
			map[string]string{"db2": strings.Join(many[:maxClients], " ")},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			address := netip.MustParseAddr(floatingIP)
			c := &testCluster{attributes: map[string]map[string]string{
				pacemaker.ProtocolAttribute: {"db1": "4", "db2": "4", "db3": "4"},
				nodestate.Clients(address):  maps.Clone(test.published),
			}}
			a := &agent{cluster: &testNode{c: c, name: "db1"}}
			if err := a.publishLasting(t.Context(), "db1", address, parseClients(address, test.last), parseClients(address, test.open)); err != nil {
				t.Fatal(err)
			}
			want := maps.Clone(test.published)
			if want == nil {
				want = map[string]string{}
			}
			maps.Copy(want, test.changed)
			if got := c.attributes[nodestate.Clients(address)]; !maps.Equal(got, want) {
				t.Errorf("the lists are %v, want %v", got, want)
			}
		})
	}
}

// oneClient is a kernel with one connection.
type oneClient struct {
	kernel
	open connection
}

// Connections returns the one connection, for any address.
func (k oneClient) Connections(netip.Addr) ([]connection, error) { return []connection{k.open}, nil }

// TestPublishClients: the monitor publishes a connection that was there twice.
func TestPublishClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const client = "3306 192.0.2.7:40000"
		address := netip.MustParseAddr(floatingIP)
		c := &testCluster{attributes: map[string]map[string]string{pacemaker.ProtocolAttribute: {"db1": "4", "db2": "4"}}}
		a := &agent{cluster: &testNode{c: c, name: "db1"}, kernel: oneClient{open: parseClients(address, client)[0]}}
		for _, test := range []struct {
			limit time.Duration
			want  string
		}{{clientsInterval - 1, ""}, {clientsInterval + 1, client}} {
			ctx, cancel := context.WithTimeout(t.Context(), test.limit)
			a.publishClients(ctx, "db1", address)
			cancel()
			if got := c.attributes[nodestate.Clients(address)]["db2"]; got != test.want {
				t.Errorf("after %v, db2 has the list %q, want %q", test.limit, got, test.want)
			}
		}
	})
}

// TestInvalidClients: connections that another version of the agent has published in another form are skipped.
func TestInvalidClients(t *testing.T) {
	address := netip.MustParseAddr(floatingIP)
	valid := connection{netip.AddrPortFrom(address, 3306), netip.MustParseAddrPort("192.0.2.7:40000")}
	for value, want := range map[string][]connection{
		"": nil, "3306": nil, "70000 192.0.2.7:40000": nil, "3306 192.0.2.7": nil, "3306 192.0.2.7:40000 3306": {valid},
	} {
		if got := parseClients(address, value); !slices.Equal(got, want) {
			t.Errorf("%q has the connections %v, want %v", value, got, want)
		}
	}
}
