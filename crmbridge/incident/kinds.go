package incident

// CauseKinds returns all causes.
func CauseKinds() []CauseKind {
	return []CauseKind{
		DatabaseDied, DatabaseHung, DatabaseFailed, DatabaseUnfit, DatabaseInconsistent, ClusterStalled, AddressLost, ResourceFailed,
		NodeLost, NodeFenced, ClusterLost, QuorumLoss, ServiceUnseen, ClusterDecision,
		ResourceMoved, NodeStandby, Maintenance, Stopped, NodeStopped, Started, StandbyOver, MaintenanceOver, ConstraintLifted,
		NodeReturned, ClusterStarted,
	}
}

// Outcomes returns all outcomes.
func Outcomes() []Outcome { return []Outcome{Restored, Unaffected, Waited, Halted, Down} }
