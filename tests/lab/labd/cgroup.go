package labd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

const cgroupRoot = "/sys/fs/cgroup"

// cgroup is a directory in the unified hierarchy (cgroups(7), version 2).
type cgroup string

// CgroupName returns the name of a lab's cgroup, without its parent directories.
func CgroupName(id string) string { return "holdfast-lab-" + id }

// newCgroup creates the lab's cgroup below the cgroup of this process. If a killed lab daemon has
// left one, it is removed first: newCgroup waits until the processes in it have ended, but does not
// kill them.
func newCgroup(ctx context.Context, id string) (cgroup, error) {
	own, err := OwnCgroup()
	if err != nil {
		return "", err
	}
	c := cgroup(filepath.Join(cgroupRoot, own, CgroupName(id)))
	return c, c.recreate(ctx)
}

// OwnCgroup returns the path of this process in the unified cgroup hierarchy, without the mount
// point.
func OwnCgroup() (string, error) {
	if path, ok := ownCgroup(""); ok {
		return path, nil
	}
	return "", errors.New("this process is in no cgroup of the unified hierarchy; enable cgroup version 2 in the kernel")
}

// ownCgroup returns the path of this process in the hierarchy of version 1 that has a controller; with "",
// in the unified one.
func ownCgroup(controller string) (string, bool) {
	content, _ := os.ReadFile("/proc/self/cgroup") // then there is none
	for line := range strings.Lines(string(content)) {
		if f := strings.SplitN(strings.TrimSpace(line), ":", 3); len(f) == 3 && f[1] == controller {
			return f[2], true
		}
	}
	return "", false
}

// child returns the cgroup with this name in c. It does not create it.
func (c cgroup) child(name string) cgroup { return cgroup(filepath.Join(string(c), name)) }

// recreate removes the cgroup if it exists, and creates an empty one. It waits for processes that
// are still in it, as [RemoveCgroup] does.
func (c cgroup) recreate(ctx context.Context) error {
	if err := c.remove(ctx); err != nil {
		return err
	}
	if err := os.Mkdir(string(c), 0o755); err != nil {
		return fmt.Errorf("create a cgroup: %w", err)
	}
	return nil
}

// kill sends SIGKILL to all processes in the cgroup and its descendants. It does not wait for their
// end.
func (c cgroup) kill() error {
	err := os.WriteFile(filepath.Join(string(c), "cgroup.kill"), []byte("1"), 0)
	if err != nil {
		return fmt.Errorf("kill the processes of a cgroup: %w", err)
	}
	return nil
}

// freeze tells the kernel to stop all processes in the cgroup and its descendants, or to continue
// them if frozen is false. It does not wait until they have stopped.
func (c cgroup) freeze(frozen bool) error {
	value := "0"
	if frozen {
		value = "1"
	}
	if err := os.WriteFile(filepath.Join(string(c), "cgroup.freeze"), []byte(value), 0); err != nil {
		return fmt.Errorf("freeze or thaw a cgroup: %w", err)
	}
	return nil
}

// remove removes the cgroup and its descendants, see [RemoveCgroup].
func (c cgroup) remove(ctx context.Context) error { return RemoveCgroup(ctx, string(c)) }

// RemoveCgroup removes a cgroup directory and its descendants. It returns no error if the cgroup
// does not exist. It kills no processes, but waits until those in the cgroup have ended, or until
// ctx ends: the kernel releases the lock of a killed lab daemon before all processes of the nodes
// have ended.
func RemoveCgroup(ctx context.Context, path string) error {
	for {
		err := removeTree(path)
		if !errors.Is(err, syscall.EBUSY) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: the cgroup still has processes", err)
		case <-time.After(pollInterval):
		}
	}
}

// removeTree removes a cgroup directory and its descendants. The error is EBUSY if there are still
// processes.
func removeTree(path string) error {
	var dirs []string
	err := filepath.WalkDir(path, func(p string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			dirs = append(dirs, p)
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list the cgroup %s: %w", path, err)
	}
	for _, dir := range slices.Backward(dirs) { // children come after their parents in the walk
		if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove a cgroup: %w", err)
		}
	}
	return nil
}
