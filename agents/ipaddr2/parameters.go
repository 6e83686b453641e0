package main

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"holdfast/ocf"
)

// parameters returns the parameter table. It has all parameters of Debian 12's
// ocf:heartbeat:IPaddr2, with the same defaults.
func parameters() []ocf.Parameter {
	return slices.Concat(addressParameters(), announceParameters(), specialParameters(), clusterIPParameters())
}

// addressParameters describe the address and its interface, and the checks of start and monitor.
func addressParameters() []ocf.Parameter {
	return []ocf.Parameter{
		{
			Name: "ip", Type: ocf.String, Required: true, Unique: true,
			Short: "IPv4 or IPv6 address",
			Long:  "The floating IP, for example 192.168.205.70 or fd00::70.",
			Check: func(s string) error { _, err := parseIP(s); return err },
		},
		{
			Name: "nic", Type: ocf.String,
			Short: "Network interface",
			Long: `The network interface for the floating IP. By default, the agent uses the interface of the
route to the floating IP, so the name of the interface can differ between nodes. The form eth0:label also sets
a label, but iflabel is better for this.`,
		},
		{
			Name: "cidr_netmask", Type: ocf.String, Aliases: []string{"netmask"},
			Short: "Prefix length of the address",
			Long: `The prefix length of the floating IP, for example 24, or an IPv4 netmask like 255.255.255.0. By
default, the agent uses the prefix length of the route to the floating IP.`,
			Check: func(s string) error { _, err := parsePrefixLength(s); return err },
		},
		{
			Name: "broadcast", Type: ocf.String,
			Short: "Broadcast address",
			Long: `The broadcast address for an IPv4 address. The value + selects the last address of the network
(all host bits are 1), and the value - selects the first address (all host bits are 0). By default, the agent uses
the broadcast address of the node's own address in the same network.`,
			Check: checkBroadcast,
		},
		{
			Name: "iflabel", Type: ocf.String,
			Short: "Interface label",
			Long: `A label for an IPv4 address, which the command ip address shows. The agent adds the name of
the interface and a colon before it. The complete label may have up to 15 characters.`,
		},
		{
			Name: "nodad", Type: ocf.Boolean, Default: "false",
			Short: "No duplicate address detection for IPv6",
			Long: `Makes an IPv6 address usable immediately. By default, start waits about one second for an IPv6 address, while
the kernel checks that no other machine has it. If fencing is enabled, this check is not needed. By default, a floating IP that is
colocated with ocf:holdfast:galera has no check, because a lost node has the address until it is fenced.`,
		},
		{
			Name: "noprefixroute", Type: ocf.Boolean, Default: "false",
			Short: "No route for the prefix of the address",
			Long:  "The kernel does not add a route for the network prefix of the floating IP.",
		},
		{
			Name: "preferred_lft", Type: ocf.String, Default: "forever",
			Short: "IPv6 preferred lifetime",
			Long: `The time for which the node may use an IPv6 address as the source address of new
connections: a number of seconds, or forever. With 0, only programs that explicitly
select the address use it as their source address.`,
			Check: func(s string) error { _, err := parseLifetime(s); return err },
		},
		{
			Name: "flush_routes", Type: ocf.Boolean, Default: "false",
			Short: "No effect: flush the route cache on stop",
			Long:  "No effect, because Linux has had no route cache since version 3.6.",
		},
		{
			Name: "check_link_status", Type: ocf.Boolean, Default: "true",
			Short: "Fail if the interface is down",
			Long: `The monitor fails if the interface is down or has no carrier, so that Pacemaker can move the floating
IP to another node.`,
		},
		{
			Name: "run_arping", Type: ocf.Boolean, Default: "false",
			Short: "Check whether another machine has the address",
			Long: `Start checks for two seconds whether another machine has the IPv4 address, and fails if one
has.`,
		},
	}
}

// announceParameters configure the announcements of the address.
func announceParameters() []ocf.Parameter {
	return []ocf.Parameter{
		{
			Name: "arp_count", Type: ocf.Integer, Default: "5", Min: new(1),
			Short: "Announcements after start",
			Long: `The number of announcements after a start. Start does not wait until all of them have been
sent.`,
		},
		{
			Name: "arp_interval", Type: ocf.Integer, Default: "200", Min: new(1),
			Short: "Milliseconds between announcements",
			Long:  "The time between two announcements, in milliseconds.",
		},
		{
			Name: "arp_count_refresh", Type: ocf.Integer, Default: "0", Min: new(0),
			Short: "Announcements at each monitor",
			Long: `The number of announcements that each monitor sends. Set this parameter if switches or routers lose the
floating IP from their tables, or learn a wrong location for it.`,
		},
		{
			Name: "arp_late", Type: ocf.Integer, Default: "5", Min: new(0),
			Short: "Seconds until the announcements are repeated",
			Long: `The time between a start and the repetition of its arp_count announcements, in seconds.
The first monitor after this time repeats the announcements once. Switches can drop the first
announcements while they learn a changed network topology. With 0, the announcements are not repeated.`,
		},
		{
			Name: "arp_peers", Type: ocf.String,
			Short: "Machines that get direct announcements",
			Long: `A comma-separated list of IPv4 addresses of machines to which the agent also sends each
announcement directly. This parameter is for routers that ignore broadcast announcements. The agent skips machines that
are not in the node's neighbour table.`,
			Check: func(s string) error { _, err := parsePeers(s); return err },
		},
		{
			Name: "arp_bg", Type: ocf.String,
			Short: "No effect: announce in the background",
			Long:  "No effect, because the agent always sends the announcements in the background.",
		},
		{
			Name: "arp_sender", Type: ocf.String, Choices: []string{"send_arp", "iputils_arping", "libnet_arping", "ipoibarping"},
			Short: "No effect: program that sends the announcements",
			Long:  "No effect, because the agent sends the announcements itself.",
		},
		{
			Name: "send_arp_opts", Type: ocf.String,
			Short: "No effect: options of the program that sends the announcements",
			Long:  "No effect, because the agent sends the announcements itself.",
		},
	}
}

// specialParameters are for rare network configurations.
func specialParameters() []ocf.Parameter {
	return []ocf.Parameter{
		{
			Name: "network_namespace", Type: ocf.String,
			Short: "Network namespace",
			Long: `The network namespace for the floating IP, as shown by ip netns. The agent uses the
interfaces and routes of this namespace.`,
			Check: checkNamespace,
		},
		{
			Name: "unique_clone_address", Type: ocf.Boolean, Default: "false",
			Short: "Each clone instance has its own address",
			Long: `For a globally unique clone: each instance has its own address, which is ip plus the number of the
instance. Pacemaker can distribute these addresses over the nodes.`,
		},
		{
			Name: "lvs_support", Type: ocf.Boolean, Default: "false",
			Short: "The node is also a real server of a Linux Virtual Server",
			Long: `Set this parameter if the nodes are also real servers of a Linux Virtual Server, which have the
floating IP on a loopback interface. Start removes the floating IP from the loopback interface, and stop adds it there
again. Only for IPv4.`,
		},
		{
			Name: "lvs_ipv6_addrlabel", Type: ocf.Boolean, Default: "false",
			Short: "Add an address label for IPv6",
			Long: `Adds the address label lvs_ipv6_addrlabel_value (ip addrlabel) for an IPv6 address, so that the node
does not use the floating IP as the source address of its own connections.`,
		},
		{
			Name: "lvs_ipv6_addrlabel_value", Type: ocf.Integer, Default: "99", Min: new(0),
			Short: "Value of the IPv6 address label",
			Long:  "The address label that lvs_ipv6_addrlabel adds.",
		},
		{
			Name: "metric", Type: ocf.Integer, Default: "0", Min: new(0),
			Short: "Metric of the route for the prefix",
			Long: `The metric of the route that the kernel adds for the network prefix of the floating IP. With 0, the
kernel uses its default. If several routes lead to this network, the kernel uses the route with the
lowest metric. So set a high metric if the node should continue to use the route of its own address. The
metric has no effect for an IPv4 address if the node already has a route for the same network prefix.`,
		},
		{
			Name: "proto", Type: ocf.Integer, Default: "0", Min: new(0),
			Short: "Protocol number of the address",
			Long: `A number from 0 to 255 that the command ip address shows as the origin of the floating IP,
so that other programs can recognise addresses that Pacemaker manages. This parameter needs Linux 5.18 or later.`,
			Check: checkProtocolNumber,
		},
		{
			Name: "end_connections", Type: ocf.Boolean, Default: "false",
			Short: "End the connections to the address on stop",
			Long: `Stop ends the TCP connections to the floating IP, and resets their clients as soon as a node has
the floating IP again. If a node loses its power, the next node with the floating IP resets its clients. Without
end_connections, a client notices only at its next request that the floating IP has moved, and a client that waits for an
answer waits for ever. The connections always end if the floating IP is colocated with ocf:holdfast:galera.`,
		},
		{
			Name: "drain_timeout", Type: ocf.Integer, Default: "500", Min: new(0),
			Short: "Milliseconds for open transactions before a planned move",
			Long: `Stop waits up to this time, in milliseconds, until the open transactions of the clients have finished.
Meanwhile the node refuses new connections. Stop does not wait after a failure, or with 0. This parameter works only if
the floating IP is colocated with ocf:holdfast:galera.`,
		},
		{
			Name: "catch_up_timeout", Type: ocf.Integer, Default: "500", Min: new(0),
			Short: "Milliseconds for the server to catch up before start",
			Long: `Start waits up to this time, in milliseconds, until the Galera server of the node has applied the writes that
other nodes have acknowledged. Then it adds the floating IP. If that is colocated with ocf:holdfast:galera, and the server
has not caught up, each statement of the sessions that begin meanwhile waits for the server.`,
		},
		{
			Name: "early_takeover", Type: ocf.Boolean,
			Short: "Take the address over as soon as Galera has excluded its node",
			Long: `Another node adds the floating IP as soon as Galera has excluded the node that has it, and does not wait for
Corosync. The servers need wsrep_notify_cmd=/usr/lib/holdfast/notify, and the resource needs a location rule; see
ocf_holdfast_IPaddr2(7). By default, this is on if the floating IP is colocated with ocf:holdfast:galera and has that rule.`,
		},
	}
}

// clusterIPParameters are for iptables' CLUSTERIP target, which Linux removed in 2023. The agent
// rejects mac, because the address would otherwise be on one node instead of all.
func clusterIPParameters() []ocf.Parameter {
	return []ocf.Parameter{
		{
			Name: "mac", Type: ocf.String,
			Short: "Hardware address for CLUSTERIP",
			Long:  "Rejected: " + noClusterIP + ".",
			Check: func(string) error { return errors.New(noClusterIP) },
		},
		{
			Name: "clusterip_hash", Type: ocf.String, Default: "sourceip-sourceport",
			Choices: []string{"sourceip", "sourceip-sourceport", "sourceip-sourceport-destport"},
			Short:   "No effect: hash function for CLUSTERIP",
			Long:    "No effect: " + noClusterIP + ".",
		},
	}
}

const noClusterIP = "CLUSTERIP, which shared one address among all nodes, no longer exists in Linux; use a load balancer, or several addresses (unique_clone_address=true with globally-unique=true)"

// checkNamespace returns an error if s cannot be the name of a network namespace. It does not check
// whether the namespace exists.
func checkNamespace(s string) error {
	const longest = 255 // NAME_MAX, because the name is a file name
	if strings.ContainsRune(s, '/') || s == "." || s == ".." || len(s) > longest {
		return errors.New("not a network namespace; set a name that ip netns list shows")
	}
	return nil
}

// checkProtocolNumber returns an error if s is not a number from 0 to 255.
func checkProtocolNumber(s string) error {
	var n uint8
	if _, err := fmt.Sscanf(s, "%d", &n); err != nil {
		return errors.New("not a protocol number; set 0 to 255")
	}
	return nil
}

// parsePeers parses addresses separated by commas or spaces. One invalid address is an error for
// all.
func parsePeers(s string) ([]netip.Addr, error) {
	var peers []netip.Addr
	for _, word := range strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == ' ' }) {
		peer, err := parseIP(word)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", word, err)
		}
		peers = append(peers, peer)
	}
	return peers, nil
}
