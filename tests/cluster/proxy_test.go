//go:build lab

package cluster

import (
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/fault"
	"holdfast/tests/lab"
)

// testProxyClients runs unchanged clients with their default settings through the proxy, during a kill, a power cut, a
// standby and restart --all. A client with tables of its own must get no error. Clients that share their tables may get
// conflicts.
func testProxyClients(t *testing.T) {
	command("make", "feast")(t)
	f := newRoutineFixture(t, 1)
	f.startProxy(t, proxyAddress, "--metrics", proxyMetricsAddress)
	feast := f.startFeast(t)
	var alone []payments
	for _, client := range []string{"django", "sqlalchemy", "pymysql", "java", "golang"} {
		alone = append(alone, f.startPayments(t, client, 1))
	}
	rivals := f.startPayments(t, "golang", 2)
	all := append(slices.Clone(alone), feast, rivals)
	for _, s := range []step{
		{"kill", killHolder}, {"power cut", cutPowerOfHolder}, {"standby", putHolderInStandby}, {"restart --all", restartAllServers},
	} {
		t.Log(s.name)
		f.waitSuccessor(t, vip)
		for _, p := range all {
			p.Hurry(8 * time.Second)
		}
		s.run(t, f)
		f.waitCalm(t, vip)
		for _, p := range all {
			p.waitForPayments(t)
		}
	}
	for _, p := range alone {
		history := f.verifyPayments(t, p, lab.NodeNames()...)
		p.checkNoErrors(t, history.Errors, history.Conflicts)
	}
	rivals.checkNoErrors(t, f.verifyPayments(t, rivals, lab.NodeNames()...).Errors)
	f.verifyFeast(t, feast)
	metrics := f.readProxyMetrics(t)
	t.Log(metrics)
	if !regexp.MustCompile(`(replays|commits_in_doubt)_total\S* [1-9]`).MatchString(metrics) {
		t.Error("no fault has hit a transaction")
	}
}

// startFeast starts Feast with its own MySQL store. It has a longer pause, because it computes more than the others.
func (f *fixture) startFeast(t *testing.T) payments {
	t.Helper()
	top, err := filepath.Abs("../..")
	must(t, err)
	f.runOnHolder(t, "CREATE OR REPLACE DATABASE app_feast")
	return f.startLoad(t, "app_feast", 4*paymentPause, []string{top + "/build/feast/bin/python", "-B", top + "/tests/proxied/clients/feast_store.py", t.TempDir()})
}

// verifyFeast stops Feast, which has checked its sums itself. Each node must have a row for each payment.
func (f *fixture) verifyFeast(t *testing.T, feast payments) {
	t.Helper()
	history := feast.stop(t)
	feast.checkNoErrors(t, history.Errors)
	for _, node := range lab.NodeNames() {
		rows := f.runSQL(t, node, "SET wsrep_sync_wait=1; SELECT COUNT(*) FROM app_feast.bank_balances WHERE feature_name = 'balance'")
		if want := strconv.Itoa(history.Payments.Counts().Acknowledged); rows != want {
			t.Errorf("Feast has %s rows on %s, want %s", rows, node, want)
		}
	}
}

// killHolder kills the server of the node with the floating IP, and waits until it runs again.
func killHolder(t *testing.T, f *fixture) {
	holder, _, _ := f.waitSuccessor(t, vip)
	start := f.serverStartIDs(t)[holder]
	f.run(t, holder, "systemctl", "kill", "--kill-whom=main", "--signal=KILL", "mariadb.service")
	f.waitRestarted(t, holder, start)
}

// waitRestarted waits until the killed server of a node has rejoined, and clears its failure. start is its last start ID.
func (f *fixture) waitRestarted(t *testing.T, node, start string) {
	t.Helper()
	f.waitRebooted(t, node, start)
	f.waitCalm(t, vip)
	f.run(t, node, "pcs", "resource", "cleanup")
}

// cutPowerOfHolder cuts the power of the node with the floating IP, and waits until fencing has rebooted it.
func cutPowerOfHolder(t *testing.T, f *fixture) {
	holder, witness, _ := f.waitSuccessor(t, vip)
	start := f.serverStartIDs(t)[holder]
	f.powerOff(t, holder)
	f.waitRebooted(t, holder, start)
	f.waitHealthy(t, witness)
}

// putHolderInStandby puts the node with the floating IP into standby until its server has stopped.
func putHolderInStandby(t *testing.T, f *fixture) {
	holder, _ := f.holder(t)
	f.putInStandby(t, holder)
	f.run(t, holder, "pcs", "node", "unstandby", holder)
}

// restartAllServers runs restart --all, which must restart each server.
func restartAllServers(t *testing.T, f *fixture) {
	before := f.serverStartIDs(t)
	f.runAction(t, "db1", true, "restart", "--all", "--force")
	for node, start := range f.serverStartIDs(t) {
		if start == before[node] {
			t.Errorf("restart --all has not restarted the server of %s", node)
		}
	}
}

// testProxyFaults lets chaos inject some single faults, or those in FAULTS, while clients book
// payments through the proxy. Each payment must be booked once. The clients may only get conflicts with each other, and
// the answer of a server whose disk is full.
func testProxyFaults(t *testing.T) {
	f := newRoutineFixture(t, 1)
	f.startProxy(t, proxyAddress, "--metrics", proxyMetricsAddress)
	f.checkFaultsBehindProxy(t)
}

// checkFaultsBehindProxy is testProxyFaults for a running proxy with metrics.
func (f *fixture) checkFaultsBehindProxy(t *testing.T) {
	t.Helper()
	// The other tests of the proxy have kills, power cuts and planned moves.
	usual := "database-hang cut-off-from-peers machine-pause disk-full"
	if f.IsRouted() {
		usual = "database-hang machine-freeze disk-stalled standby"
	}
	alone, rivals := f.startPayments(t, "golang", 1), f.startPayments(t, "golang", 2)
	chaos := newChaosDir(t, f)
	for _, name := range testFaults(fault.SingleFaults(), usual) {
		begin := time.Now()
		// chaos only injects the fault and waits for the recovery, so its own clients can be slow.
		if err := chaos.injectFaults(t, f, "chaos run "+name+" --inserts-only --interval 200ms --direct 1s --sample 200ms --arp 100ms --timeout 2s --threshold 2s"); err != nil {
			t.Errorf("%s: chaos ended with %v", name, err)
		}
		alone.waitForPayments(t)
		rivals.waitForPayments(t)
		t.Logf("after %s, in %.0f s: alone: %v; rivals: %v", name, time.Since(begin).Seconds(), alone, rivals)
	}
	isFullDisk := regexp.MustCompile(`: error (1021|1114) `).MatchString
	history := f.verifyPayments(t, alone, lab.NodeNames()...)
	alone.checkNoErrors(t, slices.DeleteFunc(history.Errors, isFullDisk), history.Conflicts)
	rivals.checkNoErrors(t, slices.DeleteFunc(f.verifyPayments(t, rivals, lab.NodeNames()...).Errors, isFullDisk))
	t.Log(f.readProxyMetrics(t))
}

// testProxyPackage installs the package on a node, and follows its manual page. It listens on a socket there, because
// the node's server has the port.
func testProxyPackage(t *testing.T, f *fixture) {
	const node, socket = "db3", "/run/holdfast-proxy/mysqld.sock"
	deb := f.findPackage(t, "holdfast-proxy")
	must(t, f.Install(t.Context(), node, deb))
	property := func(name string) string {
		return strings.TrimSpace(f.run(t, node, "systemctl", "show", "--value", "--property="+name, "holdfast-proxy"))
	}
	if state := property("ActiveState"); state != "inactive" {
		t.Errorf("before it has settings, the unit is %s", state)
	}
	f.createProxyAccount(t)
	f.run(t, node, "sh", "-ec", `holdfast-cluster authority >/etc/holdfast-proxy/ca.pem
		install -m 0640 /dev/null /etc/holdfast-proxy/app.cnf
		printf %s "$1" >/etc/holdfast-proxy/app.cnf
		sed -i "s/^CLUSTER=.*/CLUSTER=$2/; s|^LISTEN=.*|LISTEN=$3|" /etc/default/holdfast-proxy
		systemctl enable --now holdfast-proxy`, "sh", proxyAccount, lab.FloatingIP, socket)
	user := f.run(t, node, "runuser", "--user", "nobody", "--", "mariadb", "--no-defaults", "--socket="+socket, "--user="+proxyUser,
		"--password="+chaosPassword, "-N", "-B", "-e", "SELECT CURRENT_USER()")
	if want := proxyUser + "@%\n"; user != want {
		t.Errorf("through the proxy, the client is %q, want %q", user, want)
	}
	pid := property("MainPID")
	if owner := f.run(t, node, "stat", "--format=%U", "/proc/"+pid); owner != "holdfast-proxy\n" {
		t.Errorf("the proxy runs as %s", owner)
	}
	must(t, f.Install(t.Context(), node, deb))
	if property("MainPID") != pid {
		t.Error("an upgrade of the package has restarted the proxy, and so ended the connections of its clients")
	}
	f.run(t, node, "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "purge", "-y", "holdfast-proxy")
	if left := f.run(t, node, "sh", "-c", "find /etc /run -maxdepth 4 -name 'holdfast-proxy*' ! -path '/run/systemd/*'; pidof holdfast-proxy; true"); left != "" {
		t.Errorf("the purge has left:\n%s", left)
	}
}
