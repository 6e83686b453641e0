//go:build lab

package cluster

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/chaos/wait"
	"holdfast/tests/lab"
)

// testRoutedBench measures the proxy with a list of nodes. It asserts no figure, because the machine may be busy.
func testRoutedBench(t *testing.T) {
	b := proxyBench{useRoutedLab(t), t.TempDir()}
	b.startProxy(t, proxyAddress, "--metrics", proxyMetricsAddress)
	b.runOnHolder(t, "CREATE OR REPLACE DATABASE app_bench; CREATE TABLE app_bench.pulse (id SERIAL)")
	if out, err := b.sysbench(t, proxyRoute, "oltp_read_write", "prepare").CombinedOutput(); err != nil {
		t.Fatalf("sysbench prepare: %v\n%s", err, out)
	}
	// With the holder's own address, the proxy works as with a floating IP: without a lease, and without the rules of the port.
	const singlePort = "3308"
	single := b.startProxy(t, "127.0.0.1:"+singlePort, "--cluster", nodeAddress(b.waitCalm(t, vip)))
	reads := b.measureRates(t, "oltp_point_select", proxyRoute, []string{"--mysql-host=127.0.0.1", "--mysql-port=" + singlePort})
	must(t, single.Kill())

	moveWriter := func(t *testing.T, f *fixture) { f.moveFloatingIPTo(t, otherNode(f.waitCalm(t, vip))) }
	// With the delay, the fixed rate of measureLongestWait is more than two cores can commit, so it would measure a queue.
	measureWait := func(fault func(*testing.T, *fixture)) string {
		b.waitCalm(t, vip)
		b.waitSuccessor(t, vip)
		return fmt.Sprintf("%.2f", b.measureGaps(t, fault, proxyAddress)[0].Seconds())
	}
	var moves, kills []string
	for range benchRounds {
		moves = append(moves, measureWait(moveWriter))
		kills = append(kills, measureWait(killHolder))
	}
	b.enableLoadBalancers(t)
	var cuts []string
	for range benchRounds {
		t.Run("power-cut", func(t *testing.T) {
			holder, _, _ := b.waitSuccessor(t, vip)
			b.runOnEachNode(t, enableHealthChecks) // a boot ends them
			b.startHAProxyWith(t, clustercheckBalancer(holder))
			time.Sleep(8 * time.Second) // until its third check, HAProxy gives a server up at the first failure
			gaps := b.measureGaps(t, cutPowerOfHolder, proxyAddress, "127.0.0.1:"+haproxyPort)
			cuts = append(cuts, fmt.Sprintf("%.2f s and %.2f s", gaps[0].Seconds(), gaps[1].Seconds()))
		})
	}
	b.undoAllChanges(t)
	b.purgeCrmbridge(t)
	b.runOnHolder(t, "DROP DATABASE app_bench")

	table := "| | measured |\n|---|---|\n" +
		fmt.Sprintf("| point reads, against the proxy with one address | %.2f times (%.0f and %.0f a second) |\n",
			reads[0]/reads[1], reads[0], reads[1]) +
		fmt.Sprintf("| longest wait: planned move | %s s |\n", strings.Join(moves, ", ")) +
		fmt.Sprintf("| longest wait: server killed | %s s |\n", strings.Join(kills, ", ")) +
		fmt.Sprintf("| power cut: through the proxy, and through HAProxy with `clustercheck` | %s |\n", strings.Join(cuts, "; "))
	fmt.Print("\n" + table + "\n")
	publish(t, "routed", "test-all ONLY=bench-routed", "\n"+table+"\n")
}

// nodeAddress returns the own address of a node.
func nodeAddress(node string) string {
	nodes := lab.Nodes()
	return nodes[slices.IndexFunc(nodes, func(n lab.Node) bool { return n.Name == node })].Address
}

// clustercheckBalancer returns the usual section of HAProxy for Galera: one active node, and an HTTP check every 2 s. The active
// node is the holder, so that one power cut hits both ways.
func clustercheckBalancer(active string) string {
	section := " option httpchk\n default-server check port 9200 inter 2s rise 3 fall 3 on-marked-down shutdown-sessions\n"
	for _, n := range lab.Nodes() {
		role := map[bool]string{false: "backup"}[n.Name == active]
		section += fmt.Sprintf(" server %s %s %s\n", n.Name, net.JoinHostPort(n.Address, "3306"), role)
	}
	return section
}

// measureGaps writes through each address during a fault, and returns the longest time between two acknowledged writes of each.
func (b proxyBench) measureGaps(t *testing.T, fault func(*testing.T, *fixture), addresses ...string) []time.Duration {
	t.Helper()
	const pause, afterGap = 10 * time.Millisecond, 50 // writes; the later ones would measure the boot of the node
	const shortestGap = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), defaultTimeout)
	defer cancel()
	gaps := make([]time.Duration, len(addresses))
	var ready, writers sync.WaitGroup
	for i, address := range addresses {
		db := b.openOutside(t, address, proxyUser)
		ready.Add(1)
		writers.Go(func() {
			defer db.Close()
			signalReady := sync.OnceFunc(ready.Done)
			defer signalReady()
			var last time.Time
			defer func() { gaps[i] = max(gaps[i], time.Since(last)) }() // a client that has not recovered
			for written := 0; written < afterGap && wait.For(ctx, pause); {
				if _, err := db.ExecContext(ctx, "INSERT INTO app_bench.pulse VALUES ()"); err != nil {
					continue
				}
				if !last.IsZero() {
					gaps[i] = max(gaps[i], time.Since(last))
				}
				if last = time.Now(); gaps[i] > shortestGap {
					written++
				}
				signalReady()
			}
		})
	}
	ready.Wait()
	fault(t, b.fixture)
	cancel()
	writers.Wait()
	return gaps
}
