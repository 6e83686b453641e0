package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestBackupFiles(t *testing.T) {
	const (
		store    = "BACKUP_STORE=/mnt/store"
		password = "|BACKUP_PASSWORD=xyzzy"
		own      = "RESTIC_REPOSITORY=/mnt/store\r\nRESTIC_PASSWORD_FILE = '" + config.BackupPasswordFile + "'\r\nKEEP_CHAINS=9\r\n"
	)
	for _, test := range []struct{ name, settings, backupConf, stored, written, conflict string }{
		{"no store", "BACKUP_STORE", own, "a", "", ""},
		{"new", store + password, "", "", "backup.password backup.conf", ""},
		{"with a file", store, "", "xyzzy\n", "backup.conf", ""},
		{"no password", store, "", "\n", "", "has no password for the store"},
		{"another password", store + password, "", "xyzzy2", "", "has another password than BACKUP_PASSWORD"},
		{"the operator's file", store + password, own, "xyzzy\n", "", ""},
		{"its store differs", store + "2", own, "xyzzy", "", "has another RESTIC_REPOSITORY"},
		{"its option differs", store + "|BACKUP_OPTIONS=KEEP_CHAINS=2", own, "xyzzy", "", "has another KEEP_CHAINS"},
		{"it is damaged", store, "xyzzy\n", "xyzzy", "", "backup.conf line 1 is not of the form KEY=VALUE"},
	} {
		m := statetest.New(t)
		m.Files[state.BackupSettingsFile] = statetest.File{Text: test.backupConf, Mode: 0o600}
		m.Files[config.BackupPasswordFile] = statetest.File{Text: test.stored, Mode: 0o600}
		s := statetest.Settings(t, strings.Split(test.settings, "|")...)
		files, conflict := plan.BackupFiles(s, m.Observe())
		var written []string
		for _, f := range files {
			written = append(written, strings.TrimPrefix(f.Path, "/etc/holdfast/"))
			m.Files[f.Path] = statetest.File{Text: f.Text, Mode: 0o600}
		}
		if strings.Join(written, " ") != test.written || !strings.Contains(conflict, test.conflict) || (conflict == "") != (test.conflict == "") || strings.Contains(conflict, "xyzzy") {
			t.Errorf("%s: writes %q with the conflict %q, want %q and %q", test.name, written, conflict, test.written, test.conflict)
		}
		if again, _ := plan.BackupFiles(s, m.Observe()); len(again) > 0 {
			t.Errorf("%s: a second run writes %q", test.name, again)
		}
		if shared := fmt.Sprint(s.Shared()); strings.Contains(shared, "BACKUP_") {
			t.Errorf("%s: the other nodes receive %s", test.name, shared)
		}
	}
}

func TestWrittenBackupSettingsFollowTheSettings(t *testing.T) {
	m := statetest.New(t)
	m.Print("check-settings", "")
	m.Files["/root/key"] = statetest.File{Text: "a", Mode: 0o600}
	for _, key := range []string{"old", "a#b=$c"} {
		s := statetest.Settings(t, "BACKUP_STORE=s3:host/b", "BACKUP_PASSWORD_FILE=/root/key", `BACKUP_OPTIONS="KEEP_CHAINS=8 AWS_SECRET_ACCESS_KEY=`+key+`"`)
		files, conflict := plan.BackupFiles(s, m.Observe())
		want := "\nRESTIC_REPOSITORY=\"s3:host/b\"\nRESTIC_PASSWORD_FILE=\"/root/key\"\nKEEP_CHAINS=\"8\"\nAWS_SECRET_ACCESS_KEY=\"" + key + "\"\n"
		if len(files) != 1 || !strings.HasSuffix(files[0].Text, want) {
			t.Fatalf("%q, %s; want one file with the end %q", files, conflict, want)
		}
		m.Write(files[0].Path, files[0].Text)
	}
}

func TestRefusedBackupSettingsAreNotWritten(t *testing.T) {
	m := statetest.New(t)
	m.Fail("check-settings", "holdfast-backup: /dev/stdin: line 5: there is no setting KEEP_CHAIN")
	files, conflict := plan.BackupFiles(statetest.Settings(t, "BACKUP_STORE=/a", "BACKUP_PASSWORD=b", "BACKUP_OPTIONS=KEEP_CHAIN=8"), m.Observe())
	if len(files) > 0 || !strings.HasSuffix(conflict, "correct that setting: line 5: there is no setting KEEP_CHAIN") {
		t.Errorf("writes %q with the conflict %q", files, conflict)
	}
	if runs := m.Commands("check-settings"); len(runs) != 1 || !strings.Contains(runs[0].Stdin, `KEEP_CHAIN="8"`) {
		t.Errorf("holdfast-backup has received %v", runs)
	}
}
