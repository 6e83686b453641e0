package ipc

import (
	"context"
	"errors"
	"fmt"

	"github.com/beevik/etree"
)

// ErrNoAttribute means that a node attribute does not exist.
var ErrNoAttribute = errors.New("the node attribute does not exist")

// Attributes sets and reads transient node attributes, on a connection to ServiceAttributes.
type Attributes struct{ client }

// OpenAttributes creates Attributes on a connection to ServiceAttributes.
func OpenAttributes(c conn) *Attributes { return &Attributes{client{conn: c}} }

// Update sets a transient attribute of a node. It returns when the attribute manager has accepted
// the value. The attribute manager writes the value to the CIB later.
func (a *Attributes) Update(ctx context.Context, node, name, value string) error {
	return a.update(ctx, node, name, "0", "attr_value", value)
}

// Delete removes a transient attribute of a node. It returns when the attribute manager has
// accepted the request.
func (a *Attributes) Delete(ctx context.Context, node, name string) error {
	return a.update(ctx, node, name, "0")
}

// UpdatePrivate is Update for a private attribute, which is not written to the CIB. So the change
// causes no new transition. All changes of an attribute must use the same function.
func (a *Attributes) UpdatePrivate(ctx context.Context, node, name, value string) error {
	return a.update(ctx, node, name, "1", "attr_value", value)
}

// DeletePrivate is Delete for a private attribute.
func (a *Attributes) DeletePrivate(ctx context.Context, node, name string) error {
	return a.update(ctx, node, name, "1")
}

// update sends an update request. private is "1" for a private attribute, otherwise "0". value is
// "attr_value" and the new value; without it, the attribute is deleted.
func (a *Attributes) update(ctx context.Context, node, name, private string, value ...string) error {
	request := append([]string{"t", "attrd", "src", clientName, "task", "update", "attr_name", name,
		"attr_host", node, "attr_is_remote", "0", "attr_is_private", private}, value...)
	if err := a.command(ctx, newElement("attribute", request...)); err != nil {
		return fmt.Errorf("change the node attribute %s of %s: %w", name, node, err)
	}
	return nil
}

// Query returns the values of an attribute by node name, without the nodes that have no value. If
// no node has a value, the error is ErrNoAttribute. Query also returns private attributes, which
// are not in the CIB.
func (a *Attributes) Query(ctx context.Context, name string) (map[string]string, error) {
	answer, err := a.request(ctx, newElement("attribute", "t", "attrd", "src", clientName, "task", "query", "attr_name", name))
	if err == nil {
		var values map[string]string
		if values, err = parseValues(answer); err == nil {
			return values, nil
		}
	}
	return nil, fmt.Errorf("read the node attribute %s: %w", name, err)
}

// parseValues parses the answer to a query of an attribute: its value by node. For every answer
// without a value, the error is ErrNoAttribute.
func parseValues(answer *etree.Element) (map[string]string, error) {
	if answer.Tag == "ack" { // the attribute manager has no attribute with this name
		return nil, ErrNoAttribute
	}
	values := map[string]string{}
	for _, n := range answer.SelectElements("node") {
		if v := n.SelectAttr("attr_value"); v != nil {
			values[n.SelectAttrValue("attr_host", "")] = v.Value
		}
	}
	if len(values) == 0 {
		return nil, ErrNoAttribute
	}
	return values, nil
}
