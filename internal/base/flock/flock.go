// Package flock locks files against other processes (flock(2)). The kernel ends a lock when all processes that have the
// file open have closed it, or have ended.
package flock

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// ErrLocked means that another process has the lock.
var ErrLocked = errors.New("another process has the lock")

// retryPause is the time between two attempts of Open.
const retryPause = 20 * time.Millisecond

// Open locks a file, and returns it open for reading and writing. It creates the file and its directory if they are
// missing. If another process keeps the lock for longer than patience, the error is ErrLocked.
func Open(path string, patience time.Duration) (*os.File, error) {
	return open(path, syscall.LOCK_EX, patience)
}

// OpenShared is Open for a lock that several processes can have, and that only excludes the one of Open.
func OpenShared(path string, patience time.Duration) (*os.File, error) {
	return open(path, syscall.LOCK_SH, patience)
}

func open(path string, kind int, patience time.Duration) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600) // every user who can open it could lock it
	if err != nil {
		return nil, err
	}
	for begin := time.Now(); ; time.Sleep(retryPause) {
		if err = try(file, kind); err == nil {
			return file, nil
		}
		if !errors.Is(err, ErrLocked) || time.Since(begin) >= patience {
			file.Close()
			return nil, err
		}
	}
}

// IsLocked reports whether a process has the lock of a file. It takes the lock for an instant, so Open needs some patience.
func IsLocked(path string) bool {
	// No child may inherit the file between fork and exec, because it would keep the lock of this probe.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	return errors.Is(try(file, syscall.LOCK_SH), ErrLocked)
}

func try(file *os.File, kind int) error {
	err := syscall.Flock(int(file.Fd()), kind|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return ErrLocked
	}
	return os.NewSyscallError("flock", err)
}
