package files

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"holdfast/internal/base/stall"
)

// MoveDatadir renames datadir, creates an empty one, and returns the new name of the old one. It also
// moves the binary logs to another directory, because an SST deletes them wherever they are. binaryLog
// is their path without the numbers; "" if there are none. MoveDatadir fails if datadir is a mount
// point, or if there is no space for an SST and new binary logs beside the old ones. It also fails if a
// part of the data is in the directories otherData: an SST would delete it, for example the redo log
// with the last writes. If datadir is a symbolic link, MoveDatadir renames its target.
func (f *Files) MoveDatadir(ctx context.Context, binaryLog string, otherData []string) (string, error) {
	if len(otherData) > 0 {
		return "", fmt.Errorf("a part of the data is in %s, where an SST deletes it; move the files out of %s and %s", otherData[0], f.Datadir, otherData[0])
	}
	return stall.Get(ctx, f.Datadir, func() (string, error) {
		datadir, err := filepath.EvalSymlinks(f.Datadir)
		if err != nil {
			return "", err
		}
		if logs, err := filepath.EvalSymlinks(filepath.Dir(binaryLog)); err == nil && binaryLog != "" {
			binaryLog = filepath.Join(logs, filepath.Base(binaryLog))
		}
		return (&Files{Datadir: datadir}).moveDatadir(binaryLog)
	})
}

// moveDatadir renames datadir, creates a new one with the same owner and mode, and returns the path of
// the old data. It has no timeout. If something cannot be moved, datadir keeps its name.
func (f *Files) moveDatadir(binaryLog string) (string, error) {
	if err := f.requireSpace(binaryLog); err != nil {
		return "", err
	}
	info, err := os.Stat(f.Datadir)
	if err != nil {
		return "", err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return "", fmt.Errorf("read the owner of %s: not supported by this file system", f.Datadir)
	}
	suffix := time.Now().UTC().Format("20060102T150405Z")
	oldData := f.Datadir + "." + suffix
	if err := os.Rename(f.Datadir, oldData); err != nil {
		return "", err
	}
	if err := f.moveBinaryLogs(binaryLog, suffix); err != nil {
		return "", errors.Join(err, os.Rename(oldData, f.Datadir))
	}
	err = os.Mkdir(f.Datadir, info.Mode().Perm())
	return oldData, errors.Join(err, os.Chown(f.Datadir, int(owner.Uid), int(owner.Gid)), os.Chmod(f.Datadir, info.Mode().Perm()))
}

// requireSpace returns an error if a disk has no space for a second copy of the data and of the binary
// logs: the server does not delete the old binary logs after they are moved.
func (f *Files) requireSpace(binaryLog string) error {
	var datadir, log syscall.Stat_t
	_, logs, err := f.findBinaryLogs(binaryLog)
	err = errors.Join(err, syscall.Stat(f.Datadir, &datadir))
	needed := map[string]int64{f.Datadir: f.readDataState().Size} // by a directory on each disk
	for _, path := range logs {
		directory := filepath.Dir(path)
		if err = errors.Join(err, syscall.Stat(path, &log)); log.Dev == datadir.Dev {
			directory = f.Datadir
		}
		needed[directory] += log.Size
	}
	for directory, size := range needed {
		free, freeError := f.Free(directory)
		if err = errors.Join(err, freeError); err == nil && uint64(size) > free {
			err = fmt.Errorf("%s has %d MB free, but %d MB are needed for an SST and new binary logs", directory, free>>20, size>>20)
		}
	}
	return err
}

// findBinaryLogs returns the binary logs outside of datadir, and their index. path and base are their
// path without the numbers.
func (f *Files) findBinaryLogs(path string) (base string, logs []string, err error) {
	directory, name := filepath.Split(path)
	name, _, _ = strings.Cut(name, ".") // the server ignores an extension, as in log_bin=mysql-bin.log
	if name == "" || strings.HasPrefix(directory, f.Datadir+"/") {
		return "", nil, nil
	}
	logs, err = filepath.Glob(directory + name + ".*")
	return directory + name, logs, err
}

// moveBinaryLogs moves the binary logs and their index to the new subdirectory NAME-SUFFIX of their
// directory, which can be a mount point. path is their path without the numbers. If there are none, it
// does nothing.
func (f *Files) moveBinaryLogs(path, suffix string) error {
	base, logs, err := f.findBinaryLogs(path)
	if err != nil || len(logs) == 0 {
		return err
	}
	old := base + "-" + suffix
	err = os.Mkdir(old, 0o700)
	for _, log := range logs {
		if err == nil {
			err = os.Rename(log, filepath.Join(old, filepath.Base(log)))
		}
	}
	return err
}
