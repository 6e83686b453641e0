package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"holdfast/internal/base/flock"
	"holdfast/internal/base/stall"
)

// flushedFile has the identity of the data that Flush has last written to the disk.
const flushedFile = "galera-flushed"

// identifyData returns a text that changes when an SST replaces the data.
func identifyData(datadir string) string {
	var file unix.Stat_t
	_ = unix.Stat(filepath.Join(datadir, "mysql/db.frm"), &file) // without it, the data are flushed once after each boot
	return fmt.Sprintln(file.Dev, file.Ino, file.Ctim)
}

// IsFlushed reports whether Flush has ended since the last SST and the last boot. The scripts of an SST do not flush
// the files that they receive, and the server flushes only those that it changes.
func (f *Files) IsFlushed(ctx context.Context) bool {
	isFlushed, _ := stall.Get(ctx, f.Datadir, func() (bool, error) {
		flushed, err := os.ReadFile(filepath.Join(cmp.Or(f.runDir, RunDir), flushedFile))
		return string(flushed) == identifyData(f.Datadir), err
	})
	return isFlushed
}

// Flush writes the changed files of the file systems with datadir and with the other directories to the disk. It does
// nothing while another process does this. It has no deadline, because the kernel cannot interrupt it.
func (f *Files) Flush(others []string) error {
	marker, err := flock.Open(filepath.Join(cmp.Or(f.runDir, RunDir), flushedFile), 0)
	if errors.Is(err, flock.ErrLocked) {
		return nil
	}
	if err != nil {
		return err
	}
	defer marker.Close()
	identity := identifyData(f.Datadir)
	for _, path := range append([]string{f.Datadir}, others...) {
		directory, err := os.Open(path)
		if err == nil {
			err = errors.Join(unix.Syncfs(int(directory.Fd())), directory.Close())
		}
		if err != nil {
			return fmt.Errorf("flush %s: %w", path, err)
		}
	}
	_, err = marker.WriteString(identity)
	return errors.Join(err, marker.Truncate(int64(len(identity))))
}

// HasLostSST reports whether a power cut has emptied the files of an SST before they were flushed. Aria's control
// file shows this: a server never leaves it empty.
func (f *Files) HasLostSST(ctx context.Context) bool {
	isEmpty, _ := stall.Get(ctx, f.Datadir, func() (bool, error) {
		info, err := os.Stat(f.path("aria_log_control"))
		return err == nil && info.Size() == 0, err
	})
	return isEmpty
}
