//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/chaos/pacemaker"
	"holdfast/chaos/result"
	"holdfast/tests/lab"
)

const (
	// defaultTimeout is the time for the cluster to reach a state. It is long, because the machine
	// may be busy.
	defaultTimeout = 4 * time.Minute
	// chaosPassword is the password of the MariaDB user chaos. It does not have to be secret,
	// because only this machine can reach the network of the lab.
	chaosPassword = "lab-only"
	// targetOptions are the options of chaos for the floating IP and the nodes of the lab.
	targetOptions = " --address " + lab.FloatingIP + nodeOptions
	nodeOptions   = " --node db1=192.168.205.71 --node db2=192.168.205.72 --node db3=192.168.205.73"
)

func TestMain(m *testing.M) {
	lab.BecomeDaemon()
	status := m.Run()
	fmt.Print(summary)
	os.Exit(status)
}

// fixture is a running lab, with the programs that the tests run outside the nodes.
type fixture struct {
	*lab.Lab
	chaos     string // path of the program, like labctl and crmbridge
	labctl    string
	crmbridge string // to read copied journals
	options   lab.Options
	timeout   time.Duration     // for the cluster to reach a state
	client    *backgroundClient // of the running routine case
	// singleFailures are the results of measureSingleFailure.
	singleFailures map[string]time.Duration
	interruption   interruption // the longest that the running routine case has compared
	mayDiffer      *atomic.Bool // the running routine case makes the nodes differ on purpose
	innerAddress   string       // of the resource vip in a routed lab
}

// newFixture builds the programs for the tests, and finds the packages to install on the nodes. It
// does not start a lab.
func newFixture(t *testing.T) *fixture {
	t.Helper()
	debs, err := filepath.Glob("../../build/deb/*.deb")
	if err != nil || len(debs) == 0 {
		t.Fatalf("no packages in build/deb (%v): run make deb", err)
	}
	debs = slices.DeleteFunc(debs, func(f string) bool {
		return strings.Contains(f, "-dbgsym_") || strings.Contains(f, "holdfast-chaos") || strings.Contains(f, "holdfast-crmbridge") ||
			strings.Contains(f, "holdfast-backup") || strings.Contains(f, "holdfast-proxy") || strings.Contains(f, "/holdfast_")
	})
	bin := t.TempDir()
	f := &fixture{
		chaos: filepath.Join(bin, "chaos"), labctl: filepath.Join(bin, "labctl"), crmbridge: filepath.Join(bin, "crmbridge"), timeout: defaultTimeout,
		singleFailures: map[string]time.Duration{}, mayDiffer: new(atomic.Bool),
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-o", bin+"/", "../../chaos", "../lab/labctl", "../../crmbridge")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build chaos, labctl and crmbridge: %v\n%s", err, out)
	}
	f.options = lab.Options{
		State: "../../build/test-lab", Debs: debs, Progress: testWriter{t}, Replace: true, DieWithParent: true,
	}
	return f
}

// startLab starts a lab with a healthy cluster. The lab ends with the test.
func startLab(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t)
	f.options.State = labDirectory(t)
	f.startForTest(t)
	return f
}

// startLabWith starts a lab of nodes with a Debian suite, and creates a cluster on them. The lab ends with the
// test.
func startLabWith(t *testing.T, suite string) *fixture {
	t.Helper()
	f := newFixture(t)
	f.options.Suite = suite
	f.createForTest(t)
	return f
}

// labDirectory returns the state directory for the lab of a test.
func labDirectory(t *testing.T) string { return "../../build/test-lab-" + filepath.Base(t.Name()) }

// startForTest is startCluster, but the lab ends with the test.
func (f *fixture) startForTest(t *testing.T) {
	t.Helper()
	if err := f.startCluster(t.Context(), testWriter{t}); err != nil {
		t.Fatal(err)
	}
	f.endWithTest(t)
}

// endWithTest ends the lab when the test ends. If the test has failed, the logs of the nodes are
// saved in build/test-logs.
func (f *fixture) endWithTest(t *testing.T) {
	t.Helper()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 3*time.Minute)
		defer cancel()
		if t.Failed() {
			logs := filepath.Join("../../build/test-logs", filepath.Base(f.options.State))
			t.Logf("collecting the nodes' logs in %s: %v", logs, f.CollectLogs(ctx, logs))
		}
		if err := f.Down(ctx); err != nil {
			t.Errorf("end the lab: %v", err)
		}
	})
}

// logComponents logs the last changes of Galera's membership on each node if the test has failed. The
// saved logs have them too, but a CI system may only keep the output.
func (f *fixture) logComponents(t *testing.T) {
	t.Helper()
	if !t.Failed() {
		return
	}
	const command = `journalctl --unit mariadb --output short-precise --no-hostname --lines 14 \
		--grep 'New COMPONENT|install timer expired|declaring inactive|last inactive check' |
		sort | sed 's/ mariadbd.*WSREP://; s/evs::proto(.*))//'`
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
	defer cancel()
	for _, node := range lab.NodeNames() {
		if out, err := f.Exec(ctx, node, "sh", "-c", command); err == nil {
			t.Logf("Galera's membership on %s:\n%s", node, strings.TrimSpace(out))
		}
	}
}

// testWriter writes to the log of a test.
type testWriter struct{ t *testing.T }

func (w testWriter) Write(p []byte) (int, error) {
	w.t.Log(strings.TrimRight(string(p), "\n"))
	return len(p), nil
}

// run runs a command on a node as root, and returns its standard output. If the command fails, the
// test ends.
func (f *fixture) run(t *testing.T, node string, args ...string) string {
	t.Helper()
	return f.runWithTimeout(t, defaultTimeout, node, args...)
}

// runWithTimeout is run with another timeout than defaultTimeout.
func (f *fixture) runWithTimeout(t *testing.T, limit time.Duration, node string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	out, err := f.Exec(ctx, node, args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// noCausalReads is an option of the client mariadb. Without it, a statement on a node without the floating IP waits
// while the server lags behind, and fails outside of the primary component.
const noCausalReads = "--init-command=SET SESSION wsrep_sync_wait=0"

// runSQL runs an SQL statement as root on the server of a node, and returns the trimmed output. If
// it fails, the test ends. The session has noCausalReads, so it does not show what an application reads.
func (f *fixture) runSQL(t *testing.T, node, statement string) string {
	t.Helper()
	return strings.TrimSpace(f.run(t, node, "mariadb", noCausalReads, "-N", "-B", "-e", statement))
}

// readStatus returns the state of the cluster according to Pacemaker on a node.
func (f *fixture) readStatus(ctx context.Context, node string) (clusterStatus, error) {
	out, err := f.Exec(ctx, node, "crm_mon", "-1", "--output-as=xml")
	if err != nil {
		return clusterStatus{}, err
	}
	s, err := pacemaker.Parse(out)
	return clusterStatus{s}, err
}

// waitUntil calls condition until it returns true. state names the state to wait for. found is the
// state that condition has found instead. After the timeout, the test ends.
func waitUntil(
	t *testing.T, timeout time.Duration, state string, condition func(context.Context) (found string, ok bool),
) {
	t.Helper()
	if err := lab.WaitFor(t.Context(), timeout, state, condition); err != nil {
		t.Fatal(err)
	}
}

// waitStatus waits until ok returns true for the state of the cluster according to a node, and
// returns this state. state names the state to wait for. After the timeout, the test ends.
func (f *fixture) waitStatus(t *testing.T, node, state string, ok func(clusterStatus) bool) clusterStatus {
	t.Helper()
	s, err := f.pollStatus(t.Context(), node, state, ok)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// pollStatus is waitStatus, but after the timeout it returns an error, with the last state of the
// cluster.
func (f *fixture) pollStatus(
	ctx context.Context, node, state string, ok func(clusterStatus) bool,
) (last clusterStatus, err error) {
	err = lab.WaitFor(ctx, f.timeout, state, func(ctx context.Context) (string, bool) {
		s, err := f.readStatus(ctx, node)
		if err != nil {
			return err.Error(), false
		}
		last = s
		return s.String(), ok(s)
	})
	return last, err
}

// putInStandby puts a node into standby and waits until its server has stopped. Otherwise, the next
// unstandby may promote a server that was only demoted, instead of starting it. It reads the state
// from the node's systemd, because after a cleanup, Pacemaker shows no server on the node although
// it still runs.
func (f *fixture) putInStandby(t *testing.T, node string) {
	t.Helper()
	f.run(t, node, "pcs", "node", "standby", node, "--wait=200")
	f.waitUnitsDown(t, node)
}

// waitUnitsDown waits until mariadb.service has stopped on these nodes; without nodes, on the usual three.
// The process of a server can outlast Pacemaker's stop.
func (f *fixture) waitUnitsDown(t *testing.T, nodes ...string) {
	t.Helper()
	if err := f.pollUnitsDown(t.Context(), nodes...); err != nil {
		t.Fatal(err)
	}
}

// pollUnitsDown is waitUnitsDown, but after the timeout it returns an error.
func (f *fixture) pollUnitsDown(ctx context.Context, nodes ...string) error {
	if len(nodes) == 0 {
		nodes = lab.NodeNames()
	}
	for _, node := range nodes {
		err := lab.WaitFor(ctx, defaultTimeout, "the server on "+node+" to stop", func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, node, "systemctl", "show", "--property=ActiveState", "--value", "mariadb.service")
			state := strings.TrimSpace(out)
			return state, err == nil && (state == "inactive" || state == "failed")
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// waitHealthy waits until the cluster is healthy according to a node: see [clusterStatus.healthy].
func (f *fixture) waitHealthy(t *testing.T, node string) clusterStatus {
	t.Helper()
	return f.waitStatus(t, node, healthyState, clusterStatus.healthy)
}

// healthyState describes the state that [clusterStatus.healthy] requires.
const healthyState = "promoted servers on all nodes, and the floating IP on one"

// healthy reports whether all three nodes are online with promoted servers, and one has the
// floating IP.
func (s clusterStatus) healthy() bool {
	return slices.Equal(s.Online(), lab.NodeNames()) && slices.Equal(s.Promoted(), lab.NodeNames()) && len(s.Running("vip")) == 1
}

// waitSynced waits until the server of each of these nodes is synced, in a primary component of
// exactly these nodes. Without nodes, it waits for the usual three.
func (f *fixture) waitSynced(t *testing.T, nodes ...string) {
	t.Helper()
	if err := f.pollSynced(t.Context(), nodes...); err != nil {
		t.Fatal(err)
	}
}

// pollSynced is waitSynced, but after the timeout it returns an error.
func (f *fixture) pollSynced(ctx context.Context, nodes ...string) error {
	if len(nodes) == 0 {
		nodes = lab.NodeNames()
	}
	const query = `SELECT GROUP_CONCAT(VARIABLE_VALUE ORDER BY VARIABLE_NAME) FROM information_schema.GLOBAL_STATUS
		WHERE VARIABLE_NAME IN ('WSREP_CLUSTER_SIZE', 'WSREP_CLUSTER_STATUS', 'WSREP_LOCAL_STATE_COMMENT')`
	want := fmt.Sprintf("%d,Primary,Synced", len(nodes))
	for _, node := range nodes {
		err := lab.WaitFor(ctx, f.timeout, "the server on "+node+" to be synced", func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, node, "mariadb", noCausalReads, "-N", "-B", "-e", query)
			if err != nil {
				return err.Error(), false
			}
			return out, strings.TrimSpace(out) == want
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// writeResult is the part of a report of chaos that the tests check.
type writeResult struct {
	Acknowledged int
	Errors       map[string]int // failed writes by class
	LongestWrite time.Duration  // the latency of the slowest acknowledged write
	Interruption struct {
		Seconds float64
		After   string // node that answered the first write after the interruption
	}
}

// parseReport parses the report of chaos in JSON. It returns an error if an acknowledged write was
// lost or could not be verified, or if no write was acknowledged.
func parseReport(report []byte) (v writeResult, err error) {
	var run result.Run
	if err := json.Unmarshal(report, &run); err != nil {
		return v, fmt.Errorf("parse the report of chaos: %w\n%s", err, report)
	}
	if len(run.Faults) != 1 || run.Faults[0].Lost != 0 || len(run.Faults[0].Unverified) > 0 || run.Faults[0].Acked == 0 {
		return v, fmt.Errorf("writes were lost or not verified: %s", report)
	}
	f := run.Faults[0]
	v.Errors = f.Clients[0].Errors
	v.Acknowledged, v.Interruption.Seconds = f.Acked, f.Clients[0].Interruption.Duration().Seconds()
	v.LongestWrite = f.Clients[0].Latency.Max.Duration()
	for _, m := range f.Marks {
		if m.Name == result.FirstOK {
			v.Interruption.After = m.Node
		}
	}
	return v, nil
}

// writeDuringFault runs chaos, which writes through the floating IP while a command on this machine
// injects a fault. It returns the result. If the service does not recover, or an acknowledged write
// is lost, the test ends.
func (f *fixture) writeDuringFault(t *testing.T, fault ...string) writeResult {
	t.Helper()
	// With its defaults, chaos opens connections faster than a server accepts them while another lab shares two cores.
	options := []string{"--limit", defaultTimeout.String(), "--interval", "50ms", "--timeout", "1s", "--threshold", "200ms"}
	v, log, err := f.runChaos(t.Context(), options, fault...)
	t.Logf("%s", log)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// runChaos is writeDuringFault, but returns an error and does not end the test. options are further
// options of chaos, and log is what chaos printed to standard error.
func (f *fixture) runChaos(ctx context.Context, options []string, fault ...string) (v writeResult, log string, err error) {
	args := []string{f.chaos, "run", "--verify-wait", defaultTimeout.String(), "--output", "json"}
	args = slices.Concat(args, strings.Fields(targetOptions), options, []string{"--"}, fault)
	cmd := f.Client(ctx, args...)
	cmd.Env = append(os.Environ(), "CHAOS_PASSWORD="+chaosPassword)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return v, stderr.String(), fmt.Errorf("chaos failed; see its log: %w", err)
	}
	v, err = parseReport(out)
	return v, stderr.String(), err
}

// otherNode returns one of the three nodes that is not the given one.
func otherNode(node string) string {
	for _, n := range lab.NodeNames() {
		if n != node {
			return n
		}
	}
	panic(fmt.Sprintf("%s is the only node", node))
}
