package change

import "holdfast/internal/system/ports"

// TestPorts finds all ports open.
func (*machine) TestPorts(targets []ports.Target) (r ports.Result) {
	for _, from := range targets {
		for _, t := range targets {
			r.Outcomes = append(r.Outcomes, ports.Outcome{From: from.Node, Target: t, IsOpen: true})
		}
	}
	return r
}
