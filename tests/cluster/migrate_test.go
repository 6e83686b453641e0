//go:build lab

package cluster

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"holdfast/cluster/plan"
	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
)

const (
	settingsFile = "/etc/holdfast/cluster.conf"
	// deleteOldKeys deletes the lines whose absence meant another value in olderCommit.
	deleteOldKeys = `sed -i -E '/^(HAND_OVER|DRAIN_TIMEOUT|TOLERATED_PAUSE|EARLY_TAKEOVER|ALLOW_NON_INNODB|ENCRYPTION)=/d' ` + settingsFile
	// printApplied prints the parameters of the agents, Corosync's running token timeout and the mode of the server.
	printApplied = `for name in galera:tolerated_pause vip:early_takeover vip:drain_timeout; do
			printf '%s ' "$(crm_resource --resource ${name%:*} --get-parameter ${name#*:} 2>/dev/null)"
		done
		printf '%s ' "$(corosync-cmapctl -g runtime.config.totem.token | sed 's/.* //')"
		mariadb -N -B -e 'SELECT @@wsrep_mode'`
)

// startOldCluster creates a cluster with the packages of olderCommit, after a script has edited its settings. It then
// installs the present packages while chaos writes, which must change nothing.
func startOldCluster(t *testing.T, edit string) *fixture {
	t.Helper()
	f := newFixture(t)
	present := f.options.Debs
	f.options.State, f.options.Suite = labDirectory(t), os.Getenv("SUITE")
	f.options.Debs = buildPackagesOf(t, olderCommit, "holdfast-agents", "holdfast-cluster")
	if err := f.startNodes(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.endWithTest(t)
	for _, node := range lab.NodeNames() {
		if err := f.Configure(t.Context(), node, nil); err != nil {
			t.Fatal(err)
		}
		f.run(t, node, "sh", "-ec", edit)
	}
	if err := f.createCluster(t.Context(), testWriter{t}); err != nil {
		t.Fatal(err)
	}
	f.client = f.startClient(t)
	t.Cleanup(func() { f.stopClient(t) })
	applied, servers := f.run(t, "db1", "sh", "-ec", printApplied), f.serverStartIDs(t)
	for i, node := range lab.NodeNames() {
		if err := f.Install(t.Context(), node, present...); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			f.checkError(t, node, "Holdfast is older on db2 db3", "holdfast-cluster", "migrate")
		}
	}
	f.checkServersNotRestarted(t, "after the installation", servers)
	f.checkApplied(t, "after the installation", applied)
	f.checkError(t, "db2", "run: holdfast-cluster migrate", "holdfast-cluster", "check")
	if s := f.waitClusterStatus(t, "db3", verdict.Warning, "Clients can commit"); !strings.Contains(fmt.Sprint(s.Warnings), "run: holdfast-cluster migrate") {
		t.Errorf("status does not name migrate: %q", s.Warnings)
	}
	return f
}

func (f *fixture) checkApplied(t *testing.T, when, want string) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		if got := f.run(t, node, "sh", "-ec", printApplied); strings.TrimSpace(got) != strings.TrimSpace(want) {
			t.Errorf("%s: %s has %q, want %q", when, node, got, want)
		}
	}
}

// checkMigration runs the last steps of the changelog while chaos writes. Afterwards nothing may be left to do.
func (f *fixture) checkMigration(t *testing.T, migrate func(commands string)) {
	t.Helper()
	const changelog = "../CHANGELOG.md"
	if err := f.runOnAllNodes(t.Context(), "sh", "-ec", findCommands(t, changelog, "/^HAND_OVER=/d")); err != nil {
		t.Fatal(err)
	}
	f.runOnEachNode(t, "sed -i /^BACKUP_STORE=/d "+settingsFile+"; echo BACKUP_STORE=none >>"+settingsFile)
	f.measurePlannedMove(t)
	begin := time.Now()
	migrate(findCommands(t, changelog, "holdfast-cluster migrate"))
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
	if cib := f.run(t, "db1", "cibadmin", "--query", "--scope", "resources"); strings.Contains(cib, `name="password"`) || strings.Contains(cib, "hand_over") {
		t.Errorf("the resources still have a password or hand_over:\n%s", cib)
	}
}

// testMigrateAbsentKeys migrates a cluster whose settings lack the keys that have got another default. A table that is not
// replicated first stops the command, and then it is killed.
func testMigrateAbsentKeys(t *testing.T) {
	f := startOldCluster(t, deleteOldKeys)
	if err := f.runOnAllNodes(t.Context(), "sed", "-i", "-E", "/^(TOKEN|CONSENSUS|LINK_TIMEOUT)=/d", settingsFile); err != nil { // of a busy machine
		t.Fatal(err)
	}
	before := f.run(t, "db1", "sh", "-ec", printApplied)
	f.runSQL(t, "db1", "CREATE TABLE app.visits (id INT PRIMARY KEY) ENGINE=MyISAM; INSERT INTO app.visits VALUES (1)")
	f.checkError(t, "db2", "app.visits (MyISAM)", "holdfast-cluster", "migrate")
	f.checkError(t, "db2", "run: holdfast-cluster migrate", "holdfast-cluster", "setup")
	f.checkApplied(t, "after the refusals", before)
	t.Log(f.runWithTimeout(t, 2*defaultTimeout, "db2", "holdfast-cluster", "convert"))
	f.runAction(t, "db2", true, "migrate", "--dry-run")
	f.checkMigration(t, func(commands string) {
		f.run(t, "db2", "systemd-run", "--unit=first-migrate", "holdfast-cluster", "migrate")
		waitUntil(t, 2*defaultTimeout, "the first standby", func(ctx context.Context) (string, bool) {
			out, _ := f.Exec(ctx, "db2", "journalctl", "--unit=first-migrate", "--output=cat")
			return out, strings.Contains(out, "is in standby")
		})
		if err := f.runOnAllNodes(t.Context(), "sh", "-c", "systemctl kill --signal=KILL first-migrate; systemctl kill --signal=KILL --kill-who=main holdfast-change"); err != nil {
			t.Fatal(err)
		}
		t.Log(f.runWithTimeout(t, 4*defaultTimeout, "db3", "sh", "-ec", commands))
	})
	f.checkApplied(t, "after migrate", "5 true 500 1000 "+plan.Mode)
	for _, node := range lab.NodeNames() {
		if rows := f.runSQL(t, node, "SELECT COUNT(*) FROM app.visits"); rows != "1" {
			t.Errorf("%s has %s rows of the converted table, want 1", node, rows)
		}
		f.checkError(t, node, "ERROR 4165", "mariadb", "-e", "CREATE TABLE app.other (id INT PRIMARY KEY) ENGINE=MyISAM")
	}
}

// testMigrateOldValues migrates a cluster whose settings have the old defaults written down. They keep their meaning.
func testMigrateOldValues(t *testing.T) {
	f := startOldCluster(t, deleteOldKeys+
		`; printf '%s\n' HAND_OVER=30 DRAIN_TIMEOUT=0 TOLERATED_PAUSE=0 EARLY_TAKEOVER=no ALLOW_NON_INNODB=yes ENCRYPTION=no >>`+settingsFile)
	token := strings.TrimSpace(f.run(t, "db1", "sh", "-ec", printApplied)) // the rest is not set
	f.runSQL(t, "db1", "CREATE TABLE app.visits (id INT PRIMARY KEY) ENGINE=MyISAM")
	f.checkMigration(t, func(commands string) { t.Log(f.runWithTimeout(t, 4*defaultTimeout, "db2", "sh", "-ec", commands)) })
	f.checkApplied(t, "after migrate", "0 false 0 "+token)
	f.runSQL(t, "db1", "INSERT INTO app.visits VALUES (1)")
}
