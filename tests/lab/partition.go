package lab

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/tests/lab/labd"
)

// Block drops all packets from one node to another one, until [Lab.Unblock]. The opposite direction,
// the clients and the power switch are not affected. The network drops the packets, so the nodes may
// be off or frozen, and a reboot changes nothing.
func (l *Lab) Block(ctx context.Context, from, to string) error { return l.Drop(ctx, from, to, "") }

// Drop is [Lab.Block] for the packets that match an expression of nftables, such as "meta length > 1450".
func (l *Lab) Drop(ctx context.Context, from, to, match string) error {
	family, portName := l.forwarder()
	return l.filterNetwork(ctx, from, fmt.Sprintf(`table %s %s {
		chain forward {
			type filter hook forward priority 0
			iifname %q oifname %q %s drop
		}
	}
`, family, blockTable(from, to), portName(from), portName(to), match))
}

// Unblock ends [Lab.Block]. It does nothing if the packets are not blocked.
func (l *Lab) Unblock(ctx context.Context, from, to string) error {
	family, _ := l.forwarder()
	return l.deleteTable(ctx, from, family, blockTable(from, to))
}

// BlockClients drops all packets from the clients with a group ID to a node, until [Lab.UnblockClients]. All clients
// have the same address, so only their group tells them apart.
func (l *Lab) BlockClients(ctx context.Context, group int, node string) error {
	nodes := append(Nodes(), Spare())
	i := slices.IndexFunc(nodes, func(n Node) bool { return n.Name == node })
	if i < 0 {
		return fmt.Errorf("there is no node %q", node)
	}
	return l.filterNetwork(ctx, node, fmt.Sprintf(`table ip %s {
		chain output {
			type filter hook output priority 0
			meta skgid %d ip daddr %s drop
		}
	}
`, blockTable("clients", node), group, nodes[i].Address))
}

// UnblockClients ends [Lab.BlockClients] for all groups. It does nothing if no client is blocked.
func (l *Lab) UnblockClients(ctx context.Context, node string) error {
	return l.deleteTable(ctx, node, "ip", blockTable("clients", node))
}

// forwarder returns the family of nftables that filters the packets between nodes, and the names of its interfaces.
func (l *Lab) forwarder() (family string, portName func(node string) string) {
	if l.IsRouted() {
		return "ip", labd.RouterPortName
	}
	return "bridge", labd.PortName
}

// deleteTable adds the table first, because nft cannot delete a table that is missing.
func (l *Lab) deleteTable(ctx context.Context, node, family, table string) error {
	return l.filterNetwork(ctx, node, fmt.Sprintf("add table %[1]s %[2]s; delete table %[1]s %[2]s\n", family, table))
}

// blockTable returns the name of the table of nftables that blocks one direction.
func blockTable(from, to string) string { return from + "_to_" + to }

// filterNetwork runs a script of nftables in the lab's network. It uses the program in the root
// directory of a node, because this machine may lack it.
func (l *Lab) filterNetwork(ctx context.Context, node, script string) error {
	root := fmt.Sprintf("/proc/%d/root%s", l.pid, labd.RootPath(node))
	if out, err := l.Client(ctx, "chroot", root, "/usr/sbin/nft", script).CombinedOutput(); err != nil {
		return fmt.Errorf("change the packet filter of the lab's network: %w: %s", err, strings.TrimSpace(string(out)))
	}
	return nil
}
