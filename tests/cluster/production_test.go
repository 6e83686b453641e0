//go:build lab

package cluster

import (
	"os"
	"slices"
	"testing"

	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
	"holdfast/tests/lab/labd"
)

const (
	// printSizes returns the buffer pool, the redo log and the gcache in MB, and then the connections and the table cache.
	printSizes = `SELECT CONCAT_WS(' ', @@innodb_buffer_pool_size >> 20, @@innodb_log_file_size >> 20,
		REGEXP_SUBSTR(@@wsrep_provider_options, '(?<=gcache.size = )\\d+'), @@max_connections, @@table_open_cache)`
	// withoutPackageLists is for check, because the nodes of the lab have no package sources.
	withoutPackageLists = "rm -r /var/lib/apt/lists; mkdir -p /var/lib/apt/lists/partial"
)

// productionPackages returns the packages that the README installs.
func (f *fixture) productionPackages(t *testing.T) []string {
	t.Helper()
	return append(slices.Clone(f.options.Debs), f.findPackage(t, "holdfast-backup"), f.findPackage(t, "holdfast-crmbridge"))
}

func (f *fixture) runOnEachNode(t *testing.T, script string) {
	t.Helper()
	if err := f.runOnAllNodes(t.Context(), "sh", "-ec", script); err != nil {
		t.Fatal(err)
	}
}

// testProduction runs only init, prepare and setup, on nodes with 4 GiB. It then loses all nodes, and restores their data
// into a cluster from the same file.
func testProduction(t *testing.T) {
	const secret = "xyzzy"
	f := newFixture(t)
	f.options.State, f.options.Suite, f.options.Memory, f.options.Debs = labDirectory(t), os.Getenv("SUITE"), 4<<30, f.productionPackages(t)
	if err := f.startNodes(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.endWithTest(t)
	f.runOnEachNode(t, withoutPackageLists+`; umask 077; echo lab-only >/root/hacluster; echo hacluster:lab-only | chpasswd
		echo `+secret+` >/root/store
		holdfast-cluster init --address `+lab.FloatingIP+`/24 --node db1=192.168.205.71 --node db2=192.168.205.72 --node db3=192.168.205.73 \
			--password-file /root/hacluster --fence-agent fence_redfish --fence-options 'ip=192.168.205.1 ipport=8443 username=power password=switch' \
			--fence-options db1:systems_uri=/redfish/v1/Systems/db1 --fence-options db2:systems_uri=/redfish/v1/Systems/db2 \
			--fence-options db3:systems_uri=/redfish/v1/Systems/db3 --backup-store `+labd.SharedDirectory+`/store --backup-password-file /root/store`)
	for _, node := range lab.NodeNames() { // the timeouts of a busy machine
		settings := clusterSettings()
		settings["HACLUSTER_PASSWORD_FILE"] = ""
		if err := f.Configure(t.Context(), node, settings); err != nil {
			t.Fatal(err)
		}
	}
	f.run(t, "db2", "sh", "-ec", "echo MEMORY=3G >/tmp/line; sed -i -e '/^MEMORY=/r /tmp/line' -e '/^MEMORY=/d' "+settingsFile)
	f.run(t, "db3", "sh", "-ec", "echo another >/root/store")
	f.runOnEachNode(t, "holdfast-cluster prepare")
	f.checkExit(t, "db1", 0, "holdfast-cluster check")
	out := f.checkExit(t, "db1", 1, "holdfast-cluster setup", "time zones loaded", "backup store created", "holdfast-backup has failed on db3: .*password")
	f.run(t, "db3", "sh", "-ec", "echo "+secret+" >/root/store")
	out += f.checkExit(t, "db1", 0, "holdfast-cluster setup", `backup \S+ is proven`)
	f.checkBackups(t, "db3", "full")

	out += f.checkExit(t, "db2", 0, "holdfast-cluster check", "ok +memory", "ok +logs", "ok +zones", "ok +backup", "ok +metrics", "ok +nodes")
	checkNoMatch(t, out, "WARN")
	f.waitClusterStatus(t, "db3", verdict.OK, "would survive")
	f.runAction(t, "db2", false, "prepare")
	f.runAction(t, "db2", false, "setup")
	for node, want := range map[string]string{"db1": "1920 96 256 512 2048", "db2": "1152 96 256 384 2000"} { // the disk is small
		if got := f.runSQL(t, node, printSizes); got != want {
			t.Errorf("%s has the sizes %s, want %s", node, got, want)
		}
	}
	f.checkEverywhere(t, "SELECT CONCAT_WS(' ', @@log_bin + 0, CONVERT_TZ('2020-07-01 12:00', 'UTC', 'Europe/Berlin'))", "1 2020-07-01 14:00:00")
	f.checkExit(t, "db1", 0, "systemctl show --property=LimitNOFILE mariadb", "=200000") // a container may allow fewer
	f.checkExit(t, "db3", 0, `bash -c 'exec 3<>/dev/tcp/192.168.205.71/19202; printf "GET /metrics HTTP/1.0\r\n\r\n" >&3; grep crmbridge_info <&3'`)
	checkNoMatch(t, out+f.run(t, "db1", "sh", "-ec", "cibadmin --query; journalctl; holdfast-cluster status --output json"), secret)

	f.runSQL(t, "db1", "CREATE DATABASE shop; CREATE USER shop@localhost; GRANT ALL ON shop.* TO shop@localhost")
	f.run(t, "db1", "mariadb", "--user=shop", "shop", "-e", `CREATE TABLE t (id INT PRIMARY KEY); CREATE FUNCTION twice(n INT) RETURNS INT RETURN 2 * n;
		CREATE TRIGGER doubled BEFORE INSERT ON t FOR EACH ROW SET NEW.id = twice(NEW.id); INSERT INTO t VALUES (21)`)
	f.checkEverywhere(t, "SELECT id FROM shop.t", "42")
	t.Run("all nodes are lost", f.testRestoreIntoNewCluster)
}

// testRestoreIntoNewCluster follows the guide of the backups. The backup that setup makes must not be in the way.
func (f *fixture) testRestoreIntoNewCluster(t *testing.T) {
	// A run of a timer would make the archiving or the restore refuse.
	f.runOnEachNode(t, `systemctl stop holdfast-backup.timer holdfast-backup-logs.timer
		while systemctl show -P ActiveState holdfast-backup.service holdfast-backup-logs.service | grep -q activating; do sleep 0.2; done`)
	lost := f.provenBackups(t, "db1")[0]
	f.runBackupCommand(t, "db1", "logs")
	f.run(t, "db1", "pcs", "cluster", "stop", "--all")
	f.waitUnitsDown(t)
	f.runOnEachNode(t, `pcs cluster destroy --force; rm -rf /var/lib/mysql/* /var/lib/mysql/.[a-z]* /var/lib/mysql-binlog/* /var/lib/holdfast-backup/* /etc/holdfast/backup.conf
		rm -f /etc/mysql/mariadb.conf.d/70-holdfast-galera.cnf* /etc/mysql/holdfast-galera.*; mariadb-install-db --user=mysql --skip-test-db`)
	f.runOnEachNode(t, "holdfast-cluster prepare")
	f.checkExit(t, "db1", 0, "holdfast-cluster setup", "backups of another cluster", `backup \S+ is proven`)
	f.runBackupGuide(t, "db1", "holdfast-backup restore cluster --backup", "20261220T010000Z-db2", lost)
	if got := f.runSQL(t, "db1", "SELECT id FROM shop.t"); got != "42" {
		t.Errorf("the restored table has %q, want 42", got)
	}
}
