//go:build lab

package cluster

import (
	"context"
	"path"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
)

// testRouted tests a cluster with ADDRESS=none in a routed lab. Each step can run alone, and after a failed one.
func testRouted(t *testing.T) {
	f := useRoutedLab(t)
	var rebooted string // the step successor saves a power cut if an earlier step has made one
	f.runRoutedSteps(t, []step{
		{"status", testRoutedStatus},
		{"planned-move", testRoutedMove},
		{"flush-ruleset", testFlushedRuleset},
		{"alter", testRoutedAlter},
		{"kill", testRoutedKill},
		{"power-cut", func(t *testing.T, f *fixture) { rebooted = f.cutPowerBehindProxy(t) }},
		{"successor", func(t *testing.T, f *fixture) { testRebootedSuccessor(t, f, rebooted) }},
		{"cut-off-without-proxy", testHolderCutOffWithoutProxy},
		{"pause-without-proxy", testPausedHolderWithoutProxy},
		{"cut-off-with-proxy", testHolderCutOffWithProxy},
	})
}

// runRoutedSteps runs each step as a subtest, and repairs the cluster after a failed one.
func (f *fixture) runRoutedSteps(t *testing.T, steps []step) {
	t.Helper()
	for _, s := range steps {
		result := runTimed(t, s.name, func(t *testing.T) {
			defer f.saveLogs(t, "routed-"+s.name)
			defer f.logComponents(t)
			s.run(t, f)
		})
		results.AddStep(path.Base(t.Name()), result)
		if !result.Passed {
			must(t, f.restoreHealth(t.Context(), t))
		}
	}
}

// testRoutedFaults is testProxyFaults in a routed lab. There, chaos finds the writer through the proxy, too.
func testRoutedFaults(t *testing.T) {
	f := useRoutedLab(t)
	f.startProxy(t, proxyAddress, "--metrics", proxyMetricsAddress, chaosAccountOption(t))
	f.checkFaultsBehindProxy(t)
}

func testRoutedStatus(t *testing.T, f *fixture) {
	f.waitWriterPort(t, f.waitCalm(t, vip))
	f.waitSuccessor(t, vip)
	for _, node := range lab.NodeNames() {
		t.Log(f.waitClusterStatus(t, node, verdict.OK, "Clients can commit").Summary)
		f.checkExit(t, node, 0, "holdfast-cluster check")
	}
}

// measureFailover causes a fault of the holder while a client pays through the proxy, and returns the old holder. The client
// must get no error. rejoin waits until that node is back; start is the last start ID of its server before the fault.
func (f *fixture) measureFailover(
	t *testing.T, name string, fault func(holder, successor string), rejoin func(node, start string),
) string {
	t.Helper()
	f.waitCalm(t, vip)
	f.startProxy(t, proxyAddress)
	p := f.startPayments(t, "golang", 1)
	holder, successor, _ := f.waitSuccessor(t, vip)
	start := f.serverStartIDs(t)[holder]
	fault(holder, successor)
	f.waitAddress(t, successor, vip, "leased", "started")
	p.waitForPayments(t)
	t.Logf("FIGURE %s, until the successor serves: %v", name, p)
	rejoin(holder, start)
	f.waitWriterPort(t, f.waitCalm(t, vip))
	history := f.verifyPayments(t, p, lab.NodeNames()...)
	t.Logf("FIGURE %s, until the cluster is healthy: %v", name, history)
	p.checkNoErrors(t, history.Errors, history.Conflicts)
	return holder
}

func testRoutedMove(t *testing.T, f *fixture) {
	f.measureFailover(t, "planned move", func(_, successor string) { f.moveFloatingIPTo(t, successor) }, func(string, string) {})
}

func testRoutedKill(t *testing.T, f *fixture) {
	f.measureFailover(t, "kill", func(holder, _ string) {
		f.run(t, holder, "systemctl", "kill", "--kill-whom=main", "--signal=KILL", "mariadb.service")
	}, func(node, start string) { f.waitRestarted(t, node, start) })
}

// cutPowerBehindProxy cuts the power of the holder, and returns that node when fencing has rebooted it.
func (f *fixture) cutPowerBehindProxy(t *testing.T) string {
	t.Helper()
	return f.measureFailover(t, "power cut", func(holder, _ string) { f.powerOff(t, holder) },
		func(node, start string) { f.waitRebooted(t, node, start) })
}

// testRebootedSuccessor lets a node take over that has lost its power. A boot removes the inner network and the rules of
// the port. If rebooted is "", the test first cuts the power of a node.
func testRebootedSuccessor(t *testing.T, f *fixture, rebooted string) {
	if rebooted == "" {
		rebooted, _ = f.holder(t)
		cutPowerOfHolder(t, f)
	}
	if f.waitCalm(t, vip) == rebooted {
		f.moveFloatingIPTo(t, otherNode(rebooted))
	}
	holder := f.waitCalm(t, vip)
	third := slices.DeleteFunc(lab.NodeNames(), func(n string) bool { return n == holder || n == rebooted })[0]
	runAtEnd(t, func(ctx context.Context) error {
		_, err := f.Exec(ctx, third, "crm_resource", "--clear", "--resource=vip")
		return err
	})
	f.run(t, holder, "crm_resource", "--ban", "--resource=vip", "--node="+third)
	f.waitSuccessor(t, vip, third)
	f.throughProxy(t, func() []string {
		f.checkPausedHolder(t, vip)
		f.waitWriterPort(t, rebooted)
		return lab.NodeNames()
	})
}

// testFlushedRuleset removes all rules of the holder, as a reload of its firewall does.
func testFlushedRuleset(t *testing.T, f *fixture) {
	holder := f.waitCalm(t, vip)
	f.waitWriterPort(t, holder)
	servers := f.serverStartIDs(t)
	f.run(t, holder, "nft", "flush", "ruleset")
	f.waitWriterPort(t, holder)
	f.checkServersNotRestarted(t, "after the flush", servers)
}

// testRoutedAlter adds an index to a table that is large enough for a job, while a client pays through the proxy.
func testRoutedAlter(t *testing.T, f *fixture) {
	shop := schemaLab{fixture: f}
	_, others := shop.fillShop(t, fewOrders)
	f.throughProxy(t, func() []string {
		shop.alter(t, others[0], "node-by-node", addCreatedIndex)
		f.waitWriterPort(t, f.waitCalm(t, vip))
		return lab.NodeNames()
	})
	for _, node := range lab.NodeNames() {
		if table := f.runSQL(t, node, "SHOW CREATE TABLE shop.orders"); !strings.Contains(table, "KEY `by_created`") {
			t.Errorf("%s lacks the index: %s", node, table)
		}
	}
	f.runOnHolder(t, "DROP DATABASE shop; DROP DATABASE model")
}
