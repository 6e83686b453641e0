package monitor

import (
	"context"

	"holdfast/agents/internal/process"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
)

// Appliers is a server whose threads can be observed.
type Appliers struct{ *mariadb.Local }

// Effort returns what the server has spent on the write-set after committed, without the view. lastQuery is that of
// [fitness.Memory.NeedsEffort].
func (a Appliers) Effort(ctx context.Context, committed, lastQuery int64) (fitness.Effort, error) {
	w, err := a.Workers(ctx, committed, lastQuery)
	if err != nil {
		return fitness.Effort{}, err
	}
	spent, err := process.ReadSpent(a.PIDFile, w.Threads, w.Others)
	// InnoDB's purge spins while a schema change waits for a lock. No background thread can end such a wait.
	hasHelp := spent.IsBackgroundRunning && !w.WaitsForWorker
	return fitness.Effort{
		IsKnown: err == nil, LastQuery: w.LastQuery, Ticks: spent.Ticks, IO: spent.Bytes + w.PageWrites,
		IsRunning: spent.IsRunning || hasHelp || w.AwaitsDisk, WaitsForClient: w.WaitsForClient,
	}, err
}

// WatchJoiner observes a server that is not synced yet, and reports whether [Monitor.Judge] must take over. The caller
// saves the memory.
func (m *Monitor) WatchJoiner(ctx context.Context, st mariadb.Status) (needsJudge bool) {
	needsJudge, *m.Memory = fitness.WatchJoiner(*m.Memory, m.observe(ctx, Reading{Status: st}), st.ClusterStatus == mariadb.Primary)
	return needsJudge
}
