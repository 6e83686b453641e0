package watch

import (
	"testing"

	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestNeedsBackupLock(t *testing.T) {
	for restore, want := range map[string]bool{
		``:                                      false,
		`{"kind":"cluster","step":"preparing"}`: false,
		`{"kind":"cluster","step":"prepared"}`:  true,
		`{"kind":"cluster","step":"replacing"}`: true,
		`{"kind":"cluster","step":"starting"}`:  true,
		`{"kind":"cluster","step":"finished"}`:  false,
		`{"kind":"node","step":"replacing"}`:    false,
	} {
		m := statetest.New(t)
		m.Write(state.RestoreFile, restore)
		if got := needsBackupLock(m.Observe()); got != want {
			t.Errorf("after a kill with the restore %q: %t, want %t", restore, got, want)
		}
		if m.Locked = []string{state.BackupLockFile}; !needsBackupLock(m.Observe()) {
			t.Errorf("a run with the restore %q loses its lock", restore)
		}
	}
}
