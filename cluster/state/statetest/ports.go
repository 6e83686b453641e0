package statetest

import (
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/system/ports"
)

// TestPorts implements [state.Source].
func (m *Machine) TestPorts(targets []ports.Target) (r ports.Result) {
	nodes := append(slices.Sorted(maps.Keys(m.Peers)), m.Node)
	for _, t := range targets {
		if t.IsForTransfer() && !slices.Contains(nodes, t.Node) {
			continue
		}
		for _, from := range nodes {
			if from != t.Node {
				isClosed := slices.Contains(m.ClosedPorts, fmt.Sprint(from, " ", t.Node, " ", t.Port))
				r.Outcomes = append(r.Outcomes, ports.Outcome{From: from, Target: t, IsOpen: !isClosed})
			}
		}
	}
	return r
}
