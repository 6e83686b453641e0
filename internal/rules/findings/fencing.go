package findings

import "fmt"

const (
	fencingCheck  = "Fencing"
	createDevices = "create a fence device for each node with pcs stonith create"
)

// Device is a fence device.
type Device struct {
	ID        string
	Target    string // the node that it fences
	IsStopped bool
	Failure   string // its last failure, in parentheses after a blank; or ""
}

// Fencing returns what keeps Pacemaker from fencing a node; nothing if it can fence all.
func Fencing(isEnabled bool, devices []Device) []Finding {
	var found []Finding
	switch {
	case !isEnabled:
		remedy := "run: pcs property set stonith-enabled=true"
		if len(devices) == 0 { // with fencing but without a device, Pacemaker starts no resource that requires fencing
			remedy = createDevices + ", and then " + remedy
		}
		found = append(found, Fail(fencingCheck, "a lost node may continue to write: Pacemaker fences no node, because stonith-enabled is false", remedy))
	case len(devices) == 0:
		found = append(found, Fail(fencingCheck, "there is no fence device, so Pacemaker does not recover the resources of a lost node", createDevices))
	}
	for _, d := range devices {
		if d.IsStopped {
			found = append(found, Fail(fencingCheck, fmt.Sprintf("Pacemaker cannot fence %s, because the device %s does not run%s", d.Target, d.ID, d.Failure),
				fmt.Sprintf("run: pcs stonith enable %s, and then: pcs stonith cleanup %[1]s", d.ID)))
		}
	}
	return found
}

// Unfenced returns the finding for a node that Pacemaker still has to fence.
func Unfenced(node string) Finding {
	return Fail(fencingCheck, "Pacemaker has not fenced "+node+" yet, and recovers no server until then", "if this lasts, "+FencingRemedy(node))
}

// FencingRemedy returns what an operator does if the fencing of a node fails.
func FencingRemedy(node string) string {
	return "repair fencing (see pcs stonith history), or switch " + node + " off, and then run: pcs stonith confirm " + node
}
