package causes

import (
	"slices"
	"strings"

	"holdfast/crmbridge/incident"
)

// expectation is what crmbridge should record for a fault of the catalogue.
type expectation struct {
	causes  []incident.CauseKind // any of them is right
	planned bool
	// targetsLost means that the cluster loses the targets. They need not record the fault.
	targetsLost bool
	// repairedLocally means that the agent repairs the fault without Pacemaker, so that only the
	// targets can record it.
	repairedLocally bool
	// anyNode means that the cause may name another node than the targets. If a network works in
	// only one direction, either side may be fenced. A constraint names the new node of the
	// floating IP.
	anyNode bool
	// recordOptional means that crmbridge may have no record of the fault.
	recordOptional bool
	// onlyClientsNotice: see [OnlyClientsNotice].
	onlyClientsNotice bool
}

// expectations returns what crmbridge should record for each fault of the catalogue, by name. For a
// fault X-other, the entry X applies. A test checks that no fault is missing.
func expectations() map[string]expectation {
	type causes = []incident.CauseKind
	nodeLost := expectation{causes: causes{incident.NodeLost}, targetsLost: true}
	oneDirection := nodeLost
	oneDirection.anyNode = true
	// Whether Pacemaker loses a node in a short fault depends on the timeouts of Corosync.
	tolerated := nodeLost
	tolerated.causes = causes{incident.NodeLost, incident.DatabaseUnfit, incident.DatabaseHung}
	toleratedOnAll := tolerated
	// A short outage can end before an agent or Corosync reports it.
	toleratedOnAll.causes = append(slices.Clone(tolerated.causes), incident.QuorumLoss, incident.ClusterStalled, incident.ServiceUnseen)
	toleratedOnAll.anyNode = true
	diskFault := expectation{causes: causes{incident.DatabaseUnfit, incident.DatabaseFailed, incident.DatabaseHung, incident.DatabaseDied}}
	// When the disk works again, the server processes the writes that it received meanwhile. Until then,
	// Galera's flow control stops the writes on all nodes. The agents report only a long stall.
	diskStalled := diskFault
	diskStalled.onlyClientsNotice = true
	diskStalled.causes = append(slices.Clone(diskFault.causes), incident.ClusterStalled)
	// The node with the floating IP can report flow control before the slow node reports itself. A stall that
	// ends before that node reports it is in no record.
	fallsBehind := expectation{
		causes: causes{incident.DatabaseUnfit, incident.DatabaseHung, incident.ClusterStalled}, onlyClientsNotice: true,
	}
	serverDied := expectation{causes: causes{incident.DatabaseDied}}
	standby := expectation{causes: causes{incident.NodeStandby}, planned: true}
	return map[string]expectation{
		"database-kill": serverDied,
		"database-hang": {causes: causes{incident.DatabaseHung}},
		// Pacemaker's monitor may run while the server is stopping.
		"database-stop":      {causes: causes{incident.DatabaseDied, incident.DatabaseFailed}},
		"power-cut":          nodeLost,
		"kernel-crash":       nodeLost,
		"machine-freeze":     nodeLost,
		"cable-out":          nodeLost,
		"cut-off-from-peers": nodeLost,
		"one-way-deaf":       oneDirection,
		"one-way-mute":       oneDirection,
		"machine-pause":      tolerated,
		"network-outage":     toleratedOnAll,
		"cable-flapping":     toleratedOnAll,
		"address-deleted":    {causes: causes{incident.AddressLost}, repairedLocally: true},
		"corosync-kill":      nodeLost,
		"pacemakerd-kill":    {recordOptional: true},
		"disk-full":          diskFault,
		"disk-stalled":       diskStalled,
		"disk-throttled":     fallsBehind,
		"slow-node":          fallsBehind,
		"read-lock":          {causes: causes{incident.DatabaseUnfit}},
		"planned-move":       {causes: causes{incident.ResourceMoved}, planned: true, anyNode: true},
		"queries-rejected":   {causes: causes{incident.DatabaseUnfit}},
		// The record is that of the first step.
		"move-to-lagging-node": {
			causes:            causes{incident.DatabaseUnfit},
			onlyClientsNotice: true,
		},
		"lagging-successor":      {causes: standby.causes, planned: true},
		"corosync-hang-unfenced": nodeLost,
		"standby":                standby,
		"rolling-restart":        standby,
		"second-fault":           serverDied,
		"all-databases-kill":     serverDied,
		"two-nodes-power-cut": {
			causes:      causes{incident.QuorumLoss, incident.NodeLost},
			targetsLost: true, anyNode: true,
		},
		// All nodes are lost. They record it when they have booted again.
		"all-power-cut": {
			causes:      causes{incident.ClusterLost},
			targetsLost: true, anyNode: true,
		},
	}
}

// expectationOf returns what crmbridge should record for a fault. It returns false for an unknown
// fault.
func expectationOf(fault string) (expectation, bool) {
	e, known := expectations()[strings.TrimSuffix(fault, "-other")]
	if strings.HasPrefix(fault, "disk-") && strings.HasSuffix(fault, "-other") {
		e.recordOptional = true // the floating IP is on another node, so the disk may not affect the service
		e.onlyClientsNotice = true
	}
	return e, known
}

// OnlyClientsNotice reports whether a fault can make writes wait although no event in the cluster
// shows an interruption: see crmbridge(8), PROBES.
func OnlyClientsNotice(fault string) bool {
	e, _ := expectationOf(fault)
	return e.onlyClientsNotice
}

// matches reports whether a record has the right cause on one of the targets, or with anyNode on
// any node. Any node can report a stall of the cluster.
func (e expectation) matches(r incident.Record, targets []string) bool {
	anyNode := e.anyNode || r.Cause.Kind == incident.ClusterStalled
	return slices.Contains(e.causes, r.Cause.Kind) && (anyNode || slices.Contains(targets, r.Cause.Node))
}

// observers returns the nodes that must record a fault on the targets.
func (e expectation) observers(nodes, targets []string) []string {
	switch {
	case e.repairedLocally:
		return targets
	case e.targetsLost:
		return without(nodes, targets)
	}
	return nodes
}
