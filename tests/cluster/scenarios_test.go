//go:build lab

package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// testScenarios runs the galera scenarios of ra-tester, the test program of the heartbeat agents,
// and then scenarios of this project. It leaves out those with a prepared transaction, which
// MariaDB 10.11 prevents.
func testScenarios(t *testing.T, f *fixture) {
	for _, scenario := range []struct {
		name string
		run  func(*testing.T, *fixture)
	}{
		{"a second setup changes nothing", testRepeatedSetup},
		{"the status names an invalid option of a server", testInvalidServerOption},
		{"a node without grastate.dat does not bootstrap", testMissingGrastate},
		{"forced bootstrap of a chosen node", testForcedBootstrap},
		{"forced stop of a server", testForcedStop},
		{"shutdown of a server with mariadb-admin", testManualShutdown},
		{"shutdown of an unmanaged server", testUnmanagedServer},
		{"clients write while a closed port keeps a node out", testNodeBehindClosedPort},
		{"a joiner is killed during its SST", testKilledJoiner},
		{"an SST takes longer than the promotion may", testLongStateTransfer},
		{"accounts are created while a node joins with SST", testAccountsDuringSST},
		{"the status shows desynced and read-only servers", testNodeStates},
		{"one node does not have the interface of a floating IP", testMissingInterface},
		{"pcs rejects invalid parameters", testAgentValidation},
	} {
		if !t.Run(scenario.name, func(t *testing.T) { defer f.logComponents(t); scenario.run(t, f) }) {
			t.Fatalf("the other scenarios need a healthy cluster, but %q failed", scenario.name)
		}
	}
}

// testMissingGrastate deletes grastate.dat on the node with the oldest position while the servers
// are stopped. This node must not bootstrap. A node with the newest position may do so without the
// file.
func testMissingGrastate(t *testing.T, f *fixture) {
	f.stopServers(t)
	victim := f.nodesByPosition(t)[0]
	f.run(t, victim, "rm", grastateFile)
	since := strings.TrimSpace(f.run(t, victim, "date", "+%F %T"))
	f.startServers(t)
	if f.hasBootstrapped(t, victim, since) {
		t.Errorf("%s has bootstrapped without its grastate.dat", victim)
	}
}

// nodesByPosition returns the nodes sorted by the position of their data, the oldest first. All
// servers must be stopped.
func (f *fixture) nodesByPosition(t *testing.T) []string {
	t.Helper()
	seqnos := map[string]int{}
	for _, node := range lab.NodeNames() {
		seqnos[node] = f.lastSeqno(t, node)
	}
	t.Logf("seqnos of the stopped servers: %v", seqnos)
	return slices.SortedFunc(maps.Keys(seqnos), func(a, b string) int { return seqnos[a] - seqnos[b] })
}

// lastSeqno returns the seqno of the last transaction of a stopped server. If the server crashed or
// was killed during its shutdown, grastate.dat has the seqno -1, although the data may be the newest.
// Then lastSeqno runs InnoDB's crash recovery.
func (f *fixture) lastSeqno(t *testing.T, node string) int {
	t.Helper()
	text := strings.TrimSpace(f.run(t, node, "sed", "-n", "s/^seqno: *//p", grastateFile))
	if text == "-1" {
		t.Logf("the server on %s did not stop in order:\n%s", node,
			f.run(t, node, "journalctl", "--lines=30", "--unit=mariadb"))
		_, text, _ = strings.Cut(f.run(t, node, "galera_recovery"), ":") // --wsrep_start_position=UUID:SEQNO
		text, _, _ = strings.Cut(strings.TrimSpace(text), ",")           // a GTID may follow
	}
	seqno, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("read the seqno of %s: %v", node, err)
	}
	return seqno
}

// testForcedBootstrap chooses the node that bootstraps as the heartbeat agent documents it: while
// the resource is unmanaged, the operator sets the attributes of the node and promotes it with
// crm_resource.
func testForcedBootstrap(t *testing.T, f *fixture) {
	f.stopServers(t)
	nodes := f.nodesByPosition(t)
	chosen := nodes[2]
	for _, node := range nodes[:2] {
		f.run(t, "db1", "pcs", "resource", "ban", "galera-clone", node)
	}
	f.run(t, "db1", "pcs", "resource", "enable", "galera-clone", "--wait=120")
	f.run(t, "db1", "pcs", "resource", "unmanage", "galera")
	f.run(t, chosen, "crm_attribute", "--lifetime", "reboot", "--node", chosen, "--name", "galera-bootstrap", "--update", "true")
	f.run(t, chosen, "crm_attribute", "--lifetime", "reboot", "--node", chosen, "--name", "master-galera", "--update", "100")
	f.run(t, chosen, "crm_resource", "--force-promote", "-r", "galera")
	f.waitPrimaryComponent(t, chosen, 1)
	for _, name := range []string{"last-committed", "bootstrap", "no-grastate"} {
		if value := f.nodeAttribute(t.Context(), chosen, "galera-"+name); value != "" {
			t.Errorf("%s still has galera-%s=%s after its bootstrap", chosen, name, value)
		}
	}
	f.run(t, "db1", "pcs", "resource", "refresh", "galera")
	f.waitStatus(t, "db1", "the probe to find "+chosen+" promoted", func(s clusterStatus) bool { return slices.Equal(s.Promoted(), []string{chosen}) })
	f.run(t, "db1", "pcs", "resource", "clear", "galera-clone")
	f.run(t, "db1", "pcs", "resource", "manage", "galera")
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.checkRowCount(t, 1)
}

// testForcedStop stops a server with crm_resource --force-stop. Pacemaker must start it again,
// either after a failed monitor or because the promotion score is missing.
func testForcedStop(t *testing.T, f *fixture) {
	before := f.serverPID(t, "db2")
	f.run(t, "db2", "crm_resource", "--force-stop", "-r", "galera")
	f.waitServerPID(t, "db2", "a new server on db2", func(pid string) bool { return pid != "0" && pid != before })
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.checkNoElectionAttributes(t)
	f.run(t, "db1", "pcs", "resource", "cleanup")
}

// testManualShutdown shuts a server down with mariadb-admin. The monitor must fail, and Pacemaker
// must start a new server.
func testManualShutdown(t *testing.T, f *fixture) {
	before := f.serverPID(t, "db3")
	f.run(t, "db3", "mariadb-admin", "shutdown")
	f.waitStatus(t, "db1", "a failed monitor on db3", func(s clusterStatus) bool { return len(s.Reasons("db3")) > 0 })
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	if after := f.serverPID(t, "db3"); after == before {
		t.Errorf("the server on db3 is still process %s, which was shut down", after)
	}
	f.run(t, "db1", "pcs", "resource", "cleanup")
}

// testUnmanagedServer shuts a server down while its resource is unmanaged. Pacemaker must show
// that, but must not start the server. After an operator has started it, the next monitor must find
// it promoted.
func testUnmanagedServer(t *testing.T, f *fixture) {
	f.run(t, "db1", "pcs", "resource", "unmanage", "galera")
	f.run(t, "db2", "mariadb-admin", "shutdown")
	// Pacemaker shows an unmanaged resource as stopped, and not as failed.
	f.waitStatus(t, "db1", "the server on db2 to be shown as stopped", func(s clusterStatus) bool { return !slices.Contains(s.Promoted(), "db2") })
	if out, err := f.Exec(t.Context(), "db2", "systemctl", "is-active", "mariadb.service"); err == nil {
		t.Errorf("the unmanaged server was started: %s", out)
	}
	f.run(t, "db2", "systemctl", "start", "mariadb.service")
	f.waitSynced(t)
	f.run(t, "db1", "pcs", "resource", "cleanup", "galera")
	f.waitStatus(t, "db1", "the monitor to find db2 promoted", func(s clusterStatus) bool { return slices.Contains(s.Promoted(), "db2") })
	f.run(t, "db1", "pcs", "resource", "manage", "galera")
	f.waitHealthy(t, "db1")
	f.checkNoFailedActions(t)
}

// testNodeBehindClosedPort drops the packets with which a donor connects to a joiner for an IST. A donor
// would commit nothing meanwhile, so the join must wait.
func testNodeBehindClosedPort(t *testing.T, f *fixture) {
	holder := f.waitHealthy(t, "db1").Running("vip")[0]
	joiner := otherNode(holder)
	f.putInStandby(t, joiner)
	f.changeNode(t, joiner, `nft add table inet ist
		nft add chain inet ist input "{ type filter hook input priority 0; }"
		nft add rule inet ist input tcp dport 4568 drop`, "nft delete table inet ist")
	f.run(t, holder, "pcs", "node", "unstandby", joiner)
	f.waitStatusText(t, "TCP port 4568 of "+joiner+" is closed")
	f.runSQL(t, holder, "CREATE TABLE app.waiting (id INT PRIMARY KEY); INSERT INTO app.waiting VALUES (1); DROP TABLE app.waiting")
	f.undoChanges(t, joiner)
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	f.waitNoFailedActions(t, "db1", beforeFailureTimeout) // the message was one, which the agent must delete
}

// testKilledJoiner kills a server during its SST. The joiner must start a new SST, the donor must
// not fail, and Pacemaker's log must have the reason. The start operation does not fail, because
// Pacemaker would then ban the node.
func testKilledJoiner(t *testing.T, f *fixture) {
	f.runSQL(t, "db1", "CREATE TABLE app.large (id INT PRIMARY KEY, content LONGBLOB)")
	for n := range 8 { // 100 MB, so that the SST takes some seconds
		f.runSQL(t, "db1", fmt.Sprintf("INSERT INTO app.large SELECT %d, REPEAT(MD5(RAND()), 400000)", n))
	}
	f.putInStandby(t, "db3")
	f.forceSST(t, "db3")
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	killed := f.killJoiner(t, "db3")
	waitUntil(t, defaultTimeout, "the failed join in the log of db3", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, "db3", "grep", "-E", "could not join the cluster|ended while joining", "/var/log/pacemaker/pacemaker.log")
		return out, err == nil
	})
	s := f.waitHealthy(t, "db1")
	if now := f.serverPID(t, "db3"); now == killed {
		t.Errorf("the server on db3 is still process %s, which was killed", now)
	}
	for _, donor := range []string{"db1", "db2"} {
		if reasons := s.Reasons(donor); len(reasons) > 0 {
			t.Errorf("%s, which was not the joiner, has failed actions: %q", donor, reasons)
		}
	}
	f.waitSynced(t)
	f.checkRowCount(t, 1)
	f.run(t, "db1", "pcs", "resource", "cleanup")
}
