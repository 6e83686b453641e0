package labd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// rootMountDir has the mount points of the nodes' root directories. It is in the tmpfs that covers
// the host's /run.
const rootMountDir = "/run/nodes"

// SharedDirectory is the same on all nodes, as a network file system is. It is in memory, and ends with the lab.
const (
	SharedDirectory = "/mnt/shared"
	sharedSource    = "/run/shared"
)

// RootPath returns the root directory of a node in the mount namespace of the lab daemon.
func RootPath(node string) string { return filepath.Join(rootMountDir, node) }

// prepareMounts prepares the lab daemon's mount namespace for systemd-nspawn, in the same way on
// every host:
//
//   - Mounts do not appear on the host.
//   - /proc shows the lab daemon's own PID namespace.
//   - /sys/fs/cgroup is the unified hierarchy, also on hosts with cgroup v1. The nodes do not use
//     the cpu controller, so their processes stay in the host's group, which alone may have
//     real-time runtime (Corosync needs it). A separate group for each node made interruptions two
//     to four times longer.
//   - /run is empty, so nspawn's locks and propagation directories end with the lab daemon and do not
//     conflict with those of the host.
func prepareMounts() error {
	steps := []struct {
		what string
		do   func() error
	}{
		{"set mounts to private", func() error { return unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "") }},
		{"mount /proc", func() error {
			return unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, "")
		}},
		{"detach the host's cgroups", func() error { return unix.Unmount("/sys/fs/cgroup", unix.MNT_DETACH) }},
		{"mount the unified cgroup hierarchy", func() error { return unix.Mount("cgroup2", cgroupRoot, "cgroup2", 0, "") }},
		{"mount a tmpfs on /run", func() error { return unix.Mount("tmpfs", "/run", "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=755") }},
		{"mount the memory controller of cgroup v1", mountMemoryController},
		{"create " + sharedSource, func() error { return os.Mkdir(sharedSource, 0o755) }},
		{"create " + rootMountDir, func() error { return os.Mkdir(rootMountDir, 0o755) }},
	}
	for _, step := range steps {
		if err := step.do(); err != nil {
			return fmt.Errorf("prepare the mount namespace of the lab daemon: %s: %w", step.what, err)
		}
	}
	return nil
}

// mountTmp gives the lab daemon its own /tmp, because a killed nspawn leaves directories there.
// Afterwards, a state directory below /tmp can no longer be opened by its path, so the disks of
// machines that are created later in such a lab are in memory.
func mountTmp() error {
	if err := os.Chdir("/"); err != nil {
		return fmt.Errorf("change to the root directory: %w", err)
	}
	if err := unix.Mount("tmpfs", "/tmp", "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=1777"); err != nil {
		return fmt.Errorf("mount a tmpfs on /tmp: %w", err)
	}
	return nil
}

// mountRoot mounts a node's root directory and returns its path. It is an overlay over the image.
// The upper layer has everything that the node writes, except its database.
func mountRoot(config Config, name string) (string, error) {
	dir := filepath.Join(config.State, NodesDir, name)
	upper, work, root := filepath.Join(dir, "upper"), filepath.Join(dir, "work"), RootPath(name)
	if strings.ContainsAny(config.State+config.Image, `:,\`) {
		return "", fmt.Errorf("overlayfs does not accept ':', ',' or '\\' in %q or %q; use another directory",
			config.State, config.Image)
	}
	for _, d := range []string{upper, work, root} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			return "", fmt.Errorf("create the node's directories: %w", err)
		}
	}
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", config.Image, upper, work)
	if err := unix.Mount("overlay", root, "overlay", 0, options); err != nil {
		return "", fmt.Errorf("mount an overlay with its upper layer in %s "+
			"(the state directory must be on a local file system such as ext4, xfs or tmpfs): %w", dir, err)
	}
	return root, nil
}
