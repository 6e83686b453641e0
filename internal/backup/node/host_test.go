package node

import (
	"path/filepath"
	"testing"

	"holdfast/internal/backup/disk/disktest"
)

// TestWorkDirectory: a run deletes what a killed run has left, but neither the files of others nor those of another node
// that has mounted the same WORK_DIRECTORY.
func TestWorkDirectory(t *testing.T) {
	h := Host{State: t.TempDir(), Printf: t.Logf}
	other := h
	for hostname, h := range map[string]*Host{"db1": &h, "db2": &other} {
		s, err := parseSettings("RESTIC_REPOSITORY=/x\nRESTIC_PASSWORD_FILE=/y\nWORK_DIRECTORY="+h.State, hostname)
		if err != nil {
			t.Fatal(err)
		}
		h.Settings = s
	}
	disktest.Fill(t, h.State, "copy")
	disktest.Fill(t, h.Work, "left by a killed run")
	disktest.Fill(t, other.Work, "new")
	err := h.WithWorkDirectory(func() error { disktest.Fill(t, h.Work, "new"); return nil })
	if got, want := disktest.Content(t, h.State), "copy "+filepath.Base(other.Work); err != nil || got != want || disktest.Content(t, other.Work) != "new" {
		t.Errorf("%v; WORK_DIRECTORY has the files %q, want %q with its content", err, got, want)
	}
}
