//go:build lab

package cluster

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/suite"
)

// results are those of TestSuite. TestMain prints summary, so that it follows the output of all tests.
var (
	results suite.Report
	summary string
)

// longSuspectTimeout is SUSPECT_TIMEOUT for scenarios, and for clusters that run on this machine at the same time. With the
// default, the load would exclude a server now and then, and so move the floating IP.
const longSuspectTimeout = "1500"

// TestSuite runs rows of the table. Environment variables:
//
//   - ONLY has the names of the tests to run. Without it, TIER=long runs those of make test-all, and otherwise
//     those of make test, which end with the first batch that fails.
//   - CLUSTERS is the number of labs that run scenarios or routine cases in parallel.
//   - LAB is the state directory of a running lab for the routine cases, or of a routed one for routed and routed-faults.
//   - STATE_TIMEOUT is the time for a routine case to reach a state, for example 30s to test an agent that is
//     known to fail.
//   - With PUBLISH, the tests that measure something write the result into the documentation, and the records are
//     in publishedRecords instead of localRecords.
//   - With CONTINUE, the tests that the records list as passed on this release of Debian do not run again.
func TestSuite(t *testing.T) {
	tier := suite.Quick
	if os.Getenv("TIER") == "long" {
		tier = suite.Long
	}
	all := table()
	if tier == suite.Long {
		all = suite.LongestFirst(all, slices.Concat(readRecords(t, publishedRecords), readRecords(t, localRecords)))
	}
	rows, err := suite.Select(all, tier, strings.Fields(os.Getenv("ONLY")))
	if err != nil {
		t.Fatal(err)
	}
	log := newRecorder(t)
	if os.Getenv("CONTINUE") != "" {
		rows = log.dropPassed(t, rows)
	}
	begin := time.Now()
	defer func() { summary = results.Summary(suite.Names(rows), time.Since(begin)) }()
	parallel := map[suite.Kind]int{suite.Scenario: clusterCount(t), suite.Routine: clusterCount(t)}
	if os.Getenv("LAB") != "" { // that lab has its own timeouts, and serves one test at a time
		parallel = nil
	}
	for i, batch := range suite.Batches(rows, parallel) {
		if !t.Run(strconv.Itoa(i+1), func(t *testing.T) { runBatch(t, batch.Rows, batch.Parallel, log) }) && tier == suite.Quick {
			return
		}
	}
}

// clusterCount returns the number of clusters in CLUSTERS. The default is 1.
func clusterCount(t *testing.T) int {
	t.Helper()
	text := os.Getenv("CLUSTERS")
	if text == "" {
		return 1
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("CLUSTERS=%s is not a number of 1 or more", text)
	}
	return n
}

// runBatch runs rows on a number of labs at the same time.
func runBatch(t *testing.T, rows []row, parallel int, log recorder) {
	if parallel > 1 || os.Getenv("LAB") == "" && slices.ContainsFunc(rows, func(r row) bool { return r.Kind == suite.Scenario }) {
		t.Setenv("SUSPECT_TIMEOUT", cmp.Or(os.Getenv("SUSPECT_TIMEOUT"), longSuspectTimeout))
	}
	queue := make(chan row, len(rows))
	for _, r := range rows {
		queue <- r
	}
	close(queue)
	var labs sync.WaitGroup
	for n := range min(parallel, len(rows)) {
		labs.Go(func() { t.Run(fmt.Sprintf("lab%d", n+1), func(t *testing.T) { runQueue(t, queue, n+1, log) }) })
	}
	labs.Wait()
}

// runQueue runs rows until the queue is empty. Its routine cases share the cluster with the number n.
func runQueue(t *testing.T, queue <-chan row, n int, log recorder) {
	var shared *fixture
	for r := range queue {
		if shared == nil && r.Kind == suite.Routine {
			shared = newRoutineFixture(t, n)
		}
		result := runTimed(t, r.Name, func(t *testing.T) { r.Test(t, shared) })
		if shared != nil && shared.interruption.duration > 0 {
			result.Figure, shared.interruption = shared.interruption.String(), interruption{}
		}
		fmt.Println(result)
		results.Add(result)
		log.save(t, result)
	}
}

// runTimed runs a subtest, and returns its result.
func runTimed(t *testing.T, name string, test func(*testing.T)) suite.Result {
	begin := time.Now()
	passed := t.Run(name, test)
	return suite.Result{Name: name, Passed: passed, Duration: time.Since(begin)}
}

// command returns a test that runs a program in the top directory of the repository.
func command(program string, args ...string) func(*testing.T) {
	return func(t *testing.T) {
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Dir, cmd.Stdout, cmd.Stderr = "../..", t.Output(), t.Output()
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
		if err := cmd.Run(); err != nil {
			t.Errorf("%s: %v", strings.Join(cmd.Args, " "), err)
		}
	}
}

// goTest returns a test that runs go test with these arguments.
func goTest(args ...string) func(*testing.T) {
	return command("go", append([]string{"test", "-count=1", "-timeout", "30m", "-v"}, args...)...)
}
