package change

import (
	"fmt"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
)

// applyIDs gives the running server the generated IDs of its option file. Open sessions keep their step, which their drivers
// have read at the login. migrate does this before its first restart, with which Galera would change that step.
func (t Task) applyIDs() step.Plan {
	return step.Decide(func(o *state.Observation) step.Plan {
		server, err := o.Server()
		if err != nil { // it reads the file when it starts; check finds one that has not
			return nil
		}
		ids := plan.RunningIDs(o, server.IDs)
		if t.awaitsTrial(o) {
			ids = plan.PlannedIDs(t.Settings, o, server.IDs)
		}
		// The control is last: when it ends, the server returns to the values that were set before.
		statement := fmt.Sprintf("SET GLOBAL %s=%d, GLOBAL %s=%d, GLOBAL %s=OFF", state.IDStep, ids.Step, state.IDOffset, ids.Offset,
			state.IDControl)
		return step.If(ids != server.IDs, step.Change("new sessions get "+ids.String(), o.Statement(statement)...))
	})
}
