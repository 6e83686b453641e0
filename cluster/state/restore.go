package state

import (
	"encoding/json"

	"holdfast/internal/rules/verdict"
)

// RestoreFile has the last restore of holdfast-backup on this node.
const RestoreFile = "/var/lib/holdfast-backup/restore.json"

// Restore returns the restore that may have stopped servers, or the zero value.
func (o *Observation) Restore() verdict.Restore {
	var last struct{ Kind, Step string }
	_ = json.Unmarshal([]byte(o.Read(RestoreFile)), &last) // most nodes have none
	switch last.Step {
	case "prepared", "replacing", "starting":
		return verdict.Restore{Kind: last.Kind, IsRunning: o.IsLocked(BackupLockFile)}
	}
	return verdict.Restore{}
}
