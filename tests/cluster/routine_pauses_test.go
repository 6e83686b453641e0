//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// toleratedPause is TOLERATED_PAUSE of a new cluster.
const toleratedPause = 5 * time.Second

// pauseCases are faults after which servers are non-primary for a while.
func pauseCases() []routineCase {
	return []routineCase{
		{name: "short-outage", expected: "an outage of the whole network restarts no server, and moves no floating IP",
			run: testShortOutages},
		{name: "short-pause", expected: "a pause of a node fences no node, and restarts no server", run: testShortPauses},
		{name: "long-outage", expected: "after a longer outage of the whole network, the service returns by itself, without fencing",
			run: testLongOutage},
		{name: "galera-outage", expected: "servers that all stay non-primary stop for an election, and at once if one ends", run: inTurn(
			step{"all stay", testGaleraOutage},
			step{"one ends", testNonPrimaryThenKilled},
		)},
	}
}

// dropPackets drops all packets between the nodes for the given time.
func (f *fixture) dropPackets(t *testing.T, duration time.Duration) {
	t.Helper()
	forEachPair := func(change func(ctx context.Context, from, to string) error) {
		var changes sync.WaitGroup
		for _, from := range lab.NodeNames() {
			for _, to := range slices.DeleteFunc(lab.NodeNames(), func(n string) bool { return n == from }) {
				changes.Go(func() {
					if err := change(t.Context(), from, to); err != nil {
						t.Error(err)
					}
				})
			}
		}
		changes.Wait()
	}
	end := time.Now().Add(duration)
	forEachPair(f.Block)
	time.Sleep(time.Until(end))
	forEachPair(f.Unblock)
}

// unplugCables unplugs the cable of each node for the given time.
func (f *fixture) unplugCables(t *testing.T, duration time.Duration) {
	t.Helper()
	end := time.Now().Add(duration)
	for _, node := range lab.NodeNames() {
		unplugCable(t, f, node)
	}
	time.Sleep(time.Until(end))
	for _, node := range lab.NodeNames() {
		plugInCable(t, f, node)
	}
}

// pauseNode freezes all processes of a node for the given time.
func (f *fixture) pauseNode(t *testing.T, node string, duration time.Duration) {
	t.Helper()
	end := time.Now().Add(duration)
	if err := f.Freeze(t.Context(), node); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Until(end))
	if err := f.Thaw(t.Context(), node); err != nil {
		t.Fatal(err)
	}
}

func (f *fixture) countAllFencings(t *testing.T) (sum int) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		sum += f.countFencings(t, "db1", node)
	}
	return sum
}

// checkTolerated causes a fault, and fails the test if a node is fenced, a server is restarted, or Pacemaker records a
// failure. name is the start of the messages.
func (f *fixture) checkTolerated(t *testing.T, name string, fault func()) {
	t.Helper()
	servers, fenced, begin := f.serverStartIDs(t), f.countAllFencings(t), time.Now()
	fault()
	// An agent that wrongly gives up does so within the tolerated pause and five seconds.
	for end := time.Now().Add(toleratedPause + 7*time.Second); time.Now().Before(end); time.Sleep(time.Second) {
		if s, err := f.readStatus(t.Context(), "db1"); err != nil || len(s.Failures) > 0 {
			t.Fatalf("%s: pcs status shows a failure: %s %v", name, s.failureReasons(), err)
		}
	}
	f.waitSynced(t, lab.NodeNames()...)
	f.waitHealthy(t, "db1")
	f.waitService(t, "db1", "after "+name)
	waitUntil(t, f.timeout, "no unfit node after "+name, func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, "db1", "crm_mon", "--one-shot", "--include=none,attributes")
		return fmt.Sprint(out, err), err == nil && !strings.Contains(out, "unfit")
	})
	f.checkServersNotRestarted(t, name, servers)
	if now := f.countAllFencings(t); now != fenced {
		t.Errorf("%s: %d nodes were fenced", name, now-fenced)
	}
	summary, err := f.client.summarize(begin)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s: the client waited for %v, and wrote on %v", name, summary.interruption, summary.holders)
}

func testShortOutages(t *testing.T, f *fixture) {
	readers := []string{"192.168.205.81", "192.168.205.82", "192.168.205.83"}
	f.setReaders(t, readers...)
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "120")
	starts := f.lastStarts(t, readers...)
	for kind, cutNetwork := range map[string]func(*testing.T, time.Duration){"packets": f.dropPackets, "the carrier": f.unplugCables} {
		for _, duration := range []time.Duration{time.Second, toleratedPause} {
			name := fmt.Sprintf("a loss of %s for %v", kind, duration)
			f.checkTolerated(t, name, func() { cutNetwork(t, duration) })
			f.checkLastStarts(t, name, starts)
		}
	}
	f.setReaders(t)
	f.undoAllChanges(t)
}

func testShortPauses(t *testing.T, f *fixture) {
	for _, duration := range []time.Duration{2 * time.Second, toleratedPause} {
		_, others := f.holder(t)
		f.checkTolerated(t, fmt.Sprintf("a pause of %v of another node", duration), func() { f.pauseNode(t, others[0], duration) })
		holder, _ := f.holder(t)
		f.checkTolerated(t, fmt.Sprintf("a pause of %v of the holder", duration), func() { f.pauseNode(t, holder, duration) })
	}
}

// waitElection waits until the cluster is healthy again, and fails the test unless a node has bootstrapped it since begin.
func (f *fixture) waitElection(t *testing.T, begin time.Time) {
	t.Helper()
	f.waitService(t, "db1", "after the election")
	f.waitPromoted(t, "db1", lab.NodeNames()...)
	f.waitSynced(t, lab.NodeNames()...)
	if !slices.ContainsFunc(lab.NodeNames(), func(node string) bool { return f.hasBootstrapped(t, node, fmt.Sprintf("@%d", begin.Unix())) }) {
		t.Error("no node has bootstrapped the cluster")
	}
}

func testLongOutage(t *testing.T, f *fixture) {
	fenced, begin := f.countAllFencings(t), time.Now()
	for _, node := range lab.NodeNames() {
		unplugCable(t, f, node)
	}
	f.waitUnitsDown(t, lab.NodeNames()...)
	time.Sleep(time.Until(begin.Add(30 * time.Second))) // the least duration of the fault
	for _, node := range lab.NodeNames() {
		plugInCable(t, f, node)
	}
	f.waitElection(t, begin)
	if now := f.countAllFencings(t); now != fenced {
		t.Errorf("%d nodes were fenced, want none", now-fenced)
	}
}

// separateServers blocks Galera's traffic, but not that of Corosync, and waits until all nodes have published that they
// are non-primary.
func (f *fixture) separateServers(t *testing.T) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		f.blockGaleraPort(t, node)
	}
	waitUntil(t, f.timeout, "three non-primary nodes", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, "db1", "crm_mon", "--one-shot", "--include=none,attributes")
		return fmt.Sprint(out, err), err == nil && strings.Count(out, "unfit non-primary") == 3
	})
}

// waitServersReplaced waits until no server of before, a result of serverStartIDs, runs any more.
func (f *fixture) waitServersReplaced(t *testing.T, before map[string]string) {
	t.Helper()
	waitUntil(t, f.timeout, "the end of all non-primary servers", func(context.Context) (string, bool) {
		now := f.serverStartIDs(t)
		return fmt.Sprint(now), !slices.ContainsFunc(lab.NodeNames(), func(node string) bool { return now[node] == before[node] })
	})
}

func testGaleraOutage(t *testing.T, f *fixture) {
	begin, servers := time.Now(), f.serverStartIDs(t)
	f.separateServers(t)
	f.waitServersReplaced(t, servers)
	f.undoAllChanges(t)
	f.waitElection(t, begin)
}

// testNonPrimaryThenKilled tolerates a pause that outlasts the test, so that only the end of the server can cause the
// election.
func testNonPrimaryThenKilled(t *testing.T, f *fixture) {
	f.setServerParameter(t, "tolerated_pause=3600")
	holder, _ := f.holder(t)
	begin, servers := time.Now(), f.serverStartIDs(t)
	f.separateServers(t)
	f.killServer(t, holder)
	f.undoAllChanges(t)
	f.waitServersReplaced(t, servers)
	f.waitElection(t, begin)
}
