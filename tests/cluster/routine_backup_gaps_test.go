//go:build lab

package cluster

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	// keyFile is the key file that createKeyFile, a shell script, writes. keyOptions let a server read it.
	keyFile       = "/etc/mysql/keys"
	createKeyFile = `printf '1;%064d\n' 7 | install -o mysql -m 0400 /dev/stdin ` + keyFile
	keyOptions    = "plugin_load_add=file_key_management\nfile_key_management_filename=" + keyFile
	// replayed matches the output of a run whose replay has reproduced the new backup.
	replayed = `replayed \d+ transactions? from \S+ to `
)

// writeOptions returns a shell script that replaces the additional options of a server.
func writeOptions(options string) string {
	return `printf '[mariadbd]\n%s\n' '` + options + "' >" + optionFile
}

// testBackupGaps damages the binary logs of one node in several ways. All nodes use one store, but the
// other nodes archive their logs only when the test has seen what the damaged logs alone give.
func testBackupGaps(t *testing.T, f *fixture) {
	f.installBackupWithLogs(t)
	b := f.newBackupNode(t)
	f.createSharedStore(t, b.peers[0])
	b.write(t, b.node, "CREATE DATABASE shop")
	b.backUp(t)
	t.Run("healthy holes", b.testHealthyHoles)
	t.Run("unlogged statement", b.testUnloggedStatement)
	t.Run("logs off", func(t *testing.T) {
		b.testUnsuitableLogs(t, "off", turnOffLogs, turnOnLogs, "no binary logs")
	})
	t.Run("logs filtered", func(t *testing.T) {
		b.testUnsuitableLogs(t, "filtered", writeOptions("binlog_ignore_db=shop"), "rm "+optionFile, "binlog_ignore_db")
	})
	t.Run("outvoted node", b.testOutvotedNode)
	t.Run("different numbers", b.testDifferentNumbers)
	// This is last, because the later backups need the key file, which only one node has.
	t.Run("logs encrypted", func(t *testing.T) {
		// With the key file, holdfast-backup would decrypt the logs. The server reads that file only when it starts.
		damage, repair := writeOptions(keyOptions+"\nencrypt_binlog=ON"), writeOptions(keyOptions)
		b.testUnsuitableLogs(t, "encrypted", createKeyFile+"\n"+damage, createKeyFile+"\n"+repair, "encrypt_binlog", "rm "+keyFile)
	})
}

// beginTable creates a table with the row 1, and makes a backup with it. It returns the ID of the backup.
func (b backupNode) beginTable(t *testing.T, table string) string {
	t.Helper()
	b.write(t, b.node, "CREATE TABLE shop."+table+" (id INT PRIMARY KEY); INSERT INTO shop."+table+" VALUES (1)")
	b.archiveAllLogs(t)
	return b.backUp(t, replayed)
}

// testHealthyHoles uses GTIDs that are in no log. They must stop nothing.
func (b backupNode) testHealthyHoles(t *testing.T) {
	b.beginTable(t, "holes")
	checkNoMatch(t, b.checkHealthy(t), "cannot be restored")
	b.write(t, b.node, "CREATE SEQUENCE shop.numbers NOCACHE ENGINE=InnoDB; SELECT NEXTVAL(shop.numbers)")
	b.checkExit(t, b.node, 0, `for i in 1 2 3 4 5; do ! mariadb -e 'DROP TABLE shop.nothing'; done`)
	b.write(t, b.node, "INSERT INTO shop.holes VALUES (2)")
	b.archiveAllLogs(t)
	checkNoMatch(t, b.checkRestoredRows(t, "holes", "", "1,2", "5 GTIDs are in no binary log"), "WARNING")
	b.checkHealthy(t)
}

// testUnloggedStatement runs statements that all nodes apply, and that only the other nodes log.
func (b backupNode) testUnloggedStatement(t *testing.T) {
	b.beginTable(t, "unlogged")
	b.write(t, b.node, "SET sql_log_bin=0; TRUNCATE shop.unlogged; INSERT INTO shop.unlogged VALUES (98)")
	b.write(t, b.node, "INSERT INTO shop.unlogged VALUES (99)")
	b.fail(t, "restore table shop.unlogged --as doubtful", "2 GTIDs are in no binary log", "--accept-loss")
	b.archiveAllLogs(t)
	checkNoMatch(t, b.checkRestoredRows(t, "unlogged", "", "98,99", `took \d+ transactions? from the binary logs of (`+strings.Join(b.peers, "|")+")"), "WARNING")
}

// checkGap checks that a restore stops at a gap, and that the last safe point has the rows safe.
func (b backupNode) checkGap(t *testing.T, table, options, safe string) {
	t.Helper()
	out := b.fail(t, "restore table shop."+table+" --as refused "+options, "have a gap after", "--accept-loss")
	b.checkQuery(t, "SHOW TABLES FROM shop LIKE 'refused'", "")
	point := regexp.MustCompile(`the last safe point is: (--backup [^\s;]+( --before [^\s;]+)?)`).FindStringSubmatch(out)
	if point == nil {
		t.Fatal("the message has no last safe point")
	}
	b.checkRestoredRows(t, table, point[1], safe)
}

// testUnsuitableLogs runs the server for a while with options under which its logs lack the row 3. damage and
// repair are shell scripts, and cause matches the alarm. The scripts afterStart run when the damaged server has started.
func (b backupNode) testUnsuitableLogs(t *testing.T, table, damage, repair, cause string, afterStart ...string) {
	first := "--backup " + b.beginTable(t, table)
	insert := func(row string) { b.write(t, b.peers[0], "INSERT INTO shop."+table+" VALUES ("+row+")") }
	insert("2")
	b.succeed(t, "logs")
	func() {
		b.restartServer(t, damage)
		defer b.restartServer(t, repair)
		for _, script := range afterStart {
			b.run(t, b.node, "sh", "-ec", script)
		}
		insert("3")
		b.fail(t, "logs", cause)
		b.checkAlarm(t, b.node+".*"+cause)
		b.fail(t, "restore table shop."+table+" --as refused", cause)
	}()
	insert("4")
	b.succeed(t, "logs")
	b.checkAlarm(t, "gap")
	b.checkGap(t, table, first, "1,2")
	b.checkRestoredRows(t, table, first+" --accept-loss", "1,2,4", "WARNING")
	b.archiveAllLogs(t)
	b.checkRestoredRows(t, table, first, "1,2,3,4")
	b.checkHealthy(t)
}

// testOutvotedNode lets the node commit a write that the other nodes cannot apply, and archives its log before
// they vote. Afterwards, the GTID of this write belongs to another one.
func (b backupNode) testOutvotedNode(t *testing.T) {
	b.mayDiffer.Store(true)
	first := "--backup " + b.beginTable(t, "voted")
	b.write(t, b.node, "INSERT INTO shop.voted VALUES (2)")
	b.archiveAllLogs(t)
	beforeVote := time.Now()
	// The locks delay the vote. Without maintenance, the floating IP would leave the locked servers.
	b.run(t, b.node, "sh", "-ec", "pcs property set maintenance-mode=true; crm_resource --wait")
	func() {
		for _, peer := range b.peers {
			defer b.startSession(t, peer, "FLUSH TABLES WITH READ LOCK; DO SLEEP(600)")()
			waitUntil(t, b.timeout, "the lock on "+peer, func(ctx context.Context) (string, bool) {
				out, _ := b.Exec(ctx, peer, "mariadb", "-N", "-e", "SHOW PROCESSLIST")
				return out, strings.Contains(out, "User sleep")
			})
		}
		b.runSQL(t, b.node, `SET wsrep_on=0, sql_log_bin=0; INSERT INTO shop.voted VALUES (7); SET wsrep_on=1, sql_log_bin=1; UPDATE shop.voted SET id = id + 100 WHERE id IN (1, 7)`)
		b.succeed(t, "logs")
	}()
	waitUntil(t, b.timeout, "the vote against "+b.node, func(ctx context.Context) (string, bool) {
		out, _ := b.Exec(ctx, b.node, "mariadb", "-N", "-e", "SHOW STATUS LIKE 'wsrep_local_state_comment'")
		return out, strings.Contains(out, "Inconsistent")
	})
	b.fail(t, "logs", "rejected transactions")
	b.runSQL(t, b.peers[0], "INSERT INTO shop.voted VALUES (500)")
	b.endMaintenance(t)
	b.waitSynced(t)
	b.waitHealthy(t, b.node)
	b.run(t, b.node, "pcs", "resource", "cleanup")
	b.write(t, b.node, "INSERT INTO shop.voted VALUES (501)")
	b.succeed(t, "logs")
	// There is no alarm yet, because the next archives of the other nodes are due.
	if until := b.backupStatus(t).RecoverableUntil; until.After(beforeVote) {
		t.Errorf("the writes until %v count as archived, but the logs are in doubt since %v", until, beforeVote)
	}
	b.checkGap(t, "voted", first, "1,2")
	b.archiveAllLogs(t)
	b.checkRestoredRows(t, "voted", first, "1,2,500,501")
	b.checkHealthy(t)
}

// testDifferentNumbers restarts the cluster after failed statements. The server that bootstraps forgets their
// GTIDs and the others do not, so each later transaction has two GTIDs.
func (b backupNode) testDifferentNumbers(t *testing.T) {
	b.beginTable(t, "numbered")
	b.checkExit(t, b.node, 0, `for i in 1 2; do ! mariadb -e 'DROP TABLE shop.nothing'; done`)
	b.stopServers(t)
	b.run(t, b.node, "pcs", "resource", "enable", "galera-clone")
	b.waitHealthy(t, b.node)
	b.waitSynced(t)
	b.write(t, b.node, "INSERT INTO shop.numbered VALUES (2); INSERT INTO shop.numbered VALUES (3); INSERT INTO shop.numbered VALUES (4)")
	const lastGTID = "SELECT REGEXP_SUBSTR(@@gtid_binlog_pos, '(?<![0-9-])0-[0-9-]+')"
	if own := b.runSQL(t, b.node, lastGTID); own == b.runSQL(t, b.peers[0], lastGTID) && own == b.runSQL(t, b.peers[1], lastGTID) {
		t.Fatalf("all nodes have the GTID %s; this test needs another way to make them differ", own)
	}
	b.write(t, b.node, "TRUNCATE shop.numbered; INSERT INTO shop.numbered VALUES (5)")
	b.archiveAllLogs(t)
	for _, node := range append(b.peers, b.node) {
		other := backupNode{fixture: b.fixture, node: node}
		other.checkRestoredRows(t, "numbered", "--before "+b.findTransaction(t, node, "truncate shop.numbered"), "1,2,3,4")
	}
	b.write(t, b.node, "SET sql_log_bin=0; INSERT INTO shop.numbered VALUES (6); SET sql_log_bin=1; INSERT INTO shop.numbered VALUES (7)")
	b.archiveAllLogs(t)
	checkNoMatch(t, b.checkRestoredRows(t, "numbered", "", "5,6,7"), "vote|WARNING")
	b.archiveAllLogs(t)
	b.backUp(t, replayed)
	b.checkHealthy(t)
}
