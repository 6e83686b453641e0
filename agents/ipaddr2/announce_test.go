package main

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"

	"holdfast/ocf"
)

// TestAnnouncements checks the ARP packets that the client receives. start sends arp_count pairs of a request and
// a reply, and so does the first monitor after arp_late. Other monitors send arp_count_refresh pairs.
func TestAnnouncements(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t)
	wire := c.listen(t)
	address := netip.MustParseAddr("192.168.144.2")
	eth0, err := net.InterfaceByName("eth0")
	if err != nil {
		t.Fatal(err)
	}
	params := []string{"ip=" + address.String(), "arp_count=3", "arp_interval=20", "arp_late=1000"}
	pair := "request reply "
	for _, step := range []struct {
		action string
		extra  string
		pairs  int
	}{
		{"start", "", 3},
		{"monitor", "", 0},
		{"monitor", "arp_count_refresh=1", 1},
	} {
		c.want(t, 0, step.action, append(params, step.extra)...)
		if got, want := readAnnouncements(t, wire, address, eth0.HardwareAddr, step.pairs*len(pair)), strings.Repeat(pair, step.pairs); got != want {
			t.Errorf("%s with %q sent %q, want %q", step.action, step.extra, got, want)
		}
		c.waitAnnouncersEnded(t)
	}
	if err := (runDirectory{"/run/holdfast"}).ScheduleSecondBurst(t.Name(), time.Now().Add(-time.Second)); err != nil {
		t.Fatal(err)
	}
	for _, pairs := range []int{3, 0} {
		c.want(t, 0, "monitor", params...)
		if got, want := readAnnouncements(t, wire, address, eth0.HardwareAddr, pairs*len(pair)), strings.Repeat(pair, pairs); got != want {
			t.Errorf("a monitor after arp_late sent %q, want %q", got, want)
		}
		c.waitAnnouncersEnded(t)
	}
	c.want(t, 0, "stop", "ip="+address.String())
}

// TestRestoredAddressIsAnnounced: a monitor that adds a removed address again announces it like a start.
func TestRestoredAddressIsAnnounced(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t)
	wire := c.listen(t)
	eth0, err := net.InterfaceByName("eth0")
	if err != nil {
		t.Fatal(err)
	}
	a := &agent{
		kernel: netlinkKernel{}, cluster: fakeCluster{isWanted: true}, state: runDirectory{"/run/holdfast"},
		announcer: announceProgram{path: c.announce, directory: "/run/holdfast"},
	}
	if code, output := runInAgent(t, a, a.monitorAndRestore, "arp_count=2", "arp_interval=20"); code != ocf.Success {
		t.Fatalf("the monitor returned %v: %s", code, output)
	}
	const want = "request reply request reply "
	if got := readAnnouncements(t, wire, netip.MustParseAddr("192.168.144.2"), eth0.HardwareAddr, len(want)); got != want {
		t.Errorf("the monitor sent %q, want %q", got, want)
	}
}

// TestStopEndsAnnouncements: the announcements in the background end after stop, and after an administrator has
// removed the address.
func TestStopEndsAnnouncements(t *testing.T) {
	const address = "192.168.144.2"
	for _, test := range []struct {
		name string
		end  func(*testing.T, testNetwork)
	}{
		{"stop", func(t *testing.T, c testNetwork) { c.want(t, 0, "stop", "ip="+address) }},
		{"removed by an administrator", func(t *testing.T, _ testNetwork) { ip(t, "addr del "+address+"/24 dev eth0") }},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := newTestNetwork(t)
			wire := c.listen(t)
			eth0, err := net.InterfaceByName("eth0")
			if err != nil {
				t.Fatal(err)
			}
			const first = "request reply "
			c.want(t, 0, "start", "ip="+address, "arp_count=2", "arp_interval=3000", "arp_late=0")
			if got := readAnnouncements(t, wire, netip.MustParseAddr(address), eth0.HardwareAddr, len(first)); got != first {
				t.Errorf("start sent %q", got)
			}
			test.end(t, c)
			c.waitAnnouncersEnded(t)
			if got := readAnnouncements(t, wire, netip.MustParseAddr(address), eth0.HardwareAddr, 0); got != "" {
				t.Errorf("announcements after the end: %q", got)
			}
		})
	}
}

// waitAnnouncersEnded waits until all processes that announcers returns have ended.
func (c testNetwork) waitAnnouncersEnded(t *testing.T) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); len(c.announcers(t)) > 0; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the program that announces the address does not end")
		}
	}
}

// announcers returns the processes of the announcing program that the agent of this test has started. They have the
// mount namespace of the test.
func (c testNetwork) announcers(t *testing.T) []*os.Process {
	t.Helper()
	own, err := os.Readlink("/proc/thread-self/ns/mnt")
	if err != nil {
		t.Fatal(err)
	}
	running, err := filepath.Glob("/proc/[0-9]*/exe")
	if err != nil {
		t.Fatal(err)
	}
	var found []*os.Process
	for _, exe := range running {
		if path, err := os.Readlink(exe); err != nil || path != c.announce {
			continue
		}
		if namespace, err := os.Readlink(filepath.Join(filepath.Dir(exe), "ns/mnt")); err != nil || namespace != own {
			continue
		}
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(exe)))
		if err != nil {
			t.Fatal(err)
		}
		p, err := os.FindProcess(pid)
		if err != nil {
			t.Fatal(err)
		}
		found = append(found, p)
	}
	return found
}

// listen returns a socket that receives the client's ARP packets.
func (c testNetwork) listen(t *testing.T) *packet.Conn {
	t.Helper()
	var wire *packet.Conn
	var err error
	c.onClient(t, func() { wire, err = packet.Listen(c.client, packet.Raw, 0x0806, nil) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { wire.Close() })
	return wire
}

// readAnnouncements returns the types of the received announcements of ip in one string, like
// "request reply ". It waits until this string has at least length bytes, and then reads the
// announcements that are left in the queue. Each announcement must be broadcast, with ip as sender
// and target (RFC 5227, section 3).
func readAnnouncements(t *testing.T, wire *packet.Conn, ip netip.Addr, from net.HardwareAddr, length int) string {
	t.Helper()
	var seen strings.Builder
	buffer := make([]byte, 1500)
	for {
		timeout := time.Minute
		if seen.Len() >= length {
			timeout = 100 * time.Millisecond
		}
		if err := wire.SetReadDeadline(time.Now().Add(timeout)); err != nil {
			t.Fatal(err)
		}
		n, _, err := wire.ReadFrom(buffer)
		if err != nil {
			return seen.String()
		}
		frame := buffer[:n]
		if n < 42 || string(frame[28:32]) != string(ip.AsSlice()) {
			continue
		}
		sender, target := net.HardwareAddr(frame[22:28]), net.HardwareAddr(frame[32:38])
		if string(frame[38:42]) != string(ip.AsSlice()) || net.HardwareAddr(frame[:6]).String() != "ff:ff:ff:ff:ff:ff" || sender.String() != from.String() {
			t.Errorf("not an announcement of %s: % x", ip, frame[:42])
		}
		switch operation := binary.BigEndian.Uint16(frame[20:22]); operation {
		case 1:
			fmt.Fprint(&seen, "request ")
			if target.String() != "00:00:00:00:00:00" {
				t.Errorf("the request has the target %s", target)
			}
		case 2:
			fmt.Fprint(&seen, "reply ")
			if target.String() != from.String() {
				t.Errorf("the reply has the target %s", target)
			}
		default:
			t.Errorf("operation %d", operation)
		}
	}
}

// TestNeighbourTable: the client's neighbour table has the hardware address of another machine. After start it has
// that of the node.
func TestNeighbourTable(t *testing.T) {
	for _, test := range []struct {
		name, address, own string
		family             int
	}{
		{"IPv4", "192.168.144.2", "192.168.144.9/24", netlink.FAMILY_V4},
		{"IPv6", "2001:db8:1234::2", "2001:db8:1234::9/64", netlink.FAMILY_V6},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := newTestNetwork(t)
			c.onClient(t, func() {
				options := ""
				if test.family == netlink.FAMILY_V6 {
					options = " nodad"
				}
				ip(t, "addr add "+test.own+" dev client"+options)
				ip(t, "neigh add "+test.address+" lladdr 02:00:00:00:00:99 nud stale dev client")
			})
			c.want(t, 0, "start", "ip="+test.address, "nic=eth0")
			eth0, err := net.InterfaceByName("eth0")
			if err != nil {
				t.Fatal(err)
			}
			c.onClient(t, func() {
				for deadline := time.Now().Add(10 * time.Second); !hasNeighbour(t, c.client, test.family, test.address, eth0.HardwareAddr); time.Sleep(10 * time.Millisecond) {
					if time.Now().After(deadline) {
						t.Fatalf("the client did not learn the new hardware address:\n%s", ip(t, "neigh show"))
					}
				}
			})
		})
	}
}

// hasNeighbour reports whether the neighbour table has this hardware address for the IP address.
func hasNeighbour(t *testing.T, on *net.Interface, family int, address string, machine net.HardwareAddr) bool {
	t.Helper()
	neighbours, err := netlink.NeighList(on.Index, family)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range neighbours {
		if n.IP.String() == address && n.HardwareAddr.String() == machine.String() {
			return true
		}
	}
	return false
}
