// Package atomicfile replaces files so that neither a reader nor a restart finds a part of the new content.
package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Replace writes a file atomically: readers see the old or the new content, never a part. If owner
// is nil, the file belongs to the user of this process. The new file may be lost in a power failure
// before [SyncDirectory], but then the old one is still there.
func Replace(path string, content []byte, mode os.FileMode, owner *syscall.Stat_t) error {
	return replace(path, content, func(f *os.File) error {
		var err error
		if owner != nil {
			err = f.Chown(int(owner.Uid), int(owner.Gid))
		}
		return errors.Join(err, f.Chmod(mode), f.Sync())
	})
}

// ReplaceWithoutSync is like [Replace], but does not wait for the disk. So the file can be empty after
// a power failure.
func ReplaceWithoutSync(path string, content []byte, mode os.FileMode) error {
	return replace(path, content, func(f *os.File) error { return f.Chmod(mode) })
}

// replace writes content to a temporary file in the same directory, calls finish with it, and renames it
// to path.
func replace(path string, content []byte, finish func(*os.File) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if err != nil {
		return replaceError(path, err)
	}
	defer os.Remove(f.Name()) // after the rename, there is no such file
	_, err = f.Write(content)
	if err = errors.Join(err, finish(f), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	return replaceError(path, err)
}

// replaceError returns err with the name of the file instead of the temporary one, which is different each
// time. So callers can recognise a repeated error.
func replaceError(path string, err error) error {
	if number, ok := errors.AsType[syscall.Errno](err); ok {
		return &fs.PathError{Op: "replace", Path: path, Err: number}
	}
	return err
}

// SyncDirectory writes the entries of a directory to the disk (fsync(2)), so that a new file, a rename or a
// deletion survives a power failure.
func SyncDirectory(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
