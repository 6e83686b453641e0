package main

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"holdfast/agents/ipaddr2/plan"
)

// TestReadNetwork reads links, addresses and routes with rare attributes.
func TestReadNetwork(t *testing.T) {
	t.Parallel()
	newTestNetwork(t)
	for _, command := range []string{
		"link property add dev eth0 altname a-name-longer-than-fifteen-letters",
		"link property add dev eth0 altname second",
		"link add eth1 type veth peer name unused",
		"addr add 10.1.1.1 peer 10.1.1.2/32 dev eth0 label eth0:peer",
		"addr add 10.6.0.1 peer 10.6.0.2/24 dev eth0",
		"addr add 10.7.0.1/32 dev eth0 valid_lft 1000 preferred_lft 1000",
		"-6 addr add 2001:db8:5678::1 peer 2001:db8:5678::2/64 dev eth1",
		"route add 10.2.0.0/16 dev eth0 src 192.168.144.1",
		"route add 10.3.0.0/16 via 192.168.144.7",
		"route add 10.4.0.0/16 via inet6 2001:db8:1234::7",
		"route add 10.5.0.0/16 dev eth0 table 77",
	} {
		ip(t, command)
	}
	n, err := netlinkKernel{}.Network(t.Context(), netip.MustParseAddr("192.168.144.2"))
	if err != nil {
		t.Fatal(err)
	}
	eth0, ok := n.Link("a-name-longer-than-fifteen-letters")
	if !ok || eth0.Name != "eth0" || !slices.Equal(eth0.AltNames, []string{"a-name-longer-than-fifteen-letters", "second"}) {
		t.Errorf("eth0 has the alternative names %q", eth0.AltNames)
	}
	lo, _ := n.Link("lo")
	eth1, _ := n.Link("eth1")
	if !eth0.Up || !eth0.Carrier || eth0.Loopback || !lo.Loopback || eth1.Up || eth1.Carrier {
		t.Errorf("the links have the wrong state: %+v", n.Links)
	}
	six, err := netlinkKernel{}.Addresses(t.Context(), netip.IPv6Unspecified())
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []plan.Address{
		{Prefix: netip.MustParsePrefix("192.168.144.1/24"), Link: "eth0", Label: "eth0", Broadcast: netip.MustParseAddr("192.168.144.255")},
		{Prefix: netip.MustParsePrefix("10.1.1.1/32"), Link: "eth0", Label: "eth0:peer"},
		{Prefix: netip.MustParsePrefix("10.6.0.1/24"), Link: "eth0", Label: "eth0"},
		{Prefix: netip.MustParsePrefix("10.7.0.1/32"), Link: "eth0", Label: "eth0", Temporary: true},
		{Prefix: netip.MustParsePrefix("2001:db8:1234::1/64"), Link: "eth0"},
		{Prefix: netip.MustParsePrefix("2001:db8:5678::1/64"), Link: "eth1", Tentative: true},
	} {
		if got := append(n.AddressesOf(want.Prefix.Addr()), six.AddressesOf(want.Prefix.Addr())...); !slices.Equal(got, []plan.Address{want}) {
			t.Errorf("the node has the address\n%+v, want\n%+v", got, want)
		}
		if err := (netlinkKernel{}).RemoveAddress(want); err != nil {
			t.Error(err)
		}
	}
	var found []string
	for _, r := range n.Routes {
		if r.Destination.Addr().As4()[0] == 10 && !r.Host {
			found = append(found, r.Destination.String()+" "+r.Source.String())
		}
	}
	slices.Sort(found)
	if want := []string{"10.1.1.2/32 10.1.1.1", "10.2.0.0/16 192.168.144.1", "10.6.0.0/24 10.6.0.1"}; !slices.Equal(found, want) {
		t.Errorf("the routes without a gateway in the main table are %q, want %q", found, want)
	}
	loopback := plan.Route{Destination: netip.MustParsePrefix("127.0.0.0/8"), Link: "lo", Source: netip.MustParseAddr("127.0.0.1"), Host: true}
	if !slices.Contains(n.Routes, loopback) {
		t.Errorf("the route of the loopback addresses is missing: %+v", n.Routes)
	}
}

// TestInterruptedDump: a table that changes while the agent reads it is read again.
func TestInterruptedDump(t *testing.T) {
	for _, test := range []struct {
		name          string
		interruptions int
		err           error // after the interruptions
		calls         int
		links         []string
	}{
		{"no change", 0, nil, 1, []string{"eth0"}},
		{"three changes", 3, nil, 4, []string{"eth0"}},
		{"permanent changes", 1000, nil, dumpAttempts, nil},
		{"another error", 1, unix.EPERM, 2, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			calls := 0
			links, err := dump(t.Context(), "links", func() ([]string, error) {
				if calls++; calls <= test.interruptions {
					return []string{"incomplete"}, netlink.ErrDumpInterrupted
				}
				return []string{"eth0"}, test.err
			})
			if calls != test.calls || !slices.Equal(links, test.links) || (err == nil) != (test.links != nil) {
				t.Errorf("the links are %q after %d calls, error %v", links, calls, err)
			}
		})
	}
}
