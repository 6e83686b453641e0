package pacemaker

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/beevik/etree"

	"holdfast/cib"
	"holdfast/internal/system/pacemaker/ipc"
)

// Attributes returns the transient and the permanent attributes of all nodes. It reads them from the
// CIB without a tool.
func (c *Cluster) Attributes(ctx context.Context) (transient, permanent Attributes, err error) {
	state, err := readCIB(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("read the attributes of the nodes: %w", err)
	}
	return state.Transient(), state.Permanent(), nil
}

// Permanent returns the permanent attributes of all nodes, including offline nodes.
func (c *Cluster) Permanent(ctx context.Context) (Attributes, error) {
	_, permanent, err := c.Attributes(ctx)
	return permanent, err
}

// Stopped returns the nodes on which the last action of the resource was a successful stop, or a
// probe that found it stopped. The status of crm_mon does not show whether a probe has ended.
func (c *Cluster) Stopped(ctx context.Context, resource string) ([]string, error) {
	state, err := readCIB(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the operation history of %s: %w", resource, err)
	}
	return stoppedNodes(state, resource), nil
}

// stoppedNodes is the result of [Cluster.Stopped]. A node is not in it while the resource starts or stops there.
func stoppedNodes(s cib.State, resource string) []string {
	const notRunning = 7
	var nodes []string
	for _, n := range s.NodeStates {
		last, _ := s.History(n.Name, resource).Entry("last_0")
		if last.Status == cib.StatusDone && (last.Action == "stop" && last.RC == 0 || last.Probe() && last.RC == notRunning) {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

// SetPermanent writes permanent attributes with one update of the CIB. A Change with an empty
// Value does not delete the attribute, but stores the empty value; to delete, use
// DeletePermanent.
func (c *Cluster) SetPermanent(ctx context.Context, changes ...Change) error {
	state, err := readCIB(ctx)
	if err != nil {
		return fmt.Errorf("set permanent attributes: %w", err)
	}
	update, err := permanentUpdate(state, changes)
	if err != nil {
		return fmt.Errorf("set permanent attributes: %w", err)
	}
	conn, err := dial(ctx, ipc.ServiceCIBWrite)
	if err != nil {
		return fmt.Errorf("set permanent attributes: %w", err)
	}
	defer conn.Close()
	if err := ipc.ModifyNodes(ctx, conn, update); err != nil {
		return fmt.Errorf("set permanent attributes: %w", err)
	}
	return nil
}

// permanentUpdate returns the element <nodes> for [Cluster.SetPermanent]. It returns an error for an unknown
// node. The ids are those that crm_attribute uses (find_nvpair_attr and cib__update_node_attr in
// lib/cib/cib_attrs.c).
func permanentUpdate(s cib.State, changes []Change) (*etree.Element, error) {
	nodes := etree.NewElement("nodes")
	for _, change := range changes {
		at := slices.IndexFunc(s.Nodes, func(n cib.Node) bool { return n.Name == change.Node })
		if at < 0 {
			return nil, fmt.Errorf("the cluster has no node %s", change.Node)
		}
		id := s.Nodes[at].ID
		set := cmp.Or(s.AttributeSets[id], "nodes-"+id)
		entry := nodes.CreateElement("node")
		entry.CreateAttr("id", id)
		entry.CreateAttr("uname", change.Node)
		pair := entry.CreateElement("instance_attributes")
		pair.CreateAttr("id", set)
		pair = pair.CreateElement("nvpair")
		pair.CreateAttr("id", set+"-"+change.Name)
		pair.CreateAttr("name", change.Name)
		pair.CreateAttr("value", change.Value)
	}
	return nodes, nil
}

// DeletePermanent deletes a permanent attribute of a node.
func (c *Cluster) DeletePermanent(ctx context.Context, node, name string) error {
	command := DeleteAttribute(node, name)
	if _, err := c.run(ctx, command[0], command[1:]...); err != nil {
		return fmt.Errorf("delete the permanent attribute %s of %s: %w", name, node, err)
	}
	return nil
}

// ClearFailure deletes the last failed action of a resource on a node, and its failcount. Unlike
// pcs resource refresh, it does not start a new probe.
func (c *Cluster) ClearFailure(ctx context.Context, node, resource string) error {
	return withController(ctx, func(controller *ipc.Controller) error { return controller.ClearFailure(ctx, node, resource) })
}
