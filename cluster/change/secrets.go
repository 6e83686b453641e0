package change

import (
	"holdfast/cluster/state"
	"holdfast/cluster/step"
)

// prepareSecrets writes the private files that the option file and the CIB name.
func (t Task) prepareSecrets() step.Plan {
	return step.Sequence(step.Decide(t.prepareCertificate), step.Decide(t.prepareFenceSecrets))
}

// FollowCIB is what holdfast-cluster.service does on its node after each change of Pacemaker's configuration. before is
// the configuration for which it last did this, or the zero value.
func FollowCIB(before state.CIB) step.Plan {
	mayHaveOldCopies := len(before.NodeNames()) == 0 || len(before.FenceSecrets()) > 0 // the search reads up to 100 files
	return step.Sequence(step.If(mayHaveOldCopies, step.Decide(moveOldCopies)), step.Decide(coverFloatingIPs))
}
