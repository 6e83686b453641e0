package node

import (
	"cmp"
	"context"
	"path/filepath"
	"testing"

	"holdfast/backup/datadir"
	"holdfast/backup/disk/disktest"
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

type lockedCluster struct {
	manager
	isDisabled, isReleased bool
}

func (c *lockedCluster) IsDisabled(ctx context.Context, _ datadir.Kind) (bool, error) {
	return c.isDisabled, ctx.Err()
}

func (c *lockedCluster) ReleaseLock(context.Context) error {
	c.isReleased = true
	return nil
}

// TestLockAfterASignal: the lock stays only while it explains why the servers are disabled.
func TestLockAfterASignal(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, test := range []struct {
		kind                   datadir.Kind
		step                   datadir.Step
		isDisabled, isReleased bool
	}{
		{datadir.WholeCluster, datadir.Replacing, true, false},
		{datadir.WholeCluster, datadir.Prepared, true, false},
		{datadir.WholeCluster, datadir.Prepared, false, true},
		{datadir.WholeCluster, datadir.Finished, true, true},
		{datadir.ThisNode, datadir.Replacing, true, true},
	} {
		c := &lockedCluster{isDisabled: test.isDisabled}
		h := Host{State: t.TempDir(), Cluster: c}
		err := cmp.Or(h.SaveRestoration(datadir.Restoration{Kind: test.kind, Step: test.step}), h.releaseLock(ctx))
		if err != nil || c.isReleased != test.isReleased {
			t.Errorf("%+v: released: %t, %v", test, c.isReleased, err)
		}
	}
}
