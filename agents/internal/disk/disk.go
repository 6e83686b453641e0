// Package disk reads the state of the disks of the server.
package disk

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/internal/base/stall"
)

// Disk has the directories of a server.
type Disk struct {
	Datadir    string
	RedoLogDir string // of InnoDB
}

// Free returns the free space for the server on the disk of a directory in bytes, without the space
// that the file system reserves for root. A file system that is read-only or has no inode left has none.
func (Disk) Free(directory string) (uint64, error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(directory, &st); err != nil {
		return 0, fmt.Errorf("read the free space of %s: %w", directory, err)
	}
	if st.Flags&unix.ST_RDONLY != 0 || st.Files > 0 && st.Ffree == 0 {
		return 0, nil
	}
	return st.Bavail * uint64(st.Bsize), nil
}

// RedoLog is InnoDB's redo log. Each commit writes to it (MariaDB's documentation, "InnoDB Redo
// Log").
const RedoLog = "ib_logfile0"

// LastWrite returns when the server last wrote to its redo log.
func (d Disk) LastWrite(ctx context.Context) (time.Time, error) {
	path := filepath.Join(d.RedoLogDir, RedoLog)
	return stall.Get(ctx, path, func() (time.Time, error) {
		info, err := os.Stat(path)
		if err != nil {
			return time.Time{}, err
		}
		return info.ModTime(), nil
	})
}

// CachePagePrefix begins the names of the files that Galera adds in datadir when its cache is full.
const CachePagePrefix = "gcache.page."

// CacheOverflow returns the bytes of the write-sets that do not fit into Galera's cache.
func (d Disk) CacheOverflow(ctx context.Context) (int64, error) {
	return stall.Get(ctx, d.Datadir, func() (int64, error) {
		entries, err := os.ReadDir(d.Datadir)
		var size int64
		for _, entry := range entries {
			if info, err := entry.Info(); err == nil && strings.HasPrefix(entry.Name(), CachePagePrefix) {
				size += info.Size()
			}
		}
		return size, err
	})
}
