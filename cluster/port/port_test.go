//go:build slow

package port_test

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"testing"

	"holdfast/cluster/port"
	"holdfast/cluster/port/porttest"
	"holdfast/internal/rules/writerport"
)

func apply(t *testing.T, k *port.Keeper, w port.Wanted) {
	t.Helper()
	if err := k.Apply(t.Context(), w); err != nil {
		t.Fatal(err)
	}
}

func wanted(target netip.Addr) port.Wanted {
	w := port.Wanted{Port: writerport.Port{Number: writerport.Default, Target: target}, ServerPort: 3306}
	if writerport.IsInner(target) {
		w.Inner = target
	}
	return w
}

func TestOnlyTheHolderAccepts(t *testing.T) {
	for name, c := range map[string]struct {
		target        netip.Addr
		nic, loopback string
	}{
		"inner4":    {writerport.Inner(false), writerport.Bridge, "127.0.1.1"},
		"inner6":    {writerport.Inner(true), writerport.Bridge, "::1"},
		"floating4": {netip.MustParseAddr("192.0.2.10"), "eth0", ""},
		"floating6": {netip.MustParseAddr("2001:db8::10"), "eth0", "::1"},
	} {
		t.Run(name, func(t *testing.T) {
			n := porttest.Enter(t)
			if n == nil {
				return
			}
			type way struct {
				isFromNode bool
				to         netip.AddrPort
			}
			own := netip.AddrPortFrom(porttest.Node(c.target.Is6()), writerport.Default)
			ways := []way{{false, own}, {true, own}}
			if c.loopback != "" {
				ways = append(ways, way{true, netip.AddrPortFrom(netip.MustParseAddr(c.loopback), writerport.Default)})
			}
			expectRefusal := func() {
				t.Helper()
				for _, w := range ways {
					if _, err := n.Dial(w.isFromNode, w.to); !errors.Is(err, syscall.ECONNREFUSED) {
						t.Fatalf("%v: %v, want a refusal", w, err)
					}
				}
			}
			var k port.Keeper
			apply(t, &k, wanted(c.target))
			if c.nic == writerport.Bridge { // udev does this, and the bridge then has no carrier
				n.Run("ip link set holdfast0 address 02:00:00:00:00:01")
			}
			expectRefusal()

			address := fmt.Sprintf("%s/%d dev %s", c.target, c.target.BitLen(), c.nic)
			n.Run("ip address add " + address + map[bool]string{true: " nodad"}[c.target.Is6()])
			for _, damage := range []string{"nft flush ruleset", "nft flush chain inet holdfast-writer refuse"} {
				n.Run(damage)
				apply(t, &k, wanted(c.target))
			}
			var clients, servers []net.Conn
			for _, w := range ways {
				client, server := n.Connect(w.isFromNode, w.to)
				clients, servers = append(clients, client), append(servers, server)
			}
			apply(t, new(port.Keeper), wanted(c.target)) // a restart of the service
			n.Exchange(clients[0], servers[0])
			n.Run("nft flush ruleset")
			apply(t, &k, wanted(c.target))
			n.Exchange(clients[1], servers[1])

			n.Run("ip address delete " + address)
			expectRefusal()
			for i, client := range clients {
				_, _ = client.Write([]byte{1})
				if _, err := client.Read([]byte{0}); !errors.Is(err, syscall.ECONNRESET) {
					t.Errorf("%v: an old client gets %v, want a reset", ways[i], err)
				}
			}
			n.Connect(false, netip.AddrPortFrom(own.Addr(), 3306))
		})
	}
}

func TestPortIsRemoved(t *testing.T) {
	n := porttest.Enter(t)
	if n == nil {
		return
	}
	inner := writerport.Inner(false)
	var k port.Keeper
	apply(t, &k, wanted(inner))
	n.Run("ip address add " + inner.String() + "/32 dev holdfast0")
	apply(t, &k, port.Wanted{})
	n.Run("ip address delete " + inner.String() + "/32 dev holdfast0")
	apply(t, &k, port.Wanted{})
	n.Run(`test -z "$(nft list ruleset; ip link | grep holdfast; ip route | grep 169.254)"`)
}

func TestRulesThatExistAreNotWrittenAgain(t *testing.T) {
	n := porttest.Enter(t)
	if n == nil {
		return
	}
	n.Run("nft 'table inet site { chain input { type filter hook input priority 0; accept; }; }'")
	var k port.Keeper
	for range 2 {
		apply(t, &k, wanted(writerport.Inner(true)))
	}
	// nftables numbers its tables, so a table that was replaced has a higher handle.
	n.Run("nft --handle list ruleset | grep -q 'holdfast-writer { # handle 3$'")
}
