package cutover

import (
	"fmt"
	"io"
	"strings"
)

// maxPrinted limits the differences in a text; a missing table has one for each column.
const maxPrinted = 50

// Print prints what a switch has found and done. isComplete means that all comparisons have ended.
func (r Result) Print(out io.Writer, isComplete bool) {
	for _, difference := range r.Differences[:min(len(r.Differences), maxPrinted)] {
		fmt.Fprintln(out, "DIFFERENCE:", difference)
	}
	if more := len(r.Differences) - maxPrinted; more > 0 {
		fmt.Fprintf(out, "and %d more; --output json lists all\n", more)
	}
	if isComplete && len(r.Differences) == 0 {
		fmt.Fprintf(out, "the cluster has the definitions, the accounts and the rows of the old server at %s (tables: %d)\n", r.Position, r.Tables)
	}
	if !r.Switched {
		return
	}
	fmt.Fprintf(out, "switched after a pause of %.1f s; the old server refuses writes, and the following has ended\n", r.Pause)
	if len(r.Events) > 0 {
		effect := "the scheduler of the old server was off, so it stays as it is in the cluster"
		if r.hadScheduler() {
			effect = "the enabled ones run on the node with the floating IP"
		}
		fmt.Fprintf(out, "events: %s; %s\n", strings.Join(r.Events, ", "), effect)
	}
}
