//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// backupCases are about holdfast-backup. The store is a directory of one node. See also
// sharedStoreCases.
func backupCases() []routineCase {
	return []routineCase{
		{name: "backup-under-load", expected: "no write takes half a second longer during a backup", run: testBackupUnderLoad},
		{name: "backup-dropped-table", expected: "a dropped table returns with all rows from before the chosen point, and no later ones", run: testDroppedTable},
		{name: "backup-failures", expected: "a failed backup ends with one sentence, and no earlier backup is lost", run: testFailedBackups},
		{name: "backup-retention", expected: "an old backup is deleted only when enough newer ones are proven", run: testRetention},
		{name: "backup-node", expected: "the units back up a node without the floating IP; its restore can be killed, repeated and undone, and needs only IST", run: testRestoredNode},
		{name: "backup-cluster", expected: "the whole cluster returns to the state before a transaction although the restore is killed, and undo brings the later data back", ownCluster: true, run: testRestoredCluster},
		{name: "backup-lost-cluster", expected: "a new cluster gets all data of the lost one from the store, or those from before a time", ownCluster: true, run: testLostCluster},
		{name: "backup-newest", expected: "a restore of the newest state refuses until the store has the writes of all nodes, and fills the data directory of the unit", ownCluster: true, run: testNewestState},
		{name: "backup-reports", expected: "run, status and crmbridge name what a backup cannot bring back, and a failed replay", ownCluster: true, run: testBackupReports},
		{name: "backup-restores", expected: "the store of a release, a database, and the data of a node with unusual settings are restored", ownCluster: true, run: testBackupRestores},
	}
}

// countUserTables counts the tables whose rows a proof compares, also those that earlier cases have left.
const countUserTables = "SELECT COUNT(*) FROM information_schema.TABLES " +
	"WHERE TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') " +
	"AND ENGINE = 'InnoDB' AND TABLE_TYPE <> 'SEQUENCE'"

// testBackupUnderLoad compares the slowest write during a full and an incremental backup with the
// slowest one of half a minute without a backup. No write may fail. The database has 200 MB.
func testBackupUnderLoad(t *testing.T, f *fixture) {
	f.stopClient(t) // the measurements have their own
	node := f.prepareBackups(t)
	// All nodes of the lab share one disk, so the files of a backup would delay the flushes of the other servers.
	for _, dir := range []string{backupStore, "/var/lib/holdfast-backup"} {
		f.changeNode(t, node, "cd "+dir+"; mount -t tmpfs -o mode=700 tmpfs "+dir+"; cp -a . "+dir, "umount "+dir+"; rm -r "+dir)
	}
	f.runSQL(t, node, "CREATE DATABASE shop; CREATE TABLE shop.pictures (id INT AUTO_INCREMENT PRIMARY KEY, content BLOB)")
	for range 20 {
		f.runSQL(t, node, "INSERT INTO shop.pictures (content) SELECT RANDOM_BYTES(1000) FROM shop.seq_1_to_10000")
	}
	for _, n := range lab.NodeNames() {
		f.runSQL(t, n, "SET wsrep_sync_wait=1; SELECT COUNT(*) FROM shop.pictures") // waits until the node has all rows
	}
	slowestWrite := func(command ...string) time.Duration {
		v, log, err := f.runChaos(t.Context(), []string{"--limit", "30m", "--interval", "20ms", "--timeout", "10s"}, command...)
		t.Logf("%s", log)
		if err != nil {
			t.Fatal(err)
		}
		if len(v.Errors) > 0 {
			t.Errorf("writes have failed during %v: %v", command, v.Errors)
		}
		return v.LongestWrite
	}
	usual := slowestWrite("sleep", "30")
	for _, kind := range []string{"--full", "--now"} {
		slowest := slowestWrite(f.labctl, "--state", f.State(), "exec", node, "--", "holdfast-backup", "run", "--here", "--now", kind)
		t.Logf("slowest write with %s %v, without a backup %v", kind, slowest, usual)
		f.interruption = interruption{max(slowest, f.interruption.duration), usual, "without a backup"}
		if slowest > usual+500*time.Millisecond {
			t.Errorf("with %s, a write took %v, but only %v without a backup", kind, slowest, usual)
		}
	}
	f.checkBackups(t, node, "full", "full", "incremental")
	tables := f.runSQL(t, node, countUserTables)
	for _, b := range f.listBackups(t, node)[1:] { // the first backup is older than these tables
		if strconv.Itoa(b.Counted) != tables {
			t.Errorf("the proof of the %s backup %s has compared the rows of %d tables, want %s", b.Kind, b.ID, b.Counted, tables)
		}
	}
	f.runSQL(t, node, "DROP DATABASE shop")
	f.undoAllChanges(t)
}

// fillOrders writes a row into shop.orders ten times a second for eight seconds, each in its own
// transaction.
func (f *fixture) fillOrders(t *testing.T) {
	t.Helper()
	holder, _ := f.holder(t)
	f.run(t, holder, "sh", "-ec", `mariadb -e "CREATE DATABASE IF NOT EXISTS shop; CREATE TABLE IF NOT EXISTS shop.orders (id INT AUTO_INCREMENT PRIMARY KEY, at DATETIME(6), price FLOAT)"
		for i in $(seq 80); do mariadb -e "INSERT INTO shop.orders (at, price) VALUES (NOW(6), 16777216 / $i)"; sleep 0.1; done`)
}

// findTransaction returns the GTID of the last statement that contains a text.
func (f *fixture) findTransaction(t *testing.T, node, text string) string {
	t.Helper()
	out := f.runBackupGuide(t, node, "holdfast-backup find", "drop table", text)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	fields := strings.Fields(lines[len(lines)-1])
	if len(fields) < 4 {
		t.Fatalf("no statement in %q", lines)
	}
	return fields[2]
}

// testDroppedTable drops a table, and restores it twice: as it was just before, and with another
// name, as it was some seconds earlier. It also restores the data files with the table.
func testDroppedTable(t *testing.T, f *fixture) {
	node := f.prepareBackups(t)
	f.fillOrders(t)
	f.runSQL(t, node, "SET wsrep_sync_wait=1; SELECT COUNT(*) FROM shop.orders") // waits until the node has all rows
	at := f.runSQL(t, node, "SELECT DATE_FORMAT(MIN(at) + INTERVAL 4 SECOND, '%Y-%m-%d %H:%i:%s') FROM shop.orders")
	before := f.runSQL(t, node, "SELECT COUNT(*) FROM shop.orders WHERE at < '"+at+"'")
	// A write of only this node has another GTID domain.
	f.run(t, node, "sh", "-c", `mariadb -e "SET wsrep_on = 0; CREATE TABLE shop.only_here (i INT); DROP TABLE shop.only_here; FLUSH LOCAL BINARY LOGS"`)
	checksum := f.runSQL(t, node, "CHECKSUM TABLE shop.orders")
	f.runSQL(t, node, "DROP TABLE shop.orders")
	transaction := f.findTransaction(t, node, "drop table shop.orders")
	f.runBackupGuide(t, node, "holdfast-backup restore table shop.orders --before "+guideTransaction, guideTransaction, transaction)
	const guideTime = "2026-12-20 05:47:00"
	f.runBackupGuide(t, node, `holdfast-backup restore table shop.orders --before "`+guideTime, guideTime, at)
	f.waitSynced(t)
	for _, n := range lab.NodeNames() {
		if got := f.runSQL(t, n, "SET wsrep_sync_wait=1; CHECKSUM TABLE shop.orders"); got != checksum {
			t.Errorf("%s has the checksum %s, but the dropped table had %s", n, got, checksum)
		}
		got := f.runSQL(t, n, "SET wsrep_sync_wait=1; SELECT COUNT(*), COALESCE(SUM(at >= '"+at+"'), 0) FROM shop.orders_then")
		if want := before + "\t0"; got != want {
			t.Errorf("%s has %q rows in total and from after %s, want %q", n, got, at, want)
		}
	}
	f.changeNode(t, node, "holdfast-backup restore files /srv/restored --before "+transaction, "rm -rf /srv/restored")
	f.run(t, node, "test", "-s", "/srv/restored/shop/orders.ibd")
	// A failed statement leaves a hole in the GTIDs, and this store has the logs of only one node.
	f.run(t, node, "sh", "-c", `mariadb -e "DROP TABLE shop.nothing"; mariadb -e "DELETE FROM shop.orders"`)
	f.checkExit(t, node, 1, "holdfast-backup restore table shop.orders --as doubtful", "1 GTID is in no binary log", "--accept-loss")
	f.checkExit(t, node, 0, "holdfast-backup restore table shop.orders --as doubtful --accept-loss", "WARNING: 1 GTID", "an incomplete state")
	f.runSQL(t, node, "DROP DATABASE shop")
	f.undoAllChanges(t)
}

// checkFailedBackup fails the test unless a shell script with a backup fails with one sentence that
// contains the text want.
func (f *fixture) checkFailedBackup(t *testing.T, node, script, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*defaultTimeout)
	defer cancel()
	out, err := f.Exec(ctx, node, "sh", "-ec", script)
	if err == nil {
		t.Errorf("%s did not fail:\n%s", script, out)
		return
	}
	message := out + err.Error()
	t.Logf("%s", message)
	if strings.Count(message, "holdfast-backup: ") != 1 || !strings.Contains(message, want) {
		t.Errorf("%s does not end with one sentence that contains %q:\n%s", script, want, message)
	}
}

// killBackups kills backups, each after a longer time, until one finishes, which must report in one
// sentence that the last one was interrupted. The backup first must stay in the store.
func (f *fixture) killBackups(t *testing.T, node, first string) {
	t.Helper()
	const interrupted = "the last run on this node was interrupted; its temporary files are deleted, and the backups in the store are not affected\n"
	for limit := time.Second; limit < 5*time.Minute; limit = 2*limit + time.Second {
		_, err := f.Exec(t.Context(), node, "test", "-e", "/var/lib/holdfast-backup/holdfast-backup.work."+node)
		hasLeftFiles := err == nil // also false if the last run was killed after it had deleted them
		out, err := f.Exec(t.Context(), node, "timeout", "--signal=KILL", fmt.Sprint(limit.Seconds()), "holdfast-backup", "run", "--here", "--now", "--full")
		t.Logf("after %v: %v\n%s", limit, err, out)
		if now := f.provenBackups(t, node); !slices.Contains(now, first) {
			t.Fatalf("a killed backup deleted the first one; the store has %v", now)
		}
		if err == nil {
			if isReported := strings.Count(out, interrupted) == 1; isReported != hasLeftFiles {
				t.Errorf("a killed backup has left files: %v; the next one reports this: %v", hasLeftFiles, isReported)
			}
			return
		}
	}
	t.Fatal("the backup does not end")
}

// testFailedBackups lets backups fail in one store: they are killed, the disk is full, the store is full
// or unreachable, and the floating IP moves to the node. Afterwards, the earlier backups must be restorable.
func testFailedBackups(t *testing.T, f *fixture) {
	const run = "holdfast-backup run --here --now --full"
	node := f.prepareBackups(t)
	f.killBackupWithHungServer(t, node)
	f.killBackups(t, node, f.provenBackups(t, node)[0])
	proven := f.provenBackups(t, node)
	f.changeNode(t, node, `mkdir -p /srv/small; mount -t tmpfs -o size=1M tmpfs /srv/small
		mv `+backupStore+` /srv/moved; mkdir `+backupStore+`; mount -t tmpfs tmpfs `+backupStore+`; cp -a /srv/moved/. `+backupStore+`
		{ cat `+backupSettings+`; echo WORK_DIRECTORY=/srv/small/work; } > /root/small.conf
		sed 's|=`+backupStore+`|=sftp:backup@127.0.0.1:/srv/store|' `+backupSettings+` > /root/unreachable.conf`,
		"umount /srv/small "+backupStore+"; rm -rf /srv/moved /root/small.conf /root/unreachable.conf")
	f.checkFailedBackup(t, node, run+" --settings /root/small.conf", "/srv/small/work/holdfast-backup.work."+node+" has")
	f.checkFailedBackup(t, node, run+" --settings /root/unreachable.conf", "sftp:backup@127.0.0.1:/srv/store is not available")

	// Another program fills the disk during the copy, except for 4 MB. A tmpfs uses the memory of the node,
	// so it is only a little larger than a backup.
	f.run(t, node, "sh", "-ec", `data=$(du -sm --apparent-size --exclude='galera.cache*' /var/lib/mysql/ | cut -f 1)
		mount -o remount,size=$((data * 11 / 10 + 200))M /srv/small`)
	f.checkFailedBackup(t, node, run+` --settings /root/small.conf &
		until pkill --signal STOP --exact mariadb-backup; do sleep 0.02; done
		fallocate --length=$(($(df --output=avail /srv/small | tail -n 1) - 4096))K /srv/small/other; wait $!`, "/srv/small/work/holdfast-backup.work."+node+" has")
	f.run(t, node, "rm", "/srv/small/other")

	// The store has room for the lock of restic, but not for the data.
	f.run(t, node, "sh", "-ec", `mount -o remount,size=$(($(df --output=used "$0" | tail -n 1) + 16))k "$0"`, backupStore)
	f.checkFailedBackup(t, node, run, "no space left on device")
	f.run(t, node, "mount", "-o", "remount,size=1G", backupStore)

	f.checkFailedBackup(t, node, `holdfast-backup run --now --full &
		until pkill --signal STOP --exact mariadb-backup; do sleep 0.02; done
		pcs resource move vip `+node+`; wait $!`, "the floating IP has moved to "+node+", and")

	if now := f.provenBackups(t, node); !slices.Equal(now, proven) {
		t.Errorf("after failed backups the store has the proven backups %v, want %v", now, proven)
	}
	for _, id := range proven {
		f.runBackupCommand(t, node, "verify", id)
	}
	f.undoAllChanges(t)
}

// resticInThePast replaces restic. Its snapshots look as if they were made DAYS days ago.
const resticInThePast = `#!/bin/bash
shopt -s extglob
past=(date --date="$DAYS days ago")
[ "$1" != backup ] || set -- "${@/begun=+([0-9])/begun=$("${past[@]}" +%s)}" --time "$("${past[@]}" '+%F %T')"
exec /usr/bin/restic "$@"`

// testRetention makes full backups in the past, with KEEP_CHAINS=2. Only the third one may delete the
// first one, although that is a year old.
func testRetention(t *testing.T, f *fixture) {
	_, others := f.holder(t)
	node := others[0]
	f.installBackup(t, node)
	f.createStore(t, node)
	const restic = "/usr/local/bin/restic"
	const settings = "KEEP_CHAINS=2 BINARY_LOGS=no REPLAY_EVERY=0" // the times in the binary logs do not fit those of the snapshots
	f.changeNode(t, node, "printf '%s\\n' "+settings+" >>"+backupSettings+"; cat >"+restic+" <<'END'\n"+resticInThePast+"\nEND\n"+
		"chmod +x "+restic, "rm "+restic+"; dpkg --purge holdfast-backup")
	var made []string
	for _, days := range []int{365, 200, 100} {
		f.checkExit(t, node, 1, fmt.Sprint("DAYS=", days, " holdfast-backup run --here --now --full"), "is proven", "PROBLEM: .* is too old")
		kept := f.provenBackups(t, node)
		made = append(made, kept[len(kept)-1])
		if want := made[max(0, len(made)-2):]; !slices.Equal(kept, want) {
			t.Fatalf("after the backup of %d days ago, the store has %v, want %v", days, kept, want)
		}
	}
	f.runBackupCommand(t, node, "restic", "check", "--check-unused")
	f.runBackupCommand(t, node, "verify", made[1])
	f.undoAllChanges(t)
}

// killRestore runs a command of holdfast-backup, and kills it when its restore has reached a step. If the
// command ends before, the test ends.
func (f *fixture) killRestore(t *testing.T, node, command, step string) {
	t.Helper()
	f.runWithTimeout(t, 4*defaultTimeout, node, "bash", "-ec", `exec >&2
		`+strings.TrimSpace(command)+` &
		until grep -qsE '"step": ?"`+step+`"' /var/lib/holdfast-backup/restore.json; do kill -0 $!; sleep 0.02; done
		kill -9 $!`)
}

// checkOldData fails the test if a restore has not kept the previous data of a node. In the lab,
// the data directory is a volume of its own, so the previous data are in a directory on it.
func (f *fixture) checkOldData(t *testing.T, node string) {
	t.Helper()
	f.run(t, node, "sh", "-ec", "ls -d /var/lib/mysql/.holdfast-backup.sst/*/mysql")
	if databases := f.runSQL(t, node, "SHOW DATABASES"); strings.Contains(databases, "#") {
		t.Errorf("the server of %s shows the old data as a database:\n%s", node, databases)
	}
}

// backUpWithUnits starts the units of the timers while a backup is due. The node with the floating IP must
// make no backup. backUpWithUnits returns another node, which must make one, and archive its binary logs.
func (f *fixture) backUpWithUnits(t *testing.T) (node string) {
	t.Helper()
	holder, others := f.holder(t)
	node = others[0]
	for _, n := range []string{holder, node} {
		f.createStore(t, n)
		f.runWithTimeout(t, 4*defaultTimeout, n, "systemctl", "start", "holdfast-backup.service")
	}
	f.checkExit(t, holder, 1, "holdfast-backup run --now", "no backup was made: "+holder+" has the floating IP")
	f.checkBackups(t, holder)
	f.checkBackups(t, node, "full")
	f.checkLogsUnit(t, node)
	return node
}

// testRestoredNode restores the data of one node while clients write, and undoes this. It kills the restore
// in each step that takes some time. The node must rejoin with IST and keep its old data.
func testRestoredNode(t *testing.T, f *fixture) {
	f.installBackupWithLogs(t)
	node := f.backUpWithUnits(t)
	restore := findCommands(t, backupGuide, "restore node")
	for _, step := range []string{"preparing", "prepared", "starting"} {
		f.killRestore(t, node, restore, step)
	}
	for _, command := range []string{restore, "holdfast-backup undo --yes"} {
		t.Log(f.runWithTimeout(t, 4*defaultTimeout, node, "sh", "-ec", command))
		f.waitHealthy(t, "db1")
		f.waitSynced(t)
		f.checkIST(t, node)
		f.checkOldData(t, node)
	}
	f.undoAllChanges(t)
	// The server has read the option file of the purged package, so holdfast-cluster would ask for a restart in later cases.
	// Without that file, the server would show the directory of the old data as a database.
	backupNode{fixture: f, node: node}.restartServer(t, "rm -r /var/lib/mysql/.holdfast-backup.sst /var/lib/mysql-binlog.restored-*")
}
