// Package status gathers the facts for the verdict, and adds what an operator wants to see beside it. It also works without
// a settings file, and does no I/O.
package status

import (
	"time"

	"holdfast/cluster/state"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/verdict"
)

// Status is the state of the cluster at one moment.
type Status struct {
	verdict.Verdict
	Nodes    []Node    `json:"nodes"` // in the place of those of the verdict
	Change   *Change   `json:"change"`
	Incident *Incident `json:"last_incident"`
	Backup   *Backup   `json:"backup"`

	noIncident string // why there is none
}

// Node is the state of a node. Without its report, only the values from Pacemaker are set.
type Node struct {
	verdict.Node
	Server         *state.Server     `json:"server,omitempty"`
	Versions       map[string]string `json:"versions,omitempty"`
	PendingRestart string            `json:"pending_restart,omitempty"`
}

// Change is an action that has begun and not finished.
type Change struct {
	Action  string                       `json:"action"`
	Turn    string                       `json:"turn,omitempty"`  // the node that has it
	Nodes   map[string]nodestate.Outcome `json:"nodes,omitempty"` // with --all
	Message string                       `json:"message,omitempty"`
	IsStuck bool                         `json:"stuck"` // it needs an operator
}

// Incident is a record of crmbridge.
type Incident struct {
	ID           string    `json:"id"`
	Time         time.Time `json:"time"`
	Cause        string    `json:"cause"`
	Node         string    `json:"node,omitempty"`
	IsPlanned    bool      `json:"planned"`
	IsOpen       bool      `json:"open"`
	Interruption float64   `json:"interruption_seconds"`
}

// Backup is the newest proven backup.
type Backup struct {
	Name             string    `json:"name,omitempty"` // "" if there is none
	Time             time.Time `json:"time,omitzero"`
	RecoverableUntil time.Time `json:"recoverable_until,omitzero"`
}

func (r Reading) change() *Change {
	turn, request := r.Cluster.Turn(), r.Cluster.Request()
	if turn.Node == "" && !request.IsOpen() {
		return nil
	}
	c := Change{Action: turn.Change, Turn: turn.Node}
	report, hasReported := r.Reports[turn.Node]
	if !request.IsOpen() {
		if c.IsStuck = turn.IsStopped || hasReported && !report.IsChanging; c.IsStuck {
			c.Message = "it was interrupted; repeat it on " + turn.Node + ", or run: holdfast-cluster abort"
		}
		return &c
	}
	c.Action, c.Nodes = request.Command(), request.Nodes
	if p := report.Progress; p.Request == request.ID && len(p.Messages) > 0 {
		c.Message = p.Messages[len(p.Messages)-1]
	}
	for _, name := range r.Cluster.NodeNames() {
		if request.Nodes[name] == nodestate.Failed {
			c.IsStuck, c.Message = true, "it has failed on "+name+"; to see why and go on, repeat it, or run: holdfast-cluster abort"
		}
	}
	return &c
}
