//go:build lab

package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"holdfast/tests/lab"
)

// testBackupReports checks what run, status and crmbridge report about things that a backup cannot bring back.
func testBackupReports(t *testing.T, f *fixture) {
	f.installBackupWithLogs(t)
	f.switchBinaryLogs(t, turnOffLogs)
	if err := f.runOnAllNodes(t.Context(), "sh", "-c", "rm -r /var/lib/mysql-binlog/*"); err != nil { // as if they had never had logs
		t.Fatal(err)
	}
	b := f.newBackupNode(t)
	f.createStore(t, b.node)
	b.write(t, b.node, "CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY); INSERT INTO shop.t VALUES (1)")
	t.Run("never had logs", func(t *testing.T) {
		b.fail(t, "run --here --now", "is proven", "PROBLEM: the cluster has no binary logs")
		defer b.changeSetting(t, "BINARY_LOGS=no")()
		b.backUp(t)
		b.checkHealthy(t, "note: .*binary logs")
	})
	f.switchBinaryLogs(t, turnOnLogs)
	b.freeFromFloatingIP(t)
	t.Run("first logs", func(t *testing.T) {
		b.backUp(t)
		b.write(t, b.node, "INSERT INTO shop.t VALUES (2)")
		b.backUp(t, replayed)
		checkNoMatch(t, b.checkHealthy(t, "replayed"), "note: |cannot be restored")
		if s := b.backupStatus(t); !s.ReplayedUntil.Equal(s.NewestTime) {
			t.Errorf("the logs were replayed until %v, want %v", s.ReplayedUntil, s.NewestTime)
		}
	})
	t.Run("failed replay", b.testFailedReplay)
	t.Run("cost of the replay", b.testReplaySettings)
	t.Run("no room for the replay", b.testReplayWithoutRoom)
	t.Run("tables that are not replicated", b.testLocalTables)
	t.Run("backup without logs", b.testBackupWithoutLogs)
	t.Run("interrupted restart", b.testInterruptedRestart)
	t.Run("key file", func(t *testing.T) {
		b.restartServer(t, createKeyFile+"\n"+writeOptions(keyOptions+"\ninnodb_encrypt_tables=ON\ninnodb_encrypt_log=ON"))
		b.write(t, b.node, "CREATE TABLE shop.secret (id INT PRIMARY KEY); INSERT INTO shop.secret VALUES (1)")
		b.backUp(t, replayed)
		checkNoMatch(t, b.checkHealthy(t), "note: .*"+keyFile)
		b.checkExit(t, b.node, 0, "mv "+keyFile+" /root; trap 'mv /root/keys "+keyFile+"' EXIT; holdfast-backup restore files /srv/files")
		b.run(t, b.node, "test", "-e", "/srv/files/shop/secret.ibd")
	})
}

// changeSetting adds a line to the settings of holdfast-backup, and returns the function that removes it.
func (b backupNode) changeSetting(t *testing.T, line string) (undo func()) {
	t.Helper()
	b.run(t, b.node, "sh", "-ec", `echo "$0" >>`+backupSettings, line)
	return func() { b.run(t, b.node, "sed", "-i", "$d", backupSettings) }
}

// testFailedReplay changes a row on the node only, so that its next backup differs from the replay.
func (b backupNode) testFailedReplay(t *testing.T) {
	b.write(t, b.node, "CREATE TABLE shop.prices (id INT PRIMARY KEY, price INT); INSERT INTO shop.prices VALUES (1, 10)")
	b.backUp(t, replayed)
	before, good := b.provenBackups(t, b.node), b.backupStatus(t).ReplayedUntil
	b.runSQL(t, b.node, "SET wsrep_on=0, sql_log_bin=0; UPDATE shop.prices SET price = 11")
	const failure = "the replay of the binary logs from \\S+ to \\S+ failed: .*prices"
	b.fail(t, "run --here --now", "is proven", failure)
	b.checkAlarm(t, failure)
	if until := b.backupStatus(t).ReplayedUntil; !until.Equal(good) {
		t.Errorf("after the failure, the logs count as replayed until %v, want %v", until, good)
	}
	proven := b.provenBackups(t, b.node)
	if len(proven) != len(before)+1 || !slices.Equal(proven[:len(before)], before) {
		t.Fatalf("the store has the proven backups %v, want %v and a new one", proven, before)
	}
	b.fail(t, "restore table shop.prices --as refused --backup "+before[len(before)-1], failure, "--accept-loss")
	b.checkRestoredRows(t, "prices", "--backup "+proven[len(before)], "1")
	b.checkQuery(t, "SELECT price FROM shop.restored", "11")
	b.backUp(t, replayed)
	b.checkHealthy(t)
}

// testReplaySettings limits how often the logs are replayed, and how many rows are compared.
func (b backupNode) testReplaySettings(t *testing.T) {
	b.write(t, b.node, `CREATE TABLE shop.large (id INT PRIMARY KEY, content BLOB);
		INSERT INTO shop.large SELECT seq, RANDOM_BYTES(1000) FROM shop.seq_1_to_5000; ANALYZE TABLE shop.large`)
	defer b.runSQL(t, b.node, "DROP TABLE shop.large")
	func() {
		defer b.changeSetting(t, "REPLAY_COMPARE_MB=2")()
		tables, err := strconv.Atoi(b.runSQL(t, b.node, countUserTables))
		if err != nil {
			t.Fatal(err)
		}
		b.backUp(t, fmt.Sprintf("%s.*the rows of %d of %d tables", replayed, tables-1, tables))
		// The comparison leaves the large table out.
		b.runSQL(t, b.node, "SET wsrep_on=0, sql_log_bin=0; UPDATE shop.large SET content = '' WHERE id = 1")
		b.backUp(t, replayed)
	}()
	func() {
		defer b.changeSetting(t, "REPLAY_EVERY=2")()
		checkNoMatch(t, b.succeed(t, "run --here --now"), replayed)
		b.checkHealthy(t)
		b.backUp(t, replayed)
	}()
	defer b.changeSetting(t, "REPLAY_EVERY=0")()
	checkNoMatch(t, b.succeed(t, "run --here --now"), replayed)
	b.checkHealthy(t, "REPLAY_EVERY")
}

// testReplayWithoutRoom has room for the new backup, but not for the larger one before it.
func (b backupNode) testReplayWithoutRoom(t *testing.T) {
	b.runSQL(t, b.node, "CREATE TABLE shop.ballast (id INT AUTO_INCREMENT PRIMARY KEY, content LONGBLOB)")
	for range 30 {
		b.runSQL(t, b.node, "INSERT INTO shop.ballast (content) VALUES (REPEAT('x', 10000000))")
	}
	b.backUp(t)
	b.write(t, b.node, "DROP TABLE shop.ballast")
	b.run(t, b.node, "sh", "-ec", "mkdir /srv/small; mount -t tmpfs -o size=400M tmpfs /srv/small")
	defer b.run(t, b.node, "umount", "/srv/small")
	defer b.changeSetting(t, "WORK_DIRECTORY=/srv/small")()
	const skipped = "the replay to \\S+ was skipped: .*are needed"
	b.checkExit(t, b.node, 3, "holdfast-backup run --here --now --full", "is proven", skipped)
	b.checkHealthy(t, skipped)
}

// testLocalTables makes backups with tables whose rows Galera does not replicate, and then damages one.
func (b backupNode) testLocalTables(t *testing.T) {
	for _, node := range lab.NodeNames() {
		b.runSQL(t, node, "SET GLOBAL wsrep_mode=''")
	}
	b.write(t, b.peers[0], `CREATE TABLE shop.in_myisam (id INT PRIMARY KEY) ENGINE=MyISAM; INSERT INTO shop.in_myisam VALUES (1);
		CREATE TABLE shop.in_aria (id INT PRIMARY KEY) ENGINE=Aria; INSERT INTO shop.in_aria VALUES (1)`)
	good := b.backUp(t, "in_myisam", "in_aria", replayed)
	b.checkHealthy(t, "note: .*in_myisam", "note: .*in_aria")
	b.fail(t, "restore table shop.in_myisam --as copy", "does not replicate", "--accept-loss")
	b.succeed(t, "restore table shop.in_myisam --as copy --accept-loss", "filled on "+b.node+" only")

	b.runSQL(t, b.node, "INSERT INTO shop.in_myisam SELECT seq FROM shop.seq_1_to_5000; FLUSH LOCAL TABLES")
	b.run(t, b.node, "truncate", "--size=1000", "/var/lib/mysql/shop/in_myisam.MYD")
	b.fail(t, "run --here --now", "cannot be used.*in_myisam")
	b.checkAlarm(t, "in_myisam")
	b.checkRestoredRows(t, "t", "--backup "+good, "1,2")

	b.write(t, b.node, "DROP TABLE shop.in_myisam, shop.in_aria, shop.copy")
	b.backUp(t)
	checkNoMatch(t, b.checkHealthy(t), "in_myisam")
}

// testBackupWithoutLogs makes a backup while the server has no binary logs. The
// proven copy must not hide that later writes are lost.
func (b backupNode) testBackupWithoutLogs(t *testing.T) {
	func() {
		b.restartServer(t, turnOffLogs)
		defer b.restartServer(t, turnOnLogs)
		b.fail(t, "run --here --now", "is proven", "PROBLEM: ")
		id := b.backupStatus(t).Newest
		b.write(t, b.peers[0], "INSERT INTO shop.t VALUES (3)")
		b.checkAlarm(t, b.node+" archives no binary logs")
		b.fail(t, "restore table shop.t --as refused", "the last safe point is: --backup "+id)
		b.checkRestoredRows(t, "t", "--backup "+id, "1,2")
		defer b.changeSetting(t, "BINARY_LOGS=no")()
		b.succeed(t, "run")
		b.checkHealthy(t, "note: .*binary logs")
	}()
	b.succeed(t, "logs")
	b.checkAlarm(t, "cannot be restored")
	b.backUp(t)
	b.checkHealthy(t)
}

// testInterruptedRestart interrupts holdfast-cluster restart on another node, which then keeps its turn.
func (b backupNode) testInterruptedRestart(t *testing.T) {
	other := b.peers[1]
	b.run(t, other, "sh", "-ec", writeOptions("back_log=123"))
	b.run(t, other, "bash", "-ec", `exec >&2; set -m
		holdfast-cluster restart &
		while systemctl is-active --quiet mariadb; do kill -0 $!; sleep 0.1; done
		kill -INT -- -$!; wait $! || true`)
	b.fail(t, "restore cluster --yes", "holdfast-cluster restart has not finished on "+other+".* run .*again")
	b.checkExit(t, other, 0, "holdfast-cluster restart")
	b.waitHealthy(t, b.node)
	b.waitSynced(t)
	b.backUp(t)
}
