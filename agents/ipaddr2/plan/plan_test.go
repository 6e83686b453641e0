package plan

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// testNetwork returns a network with the interfaces eth0, which has 192.168.144.1/24 and a route for
// 2001:db8:1234::/64, and eth1, which has no address.
func testNetwork() Network {
	return Network{
		Links: []Link{
			{Index: 1, Name: "lo", Up: true, Carrier: true, Loopback: true},
			{Index: 2, Name: "eth0", AltNames: []string{"enp0s3"}, Up: true, Carrier: true},
			{Index: 3, Name: "eth1", Up: true, Carrier: true},
		},
		Addresses: []Address{
			{Prefix: netip.MustParsePrefix("127.0.0.1/8"), Link: "lo"},
			{Prefix: netip.MustParsePrefix("192.168.144.1/24"), Link: "eth0", Broadcast: netip.MustParseAddr("192.168.144.255")},
		},
		Routes: []Route{
			{Destination: netip.MustParsePrefix("127.0.0.0/8"), Link: "lo", Host: true},
			{Destination: netip.MustParsePrefix("127.0.0.3/32"), Link: "lo", Host: true},
			{Destination: netip.MustParsePrefix("192.168.144.0/24"), Link: "eth0", OnLink: true, Source: netip.MustParseAddr("192.168.144.1")},
			{Destination: netip.MustParsePrefix("2001:db8:1234::/64"), Link: "eth0"},
		},
	}
}

// TestFindPlace has the cases for the selection of the interface from resource-agents: from IPaddr2v4 and
// IPaddr2v6 of ocft, and from tools/test-findif.sh.
func TestFindPlace(t *testing.T) {
	for _, test := range []struct {
		name      string
		wanted    Wanted
		link      string
		prefix    string
		broadcast string
		err       error
	}{
		{name: "by route", wanted: Wanted{}, link: "eth0", prefix: "192.168.144.2/24", broadcast: "192.168.144.255"},
		{name: "own interface", wanted: Wanted{Link: "eth0"}, link: "eth0", prefix: "192.168.144.2/24", broadcast: "192.168.144.255"},
		{name: "alternative name", wanted: Wanted{Link: "enp0s3"}, link: "eth0", prefix: "192.168.144.2/24", broadcast: "192.168.144.255"},
		{name: "longer prefix", wanted: Wanted{Bits: 28}, link: "eth0", prefix: "192.168.144.2/28", broadcast: "192.168.144.255"},
		{name: "shorter prefix", wanted: Wanted{Bits: 16}, err: ErrNoRoute},
		{name: "other interface", wanted: Wanted{Link: "eth1"}, err: ErrNoRoute},
		{name: "other interface and prefix", wanted: Wanted{Link: "eth1", Bits: 16}, link: "eth1", prefix: "192.168.144.2/16"},
		{name: "unknown interface", wanted: Wanted{Link: "eth9", Bits: 16}, err: ErrNoLink},
		{name: "no route", wanted: Wanted{IP: netip.MustParseAddr("10.0.0.1")}, err: ErrNoRoute},
		{name: "loopback", wanted: Wanted{IP: netip.MustParseAddr("127.0.0.3")}, link: "lo", prefix: "127.0.0.3/8"},
		{name: "all host bits", wanted: Wanted{Broadcast: "+", Bits: 28}, link: "eth0", prefix: "192.168.144.2/28", broadcast: "192.168.144.15"},
		{name: "no host bits", wanted: Wanted{Broadcast: "-"}, link: "eth0", prefix: "192.168.144.2/24", broadcast: "192.168.144.0"},
		{name: "given broadcast", wanted: Wanted{Broadcast: "192.168.255.255"}, link: "eth0", prefix: "192.168.144.2/24", broadcast: "192.168.255.255"},
		{name: "IPv6", wanted: Wanted{IP: netip.MustParseAddr("2001:db8:1234::2")}, link: "eth0", prefix: "2001:db8:1234::2/64"},
		{name: "IPv6, shorter prefix", wanted: Wanted{IP: netip.MustParseAddr("2001:db8:1234::2"), Bits: 48}, err: ErrNoRoute},
		{name: "IPv6, no route", wanted: Wanted{IP: netip.MustParseAddr("2001:db8:5678::2")}, err: ErrNoRoute},
		{name: "link-local", wanted: Wanted{IP: netip.MustParseAddr("fe80::2"), Link: "eth1", Bits: 64}, link: "eth1", prefix: "fe80::2/64"},
	} {
		t.Run(test.name, func(t *testing.T) {
			if !test.wanted.IP.IsValid() {
				test.wanted.IP = netip.MustParseAddr("192.168.144.2")
			}
			place, err := FindPlace(test.wanted, testNetwork())
			if !errors.Is(err, test.err) {
				t.Fatalf("error %v, want %v", err, test.err)
			}
			if test.err != nil {
				return
			}
			broadcast := ""
			if place.Broadcast.IsValid() {
				broadcast = place.Broadcast.String()
			}
			got := []string{place.Link.Name, place.Prefix.String(), broadcast}
			if diff := cmp.Diff([]string{test.link, test.prefix, test.broadcast}, got); diff != "" {
				t.Errorf("place (-want +got):\n%s", diff)
			}
		})
	}
}

// Among the routes with the longest prefix, the first one with the lowest metric determines the interface. The default route never does.
func TestFindPlacePrefersLongestRoute(t *testing.T) {
	n := testNetwork()
	n.Routes = append(n.Routes,
		Route{Destination: netip.MustParsePrefix("192.168.0.0/16"), Link: "eth1", OnLink: true},
		Route{Destination: netip.MustParsePrefix("192.168.144.0/25"), Link: "eth0", OnLink: true, Metric: 200},
		Route{Destination: netip.MustParsePrefix("192.168.144.0/25"), Link: "eth1", OnLink: true, Metric: 100},
		Route{Destination: netip.MustParsePrefix("192.168.144.0/25"), Link: "eth0", OnLink: true, Metric: 100},
		Route{Destination: netip.MustParsePrefix("0.0.0.0/0"), Link: "eth0", OnLink: true},
	)
	place, err := FindPlace(Wanted{IP: netip.MustParseAddr("192.168.144.2")}, n)
	if err != nil || place.Link.Name != "eth1" {
		t.Errorf("%v %v", place, err)
	}
	if _, err := FindPlace(Wanted{IP: netip.MustParseAddr("10.0.0.1")}, n); !errors.Is(err, ErrNoRoute) {
		t.Errorf("10.0.0.1 has only the default route: error %v, want ErrNoRoute", err)
	}
}

// TestStartAndStop applies the steps of start and stop to networks that have the address already, or not. After
// start the address is served, and after stop no link has it.
func TestStartAndStop(t *testing.T) {
	ip := netip.MustParseAddr("192.168.144.2")
	at := func(link, prefix string) Address { return Address{Prefix: netip.MustParsePrefix(prefix), Link: link} }
	failed := at("eth0", "192.168.144.2/24")
	failed.DADFailed = true
	for name, before := range map[string][]Address{
		"no address":                         nil,
		"same address":                       {at("eth0", "192.168.144.2/24")},
		"another prefix":                     {at("eth0", "192.168.144.2/32")},
		"another interface":                  {at("eth1", "192.168.144.2/24")},
		"both interfaces":                    {at("eth0", "192.168.144.2/24"), at("eth1", "192.168.144.2/24")},
		"duplicate address detection failed": {failed},
	} {
		t.Run(name, func(t *testing.T) {
			n := testNetwork()
			n.Addresses = append(n.Addresses, before...)
			place, err := FindPlace(Wanted{IP: ip}, n)
			if err != nil {
				t.Fatal(err)
			}
			n = applySteps(n, StartSteps(place, "", n))
			if !IsServed(place, n) || len(n.AddressesOf(ip)) != 1 {
				t.Fatalf("the address is not served once after start: %v", n.AddressesOf(ip))
			}
			if again := StartSteps(place, "", n); len(again) > 0 {
				t.Errorf("a second start has the steps %v, want none", again)
			}
			if n = applySteps(n, StopSteps(ip, "", n)); len(n.AddressesOf(ip)) > 0 {
				t.Errorf("the address is left after stop: %v", n.AddressesOf(ip))
			}
		})
	}
}

// The real server of a load balancer has the address on lo. stop removes it there only with nic=lo.
func TestStopKeepsLoopbackAddress(t *testing.T) {
	ip := netip.MustParseAddr("192.168.144.2")
	n := testNetwork()
	n.Addresses = append(n.Addresses, Address{Prefix: netip.PrefixFrom(ip, 32), Link: "lo"})
	if steps := StopSteps(ip, "", n); len(steps) > 0 {
		t.Errorf("stop removes the address from lo: %v", steps)
	}
	if steps := StopSteps(ip, "lo", n); len(steps) != 1 {
		t.Errorf("with nic=lo, stop has the steps %v, want one", steps)
	}
}

// applySteps returns the network after the steps.
func applySteps(n Network, steps []Step) Network {
	for _, s := range steps {
		switch s.Kind {
		case Add:
			n.Addresses = append(n.Addresses, s.Address)
		case Remove:
			var left []Address
			for _, a := range n.Addresses {
				if a != s.Address {
					left = append(left, a)
				}
			}
			n.Addresses = left
		case SetUp:
		}
	}
	return n
}

// FuzzFindPlace: for all parameters that the agent accepts, FindPlace returns an error, or an interface and a prefix
// length for the address.
func FuzzFindPlace(f *testing.F) {
	f.Add("192.168.144.2", "eth0", 24, "+")
	f.Add("fe80::1", "", 0, "-")
	f.Fuzz(func(t *testing.T, ip, link string, bits int, broadcast string) {
		addr, err := netip.ParseAddr(ip)
		if err != nil || addr.Zone() != "" || bits < 0 || bits > addr.BitLen() {
			return // the agent rejects these parameters
		}
		place, err := FindPlace(Wanted{IP: addr.Unmap(), Link: link, Bits: min(bits, addr.Unmap().BitLen()), Broadcast: broadcast}, testNetwork())
		if err == nil && (place.Link.Name == "" || place.Prefix.Addr() != addr.Unmap() || place.Prefix.Bits() <= 0) {
			t.Errorf("found %v", place)
		}
	})
}
