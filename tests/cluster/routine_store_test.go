//go:build lab

package cluster

import (
	"context"
	"strings"
	"testing"
)

// storeCases are about a backup store that cannot be used.
func storeCases() []routineCase {
	return []routineCase{
		{name: "unreachable-store", expected: "setup, check and list print the reason of restic; a left lock ends",
			run: testUnreachableStore},
	}
}

// testUnreachableStore uses a closed port of the node itself. restic alone would try for a quarter of an hour, so each
// command would exceed the timeout. Only this node gets the settings, because no command comes as far as the others.
func testUnreachableStore(t *testing.T, f *fixture) {
	const reason = "the backup store s3:http://127.0.0.1:9/holdfast is not available.*connection refused"
	_, others := f.holder(t)
	node := others[0]
	f.installBackup(t, node)
	f.changeNode(t, node, `cp -p `+settingsFile+` /root/before-store.conf; rm -f /etc/holdfast/backup.*; `+
		`sed -i /^BACKUP_/d `+settingsFile+`
		printf '%s\n' BACKUP_STORE=s3:http://127.0.0.1:9/holdfast BACKUP_PASSWORD=lab-only \
			'BACKUP_OPTIONS="AWS_ACCESS_KEY_ID=lab AWS_SECRET_ACCESS_KEY=lab-only"' >>`+settingsFile+`
		chmod 600 `+settingsFile+`; holdfast-cluster prepare`,
		"mv /root/before-store.conf "+settingsFile+"; dpkg --purge holdfast-backup; "+
			"rm -rf /etc/holdfast/backup.* /var/lib/holdfast-backup")
	f.checkExit(t, node, 1, "holdfast-backup list", reason)
	f.checkExit(t, node, 1, "holdfast-cluster check", "WRONG +store +"+reason)
	f.checkExit(t, node, 1, "holdfast-cluster setup", reason, "The cluster runs without backups")

	// A power cut during a backup leaves this lock.
	f.run(t, node, "crm_attribute", "--type", "crm_config", "--set-name", "holdfast-backup", "--name", "holdfast-backup", "--update", node)
	waitUntil(t, defaultTimeout, "holdfast-cluster.service to release the lock", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "cibadmin", "--query", "--scope", "crm_config")
		return out, err == nil && !strings.Contains(out, `id="holdfast-backup"`)
	})
	f.undoChanges(t, node)
}
