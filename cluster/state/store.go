package state

import (
	"encoding/json"
	"strings"
	"time"

	"holdfast/internal/rules/backupstatus"
)

// StoreAccess returns what this node can do with the backup store. If holdfast-backup has not tested it, State is "", and
// Text has the message of that program.
func (o *Observation) StoreAccess() backupstatus.Access {
	return once(o, "store", func() (a backupstatus.Access) {
		r := o.Run(Command{Args: []string{"holdfast-backup", "check-store", "--output", "json"}, Timeout: 2 * time.Minute})
		if json.Unmarshal([]byte(r.Stdout), &a) != nil {
			a.Text = strings.TrimPrefix(r.Tail(1), "holdfast-backup: ")
		}
		return a
	})
}
