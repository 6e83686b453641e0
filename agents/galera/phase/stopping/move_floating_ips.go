package stopping

import (
	"context"
	"fmt"
	"strings"
	"time"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/health"
	"holdfast/agents/galera/local/resource"
	"holdfast/internal/rules/fitness"
)

const (
	// moveFloatingIPsTimeout is the longest time by which MoveFloatingIPs delays the stop of the server.
	moveFloatingIPsTimeout = 3 * time.Second
	moveFloatingIPsPoll    = 50 * time.Millisecond
)

// MoveFloatingIPs publishes health.StoppingReason, and returns when Pacemaker has moved the floating IPs to
// other nodes. Otherwise clients would have no server until it has stopped, and Pacemaker has noticed
// this. Errors are only logged, because the server stops in any case.
func MoveFloatingIPs(ctx context.Context, n *local.Node) error {
	ctx, cancel := context.WithTimeout(ctx, moveFloatingIPsTimeout)
	defer cancel()
	if err := awaitMove(ctx, n); err != nil {
		n.Log.Warn("the floating IPs did not move before the stop of the server; clients have no server until Pacemaker moves the floating IPs", "error", err)
	}
	return nil
}

// awaitMove does the work of MoveFloatingIPs. It does nothing if the server has already ended, or if
// Pacemaker does not manage it as a promoted one. If no other node has a server that can serve clients,
// it publishes health.StoppingReason, but does not wait.
func awaitMove(ctx context.Context, n *local.Node) error {
	if err := n.CIB.FindName(ctx); err != nil {
		return err
	}
	s, err := n.CIB.Status(ctx)
	if err != nil {
		return err
	}
	if server, _ := s.InstanceOn(n.Name); !server.Promoted || !server.Managed || n.Watcher.AwaitEnd(0) {
		return nil
	}
	n.Saved.Load() // a monitor may have changed it meanwhile
	// Also without a floating IP on this node: none may move here now.
	n.Health.Show(ctx, fitness.Verdict{
		Level: fitness.Unfit, Cause: fitness.Stopping, Since: n.Clock.Now(),
		Reason: health.StoppingReason, MovesWriters: true, MovesReaders: true,
	})
	for addresses := floatingIPs(s, n.Name); len(s.FitPeers()) > 0 && !areElsewhere(s, addresses, n.Name); {
		if err := n.Clock.Sleep(ctx, moveFloatingIPsPoll); err != nil {
			return fmt.Errorf("wait for %s: %w", strings.Join(addresses, ", "), err)
		}
		if s, err = n.CIB.Status(ctx); err != nil {
			return err
		}
	}
	return nil
}

// floatingIPs returns the resources of the floating IPs on a node that Pacemaker can move.
func floatingIPs(s *resource.Status, node string) []string {
	var resources []string
	for _, i := range s.Instances {
		if i.Agent == "ocf:holdfast:IPaddr2" && i.Node == node && i.Managed {
			resources = append(resources, i.Resource)
		}
	}
	return resources
}

// areElsewhere reports whether all resources are active, each on another node than the given one.
func areElsewhere(s *resource.Status, resources []string, node string) bool {
	for _, resource := range resources {
		active := s.Active(resource)
		if len(active) == 0 || active[0].Node == node || active[0].Starting {
			return false
		}
	}
	return true
}
