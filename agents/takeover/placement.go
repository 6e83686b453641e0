package main

import (
	"context"
	"log"
	"slices"
	"time"

	"holdfast/agents/internal/floating"
	"holdfast/agents/takeover/decide"
	"holdfast/cib"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
)

// placement is one version of the CIB.
type placement struct {
	floating.Nodes
	floating.Configuration
	version cib.Version
	// isLost is true if Pacemaker does not run on this node, or Corosync stands still. The other fields are then the last known ones.
	isLost bool
}

// followCIB replaces a version that the service has not read yet.
func (m *machine) followCIB(ctx context.Context, p placement, placements chan placement) {
	send := func() {
		select {
		case <-placements:
		default:
		}
		placements <- p
	}
	for node := p.Own; ctx.Err() == nil; time.Sleep(tick) {
		if node == "" {
			limited, cancel := context.WithTimeout(ctx, toolTimeout)
			node, _ = m.cluster.LocalNode(limited) // it fails while Pacemaker does not run
			cancel()
		}
		if node == "" {
			continue
		}
		err := m.cluster.Follow(ctx, func(d *cib.Document) {
			p.State = d.State()
			if p.Own != node || d.Version().Configuration() != p.version.Configuration() {
				p.Configuration = readConfiguration(p.State)
			}
			p.Own, p.version, p.isLost = node, d.Version(), false
			send()
		})
		if !p.isLost && ctx.Err() == nil {
			log.Printf("no early takeover until Pacemaker answers again: %v", err)
		}
		p.isLost, node = true, "" // Pacemaker may return with another name
		send()
	}
}

// readConfiguration returns the floating IPs that this service can change, and logs why it cannot change others.
func readConfiguration(s cib.State) floating.Configuration {
	c := floating.Read(s)
	for _, r := range c.Resources {
		if r.Problem != nil {
			log.Printf("%s has no early takeover, and stays on a node that Galera has excluded: %v", r.ID, r.Problem)
		}
	}
	return c
}

// changeable returns the floating IPs whose actions this service can run.
func (p placement) changeable() []floating.Resource {
	return slices.DeleteFunc(slices.Clone(p.Resources), func(r floating.Resource) bool { return r.Problem != nil })
}

// early returns the floating IPs that have an early takeover.
func (p placement) early() []floating.Resource {
	return slices.DeleteFunc(p.changeable(), func(r floating.Resource) bool { return !r.IsEarly })
}

// isCurrent reports whether the CIB shows what Pacemaker does.
func (p placement) isCurrent() bool { return !p.isLost && p.Cluster.Quorate }

// isSettled reports whether the scheduler has all that it needs: a DC, and the state of each node that has joined.
func (p placement) isSettled() bool {
	isJoining := func(n cib.NodeState) bool { return n.Online && n.Join != "member" }
	return p.isCurrent() && p.Cluster.DC != "" && !slices.ContainsFunc(p.NodeStates, isJoining)
}

// holder returns the online node on which the last action of a resource, apart from recurring monitors, is a start, a
// stop that still runs, or a probe that has found it. Of several, it prefers another node than this one, so that a lease ends.
func (p placement) holder(resource string) decide.Holder {
	var holder decide.Holder
	for _, o := range p.Operations {
		isStopping := o.Action == "stop" && o.Pending()
		isActive := o.Action == "start" || isStopping || o.Probe() && !o.Pending() && o.RC == 0
		if o.Entry == resource+"_last_0" && isActive && p.IsOnline(o.Node) && (holder.Node == "" || holder.Node == p.Own) {
			holder = decide.Holder{Node: o.Node, Server: p.Values(nodestate.Member)[o.Node], Start: o.Transition.String(), IsStopping: isStopping}
		}
	}
	return holder
}

// allowsKeepOut reports whether the server of this node may be kept out: the early takeover is on, the node is not in
// maintenance mode, and clients have another server.
func (p placement) allowsKeepOut() bool {
	return len(p.early()) > 0 && !p.Maintenance(p.Own) && p.hasFitPeer()
}

// hasFitPeer reports whether another node takes part, and has not published that it is unfit.
func (p placement) hasFitPeer() bool {
	peers := p.Values(nodestate.Member)
	delete(peers, p.Own)
	for _, a := range p.Attributes {
		if nodestate.Is(a.Name, nodestate.Fitness) {
			if value, err := fitness.Parse(a.Value); err == nil && value.Level == fitness.Unfit {
				delete(peers, a.Node)
			}
		}
	}
	return p.isCurrent() && len(peers) > 0
}
