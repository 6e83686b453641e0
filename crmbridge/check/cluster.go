package check

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/cib"
	"holdfast/internal/rules/findings"
	"holdfast/internal/system/pacemaker"
)

// checkCluster checks the configuration and the state of the cluster. Like the verdict, it leaves it to Pacemaker's status which node
// is online, which resource is managed, and which failure still counts.
func checkCluster(s cib.State, status *pacemaker.Status) []findings.Finding {
	found := []findings.Finding{findings.Good("Pacemaker", "running, and the CIB can be read")}
	found = append(found, checkCIBFormat(s)...)
	found = append(found, checkNodes(s, status)...)
	found = append(found, checkFencing(s)...)
	found = append(found, checkPolicies(s)...)
	found = append(found, checkMaintenance(s, status)...)
	found = append(found, checkResources(s, status)...)
	return append(found, findings.Timing(s)...)
}

// checkCIBFormat returns a finding for each part of the CIB that could not be parsed.
func checkCIBFormat(s cib.State) []findings.Finding {
	var found []findings.Finding
	for _, u := range s.Unreadable {
		found = append(found, findings.Warn("Pacemaker", fmt.Sprintf("crmbridge cannot read the CIB element %s, so its records may be incomplete: %s", u.Path, u.Problem), "install Pacemaker 2.1 or 3.0, whose CIB crmbridge can read"))
	}
	return found
}

// checkNodes checks that all nodes are online and not in standby, and that there is a DC.
func checkNodes(s cib.State, status *pacemaker.Status) []findings.Finding {
	var found []findings.Finding
	for _, n := range status.Nodes {
		switch {
		case !n.Online:
			found = append(found, findings.Fail("Nodes", n.Name+" is offline", findings.OfflineRemedy(n.Name)))
		case n.Standby:
			found = append(found, findings.Warn("Nodes", n.Name+" is in standby", fmt.Sprintf("when the maintenance of %s is finished: pcs node unstandby %s", n.Name, n.Name)))
		}
		if n.Unclean {
			found = append(found, findings.Unfenced(n.Name))
		}
	}
	if s.Cluster.DC == "" {
		found = append(found, findings.Fail("Nodes", "the cluster has no DC, so Pacemaker cannot recover resources", "check with crm_mon -1 which nodes are online, and check the network between the nodes"))
	}
	if len(found) == 0 {
		what := fmt.Sprintf("all %d nodes are online, and %s is the DC", len(status.Nodes), s.NodeName(s.Cluster.DC))
		found = append(found, findings.Good("Nodes", what))
	}
	return found
}

// checkFencing checks that fencing is enabled and has devices.
func checkFencing(s cib.State) []findings.Finding {
	var devices []findings.Device
	for _, r := range s.Resources {
		if r.Class == "stonith" {
			devices = append(devices, findings.Device{ID: r.ID})
		}
	}
	if problems := findings.Fencing(cib.IsTrue(s.Property("stonith-enabled", "true")), devices); len(problems) > 0 {
		return problems
	}
	return []findings.Finding{findings.Good("Fencing", fmt.Sprintf("enabled, with %d devices", len(devices)))}
}

// checkPolicies checks no-quorum-policy and stop-all-resources.
func checkPolicies(s cib.State) []findings.Finding {
	var found []findings.Finding
	switch policy := s.Property("no-quorum-policy", "stop"); strings.ToLower(policy) {
	case "stop", "demote", "fence", "suicide": // the last is the old name of fence
		found = append(found, findings.Good("Quorum", "no-quorum-policy is "+policy))
	default:
		found = append(found, findings.Fail("Quorum", fmt.Sprintf("no-quorum-policy is %s: after a network failure, two parts of the cluster may both run the service", policy), "pcs property set no-quorum-policy=stop"))
	}
	if cib.IsTrue(s.Property("stop-all-resources", "false")) {
		found = append(found, findings.Fail("Maintenance", "stop-all-resources is on: no resource runs", "pcs property set stop-all-resources=false"))
	}
	return found
}

// checkMaintenance names only the widest cause, because Pacemaker also shows the resources in a maintenance as unmanaged.
func checkMaintenance(s cib.State, status *pacemaker.Status) (found []findings.Finding) {
	const effect, later = "resources are neither monitored nor recovered", "when the maintenance is finished: "
	if s.Maintenance("") {
		return append(found, findings.Fail("Maintenance", "maintenance-mode is on: "+effect,
			later+"pcs property set maintenance-mode=false"))
	}
	for _, n := range status.Nodes {
		if n.Maintenance {
			found = append(found, findings.Fail("Maintenance", n.Name+" is in maintenance: its "+effect,
				later+"pcs node unmaintenance "+n.Name))
		}
	}
	if len(found) > 0 {
		return found
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(status.Unmanaged))) {
		found = append(found, findings.Fail("Resources", id+" is not managed, so Pacemaker does not recover this resource",
			"pcs resource manage "+id+"; if that does not help, pcs status shows the cause"))
	}
	return found
}

// checkResources checks for left-over constraints, for disabled resources, for
// failcounts, and that galera and a floating IP are configured.
func checkResources(s cib.State, status *pacemaker.Status) []findings.Finding {
	var found []findings.Finding
	for _, c := range s.Constraints {
		if c.ByAdministrator() {
			found = append(found, findings.Warn("Constraints", fmt.Sprintf("the constraint %s is left over from a move or a ban of the resource %s", c.ID, c.Resource), "pcs resource clear "+c.Resource))
		}
	}
	for _, x := range s.Settings {
		if x.Name == "target-role" && strings.EqualFold(x.Value, "Stopped") {
			found = append(found, findings.Warn("Resources", x.Resource+" is disabled (target-role=Stopped)", "pcs resource enable "+x.Resource))
		}
	}
	for _, f := range status.FailCounts() {
		what := fmt.Sprintf("%s has failed on %s; its failcount is %s", f.Resource, f.Node, f.Count)
		remedy := "then run pcs resource cleanup " + f.Resource
		if f.IsExhausted {
			what, remedy = what+", which keeps it off that node", "and "+findings.ExhaustedRemedy
		}
		found = append(found, findings.Warn("Resources", what, "find the cause with crmbridge history, "+remedy))
	}
	address := slices.ContainsFunc(s.Resources, func(r cib.Resource) bool { return r.Type == "IPaddr2" })
	database := slices.ContainsFunc(s.Resources, func(r cib.Resource) bool { return r.Type == "galera" })
	if !address || !database {
		found = append(found, findings.Warn("Resources", "the cluster lacks a galera resource or an IPaddr2 resource, so crmbridge cannot record interruptions", "holdfast-cluster setup creates both resources"))
	}
	if len(found) == 0 && len(status.Unmanaged) == 0 {
		found = append(found, findings.Good("Resources", "galera and a floating IP are configured, and no resource has failed"))
	}
	return found
}
