package state

import (
	"fmt"
	"strconv"
)

// The options that decide which values of AUTO_INCREMENT a server generates.
const (
	IDControl = "wsrep_auto_increment_control"
	IDStep    = "auto_increment_increment"
	IDOffset  = "auto_increment_offset"
)

// IDs are the values of AUTO_INCREMENT that the new sessions of a server generate: Offset, Offset+Step, and so on.
type IDs struct {
	Step   int `json:"step"`
	Offset int `json:"offset"`
	// IsAutomatic: Galera changes both with the members of the cluster, also in open sessions.
	IsAutomatic bool `json:"automatic"`
}

// NewIDs returns the IDs in the variables of a server; zero if they lack them.
func NewIDs(values map[string]string) IDs {
	step, _ := strconv.Atoi(values[IDStep])
	offset, _ := strconv.Atoi(values[IDOffset])
	return IDs{Step: step, Offset: offset, IsAutomatic: values[IDControl] == "ON"}
}

func (i IDs) String() string { return fmt.Sprintf("%s=%d, %s=%d", IDStep, i.Step, IDOffset, i.Offset) }
