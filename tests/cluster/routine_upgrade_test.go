//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"holdfast/crmbridge/report"
	"holdfast/tests/lab"
	"holdfast/tests/lab/image"
)

// oldCommit is the commit of the last release, from which the tests upgrade.
const oldCommit = "1cb452ee"

// upgradeCases upgrade the packages of this project.
func upgradeCases() []routineCase {
	return []routineCase{
		{name: "agents-upgrade", expected: "the packages are upgraded on one node after another, and no server restarts", ownCluster: true,
			run: func(t *testing.T, f *fixture) { testAgentsUpgrade(t, f, false) }},
		{name: "agents-upgrade-power-cut", expected: "a cluster with old and new agents starts after a power cut of all nodes", ownCluster: true,
			run: func(t *testing.T, f *fixture) { testAgentsUpgrade(t, f, true) }},
		{name: "holdfast-upgrade", expected: "holdfast-cluster upgrades itself and continues after a reboot; the commands of the guide also work", ownCluster: true,
			run: testHoldfastUpgrade},
		{name: "crmbridge-upgrade", expected: "after an upgrade, crmbridge continues the chain of its journal entries, and shows the old records", ownCluster: true,
			run: testCrmbridgeUpgrade},
	}
}

// buildOldPackages returns the paths of holdfast-agents or holdfast-cluster of oldCommit. Their build profile omits the other programs.
func buildOldPackages(t *testing.T, names ...string) []string {
	t.Helper()
	return buildOldProfile(t, "pkg.holdfast.demo", names...)
}

// buildOldCrmbridge returns the path of holdfast-crmbridge of oldCommit. Each profile omits the source package.
func buildOldCrmbridge(t *testing.T) string {
	t.Helper()
	return buildOldProfile(t, "nocheck", "holdfast-crmbridge")[0]
}

// oldBuildLock protects the packages of oldCommit, which all labs use.
var oldBuildLock sync.Mutex

// buildOldProfile builds the packages of oldCommit with a build profile, unless the cache has them, and returns the paths of
// those with these names.
func buildOldProfile(t *testing.T, profile string, names ...string) (debs []string) {
	t.Helper()
	oldBuildLock.Lock()
	defer oldBuildLock.Unlock()
	out := filepath.Join(image.CacheDir, "deb-"+oldCommit+"-"+profile)
	if _, err := os.Stat(filepath.Join(out, "built-from")); err != nil { // build-deb writes this file last
		build := exec.CommandContext(t.Context(), "sh", "-ec", `git clone --quiet --shared --no-checkout ../.. "$1"
			git -C "$1" checkout --quiet --detach "$0"; "$1/packaging/build-deb" "$2"`, oldCommit, t.TempDir(), out)
		build.Env = append(os.Environ(), "DEB_BUILD_PROFILES="+profile, "DEB_BUILD_OPTIONS=nocheck noautodbgsym",
			"DPKG_DEB_COMPRESSOR_TYPE=gzip", "DPKG_DEB_COMPRESSOR_LEVEL=1")
		if output, err := build.CombinedOutput(); err != nil {
			t.Fatalf("build the packages of %s, which needs the whole history of the repository: %v\n%s", oldCommit, err, output)
		}
	}
	for _, name := range names {
		found, err := filepath.Glob(filepath.Join(out, name+"_*.deb"))
		if err != nil || len(found) != 1 {
			t.Fatalf("%s has %d packages %s, want 1 (%v); delete the directory", out, len(found), name, err)
		}
		debs = append(debs, found[0])
	}
	return debs
}

// replaceByOldCluster replaces the lab by one with the packages of oldCommit.
func (f *fixture) replaceByOldCluster(t *testing.T) {
	t.Helper()
	defer func(current []string) { f.options.Debs = current }(f.options.Debs)
	f.options.Debs = buildOldPackages(t, "holdfast-agents", "holdfast-cluster")
	if err := f.replaceLab(t.Context(), t); err != nil {
		t.Fatal(err)
	}
}

// testAgentsUpgrade creates a cluster with the packages of oldCommit, and upgrades them on one node
// after another while chaos writes. No server may restart. With powerCut, the power of all nodes is
// cut before the upgrade of the last one.
func testAgentsUpgrade(t *testing.T, f *fixture, powerCut bool) {
	f.replaceByOldCluster(t)
	client := f.startClient(t)
	defer func() {
		ctx := context.WithoutCancel(t.Context())
		repairErr := f.restoreHealth(ctx, t)
		if repairErr != nil {
			t.Errorf("the cluster did not become healthy after the upgrade: %v", repairErr)
		}
		client.stopAndVerify(t, repairErr == nil)
	}()
	before := f.serverStartIDs(t)
	for i, node := range lab.NodeNames() {
		if powerCut && i == 2 {
			f.powerOff(t, lab.NodeNames()...)
			f.powerOn(t, lab.NodeNames()...)
			f.waitHealthy(t, "db1")
			f.waitSynced(t)
			before = f.serverStartIDs(t)
		}
		if i == 1 { // it does not run for a server without wsrep_notify_cmd
			f.run(t, node, "systemctl", "stop", "holdfast-takeover.service")
		}
		if err := f.Install(t.Context(), node, f.options.Debs...); err != nil {
			t.Fatal(err)
		}
		f.run(t, node, "sh", "-ec", `agent=/usr/lib/ocf/resource.d/holdfast/galera
			dpkg-deb --fsys-tarfile "/var/tmp/$0" | tar -xO .$agent | cmp - $agent`, filepath.Base(f.findPackage(t, "holdfast-agents")))
		f.waitHealthy(t, "db1")
		f.checkServersNotRestarted(t, "after the upgrade of "+node, before)
	}
	f.waitOneWriter(t)
	f.checkNoFailedActions(t)
	// The new agents must be able to control the resources that the old ones have started.
	holder, others := f.holder(t)
	f.putInStandby(t, holder)
	f.waitService(t, others[0], "with the new agents")
	f.run(t, others[0], "pcs", "node", "unstandby", holder)
	f.waitHealthy(t, others[0])
}

// testHoldfastUpgrade upgrades the packages of this project twice while chaos writes: those of oldCommit from a package source,
// with a reboot of one node, and then from files, with the commands of the guide.
func testHoldfastUpgrade(t *testing.T, f *fixture) {
	f.replaceByOldCluster(t)
	f.client = f.startClient(t)
	defer f.stopClient(t)
	defer f.sendFailingDDL(t)()
	packages, nodes := []string{"holdfast-agents", "holdfast-cluster"}, lab.NodeNames()
	for _, node := range nodes {
		for _, name := range packages {
			if err := f.CopyToNode(t.Context(), node, f.findPackage(t, name), "/var/tmp/"+name+".deb"); err != nil {
				t.Fatal(err)
			}
		}
	}
	f.measurePlannedMove(t)
	checkUpgrade := func(when string, upgrade func(holder string, others []string)) {
		f.offerCopiedPackages(t, packages, nodes...)
		holder, others := f.holder(t)
		begin := time.Now()
		upgrade(holder, others)
		f.waitHealthy(t, holder)
		f.waitSynced(t)
		f.checkInterruption(t, when, begin, 1)
		for _, node := range nodes {
			f.checkPackagesUpgraded(t, node)
		}
	}
	checkUpgrade("after holdfast-cluster upgrade", func(_ string, others []string) {
		node := others[0]
		f.run(t, node, "touch", "/run/reboot-required")
		f.checkError(t, node, node+" must be rebooted", "holdfast-cluster", "upgrade")
		f.rebootNode(t, node)
		f.runWithTimeout(t, 2*defaultTimeout, node, "holdfast-cluster", "upgrade") // until then, the others refuse
		if err := f.runOnAllNodes(t.Context(), "holdfast-cluster", "upgrade"); err != nil {
			t.Fatal(err)
		}
	})
	f.checkMigration(t, func() { f.runMigrate(t, "db1") })
	f.measurePlannedMove(t)
	checkUpgrade("after the commands of the guide", func(holder string, others []string) {
		for _, node := range append(others, holder) {
			f.run(t, node, "env", "--chdir=/var/tmp/source", "sh", "-ec", findCommands(t, "upgrades.md", "./holdfast-*.deb"))
			f.waitHealthy(t, node)
		}
	})
}

// testCrmbridgeUpgrade records a failover with the crmbridge of oldCommit, and another one after an upgrade.
// Both records must be in one intact chain.
func testCrmbridgeUpgrade(t *testing.T, f *fixture) {
	const node = "db1"
	if err := f.replaceLab(t.Context(), t); err != nil { // an earlier case may have left a chain
		t.Fatal(err)
	}
	var records []record
	for _, deb := range []string{buildOldCrmbridge(t), f.findPackage(t, "holdfast-crmbridge")} {
		if err := f.Install(t.Context(), node, deb); err != nil {
			t.Fatal(err)
		}
		// The installed program must run, and be connected.
		f.run(t, node, "sh", "-c", `until cmp -s $(command -v crmbridge) /proc/$(systemctl show -P MainPID $0)/exe &&
			systemctl show -P StatusText $0 | grep -q 'connected to all sources'; do sleep 0.2; done`, crmbridgeUnit)
		holder, _ := f.holder(t)
		begin := time.Now()
		f.killServer(t, holder)
		records = append(records, f.waitRecord(t, node, []string{"database-died", "database-failed"}, begin))
		f.waitHealthy(t, node)
		f.run(t, node, "pcs", "resource", "cleanup")
		f.run(t, node, "crm_resource", "--wait", "--timeout", "120")
	}
	if len(records[0].Facts) == 0 || len(records[1].Facts) == 0 {
		t.Errorf("a record has no facts: %+v", records)
	}
	for _, r := range records {
		t.Log(f.run(t, node, "crmbridge", "show", r.ID))
	}
	var v report.Verification
	if err := json.Unmarshal([]byte(f.run(t, node, "crmbridge", "verify", "--output", "json")), &v); err != nil {
		t.Fatal(err)
	}
	if !v.Intact || v.Foreign > 0 || len(v.Chains) != 1 || v.Chains[0].First != 1 {
		t.Errorf("crmbridge verify reports %+v, want one intact chain from the first entry on", v)
	}
}
