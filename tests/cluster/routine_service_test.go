//go:build lab

package cluster

import (
	"slices"
	"testing"

	"holdfast/tests/lab"
)

// serviceCases are cases in which an action of an administrator must not interrupt the service.
func serviceCases() []routineCase {
	return []routineCase{
		{name: "node-not-in-list", expected: "only a node that is not in wsrep_cluster_address fails to start", run: testNodeNotInAddressList},
		{name: "masked-unit", expected: "a server with a masked unit stops without fencing, and starts after the unit is unmasked", run: testMaskedUnit},
	}
}

// testNodeNotInAddressList removes db3 from the addresses of the galera resource, as if db3 was a
// new node that an operator forgot to add. db3 must fail with a reason, and the other servers must
// keep running.
func testNodeNotInAddressList(t *testing.T, f *fixture) {
	f.putInStandby(t, "db3")
	f.run(t, "db1", "pcs", "resource", "update", "galera", "wsrep_cluster_address=gcomm://192.168.205.71,192.168.205.72",
		"cluster_host_map=db1:192.168.205.71;db2:192.168.205.72")
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "200") // this may restart the servers
	f.waitPromoted(t, "db1", "db1", "db2")
	f.waitService(t, "db1", "with a list of two nodes")
	before := f.serverStartIDs(t)
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.waitFailureReason(t, "db1", "db3", "db3 is not in wsrep_cluster_address .*; add it there, or set cluster_host_map")
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "60")
	f.checkServersNotRestarted(t, "after the failed start of db3", before)
	f.waitPromoted(t, "db1", "db1", "db2")
	f.waitService(t, "db1", "after the failed start of db3")
}

// testMaskedUnit masks mariadb.service on all nodes and puts a node into standby. Its server must
// stop without fencing, and start again after the unit is unmasked.
func testMaskedUnit(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	before := f.countFencings(t, others[0], holder)
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, "systemctl mask mariadb", "systemctl unmask mariadb")
	}
	f.run(t, others[0], "pcs", "node", "standby", holder)
	f.waitService(t, others[0], "with the masked unit of "+holder+" stopped")
	f.waitStatus(t, others[0], "the server on "+holder+" to stop", func(s clusterStatus) bool {
		return !slices.Contains(s.Promoted(), holder) && len(s.Promoted()) == 2
	})
	if now := f.countFencings(t, others[0], holder); now != before {
		t.Fatalf("%s was fenced %d times, want 0", holder, now-before)
	}
	f.run(t, others[0], "pcs", "node", "unstandby", holder)
	f.waitFailureReason(t, others[0], holder, "mariadb.service is masked; run: systemctl unmask mariadb")
	f.undoAllChanges(t)
	f.waitHealthy(t, others[0])
	f.waitNoFailedActions(t, others[0], beforeFailureTimeout)
}
