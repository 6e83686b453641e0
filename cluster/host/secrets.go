package host

import (
	"context"
	"io"
	"time"

	"holdfast/cluster/change"
	"holdfast/cluster/state"
)

// followCIB runs [change.FollowCIB] whenever Pacemaker has saved its configuration, and once a minute after a failure.
func (m Machine) followCIB(ctx context.Context, log io.Writer) {
	var saved, failed time.Time
	var before state.CIB
	Repeat(ctx, log, func() error {
		modified := m.Stat(state.SavedCIBFile).Modified
		if modified.Equal(saved) && (failed.IsZero() || time.Since(failed) < time.Minute) {
			return nil
		}
		saved, failed = modified, time.Time{}
		r, cib := Runner{Machine: m, Stdout: log, Stderr: log}, m.Observe().SavedCIB()
		if err := r.Run(ctx, change.FollowCIB(before)); err != nil {
			failed = time.Now()
			return err
		}
		before = cib
		return nil
	})
}

// storeFenceSecrets does what [state.FenceStore] asks for. The next report shows whether it has worked.
func (m Machine) storeFenceSecrets(ctx context.Context, log io.Writer, targets []string) {
	if len(targets) == 0 {
		return
	}
	m.runAsService(ctx, log, change.Task{Settings: m.Observe().NodeSettings(), Node: m.Node}.WriteFenceSecrets(targets))
}
