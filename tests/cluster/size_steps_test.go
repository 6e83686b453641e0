//go:build lab

package cluster

import (
	"fmt"
	"testing"
	"time"

	"holdfast/backup/disk"
	"holdfast/tests/lab"
)

// formatSeconds returns a duration for the table.
func formatSeconds(d time.Duration) string {
	if d < 10*time.Second {
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}

// measure runs an action while a client writes, of which no acknowledged write may be lost. sst is the number
// of nodes that need a full state transfer: at this size, a further one is a fault.
func (r sizeRun) measure(t *testing.T, sst int, action func()) sizeFigures {
	t.Helper()
	r.client = r.startClient(t, "--inserts-only")
	defer r.stopClient(t)
	begin := time.Now()
	action()
	duration := time.Since(begin)
	summary, err := r.client.summarize(begin)
	must(t, err)
	if got := r.countInJournals(t, begin, "mariadb", "Proceeding with SST"); got != sst {
		t.Errorf("%d nodes had a full state transfer, want %d", got, sst)
	}
	return sizeFigures{formatSeconds(duration), formatSeconds(summary.interruption)}
}

func (r sizeRun) measureStatus(t *testing.T) sizeFigures { return r.measureCommand(t, "status") }

func (r sizeRun) measureCheck(t *testing.T) sizeFigures { return r.measureCommand(t, "check") }

// measureCommand runs a command of holdfast-cluster on the holder, which must find no problem.
func (r sizeRun) measureCommand(t *testing.T, command string) sizeFigures {
	t.Helper()
	holder, _ := r.holder(t)
	return r.measure(t, 0, func() { t.Log(r.run(t, holder, "holdfast-cluster", command)) })
}

// measureSST deletes the data of a node, and measures until it serves again.
func (r sizeRun) measureSST(t *testing.T) sizeFigures {
	_, others := r.holder(t)
	joiner := others[0]
	r.putInStandby(t, joiner)
	r.forceSST(t, joiner)
	r.run(t, joiner, "sh", "-ec", "rm -r /var/lib/mysql/"+sizeDatabase+"; sync --file-system /var/lib/mysql")
	return r.measure(t, 1, func() {
		r.run(t, joiner, "pcs", "node", "unstandby", joiner)
		r.waitCalm(t, vip)
	})
}

// measureDebianSST is measureSST with the defaults of MariaDB's script, which reads them for each transfer.
func (r sizeRun) measureDebianSST(t *testing.T) sizeFigures {
	for _, node := range lab.NodeNames() {
		r.changeNode(t, node, `printf '[sst]\nbackup-threads = 1\nuse-memory = 128M\n' >`+optionFile, "rm -f "+optionFile)
	}
	defer r.undoAllChanges(t)
	return r.measureSST(t)
}

// measureRecovery injects a fault when the servers have many changed pages, and measures until all serve again.
func (r sizeRun) measureRecovery(t *testing.T, fault func(holder string)) sizeFigures {
	t.Helper()
	holder, _ := r.holder(t)
	r.changePages(t, holder)
	r.waitSuccessor(t, vip)
	start := r.serverStartIDs(t)[holder]
	return r.measure(t, 0, func() {
		fault(holder)
		r.waitRebooted(t, holder, start)
		r.waitCalm(t, vip)
	})
}

func (r sizeRun) measureCrash(t *testing.T) sizeFigures {
	return r.measureRecovery(t, func(holder string) { r.run(t, holder, "kill", "-KILL", r.serverPID(t, holder)) })
}

func (r sizeRun) measurePowerCut(t *testing.T) sizeFigures {
	return r.measureRecovery(t, func(holder string) { r.powerOff(t, holder) }) // the fencing switches it on
}

func (r sizeRun) measurePowerCutOfAll(t *testing.T) sizeFigures {
	defer r.checkEqualData(t)
	return r.measureRecovery(t, func(string) {
		r.powerOff(t, lab.NodeNames()...)
		r.powerOn(t, lab.NodeNames()...)
	})
}

// measureSysbench compares the servers' sizes with Debian's. They take turns, so that a change of the machine's load affects both.
func (r sizeRun) measureSysbench(t *testing.T) sizeFigures {
	const debian = "SET GLOBAL innodb_buffer_pool_size = 128 << 20, GLOBAL innodb_log_file_size = 96 << 20"
	own := r.runSQL(t, "db1", "SELECT CONCAT('SET GLOBAL innodb_buffer_pool_size = ', @@innodb_buffer_pool_size, ', GLOBAL innodb_log_file_size = ', @@innodb_log_file_size)")
	defer r.runEverywhere(t, own)
	rates := map[string]float64{}
	for _, sizes := range []string{own, debian, debian, own} {
		r.runEverywhere(t, sizes+"; USE "+sizeDatabase+"; CHECK TABLE sbtest1, sbtest2") // fills the buffer pool, also with the index
		out, err := r.Client(t.Context(), "sysbench", "oltp_read_write", "--mysql-host="+lab.FloatingIP, "--mysql-user=chaos", "--mysql-password="+chaosPassword,
			"--mysql-db="+sizeDatabase, "--tables=2", fmt.Sprint("--table-size=", r.largeRows()), "--rand-type=uniform", "--threads=8", "--time=15", "run").CombinedOutput()
		if err != nil {
			t.Fatalf("sysbench: %v\n%s", err, out)
		}
		rate := findFigure(t, `transactions: +\d+ +\(([\d.]+) per sec`, string(out))
		t.Logf("%s: %.0f a second", sizes, rate)
		rates[sizes] += rate / 2
	}
	return sizeFigures{Result: fmt.Sprintf("%.0f a second, %.2f times as many as with Debian's sizes", rates[own], rates[own]/rates[debian])}
}

// backupMaker makes and restores the backups. All nodes reach the store with SFTP.
const backupMaker, storeServer = "db3", "db2"

// measureBackup makes the first backup in a new store.
func (r sizeRun) measureBackup(t *testing.T) sizeFigures {
	if holder, others := r.holder(t); holder == backupMaker {
		r.moveFloatingIPTo(t, others[0])
	}
	if _, err := r.Exec(t.Context(), storeServer, "id", "store"); err != nil {
		r.createSharedStore(t, storeServer)
	} else {
		r.run(t, storeServer, "sh", "-ec", "rm -rf ~store/backups; holdfast-backup init")
	}
	defer r.checkBackups(t, backupMaker, "full")
	return r.measure(t, 0, func() { r.runLong(t, "holdfast-backup run --now") })
}

// runLong runs a shell command on backupMaker, and logs when each line of its output came.
func (r sizeRun) runLong(t *testing.T, command string) {
	t.Helper()
	const script = `set -o pipefail; { eval "$0"; } 2>&1 | while read -r line; do echo "$SECONDS s: $line"; done`
	t.Logf("%s\n%s", command, r.runWithTimeout(t, sizeTimeout, backupMaker, "bash", "-c", script, command))
}

// dropTable drops a large table, and returns that transaction.
func (r sizeRun) dropTable(t *testing.T, table string) string {
	t.Helper()
	r.runSQL(t, backupMaker, "DROP TABLE "+table)
	r.runBackupCommand(t, "db1", "logs") // with the logs of one node, a restore refuses the GTIDs that chaos leaves unused
	return r.findTransaction(t, backupMaker, "drop table "+table)
}

func (r sizeRun) measureTableRestore(t *testing.T) sizeFigures {
	const table, checksum = sizeDatabase + ".sbtest19", "SET wsrep_sync_wait = 1; CHECKSUM TABLE " + sizeDatabase + ".sbtest19"
	want := r.runSQL(t, backupMaker, checksum)
	transaction := r.dropTable(t, table)
	defer r.checkEverywhere(t, checksum, want)
	return r.measure(t, 0, func() { r.runLong(t, "holdfast-backup restore table "+table+" --before "+transaction) })
}

// measureClusterRestore has no client, because the restore undoes its writes.
func (r sizeRun) measureClusterRestore(t *testing.T) sizeFigures {
	want := r.readChecksums(t, backupMaker)[0]
	transaction := r.dropTable(t, sizeDatabase+".sbtest20")
	begin := time.Now()
	r.runLong(t, "holdfast-backup restore cluster --yes --before "+transaction)
	r.waitService(t, backupMaker, "after the restore")
	served := time.Since(begin)
	for _, node := range lab.NodeNames() {
		if node != backupMaker { // the guide moves these data away, for which this machine may have no room
			r.waitFailureReason(t, backupMaker, node, "has data of another cluster")
			r.run(t, node, "sh", "-c", "rm -rf /var/lib/mysql-binlog/* /var/lib/mysql/*")
		}
	}
	r.waitCalm(t, vip)
	figures := sizeFigures{Result: formatSeconds(served) + " until clients commit, " + formatSeconds(time.Since(begin)) + " in all"}
	r.checkData(t, want, lab.NodeNames()...)
	r.run(t, backupMaker, "sh", "-c", "rm -r /var/lib/mysql/"+disk.RestoreDirectory+"/before-*") // or status warns of a full disk
	return figures
}
