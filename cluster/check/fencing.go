package check

import (
	"fmt"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/rules/findings"
)

// checkFenceDevices reads the power state of each node. This proves that the fence options are right.
func (c *checker) checkFenceDevices() {
	if !c.HasFencing() {
		c.okf("disabled by ALLOW_NO_FENCING=yes")
		return
	}
	if problem := plan.MissingFenceAgent(c.Settings, c.o); problem != "" {
		c.wrong(problem)
		return
	}
	c.wrong(plan.WrongFenceOptions(c.Settings, c.o)...)
	for _, n := range c.Nodes { // one after another, because a power strip may accept only one session
		switch isOn, err := c.readPower(n.Name); {
		case err != nil:
			c.wrong(err.Error())
		case isOn:
			c.okf("the fence device reports that %s is on", n.Name)
		case n.Name == c.o.Node || c.o.HasPcsd(n.Address()) || c.isStillOnline(n.Name):
			c.wrong(state.WrongMachine(n.Name))
		default:
			c.okf("the fence device reports that %s is off", n.Name)
		}
	}
}

// readPower asks the other nodes if this node cannot use its own device. Only they ever use it, and a management board
// that shares the network port of its machine is often not reachable from there.
func (c *checker) readPower(node string) (bool, error) {
	isOn, err := c.o.ReadPower(c.Settings, node)
	if err == nil || node != c.o.Node {
		return isOn, err
	}
	reports, isTested := c.o.FenceReports(c.Settings, state.Fencing), false
	for _, tester := range c.Names(node) {
		if r := reports[tester]; r == nil || r.Devices[node] != reports[node].Devices[node] {
			continue
		}
		isTested = true
		if r := c.o.FenceReports(c.Settings, state.FenceTest(tester, node))[tester]; r != nil && r.IsUsable {
			return !r.IsOff, nil
		}
	}
	if !isTested {
		err = fmt.Errorf("%w; if check on another node can use this device, it is right, because no node fences itself", err)
	}
	return false, err
}

// isStillOnline needs a new answer of the node, because Pacemaker shows a node as online for seconds after a power cut.
func (c *checker) isStillOnline(node string) bool {
	_, hasAnswered := c.o.Reports(state.Activity)[node]
	return hasAnswered
}

// checkFencing checks that Pacemaker uses the fence devices.
func (c *checker) checkFencing() {
	for _, n := range c.cluster.Nodes {
		if n.Unclean {
			c.addShared(findings.Unfenced(n.Name))
		}
	}
	if !c.HasFencing() {
		return
	}
	c.addShared(findings.Fencing(c.cluster.IsFencingEnabled(), c.cluster.FenceDevices(c.Names()))...)
	if len(c.cluster.FenceSecrets()) == 0 { // otherwise Pacemaker does not use the files yet
		c.checkStoredSecrets()
	}
	c.otherwise("Pacemaker can fence every node")
}

// checkStoredSecrets: the test of the devices has used the secrets in the settings, but Pacemaker uses those in the files.
func (c *checker) checkStoredSecrets() {
	for _, node := range c.Names() {
		if r := c.o.FenceReports(c.Settings, state.Fencing)[node]; r != nil && len(r.Unstored) > 0 {
			c.wrongf("Pacemaker on %s lacks the secrets that %s has there for the fence devices of %s; write the right ones into the file of every node, and run: holdfast-cluster setup",
				node, config.File, strings.Join(r.Unstored, " "))
		}
	}
}
