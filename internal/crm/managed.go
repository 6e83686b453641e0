package crm

import (
	"context"
	"fmt"

	"github.com/beevik/etree"
)

// IsWanted reports whether Pacemaker wants resource to stay on node, where it runs: the resource is not disabled,
// the node is not in standby, and Pacemaker is not stopping there. It also returns false if this node has no
// quorum, or if any resource or node is unmanaged or in maintenance. It reads the CIB without a tool.
func (c *Cluster) IsWanted(ctx context.Context, node, resource string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, cibTimeout)
	defer cancel()
	root, err := readCIB(ctx)
	if err != nil {
		return false, fmt.Errorf("read whether Pacemaker wants to keep %s on %s: %w", resource, node, err)
	}
	return isWanted(root, node, resource), nil
}

// isWanted reports whether a <cib> element shows that Pacemaker wants resource to stay on node.
func isWanted(root *etree.Element, node, resource string) bool {
	state := root.FindElement("./status/node_state[@uname='" + node + "']")
	return managesAll(root) && !isDisabled(findResource(root, resource)) && state != nil && !isLeaving(root, state, node)
}

// managesAll reports whether a <cib> element shows that this node has quorum, and that no resource
// or node is unmanaged or in maintenance. It compares with "true" and "false" only: any other
// value, such as "yes" or "no", counts as unmanaged.
func managesAll(root *etree.Element) bool {
	managed := map[string]string{
		"is-managed": "true", "is-managed-default": "true", "maintenance": "false", "maintenance-mode": "false",
	}
	for _, pair := range root.FindElements("//nvpair") {
		value, ok := managed[pair.SelectAttrValue("name", "")]
		if ok && pair.SelectAttrValue("value", "") != value {
			return false
		}
	}
	return root.SelectAttrValue("have-quorum", "") == "1"
}
