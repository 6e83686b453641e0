package ipc

import (
	"context"
	"fmt"
	"strconv"

	"github.com/beevik/etree"

	"holdfast/cib"
)

// QueryCIB reads this node's whole CIB once, on a connection to ServiceCIB.
func QueryCIB(ctx context.Context, c conn) (Snapshot, error) {
	asker := CIB{conn: c}
	s, err := asker.query(ctx)
	if err != nil {
		return Snapshot{}, fmt.Errorf("read the CIB: %w", err)
	}
	return s, nil
}

// attributeTool is the client name with which modify changes the CIB. After a change of the nodes or
// their status by a client that it does not know, Pacemaker 3.0 elects a new DC
// (cib__client_triggers_refresh in include/crm/cib/internal.h).
const attributeTool = "crm_attribute"

// ModifyNodes changes the section "nodes" of the CIB on all nodes with one update, on a connection
// to ServiceCIBWrite. nodes is a <nodes> element with only the changes: elements with new IDs are
// added, and what it does not contain stays unchanged. ModifyNodes returns when this node has the
// change.
func ModifyNodes(ctx context.Context, c conn, nodes *etree.Element) error {
	if err := modify(ctx, c, "nodes", nodes); err != nil {
		return fmt.Errorf("change the nodes in the CIB: %w", err)
	}
	return nil
}

// modify changes a section of the CIB as ModifyNodes does. data is the element of the section with
// only the changes.
func modify(ctx context.Context, c conn, section string, data *etree.Element) error {
	return (&client{conn: c}).write(ctx, "cib_modify", section, data)
}

// write changes the CIB on all nodes, and returns when this node has the change.
func (c *client) write(ctx context.Context, operation, section string, data *etree.Element) error {
	request := newElement("cib_command", "t", "cib", "cib_op", operation, "cib_section", section,
		"cib_clientname", attributeTool, "cib_callid", "1", "cib_callopt", strconv.Itoa(callSync))
	request.CreateElement("cib_calldata").AddChild(data)
	answer, err := c.request(ctx, request)
	if err != nil {
		return err
	}
	return checkResult(answer)
}

// ConfirmCancel adds the entry of a recurring monitor to its history, and deletes it again, on a connection to
// ServiceCIBWrite. The DC takes the deletion for the result of a cancellation (process_op_deletion in
// daemons/controld/controld_te_callbacks.c). The entry is a pending one, so that it is no result.
func ConfirmCancel(ctx context.Context, c conn, monitor cib.Operation) error {
	interval := strconv.FormatInt(monitor.Interval.Milliseconds(), 10)
	id, key := monitor.Resource+"_monitor_"+interval, monitor.Transition.String()
	newEntry := func() *etree.Element {
		return newElement("lrm_rsc_op", "id", id, "operation_key", id, "operation", "monitor", "interval", interval, "on_node", monitor.Node,
			"transition-key", key, "transition-magic", "-1:193;"+key, "call-id", "-1", "op-status", "-1", "rc-code", "193")
	}
	status := newElement("status")
	parent := status
	for _, child := range []*etree.Element{
		newElement("node_state", "id", monitor.NodeID), newElement("lrm", "id", monitor.NodeID), newElement("lrm_resources"),
		newElement("lrm_resource", "id", monitor.Resource), newEntry(),
	} {
		parent.AddChild(child)
		parent = child
	}
	writer := client{conn: c}
	err := writer.write(ctx, "cib_modify", "status", status)
	if err == nil {
		err = writer.write(ctx, "cib_delete", "status", newEntry())
	}
	if err != nil {
		return fmt.Errorf("confirm the cancellation of %s on %s: %w", id, monitor.Node, err)
	}
	return nil
}
