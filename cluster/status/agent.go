package status

import (
	"holdfast/cluster/state"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/verdict"
)

// agentWarnings returns the warnings for what the galera agent has recorded in the CIB.
func agentWarnings(c state.Cluster, nodes []string) (warnings []string) {
	for _, node := range nodes {
		if problem := c.Published(node, nodestate.ClosedPort); problem != "" && c.HasServer(node) && !c.IsPromoted(node) {
			warnings = append(warnings, verdict.ClosedPortWarning(node, problem))
		}
	}
	property := nodestate.Name(state.Galera, nodestate.OneApplier)
	if value := c.Property(property, ""); value != "" {
		warnings = append(warnings, verdict.OneApplierWarning(property, value))
	}
	return warnings
}
