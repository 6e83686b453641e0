package check

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
)

// checkIDs compares the values of AUTO_INCREMENT that the running servers generate.
func (c *checker) checkIDs() {
	reports := c.o.Reports(state.Configuration)
	var all []state.IDs
	var automatic, described []string
	for _, node := range c.Names() {
		// Other findings name a server that does not answer, and a node of 0.3.
		if server := reports[node].Server; server != nil && server.IDs.Step > 0 {
			all, described = append(all, server.IDs), append(described, fmt.Sprintf("%s has %v", node, server.IDs))
			if server.IDs.IsAutomatic {
				automatic = append(automatic, node)
			}
		}
	}
	remedy := "run: holdfast-cluster migrate"
	operator := c.o.OperatorOptions()
	names := slices.DeleteFunc([]string{state.IDControl, state.IDStep, state.IDOffset},
		func(name string) bool { return !operator.Has(name) })
	if len(names) > 0 {
		remedy = "remove " + strings.Join(names, ", ") + " from your own option files, and " + remedy
	}
	servers := strings.Join(described, "; ")
	switch {
	case len(all) == 0:
		c.unknownf("not checked, because no server answers; see holdfast-cluster status")
	case len(automatic) > 0:
		c.wrongf("on %s, the step of AUTO_INCREMENT changes when a node leaves or joins, so drivers report wrong generated keys; %s",
			strings.Join(automatic, " "), remedy)
	case slices.ContainsFunc(all, func(i state.IDs) bool { return i.Step != all[0].Step }):
		c.wrongf("the step of AUTO_INCREMENT changes in a failover (%s); %s", servers, remedy)
	case hasCollision(all) && plan.HasOperatorIDs(c.o):
		c.warnf("two nodes generate the same IDs (%s), so more transactions fail in a failover; to avoid that, %s", servers, remedy)
	case hasCollision(all):
		c.wrongf("two nodes can generate the same IDs (%s); %s", servers, remedy)
	default:
		c.okf("AUTO_INCREMENT counts in steps of %d, and each node has its own values", all[0].Step)
	}
}

// hasCollision reports whether two servers with the same step can generate the same ID. MariaDB does not define the
// values for an offset above the step.
func hasCollision(all []state.IDs) bool {
	for n, ids := range all {
		if ids.Offset > ids.Step || slices.Contains(all[:n], ids) {
			return true
		}
	}
	return false
}
