package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"holdfast/agents/backup/catalog"
	"holdfast/crmbridge/backup"
	"holdfast/files"
)

// host is everything that the commands work with on this node.
type host struct {
	settings
	runner
	store   store
	server  client
	cluster manager
	node    string // the name of this node
	state   string // the directory of the files that outlive a run
	printf  func(format string, args ...any)
}

// manager is the part of Pacemaker that the commands use.
type manager interface {
	// nodes returns the nodes that are online.
	nodes(context.Context) ([]catalog.Node, error)
	// galeraUUID returns the UUID of the Galera cluster.
	galeraUUID(context.Context) (string, error)
	// acquireLock makes this node the only one that backs up or restores, until releaseLock.
	acquireLock(context.Context) error
	releaseLock(context.Context) error
	// stop stops the server of this node, or of all nodes. enable lets them start again.
	stop(context.Context, restoreKind) error
	enable(context.Context, restoreKind) error
	// isDisabled reports whether the setting that stop makes is already in place.
	isDisabled(context.Context, restoreKind) (bool, error)
	// start starts the servers after the data of this node were replaced.
	start(context.Context, restoreKind) error
}

// directory returns a directory in the work directory.
func (h host) directory(name string) string { return filepath.Join(h.work, name) }

// The directories of a run.
const (
	copyDirectory     = "copy"
	restoredDirectory = "restored"
	logsDirectory     = "logs"
)

// withWorkDirectory runs a command that needs the work directory, and deletes the directory
// afterwards. Before, it deletes what a killed run has left there, and incomplete restored data.
func (h host) withWorkDirectory(do func() error) error {
	if _, err := os.Stat(h.work); err == nil {
		h.printf("the last run on this node was interrupted; its temporary files are deleted, and the backups in the store are not affected")
	}
	if r, err := h.readRestoration(); err == nil && r.Step == preparing { // a restore that was killed
		if err := h.discard(r); err != nil {
			return err
		}
	}
	if err := errors.Join(os.RemoveAll(h.work), os.MkdirAll(h.work, 0o711)); err != nil {
		return fmt.Errorf("prepare the work directory: %w", err)
	}
	return cmp.Or(do(), os.RemoveAll(h.work))
}

// withSpace runs a function that writes about this many bytes to a file system. It stops the
// function before the file system is full, because the server may need it, too.
func withSpace(ctx context.Context, directory string, need int64, write func(context.Context) error) error {
	if err := requireSpace(directory, need); err != nil {
		return err
	}
	return withCheck(ctx, func(context.Context) error { return requireSpace(directory, 0) }, write)
}

// withCheck runs a function, and meanwhile calls check every second. An error of check ends the context
// of the function, and becomes its cause.
func withCheck(ctx context.Context, check, run func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for ctx.Err() == nil {
			if err := check(ctx); err != nil {
				cancel(err)
			}
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		}
	}()
	return run(ctx)
}

// requireSpace returns an error if a file system has no room for this many bytes. It leaves 2 % of
// the file system free, but no more than 5 GB.
func requireSpace(directory string, need int64) error {
	var st syscall.Statfs_t
	if err := syscall.Statfs(directory, &st); err != nil {
		return fmt.Errorf("read the free space of %s: %w", directory, err)
	}
	need += min(int64(st.Blocks)*st.Bsize/50, 5_000_000_000)
	if free := int64(st.Bavail) * st.Bsize; free < need {
		return fmt.Errorf("%s has %s free, but %s are needed; make room, or use a larger file system", directory, formatBytes(free), formatBytes(need))
	}
	return nil
}

// formatBytes returns a size for a message.
func formatBytes(n int64) string {
	if n < 10_000_000_000 {
		return fmt.Sprintf("%d MB", n/1_000_000)
	}
	return fmt.Sprintf("%d GB", n/1_000_000_000)
}

// writeStatus writes the status file after a run. runError is the result of the run, which the
// file contains. writeStatus returns an error only if it cannot write the file.
func (h host) writeStatus(ctx context.Context, runError error) error {
	path := h.stateFile(filepath.Base(backup.StatusFile))
	var s backup.Status
	if c, err := h.store.read(ctx); err == nil {
		s = h.backupStatus(ctx, c, time.Now())
	} else if text, err := os.ReadFile(path); err == nil { // then the last state of the store is still of use
		_ = json.Unmarshal(text, &s)
	}
	s.Problem = ""
	if runError != nil {
		s.Problem = runError.Error()
	}
	return writeJSON(path, s, 0o644) // other programs read it, also those that do not run as root
}

// backupStatus returns the state of the backups of this cluster. If the cluster is unknown, or new,
// these are all backups in the store.
func (h host) backupStatus(ctx context.Context, c catalog.Catalog, now time.Time) backup.Status {
	if cluster := h.ownCluster(ctx); cluster != "" {
		c = c.Of(cluster)
	}
	return c.Status(h.policy, now)
}

// addRestoration adds to err that a restore on this node is not finished.
func (h host) addRestoration(err error) error {
	if last, readError := h.readRestoration(); readError == nil && last.isUnfinished() {
		return fmt.Errorf("%w. A restore on this node is not finished; %s", err, last.choice())
	}
	return err
}

// stateFile returns the path of a file that outlives a run.
func (h host) stateFile(name string) string { return filepath.Join(h.state, name) }

// writeJSON replaces a file, which is never incomplete.
func writeJSON(path string, value any, mode os.FileMode) error {
	text, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	err = os.MkdirAll(filepath.Dir(path), 0o711)
	if err == nil {
		err = files.Replace(path, append(text, '\n'), mode, nil)
	}
	if err == nil {
		err = files.SyncDirectory(filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
