package service

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"holdfast/internal/system/mariadb"
)

func TestMissingMount(t *testing.T) {
	const mountinfo = "22 1 0:20 / / rw - overlay o rw\n30 22 8:1 / /var/lib/my\\040sql rw shared:1 - ext4 /dev/sda1 rw\n"
	const fstab = "# a comment\n/dev/sda /  ext4 defaults 0 1\n/dev/sdb /srv/data/ ext4 noauto 0 2\n" +
		"/dev/sda1 /var/lib/my\\040sql ext4 defaults\nUUID=1 none swap sw 0 0\n"
	for directory, want := range map[string]string{
		"/srv/data":           "/srv/data",
		"/srv/data/mysql":     "/srv/data",
		"/srv/data2/mysql":    "",
		"/var/lib/mysql":      "",
		"/var/lib/my sql/two": "",
	} {
		if got := missingMount(directory, fstab, mountinfo); got != want {
			t.Errorf("%s: %q, want %q", directory, got, want)
		}
	}
	if got := missingMount("/var/lib/my sql", fstab, ""); got != "/var/lib/my sql" {
		t.Errorf("a path with a space: %q", got)
	}
}

// A server that starts without the volume of its binary logs would write them to the disk below.
func TestMissingMountOfBinaryLogs(t *testing.T) {
	fstab := filepath.Join(t.TempDir(), "fstab")
	if err := os.WriteFile(fstab, []byte("/dev/sdb /srv/binlog ext4 nofail\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for binaryLog, want := range map[string]string{"": "", "/var/log/mysql/bin": "", "/srv/binlog/mysql/bin": "/srv/binlog"} {
		got, err := readMissingMount(t.Context(), mariadb.Config{Datadir: "/var/lib/mysql", BinaryLog: binaryLog}, fstab)
		if got != want || err != nil {
			t.Errorf("log_bin=%s: %q, %v; want %q", binaryLog, got, err, want)
		}
	}
}

// The redo log is in datadir, but its option names the target of the link datadir.
func TestOtherDataThroughLink(t *testing.T) {
	root := t.TempDir()
	target, datadir, ssd := filepath.Join(root, "srv"), filepath.Join(root, "mysql"), filepath.Join(root, "ssd")
	if err := errors.Join(os.MkdirAll(filepath.Join(target, "redo"), 0o700), os.Mkdir(ssd, 0o700), os.Symlink(target, datadir)); err != nil {
		t.Fatal(err)
	}
	missing := filepath.Join(root, "missing")
	c := mariadb.Config{Datadir: datadir, OtherData: []string{target, filepath.Join(target, "redo"), ssd, missing}}
	got, err := resolveOtherData(t.Context(), c)
	if want := []string{ssd, missing}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
}
