package target

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"holdfast/chaos/fault"
	"holdfast/internal/base/atomicfile"
	"holdfast/internal/base/flock"
)

// Injected is the content of an undo file: the fault that may be injected, and how to undo it.
type Injected struct {
	Fault     string         `json:"fault"`
	Target    string         `json:"target"` // lab or ssh
	Labctl    []string       `json:"labctl,omitempty"`
	Inventory string         `json:"inventory,omitempty"` // absolute path
	Undo      []fault.Action `json:"undo"`
}

// UndoFile is the path of an undo file. It has at most one fault.
type UndoFile string

// ErrNotInjected means that no fault is injected.
var ErrNotInjected = errors.New("no fault is injected")

// ErrLocked means that another run uses the undo file.
var ErrLocked = errors.New("another run is in progress, or its fault is still being undone: wait until it has ended")

// Lock locks the undo file for one run. The lock lasts until this process, and each process that inherited
// the returned file, has closed it.
func (f UndoFile) Lock() (*os.File, error) {
	lock, err := flock.Open(string(f)+".lock", 0)
	if errors.Is(err, flock.ErrLocked) {
		err = ErrLocked
	}
	if err != nil {
		return nil, fmt.Errorf("lock the undo file %s: %w", f, err)
	}
	return lock, nil
}

// Write writes and syncs the file before a fault is injected. It returns an error if the file exists.
func (f UndoFile) Write(i Injected) error {
	content, err := json.MarshalIndent(i, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the undo file: %w", err)
	}
	file, err := os.OpenFile(string(f), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("a fault is still injected, see %s: run chaos undo --undo-file %s", f, f)
	}
	if err != nil {
		return fmt.Errorf("write the undo file: %w", err)
	}
	_, err = file.Write(append(content, '\n'))
	if err = errors.Join(err, file.Sync(), file.Close(), atomicfile.SyncDirectory(filepath.Dir(string(f)))); err != nil {
		return errors.Join(fmt.Errorf("write the undo file: %w", err), os.Remove(string(f)))
	}
	return nil
}

// Read returns the injected fault, or ErrNotInjected.
func (f UndoFile) Read() (Injected, error) {
	var i Injected
	content, err := os.ReadFile(string(f))
	if errors.Is(err, fs.ErrNotExist) {
		return i, ErrNotInjected
	}
	if err != nil {
		return i, fmt.Errorf("read the undo file: %w", err)
	}
	if err := json.Unmarshal(content, &i); err != nil {
		return i, fmt.Errorf("read the undo file %s: %w", f, err)
	}
	return i, nil
}

// Remove deletes the file after the fault was undone. It returns nil if the file does not exist.
func (f UndoFile) Remove() error {
	if err := os.Remove(string(f)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the undo file: %w", err)
	}
	return nil
}
