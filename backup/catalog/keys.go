package catalog

import "fmt"

// KeyService is where the service runs from which a server gets the keys of its tables; "" if it has none, or in a backup of 0.3.
type KeyService string

// The places of a service.
const (
	OutsideService KeyService = "outside"
	NodeService    KeyService = "node"
)

// KeyProblem returns why the keys of the backup may be lost with the nodes; "" if it needs none of theirs.
func (b Backup) KeyProblem() string {
	switch {
	case b.KeyFiles == "" || b.HasKeys || b.KeyService == OutsideService:
		return ""
	case b.KeyService == NodeService:
		return "its keys come from a service on a node; move that service out of the cluster, and make a new backup"
	}
	return "it does not contain " + b.KeyFiles + "; make a new backup on a node with Holdfast 0.4 or later"
}

// State describes the result of the proof for a list.
func (b Backup) State() string {
	if b.IsTested() && !b.IsProven() {
		return "tested, but not proven, because " + b.KeyProblem()
	}
	return b.Proof.String()
}

// keyAlarm returns the alarm for the newest tested backup; "" if it is proven.
func (b Backup) keyAlarm() string {
	if b.KeyProblem() == "" {
		return ""
	}
	return fmt.Sprintf("the backup %s could not be read after the loss of all nodes, because %s", b.ID, b.KeyProblem())
}
