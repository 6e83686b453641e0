//go:build lab

package cluster

import (
	"strings"
	"testing"

	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
)

// writerPortCases begin with a floating IP, and end without one.
func writerPortCases() []routineCase {
	return []routineCase{{
		name: "to-writer-port", expected: "a cluster changes over to ADDRESS=none; no server restarts, and no client gets an error",
		run: testChangeToWriterPort, ownCluster: true,
	}}
}

// testChangeToWriterPort follows the steps of the guide for clouds.
func testChangeToWriterPort(t *testing.T, f *fixture) {
	migrate := func(key, value string) {
		for _, node := range lab.NodeNames() {
			must(t, f.Configure(t.Context(), node, map[string]string{key: value}))
		}
		f.runAction(t, "db1", true, "migrate")
	}
	before, holder := f.serverStartIDs(t), f.waitCalm(t, vip)
	direct := f.openSessionOn(t, holder, lab.FloatingIP+":3306")
	migrate("WRITER_PORT", lab.WriterPort)
	f.waitWriterPort(t, holder)
	direct.finish("SELECT 1")
	if <-direct.ended; direct.err != nil {
		t.Errorf("the opening of the port ended a connection to the floating IP: %v", direct.err)
	}

	f.startProxy(t, proxyAddress, "--cluster", nodeAddresses())
	p, checkSession := f.startPayments(t, "golang", 1), f.openProxySession(t)
	migrate("ADDRESS", "none")
	holder, others := f.holder(t)
	f.waitWriterPort(t, holder)
	checkSession(holder)
	f.moveFloatingIPTo(t, others[0])
	f.waitWriterPort(t, others[0])
	checkSession(others[0])
	history := f.verifyPayments(t, p, lab.NodeNames()...)
	p.checkNoErrors(t, history.Errors, history.Conflicts)

	for _, node := range lab.NodeNames() {
		if addresses := f.run(t, node, "ip", "-brief", "address"); strings.Contains(addresses, lab.FloatingIP) {
			t.Errorf("%s still has the floating IP:\n%s", node, addresses)
		}
		f.waitClusterStatus(t, node, verdict.OK, "Clients can commit")
	}
	f.checkExit(t, "db1", 0, "holdfast-cluster check")
	f.checkServersNotRestarted(t, "after the change-over", before)
	f.checkNoFailedActions(t)
}
