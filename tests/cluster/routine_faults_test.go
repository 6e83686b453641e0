//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// faultCases are faults of the network, of packages and of joining nodes. The cluster must recover
// without an operator.
func faultCases() []routineCase {
	return []routineCase{
		{name: "killed-during-sst", expected: "a server that is killed while another one is the donor of an SST recovers", run: testServerKilledDuringSST},
		{name: "isolated-joiner", expected: "a joiner that loses the cluster during its SST is restarted and joins", run: testIsolatedJoiner},
		{name: "power-cut-during-ddl", expected: "the service returns after a power cut of all nodes during an ALTER TABLE", run: testPowerCutDuringDDL},
	}
}

// testReinstalledPacemaker installs the packages pacemaker and corosync again on the node with the
// floating IP, as an upgrade does. The node must not be fenced.
func testReinstalledPacemaker(t *testing.T, f *fixture) {
	f.downloadPackages(t, "pacemaker", "corosync")
	holder, others := f.holder(t)
	before := f.countFencings(t, others[0], holder)
	f.run(t, holder, "sh", "-c", "DEBIAN_FRONTEND=noninteractive dpkg --force-confold -i /var/tmp/pacemaker.deb /var/tmp/corosync.deb")
	f.waitHealthy(t, others[0])
	f.waitSynced(t)
	if now := f.countFencings(t, others[0], holder); now != before {
		t.Errorf("%s was fenced %d times, want 0", holder, now-before)
	}
}

// startSuspendedSST restarts the server of a node, which starts an SST, and returns when there is a
// donor. The donor sends no data before continueSST, because it waits in the compressor of
// wsrep_sst_mariabackup. undoAllChanges removes the compressor.
func (f *fixture) startSuspendedSST(t *testing.T, joiner, witness string) {
	t.Helper()
	f.putInStandby(t, joiner)
	f.forceSST(t, joiner)
	for _, donor := range lab.NodeNames() {
		f.changeNode(t, donor, `printf '#!/bin/sh\nuntil [ -e /run/continue-sst ]; do sleep 0.2; done\nexec cat\n' > /usr/local/bin/suspend-sst
			chmod 755 /usr/local/bin/suspend-sst
			printf '[sst]\ncompressor=/usr/local/bin/suspend-sst\n' > /etc/mysql/mariadb.conf.d/99-suspend-sst.cnf`,
			"rm -f /run/continue-sst /usr/local/bin/suspend-sst /etc/mysql/mariadb.conf.d/99-suspend-sst.cnf")
	}
	f.run(t, witness, "pcs", "node", "unstandby", joiner)
	f.waitDonor(t, joiner)
}

// waitDonor waits until a node is a donor, and returns its name.
func (f *fixture) waitDonor(t *testing.T, joiner string) (donor string) {
	t.Helper()
	waitUntil(t, f.timeout, "a donor for "+joiner, func(ctx context.Context) (string, bool) {
		for _, node := range lab.NodeNames() {
			if out, err := f.Exec(ctx, node, "mariadb", "-N", "-B", "-e", "SHOW STATUS LIKE 'wsrep_local_state_comment'"); err == nil && strings.Contains(out, "Donor") {
				donor = node
				return "", true
			}
		}
		return "none", false
	})
	return donor
}

// continueSST lets the donor of startSuspendedSST send its data.
func (f *fixture) continueSST(t *testing.T) {
	t.Helper()
	if err := f.runOnAllNodes(t.Context(), "touch", "/run/continue-sst"); err != nil {
		t.Fatal(err)
	}
}

// testServerKilledDuringSST kills the only server that is neither joiner nor donor.
func testServerKilledDuringSST(t *testing.T, f *fixture) {
	f.startSuspendedSST(t, "db3", "db1")
	donor := f.waitDonor(t, "db3")
	for _, node := range []string{"db1", "db2"} {
		if node != donor {
			f.killServer(t, node)
		}
	}
	f.continueSST(t)
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.undoAllChanges(t)
}

// blockGaleraPort drops the packets of Galera's group communication on a node, until undoChanges.
func (f *fixture) blockGaleraPort(t *testing.T, node string) {
	t.Helper()
	f.changeNode(t, node, `nft add table inet routine
		for hook in input output; do
			nft add chain inet routine $hook "{ type filter hook $hook priority 0; }"
			nft add rule inet routine $hook tcp dport 4567 drop
			nft add rule inet routine $hook tcp sport 4567 drop
		done`, "nft delete table inet routine || true")
}

// testIsolatedJoiner drops the Galera traffic of a joiner during its SST until the others have
// excluded it. Galera then needs a new state transfer, so the agent must restart the server after restart_after.
func testIsolatedJoiner(t *testing.T, f *fixture) {
	f.setServerParameter(t, "restart_after=10")
	f.startSuspendedSST(t, "db2", "db1")
	f.blockGaleraPort(t, "db2")
	f.waitPrimaryComponent(t, "db1", 2)
	f.run(t, "db2", "nft", "delete", "table", "inet", "routine")
	f.continueSST(t)
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.undoAllChanges(t)
}

// testPowerCutDuringDDL cuts the power of all nodes while they execute an ALTER TABLE. Until the
// statement has ended, Galera marks the data of each node as incomplete in grastate.dat. The
// cluster must recover by itself, with all acknowledged writes and the same table on all nodes.
func testPowerCutDuringDDL(t *testing.T, f *fixture) {
	f.runSQL(t, "db1", "CREATE OR REPLACE TABLE chaos.altered (id INT PRIMARY KEY)")
	for first := 0; first < 2_000_000; first += 250_000 { // so that the statement takes a few seconds
		f.runSQL(t, "db1", fmt.Sprintf("INSERT INTO chaos.altered SELECT seq + %d FROM chaos.seq_1_to_250000", first))
	}
	f.run(t, "db1", "systemd-run", "--quiet", "--collect", "--unit=routine-ddl",
		"mariadb", "-e", "ALTER TABLE chaos.altered ADD COLUMN added INT, ALGORITHM=COPY")
	for _, node := range lab.NodeNames() {
		waitUntil(t, f.timeout, "the ALTER TABLE on "+node, func(ctx context.Context) (string, bool) {
			state, err := f.Exec(ctx, node, "cat", grastateFile)
			return state, err == nil && strings.Contains(state, "uuid:    00000000-0000-0000-0000-000000000000")
		})
	}
	f.powerOff(t, lab.NodeNames()...)
	f.powerOn(t, lab.NodeNames()...)
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	const columns = "SHOW COLUMNS FROM chaos.altered"
	want := f.runSQL(t, "db1", columns)
	for _, node := range []string{"db2", "db3"} {
		if got := f.runSQL(t, node, columns); got != want {
			t.Errorf("%s and db1 have different tables:\n%s\n\n%s", node, got, want)
		}
	}
	f.runSQL(t, "db1", "DROP TABLE chaos.altered")
}

// testWrongPageSize starts a server with another innodb_page_size than its data have. pcs status
// must show the error message of the server.
func testWrongPageSize(t *testing.T, f *fixture) {
	f.putInStandby(t, "db3")
	f.addServerOption(t, "db3", "innodb_page_size=8k")
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.waitFailureReason(t, "db1", "db3", "page.?size")
	s, err := f.readStatus(t.Context(), "db1")
	if err != nil || !slices.Equal(s.Promoted(), []string{"db1", "db2"}) {
		t.Errorf("want promoted servers on db1 and db2, got %v %v", s, err)
	}
	f.undoChanges(t, "db3")
}
