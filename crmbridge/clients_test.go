package main

import (
	"net/netip"
	"slices"
	"testing"

	"holdfast/internal/rules/verdict"
)

func TestDefaultClientsOfMetrics(t *testing.T) {
	floatingIPs := []verdict.FloatingIP{{Address: "192.0.2.70"}, {Address: "2001:db8:1::70"}, {}}
	var networks []netip.Prefix
	for _, text := range []string{"192.0.2.71/24", "198.51.100.71/24", "2001:db8:1::71/64"} {
		networks = append(networks, netip.MustParsePrefix(text))
	}
	for text, want := range map[string]bool{
		"127.0.0.1": true, "::1": true, "10.1.2.3": true, "172.31.0.1": true, "192.168.7.7": true, "100.100.1.1": true, "fd00::1": true,
		"fe80::1%eth0": true, "192.0.2.9": true, "2001:db8:1::9": true,
		"198.51.100.9": false, "203.0.113.9": false, "2001:db8:2::9": false,
	} {
		client := netip.MustParseAddr(text)
		if got := isPrivate(client) || sharesNetwork(client, floatingIPs, networks); got != want {
			t.Errorf("%s is answered: %v, want %v", text, got, want)
		}
	}
	if got := localNetworks(); !slices.Contains(got, netip.MustParsePrefix("127.0.0.1/8")) {
		t.Errorf("the networks of this machine lack loopback: %v", got)
	}
}
