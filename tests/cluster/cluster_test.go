//go:build lab

package cluster

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// step is a part of a scenario.
type step struct {
	name string
	run  func(*testing.T, *fixture)
}

// runSteps runs steps on a new lab. The test ends with the first step that fails, because each step
// needs a healthy cluster.
func runSteps(t *testing.T, steps []step) { startLab(t).runSteps(t, steps) }

func (f *fixture) runSteps(t *testing.T, steps []step) {
	for _, s := range steps {
		result := runTimed(t, s.name, func(t *testing.T) { defer f.logComponents(t); s.run(t, f) })
		results.AddStep(path.Base(t.Name()), result)
		if !result.Passed {
			t.Fatalf("the other steps need a healthy cluster, but %q failed", s.name)
		}
	}
}

// testCrmbridge tests crmbridge, and the removal of the packages.
func testCrmbridge(t *testing.T) {
	runSteps(t, []step{
		{"crmbridge records failovers", testFailoverRecords},
		{"crmbridge communicates with each daemon", testCrmbridgeClients},
		{"crmbridge reports every gap", testCrmbridgeGaps},
		{"purging the packages leaves no files", testPurge},
	})
}

// testRepeatedSetup checks that a second run of holdfast-cluster setup does not change the
// configuration of Pacemaker. It also checks that pcs can describe the agent.
func testRepeatedSetup(t *testing.T, f *fixture) {
	if text := f.run(t, "db1", "pcs", "resource", "describe", "ocf:holdfast:galera"); !strings.Contains(text, "wsrep_cluster_address (required)") {
		t.Errorf("the description of the agent in pcs lacks a required parameter:\n%s", text)
	}
	before := f.run(t, "db1", "cibadmin", "--query", "--scope", "configuration")
	f.run(t, "db1", "holdfast-cluster", "setup")
	if after := f.run(t, "db1", "cibadmin", "--query", "--scope", "configuration"); after != before {
		t.Errorf("the configuration changed:\nbefore\n%s\nafter\n%s", before, after)
	}
	f.waitHealthy(t, "db1")
}

// testPowerCut cuts the power of the node with the floating IP while chaos writes. The successor must
// take a lease. The node must be fenced, and must rejoin with IST. The interruption is logged, but not
// limited, because the machine may be busy.
func testPowerCut(t *testing.T, f *fixture) {
	f.waitHealthy(t, "db1")
	victim, witness, _ := f.waitSuccessor(t, vip)
	fencings, leases := f.countFencings(t, witness, victim), f.countTakeoverEvents(t, witness, vip, "lease-taken")
	v := f.writeDuringFault(t, f.labctl, "--state", f.State(), "power", "off", victim)
	t.Logf("interruption %.2f s, %d writes acknowledged", v.Interruption.Seconds, v.Acknowledged)
	if v.Interruption.After == victim {
		t.Errorf("chaos reports that %s answered after its power was cut", victim)
	}
	// Corosync waits for the tolerated pause, so the status can still show a healthy cluster.
	waitUntil(t, f.timeout, "the fencing of "+victim, func(context.Context) (string, bool) {
		return "not fenced", f.countFencings(t, witness, victim) > fencings
	})
	if f.countTakeoverEvents(t, witness, vip, "lease-taken") == leases {
		t.Errorf("the floating IP moved without an early takeover: the successor %s took no lease", witness)
	}
	f.waitHealthy(t, witness)
	f.checkIST(t, victim)
}

// checkIST fails the test unless the server of a node received its missing writes with an IST at
// its last start.
func (f *fixture) checkIST(t *testing.T, node string) {
	t.Helper()
	log := f.lastStartLog(t, node)
	if !strings.Contains(log, "Requesting state transfer: success") {
		t.Errorf("the journal of %s has no state transfer for the last start of the server", node)
	}
	// This message is from the script of mariabackup. Galera logs "IST received" also after an SST.
	if strings.Contains(log, "Proceeding with SST") {
		t.Errorf("%s rejoined with a full state transfer (SST), want an incremental one (IST)", node)
	}
}

// lastStartLog returns what the server of a node and its programs have logged since its last start.
func (f *fixture) lastStartLog(t *testing.T, node string) string {
	t.Helper()
	id, err := f.serverStartID(t.Context(), node)
	if err != nil || id == "" {
		t.Fatalf("the server of %s was not started: %v", node, err)
	}
	return f.run(t, node, "journalctl", "--output=cat", "--no-pager", "_SYSTEMD_INVOCATION_ID="+id)
}

// checkRowCount fails the test if a node does not have this number of rows in the table app.items.
func (f *fixture) checkRowCount(t *testing.T, rows int) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		if got := f.runSQL(t, node, "SELECT COUNT(*) FROM app.items"); got != strconv.Itoa(rows) {
			t.Errorf("%s has %s rows, want %d", node, got, rows)
		}
	}
}

// testStandby puts the node with the floating IP into standby, writes a row, and ends the standby.
func testStandby(t *testing.T, f *fixture) {
	node := f.waitHealthy(t, "db1").Running("vip")[0]
	witness := otherNode(node)
	f.run(t, witness, "pcs", "node", "standby", node)
	f.waitStatus(t, witness, "the floating IP and two promoted servers on other nodes than "+node, func(s clusterStatus) bool {
		vip := s.Running("vip")
		return len(s.Promoted()) == 2 && !slices.Contains(s.Promoted(), node) && len(vip) == 1 && vip[0] != node
	})
	f.runSQL(t, witness, "INSERT INTO app.items VALUES (2, 'without "+node+"')")
	f.run(t, witness, "pcs", "node", "unstandby", node)
	f.waitHealthy(t, witness)
	f.waitSynced(t)
	f.checkRowCount(t, 2)
}

// testServersKilledInTurn kills the servers of db1, db2 and db3, and writes a row after each of the
// first two. So only db3 has all rows, and only db3 may bootstrap the cluster.
func testServersKilledInTurn(t *testing.T, f *fixture) {
	f.run(t, "db1", "pcs", "property", "set", "maintenance-mode=true")
	f.runSQL(t, "db3", "SET GLOBAL wsrep_provider_options='pc.weight=3'") // db3 stays primary without the others
	for i, victim := range []string{"db1", "db2"} {
		f.killServer(t, victim)
		f.waitPrimaryComponent(t, "db3", 2-i)
		f.runSQL(t, "db3", fmt.Sprintf("INSERT INTO app.items VALUES (%d, 'without %s')", 3+i, victim))
	}
	f.killServer(t, "db3")
	since := strings.TrimSpace(f.run(t, "db3", "date", "+%F %T"))
	f.run(t, "db1", "pcs", "property", "set", "maintenance-mode=false")
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.checkRowCount(t, 4)
	for _, node := range lab.NodeNames() {
		if bootstrapped := f.hasBootstrapped(t, node, since); bootstrapped != (node == "db3") {
			t.Errorf("bootstrap on %s: %v, want only db3", node, bootstrapped)
		}
	}
}

// hasBootstrapped reports whether the server of a node has bootstrapped a cluster since a time,
// which is in the format of journalctl.
func (f *fixture) hasBootstrapped(t *testing.T, node, since string) bool {
	t.Helper()
	log := f.run(t, node, "journalctl", "--since", since, "-u", "mariadb.service", "-o", "cat", "--no-pager")
	return slices.ContainsFunc([]string{
		"--wsrep-new-cluster", "Bootstrapping a new cluster", "gcomm bootstrap: 1", "start_prim is enabled",
	}, func(message string) bool { return strings.Contains(log, message) })
}

// killServer kills the server of a node with SIGKILL, as the kernel's OOM killer does, and waits
// until it has ended.
func (f *fixture) killServer(t *testing.T, node string) {
	t.Helper()
	f.run(t, node, "systemctl", "kill", "--kill-whom=main", "--signal=KILL", "mariadb.service")
	f.waitServerStopped(t, node)
}

// waitPrimaryComponent waits until the server of a node is in a primary component of this size.
func (f *fixture) waitPrimaryComponent(t *testing.T, node string, size int) {
	t.Helper()
	waitUntil(t, f.timeout, fmt.Sprintf("a primary component of %d on %s", size, node), func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "mariadb", "-N", "-B", "-e", "SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_size','wsrep_cluster_status')")
		if err != nil {
			return err.Error(), false
		}
		return out, strings.Contains(out, fmt.Sprintf("wsrep_cluster_size\t%d\n", size)) && strings.Contains(out, "wsrep_cluster_status\tPrimary")
	})
}

// testPowerCutOfAllNodes cuts the power of all nodes while chaos writes, and switches it on again
// after a second. No acknowledged write may be lost.
func testPowerCutOfAllNodes(t *testing.T, f *fixture) {
	script := fmt.Sprintf(`for n in db1 db2 db3; do "$0" --state %[1]q power off $n & done; wait; sleep 1
		for n in db1 db2 db3; do "$0" --state %[1]q power on $n & done; wait`, f.State())
	v := f.writeDuringFault(t, "sh", "-c", script, f.labctl)
	t.Logf("interruption %.1f s after the power cut of all nodes, %d writes acknowledged", v.Interruption.Seconds, v.Acknowledged)
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.checkRowCount(t, 4)
}

// testInvalidServerOption gives the server of db3 an unknown option. pcs status must name the
// option.
func testInvalidServerOption(t *testing.T, f *fixture) {
	const file = "/etc/mysql/mariadb.conf.d/99-wrong.cnf"
	f.putInStandby(t, "db3")
	f.run(t, "db3", "sh", "-c", "printf '[mariadbd]\ninnodb_no_such_setting=1\n' > "+file)
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	s := f.waitStatus(t, "db1", "a failed action on db3", func(s clusterStatus) bool { return len(s.Reasons("db3")) > 0 })
	if reasons := s.Reasons("db3"); !slices.ContainsFunc(reasons, func(r string) bool { return strings.Contains(r, "innodb_no_such_setting") }) {
		t.Errorf("no exit reason names the option: %q", reasons)
	}
	if text := f.run(t, "db1", "pcs", "status"); !strings.Contains(text, "innodb_no_such_setting") {
		t.Errorf("pcs status does not name the option:\n%s", text)
	}
	f.run(t, "db3", "rm", file)
	f.run(t, "db1", "pcs", "resource", "cleanup")
	f.waitHealthy(t, "db1")
}

// testFailoverRecords installs crmbridge on the running cluster, and checks its records of
// failovers, of a stop of the cluster and of a shutdown of all nodes.
func testFailoverRecords(t *testing.T, f *fixture) {
	f.installCrmbridge(t)
	checkFailoverRecords(t, f)
	checkStopRecord(t, f)
	checkShutdownRecords(t, f)
	f.waitSynced(t)
	f.checkRowCount(t, 1)
}

// testPurge checks that apt cannot remove the agents of a running cluster. Then it removes db3 from
// the cluster and purges its packages. This must leave no files, and the other nodes must keep
// running.
func testPurge(t *testing.T, f *fixture) {
	before, others := f.readPIDFiles(t), f.serverStartIDs(t)
	delete(others, "db3")
	out, err := f.Exec(t.Context(), "db3", "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "remove", "-y", "holdfast-agents")
	if err == nil || !strings.Contains(out+err.Error(), "holdfast-cluster remove db3") {
		t.Errorf("apt-get remove on a running cluster: %v, want an error that names holdfast-cluster remove\n%s", err, out)
	}
	f.checkUndisturbed(t, "after the attempt to remove the agents", before, f.waitHealthy(t, "db1").Running("vip")[0])
	f.run(t, "db1", "pcs", "cluster", "stop", "db3", "--force")
	f.waitUnitsDown(t, "db3")
	f.run(t, "db3", "pcs", "cluster", "destroy")
	f.run(t, "db3", "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "purge", "-y", "holdfast-agents", "holdfast-cluster", "holdfast-crmbridge")
	left := f.run(t, "db3", "sh", "-c", `for f in /etc/holdfast /usr/lib/ocf/resource.d/holdfast /usr/share/holdfast /usr/share/doc/holdfast* \
		/var/lib/holdfast* /run/holdfast* /run/systemd/system/mariadb.service.d/*-holdfast.conf /etc/mysql/mariadb.conf.d/*holdfast* \
		/lib/systemd/system/*.service.d/*-holdfast.conf; do
		[ ! -e "$f" ] || echo "$f"; done`)
	if left = strings.TrimSpace(left); left != "" {
		t.Errorf("these files are left:\n%s", left)
	}
	f.checkServersNotRestarted(t, "after the purge on db3", others)
	f.waitPromoted(t, "db1", "db1", "db2")
	f.runSQL(t, "db1", createPulseTable)
	f.waitService(t, "db1", "after the purge on db3")
}
