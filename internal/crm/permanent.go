package crm

import (
	"context"
	"fmt"

	"github.com/beevik/etree"

	"holdfast/crmbridge/pacemaker"
)

// Attributes returns the transient and the permanent attributes of all nodes. It reads them from the
// CIB without a tool.
func (c *Cluster) Attributes(ctx context.Context) (transient, permanent Attributes, err error) {
	root, err := readCIB(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("read the attributes of the nodes: %w", err)
	}
	return transientAttributes(root), permanentAttributes(root), nil
}

// Permanent returns the permanent attributes of all nodes, including offline nodes.
func (c *Cluster) Permanent(ctx context.Context) (Attributes, error) {
	_, permanent, err := c.Attributes(ctx)
	return permanent, err
}

// transientAttributes returns the transient attributes in a <cib> element.
func transientAttributes(root *etree.Element) Attributes {
	return nodeAttributes(root, "./status/node_state", "./transient_attributes/instance_attributes/nvpair")
}

// permanentAttributes returns the permanent attributes in a <cib> element.
func permanentAttributes(root *etree.Element) Attributes {
	return nodeAttributes(root, "./configuration/nodes/node", "./instance_attributes/nvpair")
}

// nodeAttributes returns the attributes at the path pairs below each element at the path nodes.
func nodeAttributes(root *etree.Element, nodes, pairs string) Attributes {
	attributes := Attributes{}
	for _, node := range root.FindElements(nodes) {
		values := map[string]string{}
		for _, pair := range node.FindElements(pairs) {
			values[pair.SelectAttrValue("name", "")] = pair.SelectAttrValue("value", "")
		}
		attributes[node.SelectAttrValue("uname", "")] = values
	}
	return attributes
}

// Stopped returns the nodes on which the last action of the resource was a successful stop, or a
// probe that found it stopped. The status of crm_mon does not show whether a probe has ended.
func (c *Cluster) Stopped(ctx context.Context, resource string) ([]string, error) {
	root, err := readCIB(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the operation history of %s: %w", resource, err)
	}
	return stoppedNodes(root, resource), nil
}

// stoppedNodes returns the nodes in a <cib> element on which the last action of the resource was a
// successful stop, or a probe that found it stopped. A node is not in the result while the resource
// starts or stops there: Pacemaker keeps the last action that is not recurring as RESOURCE_last_0,
// from its begin (pcmk__create_history_xml in lib/pacemaker/pcmk_sched_actions.c of 2.1.5).
func stoppedNodes(root *etree.Element, resource string) []string {
	var nodes []string
	for _, node := range root.FindElements("./status/node_state") {
		last := node.FindElement("./lrm/lrm_resources/lrm_resource/lrm_rsc_op[@id='" + resource + "_last_0']")
		if last == nil || last.SelectAttrValue("op-status", "") != "0" {
			continue
		}
		switch last.SelectAttrValue("operation", "") + " " + last.SelectAttrValue("rc-code", "") {
		case "stop 0", "monitor 7":
			nodes = append(nodes, node.SelectAttrValue("uname", ""))
		}
	}
	return nodes
}

// SetPermanent writes permanent attributes with one update of the CIB. A Change with an empty
// Value does not delete the attribute, but stores the empty value; to delete, use
// DeletePermanent.
func (c *Cluster) SetPermanent(ctx context.Context, changes ...Change) error {
	root, err := readCIB(ctx)
	if err != nil {
		return fmt.Errorf("set permanent attributes: %w", err)
	}
	update, err := permanentUpdate(root, changes)
	if err != nil {
		return fmt.Errorf("set permanent attributes: %w", err)
	}
	conn, err := dial(ctx, pacemaker.ServiceCIBWrite)
	if err != nil {
		return fmt.Errorf("set permanent attributes: %w", err)
	}
	defer conn.Close()
	if err := pacemaker.ModifyNodes(ctx, conn, update); err != nil {
		return fmt.Errorf("set permanent attributes: %w", err)
	}
	return nil
}

// permanentUpdate returns the element <nodes> for [Cluster.SetPermanent]. It returns an error for an unknown
// node. The ids are those that crm_attribute uses (find_nvpair_attr and cib__update_node_attr in
// lib/cib/cib_attrs.c).
func permanentUpdate(root *etree.Element, changes []Change) (*etree.Element, error) {
	nodes := etree.NewElement("nodes")
	for _, change := range changes {
		node := root.FindElement("./configuration/nodes/node[@uname='" + change.Node + "']")
		if node == nil {
			return nil, fmt.Errorf("the cluster has no node %s", change.Node)
		}
		id := node.SelectAttrValue("id", "")
		set := "nodes-" + id
		if present := node.SelectElement("instance_attributes"); present != nil {
			set = present.SelectAttrValue("id", set)
		}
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
	if _, err := c.run(ctx, "crm_attribute", "--lifetime", "forever", "--node", node, "--name", name, "--delete"); err != nil {
		return fmt.Errorf("delete the permanent attribute %s of %s: %w", name, node, err)
	}
	return nil
}

// ClearFailure deletes the last failed action of a resource on a node, and its failcount. Unlike
// pcs resource refresh, it does not start a new probe.
func (c *Cluster) ClearFailure(ctx context.Context, node, resource string) error {
	conn, err := dial(ctx, pacemaker.ServiceController)
	if err != nil {
		return err
	}
	defer conn.Close()
	controller, err := pacemaker.OpenController(ctx, conn)
	if err != nil {
		return err
	}
	return controller.ClearFailure(ctx, node, resource)
}
