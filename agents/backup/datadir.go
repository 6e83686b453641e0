package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"holdfast/files"
)

// replacement is a directory of the server whose content is replaced. All paths are on its file
// system, so that each step only renames files.
type replacement struct {
	Directory string `json:"directory"`
	New       string `json:"new"` // the restored content, unless it is in Directory
	Old       string `json:"old"` // the content from before the restore, unless it is in Directory
}

// restoreDirectory has the old and the restored data if the data directory is a volume of its own.
// An SST to this node deletes everything in the data directory except names with this suffix (cpat
// in wsrep_sst_mariabackup). The server would take the directory for a database, so
// 70-holdfast-backup.cnf has its name, too.
const restoreDirectory = ".holdfast-backup.sst"

// newReplacement returns the replacement of a directory, with the paths for its new and its old
// content. It creates nothing, but the directory must exist. Both paths end with name, which must be
// different for each restore.
func newReplacement(directory, name string) (replacement, error) {
	directory, err := filepath.EvalSymlinks(directory)
	if err != nil {
		return replacement{}, err
	}
	isVolume, err := isMountPoint(directory)
	if err != nil {
		return replacement{}, err
	}
	prefix := directory + "."
	if isVolume {
		prefix = filepath.Join(directory, restoreDirectory) + "/"
	}
	return replacement{Directory: directory, New: prefix + "restored-" + name, Old: prefix + "before-" + name}, nil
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

// source returns the path of the restored content, or with isUndo that of the old content.
func (r replacement) source(isUndo bool) string {
	if isUndo {
		return r.Old
	}
	return r.New
}

// apply moves the present content of the directory to Old, and then the content of New into the
// directory. After an interruption, apply continues, and revert goes back: Old exists only when it
// is complete, and New is deleted at the end.
func (r replacement) apply() error {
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
	return errors.Join(os.Remove(r.New), files.SyncDirectory(filepath.Dir(r.Old)))
}

// partialPath returns the path of Old while it is incomplete.
func (r replacement) partialPath() string { return r.Old + ".part" }

// revert undoes apply, also if apply was interrupted. After an interruption of revert, revert
// continues, and apply does its work again.
func (r replacement) revert() error {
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
	return errors.Join(os.Remove(r.partialPath()), files.SyncDirectory(filepath.Dir(r.Old)))
}

// moveContent moves everything in a directory into another one, which is created with the same
// owner. It leaves out restoreDirectory and lost+found.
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
		if entry.Name() == "lost+found" || entry.Name() == restoreDirectory {
			continue
		}
		if err := os.Rename(path, filepath.Join(to, entry.Name())); err != nil {
			return fmt.Errorf("move the data of the server: %w", err)
		}
	}
	return files.SyncDirectory(to)
}

// syncFileSystem writes everything to the disk, also the files that restic has written.
func syncFileSystem(path string) error {
	directory, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(unix.Syncfs(int(directory.Fd())), directory.Close())
}

// deleteBackupFiles deletes the files in restored data that only the backup needed.
func deleteBackupFiles(datadir string) error {
	entries, err := os.ReadDir(datadir)
	if err != nil {
		return err
	}
	prefixes := []string{"xtrabackup_", "mariadb_backup_"}
	if info, err := readInfo(datadir, "binlog_info"); err == nil { // it names a binary log, which is copied, too
		name, _, _ := strings.Cut(info, "\t")
		prefixes = append(prefixes, strings.TrimSuffix(name, filepath.Ext(name))+".")
	}
	for _, entry := range entries {
		name := entry.Name()
		if slices.Contains([]string{"pid", "socket", scratchOptions, "donor_galera_info"}, name) ||
			slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			err = errors.Join(err, os.Remove(filepath.Join(datadir, name)))
		}
	}
	return err
}
