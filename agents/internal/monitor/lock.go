package monitor

import (
	"context"

	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
)

// observeUnlocked is observe, but first tries to end a global read lock that would make the node unfit. A move ends the session
// of a client with that lock too, but the client would then lock the next holder.
func (m *Monitor) observeUnlocked(ctx context.Context, r Reading) fitness.Observation {
	o := m.observe(ctx, r)
	if m.EndLockers == nil || m.Memory.Value().Cause == fitness.Locked {
		return o
	}
	if v, _ := fitness.Judge(*m.Memory, o, m.Limits); v.Cause != fitness.Locked || !m.EndLockers(ctx) {
		return o
	}
	if later, err := m.Query(ctx); err == nil && later.ClusterStatus == mariadb.Primary {
		return m.observe(ctx, later)
	}
	return o
}
