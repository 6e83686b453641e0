package change

import (
	"errors"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
)

// requireReplicatedTables ends the action if a node has a table to which the servers would refuse writes.
func (t Task) requireReplicatedTables() step.Plan {
	return step.Decide(func(o *state.Observation) step.Plan { return refuse(plan.UnreplicatedTables(t.Settings, o)) })
}

// applyMode gives the running server the wsrep_mode of the settings. While the servers have different modes, some of them
// skip the DDL for a table that is not InnoDB, so all nodes do this together.
func (t Task) applyMode() step.Plan {
	return step.Decide(func(o *state.Observation) step.Plan {
		server, err := o.Server()
		if errors.Is(err, state.ErrServerDown) { // it reads the option file when it starts
			return nil
		} else if err != nil {
			return step.Failf("could not read wsrep_mode from the server of %s: %v; see holdfast-cluster status, and repeat this command", t.Node, err)
		}
		mode := plan.RunningMode(t.Settings, o, server.Mode)
		return step.If(mode != server.Mode, step.Change("wsrep_mode set to '"+mode+"'", o.Statement("SET GLOBAL wsrep_mode='"+mode+"'")...))
	})
}
