//go:build lab

package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/tests/lab"
	"holdfast/tests/lab/image"
)

// routineCase is an action of an administrator, or a failure, on a healthy cluster. Meanwhile,
// chaos writes through the floating IP. A case may leave the cluster in any state, but no
// acknowledged write may be lost.
type routineCase struct {
	name       string // without blanks, for the variable CASES
	expected   string // what the case checks, for the log
	run        func(*testing.T, *fixture)
	ownCluster bool // chaos does not write meanwhile, and the next case gets a new cluster
}

// routineCases returns all cases of TestRoutine. Some need nodes with Debian 12.
func routineCases() []routineCase {
	cases := slices.Concat(
		accountCases(),
		serviceCases(),
		eventCases(),
		bootstrapCases(),
		dataCases(),
		recoveryCases(),
		faultCases(),
		corosyncCases(),
		taskCases(),
		twoFailureCases(),
		operationCases(),
		nodeCases(),
		readerCases(),
		handOverCases(),
		haproxyCases(),
		certificateCases(),
		backupCases(),
		setupCases(),
	)
	if suite := os.Getenv("SUITE"); suite == "" || suite == image.DefaultSuite {
		cases = slices.Concat(cases, upgradeCases(), releaseCases(), sharedStoreCases())
	}
	return cases
}

// essentialCases are the names of the cases whose failure would have the worst effects. make test
// runs them.
var essentialCases = []string{"root-password", "standby-then-power-cut", "permanent-bootstrap", "unmounted-volume"}

// TestRoutine runs all cases and writes the results to build/routine.txt. Environment variables:
// CASES has the names of the cases to run. CLUSTERS is the number of clusters that run cases in
// parallel. With CONTINUE, cases that have passed with the same packages are not run again. With
// PUBLISH, the cases that measure something write the result into evidencePage. LAB is the state
// directory of a running lab to use. STATE_TIMEOUT is the time for the cluster to reach a state, for
// example 30s to test an agent that is known to fail.
func TestRoutine(t *testing.T) {
	cases := selectCases(t, routineCases(), strings.Fields(os.Getenv("CASES")))
	results := newRoutineResults(t, "../../build", os.Getenv("CONTINUE") != "")
	queue := make(chan routineCase, len(cases))
	for _, c := range cases {
		if !results.passed[c.name] {
			queue <- c
		}
	}
	close(queue)
	var clusters sync.WaitGroup
	for n := range clusterCount(t, len(queue)) {
		clusters.Go(func() {
			t.Run(fmt.Sprintf("cluster%d", n+1), func(t *testing.T) {
				f := newRoutineFixture(t, n+1)
				for c := range queue {
					begun := time.Now()
					f.result = routineResult{name: c.name, packages: slices.Clone(f.options.Debs)}
					f.result.passed = t.Run(c.name, func(t *testing.T) { f.runCase(t, c) })
					f.result.duration = time.Since(begun)
					results.add(t, f.result)
				}
			})
		})
	}
	clusters.Wait()
	results.addSummary(t, caseNames(cases))
}

// testEssentialCases runs the cases whose failure would have the worst effects (essentialCases).
func testEssentialCases(t *testing.T, f *fixture) {
	if err := f.prepareCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, c := range selectCases(t, routineCases(), essentialCases) {
		t.Run(c.name, func(t *testing.T) { f.runCase(t, c) })
	}
}

// clusterCount returns the number of clusters in CLUSTERS, at most one for each case. The default
// is 1, also if LAB is set.
func clusterCount(t *testing.T, cases int) int {
	t.Helper()
	text := os.Getenv("CLUSTERS")
	if text == "" || os.Getenv("LAB") != "" {
		return 1
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("CLUSTERS=%s is not a number of 1 or more", text)
	}
	return min(n, cases)
}

// newRoutineFixture starts a cluster that ends with the test. If LAB is set, it instead repairs the
// cluster of that lab, which keeps running after the test. n is the number of the cluster.
func newRoutineFixture(t *testing.T, n int) *fixture {
	t.Helper()
	f := newFixture(t)
	if timeout, err := time.ParseDuration(os.Getenv("STATE_TIMEOUT")); err == nil {
		f.timeout = timeout
	}
	state := os.Getenv("LAB")
	if state == "" {
		f.options.State = fmt.Sprintf("../../build/test-lab-%d", n)
		f.startForTest(t)
		return f
	}
	f.options.State, f.options.DieWithParent = state, false
	l, err := lab.Open(state)
	if err != nil {
		t.Fatalf("use the lab of LAB=%s: %v", state, err)
	}
	f.Lab = l
	if _, missing := f.Exec(t.Context(), "db1", "test", "-e", fmt.Sprintf(savedCIBFile, "resources")); missing != nil {
		err = f.prepareCluster(t.Context())
	} else { // an earlier test may have been interrupted
		err = f.restoreHealth(t.Context(), t)
	}
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// selectCases returns the cases with these names, in this order. Without names, it returns all
// cases.
func selectCases(t *testing.T, all []routineCase, names []string) []routineCase {
	t.Helper()
	if len(names) == 0 {
		return all
	}
	var selected []routineCase
	for _, name := range names {
		i := slices.IndexFunc(all, func(c routineCase) bool { return c.name == name })
		if i < 0 {
			t.Fatalf("there is no case %q; there are %s", name, strings.Join(caseNames(all), " "))
		}
		selected = append(selected, all[i])
	}
	return selected
}

// caseNames returns the names of cases.
func caseNames(cases []routineCase) []string {
	var names []string
	for _, c := range cases {
		names = append(names, c.name)
	}
	return names
}

// runCase runs a case while chaos writes through the floating IP, and repairs the cluster
// afterwards. If the case or the repair fails, it replaces the lab by a new one, because the case
// may have left anything.
func (f *fixture) runCase(t *testing.T, c routineCase) {
	t.Logf("expected: %s", c.expected)
	if c.ownCluster {
		defer func() {
			f.saveLogs(t, c.name)
			if err := f.replaceLab(context.WithoutCancel(t.Context()), t); err != nil {
				t.Errorf("create a new cluster for the next case: %v", err)
			}
		}()
		c.run(t, f)
		return
	}
	client := f.startClient(t)
	f.client = client
	defer func() {
		// The context of the test may have ended.
		ctx := context.WithoutCancel(t.Context())
		f.saveLogs(t, c.name)
		// If the cluster is healthy, chaos ends before the repair, also after a failure. The repair
		// interrupts the service, and can delete binary logs that the killed servers need.
		s, err := f.readStatus(ctx, "db1")
		isHealthy := err == nil && s.healthy()
		if isHealthy {
			client.stopAndVerify(t, true)
		}
		repairErr := f.restoreHealth(ctx, t)
		if repairErr != nil {
			t.Errorf("the cluster did not become healthy again: %v", repairErr)
		}
		if !isHealthy {
			client.stopAndVerify(t, repairErr == nil)
		}
		if t.Failed() {
			f.saveLogs(t, c.name+"-after-repair") // a node that was off has no logs in the first copy
			if err := f.replaceLab(ctx, t); err != nil {
				t.Errorf("create a new cluster for the next case: %v", err)
			}
		}
	}()
	c.run(t, f)
}

// saveLogs saves the logs of the nodes in build/test-logs/NAME if the test has failed.
func (f *fixture) saveLogs(t *testing.T, name string) {
	t.Helper()
	if !t.Failed() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 2*time.Minute)
	defer cancel()
	t.Logf("collecting the nodes' logs in build/test-logs/%s: %v", name, f.CollectLogs(ctx, filepath.Join("../../build/test-logs", name)))
}

// backgroundClient is a running chaos that writes through the floating IP.
type backgroundClient struct {
	stopFile    string        // chaos stops writing when this file exists
	ledger      string        // the file in which chaos records the result of each write
	started     time.Time     // when chaos was started; see ledgerTime
	plannedMove time.Duration // the interruption by a planned move; see measurePlannedMove
	cancel      context.CancelFunc
	done        chan clientReport
}

// clientReport is the result of a backgroundClient.
type clientReport struct {
	result writeResult
	log    string
	err    error
}

// backgroundClientOptions are options of chaos for a case. A case has 40 minutes, with the repair
// of the cluster. Interruptions below a second are not reported, because the machine may be busy.
var backgroundClientOptions = []string{"--limit", "40m", "--interval", "50ms", "--timeout", "1s", "--threshold", "1s"}

// startClient starts chaos in the background, and returns when its writes succeed steadily. more are
// further options of chaos. stopAndVerify must be called.
func (f *fixture) startClient(t *testing.T, more ...string) *backgroundClient {
	t.Helper()
	dir := t.TempDir()
	startedFile, stopFile := filepath.Join(dir, "started"), filepath.Join(dir, "stop")
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	c := &backgroundClient{
		stopFile: stopFile, ledger: filepath.Join(dir, "ledger"), started: time.Now(),
		cancel: cancel, done: make(chan clientReport, 1),
	}
	go func() {
		options := slices.Concat(backgroundClientOptions, more, []string{"--ledger", c.ledger})
		// A failed test does not create the stop file. Then the command ends when the directory is deleted.
		v, log, err := f.runChaos(ctx, options, "sh", "-c", `touch "$0"; while [ -e "$0" ] && [ ! -e "$1" ]; do sleep 0.2; done`, startedFile, stopFile)
		c.done <- clientReport{v, log, err}
	}()
	err := lab.WaitFor(t.Context(), defaultTimeout, "steady writes through the floating IP", func(context.Context) (string, bool) {
		_, err := os.Stat(startedFile)
		return "no steady writes", err == nil || len(c.done) > 0
	})
	if err == nil && len(c.done) > 0 {
		report := <-c.done
		err = fmt.Errorf("%w\n%s", report.err, report.log)
	}
	if err != nil {
		cancel()
		t.Fatalf("start chaos: %v", err)
	}
	return c
}

// stopClient is [backgroundClient.stopAndVerify] for f.client. The context of the test may have ended.
func (f *fixture) stopClient(t *testing.T) {
	t.Helper()
	s, err := f.readStatus(context.WithoutCancel(t.Context()), "db1")
	f.client.stopAndVerify(t, err == nil && s.healthy())
}

// stopAndVerify stops the writes of chaos, which then verifies on each node that no acknowledged
// write is lost. If one is lost, or if chaos cannot verify this because the cluster is not healthy,
// it fails the test.
func (c *backgroundClient) stopAndVerify(t *testing.T, isHealthy bool) {
	t.Helper()
	defer c.cancel()
	if !isHealthy {
		c.cancel()
		report := <-c.done
		t.Errorf("the writes could not be verified\n%s", report.log)
		return
	}
	if err := os.WriteFile(c.stopFile, nil, 0o644); err != nil {
		t.Errorf("stop chaos: %v", err)
		c.cancel()
	}
	timer := time.AfterFunc(2*defaultTimeout, c.cancel)
	defer timer.Stop()
	report := <-c.done
	t.Logf("%s", report.log)
	if report.err != nil {
		t.Error(report.err)
		return
	}
	t.Logf("longest interruption %.1f s (0: below 1 s), %d writes acknowledged, none lost",
		report.result.Interruption.Seconds, report.result.Acknowledged)
}
