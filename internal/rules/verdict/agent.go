package verdict

import (
	"fmt"
	"time"

	"holdfast/internal/rules/nodestate"
)

// ClosedPortWarning returns the warning for a node whose server does not join. problem is its [nodestate.ClosedPort].
func ClosedPortWarning(node, problem string) string {
	return node + " cannot join: " + problem + ". It then joins by itself"
}

// OneApplierWarning returns the warning for the cluster property [nodestate.OneApplier], by its full name and value.
func OneApplierWarning(property, value string) string {
	cause := property + " is set"
	if f, ok := nodestate.ParseApplierFailure(value); ok {
		cause = fmt.Sprintf("%s was outvoted at %s after the error %d, probably of parallel appliers",
			f.Node, f.Time.Format(time.RFC3339), f.Error)
	}
	return "all servers use one applier, which is slower, because " + cause +
		"; to return to wsrep_slave_threads of the option files, run: crm_attribute --delete --name " + property
}
