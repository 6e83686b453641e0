package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadableSecrets(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		lines              string
		settings, password os.FileMode
		refused            string // the file
	}{
		{"RESTIC_REPOSITORY=sftp:backup@store:/srv\nAWS_ACCESS_KEY_ID=id", 0o644, 0o600, ""},
		{"RESTIC_REPOSITORY=/srv", 0o600, 0o644, "password"},
		{"RESTIC_REPOSITORY=/srv\nAWS_SECRET_ACCESS_KEY=hidden", 0o600, 0o400, ""},
		{"RESTIC_REPOSITORY=/srv\nAWS_SECRET_ACCESS_KEY=hidden", 0o604, 0o600, "settings"},
		{"RESTIC_REPOSITORY=rest:https://ann:hidden@store/", 0o644, 0o600, "settings"},
	} {
		dir := t.TempDir()
		settings, password := filepath.Join(dir, "settings"), filepath.Join(dir, "password")
		if err := errors.Join(os.WriteFile(settings, []byte("RESTIC_PASSWORD_FILE="+password+"\n"+test.lines), 0o600), os.WriteFile(password, nil, 0o600),
			os.Chmod(settings, test.settings), os.Chmod(password, test.password)); err != nil {
			t.Fatal(err)
		}
		_, err := ReadSettings(settings)
		if (err != nil) != (test.refused != "") || err != nil && (!strings.HasSuffix(err.Error(), "chmod 600 "+filepath.Join(dir, test.refused)) || strings.Contains(err.Error(), "hidden")) {
			t.Errorf("%+v: %v", test, err)
		}
	}
}
