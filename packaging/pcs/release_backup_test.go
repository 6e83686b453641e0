//go:build slow

package pcs_test

import (
	"strings"
	"testing"
)

// Commands for releaseNode.
const (
	oldBackup       = "holdfast-backup() { echo 'the newest proven backup is from May'; false; }"
	noBackupProgram = "unset -f holdfast-backup; PATH=/usr/bin:/bin"
)

func TestReleaseUpgradeRequiresABackup(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, state, want string }{
		{"not installed", noBackupProgram, "the upgrade requires a proven backup, but holdfast-backup is not installed"},
		{"old backup", oldBackup, "holdfast-backup status reports: the newest proven backup is from May"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			cluster := bookwormCluster(t)
			for _, step := range []struct{ node, log string }{{"db2", ""}, {"db3", "db2 standby, db2 recover, db2 tables, db2 unstandby"}} {
				out, err := run(t, releaseNode, step.node, cluster, 0, test.state)
				if err == nil || !strings.Contains(out, test.want) || !strings.Contains(out, "add --other-backup") {
					t.Errorf("%s: %v\n%s\nwant\n%s", step.node, err, out, test.want)
				}
				checkLog(t, cluster, step.log, false)
				upgradeRelease(t, cluster, step.node, test.state+"; has_other_backup=yes")
			}
		})
	}
}
