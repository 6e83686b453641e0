package check

import (
	"cmp"

	"holdfast/cluster/state"
	"holdfast/internal/rules/backupstatus"
)

// checkStore uses the store, because the status of the backups is that of the last run, which may have had other settings.
func (c *checker) checkStore() {
	if !c.o.HasProgram("holdfast-backup") || !c.o.Exists(state.BackupSettingsFile) {
		return // the subject backup reports that
	}
	remedy := "correct the store, or " + state.BackupSettingsFile
	if c.Backup.Store != "" {
		remedy = "correct the store, or the settings that begin with BACKUP_; after a change of these, run: holdfast-cluster prepare"
	}
	switch a := c.o.StoreAccess(); {
	case a.State == "":
		c.unknownf("not checked, because holdfast-backup check-store has failed: %s", cmp.Or(a.Text, "it gave no reason"))
	case a.State == backupstatus.Usable:
		c.okf("%s", a.Text)
	case a.State == backupstatus.Missing && c.Backup.Store != "" && !c.o.Corosync().IsCluster():
		c.okf("there is no backup store yet; holdfast-cluster setup creates it")
	case a.State == backupstatus.Missing && c.Backup.Store == "" && !c.o.Corosync().IsCluster():
		c.warnf("%s", a.Text)
	case a.State == backupstatus.Missing:
		c.wrongf("%s", a.Text)
	default:
		c.wrongf("%s; %s", a.Text, remedy)
	}
}
