//go:build lab

package cluster

import (
	"context"
	"errors"
	"strings"
	"testing"

	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
)

// testRoutedOperations runs the work of an operator in a cluster with ADDRESS=none. Each step can run alone, and leaves the
// cluster as it was.
func testRoutedOperations(t *testing.T) {
	useRoutedLab(t).runRoutedSteps(t, []step{
		{"alerts", testRoutedAlerts},
		{"backup", testRoutedBackup},
		{"replica", testRoutedReplica},
		{"restart", withProxy(testRoutedRestart)},
		{"upgrade", withProxy(testRoutedUpgrade)},
		{"nodes", withProxy(testRoutedNodes)},
	})
}

// testRoutedAlerts blocks only the writer port. The servers still answer on their own port, which must not count.
func testRoutedAlerts(t *testing.T, f *fixture) {
	holder := f.waitCalm(t, vip)
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, enableAlerts, disableAlerts)
	}
	waitAlert := func(text string) {
		waitUntil(t, f.timeout, "the alert "+text, func(ctx context.Context) (alerts string, _ bool) {
			for _, node := range lab.NodeNames() {
				out, _ := f.ReadFile(ctx, node, alertLog)
				alerts += node + ":\n" + string(out)
			}
			return alerts, strings.Contains(alerts, text)
		})
	}
	f.waitClusterStatus(t, otherNode(holder), verdict.OK, "Clients can commit")
	f.changeNode(t, holder, "nft 'table inet routine { chain early { type filter hook prerouting priority -150; tcp dport "+
		lab.WriterPort+" drop; }; }'", "nft delete table inet routine || true")
	waitAlert("to critical")
	f.run(t, holder, "nft", "delete", "table", "inet", "routine")
	waitAlert("critical to ")
	f.undoAllChanges(t)
}

func testRoutedBackup(t *testing.T, f *fixture) {
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, "true", "rm -rf "+backupStore+" "+backupSettings+" /etc/holdfast/backup.password")
	}
	f.runOnHolder(t, "DROP DATABASE IF EXISTS shop")
	f.checkBackupAndRestore(t)
	f.runOnHolder(t, "DROP DATABASE shop")
	f.undoAllChanges(t)
	f.waitClusterStatus(t, "db1", verdict.OK, "Clients can commit")
}

// testRoutedReplica lets a replica follow the writer as the guide for clouds describes. The machines have no HAProxy, so it
// runs outside, and socat leads a local port of the replica there.
func testRoutedReplica(t *testing.T, f *fixture) {
	runAtEnd(t, func(ctx context.Context) error {
		removed := f.RemoveMachine(ctx, lab.Spare().Name)
		_, err := f.Exec(ctx, "db1", "mariadb", "-e",
			"DROP USER IF EXISTS replica, writer; DROP TABLE IF EXISTS mysql.holdfast_gtids, app.log")
		return errors.Join(removed, err)
	})
	r := f.bootReplica(t)
	startHAProxy(t, f)
	f.waitListening(t, haproxyWrites)
	r.run(t, r.replica, "systemd-run", "--quiet", "--collect",
		"socat", "TCP-LISTEN:3308,bind=127.0.0.1,fork,reuseaddr", "TCP:"+haproxyWrites)
	r.guide[1].commands = strings.Replace(r.guide[1].commands, "'"+lab.FloatingIP+"'", "'localhost', MASTER_PORT=3308", 1)
	f.runOnHolder(t, createLogTable)
	r.setUpReplica(t, f.waitCalm(t, vip))
	r.startWriter(t, insertLog)
	r.waitReplica(t)
	r.waitFinding(t, "gtids +the nodes have the same GTID at the position")

	f.moveFloatingIPTo(t, otherNode(f.waitCalm(t, vip)))
	r.waitReplica(t)
	cutPowerOfHolder(t, f)
	f.waitCalm(t, vip)
	r.compare(t)
}

func testRoutedRestart(t *testing.T, f *fixture) {
	before := f.serverStartIDs(t)
	f.runAction(t, "db1", true, "restart", "--all", "--force")
	f.checkRolled(t)
	for node, start := range f.serverStartIDs(t) {
		if start == before[node] {
			t.Errorf("the server of %s was not restarted", node)
		}
	}
}

func testRoutedUpgrade(t *testing.T, f *fixture) {
	f.offerOwnPackage(t)
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, "true", "dpkg --install /var/tmp/holdfast-cluster.deb")
	}
	f.runAction(t, "db1", true, "upgrade", "--all")
	f.checkRolled(t)
	for _, node := range lab.NodeNames() {
		f.checkPackagesUpgraded(t, node)
	}
	f.undoAllChanges(t)
}

// checkRolled waits for the end of a change of all nodes. Then the writer port must lead to the holder.
func (f *fixture) checkRolled(t *testing.T) {
	t.Helper()
	f.waitNoChange(t, "db1")
	f.waitWriterPort(t, f.waitCalm(t, vip))
	f.checkNoFailedActions(t)
}

// testRoutedNodes adds db4, makes it the writer, and removes it. The proxy has only the other three nodes in its list.
func testRoutedNodes(t *testing.T, f *fixture) {
	spare := lab.Spare().Name
	all := append([]string{spare}, lab.NodeNames()...)
	checkSession := f.openProxySession(t)
	before := f.serverStartIDs(t)
	t.Cleanup(func() { f.discardSpare(t) })

	f.prepareSpare(t)
	f.runNodesGuide(t, runOnce, addBlock, spare, all...)
	f.waitSynced(t, all...)
	f.waitClusterStatus(t, spare, verdict.OK, "Clients can commit")
	f.moveFloatingIPTo(t, spare)
	checkSession(spare)

	for _, node := range all {
		f.run(t, node, "sh", "-ec", unlistSpare)
	}
	f.runNodesGuide(t, runOnce, removeBlock, spare, all...)
	holder := f.waitCalm(t, vip)
	checkSession(holder)
	f.waitWriterPort(t, holder)
	waitUntil(t, f.timeout, spare+" to lose the bridge and the rules", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, spare, "sh", "-ec", "nft list tables; ip -brief link")
		return out, err == nil && !strings.Contains(out, "holdfast-writer") && !strings.Contains(out, "holdfast0")
	})
	f.checkServersNotRestarted(t, "after "+spare+" was added and removed", before)
	f.checkNoFailedActions(t)
}

// discardSpare removes the machine of db4. After a failure, it first tries to remove that node from the cluster.
func (f *fixture) discardSpare(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 2*defaultTimeout)
	defer cancel()
	spare := lab.Spare().Name
	if t.Failed() {
		for _, node := range lab.NodeNames() {
			out, err := f.Exec(ctx, node, "sh", "-ec", unlistSpare+"; holdfast-cluster remove "+spare)
			t.Logf("repair on %s: %v\n%s", node, err, out)
		}
	}
	if err := f.RemoveMachine(ctx, spare); err != nil {
		t.Errorf("remove the machine of %s: %v", spare, err)
	}
}

// openProxySession opens one connection to the proxy. The result ends the test unless that session is on the server of a
// node, and still has its settings.
func (f *fixture) openProxySession(t *testing.T) (check func(node string)) {
	t.Helper()
	db := f.openOutside(t, proxyAddress, proxyUser)
	t.Cleanup(func() { db.Close() })
	conn, err := db.Conn(t.Context())
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	_, err = conn.ExecContext(t.Context(), "SET SESSION group_concat_max_len = 4711")
	must(t, err)
	return func(node string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), f.timeout)
		defer cancel()
		var got string
		err := conn.QueryRowContext(ctx, "SELECT CONCAT(@@hostname, ' ', @@group_concat_max_len)").Scan(&got)
		if want := node + " 4711"; err != nil || got != want {
			t.Fatalf("the session of the proxy has %q, error %v; want %q", got, err, want)
		}
	}
}
