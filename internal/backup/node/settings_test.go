package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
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
		"":                                "RESTIC_REPOSITORY is not set",
		required + "KEEP_CHAINS=0":        "line 3: KEEP_CHAINS is not a whole number",
		required + "REPLAY_EVERY=-1":      "line 3: REPLAY_EVERY=-1 is not a whole number",
		required + "REPLAY_COMPARE_MB=5G": "without a unit",
		required + "BINARY_LOGS=off":      "write yes or no",
		required + "KEEP_CHAIN=1":         "line 3: there is no setting KEEP_CHAIN",
		required + "RESTIC_REPOSITORY=/x": "line 3: RESTIC_REPOSITORY was already set in line 1",
		required + "WORK_DIRECTORY=work":  "absolute path",
		"secret":                          "line 1 is not of the form KEY=VALUE",
	} {
		if _, err := parseSettings(text, "db1"); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	if _, err := ReadSettings(filepath.Join(t.TempDir(), "missing")); err == nil || !strings.Contains(err.Error(), "copy the example") {
		t.Errorf("missing file: %v", err)
	}
}

func TestExampleSettings(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../packaging/backup/backup.conf")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parseSettings(string(text), "db1"); err != nil {
		t.Errorf("the example is not valid: %v", err)
	}
}
