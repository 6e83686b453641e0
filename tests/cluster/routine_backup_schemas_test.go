//go:build lab

package cluster

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// releasedBackupCommit is the commit of the first release of holdfast-backup.
const releasedBackupCommit = "81911b5d"

// testBackupRestores restores from the store of a release, restores a database, and uses backups on a node with
// unusual settings.
func testBackupRestores(t *testing.T, f *fixture) {
	f.installBackupWithLogs(t)
	b := f.newBackupNode(t)
	f.createStore(t, b.node)
	t.Run("store of a release", b.testReleasedStore)
	t.Run("database", b.testRestoredDatabase)
	t.Run("restic", b.testResticCommand)
	t.Run("unusual node", b.testUnusualNode)
}

// buildReleasedBackup builds holdfast-backup of releasedBackupCommit, and returns its path.
func buildReleasedBackup(t *testing.T) string {
	t.Helper()
	source := t.TempDir()
	build := exec.CommandContext(t.Context(), "bash", "-o", "pipefail", "-ec",
		`git -C ../.. archive "$0" | tar -C "$1" -xf -; CGO_ENABLED=0 go build -C "$1" -trimpath -o released ./agents/backup`, releasedBackupCommit, source)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build holdfast-backup of %s, which needs the whole history of the repository: %v\n%s", releasedBackupCommit, err, out)
	}
	return filepath.Join(source, "released")
}

// testReleasedStore lets the released program write a full backup, an incremental one and binary logs.
func (b backupNode) testReleasedStore(t *testing.T) {
	const released = "/usr/local/bin/released-backup"
	b.installProgram(t, buildReleasedBackup(t), released)
	b.write(t, b.node, "CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY); INSERT INTO shop.t VALUES (1)")
	b.checkExit(t, b.node, 0, released+" run --here --now")
	b.write(t, b.node, "INSERT INTO shop.t VALUES (2)")
	b.checkExit(t, b.node, 0, released+" logs; "+released+" run --here --now")
	b.write(t, b.node, "INSERT INTO shop.t VALUES (3); TRUNCATE shop.t; INSERT INTO shop.t VALUES (4)")
	truncate := b.findReleased(t, released, "truncate shop.t")
	b.checkExit(t, b.node, 0, released+" logs")

	// A node without these logs has only the store.
	store, other := b.readStore(t, b.node), backupNode{fixture: b.fixture, node: b.peers[1]}
	b.writeStore(t, other.node, store)
	b.run(t, other.node, "sh", "-ec", `mariadb -e 'FLUSH LOCAL BINARY LOGS'
		until [ "$(mariadb -N -e 'SHOW BINARY LOGS' | wc -l)" = 1 ]; do
			mariadb -e "PURGE BINARY LOGS TO '$(mariadb -N -e 'SHOW MASTER STATUS' | cut -f 1)'"; sleep 0.2
		done`)
	b.checkBackups(t, other.node, "full", "incremental")
	for _, id := range b.provenBackups(t, other.node) {
		other.checkRestoredRows(t, "t", "--backup "+id+" --before "+b.node+":"+truncate, "1,2,3", "earlier release")
		other.succeed(t, "verify "+id, "is proven")
	}
	other.checkRestoredRows(t, "t", "", "4")

	// The upgraded node continues the chain and the logs.
	b.write(t, b.node, "INSERT INTO shop.t VALUES (5)")
	b.checkRestoredRows(t, "t", "--backup "+b.provenBackups(t, b.node)[0], "4,5")
	b.backUp(t, replayed)
	b.checkBackups(t, b.node, "full", "incremental", "incremental")
	b.checkHealthy(t)
}

// findReleased returns the GTID that another program prints for the last statement with a text.
func (b backupNode) findReleased(t *testing.T, program, text string) string {
	t.Helper()
	return strings.TrimSpace(b.run(t, b.node, "bash", "-o", "pipefail", "-ec", `"$0" find "$1" | tail -n 1 | awk '{ print $3 }'`, program, text))
}

// testRestoredDatabase drops a database with all kinds of objects, and restores it as in the guide.
func (b backupNode) testRestoredDatabase(t *testing.T) {
	b.write(t, b.node, `DROP DATABASE IF EXISTS shop; CREATE DATABASE shop; USE shop;
		CREATE TABLE customers (id INT PRIMARY KEY);
		CREATE TABLE orders (id INT PRIMARY KEY, customer INT, price INT, FOREIGN KEY (customer) REFERENCES customers (id));
		CREATE TRIGGER doubled BEFORE INSERT ON orders FOR EACH ROW SET NEW.price = 2 * NEW.price;
		INSERT INTO customers VALUES (1); INSERT INTO orders VALUES (1, 1, 10)`)
	b.backUp(t, replayed)
	b.write(t, b.node, `USE shop; CREATE VIEW total AS SELECT SUM(price) AS price FROM orders;
		CREATE FUNCTION tax(price INT) RETURNS INT DETERMINISTIC RETURN price / 5;
		CREATE PROCEDURE listed() SELECT * FROM orders;
		CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM orders WHERE price = 0;
		INSERT INTO orders VALUES (2, 1, 20); DROP DATABASE shop`)
	b.runBackupGuide(t, b.node, "holdfast-backup restore database shop", guideTransaction, b.findTransaction(t, b.node, "drop database shop"))
	b.checkQuery(t, "SELECT price, shop.tax(price) FROM shop.total", "60\t12")
	b.checkQuery(t, "CALL shop.listed()", "1\t1\t20\n2\t1\t40")
	b.checkQuery(t, "SELECT EVENT_NAME FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'shop'", "nightly")
	b.write(t, b.node, "INSERT INTO shop.orders VALUES (3, 1, 30); DROP TABLE shop.orders, shop.customers")
	b.runBackupGuide(t, b.node, "holdfast-backup restore table shop.orders shop.customers", guideTransaction, b.findTransaction(t, b.node, "drop table shop.orders"))
	b.checkQuery(t, "SELECT price FROM shop.total", "120")
	b.checkError(t, b.node, "foreign key constraint fails", "mariadb", "-e", "DELETE FROM shop.customers")
	b.backUp(t, replayed)
}

// testResticCommand runs the commands of the guide for restic, with a store whose name a shell would expand.
func (b backupNode) testResticCommand(t *testing.T) {
	const odd = "/srv/odd $HOME & `name`"
	b.run(t, b.node, "ln", "-s", backupStore, odd)
	b.run(t, b.node, "sh", "-ec", `cp "$1" /root/usual.conf; echo "RESTIC_REPOSITORY=$0" >"$1"; grep -v ^RESTIC_REPOSITORY /root/usual.conf >>"$1"`, odd, backupSettings)
	defer b.run(t, b.node, "cp", "/root/usual.conf", backupSettings)
	uuid := b.runSQL(t, b.node, "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'wsrep_cluster_state_uuid'")
	checkMatches(t, b.runBackupGuide(t, b.node, "holdfast-backup restic snapshots", "UUID", uuid), "cluster="+uuid)
	b.succeed(t, "restic unlock --remove-all")
	b.succeed(t, "restic check", "no errors were found")
	b.fail(t, "restic no-such-command", "no-such-command")
}

// testUnusualNode backs up and restores with another time zone than UTC, options of root that change what
// clients do, an event, and more files than a unit may open by default.
func (b backupNode) testUnusualNode(t *testing.T) {
	b.stopServers(t)
	for _, node := range lab.NodeNames() {
		b.run(t, node, "ln", "-sf", "/usr/share/zoneinfo/Asia/Tokyo", "/etc/localtime")
	}
	b.run(t, b.node, "pcs", "resource", "enable", "galera-clone")
	b.waitHealthy(t, b.node)
	b.waitSynced(t)
	b.freeFromFloatingIP(t)
	b.write(t, b.node, `CREATE DATABASE IF NOT EXISTS shop; CREATE TABLE shop.parts (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 1100;
		INSERT INTO shop.parts SELECT seq FROM shop.seq_1_to_2000`)
	b.run(t, b.node, "sh", "-ec", `printf '[client]\ndatabase=mysql\ndefault-character-set=utf8mb4\n[mysql]\nsafe-updates\n' >/root/.my.cnf
		mkdir -p /run/systemd/system/holdfast-backup.service.d
		printf '[Service]\nExecStart=\nExecStart=/usr/sbin/holdfast-backup run --now\n' >/run/systemd/system/holdfast-backup.service.d/now.conf
		systemctl daemon-reload`)
	const runUnit = `status=0; systemctl start holdfast-backup.service || status=$?
		journalctl --sync; journalctl --cursor-file=/run/backup.cursor --output=cat --unit=holdfast-backup.service; exit $status`
	b.checkExit(t, b.node, 0, runUnit, "is proven")
	b.write(t, b.peers[0], `CREATE TABLE shop.times (id INT PRIMARY KEY, at TIMESTAMP); INSERT INTO shop.times VALUES (1, '2027-01-01 12:00');
		ALTER TABLE shop.times MODIFY at DATETIME; CREATE EVENT shop.daily ON SCHEDULE EVERY 1 DAY DO SELECT 1;
		INSERT INTO shop.times VALUES (2, '2027-01-01 13:00'); DELETE FROM shop.parts WHERE id > 1500`)
	b.checkExit(t, b.node, 0, "ulimit -Sn 1024; holdfast-backup restore table shop.times --as times_then")
	b.checkQuery(t, "SELECT at FROM shop.times_then ORDER BY id", "2027-01-01 12:00:00\n2027-01-01 13:00:00")
	b.checkExit(t, b.node, 0, runUnit, "is proven", replayed)
	b.checkLogsUnit(t, b.node)
	b.checkHealthy(t)
}
