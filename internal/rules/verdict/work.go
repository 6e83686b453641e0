package verdict

import "slices"

// Change is an action of holdfast-cluster that has begun and not finished.
type Change struct {
	Action    string // "" if there is none
	Node      string // that has the turn
	IsRunning bool   // it needs no operator
}

// wait replaces the advice to undo a setting that the action may have made.
func (c Change) wait() (what, remedy string) {
	return "the end of holdfast-cluster " + c.Action, "if it was interrupted, repeat it, or run: holdfast-cluster abort"
}

// Restore is a restore of a node or of the cluster that has its data ready, and has not finished.
type Restore struct {
	Kind      string `json:"kind"` // as on the command line
	IsRunning bool   `json:"running,omitempty"`
}

func (n NodeFacts) restore() Restore {
	if n.Report == nil {
		return Restore{}
	}
	return n.Report.Restore
}

func (r Restore) remedy(node string) string {
	if r.IsRunning {
		return "it still runs, and starts the servers by itself"
	}
	return "on " + node + ", run holdfast-backup restore " + r.Kind + " --yes to finish it, or holdfast-backup undo --yes for the old data"
}

// explainStandby returns the cause and the remedy for a node in standby.
// Its server must not start on data that a restore has half replaced.
func (j judgement) explainStandby(n NodeFacts) (what, remedy string) {
	switch {
	case n.restore().Kind != "":
		return "the restore on " + n.Name, n.restore().remedy(n.Name)
	case j.Change.Node == n.Name:
		return j.Change.wait()
	}
	return n.Name + ", which is in standby", "run: pcs node unstandby " + n.Name
}

// disabledWait returns the wait for a disabled resource. If a restore has disabled it, the other nodes would start with the
// old data, and accept writes that the rest of the restore then discards.
func (j judgement) disabledWait() (what, remedy string) {
	if i := slices.IndexFunc(j.Nodes, func(n NodeFacts) bool { return n.restore().Kind == "cluster" }); i >= 0 {
		n := j.Nodes[i]
		return "the restore on " + n.Name, n.restore().remedy(n.Name)
	}
	if node := j.BackupNode; node != "" && j.node(node).Report == nil {
		return j.Disabled + ", which a restore on " + node + " may have disabled",
			"start " + node + ", and run there: holdfast-backup status"
	}
	return j.Disabled + ", which is disabled", "run: pcs resource enable " + j.Disabled
}
