package lab

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"holdfast/tests/lab/labd"
)

// downTimeout is the time for the processes of a lab to end. Deleting the disks has no limit,
// because it takes minutes for upgraded nodes on a busy machine.
const downTimeout = 2 * time.Minute

// Down cuts the power of all nodes, ends the lab daemon and removes everything that the lab created
// on this machine, except the logs in the state directory and the node image.
func (l *Lab) Down(ctx context.Context) error {
	if err := l.endDaemon(ctx); err != nil {
		return err
	}
	return RemoveLeftovers(ctx, l.state)
}

// endDaemon ends the lab daemon with an HTTP request over its control socket. If the request
// fails, the daemon is killed. The nodes' disks stay.
func (l *Lab) endDaemon(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, downTimeout)
	defer cancel()
	if err := l.control.post(ctx, labd.DownPath); err != nil {
		fmt.Fprintf(l.progress, "the lab daemon does not answer (%v); killing it\n", err)
		if err := syscall.Kill(l.pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("kill the lab daemon: %w", err)
		}
	}
	return Wait(ctx, "the end of the lab daemon", func(context.Context) (string, bool) {
		return fmt.Sprintf("process %d still runs", l.pid), !l.daemonRuns()
	})
}

// daemonRuns reports whether a process holds the lock of the state directory. Only the lab daemon
// does.
func (l *Lab) daemonRuns() bool {
	dir, err := os.Open(l.state)
	if err != nil {
		return false
	}
	defer dir.Close()
	return syscall.Flock(int(dir.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) != nil
}

// RemoveLeftovers removes what an ended or killed lab daemon leaves behind: empty cgroups, the
// disks of the nodes, and files in the state directory. The logs stay. It kills no processes, and
// no lab may be running in state.
func RemoveLeftovers(ctx context.Context, state string) error {
	state, err := filepath.Abs(state)
	if err != nil {
		return fmt.Errorf("find the state directory: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, downTimeout)
	defer cancel()
	if err := labd.ThawDisks(labID(state)); err != nil { // the processes of a node with a frozen disk do not end
		return fmt.Errorf("clean up %s: %w", state, err)
	}
	// Without a mount, the empty cgroups cannot be removed. The next lab uses them again.
	if own, err := labd.OwnCgroup(); err == nil && cgroup2Mount() != "" {
		cgroup := filepath.Join(cgroup2Mount(), own, labd.CgroupName(labID(state)))
		if err := labd.RemoveCgroup(ctx, cgroup); err != nil { // processes that are ending may still write to their disks
			return fmt.Errorf("clean up %s: %w", state, err)
		}
	}
	errs := []error{labd.RemoveMemoryCgroup(ctx, "/sys/fs/cgroup/memory", labID(state))}
	for _, name := range []string{labd.NodesDir, labd.SocketFile, daemonFile, keptFile} {
		errs = append(errs, os.RemoveAll(filepath.Join(state, name)))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("remove the lab's leftovers in %s: %w", state, err)
	}
	return nil
}

// lockState creates the state directory and locks it. The returned directory holds the lock. If a
// lab is running there, lockState ends it if opts.Replace is set, or else returns ErrUp.
func lockState(ctx context.Context, opts Options) (*os.File, error) {
	path, err := filepath.Abs(opts.State)
	if err != nil {
		return nil, fmt.Errorf("find the state directory: %w", err)
	}
	if err := os.MkdirAll(filepath.Join(path, labd.LogsDir), 0o755); err != nil {
		return nil, fmt.Errorf("create the state directory: %w", err)
	}
	if opts.Replace {
		if err := endRunningLab(ctx, path); err != nil {
			return nil, err
		}
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open the state directory: %w", err)
	}
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("%w in %s; end it first with labctl down, or use labctl up --replace", ErrUp, path), dir.Close())
	}
	return dir, nil
}

// endRunningLab ends the lab that is running in a state directory. If there is none, it does nothing. A
// lab that is still starting is an error.
func endRunningLab(ctx context.Context, state string) error {
	l, err := Open(state)
	if errors.Is(err, ErrDown) {
		return nil
	}
	if err != nil {
		return err
	}
	return l.Down(ctx)
}

// clearLogs deletes the logs of earlier labs, and creates an empty log directory.
func clearLogs(state string) error {
	logs := filepath.Join(state, labd.LogsDir)
	if err := os.RemoveAll(logs); err != nil {
		return fmt.Errorf("remove the logs of an earlier lab: %w", err)
	}
	if err := os.Mkdir(logs, 0o755); err != nil {
		return fmt.Errorf("create the log directory: %w", err)
	}
	return nil
}

// cgroup2Mount returns the directory where the unified cgroup hierarchy is mounted, or "" if it is
// not mounted.
func cgroup2Mount() string {
	mounts, err := os.Open("/proc/self/mounts")
	if err != nil {
		return ""
	}
	defer mounts.Close()
	for lines := bufio.NewScanner(mounts); lines.Scan(); {
		if f := strings.Fields(lines.Text()); len(f) > 2 && f[2] == "cgroup2" {
			return f[1]
		}
	}
	return ""
}
