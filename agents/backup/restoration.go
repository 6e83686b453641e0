package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
)

// restoreKind is what a restore replaces.
type restoreKind string

const (
	wholeCluster restoreKind = "cluster"
	thisNode     restoreKind = "node"
)

// restoreStep is what a restore, or its undo, does now. It is saved before the first change of the
// step.
type restoreStep string

const (
	preparing restoreStep = "preparing" // the restored data are incomplete
	prepared  restoreStep = "prepared"  // the restored data are complete; the servers may be stopping
	replacing restoreStep = "replacing" // the directories get their new content
	starting  restoreStep = "starting"  // the directories are complete, and the servers start
	finished  restoreStep = "finished"
)

// restoration is a restore of the data directory. After an interruption, it can continue or be
// undone.
type restoration struct {
	Kind   restoreKind `json:"kind"`
	Step   restoreStep `json:"step"`
	Target string      `json:"target"` // for messages
	// Replacements are datadir and the directory of the binary logs.
	Replacements []replacement `json:"replacements"`
	// IsUndo is true if the directories get their old content back.
	IsUndo bool `json:"is_undo"`
	// HasDisabled is true if the restore or its undo, and not the operator, has put the node into standby
	// or disabled the resource. Pacemaker does not record who made such a setting.
	HasDisabled bool `json:"has_disabled"`
	// Previous is the restore before this one. It becomes the last one again if the restored data
	// are discarded.
	Previous *restoration `json:"previous,omitempty"`
}

const restorationFile = "restore.json"

// readRestoration returns the last restore on this node, as saveRestoration has saved it; the zero
// value if there was none.
func (h host) readRestoration() (r restoration, err error) {
	text, err := os.ReadFile(h.stateFile(restorationFile))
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

func (h host) saveRestoration(r restoration) error {
	return writeJSON(h.stateFile(restorationFile), r, 0o600)
}

// isUnfinished reports whether a restore or its undo was interrupted after the restored data were
// ready.
func (r restoration) isUnfinished() bool { return r.Step == prepared || r.isReplacing() }

// isReplacing reports whether a restore or its undo was interrupted after it had begun to replace
// data.
func (r restoration) isReplacing() bool { return r.Step == replacing || r.Step == starting }

// choice names the two commands that finish an interrupted restore or undo.
func (r restoration) choice() string {
	return fmt.Sprintf("to use the restored data, run: holdfast-backup restore %s --yes. To go back to the old data, run: holdfast-backup undo --yes", r.Kind)
}

// replacedData returns the directories that the servers do not use any more: the old data after a
// restore, and the restored data after an undo.
func (r restoration) replacedData() []string {
	var directories []string
	for _, replacement := range r.Replacements {
		directories = append(directories, replacement.source(!r.IsUndo))
	}
	return directories
}
