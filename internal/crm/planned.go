package crm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/beevik/etree"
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
	root, err := readCIB(ctx)
	if err != nil {
		return fmt.Errorf("read the cluster's CIB: %w", err)
	}
	return checkPlannedMove(root, node, resource)
}

// findResource returns the resource with this ID in a <cib> element, or nil. It does not find clones and groups.
func findResource(root *etree.Element, id string) *etree.Element {
	return root.FindElement("./configuration/resources//primitive[@id='" + id + "']")
}

// findServer returns the resource of ocf:holdfast:galera in a <cib> element, or nil.
func findServer(root *etree.Element) *etree.Element {
	return root.FindElement("./configuration/resources//primitive[@provider='holdfast'][@type='galera']")
}

// checkPlannedMove returns nil if a <cib> element shows that resource leaves node in a planned move,
// and otherwise an error with the reason.
func checkPlannedMove(root *etree.Element, node, resource string) error {
	server := findServer(root)
	switch {
	case root.SelectAttrValue("have-quorum", "") != "1":
		return errors.New("the cluster has no quorum")
	case server == nil:
		return errors.New("the cluster has no resource of ocf:holdfast:galera")
	case isDisabled(server), isDisabled(findResource(root, resource)):
		return errors.New("the resource is disabled")
	}
	galeraID := server.SelectAttrValue("id", "")
	isHealthy, hasOther := false, false
	for _, state := range root.FindElements("./status/node_state") {
		name := state.SelectAttrValue("uname", "")
		switch {
		case !hasHealthyServer(state, galeraID):
		case name == node:
			isHealthy = true
		case !isLeaving(root, state, name):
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

// IsDisabled reports whether a resource, or the clone or group that contains it, has the target role Stopped.
func (c *Cluster) IsDisabled(ctx context.Context, resource string) (bool, error) {
	root, err := readCIB(ctx)
	if err != nil {
		return false, fmt.Errorf("read whether %s is disabled: %w", resource, err)
	}
	return isDisabled(findResource(root, resource)), nil
}

// isDisabled reports whether an operator has stopped a resource, or the clone or group that contains it.
func isDisabled(resource *etree.Element) bool {
	for ; resource != nil; resource = resource.Parent() {
		if resource.FindElement("./meta_attributes/nvpair[@name='target-role'][@value='Stopped']") != nil {
			return true
		}
	}
	return false
}

// hasHealthyServer reports whether a node is online, its last monitor of the resource galeraID
// found a promoted server, and the agent publishes no problem for clients. state is the
// <node_state> of the node.
func hasHealthyServer(state *etree.Element, galeraID string) bool {
	if !isSet(state, "crmd") || !isSet(state, "in_ccm") || attribute(state, galeraID+"-unfit") != "" ||
		attribute(state, galeraID+"-unfit-for-reading") != "" {
		return false
	}
	promoted := state.FindElements("./lrm/lrm_resources/lrm_resource[@id='" + galeraID + "']/lrm_rsc_op[@operation='monitor'][@rc-code='8']")
	return slices.ContainsFunc(promoted, func(op *etree.Element) bool { return op.SelectAttrValue("interval", "0") != "0" })
}

// isSet reports whether an attribute of a <node_state> shows that the node is a member. Since Pacemaker
// 2.1.7, the value is a timestamp, and 0 means no.
func isSet(state *etree.Element, name string) bool {
	return !slices.Contains([]string{"", "0", "false", "offline"}, state.SelectAttrValue(name, ""))
}

// isLeaving reports whether a node is in standby, or Pacemaker is stopping there.
func isLeaving(root, state *etree.Element, name string) bool {
	standby := "off"
	if a := root.FindElement("./configuration/nodes/node[@uname='" + name + "']/instance_attributes/nvpair[@name='standby']"); a != nil {
		standby = a.SelectAttrValue("value", "")
	}
	temporary := attribute(state, "standby")
	isOff := func(value string) bool { return slices.Contains([]string{"", "off", "false"}, value) }
	return !isOff(standby) || !isOff(temporary) || !slices.Contains([]string{"", "0"}, attribute(state, "shutdown"))
}

// attribute returns a transient attribute of a node, or "".
func attribute(state *etree.Element, name string) string {
	a := state.FindElement("./transient_attributes/instance_attributes/nvpair[@name='" + name + "']")
	if a == nil {
		return ""
	}
	return a.SelectAttrValue("value", "")
}
