//go:build lab

package cluster

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// recoveryCases are cases in which the cluster must recover quickly, or without failed actions.
func recoveryCases() []routineCase {
	return []routineCase{
		{name: "reinstalled-packages", expected: "apt on one node or on all causes no fencing, no ban, and no lasting failed action",
			run: inTurn(
				step{"one server", testUpgradeOfOneServer},
				step{"all servers", testUpgradeOfAllServers},
				step{"Pacemaker", testReinstalledPacemaker},
			)},
		{name: "unreachable-fence-device", expected: "the service survives a power cut without the fence device, and recovers when the device is back", run: testUnreachableFenceDevice},
		{name: "frozen-unit", expected: "a frozen server is stopped within a minute, and no node is fenced", run: testFrozenUnit},
	}
}

// buildDirLock protects the packages in build, which all clusters use.
var buildDirLock sync.Mutex

// selectSuite is the start of a bash script: with $options, apt-get uses the packages of the Debian suite $2, and only
// files in the directory $1. The package sources are those of this machine.
const selectSuite = `cd "$1"
mkdir -p lists/partial cache archives/partial sources
[ -e status ] || touch status
find /etc/apt/sources.list /etc/apt/sources.list.d -maxdepth 1 \( -name '*.list' -o -name '*.sources' \) -exec cp '{}' sources/ \; 2>/dev/null || true
. /etc/os-release
sed -i "s/\b$VERSION_CODENAME\b/$2/g" sources/*
options="-o Dir::Etc::sourcelist=/dev/null -o Dir::Etc::sourceparts=$1/sources -o Dir::State::lists=$1/lists -o Dir::State::status=$1/status
	-o Dir::Cache=$1/cache -o Dir::Cache::archives=$1/archives -o APT::Install-Recommends=false -o APT::Sandbox::User=root"
apt-get $options update
`

// newerVersion is what offerNewerPackages appends to the version of a package.
const newerVersion = "+routine"

// downloadPackages downloads Debian packages to build/routine-debs, unless they are there already, and copies them to
// /var/tmp/NAME.deb on all nodes. Packages that db1 has installed get the same version.
func (f *fixture) downloadPackages(t *testing.T, packages ...string) {
	t.Helper()
	buildDirLock.Lock()
	defer buildDirLock.Unlock()
	suite := strings.TrimSpace(f.run(t, "db1", "sh", "-c", `. /etc/os-release; echo "$VERSION_CODENAME"`))
	dir, err := filepath.Abs("../../build/routine-debs/" + suite)
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range packages {
		wanted, file := name, filepath.Join(dir, name+"_*.deb")
		installed, _ := f.Exec(t.Context(), "db1", "dpkg-query", "-W", "-f=${Version}", name) // it fails if dpkg does not know the package
		if version := strings.ReplaceAll(strings.TrimSpace(installed), newerVersion, ""); version != "" {
			// apt-get writes the colon after an epoch as %3a.
			wanted, file = name+"="+version, filepath.Join(dir, name+"_"+strings.ReplaceAll(version, ":", "%3a")+"_*.deb")
		}
		found, _ := filepath.Glob(file)
		if len(found) == 0 {
			cmd := exec.CommandContext(t.Context(), "bash", "-euc", selectSuite+`apt-get $options download "$3"`, "bash", dir, suite, wanted)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("download %s of %s: %v\n%s", wanted, suite, err, out)
			}
			if found, _ = filepath.Glob(file); len(found) == 0 {
				t.Fatalf("apt-get download %s left no file %s", wanted, file)
			}
		}
		for _, node := range lab.NodeNames() {
			if err := f.CopyToNode(t.Context(), node, found[0], "/var/tmp/"+name+".deb"); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// installServerPackage is a shell command that installs the package of downloadPackages again.
const installServerPackage = "DEBIAN_FRONTEND=noninteractive dpkg --force-confold -i /var/tmp/mariadb-server.deb"

// testUpgradeOfOneServer installs the package mariadb-server on the node with the floating IP, as
// an upgrade with apt does.
func testUpgradeOfOneServer(t *testing.T, f *fixture) {
	f.downloadPackages(t, "mariadb-server")
	holder, others := f.holder(t)
	f.run(t, holder, "sh", "-c", installServerPackage)
	f.waitHealthy(t, others[0])
	f.waitSynced(t)
	f.waitNoFailedActions(t, others[0], beforeFailureTimeout)
}

// testUpgradeOfAllServers installs the package mariadb-server on all nodes at once. All servers
// must be promoted again within 100 s: after a ban, that would take the failure-timeout of two
// minutes.
func testUpgradeOfAllServers(t *testing.T, f *fixture) {
	f.downloadPackages(t, "mariadb-server")
	if err := f.runOnAllNodes(t.Context(), "sh", "-c", installServerPackage); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, 100*time.Second, "promoted servers on all nodes after the upgrade", func(ctx context.Context) (string, bool) {
		s, err := f.readStatus(ctx, "db1")
		return s.String(), err == nil && s.healthy()
	})
	f.waitNoFailedActions(t, "db1", beforeFailureTimeout)
}

// testUnreachableFenceDevice blocks the fence device, cuts the power of a node and then kills
// another server. The service must survive the power cut. After the second failure, it may stop,
// because Pacemaker cannot fence the lost node, which could still write. When the fence device is
// reachable again, the cluster must recover.
func testUnreachableFenceDevice(t *testing.T, f *fixture) {
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, "nft add table inet routine; nft add chain inet routine out '{ type filter hook output priority 0; }'; nft add rule inet routine out tcp dport 8443 drop",
			"nft delete table inet routine")
	}
	holder, others := f.holder(t)
	f.powerOff(t, holder)
	f.waitFloatingIPMoved(t, others[0], holder)
	f.waitService(t, others[0], "after the loss of "+holder)
	f.killServer(t, others[0])
	f.waitStatus(t, others[1], "the killed server of "+others[0]+" in the status", func(s clusterStatus) bool {
		return !slices.Contains(s.Promoted(), others[0]) || len(s.Reasons(others[0])) > 0
	})
	for _, node := range others {
		f.undoChanges(t, node)
	}
	f.waitService(t, others[0], "after the fence device was reachable again")
	f.waitPromoted(t, others[0], lab.NodeNames()...)
	f.undoChanges(t, holder)
}

// testFrozenUnit freezes the server of db3 with systemctl freeze, and puts the node into standby.
// The server must stop within a minute, and the node must not be fenced.
func testFrozenUnit(t *testing.T, f *fixture) {
	before := f.countFencings(t, "db1", "db3")
	f.changeNode(t, "db3", "systemctl freeze mariadb", "systemctl thaw mariadb || true")
	begun := time.Now()
	f.run(t, "db1", "pcs", "node", "standby", "db3")
	f.waitServerStopped(t, "db3")
	if took := time.Since(begun); took > time.Minute {
		t.Errorf("the frozen server was stopped after %.0f s", took.Seconds())
	}
	if now := f.countFencings(t, "db1", "db3"); now != before {
		t.Errorf("db3 was fenced %d times, want 0", now-before)
	}
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.waitHealthy(t, "db1")
	f.undoChanges(t, "db3")
}
