package host

import (
	"context"
	"io"

	"holdfast/internal/system/ports"
)

// TestPorts implements [state.Source].
func (Machine) TestPorts(targets []ports.Target) ports.Result {
	return ports.TestAll(context.Background(), targets)
}

// servePorts takes part in the tests of the ports until ctx ends.
func (m Machine) servePorts(ctx context.Context, log io.Writer) {
	r := &ports.Responder{Node: m.Node, IsMember: func() bool {
		s, err := m.Observe().Server()
		return err == nil && s.IsPrimary && s.IsReady
	}}
	Repeat(ctx, log, func() error { return r.Serve(ctx) })
}
