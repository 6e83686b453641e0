package change

import (
	"strings"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/commitmark"
	"holdfast/internal/rules/schemachange"
)

// createProxyObjects creates what holdfast-proxy needs in the database. The server of this node must be promoted.
func (t Task) createProxyObjects() step.Plan {
	script := "DELIMITER $$\n" + strings.Join(append(commitmark.Statements(), schemachange.Statements()...), "$$\n") + "$$"
	return step.Decide(func(o *state.Observation) step.Plan {
		isLacking, err := o.LacksProxyObjects()
		if err != nil && !t.DryRun {
			return step.Failf("cannot read whether the database %s for holdfast-proxy exists: %v; repeat the command when root can log in with mariadb", commitmark.Database, err)
		}
		return step.If(isLacking, step.Change("database "+commitmark.Database+" created for holdfast-proxy", o.Statement(script)...).
			WithRemedy("Repeat the command when holdfast-cluster status shows that clients can commit."))
	})
}
