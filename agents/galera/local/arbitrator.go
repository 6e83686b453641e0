package local

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/agents/galera/local/system"
	"holdfast/agents/internal/arbitrator"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
)

// EnsureArbitrator starts the arbitrator's unit if the server of this node is down. The arbitrator
// votes in Galera for this node. So Galera counts the same votes as Corosync, and with this node in
// standby the loss of another node is an ordinary failover. The unit decides when garbd runs.
//
// The cluster also works without an arbitrator, so EnsureArbitrator returns no error. If an
// operator has to act, it publishes the reason: in standby no monitor does.
func (n *Node) EnsureArbitrator(ctx context.Context) {
	unit, err := n.Server.State(ctx)
	if err == nil && !unit.IsDown() {
		return // a running server votes itself
	}
	var s arbitrator.Settings
	if err == nil {
		s, err = n.arbitratorSettings(ctx)
		n.publishMissingVote(ctx, err)
	}
	if err == nil {
		err = n.Server.StartArbitrator(ctx, s)
	}
	if err != nil {
		n.Log.Warn("could not start the Galera arbitrator; this node has no vote in the Galera cluster", "error", err)
	}
}

const (
	// handOverTimeout limits the wait for an arbitrator that gets ready. It is longer than Galera needs to exclude a node.
	handOverTimeout = 3 * time.Second
	// prepareTimeout also has time to read the option files.
	prepareTimeout = 5*time.Second + handOverTimeout
)

// PrepareHandOver gets the arbitrator ready for the planned stop of a server that is a member. The caller must call
// handOver when the server has left the cluster, and never earlier; further calls do nothing. After an error, the arbitrator
// starts later, with EnsureArbitrator.
//
// While Corosync waits for a node, the attribute of the arbitrator does not arrive. So the server keeps its vote while Galera
// excludes a node that was lost a moment ago.
func (n *Node) PrepareHandOver(ctx context.Context) (handOver func()) {
	limited, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	if strings.EqualFold(n.Request.Meta.Get("target_role"), "Stopped") || !n.awaitsArbitrator(limited) { // the former stops all servers
		return func() {}
	}
	// The options of the running server may not fit the other members any more, as during a switch to encryption.
	config, err := n.Server.NextConfig(limited, n.ServerOptions())
	var s arbitrator.Settings
	if err == nil {
		s, err = n.arbitratorSettings(limited)
	}
	if err == nil {
		s.AwaitsServer, s.ProviderOptions = true, config.ProviderOptions
		err = n.Server.StartArbitrator(limited, s)
	}
	if err != nil { // also while Pacemaker stops
		n.Log.Info("no arbitrator is ready to take the vote of the server", "reason", err)
		return func() {}
	}
	for begin := n.Clock.Now(); system.Elapsed(n.Clock, begin) < handOverTimeout && !n.Scheduler.MustYield(limited); {
		if n.Clock.Sleep(limited, system.PollInterval) != nil || !n.awaitsArbitrator(limited) {
			break
		}
	}
	return sync.OnceFunc(func() {
		s.AwaitsServer = false
		if err := n.Server.StartArbitrator(ctx, s); err != nil {
			n.Log.Warn("could not hand the vote of the server to the arbitrator", "error", err)
		}
	})
}

// awaitsArbitrator reports whether the cluster will need the vote of an arbitrator on this node, and none is ready.
func (n *Node) awaitsArbitrator(ctx context.Context) bool {
	s, err := n.CIB.Status(ctx)
	if err != nil {
		return false
	}
	peers := slices.DeleteFunc(slices.Clone(s.Listed), func(node string) bool { return node == n.Name || !s.IsPrimary(node) || s.Node(node).Standby })
	return len(peers) >= 2 && s.Attribute(n.Name, nodestate.Arbitrator) == ""
}

// publishMissingVote publishes why this node has no vote; nil deletes the reason.
func (n *Node) publishMissingVote(ctx context.Context, reason error) {
	text := ""
	if reason != nil {
		// Without the name of the resource: Pacemaker also forgets the floating IP, so it does not plan
		// to move it.
		text = fmt.Sprintf(nodestate.NoVote+"%v; correct this, then run: pcs resource refresh", reason)
	}
	n.Health.Show(ctx, fitness.Verdict{Reason: text, MovesReaders: text != ""})
}

// arbitratorSettings returns what the arbitrator needs. Of the parameters, only
// wsrep_cluster_address must be valid. It returns an error if the arbitrator is not installed, unless the
// cluster has only two nodes: the last server then needs no other vote.
func (n *Node) arbitratorSettings(ctx context.Context) (arbitrator.Settings, error) {
	if n.Address == "" {
		return arbitrator.Settings{}, n.InvalidParameter()
	}
	if len(n.Names.Nodes) > 2 && !n.Host.Executable(arbitrator.Program) {
		return arbitrator.Settings{}, errors.New("galera-arbitrator-4 is not installed")
	}
	if _, ok := n.Server.CachedConfig(); !ok { // the arbitrator reads the options of garbd from the cache
		if _, err := n.Server.Config(ctx, n.ServerOptions()); err != nil {
			return arbitrator.Settings{}, err
		}
	}
	if err := n.CIB.FindName(ctx); err != nil {
		return arbitrator.Settings{}, err
	}
	return arbitrator.Settings{Resource: n.Resource, Node: n.Name, Address: n.Address, User: n.User}, nil
}
