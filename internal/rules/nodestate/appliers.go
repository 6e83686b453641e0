package nodestate

import (
	"fmt"
	"time"
)

// OneApplier is a cluster property of a resource. While it is set, all servers use one applier. The agent sets it to an
// [ApplierFailure], and only an operator deletes it.
const OneApplier = "one-applier"

// ApplierFailure is an error of parallel appliers, after which a node was outvoted.
type ApplierFailure struct {
	Time  time.Time
	Node  string
	Error int // MariaDB's number
}

// String returns the value of [OneApplier].
func (f ApplierFailure) String() string {
	return fmt.Sprintf("%s %s %d", f.Time.UTC().Format(time.RFC3339), f.Node, f.Error)
}

// ParseApplierFailure reads the result of [ApplierFailure.String]; false for another text, which an operator may have set.
func ParseApplierFailure(text string) (f ApplierFailure, ok bool) {
	var at string
	_, err := fmt.Sscan(text, &at, &f.Node, &f.Error)
	if err == nil {
		f.Time, err = time.Parse(time.RFC3339, at)
	}
	return f, err == nil
}
