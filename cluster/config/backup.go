package config

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/base/settings"
)

// BackupPasswordFile is the default of BACKUP_PASSWORD_FILE.
const BackupPasswordFile = "/etc/holdfast/backup.password"

// noStore is the BACKUP_STORE of a cluster whose operator wants no backups from Holdfast.
const noStore = "none"

// Backup is what the settings say about holdfast-backup. Each value can have a secret, so no message repeats one.
type Backup struct {
	Store        string // a repository of restic; "" leaves backup.conf to the operator
	IsDeclined   bool   // BACKUP_STORE is none, so the lack of backups is no problem
	Password     string
	PasswordFile string
	Options      []string // further settings of backup.conf, as KEY=VALUE
}

var (
	storeAddress = regexp.MustCompile(`^(/|(local|sftp|rest|s3|swift|b2|azure|gs|rclone):.)`)
	backupOption = regexp.MustCompile(`^[A-Z][A-Z0-9_]*=`)
	// lostLineBreak finds a setting in the value of the one before.
	lostLineBreak = regexp.MustCompile(`[\s;]\w+=|[A-Z]_[A-Z_]+=`)
	urlPassword   = regexp.MustCompile(`://[^/@]*:[^/@]+@`)
)

func (p *parser) parseBackup() {
	file := p.values["BACKUP_PASSWORD_FILE"]
	b := Backup{
		Store: p.values["BACKUP_STORE"], Password: p.values["BACKUP_PASSWORD"],
		PasswordFile: cmp.Or(file, BackupPasswordFile), Options: settings.Words(p.values["BACKUP_OPTIONS"]),
	}
	if strings.EqualFold(b.Store, noStore) {
		b.Store, b.IsDeclined = "", true
	}
	switch p.Backup = b; {
	case b.Store == "" && b.Password+file+p.values["BACKUP_OPTIONS"] != "":
		p.failf("BACKUP_STORE is %s, so the other settings that begin with BACKUP_ have no effect; set the store, or leave them empty",
			cmp.Or(p.values["BACKUP_STORE"], "empty"))
	case b.Store == "":
	case !storeAddress.MatchString(b.Store) || lostLineBreak.MatchString(b.Store):
		p.failf("BACKUP_STORE is not the address of a store; write sftp:USER@HOST:/PATH, s3:https://HOST/BUCKET, or the absolute path of a network file system")
	case b.Password != "" && file != "":
		p.failf("BACKUP_PASSWORD and BACKUP_PASSWORD_FILE are both set; remove one of them")
	case !strings.HasPrefix(b.PasswordFile, "/") || strings.Contains(b.PasswordFile, "="):
		p.failf("BACKUP_PASSWORD_FILE is not the absolute path of a file; to give the password itself, set BACKUP_PASSWORD")
	case slices.ContainsFunc(b.Options, func(word string) bool { return !backupOption.MatchString(word) }):
		p.failf("a word in BACKUP_OPTIONS is not of the form KEY=VALUE; write settings of holdfast-backup(8), separated by blanks")
	}
}

// settingWithSecret returns a setting whose value has a secret, or "". restic has too many kinds of keys to name them.
func (b Backup) settingWithSecret() string {
	switch {
	case b.Password != "":
		return "BACKUP_PASSWORD"
	case urlPassword.MatchString(b.Store):
		return "BACKUP_STORE"
	case len(b.Options) > 0:
		return "BACKUP_OPTIONS"
	}
	return ""
}

// ExpectsBackups reports whether the text of a settings file leaves the backups to Holdfast. A cluster that was set up by
// hand has no such file, and an error in it has its own message.
func ExpectsBackups(text, node string) bool {
	if text == "" {
		return false
	}
	s, err := Parse(File, text, node)
	return err == nil && !s.Backup.IsDeclined
}
