package local

import (
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/transfer"
	"holdfast/agents/internal/address"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/ports"
)

// moveTime is the time in which the floating IP leaves a locked donor, if another node can have it.
const moveTime = 3 * time.Second

// ReplicationPorts returns the port for replication of each node in wsrep_cluster_address.
func (n *Node) ReplicationPorts() []ports.Target {
	var targets []ports.Target
	for i, entry := range address.WithPorts(n.Address) {
		host, text, _ := net.SplitHostPort(entry)
		if port, err := strconv.Atoi(text); err == nil && i < len(n.Names.Nodes) {
			targets = append(targets, ports.Target{Node: n.Names.Nodes[i], Address: host, Port: port})
		}
	}
	return targets
}

// endBlockedTransfer ends a state transfer of this donor that a closed port has stopped; see [transfer.MustEnd].
func (n *Node) endBlockedTransfer(ctx context.Context, v fitness.Verdict, st mariadb.Status) error {
	if st.State != mariadb.StateDonor && st.State != mariadb.StateJoined && v.Cause != fitness.Locked {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, system.FileReadTimeout)
	defer cancel()
	connections, err := n.Network.Transfers(ctx, n.ReplicationPorts())
	d := transfer.Donor{IsLocked: v.Cause == fitness.Locked}
	if d.IsLocked && slices.ContainsFunc(connections, transfer.Connection.IsStalled) {
		d.HoldsUpWrites = st.RequestsPause || system.Elapsed(n.Clock, v.Since) >= moveTime && n.hasWriters(ctx)
	}
	i := slices.IndexFunc(connections, func(c transfer.Connection) bool { return transfer.MustEnd(c, d) })
	if i < 0 {
		return err
	}
	blocked := connections[i]
	n.Log.Warn("ending a state transfer in which no bytes move; check for a firewall", "joiner", blocked.Peer)
	// The message goes first, because the joiner may abort at once. Or it waits forever: Galera ignores the error of a donor
	// that has already reported success.
	if err := n.reportClosedPort(ctx, blocked.Host, int(blocked.Peer.Port())); err != nil {
		n.Log.Warn("could not notify the joiner, which may wait until Pacemaker restarts it", "error", err)
	}
	for _, c := range connections {
		if c.Host == blocked.Host {
			if err := n.Network.End(c.Peer); err != nil {
				return err
			}
		}
	}
	return nil
}

// reportClosedPort sets the attribute of the joiner at a host of wsrep_cluster_address.
func (n *Node) reportClosedPort(ctx context.Context, host string, port int) error {
	ctx, cancel := context.WithTimeout(ctx, system.PublishTimeout/2)
	defer cancel()
	transient, _, err := n.CIB.Attributes(ctx)
	if err != nil {
		return err
	}
	names, err := address.Match([]string{host}, n.Hosts, slices.Collect(maps.Keys(transient)))
	if err != nil {
		return err
	}
	joiner := names.Nodes[0]
	return n.CIB.Send(ctx, n.CIB.Own().On(joiner).Change(nodestate.ClosedPort, ports.Problem(n.Name, joiner, port)))
}

// hasWriters reports whether the clients write on this node, or have no other one.
func (n *Node) hasWriters(ctx context.Context) bool {
	s, err := n.CIB.Status(ctx)
	return err == nil && (s.HasFloatingIPForWriting(n.Name) || len(s.FitPeers()) == 0)
}
