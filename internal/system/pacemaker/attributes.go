package pacemaker

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/internal/rules/nodestate"
)

// A written attribute is normally in the CIB after 20 ms.
const (
	visibleTimeout = 5 * time.Second
	pollPause      = 20 * time.Millisecond
)

// attrdTimeout is the timeout of a request to the attribute manager, which normally takes one
// millisecond.
const attrdTimeout = 200 * time.Millisecond

// ErrNotVisible means that an attribute was written but was not in the CIB in time.
var ErrNotVisible = errors.New("the attribute is not in the CIB yet")

// Cluster reads the state of the cluster and changes attributes, through Pacemaker on this node.
type Cluster struct {
	// run runs a tool of Pacemaker and returns its output.
	run func(ctx context.Context, name string, args ...string) ([]byte, error)
	// startDetached starts a tool in the background.
	startDetached func(name string, args ...string) error
	// sendToAttrd sends changes to the attribute manager.
	sendToAttrd    func(ctx context.Context, changes ...Change) error
	visibleTimeout time.Duration
	// visibleInCIB reports whether the CIB has the changes. False can also mean an error or a
	// timeout.
	visibleInCIB func(context.Context, []Change) bool
}

// New returns access to Pacemaker on this node. It does not connect yet.
func New() *Cluster {
	return &Cluster{run: runCommand, startDetached: startDetached, sendToAttrd: sendToAttrd, visibleTimeout: visibleTimeout, visibleInCIB: visibleInCIB}
}

// Change is a change of an attribute of a node. An empty Value deletes the attribute.
type Change = nodestate.Change

// LocalNode returns Pacemaker's name of this node.
func (c *Cluster) LocalNode(ctx context.Context) (string, error) {
	out, err := c.run(ctx, "crm_node", "--name")
	if err != nil {
		return "", fmt.Errorf("read the name of this node: %w", err)
	}
	name := strings.TrimSpace(string(out))
	if name == "" {
		return "", errors.New("read the name of this node: crm_node printed nothing")
	}
	return name, nil
}

// Update writes transient attributes in order and waits until the CIB has all changes, so that
// other nodes can read them. It returns an error if the CIB lacks a change after visibleTimeout. It
// does not wait for changes on offline nodes.
func (c *Cluster) Update(ctx context.Context, changes ...Change) error {
	if len(changes) == 0 {
		return nil
	}
	if err := c.writeAll(ctx, changes); err != nil {
		return err
	}
	return c.waitVisible(ctx, changes)
}

// writeAll writes the changes in order, and does not wait until the CIB has them.
func (c *Cluster) writeAll(ctx context.Context, changes []Change) error {
	for len(changes) > 0 {
		n, err := c.write(ctx, changes)
		if err != nil {
			return err
		}
		changes = changes[n:]
	}
	return nil
}

// Request sends a change of a transient attribute and does not wait until the CIB has it. If the
// attribute manager does not accept the change, a tool sends it in the background; the result of
// that is unknown.
func (c *Cluster) Request(ctx context.Context, ch Change) error {
	if c.trySendToAttrd(ctx, ch) {
		return nil
	}
	args := []string{"--name", ch.Name, "--node", ch.Node}
	if ch.Value == "" {
		args = append(args, "--delete")
	} else {
		args = append(args, "--update", ch.Value)
	}
	if err := c.startDetached("attrd_updater", args...); err != nil {
		return fmt.Errorf("change the attribute %s on %s: %w", ch.Name, ch.Node, err)
	}
	return nil
}

// trySendToAttrd sends changes directly to the attribute manager. It returns false after an error
// or after attrdTimeout; some of the changes may have been made.
func (c *Cluster) trySendToAttrd(ctx context.Context, changes ...Change) bool {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	return c.sendToAttrd(ctx, changes...) == nil
}

// waitVisible waits until the CIB has the changes, because the attribute manager replies before it
// writes to the CIB (daemons/attrd/attrd_cib.c). It returns an error after visibleTimeout.
//
// After a tenth of the time, because some callers wait only for a second, it writes the changes once
// more. There are two reasons. Another node may have written the attributes at the same moment, for
// instance the result of an election that it held with an older status. And if the cluster has taken
// over the CIB of another node, the CIB can lack attributes that the attribute manager has written;
// Pacemaker 3.0 writes those only on request.
func (c *Cluster) waitVisible(ctx context.Context, changes []Change) error {
	ctx, cancel := context.WithTimeout(ctx, c.visibleTimeout)
	defer cancel()
	var missing *Change // from the last status
	repeatAt := time.Now().Add(c.visibleTimeout / 10)
	for {
		// Reading the CIB needs no process. And crm_mon shows a permanent attribute in the place of
		// a deleted transient one.
		if c.visibleInCIB(ctx, changes) {
			return nil
		}
		s, err := c.Status(ctx)
		if err != nil && ctx.Err() != nil && missing != nil {
			return fmt.Errorf("%s on %s: %w", missing.Name, missing.Node, ErrNotVisible)
		}
		if err != nil {
			return err
		}
		if missing = missingChange(s, changes); missing == nil {
			return nil
		}
		if !repeatAt.IsZero() && time.Now().After(repeatAt) {
			repeatAt = time.Time{}
			// If one of them fails, the loop ends with ErrNotVisible.
			_ = c.writeAll(ctx, changes)
			_, _ = c.run(ctx, "attrd_updater", "--refresh")
		}
		time.Sleep(pollPause)
	}
}

// missingChange returns a change that is not in s, or nil. Only the last change of an attribute
// counts. It ignores offline nodes, which have no transient attributes.
func missingChange(s *Status, changes []Change) *Change {
	type key struct{ node, name string }
	want := make(map[key]*Change, len(changes))
	for i := range changes {
		want[key{changes[i].Node, changes[i].Name}] = &changes[i]
	}
	for k, ch := range want {
		if s.Node(k.node).Online && s.Attribute(k.node, k.name) != ch.Value {
			return ch
		}
	}
	return nil
}

// write writes as many changes, from the first one on, as one request or command can have, and
// returns how many it wrote. changes must not be empty.
func (c *Cluster) write(ctx context.Context, changes []Change) (int, error) {
	first := changes[0]
	if first.Value != "" {
		return c.writeValues(ctx, changes)
	}
	var names []string
	for _, ch := range changes {
		if ch.Value != "" || ch.Node != first.Node {
			break
		}
		names = append(names, regexp.QuoteMeta(ch.Name))
	}
	pattern := "^(" + strings.Join(names, "|") + ")$"
	_, err := c.run(ctx, "crm_attribute", "--lifetime", "reboot", "--node", first.Node, "--pattern", pattern, "--delete")
	if err != nil {
		return 0, fmt.Errorf("delete %s on %s: %w", strings.Join(names, ", "), first.Node, err)
	}
	return len(names), nil
}

// writeValues writes the changes before the first deletion and returns how many it wrote. It sends
// them together, because Pacemaker waits for transition-delay after each separate change. If that
// fails, it writes only the first one, with attrd_updater.
func (c *Cluster) writeValues(ctx context.Context, changes []Change) (int, error) {
	if end := slices.IndexFunc(changes, func(ch Change) bool { return ch.Value == "" }); end >= 0 {
		changes = changes[:end]
	}
	if c.trySendToAttrd(ctx, changes...) {
		return len(changes), nil
	}
	first := changes[0]
	_, err := c.run(ctx, "attrd_updater", "--name", first.Name, "--update", first.Value, "--node", first.Node)
	if err != nil {
		return 0, fmt.Errorf("set %s=%s on %s: %w", first.Name, first.Value, first.Node, err)
	}
	return 1, nil
}
