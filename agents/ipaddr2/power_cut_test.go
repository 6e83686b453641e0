//go:build slow

// These tests create many network namespaces, and wait for the kernel.

package main

import (
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/vishvananda/netns"

	"holdfast/ocf"
)

// cutPower removes a node from the network, and deletes its attributes, as Pacemaker does.
func (c *testCluster) cutPower(t *testing.T, n *testNode) {
	t.Helper()
	link := "eth1"
	if n.name == "db1" {
		link = "eth0"
	}
	c.inNamespace(t, n.namespace, func() { ip(t, "link set "+link+" down") })
	c.deleteAttributes(n.name)
}

// publishClients publishes all open connections of an address, as if they had lasted longer than clientsInterval.
func (n *testNode) publishClients(t *testing.T, address string) {
	t.Helper()
	n.c.inNamespace(t, n.namespace, func() {
		address := netip.MustParseAddr(address)
		open, err := n.kernel.Connections(address)
		if err == nil {
			err = n.agent().publishLasting(t.Context(), n.name, address, open, open)
		}
		if err != nil {
			t.Error(err)
		}
	})
}

// These functions return the network namespace of a client.
func onSwitch(_ *testing.T, c *testCluster) netns.NsHandle  { return c.clientNS }
func onNewNode(_ *testing.T, c *testCluster) netns.NsHandle { return c.nodes[1].namespace }
func onHost(t *testing.T, c *testCluster) netns.NsHandle    { return c.addHost(t) }
func inContainer(t *testing.T, c *testCluster) netns.NsHandle {
	return c.addContainer(t, c.addHost(t))
}

func inContainerOnNewNode(t *testing.T, c *testCluster) netns.NsHandle {
	return c.addContainer(t, c.nodes[1].namespace)
}

// TestPowerCut: a client waits for an answer of db1, which loses its power. When db2 has the floating IP, the client is
// reset. It sends nothing meanwhile.
func TestPowerCut(t *testing.T) {
	const ipv6 = "2001:db8:1234::2"
	for _, test := range []struct {
		name, address string
		client        func(t *testing.T, c *testCluster) netns.NsHandle
		params        []string
	}{
		{"IPv4", floatingIP, onSwitch, nil},
		{"IPv6", ipv6, onSwitch, []string{"ip=" + ipv6, "nodad=true"}},
		{"IPv4 with a firewall", floatingIP, onHost, nil},
		{"IPv6 with a firewall", ipv6, onHost, []string{"ip=" + ipv6, "nodad=true"}},
		{"container", floatingIP, inContainer, nil},
		{"client on the new node", floatingIP, onNewNode, nil},
		{"container on the new node", floatingIP, inContainerOnNewNode, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := newTestCluster(t)
			db1, db2 := c.nodes[0], c.nodes[1]
			c.onClient(t, func() { ip(t, "addr add 2001:db8:1234::9/64 dev switch nodad") })
			db1.run(t, ocf.Success, "start", test.params...)
			client := c.connectFrom(t, test.client(t, c), net.Dialer{}, net.JoinHostPort(test.address, "3306"))
			db1.publishClients(t, test.address)
			c.cutPower(t, db1)
			db2.run(t, ocf.Success, "start", test.params...)
			checkReadError(t, "the client", client, "reset")
		})
	}
}

// TestStopAfterRemovedAddress: another program has removed the address before the stop. The server must not keep the
// connections, because their transactions can have locks.
func TestStopAfterRemovedAddress(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	c.connect(t)
	ip(t, "addr del "+floatingIP+"/24 dev eth0")
	c.nodes[0].run(t, ocf.Success, "stop")
	if open, err := c.nodes[0].kernel.Connections(netip.MustParseAddr(floatingIP)); err != nil || len(open) > 0 {
		t.Errorf("the server still has the connections %v, error %v", open, err)
	}
}

// TestOldStatusFile: the status file of an earlier server is ignored.
func TestOldStatusFile(t *testing.T) {
	directory := t.TempDir()
	files := localServer{status: filepath.Join(directory, "status.json"), pid: filepath.Join(directory, "pid")}
	for file, text := range map[string]string{files.status: `{"status": {"state": "SYNCED"}}`, files.pid: strconv.Itoa(os.Getpid())} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := files.CheckPrimary(); err != nil {
		t.Error(err)
	}
	yesterday := time.Now().Add(-24 * time.Hour)
	if err := os.Chtimes(files.status, yesterday, yesterday); err != nil {
		t.Fatal(err)
	}
	if err := files.CheckPrimary(); err == nil {
		t.Error("the status file of an earlier server is accepted")
	}
}

// TestPublishedClientsKeepConnections: a list of clients does not harm a connection that is still open.
func TestPublishedClientsKeepConnections(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	db1, client := c.nodes[0], c.connect(t)
	open, err := db1.kernel.Connections(netip.MustParseAddr(floatingIP))
	if err == nil {
		err = db1.agent().announcer.ResetClients("eth0", open)
	}
	if err != nil || len(open) != 1 {
		t.Fatalf("the connections are %v, error %v", open, err)
	}
	c.waitAnnouncersEnded(t)
	client.checkServed(t)
}
