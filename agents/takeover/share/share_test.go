package share

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netns"

	"holdfast/agents/internal/clients"
	"holdfast/internal/system/corosync"
)

// testGroup delivers each event to all members, in one order. The lab tests use Corosync.
type testGroup struct {
	mu      sync.Mutex // a test locks it to stop the delivery
	members []chan corosync.GroupEvent
}

func (g *testGroup) deliver(e corosync.GroupEvent) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.members {
		m <- e
	}
}

func (g *testGroup) changeMembers() {
	g.deliver(corosync.GroupEvent{Members: []corosync.Member{{Node: 1}}})
}

type testMember struct {
	*testGroup
	events chan corosync.GroupEvent
}

func (m testMember) Send(_ context.Context, payload []byte) error {
	m.deliver(corosync.GroupEvent{Payload: payload})
	return nil
}

func (m testMember) Next(ctx context.Context) (corosync.GroupEvent, error) {
	select {
	case e := <-m.events:
		return e, nil
	case <-ctx.Done():
		return corosync.GroupEvent{}, ctx.Err()
	}
}

// testNode is a network namespace.
type testNode struct {
	*address
	namespace netns.NsHandle
}

// testCluster is two nodes on one cable. The clients run on the peer.
type testCluster struct {
	testGroup
	holder, peer testNode
	server       netip.AddrPort
	listener     net.Listener
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run runs f in the namespace of the node.
func (n testNode) run(f func() error) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		err := netns.Set(n.namespace)
		if err == nil {
			err = f()
		}
		result <- err
	}()
	return <-result
}

// start runs a part until the test ends.
func (n testNode) start(t *testing.T, part func(context.Context) error) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := n.run(func() error { return part(t.Context()) }); t.Context().Err() == nil {
			t.Error(err)
		}
	})
}

// configure runs commands of ip(8).
func (n testNode) configure(t *testing.T, commands ...string) {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin, cmd.Stderr = strings.NewReader(strings.Join(commands, "\n")), t.Output()
	must(t, n.run(cmd.Run))
}

func newTestCluster(t *testing.T, holder, peer string) *testCluster {
	c := &testCluster{server: netip.AddrPortFrom(netip.MustParsePrefix(holder).Addr(), 3306)}
	var paths []string
	for _, n := range []*testNode{&c.holder, &c.peer} {
		n.address = newAddress(clients.List{Directory: t.TempDir(), IP: c.server.Addr()})
		var err error
		var thread sync.WaitGroup
		thread.Go(func() {
			runtime.LockOSThread()
			n.namespace, err = netns.New()
		})
		thread.Wait()
		must(t, err) // it needs root
		t.Cleanup(func() { n.namespace.Close() })
		paths = append(paths, fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), n.namespace))
	}
	c.holder.configure(t, "link add eth0 type veth peer name eth0 netns "+paths[1], "link set eth0 up", "address add "+holder+" dev eth0 nodad")
	c.peer.configure(t, "link set eth0 up", "address add "+peer+" dev eth0 nodad")
	must(t, c.holder.run(func() (err error) {
		c.listener, err = net.Listen("tcp", c.server.String())
		return err
	}))
	t.Cleanup(func() { c.listener.Close() })
	return c
}

func (c *testCluster) join(t *testing.T, n testNode) {
	m := testMember{&c.testGroup, make(chan corosync.GroupEvent, 1000)}
	c.mu.Lock()
	c.members = append(c.members, m.events)
	c.mu.Unlock()
	n.start(t, func(ctx context.Context) error { return n.exchangeConnections(ctx, m) })
	c.changeMembers()
}

// connect opens a connection. It lasts until the test ends, or until end is called.
func (c *testCluster) connect(t *testing.T) (connection clients.Connection, end func()) {
	var client net.Conn
	must(t, c.peer.run(func() (err error) {
		client, err = net.Dial("tcp", c.server.String())
		return err
	}))
	accepted, err := c.listener.Accept()
	must(t, err)
	end = func() { accepted.Close(); client.Close() }
	t.Cleanup(end)
	return clients.Connection{Server: c.server, Client: netip.MustParseAddrPort(client.LocalAddr().String())}, end
}

func waitFor(t *testing.T, state string, isReached func() bool) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); !isReached(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("timeout while waiting for " + state)
		}
	}
}

func (n testNode) has(c clients.Connection) bool {
	list, _ := n.list.Read() // then it has none
	return slices.Contains(list, c)
}

// watch starts runFrames on the holder, and returns when it sees connections.
func (c *testCluster) watch(t *testing.T) {
	c.holder.start(t, c.holder.runFrames)
	waitFor(t, "the holder to see a connection", func() bool {
		_, end := c.connect(t)
		end()
		return len(c.holder.opened) > 0
	})
}

func forBothFamilies(t *testing.T, test func(*testing.T, *testCluster)) {
	t.Run("IPv4", func(t *testing.T) { test(t, newTestCluster(t, "192.0.2.1/24", "192.0.2.2/24")) })
	t.Run("IPv6", func(t *testing.T) { test(t, newTestCluster(t, "2001:db8::1/64", "2001:db8::2/64")) })
}

// TestWithoutGroup: the peer learns a new connection, and a lease, while Corosync delivers nothing.
func TestWithoutGroup(t *testing.T) {
	forBothFamilies(t, func(t *testing.T, c *testCluster) {
		leases := make(chan Lease, 1)
		c.peer.leases = leases
		c.watch(t)
		c.peer.start(t, c.peer.runFrames)
		c.join(t, c.holder)
		c.join(t, c.peer)
		waitFor(t, "the hardware address of the peer", func() bool {
			c.holder.mu.Lock()
			defer c.holder.mu.Unlock()
			return len(c.holder.peers) == 1
		})
		c.mu.Lock()
		defer c.mu.Unlock()
		waitFor(t, "a frame", func() bool { // the socket of the peer may not be open yet
			connection, _ := c.connect(t)
			time.Sleep(50 * time.Millisecond)
			return c.peer.has(connection)
		})
		c.holder.announceLease("db2")
		waitFor(t, "a lease", func() bool { return len(leases) > 0 })
		if got, want := <-leases, (Lease{c.server.Addr(), "db2"}); got != want {
			t.Errorf("the peer has received %v, want %v", got, want)
		}
	})
}

// TestWithoutFrames: the peer learns old and new connections in a network that drops the frames.
func TestWithoutFrames(t *testing.T) {
	forBothFamilies(t, func(t *testing.T, c *testCluster) {
		old, _ := c.connect(t)
		c.watch(t)
		c.join(t, c.holder)
		c.join(t, c.peer)
		waitFor(t, "the old connection", func() bool { return c.peer.has(old) })
		young, _ := c.connect(t)
		waitFor(t, "the young connection", func() bool { return c.peer.has(young) })
	})
}

// TestShortConnections: with many new connections, the closed ones leave the list long before roundInterval.
func TestShortConnections(t *testing.T) {
	c := newTestCluster(t, "192.0.2.1/24", "192.0.2.2/24")
	open, _ := c.connect(t)
	closed, end := c.connect(t)
	c.holder.resetTime = 0
	c.join(t, c.holder)
	c.join(t, c.peer)
	waitFor(t, "the connections", func() bool { return c.peer.has(open) && c.peer.has(closed) })
	end()
	waitFor(t, "the closed connection to leave the list", func() bool {
		for port := range uint16(roundAfter) {
			c.holder.opened <- clients.Connection{Server: c.server, Client: netip.AddrPortFrom(netip.MustParseAddr("192.0.2.3"), port)}
		}
		time.Sleep(batchDelay)
		return !c.peer.has(closed)
	})
	if !c.peer.has(open) {
		t.Error("an open connection has left the list")
	}
}

// sendRounds lets a node send three rounds, as the only member of the group.
func (c *testCluster) sendRounds(t *testing.T, n testNode) {
	own := make(chan corosync.GroupEvent, 10)
	c.members = append(c.members, own)
	m := &member{address: n.address, group: testMember{testGroup: &c.testGroup}, events: own}
	for range 3 {
		must(t, n.run(func() error { return m.sendRound(t.Context()) }))
	}
}

// TestNewHolder: the first rounds of a holder keep the clients of the last one.
func TestNewHolder(t *testing.T) {
	c := newTestCluster(t, "192.0.2.1/24", "192.0.2.2/24")
	lost := clients.Connection{Server: c.server, Client: netip.MustParseAddrPort("192.0.2.3:40000")}
	c.holder.add(lost.Append(nil), true)
	c.sendRounds(t, c.holder)
	if !c.holder.has(lost) {
		t.Error("the new holder has removed a client of the last one from the list")
	}
}

// TestWithoutHolder: the list stays while no node has the floating IP.
func TestWithoutHolder(t *testing.T) {
	c := newTestCluster(t, "192.0.2.1/24", "192.0.2.2/24")
	lost, _ := c.connect(t)
	c.peer.add(lost.Append(nil), true)
	c.peer.resetTime = 0
	c.sendRounds(t, c.peer)
	if !c.peer.has(lost) {
		t.Error("a node without the floating IP has removed a connection from the list")
	}
}

// checkLink checks that a node without the floating IP uses eth0 for its frames.
func (n testNode) checkLink(t *testing.T) {
	must(t, n.run(func() error {
		link, hasIP, err := findLink(n.ip, n.nic)
		if link.Name != "eth0" || hasIP {
			t.Errorf("got the interface %q and hasIP=%v, want eth0 and false", link.Name, hasIP)
		}
		return err
	}))
}

// TestCopyOnLoopback: the copy of the floating IP that lvs_support leaves on a node does not make it the holder.
func TestCopyOnLoopback(t *testing.T) {
	c := newTestCluster(t, "192.0.2.1/24", "192.0.2.2/24")
	c.peer.configure(t, "link set lo up", "address add 192.0.2.1/32 dev lo")
	c.peer.checkLink(t)
}

// TestOtherNetwork: the floating IP is outside of the networks of the node, and its resource names the interface.
func TestOtherNetwork(t *testing.T) {
	c := newTestCluster(t, "192.0.2.1/24", "198.51.100.2/24")
	c.peer.nic = "eth0"
	c.peer.checkLink(t)
}

// TestRebootedNode: while no node has the floating IP, a node without a list gets that of a survivor, in the same order.
func TestRebootedNode(t *testing.T) {
	c := newTestCluster(t, "192.0.2.1/24", "192.0.2.2/24")
	old, _ := c.connect(t)
	young, _ := c.connect(t)
	c.holder.configure(t, "address del 192.0.2.1/24 dev eth0")
	c.peer.add(young.Append(old.Append(nil)), true)
	c.join(t, c.peer)
	c.join(t, c.holder)
	waitFor(t, "the list of the survivor", func() bool {
		list, _ := c.holder.list.Read()
		return slices.Equal(list, []clients.Connection{young, old})
	})
}
