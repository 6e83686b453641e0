package labd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	diskMountDir = "/run/disks" // has the mount points of the nodes' data disks, in the tmpfs that covers the host's /run
	diskFile     = "data.img"   // in the node's directory
	diskSize     = 3 << 30      // the file is sparse: only written blocks need space
	diskType     = "ext4"
	datadir      = "var/lib/mysql"
)

// disk is the second disk of a node, which has only the data directory of MariaDB. So it can be
// full or stalled without an effect on the rest of the node.
type disk struct{ mountPoint string }

// diskPath returns the path of the image file of a node's data disk.
func diskPath(config Config, node string) string {
	return filepath.Join(config.State, NodesDir, node, diskFile)
}

// mountDisk mounts the disk for a node's database at the data directory in root, the node's root
// directory. If isNew is set, it creates the disk and copies the image's data directory to it. The
// data directory is not the top of the file system, because the server would take lost+found for a
// database.
func mountDisk(ctx context.Context, config Config, node, root string, isNew bool) (disk, error) {
	file := diskPath(config, node)
	d := disk{filepath.Join(diskMountDir, node)}
	if isNew {
		if err := makeDisk(ctx, file); err != nil {
			return d, err
		}
	}
	if err := os.MkdirAll(d.mountPoint, 0o755); err != nil {
		return d, fmt.Errorf("create the disk's mount point: %w", err)
	}
	device, err := attachLoopDevice(file, diskName(config.ID, node))
	if err != nil {
		return d, err
	}
	defer device.Close()
	if err := unix.Mount(device.Name(), d.mountPoint, diskType, 0, ""); err != nil {
		return d, fmt.Errorf("mount the disk %s on %s: %w", device.Name(), d.mountPoint, err)
	}
	inRoot, onDisk := filepath.Join(root, datadir), filepath.Join(d.mountPoint, "mysql")
	if isNew {
		if err := runTool(ctx, "cp", "--archive", "--", inRoot, onDisk); err != nil {
			return d, err
		}
	}
	if err := unix.Mount(onDisk, inRoot, "", unix.MS_BIND, ""); err != nil {
		return d, fmt.Errorf("mount the disk at /%s: %w", datadir, err)
	}
	return d, nil
}

// makeDisk creates a file with an empty file system. The kernel initialises most of the file system
// later, while it is used, so makeDisk is fast.
func makeDisk(ctx context.Context, path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("create the disk's file: %w", err)
	}
	defer f.Close()
	if err := f.Truncate(diskSize); err != nil {
		return fmt.Errorf("create the disk's file: %w", err)
	}
	return runTool(ctx, "mkfs."+diskType, "-q", "-F", "-m", "1", "-i", "65536", "-E", "lazy_itable_init=1,lazy_journal_init=1", path)
}

// runTool runs a program. If it fails, the error has its output.
func runTool(ctx context.Context, name string, args ...string) error {
	if out, err := exec.CommandContext(ctx, name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// thaw thaws the file system of the disk, so that blocked writes continue. It returns no error if
// the file system is not frozen.
func (d disk) thaw() error {
	dir, err := os.Open(d.mountPoint)
	if err != nil {
		return fmt.Errorf("open the node's disk: %w", err)
	}
	defer dir.Close()
	return thawFileSystem(int(dir.Fd()))
}
