package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"holdfast/backup/node"
)

// A warning on standard output would break the JSON of list and status.
func TestWarningsGoToStandardError(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "backup.conf")
	if err := os.WriteFile(path, []byte("RESTIC_REPOSITORY=/mnt/backup # NFS\nRESTIC_PASSWORD_FILE=/p\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var stdout, stderr strings.Builder
	c := &cobra.Command{}
	c.SetOut(&stdout)
	c.SetErr(&stderr)
	err := mode{}.run(c, path, nil, func(context.Context, node.Host, []string, io.Writer) error { return nil })
	if want := "holdfast-backup: warning: " + path + ": line 1: the # and"; err != nil || stdout.Len() > 0 || !strings.HasPrefix(stderr.String(), want) {
		t.Errorf("error %v, output %q, standard error %q; want %q", err, &stdout, &stderr, want)
	}
}

func TestLockNodeOutlastsAProbe(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "backup.lock")
	synctest.Test(t, func(t *testing.T) {
		probe, err := lockNode(path)
		if err != nil {
			t.Fatal(err)
		}
		// A child of a parallel test can have inherited the file, so closing it is not enough.
		defer probe.Close()
		descriptor := int(probe.Fd())
		time.AfterFunc(150*time.Millisecond, func() { _ = syscall.Flock(descriptor, syscall.LOCK_UN) })
		lock, err := lockNode(path)
		if err != nil {
			t.Fatal(err)
		}
		lock.Close()
	})
}
