//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// bootstrapCases are cases in which no server runs, and one node must bootstrap the cluster.
func bootstrapCases() []routineCase {
	return []routineCase{
		{name: "custom-execstart", expected: "the server starts with the settings of the administrator in its unit, except Restart=always",
			run: inTurn(
				step{"start", testCustomExecStart},
				step{"all servers are killed", testRestartAlways},
			)},
		{name: "damaged-node", expected: "the other nodes wait for a damaged node, pcs status shows that, and galera-ignore ends it at once", run: testDamagedNode},
		{name: "galera-new-cluster", expected: "a stopped cluster can be started with galera_new_cluster in maintenance mode", run: testGaleraNewCluster},
		{name: "foreign-data", expected: "a node with the data of another cluster does not join, and keeps its data", run: testForeignData},
		{name: "chosen-node", expected: "a transient galera-bootstrap chooses the node that bootstraps", run: testChosenNode},
		{name: "chosen-node-with-old-data", expected: "nodes with newer data than the chosen one keep them, and join after the steps of the guide", run: testChosenNodeWithOldData},
		{name: "manual-server", expected: "after the steps of the guide, the cluster has the data of a server that an operator has started", run: testManualServer},
		{name: "permanent-bootstrap", expected: "a permanent galera-bootstrap has no effect, and pcs status shows the command that deletes it", run: testPermanentBootstrap},
		{name: "permanent-ignore", expected: "a permanent galera-ignore has no effect, and pcs status shows the command that deletes it", run: testPermanentIgnore},
	}
}

// overrideFile is a drop-in of the unit mariadb.service.
const overrideFile = "/etc/systemd/system/mariadb.service.d/override.conf"

// overrideExecStart returns a shell script that sets ExecStart of mariadb.service in overrideFile.
func overrideExecStart(execStart string) string {
	return "mkdir -p $(dirname " + overrideFile + ")\ncat > " + overrideFile + " <<'END'\n[Service]\nExecStart=\nExecStart=" + execStart + "\nEND\nsystemctl daemon-reload"
}

// testCustomExecStart runs all servers with nice, a long start timeout and a limit for files, which the
// agent must keep when it bootstraps the cluster. It overrides only Restart=.
func testCustomExecStart(t *testing.T, f *fixture) {
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, overrideExecStart("/usr/bin/nice -n 3 /usr/sbin/mariadbd $MYSQLD_OPTS $_WSREP_NEW_CLUSTER $_WSREP_START_POSITION\n"+
			"TimeoutStartSec=1234\nLimitNOFILE=45678\nRestart=always"), "rm -f "+overrideFile)
	}
	f.stopServers(t)
	f.run(t, "db1", "pcs", "resource", "enable", "galera-clone")
	f.waitHealthy(t, "db1")
	for _, node := range lab.NodeNames() {
		settings := strings.Fields(f.run(t, node, "systemctl", "show", "mariadb", "--property=Restart,LimitNOFILE,TimeoutStartUSec", "--value"))
		slices.Sort(settings)
		if want := []string{"20min", "34s", "45678", "no"}; !slices.Equal(settings, want) {
			t.Errorf("mariadb.service on %s has the settings %q, want %q", node, settings, want)
		}
		if nice := strings.TrimSpace(f.run(t, node, "ps", "-o", "ni=", "-p", f.serverPID(t, node))); nice != "3" {
			t.Errorf("the server on %s runs with nice value %s, want 3 as in its unit", node, nice)
		}
	}
	f.undoAllChanges(t) // the next step replaces these servers
}

// testExecStartWithoutVariables gives the server of db3 an ExecStart without the variables of
// Debian's unit, with which the agent passes options. The status must name overrideFile, and the
// other servers must keep running.
func testExecStartWithoutVariables(t *testing.T, f *fixture) {
	f.putInStandby(t, "db3")
	before := f.serverStartIDs(t)
	f.changeNode(t, "db3", overrideExecStart("/usr/sbin/mariadbd"), "rm -f "+overrideFile)
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.waitFailureReason(t, "db1", "db3", `ExecStart= in \S*override\.conf.*; add it after \$MYSQLD_OPTS`)
	delete(before, "db3")
	now := f.serverStartIDs(t)
	delete(now, "db3")
	if fmt.Sprint(now) != fmt.Sprint(before) {
		t.Errorf("the servers of the other nodes were restarted: the IDs of the last starts are %v, were %v", now, before)
	}
	f.undoChanges(t, "db3")
	f.waitHealthy(t, "db1")
	f.waitNoFailedActions(t, "db1", beforeFailureTimeout)
}

// killAllServers sets maintenance mode, kills all servers at once and waits until they have
// stopped. Pacemaker acts only after endMaintenance.
func (f *fixture) killAllServers(t *testing.T) {
	t.Helper()
	f.run(t, "db1", "pcs", "property", "set", "maintenance-mode=true")
	if err := f.runOnAllNodes(t.Context(), "systemctl", "kill", "--kill-whom=main", "--signal=KILL", "mariadb.service"); err != nil {
		t.Fatal(err)
	}
	for _, node := range lab.NodeNames() {
		f.waitServerStopped(t, node)
	}
}

// endMaintenance ends the maintenance mode of the cluster.
func (f *fixture) endMaintenance(t *testing.T) {
	t.Helper()
	f.run(t, "db1", "pcs", "property", "set", "maintenance-mode=false")
}

// damageData overwrites the start of the system tablespace of a node, so that its server cannot
// start. The server must be stopped.
func (f *fixture) damageData(t *testing.T, node string) {
	t.Helper()
	const file, saved = "/var/lib/mysql/ibdata1", "/root/routine-ibdata1"
	f.changeNode(t, node, "head -c 1M "+file+" > "+saved+"; head -c 1M /dev/urandom | dd of="+file+" conv=notrunc status=none",
		"dd if="+saved+" of="+file+" conv=notrunc status=none")
}

// testDamagedNode kills all servers and damages the data of one. The other nodes must wait for it,
// because it may have the last write, until an operator sets galera-ignore. The damaged node did
// not have the floating IP, so no acknowledged write is lost.
func testDamagedNode(t *testing.T, f *fixture) {
	_, others := f.holder(t)
	damaged := others[1]
	healthy := slices.DeleteFunc(lab.NodeNames(), func(n string) bool { return n == damaged })
	f.killAllServers(t)
	f.damageData(t, damaged)
	f.endMaintenance(t)
	for _, node := range healthy {
		f.waitFailureReason(t, "db1", node, "cannot read the data of "+damaged+", which may be the newest; if lost: crm_attribute .* galera-ignore -v "+damaged)
	}
	if s, err := f.readStatus(t.Context(), "db1"); err != nil || len(s.Promoted()) > 0 {
		t.Errorf("the others did not wait for %s, which may have the last write: %v %v", damaged, s, err)
	}
	positions := f.run(t, healthy[0], "sh", "-ec", findTroubleshootingCommands(t, "galera-position"))
	if strings.Count(positions, "galera-position") < len(healthy) {
		t.Errorf("the command of the guide does not show the positions of %v:\n%s", healthy, positions)
	}
	f.run(t, healthy[0], "crm_attribute", "-N", healthy[0], "-l", "reboot", "-n", "galera-ignore", "-v", damaged)
	f.waitPromoted(t, "db1", healthy...)
	f.waitService(t, healthy[0], "after "+damaged+" was ignored")
	f.undoChanges(t, damaged)
	f.waitHealthy(t, "db1")
	f.waitNoFailedActions(t, "db1", beforeFailureTimeout)
}

// stopServersByHand sets maintenance mode, and stops the servers of nodes one after another. The last one
// may bootstrap the cluster. Before, it waits for the end of the monitors, which would report the stop as
// a failure.
func (f *fixture) stopServersByHand(t *testing.T, nodes ...string) {
	t.Helper()
	f.run(t, "db1", "pcs", "property", "set", "maintenance-mode=true")
	f.run(t, "db1", "pcs", "resource", "refresh", "galera-clone") // as in the handbook
	f.run(t, "db1", "crm_resource", "--wait", "--timeout=200s")
	f.waitNoArbitrator(t)
	for _, node := range nodes {
		f.run(t, node, "systemctl", "stop", "mariadb")
	}
}

// waitNoArbitrator waits until no node runs an arbitrator. In maintenance mode, the arbitrator
// leaves the cluster after 30 s.
func (f *fixture) waitNoArbitrator(t *testing.T) {
	t.Helper()
	waitUntil(t, f.timeout, "no attribute galera-arbitrator", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, "db1", "crm_mon", "-1A")
		return out, err == nil && !strings.Contains(out, "galera-arbitrator")
	})
}

// startServersByHand starts all servers in maintenance mode. The server of db1 must have stopped last.
func (f *fixture) startServersByHand(t *testing.T) {
	t.Helper()
	if state := f.run(t, "db1", "cat", grastateFile); !strings.Contains(state, "safe_to_bootstrap: 1") {
		t.Fatalf("db1 has stopped last, but is not safe to bootstrap:\n%s", state)
	}
	f.run(t, "db1", "timeout", "60", "galera_new_cluster")
	f.waitPrimaryComponent(t, "db1", 1)
	for _, node := range []string{"db2", "db3"} {
		f.run(t, node, "timeout", "200", "systemctl", "start", "mariadb")
	}
	f.waitSynced(t)
}

// testGaleraNewCluster starts a stopped cluster by hand, with the steps of ocf_holdfast_galera(7).
// db2 and db3 wait for db1, whose server stopped last, and which is in standby. Afterwards,
// Pacemaker must not restart the servers. The attributes of the bootstrap election must be deleted:
// with them, a node whose server restarts would bootstrap a second cluster.
//
// Then it stops and starts all servers in maintenance mode only, as most guides do. Without the standby,
// the unit of db1 still has the drop-in of the agent.
func testGaleraNewCluster(t *testing.T, f *fixture) {
	f.stopServersByHand(t, "db3", "db2", "db1")
	f.run(t, "db1", "pcs", "node", "standby", "db1")
	f.endMaintenance(t)
	for _, node := range []string{"db2", "db3"} {
		f.waitFailureReason(t, "db1", node, "db1, which may have the last writes")
	}

	f.run(t, "db1", "pcs", "property", "set", "maintenance-mode=true")
	f.waitNoArbitrator(t)
	f.startServersByHand(t)
	before := f.serverStartIDs(t)
	f.run(t, "db1", "pcs", "node", "unstandby", "db1")
	f.run(t, "db1", "pcs", "resource", "refresh", "galera-clone")
	f.run(t, "db1", "crm_resource", "--wait")
	f.endMaintenance(t)
	f.waitHealthy(t, "db1")
	f.checkServersNotRestarted(t, "after the end of the maintenance mode", before)
	f.checkNoElectionAttributes(t)

	for _, node := range []string{"db2", "db1"} {
		f.killServer(t, node)
		f.waitHealthy(t, "db1")
		f.waitSynced(t)
	}

	f.stopServersByHand(t, "db3", "db2", "db1")
	f.run(t, "db1", "test", "-e", "/run/systemd/system/mariadb.service.d/zz-holdfast.conf")
	f.startServersByHand(t)
	before = f.serverStartIDs(t)
	f.endMaintenance(t)
	f.run(t, "db1", "crm_resource", "--wait", "--timeout=200s")
	f.waitHealthy(t, "db1")
	f.checkServersNotRestarted(t, "after the end of the second maintenance mode", before)
	f.checkNoElectionAttributes(t)
}

// testForeignData starts db3 with the data of another cluster. db3 must not join, and must keep
// these data. It is in standby before the other servers stop: otherwise it might have the last
// writes, and the others would wait for it.
func testForeignData(t *testing.T, f *fixture) {
	f.putInStandby(t, "db3")
	f.stopServers(t)
	const foreign = "/srv/routine-foreign"
	f.changeNode(t, "db3", `rm -rf `+foreign+`; install -d -o mysql -g mysql `+foreign+`
		mariadb-install-db --no-defaults --user=mysql --datadir=`+foreign+` --skip-test-db >/dev/null
		mariadbd --user=mysql --datadir=`+foreign+` --socket=/tmp/routine.sock --pid-file=/tmp/routine.pid --wsrep-new-cluster --wsrep-cluster-name=foreign >/tmp/routine.log 2>&1 &
		for i in $(seq 300); do mariadb --socket=/tmp/routine.sock -e 'CREATE DATABASE foreign_data' 2>/dev/null && break; sleep 0.2; done
		mariadb-admin --socket=/tmp/routine.sock shutdown
		wait
		mount --bind `+foreign+` /var/lib/mysql`, unmountData)
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.run(t, "db1", "pcs", "resource", "enable", "galera-clone")
	f.waitPromoted(t, "db1", "db1", "db2")
	f.waitService(t, "db1", "without db3")
	f.waitFailureReason(t, "db1", "db3", "db3 has data of another cluster .*; to join with an SST, move the files out of /var/lib/mysql")
	f.run(t, "db3", "test", "-d", "/var/lib/mysql/foreign_data")
	f.undoInStandby(t, "db3")
}

// testChosenNode kills all servers and damages the data of one. Then the operator chooses the node
// that bootstraps, as in ocf_holdfast_galera(7).
func testChosenNode(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	damaged := others[0]
	f.killAllServers(t)
	f.damageData(t, damaged)
	f.endMaintenance(t)
	f.waitFailureReason(t, holder, holder, "cannot read the data of "+damaged)
	f.run(t, holder, "crm_attribute", "-N", holder, "-l", "reboot", "-n", "galera-bootstrap", "-v", "true")
	f.run(t, holder, "crm_attribute", "-N", holder, "-l", "reboot", "-n", "master-galera", "-v", "100")
	f.waitPromoted(t, holder, holder, others[1])
	f.waitService(t, holder, "after "+holder+" was chosen")
	f.undoAllChanges(t)
}

// testChosenNodeWithOldData chooses db3, whose server stopped first, to bootstrap. db1 and db2 have
// newer data. The agent cannot rename their data directories, because these are mount points, so it
// waits until the operator moves the data as in the guide.
func testChosenNodeWithOldData(t *testing.T, f *fixture) {
	f.run(t, "db1", "pcs", "resource", "disable", "vip", "--wait=60")
	f.putInStandby(t, "db3")
	f.stopServers(t)
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.run(t, "db3", "crm_attribute", "-N", "db3", "-l", "reboot", "-n", "galera-bootstrap", "-v", "true")
	f.run(t, "db1", "pcs", "resource", "enable", "galera-clone")
	moveData := findTroubleshootingCommands(t, "/var/lib/mysql-old")
	for _, node := range []string{"db1", "db2"} {
		f.waitFailureReason(t, "db3", node, "has transactions [0-9]+ to [0-9]+, which the cluster lacks;")
		f.changeNode(t, node, moveData, "rm -rf /var/lib/mysql-old")
	}
	f.run(t, "db1", "pcs", "resource", "enable", "vip")
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.undoAllChanges(t)
}

// testManualServer starts the server of db3 by hand while Pacemaker has stopped the resource there. Both sides
// have writes that the other one lacks, and db3 has more of them. The other nodes must not bootstrap beside
// this server. After the steps of the guide, all nodes must have the data of db3 only.
func testManualServer(t *testing.T, f *fixture) {
	f.run(t, "db1", "pcs", "resource", "disable", "vip", "--wait=60")
	f.run(t, "db1", "pcs", "resource", "ban", "galera-clone", "db3")
	f.waitServerStopped(t, "db3")
	f.runSQL(t, "db1", "CREATE DATABASE manual_others")
	f.stopServersByHand(t, "db2", "db1")
	f.run(t, "db3", "sed", "-i", "s/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/", grastateFile)
	f.run(t, "db3", "timeout", "200", "galera_new_cluster")
	f.runSQL(t, "db3", "CREATE DATABASE manual_db3; CREATE TABLE manual_db3.t (n INT AUTO_INCREMENT PRIMARY KEY);"+
		strings.Repeat("INSERT INTO manual_db3.t VALUES (NULL);", 50))
	f.endMaintenance(t)
	for _, node := range []string{"db1", "db2"} {
		f.waitFailureReason(t, "db1", node, "a server that Pacemaker did not start runs on db3; on db3 run: systemctl stop mariadb")
	}
	f.run(t, "db3", "sh", "-ec", findTroubleshootingCommands(t, "resource clear galera-clone db3"))
	moveData := findTroubleshootingCommands(t, "/var/lib/mysql-old")
	for _, node := range []string{"db1", "db2"} {
		f.waitFailureReason(t, "db3", node, "has transactions [0-9]+ to [0-9]+, which the cluster lacks;")
		f.changeNode(t, node, moveData, "rm -rf /var/lib/mysql-old")
	}
	f.waitPromoted(t, "db1", lab.NodeNames()...)
	f.run(t, "db1", "pcs", "resource", "enable", "vip")
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	for _, node := range lab.NodeNames() {
		if found := f.runSQL(t, node, "SHOW DATABASES LIKE 'manual%'"); found != "manual_db3" {
			t.Errorf("%s has the databases %q, want only manual_db3", node, found)
		}
	}
	f.runSQL(t, "db1", "DROP DATABASE manual_db3")
	f.undoAllChanges(t)
}

// lastCommitted returns the sequence number of the last transaction on a node. Its server must run.
func (f *fixture) lastCommitted(t *testing.T, node string) int {
	t.Helper()
	n, err := strconv.Atoi(f.runSQL(t, node, "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'WSREP_LAST_COMMITTED'"))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// waitWrites waits until the server of a node has committed 100 more transactions of the client.
func (f *fixture) waitWrites(t *testing.T, node string) {
	t.Helper()
	from := f.lastCommitted(t, node)
	waitUntil(t, f.timeout, "100 more writes", func(context.Context) (string, bool) {
		now := f.lastCommitted(t, node)
		return fmt.Sprintf("at %d, was at %d", now, from), now > from+100
	})
}

// testPermanentBootstrap sets a permanent galera-bootstrap for db3, stops its server, and later
// cuts the power of all nodes. If db3 bootstraps with its old data, chaos reports lost writes.
func testPermanentBootstrap(t *testing.T, f *fixture) {
	f.run(t, "db1", "pcs", "node", "attribute", "db3", "galera-bootstrap=true", "master-galera=100")
	if holder, _ := f.holder(t); holder == "db3" {
		f.moveFloatingIP(t)
	}
	f.run(t, "db1", "pcs", "property", "set", "maintenance-mode=true")
	f.run(t, "db3", "systemctl", "stop", "mariadb")
	f.waitWrites(t, "db1")
	f.powerOff(t, lab.NodeNames()...)
	f.powerOn(t, lab.NodeNames()...)
	f.waitStatus(t, "db1", "all nodes online and quorate", func(s clusterStatus) bool { return len(s.Online()) == 3 && s.Summary.Quorum.WithQuorum })
	f.endMaintenance(t)
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.waitFailureReason(t, "db1", "db3", "the permanent attribute galera-bootstrap has no effect; to delete it, run: crm_attribute -N db3")
}

// testPermanentIgnore sets a permanent galera-ignore, so that db1 would ignore db3, and cuts the
// power of db3 when only db3 has the last writes. If the others do not wait for db3, chaos reports
// lost writes.
func testPermanentIgnore(t *testing.T, f *fixture) {
	f.run(t, "db1", "crm_attribute", "-N", "db1", "-l", "forever", "-n", "galera-ignore", "-v", "db3")
	if holder, _ := f.holder(t); holder != "db3" {
		f.moveFloatingIPTo(t, "db3")
	}
	// Pacemaker must notice the end of this degraded server after maintenance mode.
	f.waitFailureReason(t, "db1", "db1", "the permanent attribute galera-ignore has no effect")
	f.run(t, "db1", "pcs", "property", "set", "maintenance-mode=true")
	f.runSQL(t, "db3", "SET GLOBAL wsrep_provider_options='pc.weight=3'") // db3 stays primary without the others
	for i, node := range []string{"db1", "db2"} {
		f.killServer(t, node)
		f.waitPrimaryComponent(t, "db3", 2-i)
	}
	f.waitWrites(t, "db3")
	f.powerOff(t, "db3")
	f.waitLost(t, "db1", "db3")
	f.endMaintenance(t)
	f.waitStatus(t, "db1", "all nodes online after the fencing of db3", func(s clusterStatus) bool { return len(s.Online()) == 3 })
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.waitFailureReason(t, "db1", "db1", "the permanent attribute galera-ignore has no effect; to delete it, run: crm_attribute -N db1")
}

// testLateOverride sets the operator's attributes although the cluster runs. In the next election,
// they would choose the old data of the node in standby.
func testLateOverride(t *testing.T, f *fixture) {
	f.putInStandby(t, "db3")
	f.waitArbitrator(t, "db1") // stop has ended, which also deletes these attributes
	for name, value := range map[string]string{"galera-bootstrap": "true", "galera-ignore": "db1"} {
		f.run(t, "db1", "crm_attribute", "-l", "reboot", "-N", "db3", "-n", name, "-v", value)
		waitUntil(t, f.timeout, "the deletion of "+name, func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, "db1", "attrd_updater", "--query", "--node", "db3", "--name", name)
			return out, err == nil && strings.Contains(out, `value=""`)
		})
	}
}
