//go:build lab

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// readerCases are about clients that only read, or that wait for an answer.
func readerCases() []routineCase {
	return []routineCase{
		{name: "readers", expected: "each node serves reads, and a failure moves only the address for reading of its node", run: testReaders},
		{name: "waiting-client-power-cut", expected: "clients that wait for a node without power are reset when the floating IP has moved", run: testWaitingClientPowerCut},
	}
}

// readerResource returns the name that holdfast-cluster gives to the resource of an address in READERS.
func readerResource(address string) string { return "reader-" + address }

// setReaders changes READERS on every node, and runs holdfast-cluster setup. This may not restart any
// server, and neither restart nor move a floating IP that stays.
func (f *fixture) setReaders(t *testing.T, addresses ...string) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		const edit = `sed -i 's/^READERS=.*/READERS="%s"/' /etc/holdfast/cluster.conf`
		f.changeNode(t, node, fmt.Sprintf(edit, strings.Join(addresses, " ")), fmt.Sprintf(edit, ""))
	}
	servers, starts := f.serverStartIDs(t), f.lastStarts(t, addresses...)
	t.Log(f.runWithTimeout(t, 2*defaultTimeout, "db1", "holdfast-cluster", "setup"))
	f.checkServersNotRestarted(t, "after a change of READERS", servers)
	f.checkLastStarts(t, "after a change of READERS", starts)
}

// lastStarts returns the node and the last start of the resource vip, and of each of these addresses for
// reading that has a resource.
func (f *fixture) lastStarts(t *testing.T, addresses ...string) map[string]string {
	t.Helper()
	s, err := f.readStatus(t.Context(), "db1")
	if err != nil {
		t.Fatal(err)
	}
	resources := []string{"vip"}
	for _, a := range addresses {
		resources = append(resources, readerResource(a))
	}
	starts := map[string]string{}
	for _, r := range resources {
		for _, node := range s.Running(r) {
			// There is no start if a probe has found the floating IP.
			const start = "//node_state[@uname='%s']//lrm_resource[@id='%s']/lrm_rsc_op[@operation='start']"
			out, _ := f.Exec(t.Context(), "db1", "cibadmin", "--query", "--xpath", fmt.Sprintf(start, node, r))
			starts[r] = node + " " + startTime.FindString(out)
		}
	}
	return starts
}

// startTime finds the time of an action. Other attributes change when Pacemaker elects a new DC.
var startTime = regexp.MustCompile(`last-rc-change="\d+"`)

// checkLastStarts fails the test if a floating IP was started or stopped since before was read with
// lastStarts. when is the start of the message.
func (f *fixture) checkLastStarts(t *testing.T, when string, before map[string]string) {
	t.Helper()
	var addresses []string
	for r := range before {
		if a, isReader := strings.CutPrefix(r, readerResource("")); isReader {
			addresses = append(addresses, a)
		}
	}
	now := f.lastStarts(t, addresses...)
	for r, start := range before {
		if now[r] != start {
			t.Errorf("%s: %s was started or stopped: the last start is %s, was %s", when, r, now[r], start)
		}
	}
}

// readHostname returns the name of the node that answers a client at an address.
func (f *fixture) readHostname(t *testing.T, address string) string {
	t.Helper()
	return strings.TrimSpace(f.run(t, "db1", "mariadb", "--host="+address, "--user=chaos", "--password="+chaosPassword, "-N", "-B", "-e", "SELECT @@hostname"))
}

// testReaders creates an address for reading for each node, and moves vip. Then it deletes one of the
// addresses from its interface, causes two failures of its node, and replaces the address in READERS.
func testReaders(t *testing.T, f *fixture) {
	addresses, spare := []string{"192.168.205.81", "192.168.205.82", "192.168.205.83"}, "192.168.205.84"
	f.setReaders(t, addresses...)
	addressOf := map[string]string{}
	for _, a := range addresses {
		addressOf[f.readHostname(t, a)] = a
	}
	if len(addressOf) != len(lab.NodeNames()) {
		t.Fatalf("the nodes have the addresses for reading %v, want one on each node", addressOf)
	}
	f.compareReads(t, addresses)
	f.testReadersStay(t, addresses)

	holder, others := f.holder(t)
	failing := others[1] // not db1, which runs the commands of the test
	moving, staying := addressOf[failing], []string{addressOf[holder], addressOf[others[0]]}
	// With this timeout, the monitor waits for events when the address is deleted.
	f.run(t, "db1", "pcs", "resource", "update", readerResource(moving), "op", "monitor", "interval=1s", "timeout=3600s")
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "120")
	starts := f.lastStarts(t, addresses...)
	f.testDeletedAddress(t, failing, moving)
	f.checkLastStarts(t, "after "+moving+" was deleted", starts)
	delete(starts, readerResource(moving))
	f.testReaderFailures(t, failing, moving, starts)

	f.setReaders(t, append(staying, spare)...)
	if node := f.readHostname(t, spare); node != failing {
		t.Errorf("the new address is on %s, want %s, which has no other", node, failing)
	}
	f.setReaders(t)
	if left := f.run(t, "db1", "cibadmin", "--query", "--scope", "configuration"); strings.Contains(left, readerResource("")) {
		t.Errorf("the cluster still has an address for reading:\n%s", left)
	}
	f.undoAllChanges(t)
}

// testReadersStay moves vip to another node. The addresses for reading must not follow it.
func (f *fixture) testReadersStay(t *testing.T, addresses []string) {
	t.Helper()
	starts := f.lastStarts(t, addresses...)
	delete(starts, "vip")
	_, others := f.holder(t)
	f.run(t, "db1", "pcs", "resource", "move", "vip", others[1])
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "120")
	f.checkLastStarts(t, "after vip has moved", starts)
}

// testReaderFailures makes the server on a node lag behind, and then cuts the power of the node.
// Each time, its address for reading must move to another node and return. The other floating IPs
// must stay: starts is the result of lastStarts for them.
func (f *fixture) testReaderFailures(t *testing.T, node, address string, starts map[string]string) {
	t.Helper()
	waitOnNode := func(want bool) {
		f.waitStatus(t, "db1", fmt.Sprintf("%s started, on %s: %v", address, node, want), func(s clusterStatus) bool {
			nodes := s.Running(readerResource(address))
			return len(nodes) == 1 && (nodes[0] == node) == want
		})
	}
	for _, failure := range []struct {
		name       string
		begin, end func()
	}{
		{"a server that lags behind", func() { f.delayServer(t, node) }, func() { f.undoChanges(t, node) }},
		{"a power cut", func() { f.powerOff(t, node) }, func() { f.waitHealthy(t, "db1") }},
	} {
		failure.begin()
		waitOnNode(false)
		f.readHostname(t, address)
		failure.end()
		waitOnNode(true)
		f.checkLastStarts(t, "after "+failure.name, starts)
	}
}

// delayServer makes the server on a node lag behind until undoChanges: a read lock stops its
// applier threads while another server writes.
func (f *fixture) delayServer(t *testing.T, node string) {
	t.Helper()
	f.changeNode(t, node, "systemd-run --unit=read-lock mariadb '"+noCausalReads+"' -e 'FLUSH TABLES WITH READ LOCK; DO SLEEP(3600)'",
		"systemctl stop read-lock")
	waitUntil(t, f.timeout, "the read lock on "+node, func(context.Context) (string, bool) {
		n := f.runSQL(t, node, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO = 'DO SLEEP(3600)'")
		return n, n == "1"
	})
	holder, _ := f.holder(t)
	f.run(t, holder, "sh", "-ec", "seq --format='INSERT INTO chaos.reads VALUES (%.0f);' 2 2001 | mariadb")
}

// countReads is a bash script that prints how many rows 12 clients read per second through the addresses in
// its arguments.
const countReads = `begin=${EPOCHREALTIME/./}
for address; do
  for ((client = 0; client < 12 / $#; client++)); do
    yes 'SELECT n FROM chaos.reads WHERE n = 1;' | head -n 2000 | mariadb --host="$address" --user=chaos >/dev/null &
    clients+=($!)
  done
done
for client in "${clients[@]}"; do wait "$client"; done
echo $((12 * 2000 * 1000000 / (${EPOCHREALTIME/./} - begin)))`

// limitServer is a shell script that limits the server of a node to a fifth of a CPU, as if each node had its
// own. The nodes do not use the cpu controller, so CPUQuota has no effect there. The script uses that of the
// host, in cgroup v1. All nodes see the same groups, so the name of the group is the boot ID of the node.
const limitServer = `mkdir -p /run/cpu
mount -t cgroup -o cpu cpu /run/cpu
group=/run/cpu/$(cat /proc/sys/kernel/random/boot_id)
mkdir "$group"
echo 20000 > "$group/cpu.cfs_quota_us" # of 100000
pid=$(systemctl show --property=MainPID --value mariadb.service)
echo "$pid" > "$group/cgroup.procs"`

// releaseServer undoes limitServer.
const releaseServer = `if mountpoint -q /run/cpu; then group=/run/cpu/$(cat /proc/sys/kernel/random/boot_id); ` +
	`cat "$group/cgroup.procs" > /run/cpu/cgroup.procs; rmdir "$group"; umount --lazy /run/cpu; fi` // lazy: the kernel may still use the group

// timeSynchronisedReads is a bash script that prints how many microseconds a read takes through the
// address $1 if wsrep_sync_wait is $2.
const timeSynchronisedReads = `begin=${EPOCHREALTIME/./}
{ echo "SET SESSION wsrep_sync_wait=$2;"; yes 'SELECT n FROM chaos.reads;' | head -n 1000; } | mariadb --host="$1" --user=chaos >/dev/null
echo $(((${EPOCHREALTIME/./} - begin) / 1000))`

// compareReads logs the time of a read with and without wsrep_sync_wait. It also logs and publishes the
// throughput of reads through one address and through all, if it can limit the CPU time of the servers.
func (f *fixture) compareReads(t *testing.T, addresses []string) {
	t.Helper()
	f.runSQL(t, "db1", "CREATE OR REPLACE TABLE chaos.reads (n INT PRIMARY KEY); INSERT INTO chaos.reads VALUES (1)")
	for _, node := range lab.NodeNames() { // wait until the row is there
		f.runSQL(t, node, "SET SESSION wsrep_sync_wait=1; SELECT n FROM chaos.reads")
	}
	measure := func(script string, args ...string) int {
		command := append([]string{"env", "MYSQL_PWD=" + chaosPassword, "bash", "-euc", script, "bash"}, args...)
		n, err := strconv.Atoi(strings.TrimSpace(f.run(t, "db1", command...)))
		if err != nil {
			t.Fatal(err)
		}
		return max(n, 1)
	}
	for _, a := range addresses {
		t.Logf("a read through %s took %d µs, and %d µs with wsrep_sync_wait=1", a, measure(timeSynchronisedReads, a, "0"), measure(timeSynchronisedReads, a, "1"))
	}
	if groups, _ := os.ReadFile("/proc/self/cgroup"); !strings.Contains(string(groups), ":cpu:") {
		t.Log("the throughput was not measured: the nodes share the CPUs, and this machine has no cpu controller in cgroup v1")
		return
	}
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, limitServer, releaseServer)
	}
	one, all := measure(countReads, addresses[0]), measure(countReads, addresses...)
	for _, node := range lab.NodeNames() {
		f.run(t, node, "sh", "-ec", releaseServer)
	}
	t.Logf("twelve clients read %d rows per second through the address of one node, and %d through those of all three: %.1f times as many",
		one, all, float64(all)/float64(one))
}

// waitingQuery takes longer than the test.
const waitingQuery = "DO SLEEP(3600)"

// startWaitingClients starts a client on each of these nodes. The clients have no timeouts, and wait for the
// answer of holder, the node with the floating IP. Each client sends its error when it ends. The clients do not use
// TLS, because the client of Debian 13 reports a lost TLS connection with another message.
func (f *fixture) startWaitingClients(t *testing.T, holder string, nodes ...string) []<-chan error {
	t.Helper()
	var clients []<-chan error
	for _, node := range nodes {
		ended := make(chan error, 1)
		go func() {
			_, err := f.Exec(t.Context(), node, "timeout", fmt.Sprint(defaultTimeout.Seconds()),
				"mariadb", "--host="+lab.FloatingIP, "--user=chaos", "--password="+chaosPassword, "--skip-ssl", "-e", waitingQuery)
			ended <- err
		}()
		clients = append(clients, ended)
	}
	f.waitQueries(t, holder, len(nodes))
	return clients
}

// waitClientList waits until a node has a list of the connections to the floating IP with all clients that
// wait for an answer of holder.
func (f *fixture) waitClientList(t *testing.T, node, holder string) {
	t.Helper()
	ports := strings.Fields(f.runSQL(t, holder, "SELECT SUBSTRING_INDEX(HOST, ':', -1) FROM information_schema.PROCESSLIST WHERE INFO = '"+waitingQuery+"'"))
	waitUntil(t, f.timeout, node+" to have the list of the clients", func(ctx context.Context) (string, bool) {
		list, err := f.Exec(ctx, node, "attrd_updater", "--query", "--node", node, "--name", "clients-"+lab.FloatingIP)
		isMissing := func(port string) bool { return !regexp.MustCompile(":" + port + `\b`).MatchString(list) }
		return fmt.Sprint(list, err), err == nil && !slices.ContainsFunc(ports, isMissing)
	})
}

// waitQueries waits until the server of a node runs waitingQuery for this number of clients.
func (f *fixture) waitQueries(t *testing.T, node string, clients int) {
	t.Helper()
	waitUntil(t, f.timeout, fmt.Sprintf("%s to run the query for %d clients", node, clients), func(context.Context) (string, bool) {
		n := f.runSQL(t, node, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO = '"+waitingQuery+"'")
		return n, n == strconv.Itoa(clients)
	})
}

// checkConnectionLost waits until a client ends, and fails the test if it has not lost its connection.
func checkConnectionLost(t *testing.T, client <-chan error, timeout time.Duration) {
	t.Helper()
	var exit *lab.ExecError
	select {
	case err := <-client:
		if !errors.As(err, &exit) || !strings.Contains(exit.Stderr, "Lost connection") {
			t.Errorf("the client has not lost its connection: %v", err)
		}
	case <-time.After(timeout):
		t.Errorf("a client still waits %v after the floating IP has moved", timeout)
	}
}

// testWaitingClient moves the floating IP while a client waits for an answer.
func testWaitingClient(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	clients := f.startWaitingClients(t, holder, others[0])
	f.moveFloatingIPTo(t, others[1])
	checkConnectionLost(t, clients[0], defaultTimeout)
	f.waitQueries(t, holder, 0)
}

// testWaitingClientPowerCut cuts the power of the node with the floating IP while clients wait for its answer.
// One of them is on the node that gets the floating IP next.
func testWaitingClientPowerCut(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	clients := f.startWaitingClients(t, holder, others...)
	for _, node := range others {
		f.waitClientList(t, node, holder)
	}
	f.powerOff(t, holder)
	f.waitStatus(t, others[0], "the floating IP on another node", func(s clusterStatus) bool {
		return len(s.Running("vip")) == 1 && s.Running("vip")[0] != holder
	})
	for _, client := range clients {
		checkConnectionLost(t, client, 10*time.Second)
	}
}
