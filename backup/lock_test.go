package main

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestLockNode: the directory of the lock file is missing after a boot. Only root may open the file, because every user
// who can open it could lock it.
func TestLockNode(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "holdfast", "backup.lock")
	lock, err := lockNode(path)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if info, err := lock.Stat(); err != nil || info.Mode() != 0o600 {
		t.Errorf("%v, %v; want the mode 0600", info, err)
	}
	if _, err := lockNode(path); err == nil || !strings.Contains(err.Error(), "another holdfast-backup") {
		t.Errorf("a second lock: %v", err)
	}
}
