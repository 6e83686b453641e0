package pacemaker

import (
	"context"
	"fmt"
	"slices"

	"holdfast/cib"
)

// IsWanted reports whether Pacemaker wants resource to stay on node, where it runs: the resource is not disabled,
// the node is not in standby, and Pacemaker is not stopping there. It also returns false if this node has no
// quorum, or if any resource or node is unmanaged or in maintenance. It reads the CIB without a tool.
func (c *Cluster) IsWanted(ctx context.Context, node, resource string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, cibTimeout)
	defer cancel()
	state, err := readCIB(ctx)
	if err != nil {
		return false, fmt.Errorf("read whether Pacemaker wants to keep %s on %s: %w", resource, node, err)
	}
	return isWanted(state, node, resource), nil
}

func isWanted(s cib.State, node, resource string) bool {
	isKnown := slices.ContainsFunc(s.NodeStates, func(n cib.NodeState) bool { return n.Name == node })
	return s.Cluster.Quorate && s.ManagesAll() && !s.IsDisabled(resource) && isKnown && !s.IsLeaving(node)
}
