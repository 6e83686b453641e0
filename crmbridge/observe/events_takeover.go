package observe

import (
	"strconv"

	"holdfast/cib"
	"holdfast/crmbridge/incident"
	"holdfast/internal/rules/nodestate"
)

// takeoverEvents returns an event if a changed attribute shows that its node has taken a floating IP early.
func (v *cibView) takeoverEvents(c cib.Change, a cib.Attribute) []incident.Event {
	id, found := nodestate.ResourceOf(a.Name, nodestate.Takeover)
	leaseScore := strconv.Itoa(nodestate.LeaseScore)
	k, _ := v.describeResource(id)
	if !found || k.Role != incident.RoleAddress || valueOf(c.After) != leaseScore || valueOf(c.Before) == leaseScore {
		return nil
	}
	e := incident.Event{Kind: incident.TakenOver, Change: incident.Change{Resource: id, Value: a.Node}}
	for i := range v.history {
		// The greatest name counts, so that all nodes choose the same one.
		if node := v.nodeName(i.node); i.resource == id && node != a.Node && v.role(i) == incident.RoleStarted {
			e.Node = max(e.Node, node)
		}
	}
	return single(e)
}
