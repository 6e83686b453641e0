package check_test

import (
	"testing"

	"holdfast/cluster/state"
)

func TestStore(t *testing.T) {
	configured := writes(state.BackupSettingsFile, "RESTIC_REPOSITORY=/a")
	answers := func(access string) func(*machine) {
		return all(configured, prints("check-store", `{"state": "`+access+`", "text": "the reason"}`))
	}
	checkRows(t, "store", []row{
		{"usable", withStore, answers("usable"), ""},
		{"wrong key", withStore, answers("unavailable"), "the reason; correct the store, or the settings that begin with BACKUP_"},
		{"own file", "", answers("read_only"), "the reason; correct the store, or /etc/holdfast/backup.conf"},
		{"not mounted", withStore, answers("missing"), "the reason"},
		{"older package", withStore, all(configured, fails("check-store", "unknown command")),
			"- check-store has failed: unknown command"},
	})
}
