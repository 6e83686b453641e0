//go:build lab

package cluster

import (
	"slices"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// testPromises has one step for each promise. They share a cluster, because make test has no time for a second one.
func testPromises(t *testing.T) {
	f := startOldCluster(t, nil, "--interval", "250ms") // at the usual rate, the clients use a third of two cores
	f.runSteps(t, []step{
		{"rolling upgrade from the last release", testUpgradeFromLastRelease},
		{"one writer in a planned move", func(t *testing.T, f *fixture) {
			testDrainTimesOut(t, f)
			f.run(t, "db1", "crm_resource", "--clear", "--resource", "vip")
		}},
		{"equal nodes after DDL that computes values", testComputedValuesBecomeEqual},
		{"power cut of the holder, with the proxy, a replica and the record", testPowerCutWithReplica},
		{"restore of the cluster", testRestoreOfCluster},
	})
}

func testComputedValuesBecomeEqual(t *testing.T, f *fixture) {
	const sum = "SELECT SUM(CRC32(token)) FROM app.tokens"
	holder := f.waitCalm(t, vip)
	f.runSQL(t, holder, "USE app; CREATE TABLE tokens (id INT PRIMARY KEY); INSERT INTO tokens SELECT seq FROM seq_1_to_3000")
	f.waitVote(t)
	f.waitEqual(t, sum, f.runSQL(t, holder, "ALTER TABLE app.tokens ADD token UUID DEFAULT UUID();"+sum))
	f.waitStatusCommand(t, holder, "differs from", false)
}

func testPowerCutWithReplica(t *testing.T, f *fixture) {
	r, holder := f.bootReplica(t), f.waitCalm(t, vip)
	f.runSQL(t, holder, createLogTable)
	r.setUpReplica(t, holder)
	r.startWriter(t, insertLog)
	r.waitReplica(t)
	withProxy(testRecordedPowerCut)(t, f)
	r.compare(t)
	must(t, f.RemoveMachine(t.Context(), r.replica))
}

func testRestoreOfCluster(t *testing.T, f *fixture) {
	node, transaction := f.dropBackedUpOrders(t)
	f.runBackupCommand(t, node, "restore", "cluster", "--before", transaction, "--yes")
	f.replaceOtherData(t, node)
	f.checkRestoredOrders(t)
}

// testFailover checks that the cluster survives lost nodes and servers, and that no acknowledged write is lost.
func testFailover(t *testing.T) {
	runSteps(t, []step{
		// chaos requires a cluster without failed actions.
		{"chaos finds a lost row", func(t *testing.T, f *fixture) { testLostRow(t, f, newChaosDir(t, f)) }},
		{"standby of the node with the floating IP", testStandby},
		{"the server with the floating IP is killed", withProxy(testKilledHolder)},
		{"the package of the proxy", testProxyPackage},
		{"all servers are killed in turn, and the last one bootstraps", testServersKilledInTurn},
		{"all nodes lose their power at once", testPowerCutOfAllNodes},
	})
}

// testRecordedPowerCut is testPowerCut with crmbridge. Both other nodes must have the same record of it.
func testRecordedPowerCut(t *testing.T, f *fixture) {
	f.installCrmbridge(t)
	victim, others := f.holder(t)
	begin := time.Now()
	testPowerCut(t, f)
	var ids []string
	for _, node := range others {
		r := f.waitRecord(t, node, []string{"node-lost"}, begin)
		if r.Planned || r.Cause.Node != victim || r.From != victim || r.Interruption <= 0 {
			t.Errorf("%s has the record %+v, want an unplanned interruption by the loss of %s", node, r, victim)
		}
		ids = append(ids, r.ID)
	}
	if ids[0] == "" || len(slices.Compact(ids)) != 1 {
		t.Errorf("the records have the IDs %q, want one ID", ids)
	}
}

// testKilledHolder kills the server of the node with the floating IP while chaos writes. It must rejoin with IST.
func testKilledHolder(t *testing.T, f *fixture) {
	victim, others := f.holder(t)
	v := f.writeDuringFault(t, f.labctl, "--state", f.State(), "exec", victim, "--",
		"systemctl", "kill", "--kill-whom=main", "--signal=KILL", "mariadb.service")
	t.Logf("interruption %.2f s, %d writes acknowledged", v.Interruption.Seconds, v.Acknowledged)
	if v.Interruption.After == victim {
		t.Errorf("the clients waited for the server of %s, want a failover", victim)
	}
	f.waitHealthy(t, others[0])
	f.waitSynced(t)
	f.checkIST(t, victim)
	f.run(t, others[0], "pcs", "resource", "cleanup")
	f.waitHealthy(t, others[0])
}

// checkBackupAndRestore restores a dropped table.
func (f *fixture) checkBackupAndRestore(t *testing.T) {
	t.Helper()
	node, transaction := f.dropBackedUpOrders(t)
	f.runBackupGuide(t, node, "holdfast-backup restore table shop.orders --before "+guideTransaction, guideTransaction, transaction)
	f.checkRestoredOrders(t)
}

// dropBackedUpOrders drops a table. Some of its rows are only in the backup of node, and some only in the binary logs.
func (f *fixture) dropBackedUpOrders(t *testing.T) (node, transaction string) {
	t.Helper()
	f.runSQL(t, "db1", `CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY, price INT);
		INSERT INTO shop.orders SELECT seq, 1 FROM shop.seq_1_to_100`)
	node = f.prepareBackups(t)
	f.runSQL(t, node, `INSERT INTO shop.orders SELECT seq, 1 FROM shop.seq_101_to_150;
		UPDATE shop.orders SET price = 2 WHERE id <= 10; DELETE FROM shop.orders WHERE id = 100; DROP TABLE shop.orders`)
	return node, f.findTransaction(t, node, "drop table shop.orders")
}

func (f *fixture) checkRestoredOrders(t *testing.T) {
	t.Helper()
	for _, n := range lab.NodeNames() {
		const want = "149\t159"
		if got := f.runSQL(t, n, "SET wsrep_sync_wait=1; SELECT COUNT(*), SUM(price) FROM shop.orders"); got != want {
			t.Errorf("%s has %q as the number of rows and the sum of their prices, want %q", n, got, want)
		}
	}
}
