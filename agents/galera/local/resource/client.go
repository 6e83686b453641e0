// Package resource reads and changes what Pacemaker has about the resource. It does not use the server. [Client] does the
// I/O; [Status] and [Records] are its results, and answer questions without any.
package resource

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/agents/galera/local/system"
	"holdfast/agents/internal/address"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// Client is the connection of one action to Pacemaker.
type Client struct {
	*system.Call

	// transient and permanent are the attributes of all nodes in the CIB; see Attributes.
	transient, permanent pacemaker.Attributes
}

// Own returns the attributes of the resource on this node.
func (c *Client) Own() nodestate.Of { return nodestate.Of{Resource: c.Resource, Node: c.Name} }

// Status reads the status of the cluster. It also updates c.Names, Pacemaker's names of the nodes
// in wsrep_cluster_address. An ambiguous name there is an error.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	s, err := c.Cluster.Status(ctx)
	if err != nil {
		return nil, err
	}
	var nodes []string
	for _, n := range s.Nodes {
		nodes = append(nodes, n.Name)
	}
	names, err := address.Match(c.Names.Hosts, c.Hosts, nodes)
	if err != nil {
		return nil, err
	}
	c.Names = names
	return &Status{Status: s, Own: c.Own(), Listed: names.Nodes}, nil
}

// readTimeout limits the reading of the attributes, which normally takes a few milliseconds.
const readTimeout = 250 * time.Millisecond

// Attributes returns the transient attributes of all nodes, and their records. It reads them from the CIB, unless this
// action already has them, and runs no tool.
func (c *Client) Attributes(ctx context.Context) (pacemaker.Attributes, Records, error) {
	if c.transient != nil {
		return c.transient, Records{c.Own(), c.permanent}, nil
	}
	if err := c.FindName(ctx); err != nil {
		return nil, Records{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	var err error
	c.transient, c.permanent, err = c.Cluster.Attributes(ctx)
	return c.transient, Records{c.Own(), c.permanent}, err
}

// Cached returns the transient attributes that this action already has; nil if it has none.
func (c *Client) Cached() pacemaker.Attributes { return c.transient }

// SetCached replaces the result of Cached. After nil, Attributes reads the CIB again.
func (c *Client) SetCached(transient pacemaker.Attributes) { c.transient = transient }

// Published returns a transient attribute that this node has published; "" if there is none, or if it
// cannot be read. name is a constant of the package attribute.
func (c *Client) Published(ctx context.Context, name string) string {
	transient, _, err := c.Attributes(ctx)
	if err != nil {
		c.Log.Warn("could not read the attributes of this node", "error", err)
	}
	return c.Own().Value(transient, name)
}

// Update changes transient node attributes and waits until the changes are in the CIB.
// Nothing reaches the CIB while Corosync waits for a node, so it waits for longer with a tolerated pause.
func (c *Client) Update(ctx context.Context, changes ...pacemaker.Change) error {
	if len(changes) == 0 {
		return nil
	}
	begin := c.Clock.Now()
	err := c.Cluster.Update(ctx, changes...)
	for errors.Is(err, pacemaker.ErrNotVisible) && c.MayCorosyncWait(ctx, begin) {
		err = c.Cluster.Update(ctx, changes...)
	}
	if err != nil {
		c.transient = nil // some of the changes may have been made
		return fmt.Errorf("update node attributes: %w", err)
	}
	for _, ch := range changes {
		if values, known := c.transient[ch.Node]; known {
			values[ch.Name] = ch.Value
		}
	}
	return nil
}

// Send sends changes of transient node attributes in order, and does not wait until they are in the CIB.
func (c *Client) Send(ctx context.Context, changes ...pacemaker.Change) error {
	for _, ch := range changes {
		if err := c.Cluster.Request(ctx, ch); err != nil {
			return fmt.Errorf("update node attributes: %w", err)
		}
	}
	return nil
}

// FindName sets c.Name to this node's name in Pacemaker. If Pacemaker did not pass the name, it
// runs crm_node, which costs a process.
func (c *Client) FindName(ctx context.Context) error {
	if c.Name != "" {
		return nil
	}
	name, err := c.Cluster.LocalNode(ctx)
	if err != nil {
		return fmt.Errorf("read this node's name from Pacemaker: %w", err)
	}
	c.Name = name
	return nil
}

// Records reads the permanent attributes, also those of offline nodes.
func (c *Client) Records(ctx context.Context) (Records, error) {
	permanent, err := c.Cluster.Permanent(ctx)
	return Records{c.Own(), permanent}, err
}

// WriteRecords writes permanent records, by node name, in one update of the CIB.
func (c *Client) WriteRecords(ctx context.Context, records map[string]bootstrap.History) error {
	var changes []pacemaker.Change
	for _, node := range slices.Sorted(maps.Keys(records)) {
		if records[node].Bypassed {
			c.Log.Warn("the cluster continues without the data of "+node+"; transactions that only "+node+" has are not in the cluster, but remain on the disk of "+node, "node", node, "from", records[node].BypassedAt)
		}
		changes = append(changes, c.Own().On(node).Change(nodestate.History, records[node].String()))
	}
	if len(changes) == 0 {
		return nil
	}
	return c.Cluster.SetPermanent(ctx, changes...)
}

// RecordBootstrap writes [Records.AfterBootstrap].
func (c *Client) RecordBootstrap(ctx context.Context, uuid string) error {
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	r, err := c.Records(ctx)
	if err != nil {
		return err
	}
	return c.WriteRecords(ctx, r.AfterBootstrap(s, uuid))
}
