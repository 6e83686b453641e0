package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/agents/galera/attribute"
	"holdfast/internal/crm"
)

// isChosenByOperator reports whether an operator chose the node to bootstrap. Only a transient
// attribute counts: the choice is for one election, and a permanent attribute would still be there
// years later.
func (v *cibView) isChosenByOperator(s *crm.Status, permanent crm.Attributes, node string) bool {
	return v.operatorAttribute(s.Attributes, permanent, node, attribute.Bootstrap) == attribute.Chosen
}

// operatorsChoice returns the first node that an operator chose to bootstrap; "" if there is none.
func (v *cibView) operatorsChoice(s *crm.Status, permanent crm.Attributes) string {
	for _, name := range v.names.Nodes {
		if v.isChosenByOperator(s, permanent, name) {
			return name
		}
	}
	return ""
}

// peerWithoutReport returns a node other than name that runs the resource but has not reported its
// data; "" if there is none. A server may run there, and a bootstrap would create a second cluster.
func (v *cibView) peerWithoutReport(s *crm.Status, name string) string {
	for _, i := range s.Instances {
		if i.Resource == v.resource && i.Node != name && slices.Contains(v.names.Nodes, i.Node) && !v.hasReport(s, i.Node) {
			return i.Node
		}
	}
	return ""
}

// operatorAttribute returns the value of an attribute that operators set, if it is transient.
// values may come from crm_mon, which does not distinguish permanent attributes. Therefore, the
// result is "" if the value is the same as in permanent.
func (v *cibView) operatorAttribute(values, permanent crm.Attributes, node, name string) string {
	value := values[node][v.own().Name(name)]
	if value == permanent[node][v.own().Name(name)] {
		return ""
	}
	return value
}

// electionAttributeDeletions returns the changes that delete the operators' attributes and the
// result of an election on all nodes, because they count for one election only.
func (v *cibView) electionAttributeDeletions(values, permanent crm.Attributes) []crm.Change {
	var changes []crm.Change
	for _, node := range slices.Sorted(maps.Keys(values)) {
		for _, name := range []string{attribute.Bootstrap, attribute.Ignore} {
			if v.operatorAttribute(values, permanent, node, name) != "" {
				changes = append(changes, v.of(node).Change(name, ""))
			}
		}
	}
	return changes
}

// deleteElectionAttributes deletes the operators' attributes and the result of an election on all
// nodes. Call it on a member of a running cluster. An operator may have set them after the election.
// They would then decide the next one, perhaps weeks later, and lose the writes since.
func (v *cibView) deleteElectionAttributes(ctx context.Context) error {
	if err := v.readAttributes(ctx); err != nil {
		return err
	}
	changes := v.electionAttributeDeletions(v.transient, v.permanent)
	for _, change := range changes {
		v.log.Warn("deleting an attribute for an election, because the cluster is running", "attribute", change.Name, "node", change.Node)
	}
	return v.updateAttributes(ctx, changes...)
}

// permanentOperatorAttribute returns the name of an attribute that an operator set permanently on
// this node by mistake; "" if there is none.
func (v *cibView) permanentOperatorAttribute(permanent crm.Attributes) string {
	for _, name := range []string{v.own().Name(attribute.Bootstrap), v.own().Name(attribute.Ignore)} {
		if permanent[v.node][name] != "" {
			return name
		}
	}
	return ""
}

// permanentAttributeReason returns the message for pcs status about a permanent operator's
// attribute.
func (v *cibView) permanentAttributeReason(name string) string {
	return fmt.Sprintf("the permanent attribute %s has no effect; to delete it, run: crm_attribute -N %s -n %s -D", name, v.node, name)
}

// isIgnored reports whether an operator gave up the data of the node, by setting attribute.Ignore on
// another node. The agent deletes the attribute when the server of that other node is promoted or
// stopped, because it counts for one election.
func (v *cibView) isIgnored(s *crm.Status, permanent crm.Attributes, node string) bool {
	for _, carrier := range v.names.Nodes {
		names := strings.Split(v.operatorAttribute(s.Attributes, permanent, carrier, attribute.Ignore), ",")
		if carrier != node && slices.Contains(names, node) {
			return true
		}
	}
	return false
}
