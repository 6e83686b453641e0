package lease

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/internal/base/flock"
)

// Lock waits until no other process has the lock with this path. If it cannot get the lock before ctx ends, the caller
// goes on without it.
func Lock(ctx context.Context, path string) (unlock func()) {
	for {
		unlock, err := tryLock(path)
		if err == nil {
			return unlock
		}
		if !errors.Is(err, flock.ErrLocked) || ctx.Err() != nil {
			return func() {}
		}
		time.Sleep(time.Millisecond)
	}
}

// TryLock is [Lock] without a wait. isLocked is false only if another process has the lock.
func TryLock(path string) (unlock func(), isLocked bool) {
	unlock, err := tryLock(path)
	if err != nil {
		return func() {}, !errors.Is(err, flock.ErrLocked)
	}
	return unlock, true
}

// tryLock locks a file that exists only while it is locked. It returns flock.ErrLocked if another process has it.
func tryLock(path string) (unlock func(), err error) {
	file, err := flock.Open(path, 0)
	if err != nil {
		return nil, err
	}
	var info unix.Stat_t
	if err = unix.Fstat(int(file.Fd()), &info); err != nil || info.Nlink == 0 { // its last owner has just deleted it
		file.Close()
		return nil, cmp.Or(err, flock.ErrLocked)
	}
	return func() {
		_ = os.Remove(path) // a file that stays is locked again by the next action
		file.Close()
	}, nil
}
