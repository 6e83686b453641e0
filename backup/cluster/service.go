package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/backup/datadir"
	"holdfast/cib"
	"holdfast/internal/base/program"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// How long the servers may take to stop, and a restored one to start, apart from an unlimited obstacle.
const (
	stopLimit    = 10 * time.Minute
	startTime    = time.Hour
	statusTime   = 2 * time.Second  // between two readings of the status
	progressTime = 10 * time.Second // between two messages of a wait
)

// Stop stops the server of this node with a standby, or those of all nodes by disabling the
// resource, and waits until their processes have ended. The floating IP moves away from this node, or
// stops with all servers.
func (c Cluster) Stop(ctx context.Context, kind datadir.Kind) error {
	_, name, err := c.readResource(ctx)
	if err != nil {
		return err
	}
	command := pacemaker.SetAttribute(c.Node, "standby", "on")
	if kind == datadir.WholeCluster {
		command = pacemaker.SetMetaAttribute(name, "target-role", "Stopped")
	}
	if _, err := c.Run(ctx, program.Program{Command: command}); err != nil {
		return fmt.Errorf("stop the server: %w", err)
	}
	return c.wait(ctx, stopLimit, func(s *pacemaker.Status) obstacle { return c.stopObstacle(ctx, s, name, kind) })
}

// stopObstacle returns why the data must not be replaced yet. The process of a server can outlast
// Pacemaker's stop.
func (c Cluster) stopObstacle(ctx context.Context, s *pacemaker.Status, resource string, kind datadir.Kind) obstacle {
	for _, n := range s.Nodes {
		if (kind == datadir.WholeCluster || n.Name == c.Node) && (nodestate.Of{Resource: resource, Node: n.Name}).IsStopping(s.Attributes) {
			return obstacle{reason: "the server of " + n.Name + " is shutting down", isUnlimited: true}
		}
	}
	for _, i := range s.Instances {
		if i.Resource == resource && (kind == datadir.WholeCluster || i.Node == c.Node) {
			return obstacle{reason: "the server of " + i.Node + " still runs"}
		}
	}
	out, err := c.Run(ctx, program.Program{Command: []string{"systemctl", "show", "--property=ActiveState", "--value", "mariadb.service"}})
	if err != nil {
		return obstacle{reason: err.Error()}
	}
	if state := strings.TrimSpace(out); state != "inactive" && state != "failed" {
		return obstacle{reason: "mariadb.service is " + state, isUnlimited: state == "deactivating"}
	}
	return obstacle{}
}

// IsDisabled reports whether the setting that Stop makes is already in place: a permanent standby of
// this node, or the target role Stopped. The status also shows other kinds of standby, which Enable
// does not end.
func (c Cluster) IsDisabled(ctx context.Context, kind datadir.Kind) (bool, error) {
	s, name, err := c.readResource(ctx)
	if kind == datadir.ThisNode {
		return cib.IsTrue(s.Permanent()[c.Node]["standby"]), err
	}
	return s.IsDisabled(name), err
}

// Enable lets the server of this node, or those of all nodes, start again after Stop. It does not wait
// for them.
func (c Cluster) Enable(ctx context.Context, kind datadir.Kind) error {
	_, name, err := c.readResource(ctx)
	if err != nil {
		return err
	}
	command := pacemaker.DeleteAttribute(c.Node, "standby")
	if kind == datadir.WholeCluster {
		// Pacemaker 3 returns an error if a parameter to delete does not exist.
		command = pacemaker.SetMetaAttribute(name, "target-role", "Started")
	}
	if _, err := c.Run(ctx, program.Program{Command: command}); err != nil {
		return fmt.Errorf("request the start of the server from Pacemaker: %w", err)
	}
	return nil
}

// Start starts the server of this node, or those of all nodes, after the data of this node were
// replaced. It waits until the server of this node is a member of the cluster. If all servers start,
// this one bootstraps the cluster: the agents on the others then rename their data directories and
// take a full copy.
func (c Cluster) Start(ctx context.Context, kind datadir.Kind) error {
	_, name, err := c.readResource(ctx)
	if err != nil {
		return err
	}
	if kind == datadir.WholeCluster {
		if err := c.pacemaker.Update(ctx, nodestate.Of{Resource: name, Node: c.Node}.Change(nodestate.Bootstrap, nodestate.Chosen)); err != nil {
			return fmt.Errorf("choose this node to bootstrap the cluster: %w", err)
		}
	}
	if err := c.Enable(ctx, kind); err != nil {
		return err
	}
	return c.wait(ctx, startTime, func(s *pacemaker.Status) obstacle { return startObstacle(s, name, c.Node) })
}

// startObstacle returns why the server of a node does not serve yet.
func startObstacle(s *pacemaker.Status, resource, node string) obstacle {
	if slices.ContainsFunc(s.Active(resource), func(i pacemaker.Instance) bool { return i.Node == node && i.Promoted }) {
		return obstacle{}
	}
	own := nodestate.Of{Resource: resource, Node: node}
	return obstacle{
		reason:      strings.TrimSuffix("the server of "+node+" is not promoted: "+own.Value(s.Attributes, nodestate.State), ": "),
		isUnlimited: own.IsJoining(s.Attributes),
	}
}

// obstacle is the reason why a wait goes on. The zero value ends the wait.
type obstacle struct {
	reason string
	// isUnlimited is true for a shutdown or a join, which takes hours with a large database. The agent
	// ends one that makes no progress.
	isUnlimited bool
}

// wait reads the status of the cluster until find returns no obstacle, and prints the obstacles. If
// limit passes without an unlimited obstacle, it returns an error with the last one.
func (c Cluster) wait(ctx context.Context, limit time.Duration, find func(*pacemaker.Status) obstacle) error {
	begin := time.Now()
	for counted, printed := begin, begin; ; {
		var o obstacle
		if status, err := c.pacemaker.Status(ctx); err != nil {
			o.reason = err.Error()
		} else if o = find(status); o.reason == "" {
			return nil
		}
		if o.isUnlimited {
			counted = time.Now()
		} else if time.Since(counted) > limit {
			return fmt.Errorf("waited %s; %s; see pcs status, and then repeat the command", limit, o.reason)
		}
		if time.Since(printed) >= progressTime {
			c.Printf("waiting for %s: %s", time.Since(begin).Round(time.Second), o.reason)
			printed = time.Now()
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(statusTime):
		}
	}
}
