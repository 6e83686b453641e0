package schemachange

import "holdfast/internal/base/sqltext"

// Pulse is what a node adds to its report of each second while a job exists. Nodes of different releases read it, so fields are only added.
type Pulse struct {
	Order *Order `json:"order,omitempty"` // only from the holder of the floating IP
	Part  Part   `json:"part,omitzero"`
}

// Order is what the holder asks of all nodes. A node that builds applies nothing, so it could not read this from the table.
type Order struct {
	Job          Job    `json:"job,omitzero"` // whose turn it is
	Builder      string `json:"builder,omitempty"`
	IsOneApplier bool   `json:"one_applier,omitempty"`
}

// Part is how far a node has followed the order.
type Part struct {
	// Appliers is the number of its appliers after it has limited them; otherwise 0.
	Appliers int `json:"appliers,omitempty"`

	// The other fields are about this job, and were read after the node had applied the write that gave it this state.
	Job   string `json:"job,omitempty"`
	State State  `json:"state,omitempty"`

	IsBuilt   bool                `json:"built,omitempty"`
	Activity  string              `json:"activity,omitempty"` // completes a sentence about a node that builds, or catches up after it
	IsCopying bool                `json:"copying,omitempty"`  // the tool has created its triggers
	Obstacle  string              `json:"obstacle,omitempty"` // why no build should begin now
	Failure   Failure             `json:"failure,omitzero"`
	Leftovers []sqltext.TableName `json:"leftovers,omitempty"` // the tables with its indexes, while it is cleaned
}
