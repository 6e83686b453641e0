package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/backup/catalog"
)

func TestParseSettings(t *testing.T) {
	t.Parallel()
	const required = "RESTIC_REPOSITORY=sftp:backup@store:/srv/holdfast\nRESTIC_PASSWORD_FILE=/etc/holdfast/backup.password\n"
	s, err := parseSettings("# comment\n"+required+"AWS_SECRET_ACCESS_KEY=\"a=b c\"\nBACKUP_HOURS=12\nWORK_DIRECTORY=/srv/work/\n", "db1")
	if err != nil || s.Policy.Interval != 12*time.Hour || s.Policy.KeepChains != 4 || s.Work != "/srv/work/holdfast-backup.work.db1" ||
		strings.Join(s.environment, "|") != "RESTIC_REPOSITORY=sftp:backup@store:/srv/holdfast|RESTIC_PASSWORD_FILE=/etc/holdfast/backup.password|AWS_SECRET_ACCESS_KEY=a=b c" {
		t.Errorf("%+v, %v", s, err)
	}
	for text, want := range map[string]string{
		"":                                                "RESTIC_REPOSITORY is not set",
		required + "KEEP_CHAINS=0":                        "line 3: KEEP_CHAINS is not a whole number",
		required + "REPLAY_EVERY=-1":                      "line 3: REPLAY_EVERY is not a whole number from 0",
		required + "REPLAY_EVERY=2d":                      "without a unit",
		required + "BACKUP_HOURS=90m":                     "write a number of hours",
		required + "REPLAY_COMPARE_MB=100.000":            "can separate thousands or decimals",
		required + "BINARY_LOGS=maybe":                    "write yes or no",
		required + "BINARY_LOGS=no # for good":            "the # and the text after it are part of the value",
		required + `CHAIN_DAYS="7" # a week`:              "the # and the text after it are part of the value",
		required + "REPLAY_EVERY=1 B2_ACCOUNT_KEY=secret": "line 3: REPLAY_EVERY is not",
		required + "secret+Key==":                         "line 3 is not of the form KEY=VALUE",
		required + "secretKey==":                          "line 3: there is no setting with this name",
		required + "KEEP_CHAIN=1":                         "line 3: there is no setting KEEP_CHAIN",
		required + "RESTIC_REPOSITORY=/x":                 "line 3: RESTIC_REPOSITORY was already set in line 1",
		required + "WORK_DIRECTORY=work":                  "absolute path",
		"secret":                                          "line 1 is not of the form KEY=VALUE",
	} {
		if _, err := parseSettings(text, "db1"); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	if _, err := ReadSettings(filepath.Join(t.TempDir(), "missing")); err == nil || !strings.Contains(err.Error(), "copy the example") {
		t.Errorf("missing file: %v", err)
	}
}

func TestSettingsAsPeopleTypeThem(t *testing.T) {
	t.Parallel()
	got, err := parseSettings("\ufeffexport RESTIC_REPOSITORY = '/mnt/a #1'\r\n  RESTIC_PASSWORD_FILE=/p # root only\r\n"+
		"BACKUP_HOURS=12h\nCHAIN_DAYS=2w\nREPLAY_COMPARE_MB=5G\nBINARY_LOGS=False\nKEEP_CHAINS=+010\nB2_ACCOUNT_KEY=a\"b#c", "db1")
	want := Settings{
		Work: "/var/lib/holdfast-backup/holdfast-backup.work.db1", CompareBytes: 5120e6,
		Policy:      catalog.Policy{Interval: 12 * time.Hour, ChainTime: 14 * 24 * time.Hour, KeepChains: 10, ReplayEvery: 1, IsWithoutLogs: true},
		environment: []string{"RESTIC_REPOSITORY=/mnt/a #1", "RESTIC_PASSWORD_FILE=/p # root only", `B2_ACCOUNT_KEY=a"b#c`},
		Warnings: []string{"line 2: the # and the text after it are part of the value of RESTIC_PASSWORD_FILE; " +
			"put a comment on a line of its own, or the whole value in quotes"},
	}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(Settings{})); err != nil || diff != "" {
		t.Errorf("error %v (-want +got):\n%s", err, diff)
	}
}

func TestExampleSettings(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../packaging/backup/backup.conf")
	if err != nil {
		t.Fatal(err)
	}
	if s, err := parseSettings(string(text), "db1"); err != nil || s.Warnings != nil {
		t.Errorf("the example has the error %v and the warnings %q", err, s.Warnings)
	}
}
