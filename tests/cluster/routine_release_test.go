//go:build lab

package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// releaseCases upgrade a cluster from Debian 12 to Debian 13 while chaos writes.
func releaseCases() []routineCase {
	return []routineCase{
		{name: "release-upgrade", expected: "after a backup, all nodes get Debian 13 with only one planned move, and backups still work", ownCluster: true, run: testReleaseUpgrade},
		{name: "release-upgrade-power-cut", expected: "the upgrade of a node finishes after a power cut while apt installs packages", ownCluster: true, run: duringWrites(testReleaseUpgradePowerCut)},
		{name: "release-upgrade-power-cut-all", expected: "the upgrade finishes after a power cut of all nodes with Debian 12 and 13", ownCluster: true, run: duringWrites(testReleaseUpgradePowerCutAll)},
	}
}

const (
	// repositoryPort is the port at which the nodes reach the packages of Debian 13.
	repositoryPort = "8080"
	// releaseUpgrade is the command that upgrades a node. Without --yes, it only checks the node, or
	// continues an upgrade.
	releaseUpgrade = "holdfast-cluster upgrade --release trixie"
	// releaseTimeout is the time for the upgrade of one node.
	releaseTimeout = 30 * time.Minute
)

// createRepository is a shell script that downloads the packages of Debian 13 for a node, and makes
// a repository of them in the directory $1, which has the dpkg status of the node. $2 is trixie. The
// repository has an empty python3-azure, whose 27,000 files would take minutes on each node.
const createRepository = selectSuite + `apt-get $options --yes --download-only full-upgrade
if [ ! -e archives/python3-azure_0_all.deb ]; then
	mkdir -p azure/DEBIAN
	printf 'Package: python3-azure\nVersion: 1:0\nArchitecture: all\nMaintainer: lab\nDescription: empty\n' > azure/DEBIAN/control
	dpkg-deb --build --root-owner-group azure archives/python3-azure_0_all.deb
fi
architecture=$(dpkg --print-architecture)
for release in bookworm trixie; do
	index=main/binary-$architecture/Packages
	: > index
	[ $release = bookworm ] || dpkg-scanpackages --multiversion archives > index
	cmp -s index "dists/$release/$index" && continue # the nodes of another lab may be reading it
	mkdir -p "dists/$release/${index%/*}"
	cp index "dists/$release/$index"
	{
		printf 'Suite: %s\nCodename: %s\nDate: %s\nArchitectures: %s\nComponents: main\nSHA256:\n' $release $release \
			"$(LC_ALL=C date --utc '+%a, %d %b %Y %T UTC')" "$architecture"
		printf ' %s %s %s\n' "$(sha256sum "dists/$release/$index" | cut -d ' ' -f 1)" "$(stat -c %s "dists/$release/$index")" $index
	} > "dists/$release/Release"
done`

// offerRelease makes a repository with the packages of Debian 13, serves it to the nodes until stop
// is called, and makes it their only package source. So the nodes need no other network. Then it
// installs the updates of Debian 12, of which the repository has none.
func (f *fixture) offerRelease(t *testing.T) (stop func()) {
	t.Helper()
	buildDirLock.Lock()
	defer buildDirLock.Unlock()
	dir, err := filepath.Abs("../../build/debian-13")
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "status"), []byte(f.run(t, "db1", "cat", "/var/lib/dpkg/status")), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "bash", "-euc", createRepository, "bash", dir, "trixie").CombinedOutput(); err != nil {
		t.Fatalf("create a repository of Debian 13: %v\n%s", err, out)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	server := f.Client(ctx, "python3", "-m", "http.server", "--bind", lab.Outside, "--directory", dir, repositoryPort)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func() {
		cancel()
		_ = server.Wait() // it was killed
	}
	err = lab.WaitFor(t.Context(), f.timeout, "the repository to answer", func(ctx context.Context) (string, bool) {
		_, err := f.Exec(ctx, "db1", "bash", "-c", "exec 3<>/dev/tcp/"+lab.Outside+"/"+repositoryPort)
		return fmt.Sprint(err), err == nil
	})
	if err != nil {
		stop()
		t.Fatal(err)
	}
	err = f.runOnAllNodes(t.Context(), "sh", "-ec", `rm -f /etc/apt/sources.list.d/*
		echo 'deb [trusted=yes] http://`+lab.Outside+":"+repositoryPort+` bookworm main' > /etc/apt/sources.list
		echo 'APT::Install-Recommends "false";' > /etc/apt/apt.conf.d/99lab
		holdfast-cluster upgrade`)
	if err != nil {
		stop()
		t.Fatal(err)
	}
	return stop
}

// duringWrites returns a case that runs test while chaos writes and the nodes can install Debian
// 13. test gets the nodes in the order of their upgrade. Afterwards, chaos verifies that no
// acknowledged write is lost.
func duringWrites(test func(t *testing.T, f *fixture, nodes []string)) func(*testing.T, *fixture) {
	return func(t *testing.T, f *fixture) {
		f.client = f.startClient(t, "--limit", "4h")
		defer f.stopClient(t)
		defer f.offerRelease(t)()
		f.measurePlannedMove(t)
		holder, others := f.holder(t)
		test(t, f, append(others, holder))
	}
}

// rebootNode reboots a node, and returns when it has booted.
func (f *fixture) rebootNode(t *testing.T, node string) {
	t.Helper()
	bootTime := func(ctx context.Context) (string, error) {
		return f.Exec(ctx, node, "systemctl", "show", "--property=UserspaceTimestampMonotonic", "--value")
	}
	before, err := bootTime(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	f.run(t, node, "systemctl", "reboot", "--no-block")
	waitUntil(t, f.timeout, node+" to reboot", func(ctx context.Context) (string, bool) {
		now, err := bootTime(ctx)
		return now, err == nil && now != before
	})
	if _, err := f.WaitBooted(t.Context(), node); err != nil {
		t.Fatal(err)
	}
}

// upgradeNode upgrades a node to Debian 13, as the guide describes it. The command may also
// continue an upgrade.
func (f *fixture) upgradeNode(t *testing.T, node, options string) {
	t.Helper()
	for reboots := 0; ; reboots++ {
		ctx, cancel := context.WithTimeout(t.Context(), releaseTimeout)
		out, err := f.Exec(ctx, node, "sh", "-c", releaseUpgrade+" "+options+" 2>&1")
		cancel()
		t.Logf("%s: %s %s: %v\n%s", node, releaseUpgrade, options, err, out)
		if err == nil {
			break
		}
		if !strings.Contains(out, node+" must be rebooted") || reboots > 1 {
			t.Fatalf("the upgrade of %s has failed", node)
		}
		f.rebootNode(t, node)
		options = ""
	}
	f.checkRelease(t, node)
}

// checkRelease fails the test if a node does not have Debian 13 with all its packages, or if the
// tables of its server have an old format.
func (f *fixture) checkRelease(t *testing.T, node string) {
	t.Helper()
	if release := f.run(t, node, "cat", "/etc/os-release"); !strings.Contains(release, "VERSION_CODENAME=trixie") {
		t.Errorf("%s has another release than Debian 13:\n%s", node, release)
	}
	if half := f.run(t, node, "dpkg", "--audit"); half != "" {
		t.Errorf("%s has packages that are not installed completely:\n%s", node, half)
	}
	if version := f.runSQL(t, node, "SELECT @@version"); !strings.HasPrefix(version, "11.8.") {
		t.Errorf("the server of %s has the version %s", node, version)
	}
	if _, err := f.Exec(t.Context(), node, "mariadb-upgrade", "--check-if-upgrade-is-needed"); err == nil {
		t.Errorf("the tables of %s were not upgraded", node)
	}
}

// finishReleaseUpgrade checks the cluster after the upgrade of all nodes.
func (f *fixture) finishReleaseUpgrade(t *testing.T) {
	t.Helper()
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	if cib := f.run(t, "db1", "cibadmin", "--query"); strings.Contains(cib, "holdfast-turn") || strings.Contains(cib, "finished") {
		t.Errorf("holdfast-cluster has left its attributes in the CIB:\n%s", cib)
	}
	f.checkNoFailedActions(t)
}

// TestReleaseGuide checks that the guide has the commands that offerRelease and upgradeNode run.
func TestReleaseGuide(t *testing.T) {
	guide := upgradesGuide(t)
	for i, want := range []string{"holdfast-cluster upgrade", releaseUpgrade, releaseUpgrade + " --yes\nreboot", releaseUpgrade} {
		if got := guide[6+i].commands; got != want+"\n" {
			t.Errorf("the guide has the commands %q, but the cases run %q", got, want)
		}
	}
}

// testReleaseUpgrade upgrades a cluster with holdfast-backup and binary logs.
func testReleaseUpgrade(t *testing.T, f *fixture) {
	f.installBackupWithLogs(t)
	duringWrites(func(t *testing.T, f *fixture, nodes []string) {
		f.backUpBeforeRelease(t, nodes)
		f.upgradeAllNodes(t, nodes)
		f.backUpAfterRelease(t, nodes)
	})(t, f)
}

// backUpBeforeRelease makes the backup without which the upgrade must not begin. The other nodes get a copy
// of the store, because the nodes share no file system.
func (f *fixture) backUpBeforeRelease(t *testing.T, nodes []string) {
	t.Helper()
	f.createStore(t, nodes[0])
	f.checkError(t, nodes[0], "there is no new proven backup", "sh", "-c", releaseUpgrade+" --yes")
	f.runBackupCommand(t, nodes[0], "run", "--here")
	store := f.readStore(t, nodes[0])
	for _, node := range nodes[1:] {
		f.writeStore(t, node, store)
	}
}

// backUpAfterRelease makes a backup with Debian 13, and restores a later table from the binary logs. The
// GTIDs of the nodes must still agree.
func (f *fixture) backUpAfterRelease(t *testing.T, nodes []string) {
	t.Helper()
	node := nodes[0]
	f.runBackupCommand(t, node, "run", "--now", "--here")
	f.checkBackups(t, node, "full", "full")
	f.fillOrders(t)
	const readChecksum = "SET wsrep_sync_wait=15; CHECKSUM TABLE shop.orders"
	checksum := f.runSQL(t, node, readChecksum)
	f.runSQL(t, node, "DROP TABLE shop.orders")
	f.checkLogsUnit(t, node)
	transaction := f.findTransaction(t, node, "drop table shop.orders")
	f.runBackupCommand(t, node, "restore", "table", "shop.orders", "--before", transaction)
	for _, n := range nodes {
		if got := f.runSQL(t, n, readChecksum); got != checksum {
			t.Errorf("%s has the checksum %s, but the dropped table had %s", n, got, checksum)
		}
		if got := f.findTransaction(t, n, "drop table shop.orders"); got != transaction {
			t.Errorf("the same statement has the GTID %s on %s, but %s on %s", got, n, transaction, node)
		}
	}
}

// upgradeAllNodes upgrades one node after another.
func (f *fixture) upgradeAllNodes(t *testing.T, nodes []string) {
	t.Helper()
	begin := time.Now()
	f.checkError(t, nodes[2], "it must be the last node", "sh", "-c", releaseUpgrade+" --yes")
	f.checkError(t, nodes[0], "to upgrade "+nodes[0]+", add --yes", "sh", "-c", releaseUpgrade)
	for _, node := range nodes {
		// The timers are disabled, and the upgrade refuses an archive of the binary logs that is older than 30 minutes.
		f.runBackupCommand(t, node, "logs")
		f.upgradeNode(t, node, "--yes")
		f.checkIST(t, node)
	}
	f.finishReleaseUpgrade(t)
	f.checkInterruption(t, "during the upgrade of all nodes", begin, 1)
}

// testReleaseUpgradePowerCut cuts the power of a node while apt installs packages. Neither
// Pacemaker nor the server may start there, until the same command has completed the packages.
func testReleaseUpgradePowerCut(t *testing.T, f *fixture, nodes []string) {
	begin := time.Now()
	node := nodes[0]
	done := make(chan error, 1)
	go func() {
		_, err := f.Exec(t.Context(), node, "sh", "-c", releaseUpgrade+" --yes --other-backup")
		done <- err
	}()
	waitUntil(t, releaseTimeout, "half-installed packages on "+node, func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "sh", "-c", "dpkg-query --show --showformat='${db:Status-Status} ${Version}\n' mariadb-server")
		return out, len(done) > 0 || err == nil && strings.HasPrefix(out, "unpacked 1:11.8.")
	})
	if len(done) > 0 {
		t.Fatalf("the upgrade of %s has ended before the power cut: %v", node, <-done)
	}
	f.powerOff(t, node)
	f.powerOn(t, node)
	if _, err := f.WaitBooted(t.Context(), node); err != nil {
		t.Fatal(err)
	}
	for _, unit := range []string{"pacemaker.service", "corosync.service", "mariadb.service"} {
		if _, err := f.Exec(t.Context(), node, "systemctl", "is-active", "--quiet", unit); err == nil {
			t.Errorf("%s runs on %s with half-installed packages", unit, node)
		}
	}
	for _, node := range nodes {
		f.upgradeNode(t, node, "--yes --other-backup")
	}
	f.finishReleaseUpgrade(t)
	f.checkInterruption(t, "during the upgrade with a power cut", begin, 1)
}

// testReleaseUpgradePowerCutAll cuts the power of all nodes when the first one has Debian 13. The
// service must come back. A node with Debian 12 may not be able to rejoin. Its upgrade must bring it
// back, and holdfast-cluster check must name this command, also if Pacemaker does not run there.
func testReleaseUpgradePowerCutAll(t *testing.T, f *fixture, nodes []string) {
	f.upgradeNode(t, nodes[0], "--yes --other-backup")
	f.powerOff(t, lab.NodeNames()...)
	f.powerOn(t, lab.NodeNames()...)
	f.waitService(t, nodes[0], "after the power cut of all nodes")
	if _, err := f.pollStatus(t.Context(), nodes[0], healthyState, clusterStatus.healthy); err != nil {
		t.Logf("not all nodes can rejoin: %v", err)
	}
	holder := f.waitStatus(t, nodes[0], "the floating IP", func(s clusterStatus) bool { return len(s.Running("vip")) == 1 }).Running("vip")[0]
	remaining := nodes[1:]
	for _, node := range remaining {
		f.checkError(t, node, "run on "+node+": "+releaseUpgrade, "holdfast-cluster", "check")
	}
	slices.SortStableFunc(remaining, func(a, b string) int { // the node with the floating IP is the last one
		if a == holder {
			return 1
		}
		if b == holder {
			return -1
		}
		return 0
	})
	for _, node := range remaining {
		f.upgradeNode(t, node, "--yes --other-backup")
	}
	f.finishReleaseUpgrade(t)
}
