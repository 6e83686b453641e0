//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// eventCases are about monitors that wait for events.
func eventCases() []routineCase {
	return []routineCase{
		{name: "failure-events",
			expected: "a monitor that waits reports a failure at once, also without crmbridge, and Pacemaker counts it once",
			run:      testFailureEvents},
		{name: "no-false-events", expected: "planned actions of Pacemaker and administrators are not reported as failures", run: testNoFalseEvents},
		{name: "lost-attributes", expected: "no server stops when Pacemaker has lost the attributes of all nodes", run: testLostAttributes},
	}
}

// setLongMonitorTimeouts makes each monitor wait for events for more than ten minutes. So a failure
// that Pacemaker shows earlier was reported by a monitor that was waiting.
func (f *fixture) setLongMonitorTimeouts(t *testing.T) {
	t.Helper()
	f.run(t, "db1", "pcs", "resource", "update", "galera", "op", "monitor", "interval=1s", "timeout=3600s", "role=Promoted")
	f.run(t, "db1", "pcs", "resource", "update", "vip", "op", "monitor", "interval=1s", "timeout=3600s")
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "120")
}

// waitPendingMonitor waits until a monitor of an agent on a node has run for more than three
// seconds, so that it is waiting for events.
func (f *fixture) waitPendingMonitor(t *testing.T, node, agent string) {
	t.Helper()
	waitUntil(t, f.timeout, "a monitor of "+agent+" on "+node+" that waits for events", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "sh", "-c", `ps -eo etimes=,args= | awk '$2 ~ "/holdfast/`+agent+`$" && $3 == "monitor" && $1 > 3'`)
		return out, err == nil && strings.TrimSpace(out) != ""
	})
}

// failCountChanges returns a line for each change of a fail count of any resource since a time. It
// reads the journal of a node, because failure-timeout deletes the counts.
func (f *fixture) failCountChanges(t *testing.T, node string, since time.Time) (lines []string) {
	t.Helper()
	log := f.run(t, node, "journalctl", "--quiet", "--identifier=pacemaker-attrd", "--output=cat", fmt.Sprintf("--since=@%d", since.Unix()))
	for line := range strings.Lines(log) {
		if strings.Contains(line, "Setting fail-count-") {
			lines = append(lines, line)
		}
	}
	return lines
}

// checkOneFailure waits until Pacemaker has counted a failure of the server on a node, and fails
// the test unless this is the only one since a time. Then it deletes the failure, and returns when the
// cluster is healthy.
func (f *fixture) checkOneFailure(t *testing.T, node string, since time.Time) {
	t.Helper()
	waitUntil(t, f.timeout, "a failure of the server on "+node, func(ctx context.Context) (string, bool) {
		count := f.nodeAttribute(ctx, node, "fail-count-galera#monitor_1000")
		return count, count != ""
	})
	f.waitHealthy(t, node)
	isDeletion := func(line string) bool { return strings.Contains(line, "-> (unset)") }
	lines := slices.DeleteFunc(f.failCountChanges(t, node, since), isDeletion)
	if len(lines) != 1 || !strings.Contains(lines[0], "(unset) -> 1") {
		t.Errorf("Pacemaker did not count exactly one failure of the server on %s: %q", node, lines)
	}
	f.run(t, node, "pcs", "resource", "cleanup")
	f.waitHealthy(t, node)
}

// deleteAddress deletes an IP address from a node with ip(8).
func (f *fixture) deleteAddress(t *testing.T, node, address string) {
	t.Helper()
	f.run(t, node, "sh", "-ec", `set -- $(ip -o -4 address show to `+address+`); ip address delete "$4" dev "$2"`)
}

// hasAddress reports whether the node has an IP address.
func (f *fixture) hasAddress(ctx context.Context, node, address string) bool {
	out, err := f.Exec(ctx, node, "ip", "-o", "-4", "address", "show", "to", address)
	return err == nil && strings.TrimSpace(out) != ""
}

// testDeletedAddress deletes an address that Pacemaker manages on a node: first while a monitor waits for
// events, and then in the pause before the next monitor. The agent must add it again without a failure of
// the resource.
func (f *fixture) testDeletedAddress(t *testing.T, node, address string) {
	t.Helper()
	f.waitPendingMonitor(t, node, "IPaddr2")
	for range 2 {
		f.deleteAddress(t, node, address)
		waitUntil(t, f.timeout, address+" back on "+node, func(ctx context.Context) (string, bool) {
			return "missing", f.hasAddress(ctx, node, address)
		})
	}
	f.checkNoFailedActions(t)
}

// testDeletedFloatingIP is testDeletedAddress for the floating IP, which must also stay on the node.
func (f *fixture) testDeletedFloatingIP(t *testing.T, node string) {
	t.Helper()
	f.testDeletedAddress(t, node, lab.FloatingIP)
	if now, _ := f.holder(t); now != node {
		t.Errorf("Pacemaker moved the floating IP from %s to %s", node, now)
	}
}

// testNoFalseEvents runs planned actions, such as a move and an upgrade. Pacemaker must show no
// failed action.
func testNoFalseEvents(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"a move", func() {
			f.run(t, holder, "pcs", "resource", "move", "vip", others[0])
			f.waitFloatingIPMoved(t, holder, holder)
			f.run(t, holder, "crm_resource", "--clear", "--resource", "vip")
		}},
		{"a standby", func() {
			f.putInStandby(t, others[0])
			f.run(t, holder, "pcs", "node", "unstandby", others[0])
		}},
		{"an upgrade of the agents", func() { f.upgradeAgents(t) }},
		{"a restart of Pacemaker", func() { f.run(t, others[1], "systemctl", "restart", "pacemaker") }},
	} {
		step.run()
		f.waitHealthy(t, holder)
		f.run(t, holder, "crm_resource", "--wait", "--timeout", "200")
		if s, err := f.readStatus(t.Context(), holder); err != nil || len(s.Failures) > 0 {
			t.Errorf("after %s: %v %v", step.name, s, err)
		}
	}
	f.checkMaintenanceKeepsFloatingIPDeleted(t)
}

// upgradeAgents installs the packages of the agents again on one node after another, as an upgrade does.
func (f *fixture) upgradeAgents(t *testing.T) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		if err := f.Install(t.Context(), node, f.options.Debs...); err != nil {
			t.Fatal(err)
		}
	}
}

// checkMaintenanceKeepsFloatingIPDeleted deletes the floating IP in maintenance mode. The agent
// must not add it again before the end of the maintenance.
func (f *fixture) checkMaintenanceKeepsFloatingIPDeleted(t *testing.T) {
	t.Helper()
	holder, others := f.holder(t)
	f.waitPendingMonitor(t, holder, "IPaddr2")
	f.run(t, holder, "pcs", "property", "set", "maintenance-mode=true")
	f.deleteAddress(t, holder, lab.FloatingIP)
	time.Sleep(5 * time.Second) // there is no state to wait for
	if f.hasAddress(t.Context(), holder, lab.FloatingIP) {
		t.Error("the agent added the floating IP again during maintenance")
	}
	f.endMaintenance(t)
	f.waitService(t, others[0], "after the maintenance")
}

// testFailureEvents deletes the floating IP while crmbridge runs. It repeats this while crmbridge is stopped, frozen or killed,
// and each time sends another signal to two servers. Pacemaker must count each of these failures exactly once.
func testFailureEvents(t *testing.T, f *fixture) {
	f.installCrmbridge(t)
	f.setLongMonitorTimeouts(t)
	holder, _ := f.holder(t)
	begin := time.Now()
	f.testDeletedFloatingIP(t, holder)
	r := f.waitRecord(t, holder, []string{"address-lost"}, begin)
	if r.Planned || r.Cause.Node != holder || r.From != holder || r.To != holder {
		t.Errorf("the record of the deleted floating IP is %+v", r)
	}
	for _, round := range []struct{ command, signal string }{
		{"systemctl stop %[1]s", "KILL"},
		{"systemctl freeze %[1]s", "STOP"},
		{"systemctl kill --signal=KILL %[1]s; systemctl stop %[1]s", "TERM"}, // or systemd would restart it
	} {
		for _, node := range lab.NodeNames() {
			f.changeNode(t, node, fmt.Sprintf(round.command, crmbridgeUnit),
				fmt.Sprintf("systemctl thaw %[1]s; systemctl start %[1]s", crmbridgeUnit))
		}
		holder, others := f.holder(t)
		f.testDeletedFloatingIP(t, holder)
		for _, node := range []string{others[0], holder} {
			f.waitPendingMonitor(t, node, "galera")
			sent := time.Now()
			f.run(t, node, "systemctl", "kill", "--kill-whom=main", "--signal="+round.signal, "mariadb.service")
			f.checkOneFailure(t, node, sent)
		}
		f.undoAllChanges(t)
	}
	f.purgeCrmbridge(t)
}

// testLostAttributes deletes the transient attributes of all nodes from the CIB, as a node does that had no
// connection for a second. The attribute manager still has them.
func testLostAttributes(t *testing.T, f *fixture) {
	before := f.serverStartIDs(t)
	for range 3 {
		f.waitPendingMonitor(t, "db1", "galera")
		f.run(t, "db1", "cibadmin", "--delete-all", "--force", "--xpath", "//node_state/transient_attributes")
		waitUntil(t, f.timeout, "the promotion scores", func(ctx context.Context) (string, bool) {
			scores := f.nodeAttribute(ctx, "db1", "master-galera") + f.nodeAttribute(ctx, "db2", "master-galera") + f.nodeAttribute(ctx, "db3", "master-galera")
			return scores, scores == "100100100"
		})
		f.run(t, "db1", "crm_resource", "--wait", "--timeout", "120")
	}
	f.checkServersNotRestarted(t, "after the loss of the attributes", before)
}
