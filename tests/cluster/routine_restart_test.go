//go:build lab

package cluster

import (
	"context"
	"strings"
	"testing"
)

// testDegradedRestart restarts a server that Pacemaker promotes, although it cannot serve clients. Only the
// system user mysql can log in without a password.
func testDegradedRestart(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	node := others[0]
	f.runSQL(t, node, "ALTER USER root@localhost IDENTIFIED BY 'secret'")
	f.addServerOption(t, node, "read_only=1")
	f.checkError(t, node, "run: holdfast-cluster restart --allow-read-only", "holdfast-cluster", "restart")
	f.addServerOption(t, others[1], "back_log=77")
	f.checkError(t, others[1], node+" has not finished holdfast-cluster restart", "holdfast-cluster", "restart")

	const sql = "mariadb --password=secret -e "
	f.run(t, node, "sh", "-ec", sql+"'SET GLOBAL wsrep_desync=ON'")
	f.run(t, node, "sh", "-c", "holdfast-cluster restart --allow-read-only >"+restartLog+" 2>&1 </dev/null &")
	f.waitRestartLog(t, node, "waiting: the server of "+node+" is not synced")

	const filler = "/var/lib/mysql/filler"
	f.changeNode(t, node, "fallocate -l $(($(df --output=avail -BM /var/lib/mysql | tr -cd 0-9) - 12))M "+filler, "rm -f "+filler)
	f.waitNodeState(t, node, "disk full")
	f.run(t, node, "sh", "-ec", sql+"'SET GLOBAL wsrep_desync=OFF'")
	f.waitRestartLog(t, node, "waiting: the server of "+node+" cannot serve clients (disk full")
	f.run(t, node, "rm", filler)
	f.waitRestartLog(t, node, "has read its option files")

	f.run(t, node, "sh", "-ec", sql+"'SET GLOBAL read_only=0'")
	for _, n := range []string{others[1], holder} {
		f.runWithTimeout(t, 2*defaultTimeout, n, "holdfast-cluster", "restart")
	}
	if err := f.restoreAccounts(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// restartLog has the output of a holdfast-cluster restart that runs in the background.
const restartLog = "/run/restart.log"

// waitRestartLog waits until the restartLog of a node contains a text.
func (f *fixture) waitRestartLog(t *testing.T, node, text string) {
	t.Helper()
	waitUntil(t, f.timeout, "the message: "+text, func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "cat", restartLog)
		return out, err == nil && strings.Contains(out, text)
	})
}
