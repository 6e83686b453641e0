// Package files reads and changes the files in the server's datadir, and those in which the galera agent keeps its state.
package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"holdfast/agents/internal/disk"
	"holdfast/internal/base/atomicfile"
	"holdfast/internal/base/stall"
	"holdfast/internal/rules/wsrep"
)

// Files are the files in datadir. A method with a context returns when the context ends, because a failed disk may
// never answer.
type Files struct {
	disk.Disk
	// runDir and stateDir replace RunDir and stateDir in tests.
	runDir, stateDir string
}

// path returns the path of a file in datadir.
func (f *Files) path(name string) string { return filepath.Join(f.Datadir, name) }

// Grastate returns the content of grastate.dat. The error is fs.ErrNotExist if there is none.
func (f *Files) Grastate(ctx context.Context) ([]byte, error) {
	path := f.path("grastate.dat")
	return stall.ReadFile(ctx, path)
}

// SetSafeToBootstrap writes state to grastate.dat, with safe_to_bootstrap: 1. Without that value,
// Galera refuses to bootstrap the cluster on this node.
func (f *Files) SetSafeToBootstrap(ctx context.Context, state wsrep.Grastate) error {
	path := f.path("grastate.dat")
	return stall.Do(ctx, path, func() error { return writeSafeToBootstrap(path, state) })
}

// writeSafeToBootstrap writes state to grastate.dat, which is path, with safe_to_bootstrap: 1. It
// replaces the file atomically: a truncated file would cost the node its position.
func writeSafeToBootstrap(path string, state wsrep.Grastate) error {
	owner, mode, err := grastateOwner(path)
	if err != nil {
		return err
	}
	state.SafeToBootstrap = true
	if err := atomicfile.Replace(path, state.Format(), mode, owner); err != nil {
		return err
	}
	return atomicfile.SyncDirectory(filepath.Dir(path))
}

// grastateOwner returns the owner and the mode of grastate.dat. If the file is missing, it returns
// the owner of datadir and Galera's default mode.
func grastateOwner(path string) (*syscall.Stat_t, os.FileMode, error) {
	info, err := os.Stat(path)
	mode := os.FileMode(0o660)
	if err == nil {
		mode = info.Mode().Perm()
	} else if errors.Is(err, fs.ErrNotExist) {
		info, err = os.Stat(filepath.Dir(path))
	}
	if err != nil {
		return nil, 0, err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return nil, 0, fmt.Errorf("read the owner of %s: not supported by this file system", path)
	}
	return owner, mode, nil
}

// DeleteTruncated deletes gvwstate.dat and tc.log if they are truncated, because they would prevent
// a correct start of the server. It returns the names of the deleted files.
func (f *Files) DeleteTruncated(ctx context.Context) ([]string, error) {
	var deleted []string
	for _, file := range []struct {
		name        string
		isTruncated func([]byte) bool
	}{
		// Galera does not start with an empty file. With a truncated one it assumes a smaller
		// cluster (codership/galera#354). A complete file must stay: it contains the members of the
		// last view.
		{"gvwstate.dat", func(data []byte) bool { _, err := wsrep.ParseGvwstate(data); return err != nil }},
		// MariaDB creates the file before it writes the header. If the disk is full, the header is
		// missing, and the server never starts again: "Bad magic header in tc log" (sql/log.cc,
		// TC_LOG_MMAP::open). Transactions come after the header, so such a file contains none.
		{"tc.log", func(data []byte) bool { return len(bytes.TrimLeft(data, "\x00")) == 0 }},
	} {
		path := f.path(file.name)
		did, err := stall.Get(ctx, path, func() (bool, error) { return deleteIfTruncated(path, file.isTruncated) })
		if err != nil {
			return deleted, fmt.Errorf("delete the truncated file %s: %w", file.name, err)
		}
		if did {
			deleted = append(deleted, file.name)
		}
	}
	return deleted, nil
}

// deleteIfTruncated deletes a file if isTruncated returns true for its content, and reports whether
// it did. A missing file is no error.
func deleteIfTruncated(path string, isTruncated func([]byte) bool) (bool, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !isTruncated(data) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, os.Remove(path)
}

// Gvwstate reads the last primary view in gvwstate.dat. Without the file it returns the zero value;
// a truncated file is an error.
func (f *Files) Gvwstate(ctx context.Context) (wsrep.Gvwstate, error) {
	path := f.path("gvwstate.dat")
	data, err := stall.ReadFile(ctx, path)
	if errors.Is(err, fs.ErrNotExist) {
		return wsrep.Gvwstate{}, nil
	}
	if err != nil {
		return wsrep.Gvwstate{}, err
	}
	return wsrep.ParseGvwstate(data)
}

// hiddenSuffix is added to the name of gvwstate.dat to hide it.
const hiddenSuffix = ".before-join"

// HideGvwstate renames gvwstate.dat, so that the server does not restore the primary component of
// its last view by itself. If the file is missing, it deletes the one that an earlier call has
// hidden.
func (f *Files) HideGvwstate(ctx context.Context) error {
	path := f.path("gvwstate.dat")
	return stall.Do(ctx, path, func() error {
		err := os.Rename(path, path+hiddenSuffix)
		if errors.Is(err, fs.ErrNotExist) {
			err = RemoveIfExists(path + hiddenSuffix) // left by an earlier join
		}
		if err == nil { // a power cut must not bring the old view back
			err = atomicfile.SyncDirectory(f.Datadir)
		}
		return err
	})
}

// RestoreGvwstate undoes HideGvwstate. It does nothing if no file is hidden.
func (f *Files) RestoreGvwstate(ctx context.Context) error {
	path := f.path("gvwstate.dat")
	return stall.Do(ctx, path, func() error {
		err := os.Rename(path+hiddenSuffix, path)
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		return err
	})
}

// DeleteGrastate deletes grastate.dat, so that Galera requests an SST at the next start. A missing
// file is no error.
func (f *Files) DeleteGrastate(ctx context.Context) error {
	path := f.path("grastate.dat")
	return stall.Do(ctx, path, func() error {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return atomicfile.SyncDirectory(f.Datadir)
	})
}

// HasSystemTables reports whether datadir contains the system tables, with the same check as
// ocf:heartbeat:galera.
func (f *Files) HasSystemTables() bool {
	info, err := os.Stat(f.path("mysql"))
	return err == nil && info.IsDir()
}

// HasDatabases reports whether datadir contains databases other than the server's own. A database
// is a directory that contains tables, files with the name NAME.frm.
func (f *Files) HasDatabases(ctx context.Context) (bool, error) {
	return stall.Get(ctx, f.Datadir, func() (bool, error) {
		entries, err := os.ReadDir(f.Datadir)
		for _, entry := range entries {
			if slices.Contains([]string{"mysql", "performance_schema", "sys"}, entry.Name()) {
				continue
			}
			if info, err := os.Stat(f.path(entry.Name())); err != nil || !info.IsDir() { // a database can be a symbolic link
				continue
			}
			tables, readErr := os.ReadDir(f.path(entry.Name()))
			err = errors.Join(err, readErr)
			if slices.ContainsFunc(tables, func(t fs.DirEntry) bool { return filepath.Ext(t.Name()) == ".frm" }) {
				return true, nil
			}
		}
		return false, err
	})
}
