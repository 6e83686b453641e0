//go:build slow

// These tests create many network namespaces, and wait for the kernel.

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"holdfast/agents/ipaddr2/plan"
	"holdfast/internal/crm"
	"holdfast/ocf"
)

// TestReusedPort: the new node still remembers a closed connection with the port from which the client has opened its
// present connection to the old node.
func TestReusedPort(t *testing.T) {
	t.Parallel()
	c := newHandOverCluster(t)
	closing := c.nodes[0].listen(t, 3307) // closes each connection before the client does, which leaves TIME-WAIT here
	go func() {
		for connection, err := closing.Accept(); err == nil; connection, err = closing.Accept() {
			fmt.Fprintln(connection, "db1")
			connection.Close()
		}
	}()
	go serveEcho(c.nodes[1].listen(t, 3307), "db2")
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{Port: 40000}}
	first := c.connectFrom(t, c.clientNS, dialer, floatingIP+":3307")
	checkReadError(t, "the first client", first, "EOF")
	first.Close()
	c.move(t, c.nodes[0], c.nodes[1])
	second := c.connectFrom(t, c.clientNS, dialer, floatingIP+":3307")
	c.move(t, c.nodes[1], c.nodes[0])
	c.checkKept(t, second, c.nodes[0])
}

// lateClient is the kernel of a node to which a client connects directly after the list of the connections was read.
type lateClient struct{ kernel }

// Connections returns no connections, because the client connects after this call.
func (lateClient) Connections(netip.Addr) ([]connection, error) { return nil, nil }

func TestClientConnectsDuringStop(t *testing.T) {
	t.Parallel()
	c := newHandOverCluster(t)
	client := c.connect(t)
	c.nodes[0].kernel = lateClient{netlinkKernel{}}
	c.move(t, c.nodes[0], c.nodes[1])
	c.checkKept(t, client, c.nodes[1])
}

// TestClientsOnOldNode: programs on the old node lose their connections, and connect to the new node. So they do not delay
// the end of the hand-over.
func TestClientsOnOldNode(t *testing.T) {
	t.Parallel()
	c := newHandOverCluster(t)
	db1, db2 := c.nodes[0], c.nodes[1]
	remote := c.connect(t)
	program := c.connectFrom(t, db1.namespace, net.Dialer{}, floatingIP+":3306")
	withOwnAddress := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(192, 168, 144, 1)}}
	other := c.connectFrom(t, db1.namespace, withOwnAddress, floatingIP+":3306")
	c.move(t, db1, db2)
	for _, connection := range []*testClient{program, other} {
		checkReadError(t, "a program on the old node", connection, "connection") // reset or aborted, whichever end is first
	}
	if again := c.connectFrom(t, db1.namespace, net.Dialer{}, floatingIP+":3306"); again.server != db2.name {
		t.Errorf("a new connection from the old node goes to %s", again.server)
	}
	c.checkKept(t, remote, db2)
}

// TestOldNodeStopsListening: a server that shuts down accepts no connections, but still has old ones. Its node does not
// reset the clients of the new node.
func TestOldNodeStopsListening(t *testing.T) {
	t.Parallel()
	c := newHandOverCluster(t)
	oldServer := c.nodes[0].listen(t, 3307)
	newServer := c.nodes[1].listen(t, 3307)
	first := c.connect(t)
	c.move(t, c.nodes[0], c.nodes[1])
	oldServer.Close()
	for range 20 {
		var client net.Conn
		var err error
		c.onClient(t, func() { client, err = net.DialTimeout("tcp", floatingIP+":3307", time.Minute) })
		if err != nil {
			t.Fatal(err)
		}
		server, err := newServer.Accept()
		if err != nil {
			t.Fatal(err)
		}
		server.Close()
		checkReadError(t, "a client of the new node", client, "EOF")
		client.Close()
	}
	c.checkKept(t, first, c.nodes[1])
}

// TestNewServerCrashes: the node with the address has no server any more. It still forwards the packets of the old node's
// clients.
func TestNewServerCrashes(t *testing.T) {
	t.Parallel()
	c := newHandOverCluster(t)
	go serveEcho(c.nodes[0].listen(t, 3307), "db1")
	newServer := c.nodes[1].listen(t, 3307)
	client := c.connectFrom(t, c.clientNS, net.Dialer{}, floatingIP+":3307")
	c.move(t, c.nodes[0], c.nodes[1])
	newServer.Close()
	c.checkKept(t, client, c.nodes[1])
}

// TestHandOverEnds: in each of these cases the old node ends its connections, and the client is reset.
func TestHandOverEnds(t *testing.T) {
	for _, test := range []struct {
		name   string
		params []string
		end    func(*testing.T, *handOverCluster)
	}{
		{"time limit", []string{"hand_over=2"}, func(*testing.T, *handOverCluster) {}},
		{"server is non-primary", nil, func(_ *testing.T, c *handOverCluster) { c.setPrimary(errors.New("non-Primary")) }},
		{"server does not answer", nil, func(_ *testing.T, c *handOverCluster) {
			c.setAttribute(crm.Change{Node: "db1", Name: "galera-unfit", Value: "true"})
		}},
		{"attribute deleted", nil, func(t *testing.T, c *handOverCluster) {
			c.deleteAttributes("db1")
			c.nodes[1].run(t, ocf.Success, "monitor") // the new node then forwards no packets
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := newHandOverCluster(t)
			client := c.connect(t)
			c.move(t, c.nodes[0], c.nodes[1], test.params...)
			test.end(t, c)
			checkReadError(t, "the client", client, "reset")
			c.checkClean(t, c.nodes[1])
		})
	}
}

// TestPortSecurity: the network drops all packets of the new node whose source is neither its own address nor the
// floating IP. So packets of clients do not reach the old node, and the client is reset.
func TestPortSecurity(t *testing.T) {
	t.Parallel()
	c := newHandOverCluster(t)
	c.onClient(t, func() {
		const rules = `table netdev antispoof {
			chain db2 {
				type filter hook ingress device "port-db2" priority 0
				ip saddr != { 192.168.144.4, ` + floatingIP + ` } drop
			}
		}`
		nft(t, rules)
	})
	client := c.connect(t)
	c.move(t, c.nodes[0], c.nodes[1], "hand_over=600")
	checkReadError(t, "the client", client, "reset")
	c.checkClean(t, c.nodes[1])
}

// TestSlowStart: for some seconds, no node has the address. The client keeps its connection, also when the new node
// has forwarded its packets for longer than the old node waits for a test packet.
func TestSlowStart(t *testing.T) {
	t.Parallel()
	c := newHandOverCluster(t)
	db1, db2 := c.nodes[0], c.nodes[1]
	client := c.connect(t)
	db1.run(t, ocf.Success, "stop")
	const wait = 2 * forwardingTests * handOverPoll
	time.Sleep(wait)
	client.checkServed(t)
	db2.run(t, ocf.Success, "start")
	time.Sleep(wait)
	c.checkKept(t, client, db2)
}

// TestLostOldNode: if the old node is lost, Pacemaker deletes its attribute, and the new node resets the client.
func TestLostOldNode(t *testing.T) {
	t.Parallel()
	c := newHandOverCluster(t)
	client := c.connect(t)
	c.move(t, c.nodes[0], c.nodes[1])
	client.checkServed(t)
	ip(t, "link set eth0 down")
	c.deleteAttributes("db1")
	c.nodes[1].run(t, ocf.Success, "monitor")
	client.checkReset(t)
}

// errKilled is the panic that ends an action at once, like SIGKILL.
var errKilled = errors.New("killed")

// killingKernel is the real kernel, but kills the agent after *left changes. It counts the changes that a stop makes:
// SetForwarding, KeepForTCP and RemoveAddress.
type killingKernel struct {
	kernel
	left *int
}

// step counts a change, and kills the agent after the last one. Otherwise it returns err, the result of the change.
func (k killingKernel) step(err error) error {
	if *k.left--; *k.left == 0 {
		panic(errKilled)
	}
	return err
}

// SetForwarding calls the real kernel, and then counts the change (step).
func (k killingKernel) SetForwarding(ctx context.Context, ip netip.Addr, link string, old []netip.Addr) error {
	return k.step(k.kernel.SetForwarding(ctx, ip, link, old))
}

// KeepForTCP calls the real kernel, and then counts the change (step).
func (k killingKernel) KeepForTCP(ctx context.Context, ip netip.Addr, link string, lifetime time.Duration) error {
	return k.step(k.kernel.KeepForTCP(ctx, ip, link, lifetime))
}

// RemoveAddress calls the real kernel, and then counts the change (step).
func (k killingKernel) RemoveAddress(a plan.Address) error {
	return k.step(k.kernel.RemoveAddress(a))
}

// TestKilledStop kills a stop after each of its changes. The client must keep its connection. When the client has
// closed it, the configuration must be the same as before.
func TestKilledStop(t *testing.T) {
	for step := 1; step <= 3; step++ {
		t.Run(fmt.Sprint(step), func(t *testing.T) {
			t.Parallel()
			c := newHandOverCluster(t)
			client := c.connect(t)
			left := step
			c.nodes[0].kernel = killingKernel{netlinkKernel{}, &left}
			if out := c.nodes[0].run(t, ocf.ErrGeneric, "stop"); !strings.Contains(out, errKilled.Error()) {
				t.Errorf("the stop was not killed: %s", out)
			}
			c.nodes[0].kernel = netlinkKernel{}
			if step == 1 { // the node still has the address
				c.nodes[0].background.Wait()
				c.nodes[0].run(t, ocf.Success, "probe")
			}
			client.checkServed(t)
			c.move(t, c.nodes[0], c.nodes[1])
			c.checkKept(t, client, c.nodes[1])
		})
	}
}

// TestCleanUpAfterKilledHandOver: if the process in the background is killed, the next start or stop removes what the
// hand-over has added. Only the kept address is gone by then, because the kernel deletes it.
func TestCleanUpAfterKilledHandOver(t *testing.T) {
	for _, action := range []string{"stop", "start"} {
		t.Run(action, func(t *testing.T) {
			t.Parallel()
			c := newHandOverCluster(t)
			c.connect(t)
			db1 := c.nodes[0]
			db1.inBackground = nil
			db1.run(t, ocf.Success, "stop", "hand_over=1")
			for hasAddress(t, "lo", floatingIP+"/32") {
				time.Sleep(100 * time.Millisecond)
			}
			db1.run(t, ocf.Success, action)
			if action == "stop" {
				db1.checkUnchanged(t)
				db1.run(t, ocf.Success, "start")
			}
			c.checkClean(t, db1)
		})
	}
}

// TestFirewallReloaded: during the hand-over, an administrator reloads the firewall of the old node. This deletes all rules
// of nftables.
func TestFirewallReloaded(t *testing.T) {
	t.Parallel()
	c := newHandOverCluster(t)
	client := c.connect(t)
	c.move(t, c.nodes[0], c.nodes[1])
	nft(t, "flush ruleset")
	c.checkKept(t, client, c.nodes[1])
}

// brokenRules is a kernel without nftables.
type brokenRules struct{ kernel }

// KeepForTCP always fails, as without the program nft.
func (brokenRules) KeepForTCP(context.Context, netip.Addr, string, time.Duration) error {
	return errors.New("nft: command not found")
}

// SetForwarding always fails, as without the program nft.
func (brokenRules) SetForwarding(context.Context, netip.Addr, string, []netip.Addr) error {
	return errors.New("nft: command not found")
}

// TestHandOverWithoutRules: if the old or the new node cannot change its firewall rules, the client is reset, as
// without hand_over.
func TestHandOverWithoutRules(t *testing.T) {
	for _, broken := range []int{0, 1} {
		t.Run(fmt.Sprintf("db%d", broken+1), func(t *testing.T) {
			t.Parallel()
			c := newHandOverCluster(t)
			client := c.connect(t)
			c.nodes[broken].kernel = brokenRules{netlinkKernel{}}
			c.move(t, c.nodes[0], c.nodes[1])
			checkReadError(t, "the client", client, "reset")
			c.checkClean(t, c.nodes[1])
		})
	}
}
