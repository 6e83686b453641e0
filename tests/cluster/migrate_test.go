//go:build lab

package cluster

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/cluster/plan"
	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
	"holdfast/tests/lab/labd"
)

const (
	settingsFile = "/etc/holdfast/cluster.conf"
	// withoutStore is for status, which warns if the settings neither name a backup store nor do without one.
	withoutStore = "sed -i /^BACKUP_STORE=/d " + settingsFile + "; echo BACKUP_STORE=none >>" + settingsFile
	// printApplied prints the parameters of the agents, Corosync's running token timeout and the mode of the server.
	printApplied = `for name in galera:tolerated_pause vip:early_takeover vip:drain_timeout; do
			printf '%s ' "$(crm_resource --resource ${name%:*} --get-parameter ${name#*:} 2>/dev/null)"
		done
		printf '%s ' "$(corosync-cmapctl -g runtime.config.totem.token | sed 's/.* //')"
		mariadb -N -B -e 'SELECT @@wsrep_mode'`
)

// startOldCluster creates a cluster with the packages of oldCommit and these settings, and starts chaos with more options. The
// lab ends with the test. The options of the result have the present packages.
func startOldCluster(t *testing.T, settings map[string]string, more ...string) *fixture {
	t.Helper()
	f := newFixture(t)
	present := f.options.Debs
	f.options.State, f.options.Suite = labDirectory(t), os.Getenv("SUITE")
	f.options.Debs = buildOldPackages(t, "holdfast-agents", "holdfast-cluster")
	must(t, f.startNodes(t.Context()))
	f.endWithTest(t)
	f.options.Debs = present
	all := clusterSettings()
	maps.Copy(all, settings)
	must(t, f.CreateCluster(t.Context(), all, testWriter{t}))
	must(t, f.prepareCluster(t.Context()))
	f.client = f.startClient(t, more...)
	t.Cleanup(func() { f.stopClient(t) })
	return f
}

// runMigrate runs the command of the guide on a node.
func (f *fixture) runMigrate(t *testing.T, node string) {
	t.Helper()
	f.checkExit(t, node, 0, findCommands(t, "upgrades.md", "holdfast-cluster migrate"))
}

// testUpgradeFromLastRelease follows the guide from the last release to this one, on the cluster of startOldCluster. It judges no
// interruption, because make test also runs on slow machines: holdfast-upgrade compares them with a planned move.
func testUpgradeFromLastRelease(t *testing.T, f *fixture) {
	const directory = "/var/tmp/new"
	holder, others := f.holder(t)
	for i, node := range append(others, holder) {
		for _, deb := range f.options.Debs {
			must(t, f.CopyToNode(t.Context(), node, deb, filepath.Join(directory, filepath.Base(deb))))
		}
		f.checkExit(t, node, 0, "cd "+directory+"\n"+findCommands(t, "upgrades.md", "./holdfast-*.deb"))
		f.waitHealthy(t, node)
		if i == 0 {
			f.checkExit(t, node, 1, "holdfast-cluster migrate", "Holdfast is older on ")
		}
		for _, observer := range []string{node, holder} { // each release reads the reports of the other one
			waitUntil(t, f.timeout, "a cluster without a risk in the status on "+observer, func(ctx context.Context) (string, bool) {
				out, _ := f.Exec(ctx, observer, "holdfast-cluster", "status") // it warns until migrate has run
				return out, strings.Contains(out, "would survive")
			})
		}
	}

	f.runOnEachNode(t, withoutStore+"; "+withoutPackageLists)
	f.runMigrate(t, holder)
	f.waitOneWriter(t)
	f.checkIDs(t, lab.NodeNames()...)
	f.checkNoFailedActions(t)
	f.waitClusterStatus(t, holder, verdict.OK, "would survive")
	f.checkExit(t, holder, 0, "holdfast-cluster check")
	f.stopClient(t)
}

func (f *fixture) checkApplied(t *testing.T, when, want string) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		if got := f.run(t, node, "sh", "-ec", printApplied); strings.TrimSpace(got) != strings.TrimSpace(want) {
			t.Errorf("%s: %s has %q, want %q", when, node, got, want)
		}
	}
}

// checkMigration migrates the upgraded cluster while chaos writes. Afterwards nothing may be left to do.
func (f *fixture) checkMigration(t *testing.T, migrate func()) {
	t.Helper()
	f.runOnEachNode(t, withoutStore)
	f.measurePlannedMove(t)
	begin := time.Now()
	migrate()
	f.checkInterruption(t, "during migrate", begin, 1)
	f.waitOneWriter(t)
	f.checkIDs(t, lab.NodeNames()...)
	f.checkNoFailedActions(t)
	f.waitNoChange(t, "db1")
	f.runAction(t, "db3", false, "migrate", "--dry-run")
	f.runAction(t, "db3", false, "migrate")
	f.waitClusterStatus(t, "db2", verdict.OK, "would survive")
	found := f.runCheck(t.Context(), "db1")
	if !strings.Contains(found, "the cluster has the configuration of the settings") || strings.Contains(found, "holdfast-cluster migrate") {
		t.Errorf("check finds that the cluster is not migrated:\n%s", found)
	}
}

// testMigrateOldValues upgrades a cluster whose settings do without the pause, the takeover, the encryption and the rule for
// InnoDB. Its first migrate is killed, and keeps these values. Then the cluster gets the defaults, and a backup store.
func testMigrateOldValues(t *testing.T) {
	f := startOldCluster(t, map[string]string{
		"DRAIN_TIMEOUT": "0", "TOLERATED_PAUSE": "0", "EARLY_TAKEOVER": "no", "ALLOW_NON_INNODB": "yes", "ENCRYPTION": "no",
		"TOKEN": "1200", "CONSENSUS": "1500", // together longer than the SUSPECT_TIMEOUT of a busy machine
	})
	f.runSQL(t, "db1", "CREATE TABLE app.visits (id INT PRIMARY KEY) ENGINE=MyISAM")
	applied, servers := f.run(t, "db1", "sh", "-ec", printApplied), f.serverStartIDs(t)
	for _, node := range lab.NodeNames() {
		must(t, f.Install(t.Context(), node, f.options.Debs...))
	}
	f.checkServersNotRestarted(t, "after the installation", servers)
	f.checkApplied(t, "after the installation", applied)
	f.checkError(t, "db2", "run: holdfast-cluster migrate", "holdfast-cluster", "check")
	s := f.waitClusterStatus(t, "db3", verdict.Warning, "Clients can commit")
	if !strings.Contains(fmt.Sprint(s.Warnings), "run: holdfast-cluster migrate") {
		t.Errorf("status does not name migrate: %q", s.Warnings)
	}
	f.checkMigration(t, func() { f.killMigrate(t, "db2"); f.runMigrate(t, "db3") })
	f.checkApplied(t, "after migrate", applied)
	f.runSQL(t, "db1", "INSERT INTO app.visits VALUES (1)")

	t.Log("the settings get their defaults")
	f.runOnEachNode(t, "sed -i -E '/^(DRAIN_TIMEOUT|TOLERATED_PAUSE|EARLY_TAKEOVER|ALLOW_NON_INNODB|TOKEN|CONSENSUS|LINK_TIMEOUT)=/d' "+
		settingsFile)
	f.checkError(t, "db2", "app.visits (MyISAM)", "holdfast-cluster", "migrate")
	f.checkApplied(t, "after the refusal", applied)
	t.Log(f.runWithTimeout(t, 2*defaultTimeout, "db2", "holdfast-cluster", "convert"))
	for _, node := range lab.NodeNames() {
		must(t, f.Install(t.Context(), node, f.findPackage(t, "holdfast-backup")))
	}
	f.runOnEachNode(t, "sed -i /^BACKUP_/d "+settingsFile+
		`; printf '%s\n' BACKUP_STORE=`+labd.SharedDirectory+"/store BACKUP_PASSWORD=lab-only >>"+settingsFile)
	f.checkExit(t, "db2", 0, "holdfast-cluster migrate", `backup \S+ is proven`)
	f.checkApplied(t, "with the defaults", "5 true 500 1000 "+plan.Mode)
	f.checkEverywhere(t, "SELECT COUNT(*) FROM app.visits", "1")
	for _, node := range lab.NodeNames() {
		f.checkError(t, node, "ERROR 4165", "mariadb", "-e", "CREATE TABLE app.other (id INT PRIMARY KEY) ENGINE=MyISAM")
	}
}

// killMigrate starts migrate on a node, and kills it on all nodes when the first one is in standby.
func (f *fixture) killMigrate(t *testing.T, node string) {
	t.Helper()
	f.run(t, node, "systemd-run", "--unit=first-migrate", "holdfast-cluster", "migrate")
	waitUntil(t, 2*defaultTimeout, "the first standby", func(ctx context.Context) (string, bool) {
		out, _ := f.Exec(ctx, node, "journalctl", "--unit=first-migrate", "--output=cat")
		return out, strings.Contains(out, "is in standby")
	})
	const kill = "systemctl kill --signal=KILL first-migrate; systemctl kill --signal=KILL --kill-who=main holdfast-change"
	must(t, f.runOnAllNodes(t.Context(), "sh", "-c", kill))
}
