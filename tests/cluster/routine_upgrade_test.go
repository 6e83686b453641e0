//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"holdfast/crmbridge/report"
	"holdfast/tests/lab"
)

const (
	// oldCommit is the commit of the last release, from which the tests upgrade.
	oldCommit = "1cb452ee"
	// olderCommit is that of 0.2. Its settings have other defaults, and its crmbridge keeps no files.
	olderCommit = "6fc590d1"
)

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

// buildOldPackages returns the paths of some packages of oldCommit.
func buildOldPackages(t *testing.T, names ...string) []string {
	t.Helper()
	return buildPackagesOf(t, oldCommit, names...)
}

// buildPackagesOf builds the packages of a commit in build, unless they are there, and returns
// the paths of those with these names.
func buildPackagesOf(t *testing.T, commit string, names ...string) []string {
	t.Helper()
	buildDirLock.Lock()
	defer buildDirLock.Unlock()
	out, err := filepath.Abs("../../build/deb-" + commit)
	if err != nil {
		t.Fatal(err)
	}
	find := func() []string {
		var debs []string
		for _, name := range names {
			found, _ := filepath.Glob(filepath.Join(out, name+"_*.deb"))
			debs = append(debs, found...)
		}
		return debs
	}
	if debs := find(); len(debs) == len(names) {
		return debs
	}
	source := filepath.Join(t.TempDir(), "holdfast")
	t.Cleanup(func() { // it fails if the worktree was not created
		_ = exec.Command("git", "worktree", "remove", "--force", source).Run()
	})
	for _, command := range [][]string{
		{"git", "worktree", "add", "--detach", source, commit},
		{filepath.Join(source, "packaging/build-deb"), out},
	} {
		if output, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("build the packages of %s, which needs the whole history of the repository: %v\n%s", commit, err, output)
		}
	}
	debs := find()
	if len(debs) != len(names) {
		t.Fatalf("the build of %s has the packages %v, want %v", commit, debs, names)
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
		node, startID := others[0], f.serverStartIDs(t)[others[0]]
		f.run(t, node, "touch", "/run/reboot-required")
		f.checkError(t, node, node+" must be rebooted", "holdfast-cluster", "upgrade")
		f.run(t, node, "systemctl", "reboot", "--no-block")
		f.waitRebooted(t, node, startID)
		if _, err := f.WaitBooted(t.Context(), node); err != nil {
			t.Fatal(err)
		}
		f.runWithTimeout(t, 2*defaultTimeout, node, "holdfast-cluster", "upgrade") // until then, the others refuse
		if err := f.runOnAllNodes(t.Context(), "holdfast-cluster", "upgrade"); err != nil {
			t.Fatal(err)
		}
	})
	f.checkMigration(t, func(commands string) { t.Log(f.runWithTimeout(t, 4*defaultTimeout, "db1", "sh", "-ec", commands)) })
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
	for _, deb := range append(buildOldPackages(t, "holdfast-crmbridge"), f.findPackage(t, "holdfast-crmbridge")) {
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
