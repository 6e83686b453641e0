package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"holdfast/backup/datadir"
	"holdfast/backup/disk"
)

// AddRestoration adds to err that a restore on this node is not finished.
func (h Host) AddRestoration(err error) error {
	if last, readError := h.ReadRestoration(); readError == nil && last.IsUnfinished() {
		return fmt.Errorf("%w. A restore on this node is not finished; %s", err, last.Choice())
	}
	return err
}

// Discard deletes the restored data, and makes the restore before this one the last one again. If
// it is interrupted, the next command that locks the node repeats it.
func (h Host) Discard(r datadir.Restoration) error {
	r.Step = datadir.Preparing // incomplete data must not be used any more
	if err := h.SaveRestoration(r); err != nil {
		return err
	}
	for _, replacement := range r.Replacements {
		if err := os.RemoveAll(replacement.New); err != nil {
			return fmt.Errorf("delete the restored data: %w", err)
		}
	}
	h.Printf("deleted the restored data (%s); the server has its data from before this restore", r.Target)
	if r.Previous == nil {
		return os.Remove(h.StateFile(restorationFile))
	}
	return h.SaveRestoration(*r.Previous)
}

const restorationFile = "restore.json"

// ReadRestoration returns the last restore on this node, as SaveRestoration has saved it; the zero
// value if there was none.
func (h Host) ReadRestoration() (r datadir.Restoration, err error) {
	text, err := os.ReadFile(h.StateFile(restorationFile))
	if errors.Is(err, os.ErrNotExist) {
		return r, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		return r, fmt.Errorf("read the state of the last restore: %w", err)
	}
	return r, nil
}

// SaveRestoration makes r the last restore on this node.
func (h Host) SaveRestoration(r datadir.Restoration) error {
	return disk.WriteJSON(h.StateFile(restorationFile), r, 0o600)
}
