// Package degraded makes sure that Pacemaker monitors a degraded resource again after maintenance mode.
//
// Pacemaker keeps the result OCF_DEGRADED when it cancels a monitor, and then takes this result for a
// running monitor (pacemaker.DegradedResult). It would not notice a later failure. The agent
// does not run during or after the cancellation. So a monitor with this result starts a watcher: the
// same program in the background, which deletes the result when the monitor is cancelled.
package degraded

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"holdfast/internal/base/flock"
	"holdfast/internal/base/program"
	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

const (
	// watchCommand is the first argument of a watcher. The others are the node and the instance.
	watchCommand = "watch-degraded"
	// checkInterval is the time between two checks of the CIB.
	checkInterval = time.Second
	// checkTimeout limits one check.
	checkTimeout = 10 * time.Second
	// resultDelay is the time that a monitor may need to run and to get its result into the CIB.
	resultDelay = 5 * time.Second
)

// Cluster is the part of [pacemaker.Cluster] that a watcher uses.
type Cluster interface {
	FindDegradedResult(ctx context.Context, node, instance string) (pacemaker.DegradedResult, error)
	ClearFailure(ctx context.Context, node, resource string) error
}

// Extend lets a recurring monitor with a degraded result start a watcher, unless one runs. directory is
// for a lock file for each resource. The program must call [Watch] if [IsWatcher] is true.
func Extend(a *ocf.Agent, directory string) {
	for i := range a.Actions {
		run := a.Actions[i].Run
		if a.Actions[i].Name != "monitor" || run == nil {
			continue
		}
		a.Actions[i].Run = func(ctx context.Context, req *ocf.Request) (ocf.Code, error) {
			code, err := run(ctx, req)
			if node := req.Meta.OnNode(); ocf.CodeOf(err).IsDegraded() && !req.Probe() && node != "" {
				lock := filepath.Join(directory, a.Name+"-"+filepath.Base(req.Instance)+".degraded")
				if err := startWatcher(lock, node, req.Instance); err != nil {
					req.Log.Warn("could not watch this result; after maintenance mode, run: pcs resource refresh "+req.Instance, "error", err)
				}
			}
			return code, err
		}
	}
}

// startWatcher starts this program as a watcher, which inherits the lock on a file. It does nothing if
// another watcher has the lock.
func startWatcher(lockFile, node, instance string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	lock, err := flock.Open(lockFile, 0)
	if errors.Is(err, flock.ErrLocked) {
		return nil
	} else if err != nil {
		return err
	}
	defer lock.Close()
	watcher := program.Tool(self, watchCommand, node, instance)
	watcher.Files = []*os.File{lock}
	return watcher.Detach()
}

// IsWatcher reports whether a monitor has started this process as a watcher. args is os.Args.
func IsWatcher(args []string) bool { return len(args) == 4 && args[1] == watchCommand }

// Watch runs a watcher until the resource has no degraded result any more, or Pacemaker has stopped.
func Watch(args []string, cluster Cluster) {
	node, instance := args[2], args[3]
	lastFound, lastRunning := time.Now(), time.Now()
	for time.Since(lastFound) < 2*resultDelay {
		time.Sleep(checkInterval)
		ctx, cancel := context.WithTimeout(context.Background(), checkTimeout)
		result, err := cluster.FindDegradedResult(ctx, node, instance)
		// A CIB manager that is too busy to answer may still have the result.
		if result != (pacemaker.DegradedResult{}) || errors.Is(err, context.DeadlineExceeded) {
			lastFound = time.Now()
		}
		// Wait for a run of the monitor first, because the deletion also resets the failcount.
		if !result.Cancelled {
			lastRunning = time.Now()
		} else if time.Since(lastRunning) >= result.Interval+resultDelay {
			_ = cluster.ClearFailure(ctx, node, instance) // after an error, the next check tries again
		}
		cancel()
	}
}
