package pacemaker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/internal/system/pacemaker/ipc"
)

// ProtocolAttribute is a private attribute that the attribute manager of each online node sets for its
// own node (CRM_ATTR_PROTOCOL in include/crm/crm.h of Pacemaker 2.1.5). So it has a value for every
// online node.
const ProtocolAttribute = "#attrd-protocol"

// Private returns the values of a private attribute by node. Private attributes are transient, and
// not in the CIB: a change causes no new transition. Like all transient attributes, those of a lost
// node are deleted.
func (c *Cluster) Private(ctx context.Context, name string) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	conn, err := dial(ctx, ipc.ServiceAttributes)
	if err != nil {
		return nil, fmt.Errorf("read the node attribute %s: %w", name, err)
	}
	defer conn.Close()
	return privateValues(ctx, ipc.OpenAttributes(conn), name)
}

// privateValues returns the values of a private attribute by node; none if the attribute does not
// exist.
func privateValues(ctx context.Context, a *ipc.Attributes, name string) (map[string]string, error) {
	values, err := a.Query(ctx, name)
	if errors.Is(err, ipc.ErrNoAttribute) {
		return nil, nil
	}
	return values, err
}

// SetPrivate changes a private attribute and waits until the attribute manager of this node returns
// the new value. The managers of the other nodes receive it at the same time.
func (c *Cluster) SetPrivate(ctx context.Context, ch Change) error {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	conn, err := dial(ctx, ipc.ServiceAttributes)
	if err != nil {
		return fmt.Errorf("change the node attribute %s of %s: %w", ch.Name, ch.Node, err)
	}
	defer conn.Close()
	attributes := ipc.OpenAttributes(conn)
	if ch.Value == "" {
		err = attributes.DeletePrivate(ctx, ch.Node, ch.Name)
	} else {
		err = attributes.UpdatePrivate(ctx, ch.Node, ch.Name, ch.Value)
	}
	for err == nil {
		var values map[string]string
		if values, err = privateValues(ctx, attributes, ch.Name); err == nil && values[ch.Node] == ch.Value {
			return nil
		}
		time.Sleep(time.Millisecond)
	}
	return err
}
