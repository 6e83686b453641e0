//go:build lab

package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"holdfast/tests/lab"
	"holdfast/tests/lab/image"
	"holdfast/tests/suite"
)

// routineCase is an action of an administrator, or a failure, on a healthy cluster. Meanwhile,
// chaos writes through the floating IP. A case may leave the cluster in any state, but no
// acknowledged write may be lost.
type routineCase struct {
	name       string // without blanks, for the variable ONLY
	expected   string // what the case checks, for the log
	run        func(*testing.T, *fixture)
	ownCluster bool // chaos does not write meanwhile, and the next case gets a new cluster
}

// routineCases returns all routine cases. Some need nodes with Debian 12.
func routineCases() []routineCase {
	cases := slices.Concat(
		accountCases(),
		serviceCases(),
		eventCases(),
		shortWaitCases(),
		bootstrapCases(),
		dataCases(),
		recoveryCases(),
		faultCases(),
		corosyncCases(),
		taskCases(),
		twoFailureCases(),
		voteCases(),
		timerCases(),
		remedyCases(),
		operationCases(),
		allNodesCases(),
		nodeCases(),
		readerCases(),
		waitingCases(),
		takeoverCases(),
		hungServiceCases(),
		plannedMoveCases(),
		oneWriterCases(),
		haproxyCases(),
		writerPortCases(),
		verdictCases(),
		certificateCases(),
		secretCases(),
		backupCases(),
		storeCases(),
		settingCases(),
		oneServerCases(),
		tableCases(),
		schemaCases(),
		idCases(),
		optionCases(),
		equalCases(),
		fitnessCases(),
		slowCases(),
		stuckCases(),
		joinCases(),
		linkCases(),
		pauseCases(),
		stallRecordCases(),
		movingInCases(),
		replicaCases(),
		otherProgramCases(),
		upgradeCases(),
	)
	if debian := os.Getenv("SUITE"); debian == "" || debian == image.DefaultSuite {
		cases = slices.Concat(cases, releaseCases(), sharedStoreCases(), randomBackupCases())
	}
	return cases
}

// essentialCases are the names of the cases whose failure would have the worst effects.
var essentialCases = []string{"root-password", "standby-then-power-cut", "permanent-bootstrap", "unmounted-volume"}

// testEssentialCases runs the cases whose failure would have the worst effects (essentialCases).
func testEssentialCases(t *testing.T, f *fixture) {
	if err := f.prepareCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	rows, err := suite.Select(table(), suite.Quick, essentialCases)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range rows {
		t.Run(r.Name, func(t *testing.T) { r.Test(t, f) })
	}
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

// runCase runs a case while chaos writes through the floating IP, and repairs the cluster
// afterwards. If the case or the repair fails, it replaces the lab by a new one, because the case
// may have left anything.
func (f *fixture) runCase(t *testing.T, c routineCase) {
	t.Logf("expected: %s", c.expected)
	began := time.Now()
	f.mayDiffer.Store(false)
	if c.ownCluster {
		defer func() {
			f.checkNoDifference(t, began)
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
		f.checkNoDifference(t, began)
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
	isStopped   bool // a case may stop the client before its end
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
	if c.isStopped {
		return
	}
	c.isStopped = true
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
