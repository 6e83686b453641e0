package pacemaker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/cib"
	"holdfast/internal/rules/nodestate"
)

// plannedMoveTimeout limits CheckPlannedMove. On a busy node, the answer can take some tenths of a second. If it
// is missing, clients lose their connections, but a server that hangs keeps its clients until the answer.
const plannedMoveTimeout = time.Second

// CheckPlannedMove returns nil if Pacemaker stops resource, a floating IP, on node only to move it
// to another node, and both nodes have a healthy server of ocf:holdfast:galera. Else it returns
// the reason why not. It reads the CIB without a tool.
func (c *Cluster) CheckPlannedMove(ctx context.Context, node, resource string) error {
	ctx, cancel := context.WithTimeout(ctx, plannedMoveTimeout)
	defer cancel()
	state, err := readCIB(ctx)
	if err != nil {
		return fmt.Errorf("read the cluster's CIB: %w", err)
	}
	return checkPlannedMove(state, node, resource)
}

// checkPlannedMove returns nil if resource leaves node in a planned move, and otherwise an error with the reason.
func checkPlannedMove(s cib.State, node, resource string) error {
	servers := s.Primitives("holdfast", "galera")
	switch {
	case !s.Cluster.Quorate:
		return errors.New("the cluster has no quorum")
	case len(servers) == 0:
		return errors.New("the cluster has no resource of ocf:holdfast:galera")
	case s.IsDisabled(servers[0].ID), s.IsDisabled(resource):
		return errors.New("the resource is disabled")
	}
	isHealthy, hasOther := false, false
	for _, n := range s.NodeStates {
		switch {
		case !hasHealthyServer(s, n, servers[0].ID):
		case n.Name == node:
			isHealthy = true
		case !s.IsLeaving(n.Name):
			hasOther = true
		}
	}
	switch {
	case !isHealthy:
		return fmt.Errorf("%s has no healthy server", node)
	case !hasOther:
		return errors.New("no other node has a healthy server")
	}
	return nil
}

// hasHealthyServer reports whether a node is online, its last monitor of the resource server found a promoted server,
// and the agent publishes no problem for clients.
func hasHealthyServer(s cib.State, n cib.NodeState, server string) bool {
	const promoted = 8
	own, all := nodestate.Of{Resource: server, Node: n.Name}, s.Transient()
	return n.Online && n.Member && own.Value(all, nodestate.Unfit) == "" && own.Value(all, nodestate.UnfitForReading) == "" &&
		slices.ContainsFunc(s.History(n.Name, server), func(o cib.Operation) bool {
			return o.Action == "monitor" && o.Interval > 0 && o.RC == promoted && !o.Degraded
		})
}
