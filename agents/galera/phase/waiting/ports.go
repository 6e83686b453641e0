package waiting

import (
	"context"
	"maps"
	"slices"
	"strings"

	"holdfast/agents/galera/local"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/ports"
)

// admitJoin returns next, a Join, unless the ports between this node and the members forbid it; then it returns Wait. A
// donor that cannot reach its joiner stops all writes, and a failed join changes the members twice.
func admitJoin(ctx context.Context, n *local.Node, next Next) (Next, error) {
	s, err := n.CIB.Status(ctx)
	if err != nil {
		return Next{}, err
	}
	if pause := n.Saved.NextJoin.Sub(n.Clock.Now()); pause > 0 && pause <= local.LongestJoinPause { // the clock may have been set back
		return Next{Reason: s.Value(n.Name, nodestate.ClosedPort)}, nil
	}
	config, _ := n.Server.CachedConfig() // prepareNode has read it
	var own, members []ports.Target
	for _, t := range n.ReplicationPorts() {
		if t.Node == n.Name {
			own = transferPorts(t, config)
		} else if s.IsPrimary(t.Node) {
			members = append(members, t)
		}
	}
	inbound := n.Network.TestOwn(ctx, n.Name, own)
	problem, unreachable := judgePorts(members, inbound)
	if problem == "" { // not earlier, because the members log each of these connections
		problem = judgeReplication(n.Network.Connect(n.Name, members))
	}
	n.UnreachableDonors = unreachable
	if err := n.CIB.Update(ctx, s.Missing(s.Own.Change(nodestate.ClosedPort, problem))...); err != nil || problem != "" {
		return Next{Reason: problem}, err
	}
	return next, nil
}

// transferPorts returns the ports on which the server will await its donor. replication is its port for replication. A port
// that an operator has moved is left out.
func transferPorts(replication ports.Target, config mariadb.Config) (targets []ports.Target) {
	at := func(port int) ports.Target {
		return ports.Target{Node: replication.Node, Address: replication.Address, Port: port}
	}
	if !strings.Contains(config.ProviderOptions, "ist.recv_addr") && !strings.Contains(config.ProviderOptions, "base_port") {
		targets = append(targets, at(replication.Port+1))
	}
	if config.HasDefaultSSTPort() {
		targets = append(targets, at(ports.SST))
	}
	return targets
}

// judgePorts returns the members that cannot be the donor, and the problem if these are all. A member without an outcome,
// as with an older release, may be the donor.
func judgePorts(members []ports.Target, inbound []ports.Outcome) (problem string, unreachable []string) {
	var problems []string
	closedFor := map[int][]string{}
	for _, m := range members {
		if i := slices.IndexFunc(inbound, func(o ports.Outcome) bool { return o.From == m.Node && !o.IsOpen }); i >= 0 {
			unreachable, closedFor[inbound[i].Port] = append(unreachable, m.Node), append(closedFor[inbound[i].Port], m.Node)
		}
	}
	if len(unreachable) < len(members) {
		return "", unreachable
	}
	for _, port := range slices.Sorted(maps.Keys(closedFor)) {
		problems = append(problems, ports.Problem(strings.Join(closedFor[port], " and "), inbound[0].Node, port))
	}
	return strings.Join(problems, "; "), unreachable
}

// judgeReplication returns the problem if this node reaches no member. One is enough, because Galera relays messages.
func judgeReplication(outbound []ports.Outcome) string {
	var nodes []string
	for _, o := range outbound {
		if o.IsOpen {
			return ""
		}
		nodes = append(nodes, o.Node)
	}
	if nodes == nil {
		return ""
	}
	return ports.Problem(outbound[0].From, strings.Join(nodes, " and "), outbound[0].Port)
}
