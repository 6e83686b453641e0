package maker

import (
	"errors"
	"testing"

	"holdfast/backup/node/nodetest"
)

// TestRunReleasesOldLock: a run first releases the lock of a killed run, even if this node makes no backup now, for
// example because it has the floating IP.
func TestRunReleasesOldLock(t *testing.T) {
	h, c := nodetest.NewHost(t, "echo '[]'")
	if err := (Maker{Host: h}).BackUp(t.Context(), Options{}); !errors.Is(err, ErrNotOwnTurn) || len(c.Calls) == 0 || c.Calls[0] != "releaseLock" {
		t.Errorf("%v; called %v", err, c.Calls)
	}
}
