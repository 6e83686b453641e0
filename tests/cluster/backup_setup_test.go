//go:build lab

package cluster

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

const (
	backupSettings = "/etc/holdfast/backup.conf"
	backupStore    = "/srv/backups"
	backupGuide    = "backups.md"
	// guideTransaction is the transaction in the examples of the guide.
	guideTransaction = "0-1-4711"

	// turnOffLogs and turnOnLogs are shell scripts that take effect when the server starts again.
	turnOffLogs = `printf '[mariadbd]\nskip_log_bin\n' > ` + noLogsFile
	turnOnLogs  = "rm " + noLogsFile
	noLogsFile  = "/etc/mysql/mariadb.conf.d/80-no-logs.cnf"
)

// installBackup installs holdfast-backup on a node. The package must enable and start its timers.
// installBackup stops them, so that only the test makes backups.
func (f *fixture) installBackup(t *testing.T, node string) {
	t.Helper()
	if err := f.Install(t.Context(), node, f.findPackage(t, "holdfast-backup")); err != nil {
		t.Fatal(err)
	}
	for _, timer := range []string{"holdfast-backup.timer", "holdfast-backup-logs.timer"} {
		state := f.run(t, node, "systemctl", "show", "--property=UnitFileState,ActiveState", timer)
		if !strings.Contains(state, "UnitFileState=enabled") || !strings.Contains(state, "ActiveState=active") {
			t.Errorf("after the installation on %s, %s is not enabled and active:\n%s", node, timer, state)
		}
		f.run(t, node, "systemctl", "disable", "--now", timer)
	}
}

// configureBackup writes the settings of holdfast-backup on a node.
func (f *fixture) configureBackup(t *testing.T, node string) {
	t.Helper()
	f.run(t, node, "sh", "-ec", `umask 077; mkdir -p /etc/holdfast; echo lab-only > /etc/holdfast/backup.password
		printf 'RESTIC_REPOSITORY=%s\nRESTIC_PASSWORD_FILE=/etc/holdfast/backup.password\n' "$1" > `+backupSettings, "sh", backupStore)
}

// runBackupCommand runs holdfast-backup on a node, and returns its output. If it fails, the test
// ends.
func (f *fixture) runBackupCommand(t *testing.T, node string, args ...string) string {
	t.Helper()
	out := f.runWithTimeout(t, 4*defaultTimeout, node, append([]string{"holdfast-backup"}, args...)...)
	t.Logf("holdfast-backup %s:\n%s", strings.Join(args, " "), out)
	return out
}

// runBackupGuide runs the command of the guide backups.md that begins with a text, and returns its
// output. replacements are pairs: a word in the guide, and that of this test. If the command fails,
// the test ends.
func (f *fixture) runBackupGuide(t *testing.T, node, begin string, replacements ...string) string {
	t.Helper()
	for line := range strings.Lines(findCommands(t, backupGuide, begin)) {
		if strings.HasPrefix(line, begin) {
			command := strings.NewReplacer(replacements...).Replace(line)
			out := f.runWithTimeout(t, 4*defaultTimeout, node, "sh", "-ec", command)
			t.Logf("%s%s", command, out)
			return out
		}
	}
	t.Fatalf("%s has no command that begins with %s; change this test with the guide", backupGuide, begin)
	return ""
}

// installBackupWithLogs installs holdfast-backup on all nodes, whose servers have binary logs by default.
func (f *fixture) installBackupWithLogs(t *testing.T) {
	t.Helper()
	for _, n := range lab.NodeNames() {
		f.installBackup(t, n)
		f.changeNode(t, n, "true", "rm -f "+noLogsFile+"; dpkg --purge holdfast-backup")
	}
}

// switchBinaryLogs runs turnOffLogs or turnOnLogs on all nodes, and restarts their servers. This moves the floating IP.
func (f *fixture) switchBinaryLogs(t *testing.T, script string) {
	t.Helper()
	if err := f.runOnAllNodes(t.Context(), "sh", "-ec", script+"; holdfast-cluster restart"); err != nil {
		t.Fatal(err)
	}
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
}

// createStore creates an empty store on a node.
func (f *fixture) createStore(t *testing.T, node string) {
	t.Helper()
	f.configureBackup(t, node)
	f.run(t, node, "rm", "-rf", backupStore)
	f.runBackupGuide(t, node, "holdfast-backup init")
}

// readStore returns the store of a node as a tar archive.
func (f *fixture) readStore(t *testing.T, node string) string {
	t.Helper()
	archive, err := f.Exec(t.Context(), node, "tar", "-C", backupStore, "-cf", "-", ".")
	if err != nil {
		t.Fatal(err)
	}
	return archive
}

// writeStore makes an archive of readStore the store of a node.
func (f *fixture) writeStore(t *testing.T, node, archive string) {
	t.Helper()
	f.configureBackup(t, node)
	if out, err := f.ExecInput(t.Context(), node, strings.NewReader(archive), "sh", "-ec", "rm -rf $0; mkdir -p $0; tar -C $0 -xf -", backupStore); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// prepareBackups installs holdfast-backup on all nodes, and creates a store on a node without the floating IP.
// It makes the first backup, and returns the node.
func (f *fixture) prepareBackups(t *testing.T) (node string) {
	t.Helper()
	f.installBackupWithLogs(t)
	_, others := f.holder(t)
	node = others[0]
	f.createStore(t, node)
	f.runBackupGuide(t, node, "holdfast-backup run --here")
	f.checkBackups(t, node, "full")
	return node
}

// listedBackup is a backup in the output of holdfast-backup list.
type listedBackup struct {
	ID, Kind string
	Proven   bool
	Counted  int `json:"counted_tables"`
}

// listBackups returns the backups in the store, the oldest first.
func (f *fixture) listBackups(t *testing.T, node string) []listedBackup {
	t.Helper()
	var all []listedBackup
	if err := json.Unmarshal([]byte(f.runBackupCommand(t, node, "list", "--output", "json")), &all); err != nil {
		t.Fatal(err)
	}
	return all
}

// provenBackups returns the IDs of the proven backups in the store, the oldest first.
func (f *fixture) provenBackups(t *testing.T, node string) []string {
	t.Helper()
	var proven []string
	for _, b := range f.listBackups(t, node) {
		if b.Proven {
			proven = append(proven, b.ID)
		}
	}
	return proven
}

// checkBackups ends the test unless the store has exactly backups of these kinds, and all are proven.
func (f *fixture) checkBackups(t *testing.T, node string, kinds ...string) {
	t.Helper()
	all := f.listBackups(t, node)
	if !slices.EqualFunc(all, kinds, func(b listedBackup, kind string) bool { return b.Proven && b.Kind == kind }) {
		t.Fatalf("the store of %s has the backups %+v, want proven ones of the kinds %v", node, all, kinds)
	}
}

// checkLogsUnit starts holdfast-backup-logs.service. Afterwards, each point in time from the newest backup
// until now must be restorable.
func (f *fixture) checkLogsUnit(t *testing.T, node string) {
	t.Helper()
	begin := time.Now().Truncate(time.Second)
	f.runWithTimeout(t, 4*defaultTimeout, node, "systemctl", "start", "holdfast-backup-logs.service")
	var status struct {
		RecoverableUntil time.Time `json:"recoverable_until"`
	}
	if err := json.Unmarshal([]byte(f.runBackupCommand(t, node, "status", "--output", "json")), &status); err != nil {
		t.Fatal(err)
	}
	if status.RecoverableUntil.Before(begin) {
		t.Errorf("the store of %s has the writes until %v, want at least until %v", node, status.RecoverableUntil, begin)
	}
}

// killBackupWithHungServer kills a backup whose scratch server does not react to SIGTERM. The server must
// end all the same, because it has the lock that the next backup needs.
func (f *fixture) killBackupWithHungServer(t *testing.T, node string) {
	t.Helper()
	const scratchServer = "--full '^mariadbd .*--skip-networking'"
	f.runWithTimeout(t, 2*defaultTimeout, node, "sh", "-ec", `holdfast-backup run --here --now --full &
		until pkill --signal STOP `+scratchServer+`; do kill -0 $!; sleep 0.02; done
		kill -9 $!`)
	f.run(t, node, "sh", "-c", "while pgrep "+scratchServer+"; do sleep 0.2; done")
}
