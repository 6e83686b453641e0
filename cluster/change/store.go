package change

import (
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/backupstatus"
)

// requireStore ends an action within seconds if the store of the settings refuses this node, or does not answer. outcome
// is what that means for the cluster. A store that can only be read passes, because a new cluster may have to restore from it.
func (t Task) requireStore(o *state.Observation, outcome string) step.Plan {
	if files, conflict := plan.BackupFiles(t.Settings, o); t.Backup.Store == "" || len(files) > 0 || conflict != "" {
		return nil // holdfast-backup would test other settings; requireBackupSettings reports that
	}
	a := o.StoreAccess()
	return step.If(a.State == backupstatus.Unavailable, step.Failf("%s\n%s. Correct the store or the settings that begin with BACKUP_, "+
		"run holdfast-cluster prepare on every node, and repeat this command.", a.Text, outcome))
}
