//go:build lab

package cluster

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/rules/backupstatus"
	"holdfast/internal/rules/verdict"
)

// testLogsFillTheDisk gives the binary logs of one node a small disk, and lets ordinary writes fill it.
func testLogsFillTheDisk(t *testing.T, f *fixture) {
	const logs = "/var/lib/mysql-binlog"
	holder, others := f.holder(t)
	node, witness := others[0], others[1]
	f.installCrmbridge(t)
	f.installBackup(t, node)
	f.changeNode(t, node, "true", "rm -rf "+backupStore+" "+backupSettings+"; dpkg --purge holdfast-backup")
	f.changeNode(t, witness, enableAlerts, disableAlerts)
	f.putInStandby(t, node)
	f.run(t, node, "sh", "-ec", `cp -a $0 $0.moved; mount -t tmpfs -o size=$(($(du -sm $0 | cut -f 1) + 600))m,mode=750 logs $0; cp -a $0.moved/. $0; rm -r $0.moved`, logs)
	f.run(t, holder, "pcs", "node", "unstandby", node)
	f.waitHealthy(t, holder)
	f.createStore(t, node)
	f.startPrometheus(t)
	f.runSQL(t, holder, "CREATE DATABASE filler; CREATE TABLE filler.t (id INT PRIMARY KEY, b LONGBLOB)")
	// At 96%, the disk still has more room than the agent asks for. Each round logs 1% of it, in a file of its own. A round that fails on a busy machine is only repeated.
	fill := func(percent int) {
		waitUntil(t, 2*f.timeout, fmt.Sprintf("a disk that is %d%% full", percent), func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, node, "sh", "-ec", `while [ $(df --output=pcent $0 | tr -dc 0-9) -le $1 ]; do
				mariadb -e "FLUSH BINARY LOGS; SET wsrep_sync_wait=15; REPLACE INTO filler.t VALUES (1, REPEAT('x', $(df --output=size $0 | tail -n 1) * 5)); DELETE FROM filler.t"
			done`, logs, fmt.Sprint(percent))
			return fmt.Sprint(out, err), err == nil
		})
	}
	warning := "the disk of " + logs + " on " + node + ` is %s%% full, and binary logs take \d\d%% of it`

	fill(80)
	f.waitVerdicts(t, witness, verdict.Warning, "the disk of "+logs+" on "+node)
	f.checkExit(t, witness, 1, "holdfast-cluster status", "Warning: +"+fmt.Sprintf(warning, `8\d`))
	checkMatches(t, f.runCheck(t.Context(), witness), "WRONG +disk +"+fmt.Sprintf(warning, `8\d`))
	f.waitFile(t, witness, alertLog+".warning", "PURGE BINARY LOGS")
	f.waitSeries(t, `ALERTS{alertname="HoldfastDiskFillsUp",alertstate="firing",node="`+node+`",directory="`+logs+`"} unless on () ALERTS{severity="critical"}`)

	fill(95)
	f.waitFile(t, witness, alertLog+".warning", "so writes may stop soon")
	f.waitSeries(t, `ALERTS{alertname="HoldfastDiskAlmostFull",alertstate="firing",node="`+node+`"}`)

	remedy := regexp.MustCompile("logs on " + node + ": (.*)").FindStringSubmatch(f.checkExit(t, witness, 1, "holdfast-cluster status", "logs on "+node+": "))[1]
	list := func() []string { return strings.Fields(f.run(t, node, "sh", "-c", "ls "+logs+"/*.[0-9]*[0-9]")) }
	before := list()
	f.run(t, node, "mv", backupStore, backupStore+".away")
	if _, status := f.tryScript(t, node, remedy); status == 0 || len(list()) < len(before) {
		t.Errorf("without a store, the remedy has the exit status %d, and has left %d of %d logs", status, len(list()), len(before))
	}
	f.run(t, node, "mv", backupStore+".away", backupStore)
	f.checkExit(t, node, 0, remedy)
	archived := f.run(t, node, "sh", "-ec", "set -a; . "+backupSettings+"; restic --no-cache find '*.[0-9][0-9][0-9][0-9][0-9][0-9]'")
	for _, file := range before {
		if !strings.Contains(archived, file[len(logs):]) {
			t.Errorf("the store lacks %s", file)
		}
	}
	f.checkRemedyWithoutRoom(t, node, witness, logs)
	// The store has no backup, which would be a warning of its own.
	f.run(t, node, "rm", "-f", backupSettings, backupstatus.StatusFile)
	f.waitVerdicts(t, witness, verdict.OK, "would survive")
	f.waitAlert(t, "to ok: Solved: ")
	f.waitSeries(t, `absent(ALERTS{alertname=~"HoldfastDisk.*"})`)
	checkMatches(t, f.runCheck(t.Context(), node), "ok +disk +the disk of "+logs)

	f.runSQL(t, holder, "DROP DATABASE filler")
	f.putInStandby(t, node)
	f.run(t, node, "sh", "-ec", `cp -a $0 $0.moved; umount $0; rm -r $0; mv $0.moved $0`, logs)
	f.run(t, holder, "pcs", "node", "unstandby", node)
	f.waitHealthy(t, holder)
	f.undoAllChanges(t)
	f.purgeCrmbridge(t)
}

// checkRemedyWithoutRoom fills the last block of the disk, so that the server waits, and follows the remedy of status.
func (f *fixture) checkRemedyWithoutRoom(t *testing.T, node, witness, logs string) {
	t.Helper()
	f.run(t, node, "sh", "-c", "! cat /dev/zero >$0/filler", logs)
	waitForText := func(what string, isWanted bool) {
		waitUntil(t, f.timeout, what, func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, node, "mariadb", "-e", "SHOW PROCESSLIST")
			return out, err == nil && strings.Contains(out, "free space") == isWanted
		})
	}
	waitForText("a server that waits for room", true)
	var remedy []string
	waitUntil(t, f.timeout, "the remedy for a disk without room", func(ctx context.Context) (string, bool) {
		out, _ := f.Exec(ctx, witness, "holdfast-cluster", "status") // it fails because of the warning
		remedy = regexp.MustCompile(`move the logs before (\S+) to another disk, and run on \S+: (.*)`).FindStringSubmatch(out)
		return out, remedy != nil
	})
	f.run(t, node, "sh", "-ec", `cd $0; mkdir /var/tmp/old-logs; for file in *.[0-9]*[0-9]; do [ $file != $1 ] || break; mv $file /var/tmp/old-logs; done`, logs, remedy[1])
	f.checkExit(t, node, 0, remedy[2])
	waitForText("a server that goes on", false)
	f.run(t, node, "rm", "-r", logs+"/filler", "/var/tmp/old-logs")
	f.waitSynced(t)
	f.checkExit(t, node, 0, "holdfast-backup logs")
}
