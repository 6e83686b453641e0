package plan

import (
	"regexp"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/base/settings"
)

// backupHeader marks a backup.conf that is not the operator's. It must stay as it is.
const backupHeader = "# holdfast-cluster prepare writes this file from BACKUP_STORE and BACKUP_OPTIONS in cluster.conf.\n" +
	"# To edit it here instead, delete these two lines.\n"

// BackupFile is a private file of holdfast-backup.
type BackupFile struct{ Path, Text string }

// BackupFiles returns the files that this node must get for BACKUP_STORE, and does not have yet. It never replaces a
// password, which may be the only key to a store, nor a backup.conf of the operator. If these contradict the settings,
// it returns a message with the remedy.
func BackupFiles(s config.Settings, o *state.Observation) (files []BackupFile, conflict string) {
	b := s.Backup
	if b.Store == "" {
		return nil, ""
	}
	old := o.Read(state.BackupSettingsFile)
	if strings.TrimSpace(old) != "" && !strings.HasPrefix(old, backupHeader) {
		return nil, compareOwnBackupFile(b, o)
	}
	if conflict := comparePassword(b, o); conflict != "" {
		return nil, conflict
	}
	if strings.TrimSpace(o.Read(b.PasswordFile)) == "" {
		files = append(files, BackupFile{b.PasswordFile, b.Password + "\n"})
	}
	var text strings.Builder
	text.WriteString(backupHeader)
	for _, line := range backupLines(b) {
		text.WriteString(strings.Replace(line, "=", `="`, 1) + "\"\n")
	}
	if text.String() == old {
		return files, ""
	}
	if len(b.Options) > 0 && o.HasProgram("holdfast-backup") { // with a file that it refuses, all backups would stop
		if r := o.Run(state.Command{Args: []string{"holdfast-backup", "check-settings", "--settings", "/dev/stdin"}, Stdin: text.String()}); !r.OK() {
			return nil, "holdfast-backup refuses the backup.conf with BACKUP_OPTIONS, so correct that setting: " + strings.TrimPrefix(r.Tail(1), "holdfast-backup: /dev/stdin: ")
		}
	}
	return append(files, BackupFile{state.BackupSettingsFile, text.String()}), ""
}

// HasLeftBackupFile reports whether this node has the backup.conf of a BACKUP_STORE that the settings no longer have.
func HasLeftBackupFile(s config.Settings, o *state.Observation) bool {
	return s.Backup.Store == "" && strings.HasPrefix(o.Read(state.BackupSettingsFile), backupHeader)
}

func backupLines(b config.Backup) []string {
	return append([]string{"RESTIC_REPOSITORY=" + b.Store, "RESTIC_PASSWORD_FILE=" + b.PasswordFile}, b.Options...)
}

func comparePassword(b config.Backup, o *state.Observation) string {
	// restic ignores the blanks around a password, too.
	switch stored, given := strings.TrimSpace(o.Read(b.PasswordFile)), strings.TrimSpace(b.Password); {
	case stored == "" && given == "":
		return "BACKUP_STORE is set, but " + b.PasswordFile + " has no password for the store; set BACKUP_PASSWORD, or write the same password into this file on every node"
	case stored != "" && given != "" && stored != given:
		return b.PasswordFile + " has another password than BACKUP_PASSWORD; correct the setting, or if no backup needs the old password, delete the file"
	case stored != "" && o.Stat(b.PasswordFile).Mode&0o007 != 0:
		return "other users can access " + b.PasswordFile + ", which has the password of the backups; run: chmod 0600 " + b.PasswordFile
	}
	return ""
}

// compareOwnBackupFile returns a message unless the operator's backup.conf has all that the settings ask for.
func compareOwnBackupFile(b config.Backup, o *state.Observation) string {
	file, err := settings.Dialect{Family: regexp.MustCompile(`.`), IsLiteral: true}.Parse(o.Read(state.BackupSettingsFile))
	if err != nil {
		return state.BackupSettingsFile + " " + err.Error()
	}
	values := map[string]string{}
	for _, a := range file.Assignments {
		values[a.Key] = a.Value
	}
	for _, line := range backupLines(b) {
		if key, value, _ := strings.Cut(line, "="); values[key] != value {
			return state.BackupSettingsFile + " has another " + key + " than the settings that begin with BACKUP_; to keep that file, leave these settings empty; to replace it, move it away, and run: holdfast-cluster prepare"
		}
	}
	return comparePassword(b, o)
}

// MissingStore returns why a new cluster must not be set up with these settings, or "".
func MissingStore(s config.Settings, o *state.Observation) string {
	if s.Backup.Store != "" || s.Backup.IsDeclined || o.Corosync().IsCluster() || o.Exists(state.BackupSettingsFile) {
		return ""
	}
	return "BACKUP_STORE is empty, so the cluster would have no backups; on every node, set it to a store, or to none if you want no backups"
}
