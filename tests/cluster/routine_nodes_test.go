//go:build lab

package cluster

import (
	"context"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// nodeCases add, replace and remove nodes with the commands of the guide nodes.md.
func nodeCases() []routineCase {
	return []routineCase{
		{name: "node-added", expected: "a fourth node joins, also after a power cut, and no other server restarts", run: testAddNode},
		{name: "node-replaced", expected: "a new machine replaces a lost node, and no other server restarts", run: testReplaceNode},
		{name: "node-removed", expected: "the node with the floating IP is removed, and no other server restarts", run: testRemoveNode},
	}
}

// The blocks of commands in the guide, in their order.
const (
	addBlock = iota
	replaceBlock
	removeBlock
	blockCount
)

// runNodesGuide runs a block of commands of the guide on several nodes, one after another. where
// has their names. script is runOnce or runWithKills. The guide uses db4 as the name of the changed
// node; runNodesGuide replaces it by node.
func (f *fixture) runNodesGuide(t *testing.T, script string, block int, node string, where ...string) {
	t.Helper()
	guide := readGuideBlocks(t, "nodes.md", blockCount)
	commands := strings.ReplaceAll(guide[block].commands, lab.Spare().Name, node)
	for _, on := range where {
		ctx, cancel := context.WithTimeout(t.Context(), 3*defaultTimeout)
		out, err := f.Exec(ctx, on, "sh", "-ec", script, "sh", commands)
		cancel()
		t.Logf("%s: %s%s", on, commands, out)
		if err != nil {
			t.Fatal(err)
		}
	}
}

// prepareMachine waits until a new machine has booted, installs the packages on it, and writes the
// settings of holdfast-cluster.
func (f *fixture) prepareMachine(t *testing.T, node string, settings map[string]string) {
	t.Helper()
	if _, err := f.WaitBooted(t.Context(), node); err != nil {
		t.Fatal(err)
	}
	if err := f.Install(t.Context(), node, f.options.Debs...); err != nil {
		t.Fatal(err)
	}
	if err := f.Configure(t.Context(), node, settings); err != nil {
		t.Fatal(err)
	}
}

// prepareSpare creates the machine of db4, and writes it into the settings of all four nodes.
func (f *fixture) prepareSpare(t *testing.T) {
	t.Helper()
	added := lab.Spare()
	if err := f.CreateMachine(t.Context(), added.Name); err != nil {
		t.Fatal(err)
	}
	var nodes []string
	for _, n := range append(lab.Nodes(), added) {
		nodes = append(nodes, n.Name+"="+n.Address)
	}
	settings := clusterSettings()
	settings["NODES"] = strings.Join(nodes, " ")
	settings["FENCE_OPTIONS_"+added.Name] = "systems_uri=/redfish/v1/Systems/" + added.Name
	f.prepareMachine(t, added.Name, settings)
	for _, node := range lab.NodeNames() {
		if err := f.Configure(t.Context(), node, settings); err != nil {
			t.Fatal(err)
		}
	}
}

// unlistSpare is a shell script that deletes db4 from the settings of a node.
const unlistSpare = "sed -i -e /^FENCE_OPTIONS_db4=/d -e 's/ db4=[0-9.]*//' " + settingsFile

// addNode adds db4 to the cluster as its fourth node. script is runOnce or runWithKills. When the
// test ends, the machine is removed, and the lab is replaced if the cluster still has four nodes.
func (f *fixture) addNode(t *testing.T, script string) {
	t.Helper()
	added := lab.Spare()
	t.Cleanup(func() { // the other cases need a cluster of three nodes
		ctx := context.WithoutCancel(t.Context())
		if err := f.RemoveMachine(ctx, added.Name); err != nil {
			t.Errorf("remove the machine of %s: %v", added.Name, err)
		}
		if _, missing := f.Exec(ctx, "db1", "grep", "-q", added.Name+"=", "/etc/holdfast/cluster.conf"); missing == nil {
			if err := f.replaceLab(ctx, t); err != nil {
				t.Errorf("create a new cluster for the next case: %v", err)
			}
		}
	})
	f.measurePlannedMove(t)
	f.prepareSpare(t)
	before, neededBefore, begin := f.serverStartIDs(t), f.needsRestart(t), time.Now()
	f.runNodesGuide(t, script, addBlock, added.Name, added.Name)
	if script == runWithKills {
		f.run(t, "db1", "sh", "-ec", killPcsDuringAdd, "sh", added.Name)
	}
	f.runNodesGuide(t, script, addBlock, added.Name, lab.NodeNames()...)
	f.checkServersNotRestarted(t, "after "+added.Name+" was added", before)
	f.checkFourthNode(t)
	f.checkInterruption(t, "after "+added.Name+" was added", begin, 0)
	if !neededBefore && f.needsRestart(t) {
		t.Error("holdfast-cluster check requests a restart of db1, although only the addresses of the nodes have changed")
	}
}

// killPcsDuringAdd is a shell script that runs holdfast-cluster add for the node $1. It kills the
// command together with pcs as soon as this node has the new corosync.conf. Then Corosync may still
// use the old list of nodes.
const killPcsDuringAdd = `systemd-run --quiet --collect --unit=interrupted-add holdfast-cluster add "$1"
until grep -q "name: $1" /etc/corosync/corosync.conf; do
	systemctl is-active --quiet interrupted-add || { journalctl --output=cat --unit=interrupted-add; exit 1; }
	sleep 0.02
done
systemctl kill --signal=KILL interrupted-add`

// needsRestart reports whether holdfast-cluster check finds that the server of db1 must be
// restarted to use its changed options.
func (f *fixture) needsRestart(t *testing.T) bool {
	t.Helper()
	return strings.Contains(f.runCheck(t.Context(), "db1"), "option files have changed")
}

// checkFourthNode waits until the servers of all four nodes are promoted and synced, and checks
// that a row that is written on db4 is on the others.
func (f *fixture) checkFourthNode(t *testing.T) {
	t.Helper()
	added := lab.Spare().Name
	f.waitPromoted(t, "db1", append(lab.NodeNames(), added)...)
	f.waitSynced(t, append(lab.NodeNames(), added)...)
	// chaos itself verifies its writes only on the other nodes.
	rows := f.runSQL(t, "db1", "SELECT COUNT(*) FROM chaos.writes")
	if f.runSQL(t, added, "SET SESSION wsrep_sync_wait=1; SELECT COUNT(*) >= "+rows+" FROM chaos.writes") != "1" {
		t.Errorf("%s has fewer rows than the %s that chaos has written", added, rows)
	}
	f.runSQL(t, added, "REPLACE INTO chaos.pulse VALUES (4, NOW(6))")
	written := f.runSQL(t, added, "SELECT at FROM chaos.pulse WHERE id = 4")
	for _, node := range lab.NodeNames() {
		if read := f.runSQL(t, node, "SET SESSION wsrep_sync_wait=1; SELECT at FROM chaos.pulse WHERE id = 4"); read != written {
			t.Errorf("%s has %q, but %s has written %q", node, read, added, written)
		}
	}
}

// removeNode removes db4 from the cluster with the commands of the guide. where has the nodes on
// which they run, in this order. script is runOnce or runWithKills. Afterwards, the configuration
// of the cluster must not contain db4, and its server must not be able to join.
func (f *fixture) removeNode(t *testing.T, script string, where ...string) {
	t.Helper()
	removed := lab.Spare().Name
	for _, node := range where {
		f.run(t, node, "sh", "-ec", unlistSpare)
	}
	maxMoves := 0
	if holder, _ := f.holder(t); holder == removed {
		maxMoves = 1
	}
	before, begin := f.serverStartIDs(t), time.Now()
	f.runNodesGuide(t, script, removeBlock, removed, where...)
	f.checkServersNotRestarted(t, "after "+removed+" was removed", before)
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.checkInterruption(t, "after "+removed+" was removed", begin, maxMoves)
	const left = "cibadmin --query --scope resources; cibadmin --query --scope constraints; crm_node --list; cat /etc/corosync/corosync.conf"
	if text := f.run(t, "db1", "sh", "-ec", left); strings.Contains(text, removed) {
		t.Errorf("the cluster still has %s:\n%s", removed, text)
	}
	f.run(t, removed, "sh", "-ec", "ls -d /var/lib/mysql/removed-*/chaos; ! systemctl is-active pacemaker corosync mariadb holdfast-arbitrator")
	// Start the removed server by hand. It may fail, but must not join.
	out, err := f.Exec(t.Context(), removed, "timeout", "60", "systemctl", "start", "mariadb")
	t.Logf("start of the removed server: %v %s", err, out)
	f.waitSynced(t)
	f.checkNoFailedActions(t)
}

// testAddNode adds db4, cuts its power, and removes it. It kills the commands after each change,
// and repeats them.
func testAddNode(t *testing.T, f *fixture) {
	f.addNode(t, runWithKills)
	added := lab.Spare().Name
	before, fenced := f.serverStartIDs(t), f.countFencings(t, "db1", added)
	f.powerOff(t, added)
	f.waitLost(t, "db1", added)
	f.checkFourthNode(t)
	if f.countFencings(t, "db1", added) == fenced {
		t.Errorf("%s was not fenced after its power cut", added)
	}
	f.checkServersNotRestarted(t, "after the power cut of "+added, before)
	f.removeNode(t, runWithKills, append([]string{added}, lab.NodeNames()...)...)
}

// testRemoveNode adds db4, moves the floating IP there, and removes db4. The commands run first on
// the nodes that stay.
func testRemoveNode(t *testing.T, f *fixture) {
	f.addNode(t, runOnce)
	removed := lab.Spare().Name
	f.checkIDs(t, append(lab.NodeNames(), removed)...)
	f.moveFloatingIPTo(t, removed)
	f.removeNode(t, runOnce, append(lab.NodeNames(), removed)...)
	f.checkIDs(t, lab.NodeNames()...)
}

// testReplaceNode replaces the machine of a node by a new one with empty disks. That is never db1,
// which has files for the other cases.
func testReplaceNode(t *testing.T, f *fixture) {
	f.measurePlannedMove(t)
	_, others := f.holder(t)
	lost, witness := others[1], others[0]
	before := f.serverStartIDs(t)
	if err := f.CreateMachine(t.Context(), lost); err != nil {
		t.Fatal(err)
	}
	// Fencing boots the new machine.
	f.waitStatus(t, witness, lost+" to be lost and fenced", func(s clusterStatus) bool {
		for _, n := range s.Nodes {
			if n.Name == lost {
				return !n.Online && !n.Unclean
			}
		}
		return false
	})
	f.prepareMachine(t, lost, clusterSettings())
	begin := time.Now()
	f.runNodesGuide(t, runWithKills, replaceBlock, lost, lost, witness)
	f.waitHealthy(t, witness)
	f.waitSynced(t)
	f.checkInterruption(t, "after "+lost+" was replaced", begin, 0)
	f.checkIDs(t, lab.NodeNames()...)
	now := f.serverStartIDs(t)
	for node, server := range before {
		if node != lost && now[node] != server {
			t.Errorf("the server of %s was restarted", node)
		}
	}
	f.checkNoFailedActions(t)
}
