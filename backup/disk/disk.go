package disk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"holdfast/internal/base/atomicfile"
)

// RestoreDirectory has the old and the restored data if the data directory is a volume of its own.
// An SST to this node deletes everything in the data directory except names with this suffix (cpat
// in wsrep_sst_mariabackup). The server would take the directory for a database, so
// 70-holdfast-backup.cnf has its name, too.
const RestoreDirectory = ".holdfast-backup.sst"

// ErrNoRoom is part of the error if a file system is too full.
var ErrNoRoom = errors.New("make room, or use a larger file system")

// WithSpace runs a function that writes about this many bytes to a file system. It stops the
// function before the file system is full, because the server may need it, too.
func WithSpace(ctx context.Context, directory string, need int64, write func(context.Context) error) error {
	if err := requireSpace(directory, need); err != nil {
		return err
	}
	return WithCheck(ctx, func(context.Context) error { return requireSpace(directory, 0) }, func(ctx context.Context) error {
		err := write(ctx)
		if cause := context.Cause(ctx); err != nil && errors.Is(cause, ErrNoRoom) && !errors.Is(err, ErrNoRoom) {
			return cause
		}
		return err
	})
}

// WithCheck runs a function, and meanwhile calls check every second. An error of check ends the context
// of the function, and becomes its cause.
func WithCheck(ctx context.Context, check, run func(context.Context) error) error {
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
		return fmt.Errorf("%s has %s free, but %s are needed; %w", directory, FormatBytes(free), FormatBytes(need), ErrNoRoom)
	}
	return nil
}

// FormatBytes returns a size for a message.
func FormatBytes(n int64) string {
	if n < 10_000_000_000 {
		return fmt.Sprintf("%d MB", n/1_000_000)
	}
	return fmt.Sprintf("%d GB", n/1_000_000_000)
}

// WriteJSON replaces a file, which is never incomplete.
func WriteJSON(path string, value any, mode os.FileMode) error {
	text, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	err = os.MkdirAll(filepath.Dir(path), 0o711)
	if err == nil {
		err = atomicfile.Replace(path, append(text, '\n'), mode, nil)
	}
	if err == nil {
		err = atomicfile.SyncDirectory(filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// Size returns the size of the files in a directory in bytes. Files that vanish meanwhile
// do not count, nor do galera.cache and old data from a restore.
func Size(directory string) int64 {
	var sum int64
	_ = filepath.WalkDir(directory, func(_ string, entry os.DirEntry, err error) error {
		if err != nil {
			return nil //nolint:nilerr // the server deletes files at any time
		}
		if entry.IsDir() && entry.Name() == RestoreDirectory {
			return fs.SkipDir
		}
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() && !strings.HasPrefix(entry.Name(), "galera.cache") {
			sum += info.Size()
		}
		return nil
	})
	return sum
}
