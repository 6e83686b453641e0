package datadir

import (
	"fmt"
	"time"

	"holdfast/backup/shortfall"
)

// Effect describes what a restore does.
func (k Kind) Effect() string {
	if k == WholeCluster {
		return "stops the servers of all nodes, and replaces the data of the whole cluster"
	}
	return "stops the server of this node, and replaces its data"
}

// Kind is what a restore replaces.
type Kind string

// The kinds of restores. The values are in the saved state, and on the command line.
const (
	WholeCluster Kind = "cluster"
	ThisNode     Kind = "node"
)

// Step is what a restore, or its undo, does now. It is saved before the first change of the
// step.
type Step string

// The steps of a restore, in their order.
const (
	Preparing Step = "preparing" // the restored data are incomplete
	Prepared  Step = "prepared"  // the restored data are complete; the servers may be stopping
	Replacing Step = "replacing" // the directories get their new content
	Starting  Step = "starting"  // the directories are complete, and the servers start
	Finished  Step = "finished"
)

// Restoration is a restore of the data directory. After an interruption, it can continue or be
// undone.
type Restoration struct {
	Kind   Kind   `json:"kind"`
	Step   Step   `json:"step"`
	Target string `json:"target"` // for messages
	// Replacements are datadir and the directory of the binary logs.
	Replacements []Replacement `json:"replacements"`
	// IsUndo is true if the directories get their old content back.
	IsUndo bool `json:"is_undo"`
	// HasDisabled is true if the restore or its undo, and not the operator, has put the node into standby
	// or disabled the resource. Pacemaker does not record who made such a setting.
	HasDisabled bool `json:"has_disabled"`
	// Stopped is set for a restore of the newest state: when the server of this node had last ended. If it has run since,
	// the restored data are older than the cluster.
	Stopped time.Time `json:"stopped,omitzero"`
	// Remaining is what the operator must repair when the restored cluster runs.
	Remaining []shortfall.Shortfall `json:"remaining,omitempty"`
	// Previous is the restore before this one. It becomes the last one again if the restored data
	// are discarded.
	Previous *Restoration `json:"previous,omitempty"`
}

// IsUnfinished reports whether a restore or its undo was interrupted after the restored data were
// ready.
func (r Restoration) IsUnfinished() bool { return r.Step == Prepared || r.IsReplacing() }

// IsReplacing reports whether a restore or its undo was interrupted after it had begun to replace
// data.
func (r Restoration) IsReplacing() bool { return r.Step == Replacing || r.Step == Starting }

// Choice names the two commands that finish an interrupted restore or undo.
func (r Restoration) Choice() string {
	return fmt.Sprintf("to use the restored data, run: holdfast-backup restore %s --yes. To go back to the old data, run: holdfast-backup undo --yes", r.Kind)
}

// ReplacedData returns the directories that the servers do not use any more: the old data after a
// restore, and the restored data after an undo.
func (r Restoration) ReplacedData() []string {
	var directories []string
	for _, replacement := range r.Replacements {
		directories = append(directories, replacement.Source(!r.IsUndo))
	}
	return directories
}
