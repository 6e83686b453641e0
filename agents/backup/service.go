package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/crm"
)

// How long the servers may take to stop, and a restored one to start, apart from an unlimited obstacle.
const (
	stopLimit    = 10 * time.Minute
	startTime    = time.Hour
	statusTime   = 2 * time.Second  // between two readings of the status
	progressTime = 10 * time.Second // between two messages of a wait
)

// resource returns the name of the Galera resource.
func (c cluster) resource(ctx context.Context) (string, error) {
	out, err := c.run(ctx, program{command: []string{"cibadmin", "--query", "--xpath", "//resources//primitive[@type='galera']", "--node-path"}})
	if err != nil {
		return "", fmt.Errorf("find the Galera resource: %w", err)
	}
	_, rest, _ := strings.Cut(out, "primitive[@id='")
	name, _, ok := strings.Cut(rest, "'")
	if !ok {
		return "", errors.New("the cluster has no Galera resource")
	}
	return name, nil
}

// stop stops the server of this node with a standby, or those of all nodes by disabling the
// resource, and waits until their processes have ended. The floating IP moves away from this node, or
// stops with all servers.
func (c cluster) stop(ctx context.Context, kind restoreKind) error {
	name, err := c.resource(ctx)
	if err != nil {
		return err
	}
	command := []string{"crm_attribute", "--node", c.node, "--name", "standby", "--update", "on"}
	if kind == wholeCluster {
		command = []string{"crm_resource", "--resource", name, "--meta", "--set-parameter", "target-role", "--parameter-value", "Stopped"}
	}
	if _, err := c.run(ctx, program{command: command}); err != nil {
		return fmt.Errorf("stop the server: %w", err)
	}
	return c.wait(ctx, stopLimit, func(s *crm.Status) obstacle { return c.stopObstacle(ctx, s, name, kind) })
}

// stopObstacle returns why the data must not be replaced yet. The process of a server can outlast
// Pacemaker's stop.
func (c cluster) stopObstacle(ctx context.Context, s *crm.Status, resource string, kind restoreKind) obstacle {
	for _, n := range s.Nodes {
		if (kind == wholeCluster || n.Name == c.node) && s.Attribute(n.Name, resource+"-stopping") == "true" {
			return obstacle{reason: "the server of " + n.Name + " is shutting down", isUnlimited: true}
		}
	}
	for _, i := range s.Instances {
		if i.Resource == resource && (kind == wholeCluster || i.Node == c.node) {
			return obstacle{reason: "the server of " + i.Node + " still runs"}
		}
	}
	out, err := c.run(ctx, program{command: []string{"systemctl", "show", "--property=ActiveState", "--value", "mariadb.service"}})
	if err != nil {
		return obstacle{reason: err.Error()}
	}
	if state := strings.TrimSpace(out); state != "inactive" && state != "failed" {
		return obstacle{reason: "mariadb.service is " + state, isUnlimited: state == "deactivating"}
	}
	return obstacle{}
}

// isDisabled reports whether the setting that stop makes is already in place: a permanent standby of
// this node, or the target role Stopped. The status also shows other kinds of standby, which enable
// does not end.
func (c cluster) isDisabled(ctx context.Context, kind restoreKind) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, pacemakerTime)
	defer cancel()
	if kind == thisNode {
		permanent, err := c.pacemaker.Permanent(ctx)
		return slices.Contains([]string{"on", "true", "yes", "y", "1"}, strings.ToLower(permanent[c.node]["standby"])), err
	}
	name, err := c.resource(ctx)
	if err != nil {
		return false, err
	}
	return c.pacemaker.IsDisabled(ctx, name)
}

// enable lets the server of this node, or those of all nodes, start again after stop. It does not wait
// for them.
func (c cluster) enable(ctx context.Context, kind restoreKind) error {
	name, err := c.resource(ctx)
	if err != nil {
		return err
	}
	command := []string{"crm_attribute", "--node", c.node, "--name", "standby", "--delete"}
	if kind == wholeCluster {
		// Pacemaker 3 returns an error if a parameter to delete does not exist.
		command = []string{"crm_resource", "--resource", name, "--meta", "--set-parameter", "target-role", "--parameter-value", "Started"}
	}
	if _, err := c.run(ctx, program{command: command}); err != nil {
		return fmt.Errorf("request the start of the server from Pacemaker: %w", err)
	}
	return nil
}

// start starts the server of this node, or those of all nodes, after the data of this node were
// replaced. It waits until the server of this node is a member of the cluster. If all servers start,
// this one bootstraps the cluster: the agents on the others then rename their data directories and
// take a full copy.
func (c cluster) start(ctx context.Context, kind restoreKind) error {
	name, err := c.resource(ctx)
	if err != nil {
		return err
	}
	if kind == wholeCluster {
		if err := c.pacemaker.Update(ctx, crm.Change{Node: c.node, Name: name + "-bootstrap", Value: "true"}); err != nil {
			return fmt.Errorf("choose this node to bootstrap the cluster: %w", err)
		}
	}
	if err := c.enable(ctx, kind); err != nil {
		return err
	}
	return c.wait(ctx, startTime, func(s *crm.Status) obstacle { return startObstacle(s, name, c.node) })
}

// startObstacle returns why the server of a node does not serve yet.
func startObstacle(s *crm.Status, resource, node string) obstacle {
	if slices.ContainsFunc(s.Active(resource), func(i crm.Instance) bool { return i.Node == node && i.Promoted }) {
		return obstacle{}
	}
	state := s.Attribute(node, resource+"-state")
	return obstacle{
		reason:      strings.TrimSuffix("the server of "+node+" is not promoted: "+state, ": "),
		isUnlimited: strings.HasPrefix(state, "joining") || strings.Contains(s.Attribute(node, resource+"-fitness"), " joining "),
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
func (c cluster) wait(ctx context.Context, limit time.Duration, find func(*crm.Status) obstacle) error {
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
			c.printf("waiting for %s: %s", time.Since(begin).Round(time.Second), o.reason)
			printed = time.Now()
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(statusTime):
		}
	}
}

// newUUID returns a random UUID (RFC 9562, version 4).
func newUUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
