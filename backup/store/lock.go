package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"holdfast/internal/base/flock"
	"holdfast/internal/base/program"
)

// Parts of the messages of restic. It prints them only after it has opened the store.
const (
	lockMessage   = "already locked"        // by another restic
	noLockMessage = "unable to create lock" // for that reason, or because the store is read-only
)

// errResticRuns means that the locks of this node cannot be judged now.
var errResticRuns = errors.New("another restic runs on this node, and unlock would remove its lock; repeat the command when it has ended")

// unlock removes the locks that are older than half an hour, and those that restic has left on this node.
//
// "restic unlock" tests a lock with the name of this host by sending SIGHUP to its PID (internal/restic/lock_unix.go; no other
// command does). After a reboot, that can be any process. So restic runs in a PID namespace, where it finds no process,
// and therefore removes all locks of this node. That is right only while no other restic has a lock here.
func (s Store) unlock(ctx context.Context, args ...string) (answer, error) {
	if path := s.currentSession().lockFile; path != "" {
		file, err := flock.Open(path, 0)
		if errors.Is(err, flock.ErrLocked) {
			return answer{}, errResticRuns
		} else if err != nil {
			return answer{}, fmt.Errorf("unlock the backup store: %w; run as root", err)
		}
		defer file.Close()
	}
	if isResticRunning() {
		return answer{}, errResticRuns
	}
	return s.run(ctx, program.Program{Command: args, HasOwnPIDs: true})
}

// announce keeps unlock from running on this node until release is called, if p may lock the repository.
func (s Store) announce(ctx context.Context, p program.Program) (release func(), err error) {
	path := s.currentSession().lockFile
	if path == "" || p.HasOwnPIDs || slices.Contains(p.Command, "--no-lock") {
		return func() {}, nil
	}
	for ctx.Err() == nil {
		file, err := flock.OpenShared(path, time.Second)
		if err == nil {
			return func() { file.Close() }, nil
		} else if !errors.Is(err, flock.ErrLocked) {
			return nil, fmt.Errorf("%w; run as root", err)
		}
	}
	return nil, context.Cause(ctx)
}

// isResticRunning reports whether a restic that may have a lock runs with the host name of this node. It finds those that
// have not announced themselves: of an operator, or of a holdfast-backup that was killed.
func isResticRunning() bool {
	host, _ := os.Readlink("/proc/self/ns/uts")
	processes, _ := filepath.Glob("/proc/[0-9]*") // the only error is a wrong pattern
	return slices.ContainsFunc(processes, func(dir string) bool {
		path, _ := os.Readlink(dir + "/exe") // the process may have ended
		if !strings.HasPrefix(filepath.Base(path), "restic") {
			return false
		}
		itsHost, _ := os.Readlink(dir + "/ns/uts")
		args, _ := os.ReadFile(dir + "/cmdline")
		return itsHost == host && !strings.Contains(string(args), "\x00--no-lock\x00")
	})
}
