package labd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	diskMountDir = "/run/disks" // has the mount points of the nodes' data disks, in the tmpfs that covers the host's /run
	diskFile     = "data.img"   // in the node's directory
	diskType     = "ext4"
	datadir      = "var/lib/mysql"

	defaultDiskSize = 3 << 30 // the file is sparse: only written blocks need space

	shutDownRequest = 0x8004587d // EXT4_IOC_SHUTDOWN, _IOR('X', 125, __u32)
	withoutFlush    = 2          // EXT4_GOING_FLAGS_NOLOGFLUSH: write neither the data nor the journal
)

// disk is the second disk of a node, which has only the data directory of MariaDB. So it can be
// full or stalled without an effect on the rest of the node.
type disk struct {
	mountPoint string
	device     *os.File // the loop device, which stays attached while it is open
	powerLost  bool     // the file system is shut down, and must be mounted again
}

// diskPath returns the path of the image file of a node's data disk.
func diskPath(config Config, node string) string {
	return filepath.Join(config.State, NodesDir, node, diskFile)
}

// mountDisk mounts the disk for a node's database. If isNew is set, it creates the disk and copies
// the data directory of root, the node's root directory, to it.
func mountDisk(ctx context.Context, config Config, node, root string, isNew bool) (disk, error) {
	file := diskPath(config, node)
	if isNew {
		if err := makeDisk(ctx, file, cmp.Or(config.DiskSize, defaultDiskSize)); err != nil {
			return disk{}, err
		}
	}
	device, err := attachLoopDevice(file, diskName(config.ID, node))
	if err != nil {
		return disk{}, err
	}
	d := disk{mountPoint: filepath.Join(diskMountDir, node), device: device}
	if err := d.mount(); err != nil {
		return disk{}, errors.Join(err, device.Close())
	}
	if isNew {
		return d, runTool(ctx, "cp", "--archive", "--", filepath.Join(root, datadir), d.dataDirectory())
	}
	return d, nil
}

// dataDirectory returns the directory that the node has at datadir. It is not the top of the file
// system, because the server would take lost+found for a database.
func (d *disk) dataDirectory() string { return filepath.Join(d.mountPoint, "mysql") }

// mount creates the mount point and mounts the file system.
func (d *disk) mount() error {
	if err := os.MkdirAll(d.mountPoint, 0o755); err != nil {
		return fmt.Errorf("create the disk's mount point: %w", err)
	}
	if err := unix.Mount(d.device.Name(), d.mountPoint, diskType, 0, ""); err != nil {
		return fmt.Errorf("mount the disk %s on %s: %w", d.device.Name(), d.mountPoint, err)
	}
	return nil
}

// unmount unmounts the file system if it is mounted. Each node that has booted since the mount has a
// hidden copy of it in its mount namespace. Removing the mount point unmounts these copies.
func (d *disk) unmount() error {
	err := unix.Unmount(d.mountPoint, unix.MNT_DETACH)
	if err == nil {
		err = os.Remove(d.mountPoint)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("unmount %s: %w", d.mountPoint, err)
	}
	return nil
}

// detach unmounts the disk and releases its loop device. It does nothing if there is no disk.
func (d *disk) detach() error {
	if d.device == nil {
		return nil
	}
	if err := d.unmount(); err != nil {
		return err
	}
	device := d.device
	*d = disk{}
	return device.Close()
}

// losePower discards all writes that have not reached the device, as the end of a kernel does. The
// file system then refuses all access until prepareBoot.
func (d *disk) losePower() error {
	err := d.control(func(dir int) error { return unix.IoctlSetPointerInt(dir, shutDownRequest, withoutFlush) })
	if err != nil {
		return fmt.Errorf("discard the unflushed writes of the node's disk: %w", err)
	}
	d.powerLost = true
	return nil
}

// prepareBoot makes the disk usable for a node that boots. After losePower it mounts the file system
// again, which replays the journal. Otherwise it flushes the disk, because systemd does not do so
// when it shuts a container down, and a later power cut must not lose what was written before.
func (d *disk) prepareBoot(ctx context.Context) error {
	if !d.powerLost {
		return errors.Join(d.thaw(), d.control(unix.Syncfs))
	}
	if err := d.unmount(); err != nil {
		return err
	}
	if err := waitUnused(ctx, d.device.Name()); err != nil { // or the mount gets the file system that is shut down
		return err
	}
	if err := d.mount(); err != nil {
		return err
	}
	d.powerLost = false
	return nil
}

// makeDisk creates a file with an empty file system. The kernel initialises most of the file system
// later, while it is used, so makeDisk is fast.
func makeDisk(ctx context.Context, path string, size int64) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("create the disk's file: %w", err)
	}
	defer f.Close()
	if err := f.Truncate(size); err != nil {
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
func (d *disk) thaw() error { return d.control(thawFileSystem) }

// control calls do with the file descriptor of the top directory of the disk.
func (d *disk) control(do func(dir int) error) error {
	dir, err := os.Open(d.mountPoint)
	if err != nil {
		return fmt.Errorf("open the node's disk: %w", err)
	}
	defer dir.Close()
	return do(int(dir.Fd()))
}
