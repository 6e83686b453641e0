package links

import (
	"net/netip"
	"runtime"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"holdfast/internal/rules/link"
	"holdfast/internal/system/ping"
)

func TestShrinkPackets(t *testing.T) {
	runtime.LockOSThread() // the thread and its namespace end with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatalf("create a network namespace: %v; run the test as root", err)
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	device := &netlink.Veth{Name: "own", MTU: 1500, PeerName: "other"}
	check(netlink.LinkAdd(device))
	check(netlink.LinkSetUp(&netlink.Veth{Name: "other"}))
	check(netlink.LinkSetUp(device))
	for _, text := range []string{"192.0.2.1/24", "fd00::1/64"} {
		own, err := netlink.ParseAddr(text)
		check(err)
		own.Flags = unix.IFA_F_NODAD
		check(netlink.AddrAdd(device, own))
		peer := netip.MustParsePrefix(text).Addr().Next()
		for i, step := range []struct {
			change func(netip.Addr) error
			want   int
		}{{restorePackets, 1500}, {shrinkPackets, link.SmallMTU}, {restorePackets, 1500}} {
			check(step.change(peer))
			if mtu, err := ping.MTU(peer); mtu != step.want || err != nil {
				t.Errorf("%v, step %d: MTU %d, error %v; want %d", peer, i, mtu, err, step.want)
			}
		}
	}
}
