package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"holdfast/backup/disk"
	"holdfast/internal/base/atomicfile"
)

// Replacement is a directory of the server whose content is replaced. All paths are on its file
// system, so that each step only renames files.
type Replacement struct {
	Directory string `json:"directory"`
	New       string `json:"new"` // the restored content, unless it is in Directory
	Old       string `json:"old"` // the content from before the restore, unless it is in Directory
}

// NewReplacement returns the replacement of a directory, with the paths for its new and its old
// content. It creates nothing, but the directory must exist. Both paths end with name, which must be
// different for each restore.
func NewReplacement(directory, name string) (Replacement, error) {
	directory, err := filepath.EvalSymlinks(directory)
	if err != nil {
		return Replacement{}, err
	}
	isVolume, err := isMountPoint(directory)
	if err != nil {
		return Replacement{}, err
	}
	prefix := directory + "."
	if isVolume {
		prefix = filepath.Join(directory, disk.RestoreDirectory) + "/"
	}
	return Replacement{Directory: directory, New: prefix + "restored-" + name, Old: prefix + "before-" + name}, nil
}

// isMountPoint reports whether something is mounted at the directory. Nothing can be renamed across
// a mount point, not even on the same file system.
func isMountPoint(directory string) (bool, error) {
	var status unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, directory, 0, 0, &status); err != nil {
		return false, fmt.Errorf("check whether %s is a mount point: %w", directory, err)
	}
	return status.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0, nil
}

// Source returns the path of the restored content, or with isUndo that of the old content.
func (r Replacement) Source(isUndo bool) string {
	if isUndo {
		return r.Old
	}
	return r.New
}

// Apply moves the present content of the directory to Old, and then the content of New into the
// directory. After an interruption, apply continues, and revert goes back: Old exists only when it
// is complete, and New is deleted at the end.
func (r Replacement) Apply() error {
	_, err := os.Stat(r.New)
	if _, oldError := os.Stat(r.Old); err != nil && oldError == nil {
		return nil
	}
	if err != nil {
		return fmt.Errorf("find the restored data: %w", err)
	}
	if _, err := os.Stat(r.Old); errors.Is(err, os.ErrNotExist) {
		if err := moveContent(r.Directory, r.partialPath()); err != nil {
			return err
		}
		if err := os.Rename(r.partialPath(), r.Old); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	if err := moveContent(r.New, r.Directory); err != nil {
		return err
	}
	// What moveContent leaves out is in a backup, too: mariadb-backup takes each directory for a database.
	return errors.Join(os.RemoveAll(r.New), atomicfile.SyncDirectory(filepath.Dir(r.Old)))
}

// partialPath returns the path of Old while it is incomplete.
func (r Replacement) partialPath() string { return r.Old + ".part" }

// Revert undoes apply, also if apply was interrupted. After an interruption of revert, revert
// continues, and apply does its work again.
func (r Replacement) Revert() error {
	if _, err := os.Stat(r.Old); err == nil {
		if err := moveContent(r.Directory, r.New); err != nil {
			return err
		}
		if err := os.Rename(r.Old, r.partialPath()); err != nil {
			return err
		}
	}
	if _, err := os.Stat(r.partialPath()); errors.Is(err, os.ErrNotExist) {
		if _, err := os.Stat(r.New); errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("find the old data: there is no directory %s", r.Old)
		}
		return nil // the directory has its old content
	}
	if err := moveContent(r.partialPath(), r.Directory); err != nil {
		return err
	}
	return errors.Join(os.Remove(r.partialPath()), atomicfile.SyncDirectory(filepath.Dir(r.Old)))
}

// moveContent moves everything in a directory into another one, which is created with the same
// owner. It leaves out disk.RestoreDirectory and lost+found.
func moveContent(from, to string) error {
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	if err := os.Mkdir(to, info.Mode().Perm()); err == nil {
		owner, _ := info.Sys().(*syscall.Stat_t) // always, on Linux
		err = os.Chown(to, int(owner.Uid), int(owner.Gid))
		if err != nil {
			return err
		}
	} else if !errors.Is(err, os.ErrExist) {
		return err
	}
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		path := filepath.Join(from, entry.Name())
		if entry.Name() == "lost+found" || entry.Name() == disk.RestoreDirectory {
			continue
		}
		if err := os.Rename(path, filepath.Join(to, entry.Name())); err != nil {
			return fmt.Errorf("move the data of the server: %w", err)
		}
	}
	return atomicfile.SyncDirectory(to)
}

// SyncFileSystem writes everything to the disk, also the files that restic has written.
func SyncFileSystem(path string) error {
	directory, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(unix.Syncfs(int(directory.Fd())), directory.Close())
}
