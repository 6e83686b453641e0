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

// taskCases are common tasks of an administrator. After each, the cluster must become healthy, and
// pcs status must show no failed action.
func taskCases() []routineCase {
	const expected = "the cluster becomes healthy, and its status shows no failed action, without a cleanup"
	return []routineCase{
		{name: "restart-by-hand", expected: expected, run: inTurn(
			task("restart", testRestartByHand), task("cleanup", testCleanupAfterFailure),
		)},
		{name: "stop-and-start", expected: expected, run: inTurn(
			task("pcs cluster stop", testClusterStopAndStart), task("reboot", testRebootOfAllNodes),
			task("disable", testNodeNamesInCapitals),
		)},
		{name: "rejoin", expected: expected, run: inTurn(
			task("full log disk", testFullVarLog), task("old backup", testRestoredBackup), task("deleted data", testDeletedData),
		)},
		{name: "maintenance", expected: expected, run: inTurn(
			task("with a restart", testMaintenanceWithRestart), task("after a refresh", testMaintenanceAfterRefresh),
		)},
		{name: "refresh", expected: expected, run: inTurn(
			task("move and refresh", testMoveAndRefresh), task("parameters", testChangedParameters),
		)},
		{name: "fewer-clones", expected: expected, run: task("", testFewerClones).run},
		{name: "promotion-ban", expected: expected, run: task("", testPromotionBan).run},
		{name: "long-label",
			expected: "a floating IP whose label is too long on one node runs there without the label, and pcs status shows it",
			run:      testLongInterfaceLabel},
	}
}

// task returns a step that runs a task of an administrator, and then waits for a healthy cluster without failed actions.
func task(name string, run func(t *testing.T, f *fixture, holder, other string)) step {
	return step{name, func(t *testing.T, f *fixture) {
		holder, others := f.holder(t)
		run(t, f, holder, others[0])
		f.waitHealthy(t, others[0])
		f.waitSynced(t)
		f.waitNoFailedActions(t, others[0], defaultTimeout)
	}}
}

func testRestartByHand(t *testing.T, f *fixture, holder, _ string) {
	// This may fail, because Pacemaker may find the stopped server and restart it itself.
	_, err := f.Exec(t.Context(), holder, "systemctl", "restart", "mariadb")
	t.Logf("%s: systemctl restart mariadb: %v", holder, err)
	if now, _ := f.holder(t); now == holder {
		t.Errorf("the floating IP has stayed on %s", holder)
	}
}

func testClusterStopAndStart(t *testing.T, f *fixture, _, _ string) {
	f.run(t, "db1", "pcs", "cluster", "stop", "--all")
	f.run(t, "db1", "pcs", "cluster", "start", "--all")
}

// testDeletedData lets a node join without its data, and in another time zone.
func testDeletedData(t *testing.T, f *fixture, holder, other string) {
	f.changeNode(t, holder, "cp -a /etc/localtime /root/routine-localtime; ln -sf /usr/share/zoneinfo/Asia/Tokyo /etc/localtime",
		"cp -a /root/routine-localtime /etc/localtime")
	f.putInStandby(t, holder)
	f.run(t, holder, "sh", "-c", "rm -rf /var/lib/mysql/*")
	f.run(t, other, "pcs", "node", "unstandby", holder)
	f.waitHealthy(t, other)
	f.undoChanges(t, holder)
}

func testMaintenanceWithRestart(t *testing.T, f *fixture, holder, other string) {
	f.run(t, other, "pcs", "property", "set", "maintenance-mode=true")
	f.run(t, holder, "systemctl", "restart", "mariadb")
	f.waitSynced(t)
	before := f.serverStartIDs(t)
	f.run(t, other, "pcs", "property", "set", "maintenance-mode=false")
	f.waitHealthy(t, other)
	f.checkServersNotRestarted(t, "after the end of the maintenance mode", before)
}

func testMoveAndRefresh(t *testing.T, f *fixture, _, other string) {
	before := f.serverStartIDs(t)
	f.moveFloatingIPTo(t, other)
	f.checkServersNotRestarted(t, "after the floating IP was moved", before)
	f.waitNoFailedActions(t, other, defaultTimeout) // the refresh would delete them
	f.run(t, other, "pcs", "resource", "refresh")
	f.waitHealthy(t, other)
	f.checkServersNotRestarted(t, "after the refresh", before)
}

// testCleanupAfterFailure deletes the failure of a server from pcs status. The floating IP has returned to
// this node, and must not be restarted.
func testCleanupAfterFailure(t *testing.T, f *fixture, holder, other string) {
	f.run(t, holder, "systemctl", "kill", "--signal=KILL", "mariadb")
	f.waitFloatingIPMoved(t, other, holder)
	f.waitHealthy(t, other)
	f.moveFloatingIPTo(t, holder)
	lastStart := func() string {
		return f.run(t, holder, "cibadmin", "--query", "--xpath", "//node_state[@uname='"+holder+"']//lrm_rsc_op[@id='vip_last_0']")
	}
	before := lastStart()
	f.run(t, other, "pcs", "resource", "cleanup")
	f.run(t, other, "crm_resource", "--wait", "--timeout=60s")
	if after := lastStart(); after != before {
		t.Errorf("the floating IP was restarted: %s, before: %s", after, before)
	}
}

// testRebootOfAllNodes reboots all nodes at the same time.
func testRebootOfAllNodes(t *testing.T, f *fixture, _, _ string) {
	before := f.serverStartIDs(t)
	for _, node := range lab.NodeNames() {
		f.run(t, node, "systemctl", "reboot", "--no-block")
	}
	for _, node := range lab.NodeNames() {
		f.waitRebooted(t, node, before[node])
	}
}

// testFullVarLog fills /var/log of the node with the floating IP, and puts this node in standby.
// The floating IP must move to another node. After the standby, the node must join the cluster
// again.
func testFullVarLog(t *testing.T, f *fixture, holder, other string) {
	f.changeNode(t, holder, `mount -t tmpfs -o size=64k,mode=755 routine /var/log
		dd if=/dev/zero of=/var/log/full bs=1k 2>/dev/null || true`, "umount -l /var/log")
	f.putInStandby(t, holder)
	f.waitService(t, other, "after the failover from a node with a full /var/log")
	f.run(t, other, "pcs", "node", "unstandby", holder)
	f.waitHealthy(t, other)
	f.undoChanges(t, holder)
}

// testRestoredBackup replaces the data of a node by an older backup. The node must get all newer
// rows when it joins, which chaos verifies.
func testRestoredBackup(t *testing.T, f *fixture, holder, other string) {
	f.run(t, holder, "sh", "-ec", `rm -rf /srv/routine-backup
		{ mariadb-backup --backup --galera-info --target-dir=/srv/routine-backup
		  mariadb-backup --prepare --target-dir=/srv/routine-backup; } 2>&1 | tail -n 20`)
	f.waitWrites(t, other)
	f.putInStandby(t, holder)
	f.run(t, holder, "sh", "-ec", `rm -rf /var/lib/mysql/*
		mariadb-backup --copy-back --target-dir=/srv/routine-backup 2>&1 | tail -n 20
		chown -R mysql:mysql /var/lib/mysql; rm -rf /srv/routine-backup`)
	f.run(t, other, "pcs", "node", "unstandby", holder)
}

// testChangedParameters adds a node to wsrep_cluster_address, and then sets an invalid parameter.
// Neither may restart a server, even if Pacemaker has not started it but found it running.
func testChangedParameters(t *testing.T, f *fixture, _, _ string) {
	before := f.serverStartIDs(t)
	testProbeOfPromotedServers(t, f)
	f.run(t, "db1", "pcs", "resource", "update", "galera", "wsrep_cluster_address=gcomm://db1,db2,db3,db4")
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "200")
	f.waitHealthy(t, "db1")
	f.checkServersNotRestarted(t, "after a node was added to the list", before)
	f.run(t, "db1", "pcs", "resource", "update", "galera", "two_node_mode=perhaps")
	for _, node := range lab.NodeNames() {
		f.waitFailureReason(t, "db1", node, `two_node_mode="perhaps" is neither true nor false`)
	}
	f.run(t, "db1", "pcs", "resource", "update", "galera", "two_node_mode=")
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "200")
	f.checkServersNotRestarted(t, "after the invalid parameter was corrected", before)
}

// testProbeOfPromotedServers lets Pacemaker probe the promoted servers. The agents must delete the records
// of these probes without starting the election of a DC, during which Pacemaker reacts to no failure. A
// change of a parameter, for which Pacemaker 3.0 elects a DC, must neither restore them nor restart a server.
func testProbeOfPromotedServers(t *testing.T, f *fixture) {
	before := f.serverStartIDs(t)
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "200")
	since := fmt.Sprintf("--since=@%.6f", float64(time.Now().UnixMicro())/1e6)
	f.run(t, "db1", "pcs", "resource", "refresh", "galera")
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "200")
	f.waitHealthy(t, "db1")
	f.waitNoFailedProbe(t)
	for _, node := range lab.NodeNames() {
		log := f.run(t, node, "journalctl", "--identifier=pacemaker-controld", since)
		if !strings.Contains(strings.ToLower(log), "result of probe operation for galera on "+node+": promoted") {
			t.Errorf("no probe has found the server on %s promoted:\n%s", node, log)
		}
		if strings.Contains(log, "-> S_ELECTION") || strings.Contains(log, "-> S_PENDING") {
			t.Errorf("%s has taken part in the election of a DC:\n%s", node, log)
		}
	}

	// The log has all changes of the CIB, also a record that the agent deletes again at once.
	countRecords := func() string {
		return f.run(t, "db1", "grep", "--count", `++.*id="galera_last_failure_0"`, "/var/log/pacemaker/pacemaker.log")
	}
	records := countRecords()
	for _, parameter := range []string{"two_node_mode=false", "two_node_mode="} {
		f.run(t, "db1", "pcs", "resource", "update", "galera", parameter)
		f.run(t, "db1", "crm_resource", "--wait", "--timeout", "200")
		f.waitControllerIdle(t)
	}
	if countRecords() != records {
		t.Error("the record of a probe has returned after a change of a parameter")
	}
	f.waitHealthy(t, "db1")
	f.checkServersNotRestarted(t, "after a probe and a change of a parameter", before)
}

// waitControllerIdle waits until the DC has finished its transition.
func (f *fixture) waitControllerIdle(t *testing.T) {
	t.Helper()
	waitUntil(t, defaultTimeout, "an idle DC", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, "db1", "sh", "-c", `crmadmin --quiet --status "$(crmadmin --quiet --dc_lookup)" 2>&1`)
		return out, err == nil && strings.TrimSpace(out) == "S_IDLE"
	})
}

// waitNoFailedProbe waits until no probe is recorded as a failure of the resource galera. Such a record
// would let Pacemaker restart the server after a change of a parameter.
func (f *fixture) waitNoFailedProbe(t *testing.T) {
	t.Helper()
	f.waitNoOperation(t, "@id='galera_last_failure_0'")
}

// waitNoOperation waits until no operation in the history of any node meets an XPath condition.
func (f *fixture) waitNoOperation(t *testing.T, condition string) {
	t.Helper()
	waitUntil(t, defaultTimeout, "no operation with "+condition, func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, "db1", "cibadmin", "--query", "--xpath", "//lrm_rsc_op["+condition+"]")
		return out, err != nil && strings.Contains(out+err.Error(), "No such device or address")
	})
}

// checkMonitoredAfterMaintenance enters and leaves maintenance mode while a monitor on a node reports a
// degraded result with a reason. Pacemaker must start this monitor again.
func (f *fixture) checkMonitoredAfterMaintenance(t *testing.T, node, monitor, reason string) {
	t.Helper()
	success := "@id='" + monitor + "' and @on_node='" + node + "' and @op-status='0'"
	f.run(t, "db1", "pcs", "property", "set", "maintenance-mode=true")
	f.waitNoOperation(t, success)
	f.endMaintenance(t)
	waitUntil(t, f.timeout, monitor+" on "+node+" after maintenance mode", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, "db1", "cibadmin", "--query", "--xpath", "//lrm_rsc_op["+success+"]")
		return out, err == nil
	})
	f.waitFailureReason(t, "db1", node, reason)
}

// testFewerClones reduces the clone to two instances, and cuts the power of one of their nodes. The
// other instance must continue the service.
func testFewerClones(t *testing.T, f *fixture, _, _ string) {
	f.run(t, "db1", "pcs", "resource", "meta", "galera-clone", "clone-max=2")
	s := f.waitStatus(t, "db1", "two promoted servers", func(s clusterStatus) bool { return len(s.Promoted()) == 2 && len(s.Running("vip")) == 1 })
	holder := s.Running("vip")[0]
	witness := s.Promoted()[0]
	if witness == holder {
		witness = s.Promoted()[1]
	}
	f.run(t, witness, "crm_resource", "--wait", "--timeout=60s") // until the third server has stopped
	f.waitArbitrator(t, witness)
	f.powerOff(t, holder)
	f.waitFloatingIPMoved(t, witness, holder)
	f.waitService(t, witness, "with one of two servers lost")
	f.run(t, witness, "pcs", "resource", "meta", "galera-clone", "clone-max=3")
}

// testPromotionBan forbids the promotion on a node, and then stops and starts all servers. The others must
// not wait for this node, and pcs status must name the constraint.
func testPromotionBan(t *testing.T, f *fixture, holder, other string) {
	f.run(t, other, "pcs", "resource", "ban", "galera-clone", holder, "--promoted")
	const remedy = "pcs constraint delete cli-ban-galera-clone-on-"
	f.waitFailureReason(t, other, holder, remedy+holder)
	f.stopServers(t)
	f.run(t, other, "pcs", "resource", "enable", "galera-clone")
	f.waitPromoted(t, other, slices.DeleteFunc(lab.NodeNames(), func(name string) bool { return name == holder })...)
	f.waitFailureReason(t, other, holder, remedy+holder)
	f.checkMonitoredAfterMaintenance(t, holder, "galera_monitor_3000", remedy+holder)
	f.run(t, other, "pcs", "constraint", "delete", "cli-ban-galera-clone-on-"+holder)
}

// testNodeNamesInCapitals changes cluster_host_map to names in capitals and with a domain, as other
// tools show them. Then it stops and starts all servers.
func testNodeNamesInCapitals(t *testing.T, f *fixture, _, _ string) {
	f.run(t, "db1", "pcs", "resource", "update", "galera", "cluster_host_map=DB1:192.168.205.71;db2.example.com:192.168.205.72;db3:192.168.205.73")
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "200")
	f.waitHealthy(t, "db1")
	f.stopServers(t)
	f.run(t, "db1", "pcs", "resource", "enable", "galera-clone")
}

// testLongInterfaceLabel creates a second floating IP with a label. The name of an interface and a
// label have at most 15 characters together, which is not enough on db3. There, the floating IP
// must run without the label, and pcs status must show this, also after failure-timeout.
func testLongInterfaceLabel(t *testing.T, f *fixture) {
	for node, nic := range map[string]string{"db1": "hf0", "db2": "hf0", "db3": "hf-long-name0"} {
		f.changeNode(t, node, "ip link add "+nic+" type veth peer name hf1; ip address add 10.98.0."+strings.TrimPrefix(node, "db")+"/24 dev "+nic+
			"; ip link set "+nic+" up; ip link set hf1 up", "ip link delete hf1")
	}
	f.run(t, "db1", "pcs", "resource", "create", "second", "ocf:holdfast:IPaddr2", "ip=10.98.0.70", "cidr_netmask=24", "iflabel=clients",
		"meta", "target-role=Stopped", "failure-timeout=50s")
	f.run(t, "db1", "pcs", "constraint", "location", "second", "prefers", "db3=1000")
	f.run(t, "db1", "pcs", "resource", "enable", "second")
	f.waitStatus(t, "db1", "the second floating IP on db3", func(s clusterStatus) bool { return slices.Equal(s.Running("second"), []string{"db3"}) })
	f.waitFailureReason(t, "db1", "db3", "iflabel=clients gives the label hf-long-name0:clients, which is longer than 15 characters; shorten it")
	for expired := time.Now().Add(52 * time.Second); time.Now().Before(expired); time.Sleep(time.Second) {
		if status := f.run(t, "db1", "crm_mon", "--one-shot"); !strings.Contains(status, "iflabel=clients") {
			t.Fatalf("the reason has disappeared:\n%s", status)
		}
	}
	f.checkMonitoredAfterMaintenance(t, "db3", "second_monitor_1000", "iflabel=clients")
	f.run(t, "db1", "pcs", "resource", "delete", "second")
	f.undoAllChanges(t)
}

// testMaintenanceAfterRefresh uses the maintenance mode while the monitors are the only operations in the
// history of the servers. When they are cancelled, Pacemaker shows the servers as stopped. This must not
// restart or move anything, and the steps of the handbook must not wait for Pacemaker's next check.
func testMaintenanceAfterRefresh(t *testing.T, f *fixture, holder, other string) {
	leaveOnlyMonitors := func() {
		f.run(t, "db1", "pcs", "resource", "refresh", "galera")
		f.run(t, "db1", "crm_resource", "--wait", "--timeout", "200")
		f.waitNoFailedProbe(t)
		// A replaced status starts the election of a DC, after which the controllers write the history again.
		f.run(t, "db1", "sh", "-ec", `cibadmin --query | sed 's/exec-time="/&1/' | cibadmin --replace --xml-pipe`)
		f.waitNoOperation(t, "@id='galera_last_0'")
		f.waitHealthy(t, "db1")
	}
	before := f.serverStartIDs(t)
	leaveOnlyMonitors()
	f.run(t, "db1", "pcs", "property", "set", "maintenance-mode=true")
	// Only after a refresh: otherwise, the history keeps the monitors that a stop or a demote has ended.
	f.waitNoOperation(t, "@interval!='0' and not(contains(@id,'_last_failure_'))")
	f.endMaintenance(t)
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "200")
	f.checkServersNotRestarted(t, "after the end of the maintenance mode", before)

	leaveOnlyMonitors()
	f.run(t, other, "sh", "-ec", findCommands(t, "handbook.md", "maintenance-mode=true"))
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "200")
	if now, _ := f.holder(t); now != holder {
		t.Errorf("the floating IP has moved from %s to %s", holder, now)
	}
}
