//go:build lab

package cluster

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
	"holdfast/tests/lab/power"
	"holdfast/tests/mixed"
)

const (
	// comebackTimeout is the time for the cluster to come back after a round. A node with three failures is
	// banned for two minutes, and an unfit server is restarted after five.
	comebackTimeout = 12 * time.Minute
	// abandonedAfter is the time after which a node without power counts as left off by its fence agent.
	abandonedAfter = 30 * time.Second
)

// testMixedFaults runs rounds of overlapping kills, partitions, pauses and power cuts, while clients write on
// all nodes and transfer amounts through the floating IP. After each round the cluster must come back by
// itself, with all acknowledged writes, equal data on all nodes and the right balances. Other clients book payments
// through the proxy, each of which must be booked once. The environment variable
// DURATION is the time in which rounds begin. SEED repeats the faults of an earlier run.
func testMixedFaults(t *testing.T) {
	duration, seed := testDuration(t, 4*time.Minute), testSeed(t)
	t.Logf("to repeat these faults: SEED=%d", seed)
	program := filepath.Join(t.TempDir(), "clients")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", program, "../mixed/clients").CombinedOutput(); err != nil {
		t.Fatalf("build the clients: %v\n%s", err, out)
	}
	f := startDefaultLab(t)
	f.runOnHolder(t, mixed.CreateTables())
	// The clients of the proxy wait longer than each comeback, so they must get no error but conflicts.
	f.startProxy(t, proxyAddress, "--metrics", proxyMetricsAddress, "--give-up-after", comebackTimeout.String())
	payments := f.startPayments(t, "golang", 2)
	var history mixed.History
	in := newInjector(f.Lab)
	for round, begin := 1, time.Now(); round == 1 || time.Since(begin) < duration; round++ {
		name := fmt.Sprintf("SEED=%d round %d", seed, round)
		clients := f.startMixedClients(t, program, round)
		injected := time.Now()
		faults, err := in.injectTogether(t.Context(), mixed.Schedule(seed, round, lab.NodeNames()))
		name += " at " + injected.Format(time.TimeOnly) + ": " + strings.Join(faults, "; ")
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		healed := time.Now()
		if err := f.pollComeback(t); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		comeback := time.Since(healed)
		report, err := clients.stop()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		history.Add(report)
		if err := f.pollVerdict(t.Context(), &history); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		// Not t.Log, because go test can hold the log of a parallel lab back.
		fmt.Printf("mixed-faults %s: no transfer for %.1f s, healthy after %.0f s; all %d writes and %d transfers so far are right\n",
			name, report.Interruption.Seconds(), comeback.Seconds(), history.Writes.Counts().Acknowledged, history.Transfers.Counts().Acknowledged)
		payments.waitForPayments(t)
	}
	payments.checkNoErrors(t, f.verifyPayments(t, payments, lab.NodeNames()...).Errors)
	t.Log(f.readProxyMetrics(t))
	in.checkHits(t)
}

// startDefaultLab is startLab with the settings of a new cluster, also beside another lab. It uses the lab of LAB if
// that is set.
func startDefaultLab(t *testing.T) *fixture {
	t.Helper()
	if os.Getenv("LAB") != "" {
		return newRoutineFixture(t, 1)
	}
	f := startBareNodes(t)
	if err := f.CreateCluster(t.Context(), nil, testWriter{t}); err != nil {
		t.Fatal(err)
	}
	if err := f.prepareCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	return f
}

// pollComeback waits until the cluster is healthy and synced. It repairs nothing but the power: a fault can
// end a fence agent after it has switched a node off, and before it switches the node on.
func (f *fixture) pollComeback(t *testing.T) error {
	t.Helper()
	return lab.WaitFor(t.Context(), comebackTimeout, "the cluster to come back by itself", func(ctx context.Context) (string, bool) {
		nodes, err := f.Status(ctx)
		if err != nil {
			return err.Error(), false
		}
		for _, n := range nodes {
			if power.State(n.Power) == power.Off && time.Since(n.Since) > abandonedAfter {
				t.Logf("fencing has left %s off; switching it on: %v", n.Name, f.PowerOn(ctx, n.Name))
			}
		}
		for _, node := range lab.NodeNames() {
			if found, ok := f.isBack(ctx, node); !ok {
				return node + ": " + found, false
			}
		}
		return "", true
	})
}

// isBack reports whether the cluster is healthy according to a node, and the node's server is synced.
func (f *fixture) isBack(ctx context.Context, node string) (found string, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	s, err := f.readStatus(ctx, node)
	if err != nil {
		return err.Error(), false
	}
	if !s.healthy() {
		return s.String(), false
	}
	out, err := f.Exec(ctx, node, "mariadb", "-N", "-B", "-e", "SHOW STATUS LIKE 'wsrep_local_state_comment'")
	return fmt.Sprint(out, err), strings.Contains(out, "Synced")
}

// pollVerdict returns an error if the data of the nodes are wrong. It reads them again for a while, because
// a server may execute a statement after its client has timed out, and Pacemaker may still restart a server.
func (f *fixture) pollVerdict(ctx context.Context, history *mixed.History) error {
	const attempts = 3
	var problems []string
	for range attempts {
		snapshots, err := f.pollSnapshots(ctx)
		if err != nil {
			return err
		}
		if problems = history.Judge(snapshots); len(problems) == 0 {
			return nil
		}
		time.Sleep(5 * time.Second)
	}
	return fmt.Errorf("the data are wrong:\n%s", strings.Join(problems, "\n"))
}

// pollSnapshots waits until it has read the data of each node.
func (f *fixture) pollSnapshots(ctx context.Context) (snapshots []mixed.Snapshot, err error) {
	for _, node := range lab.NodeNames() {
		var out string
		err := lab.WaitFor(ctx, comebackTimeout, "the data of "+node, func(ctx context.Context) (string, bool) {
			out, err = f.Exec(ctx, node, "mariadb", "-N", "-B", "-e", mixed.SnapshotQuery)
			return fmt.Sprint(err), err == nil
		})
		if err != nil {
			return nil, err
		}
		s, err := mixed.ParseSnapshot(node, out)
		if err != nil {
			return nil, err
		}
		snapshots = append(snapshots, s)
	}
	return snapshots, nil
}

// mixedClients is the running program tests/mixed/clients.
type mixedClients struct {
	cmd    *exec.Cmd
	input  io.Closer
	output *bufio.Reader
}

// startMixedClients starts the clients of a round, and returns when each has succeeded once.
func (f *fixture) startMixedClients(t *testing.T, program string, round int) mixedClients {
	t.Helper()
	cmd := f.Client(t.Context(), program, chaosPassword, strconv.Itoa(round))
	cmd.Stderr = testWriter{t}
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // if the test ends early, its context kills the program
	c := mixedClients{cmd, input, bufio.NewReader(output)}
	if _, err := c.readLine(); err != nil {
		t.Fatalf("round %d: %v", round, err)
	}
	return c
}

// stop waits until each client has succeeded once more, and returns the report.
func (c mixedClients) stop() (report mixed.Report, err error) {
	if err := c.input.Close(); err != nil {
		return report, err
	}
	line, err := c.readLine()
	if err != nil {
		return report, err
	}
	err = errors.Join(json.Unmarshal(line, &report), c.cmd.Wait())
	return report, err
}

// readLine returns the next line of the program, which it prints when each client has succeeded.
func (c mixedClients) readLine() ([]byte, error) {
	defer time.AfterFunc(comebackTimeout, func() { _ = c.cmd.Process.Kill() }).Stop()
	line, err := c.output.ReadBytes('\n')
	if err != nil {
		return nil, fmt.Errorf("the clients have ended, or one had no success within %v: %w", comebackTimeout, err)
	}
	return line, nil
}
