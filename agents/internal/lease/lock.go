package lease

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// Lock waits until no other process has the lock with this path. If it cannot get the lock before ctx ends, the caller
// goes on without it.
func Lock(ctx context.Context, path string) (unlock func()) {
	_ = os.MkdirAll(filepath.Dir(path), 0o755) // tryLock fails, too
	for {
		unlock, err := tryLock(path)
		if err == nil {
			return unlock
		}
		if !errors.Is(err, unix.EWOULDBLOCK) || ctx.Err() != nil {
			return func() {}
		}
		time.Sleep(time.Millisecond)
	}
}

// tryLock locks a file that exists only while it is locked. It returns unix.EWOULDBLOCK if another process has it.
func tryLock(path string) (unlock func(), err error) {
	file, err := unix.Open(path, unix.O_CREAT|unix.O_RDONLY|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, err
	}
	var info unix.Stat_t
	err = errors.Join(unix.Flock(file, unix.LOCK_EX|unix.LOCK_NB), unix.Fstat(file, &info))
	if err == nil && info.Nlink == 0 { // its last owner has just deleted it
		err = unix.EWOULDBLOCK
	}
	if err != nil {
		unix.Close(file)
		return nil, err
	}
	return func() {
		_ = unix.Unlink(path) // a file that stays is locked again by the next action
		unix.Close(file)
	}, nil
}
