package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"holdfast/internal/base/atomicfile"
	"holdfast/internal/base/flock"
)

// RunDir has the files that describe running processes, so a reboot deletes it.
const RunDir = "/run/holdfast"

// State is the files in which the agent saves its state between two actions, and locks this node.
type State struct {
	lock *os.File // lockFile; open until the process ends
}

// stateName is the file in RunDir with the state that the agent saves between two actions.
const stateName = "galera"

// LoadState reads the state that the agent saved; "" if there is none.
func (*State) LoadState() (string, error) {
	text, err := os.ReadFile(filepath.Join(RunDir, stateName))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(text), err
}

// SaveState replaces the saved state of the agent.
func (*State) SaveState(text string) error {
	return WriteRunFile(filepath.Join(RunDir, stateName), []byte(text))
}

// lockFile is locked by a call of the agent that changes this node (flock(2)). The kernel unlocks
// it when the process ends.
const lockFile = RunDir + "/galera.lock"

// Lock locks this node until the process ends. It does not wait: isLockedByOther is true if
// another call of the agent has the lock.
func (s *State) Lock() (isLockedByOther bool, err error) {
	if err := MakeRunDir(); err != nil {
		return false, err
	}
	if s.lock == nil {
		s.lock, err = flock.Open(lockFile, 0)
	}
	if errors.Is(err, flock.ErrLocked) {
		return true, nil
	}
	return false, err
}

// MakeRunDir creates /run/holdfast if it is missing.
func MakeRunDir() error {
	if err := os.MkdirAll(RunDir, 0o700); err != nil {
		return fmt.Errorf("make %s: %w", RunDir, err)
	}
	return nil
}

// WriteRunFile replaces a file in RunDir. Only root can read it.
func WriteRunFile(path string, content []byte) error {
	if err := MakeRunDir(); err != nil {
		return err
	}
	return atomicfile.Replace(path, content, 0o600, nil)
}

// RemoveIfExists deletes a file. A missing file is no error.
func RemoveIfExists(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("delete %s: %w", filepath.Base(path), err)
	}
	return nil
}
