//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/cluster/status"
	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
)

// allNodesCases run holdfast-cluster on one node for the whole cluster.
func allNodesCases() []routineCase {
	return []routineCase{
		{name: "cluster-status",
			expected: "status says from any node whether clients can commit, and check knows the database and the other nodes",
			run: inTurn(
				step{"frozen sources", testFrozenSources},
				step{"status and check", testClusterStatus},
			)},
		{name: "restart-all", expected: "restart --all goes on without its terminal, notices a deleted file, waits for a backup, and can be aborted", run: testRestartAll},
		{name: "upgrade-all", expected: "upgrade --all reboots a node, and goes on after a failure", run: testUpgradeAll},
		{name: "encrypt-and-rekey-all",
			expected: "rows are readable before encrypt --all; it and rekey --all finish, and no secret is in the CIB",
			run:      testEncryptAndRekeyAll},
		{name: "old-and-new-program", expected: "a node with the released program takes its turn in upgrade --all, which refuses while its service is down", run: testOldAndNewProgram},
	}
}

// waitClusterStatus waits until holdfast-cluster status on a node has a level, which its exit status must match.
func (f *fixture) waitClusterStatus(t *testing.T, node string, level verdict.Level, summary string) (s status.Status) {
	t.Helper()
	waitUntil(t, f.timeout, "the status "+string(level)+": "+summary, func(ctx context.Context) (string, bool) {
		out, _ := f.Exec(ctx, node, "sh", "-c", "holdfast-cluster status --output json; echo $?")
		var exitStatus int
		decoder := json.NewDecoder(strings.NewReader(out))
		s = status.Status{}
		return out, decoder.Decode(&s) == nil && decoder.Decode(&exitStatus) == nil &&
			s.Level == level && exitStatus == level.ExitStatus() && strings.Contains(s.Summary, summary)
	})
	return s
}

// runAction runs holdfast-cluster, and fails the test unless its JSON output has this value for changed.
func (f *fixture) runAction(t *testing.T, node string, isChange bool, args ...string) {
	t.Helper()
	var result struct{ Changed *bool }
	out := f.runWithTimeout(t, 3*defaultTimeout, node, append([]string{"sh", "-c", `holdfast-cluster --output json "$@" 2>/dev/null`, "sh"}, args...)...)
	if err := json.Unmarshal([]byte(out), &result); err != nil || result.Changed == nil || *result.Changed != isChange {
		t.Errorf("holdfast-cluster %v on %s: %v, want changed to be %v:\n%s", args, node, err, isChange, out)
	}
}

// waitNoChange waits until the CIB has nothing of a change.
func (f *fixture) waitNoChange(t *testing.T, node string) {
	t.Helper()
	waitUntil(t, 2*defaultTimeout, "the end of the change", func(ctx context.Context) (string, bool) {
		cib, err := f.Exec(ctx, node, "cibadmin", "--query", "--scope", "configuration")
		text, _ := f.Exec(ctx, node, "holdfast-cluster", "status")
		return text, err == nil && !slices.ContainsFunc([]string{"holdfast-request", "holdfast-turn", "finished"}, func(s string) bool { return strings.Contains(cib, s) })
	})
}

func testClusterStatus(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	node := others[0]
	for _, n := range lab.NodeNames() {
		s := f.waitClusterStatus(t, n, verdict.OK, "Clients can commit at "+lab.FloatingIP+" on "+holder)
		for _, reported := range s.Nodes {
			if reported.Server == nil || reported.Server.Seqno == 0 || reported.Vote != "server" || reported.Versions["pacemaker"] == "" || reported.CertificateEnd.IsZero() {
				t.Errorf("the status on %s lacks something of %s: %+v", n, reported.Name, reported)
			}
		}
	}
	t.Log(f.run(t, node, "bash", "-c", "exec 2>&1; time holdfast-cluster status"))
	for _, action := range []string{"prepare", "setup", "abort"} {
		f.runAction(t, node, false, action)
		f.runAction(t, node, false, action, "--dry-run")
	}
	f.checkDatabaseFindings(t, node)

	f.changeNode(t, holder, "nft add table inet routine; nft add chain inet routine in '{ type filter hook input priority 0; }'; nft add rule inet routine in tcp dport 3306 reject",
		"nft delete table inet routine || true")
	f.waitClusterStatus(t, node, verdict.Critical, "no server answers")
	f.run(t, holder, "nft", "delete", "table", "inet", "routine")

	f.putInStandby(t, others[1])
	f.waitArbitrator(t, node)
	f.waitClusterStatus(t, node, verdict.Warning, "would survive the loss of any node")
	f.run(t, others[1], "pcs", "cluster", "stop")
	f.waitClusterStatus(t, node, verdict.Warning, "only 2 of 3 nodes are online")
	f.waitClusterStatus(t, others[1], verdict.Unknown, "Pacemaker does not answer")
	f.run(t, others[1], "pcs", "cluster", "start")
	f.run(t, node, "pcs", "node", "unstandby", others[1])
	f.waitClusterStatus(t, node, verdict.OK, "would survive")
	f.undoAllChanges(t)
}

// checkDatabaseFindings causes several problems at once. check on node must find each, but only while it exists.
func (f *fixture) checkDatabaseFindings(t *testing.T, node string) {
	t.Helper()
	const hidden, conf = "/etc/mysql/mariadb.conf.d/81-hidden.cnf", "/etc/holdfast/cluster.conf"
	wants := []string{
		"the rows of findings.local (MyISAM)", "no primary key in findings.keyless,", "no node runs the event findings.never;", hidden + ", because the user mysql cannot read it (mode 600)",
		`the option back_log is "71" on ` + node, `the setting ADDRESS_MONITOR is "1" on `, "the cluster differs from the settings in vip",
	}
	before := f.runCheck(t.Context(), node)
	f.mayDiffer.Store(true) // the comparison after the DDL finds the table that only this node has
	f.runSQL(t, node, `CREATE DATABASE findings; CREATE TABLE findings.keyless (n INT); CREATE TABLE findings.keyed (n INT NOT NULL UNIQUE);
		CREATE EVENT findings.unwanted ON SCHEDULE EVERY 1 DAY DO DO 1; ALTER EVENT findings.unwanted DISABLE;
		CREATE EVENT findings.never ON SCHEDULE EVERY 1 DAY DO DO 1; SET wsrep_on=OFF, sql_log_bin=0; CREATE TABLE findings.local (n INT PRIMARY KEY) ENGINE=MyISAM`)
	f.changeNode(t, node, `printf '[mariadbd]\nback_log=71\n' >`+hidden+"; chmod 600 "+hidden+"; cp -p "+conf+" /root/; sed -i 's/^ADDRESS_MONITOR=.*/export ADDRESS_MONITOR = 2s/' "+conf,
		"rm -f "+hidden+"; cp -p /root/cluster.conf "+conf)
	f.changeNode(t, node, `printf '[mysql]\ntable\nsafe-updates\nselect-limit=1\n' >/root/.my.cnf`, "rm -f /root/.my.cnf")
	after := f.runCheck(t.Context(), node)
	f.undoAllChanges(t)
	f.runSQL(t, node, "SET wsrep_on=OFF, sql_log_bin=0; DROP TABLE findings.local; SET wsrep_on=ON, sql_log_bin=1; DROP DATABASE findings")
	for _, want := range wants {
		if strings.Contains(before, want) || !strings.Contains(after, want) {
			t.Errorf("check must find %q only after the change; before:\n%s\nafter:\n%s", want, before, after)
		}
	}
	if !strings.Contains(before, "ok     gcache") {
		t.Errorf("check has not compared the gcache with the writes:\n%s", before)
	}
}

func testRestartAll(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	for _, node := range lab.NodeNames() {
		f.addServerOption(t, node, "back_log=79")
	}
	// A backup holds its locks, so no node may begin.
	f.changeNode(t, holder, `systemd-run --quiet --collect --unit=backup-lock flock /run/holdfast/backup.lock sleep infinity
		crm_attribute --type crm_config --set-name holdfast-backup --name holdfast-backup --update `+holder, "systemctl stop backup-lock || true")
	before := f.serverStartIDs(t)
	f.run(t, others[0], "sh", "-c", "setsid holdfast-cluster restart --all >"+restartLog+" 2>&1 </dev/null & echo $! >/run/restart.pid")
	f.waitRestartLog(t, others[0], others[1]+": waiting: holdfast-backup makes or restores a backup on "+holder)
	f.checkError(t, others[1], "restart --all has not finished", "holdfast-cluster", "upgrade", "--all")
	f.runAction(t, others[1], true, "abort")
	f.waitRestartLog(t, others[0], "was aborted")
	f.checkServersNotRestarted(t, "during the backup", before)

	// The lock in the CIB stays, as after a killed backup. The terminal closes after the first node has begun.
	f.run(t, holder, "systemctl", "stop", "backup-lock")
	f.run(t, others[0], "sh", "-c", "setsid holdfast-cluster restart --all >"+restartLog+" 2>&1 </dev/null & echo $! >/run/restart.pid")
	f.waitRestartLog(t, others[0], "is in standby")
	f.run(t, others[0], "sh", "-c", "kill -HUP $(cat /run/restart.pid)")
	f.waitNoChange(t, holder)
	f.run(t, holder, "cibadmin", "--delete", "--xpath", "//cluster_property_set[@id='holdfast-backup']")
	checkBackLog := func(isSet bool) {
		for _, node := range lab.NodeNames() {
			if got := f.runSQL(t, node, "SELECT @@back_log"); (got == "79") != isSet {
				t.Errorf("the server of %s has back_log=%s", node, got)
			}
		}
	}
	checkBackLog(true)
	for _, node := range others {
		if f.serverStartTime(t, node) >= f.serverStartTime(t, holder) {
			t.Errorf("%s restarted after %s, which had the floating IP", node, holder)
		}
	}
	f.runAction(t, holder, false, "restart", "--all")

	f.undoAllChanges(t) // it deletes the option file
	begin := time.Now()
	f.runAction(t, holder, true, "restart", "--all")
	f.checkVotesDuringRestart(t, begin)
	checkBackLog(false)
	f.waitNoChange(t, holder)
	f.checkNoFailedActions(t)
}

func testUpgradeAll(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	const file, moved = "/var/tmp/source/holdfast-cluster.deb", "/var/tmp/moved.deb"
	f.offerOwnPackage(t)
	f.run(t, others[0], "mv", file, moved)
	f.run(t, others[1], "touch", "/run/reboot-required")
	f.checkError(t, holder, "upgrade has failed on "+others[0], "holdfast-cluster", "upgrade", "--all", "--reboot")
	if s := f.waitClusterStatus(t, holder, verdict.Warning, "Clients can commit"); s.Change == nil || !s.Change.IsStuck {
		t.Errorf("status does not show that the upgrade is stuck: %+v", s.Change)
	}
	f.run(t, others[0], "mv", moved, file)
	f.runAction(t, holder, true, "upgrade", "--all", "--reboot")
	f.waitNoChange(t, holder)
	for _, node := range lab.NodeNames() {
		f.checkPackagesUpgraded(t, node)
	}
	f.run(t, others[1], "test", "!", "-e", "/run/reboot-required")
	f.runAction(t, others[1], false, "upgrade", "--all")
	f.undoAllChanges(t)
}

// offerOwnPackage offers all nodes a higher version of the package holdfast-cluster.
func (f *fixture) offerOwnPackage(t *testing.T) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		if err := f.CopyToNode(t.Context(), node, f.findPackage(t, "holdfast-cluster"), "/var/tmp/holdfast-cluster.deb"); err != nil {
			t.Fatal(err)
		}
	}
	f.offerCopiedPackages(t, []string{"holdfast-cluster"}, lab.NodeNames()...)
}

func testEncryptAndRekeyAll(t *testing.T, f *fixture) {
	const newSecret, secret = "/etc/pacemaker/authkey.new", "a secret of the lab with more than 32 bytes"
	f.disableEncryption(t)
	f.checkPlainTraffic(t)
	if err := f.runOnAllNodes(t.Context(), "sh", "-ec", certificatesGuide(t)[0].commands); err != nil {
		t.Fatal(err)
	}
	f.runAction(t, "db1", true, "encrypt", "--all")
	f.runAction(t, "db2", false, "encrypt", "--all")
	old := f.run(t, "db1", "openssl", "x509", "-in", nodeCertificate, "-noout", "-ext", "authorityKeyIdentifier")
	f.run(t, "db1", "sh", "-c", "echo "+secret+" >"+newSecret)
	f.checkError(t, "db1", newSecret+" is missing on db2 db3", "holdfast-cluster", "rekey", "--all")
	if err := f.runOnAllNodes(t.Context(), "sh", "-c", "echo "+secret+" >"+newSecret); err != nil {
		t.Fatal(err)
	}
	f.runAction(t, "db3", true, "rekey", "--all")
	f.waitNoChange(t, "db1")
	for _, node := range lab.NodeNames() {
		if options := f.runSQL(t, node, "SELECT @@wsrep_provider_options"); !strings.Contains(options, "socket.ssl = YES") {
			t.Errorf("the server of %s does not encrypt: %s", node, options)
		}
		if f.run(t, node, "openssl", "x509", "-in", nodeCertificate, "-noout", "-ext", "authorityKeyIdentifier") == old {
			t.Errorf("%s has a certificate of the old authority", node)
		}
		if found := f.runCheck(t.Context(), node); strings.Contains(found, "WRONG  encryption") {
			t.Errorf("check on %s:\n%s", node, found)
		}
		f.run(t, node, "sh", "-c", "! grep -rqF '"+secret+"' /var/lib/pacemaker")
	}
	f.checkNoFailedActions(t)
}

// testOldAndNewProgram installs holdfast-cluster of the last release on one node.
func testOldAndNewProgram(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	old := others[0]
	f.offerOwnPackage(t)                   // first, so that all nodes get the same version
	for _, node := range lab.NodeNames() { // a cluster in an upgrade still has the settings of that release
		f.editSettings(t, node, "/^SINGLE_WRITER=/d; /^WRITER_PORT=/d; s/^BACKUP_STORE=none/BACKUP_STORE=/")
	}
	if err := f.CopyToNode(t.Context(), old, buildOldPackages(t, "holdfast-cluster")[0], "/var/tmp/old.deb"); err != nil {
		t.Fatal(err)
	}
	f.changeNode(t, old, "dpkg --install /var/tmp/old.deb; systemctl stop holdfast-cluster", "systemctl start holdfast-cluster")
	f.checkError(t, holder, "holdfast-cluster.service does not answer on "+old, "holdfast-cluster", "upgrade", "--all")
	f.run(t, old, "systemctl", "start", "holdfast-cluster")
	f.runRollingChange(t, runOnce, `if [ "$(uname -n)" = `+holder+` ]; then holdfast-cluster upgrade --all; fi`)
	for _, node := range lab.NodeNames() {
		f.checkPackagesUpgraded(t, node)
	}
	f.undoAllChanges(t)
}
