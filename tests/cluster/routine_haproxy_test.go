//go:build lab

package cluster

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// haproxyCases are about HAProxy in front of the cluster.
func haproxyCases() []routineCase {
	return []routineCase{
		{name: "haproxy", expected: "no read is old; HAProxy stops using a killed server at once, and a drain causes no error",
			run: testHAProxy},
		{name: "haproxy-writes", expected: "HAProxy sends writes only to the holder, through the writer port", run: testHAProxyWrites},
	}
}

// The addresses of the HAProxy of startHAProxy.
const (
	haproxyWrites = lab.Outside + ":3306"
	haproxyReads  = lab.Outside + ":3307"
)

// enableHealthChecks is a shell script that makes the crmbridge daemon of a node answer the checks
// of load balancers, as the guide for load balancers describes.
const enableHealthChecks = `sed -i 's/^CRMBRIDGE_OPTIONS=.*/CRMBRIDGE_OPTIONS="--health=:9200 --agent-check=:9201"/' /etc/default/holdfast-crmbridge
mkdir -p ` + healthCheckDropIns + `
printf '[Service]\nRestrictAddressFamilies=AF_INET AF_INET6\nIPAddressAllow=192.168.205.0/24\n' > ` + healthCheckDropIns + `/balancers.conf
systemctl daemon-reload
systemctl restart ` + crmbridgeUnit

// healthCheckDropIns is a directory on each node with settings for the unit of crmbridge.
const healthCheckDropIns = "/run/systemd/system/" + crmbridgeUnit + ".d"

// enableLoadBalancers installs crmbridge, and prepares the nodes as the guide for load balancers describes.
func (f *fixture) enableLoadBalancers(t *testing.T) {
	t.Helper()
	f.installCrmbridge(t)
	f.run(t, "db1", "sh", "-ec", findCommands(t, "load-balancers.md", "GRANT USAGE"))
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, enableHealthChecks, "rm -rf "+healthCheckDropIns)
	}
}

// setWriterPort opens the writer port beside the floating IP, or closes it for "".
func (f *fixture) setWriterPort(t *testing.T, value string) {
	t.Helper()
	const remove = "sed -i '/^WRITER_PORT=./d' " + settingsFile
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, "sed -i '/^WRITER_PORT=/d' "+settingsFile+"; echo WRITER_PORT="+value+" >>"+settingsFile, remove)
	}
	f.runWithTimeout(t, 2*defaultTimeout, "db1", "holdfast-cluster", "setup")
}

// testHAProxy runs Debian's HAProxy with the example configuration in front of the cluster. HAProxy
// must stop using a killed server, and readers must get no error while a node is drained.
func testHAProxy(t *testing.T, f *fixture) {
	f.enableLoadBalancers(t)
	log := startHAProxy(t, f)
	if !t.Run("fresh reads", func(t *testing.T) { testFreshReads(t, f) }) {
		return
	}
	f.settle(t)
	f.measureReactionToKill(t, log)
	f.checkDrain(t)
	f.undoAllChanges(t)
	f.purgeCrmbridge(t)
}

// testHAProxyWrites moves the floating IP in several ways. The writes of HAProxy must follow it.
func testHAProxyWrites(t *testing.T, f *fixture) {
	f.setWriterPort(t, "3316")
	f.moveFloatingIPToDB2(t)
	log := startHAProxy(t, f)
	f.checkWritesReach(t, "db2")
	f.putInStandby(t, "db1")
	f.run(t, "db1", "pcs", "node", "unstandby", "db1")
	f.waitHealthy(t, "db1")
	f.checkWritesReach(t, "db2")

	f.checkSlowStatement(t, "db2", "db3")

	// The rules of the port must come back after a reload of the firewall.
	f.run(t, "db2", "nft", "delete", "table", "inet", "holdfast-writer")
	f.moveFloatingIPTo(t, "db2")
	f.checkWritesReach(t, "db2")

	f.checkPowerCut(t, log, "db2")
	f.setWriterPort(t, "")
	f.undoAllChanges(t)
}

// moveFloatingIPToDB2 moves the floating IP to db2, unless it is there. db1 is HAProxy's first server, and runs the commands.
func (f *fixture) moveFloatingIPToDB2(t *testing.T) {
	t.Helper()
	if holder, _ := f.holder(t); holder != "db2" {
		f.moveFloatingIPTo(t, "db2")
	}
}

// checkWritesReach waits until HAProxy's port for writes accepts clients. Each of them must reach holder.
func (f *fixture) checkWritesReach(t *testing.T, holder string) {
	t.Helper()
	reached := 0
	waitUntil(t, f.timeout, "clients of HAProxy on "+holder, func(ctx context.Context) (string, bool) {
		node, err := f.queryAt(ctx, "db1", haproxyWrites, "SELECT @@hostname")
		if err == nil {
			reached++
			if node != holder {
				t.Errorf("a client of the port for writes reached %s, but %s has the floating IP", node, holder)
			}
		}
		return fmt.Sprint(err), reached == 2*len(lab.NodeNames())
	})
}

// checkSlowStatement moves the floating IP while a statement of a client of HAProxy waits for a row lock. The statement
// must not overwrite a later write. The server does not notice a closed connection during such a wait.
func (f *fixture) checkSlowStatement(t *testing.T, holder, target string) {
	t.Helper()
	const slow = "REPLACE INTO chaos.counter SELECT 1, 1 FROM chaos.gate"
	waitCount := func(want string) {
		waitUntil(t, f.timeout, want+" slow statements on "+holder, func(context.Context) (string, bool) {
			n := f.countStatements(t, holder, slow)
			return n, n == want
		})
	}
	f.runSQL(t, holder, createCounter+"; CREATE OR REPLACE TABLE chaos.gate (id INT PRIMARY KEY); INSERT INTO chaos.gate VALUES (1)")
	release := f.holdLock(t, holder, "BEGIN; SELECT id FROM chaos.gate FOR UPDATE")
	s := f.openSessionOn(t, holder, haproxyWrites)
	s.finish("SET SESSION innodb_lock_wait_timeout = 600; " + slow)
	waitCount("1")
	f.moveFloatingIPTo(t, target)
	f.checkWritesReach(t, target)
	f.waitOutputAt(t, "db1", haproxyWrites, "UPDATE chaos.counter SET n = 2; SELECT @@hostname", target)
	release()
	waitCount("0")
	if <-s.ended; s.err == nil {
		t.Errorf("%s acknowledged the slow statement after the move", holder)
	}
	if got := f.runSQL(t, target, "SET SESSION wsrep_sync_wait=1; "+readCounter); got != "2" {
		t.Errorf("the counter is %s: the slow statement overwrote the acknowledged value 2", got)
	}
}

// checkPowerCut cuts the power of holder while a client of HAProxy waits for its answer. The client must lose its
// connection, and new ones must reach the next node with the floating IP.
func (f *fixture) checkPowerCut(t *testing.T, log <-chan logLine, holder string) {
	t.Helper()
	s := f.openSessionOn(t, holder, haproxyWrites)
	s.finish(waitingQuery)
	f.waitQueries(t, holder, 1)
	cut := time.Now()
	f.powerOff(t, holder)
	var down, up time.Time
	for down.IsZero() || up.IsZero() {
		switch line := waitLogLine(t, log, cut, "Server writes/"); {
		case strings.Contains(line.text, holder+" is DOWN"):
			down = line.at
		case strings.Contains(line.text, " is UP"):
			up = line.at
		}
	}
	t.Logf("HAProxy stopped using %s after %v, and used the next node after %v", holder, down.Sub(cut), up.Sub(cut))
	if <-s.ended; s.err == nil || !strings.Contains(s.err.Error(), "Lost connection") {
		t.Errorf("the waiting client has not lost its connection: %v", s.err)
	}
	f.waitLost(t, "db1", holder)
	f.waitHealthy(t, "db1")
	next, _ := f.holder(t)
	f.checkWritesReach(t, next)
}

// logLine is a line in the log of HAProxy, and when it was written.
type logLine struct {
	at   time.Time
	text string
}

// startHAProxy starts HAProxy outside the nodes, and returns its log. HAProxy ends with the test.
func startHAProxy(t *testing.T, f *fixture) <-chan logLine {
	t.Helper()
	example, err := os.ReadFile("../../docs/haproxy.cfg")
	if err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(t.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(config, []byte(strings.ReplaceAll(string(example), "bind 127.0.0.1:", "bind "+lab.Outside+":")), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := f.Client(t.Context(), "/usr/sbin/haproxy", "-db", "-f", config)
	output, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatalf("start HAProxy: %v", err)
	}
	log := make(chan logLine, 1000)
	go func() {
		defer close(log)
		for lines := bufio.NewScanner(output); lines.Scan(); {
			log <- logLine{time.Now(), lines.Text()}
		}
		_ = cmd.Wait() // the end of the test killed it
	}()
	return log
}

// waitLogLine reads the log of HAProxy until a line that was written after begin contains a text, and returns that line.
func waitLogLine(t *testing.T, log <-chan logLine, begin time.Time, text string) logLine {
	t.Helper()
	timeout := time.After(defaultTimeout)
	for {
		select {
		case line, ok := <-log:
			if !ok {
				t.Fatal("HAProxy ended")
			}
			t.Log(line.text)
			if line.at.After(begin) && strings.Contains(line.text, text) {
				return line
			}
		case <-timeout:
			t.Fatalf("HAProxy did not log %q", text)
		}
	}
}

// measureReactionToKill kills the server of the holder several times, and logs and
// publishes after which time HAProxy stops reading from it. The agent check must be the reason.
func (f *fixture) measureReactionToKill(t *testing.T, log <-chan logLine) {
	t.Helper()
	var reactions []time.Duration
	agentReports := 0
	for range byLength(3, 7) {
		holder, _ := f.holder(t)
		f.waitOutputAt(t, "db1", haproxyReads, "SELECT 1", "1")
		time.Sleep(2 * time.Second) // crmbridge holds an answer back only when it is a second old
		killed := f.run(t, holder, "sh", "-ec", `pid=$(systemctl show --property=MainPID --value mariadb.service); date +%s%N; kill -KILL "$pid"`)
		at, err := strconv.ParseInt(strings.TrimSpace(killed), 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		down := waitLogLine(t, log, time.Unix(0, at), "Server reads/"+holder+" is DOWN")
		if strings.Contains(down.text, "via agent") {
			agentReports++
		}
		reactions = append(reactions, down.at.Sub(time.Unix(0, at)))
		waitLogLine(t, log, down.at, "Server reads/"+holder+" is UP")
		f.run(t, "db1", "pcs", "resource", "cleanup")
		f.waitHealthy(t, "db1")
		f.waitSynced(t)
	}
	// On a busy machine, the health check can sometimes be the first.
	if agentReports <= len(reactions)/2 {
		t.Fatalf("the agent check reported only %d of %d kills, and the health check the others", agentReports, len(reactions))
	}
	slices.Sort(reactions)
	t.Logf("HAProxy stopped using a killed server after %v (median); all: %v", reactions[len(reactions)/2], reactions)
}

// checkDrain drains db1 as the guide for load balancers describes. A client that opens a new connection for each read
// must not get an error.
func (f *fixture) checkDrain(t *testing.T) {
	t.Helper()
	f.moveFloatingIPToDB2(t)
	reader := f.openSessionOn(t, "db1", haproxyReads)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() {
		var err error
		for err == nil && ctx.Err() == nil {
			_, err = f.queryAt(t.Context(), "db3", haproxyReads, "SELECT COUNT(*) FROM chaos.pulse")
		}
		ended <- err
	}()
	f.run(t, "db2", "sh", "-ec", findCommands(t, "load-balancers.md", "--update true"))
	time.Sleep(5 * time.Second) // several checks, and until the client has no connection to db1
	reader.finish("SELECT 1")
	if <-reader.ended; reader.err != nil {
		t.Errorf("the drain ended a connection: %v", reader.err)
	}
	f.runWithTimeout(t, 3*defaultTimeout, "db2", "sh", "-ec", findCommands(t, "load-balancers.md", "unstandby db1"))
	stop()
	if err := <-ended; err != nil {
		t.Errorf("a reader got an error: %v", err)
	}
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
}
