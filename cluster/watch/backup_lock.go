package watch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/cluster/state"
	"holdfast/internal/base/flock"
	"holdfast/internal/system/pacemaker"
)

// watchBackupLock releases the lock of the cluster that a holdfast-backup has left on this node, because it was killed or
// the node lost power. The other nodes only take over the lock of a node that is offline.
func (w *watcher) watchBackupLock(ctx context.Context) error {
	for wasLeft := false; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(3 * time.Second):
		}
		c, _ := w.pacemaker.cluster() // without an answer, no node has the lock
		isLeft := pacemaker.BackupLock.Holder(c.State) == w.Node && !needsBackupLock(w.Observe())
		// This copy of the CIB still has the lock for a moment after each run.
		if isLeft && wasLeft {
			return w.releaseBackupLock()
		}
		wasLeft = isLeft
	}
}

// needsBackupLock reports whether holdfast-backup runs on this node, or has not finished a restore of the cluster. If this
// node then fails, only the lock shows the others that the disabled servers must not start with their old data.
func needsBackupLock(o *state.Observation) bool {
	return o.IsLocked(state.BackupLockFile) || o.Restore().Kind == "cluster"
}

// releaseBackupLock holds the lock file meanwhile, because a new run would adopt the lock of its node, and then lose it.
func (w *watcher) releaseBackupLock() error {
	file, err := flock.Open(state.BackupLockFile, 0)
	if errors.Is(err, flock.ErrLocked) {
		return nil
	} else if err != nil {
		return fmt.Errorf("release the lock of an interrupted holdfast-backup: %w", err)
	}
	defer file.Close()
	if r := w.Run(state.Command{Args: pacemaker.BackupLock.Release(w.Node)}); !r.OK() {
		return fmt.Errorf("release the lock of an interrupted holdfast-backup: %s", r.Tail(1))
	}
	fmt.Fprintln(w.log, "released the lock of an interrupted holdfast-backup")
	return nil
}
