package serving

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/system"
)

// unreachableCIB is a cluster whose CIB refuses each connection.
type unreachableCIB struct {
	system.Cluster
	attempts int
}

func (u *unreachableCIB) KeepStatus(context.Context, string, string) error {
	u.attempts++
	return errors.New("connection refused")
}

// TestKeepStatusConnectsAgain: a monitor waits for a minute, which is too long without promotion scores.
func TestKeepStatusConnectsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), checkInterval*5/2)
		defer cancel()
		cluster := &unreachableCIB{}
		keepStatus(ctx, &local.Node{Call: &system.Call{Cluster: cluster}})
		if cluster.attempts != 3 {
			t.Errorf("connected %d times, want 3", cluster.attempts)
		}
	})
}
