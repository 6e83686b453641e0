//go:build slow

// These tests create many network namespaces, and wait for the kernel.

package main

import (
	"os"
	"os/exec"
	"testing"

	"github.com/vishvananda/netns"
)

// nft adds rules to the firewall of the present network namespace.
func nft(t *testing.T, rules string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "nft", rules).CombinedOutput(); err != nil {
		t.Fatalf("nft %s: %v\n%s", rules, err, out)
	}
}

// addHost adds a machine without a server. Like ufw and firewalld, its firewall drops packets that belong to no
// connection.
func (c testNetwork) addHost(t *testing.T) netns.NsHandle {
	t.Helper()
	c.addNode(t, "host", 8)
	host := namespace(t, "host")
	c.inNamespace(t, host, func() {
		nft(t, "table inet firewall { chain input { type filter hook input priority filter; ct state invalid drop; }; }")
	})
	return host
}

// addContainer adds a container to a machine. As with Docker, other machines only see the address of the machine.
func (c testNetwork) addContainer(t *testing.T, machine netns.NsHandle) netns.NsHandle {
	t.Helper()
	ip(t, "netns add container")
	c.inNamespace(t, machine, func() {
		for _, command := range []string{
			"link add docker0 type veth peer name eth0 netns container",
			"addr add 172.17.0.1/16 dev docker0", "link set docker0 up",
			"-n container addr add 172.17.0.2/16 dev eth0", "-n container link set eth0 up",
			"-n container route add default via 172.17.0.1",
		} {
			ip(t, command)
		}
		if err := os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0o644); err != nil {
			t.Fatal(err)
		}
		nft(t, `table ip docker { chain postrouting {
			type nat hook postrouting priority srcnat; ip saddr 172.17.0.0/16 oifname != "docker0" masquerade; }; }`)
	})
	return namespace(t, "container")
}

// namespace returns the network namespace with this name.
func namespace(t *testing.T, name string) netns.NsHandle {
	t.Helper()
	handle, err := netns.GetFromName(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { handle.Close() })
	return handle
}
