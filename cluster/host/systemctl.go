package host

import (
	"context"

	"holdfast/cluster/state"
	"holdfast/internal/base/program"
)

// repeatLost runs a command as [program.RepeatLost] describes. Otherwise a unit would count as inactive while systemd is away.
func repeatLost(c state.Command, run func(state.Command) state.Result) (result state.Result) {
	program.RepeatLost(context.Background(), c.Args, func() string {
		if result = run(c); result.OK() {
			return ""
		}
		return result.Stdout + result.Stderr
	})
	return result
}
