package status

import (
	"cmp"
	"slices"

	"holdfast/cluster/state"
	"holdfast/internal/rules/verdict"
)

// greetWriterPort connects to only one node, because a lost node would take the time of a whole round.
func (r Reading) greetWriterPort(a verdict.AddressFacts, nodes []string) (state.Greeting, error) {
	node := r.likelyHolder(a, nodes)
	if node == "" {
		return state.Greeting{}, state.NoWriter(a.Port)
	}
	return r.sources.Greet(r, r.Cluster.NodeAddress(node), a.Port)
}

// likelyHolder returns the node at which clients would find the writer, or "". While Corosync waits for a lost node, the
// other nodes cannot report, and only Galera's view shows whether the successor has taken over.
func (r Reading) likelyHolder(a verdict.AddressFacts, nodes []string) string {
	isExcluded := func(node string) bool {
		return slices.ContainsFunc(nodes, func(other string) bool {
			s := r.Reports[other].Server
			return s != nil && s.IsPrimary && s.Members != nil && !slices.Contains(s.Members, node)
		})
	}
	reported := ""
	for _, node := range nodes {
		if report := r.Reports[node]; slices.Contains(report.Addresses, a.Address) {
			if report.Server != nil && report.Server.IsReady && !isExcluded(node) {
				return node
			}
			reported = node
		}
	}
	expected := a.Started
	if a.Wait != nil {
		expected = cmp.Or(a.Wait.LastHolder, expected)
	}
	if isExcluded(expected) {
		expected = cmp.Or(a.Successor, expected)
	}
	return cmp.Or(reported, expected)
}
