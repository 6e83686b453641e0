//go:build lab

package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
)

// oneWriterCases are about the three rules of agents/ipaddr2/DESIGN.md.
func oneWriterCases() []routineCase {
	return []routineCase{
		{name: "one-writer-lagging", expected: "clients of a holder that lags wait, and later sessions do not", run: testLaggingHolder},
		{name: "one-writer-full", expected: "a server without a free connection commits no statement after a move", run: testMoveFromFullServer},
		{name: "one-writer-unfenced", expected: "a holder without Corosync serves alone until it cannot commit", run: testUnfencedHolder},
		{name: "one-writer-no-successor", expected: "without an early takeover, a lost holder that returns to Galera does not serve", run: testLostHolderWithoutSuccessor},
	}
}

func testLaggingHolder(t *testing.T, f *fixture) {
	for hasFreshReads, othersWait := range map[string]string{"true": "7", "false": "0"} {
		f.setServerParameter(t, "fresh_reads="+hasFreshReads)
		holder, others := f.holder(t)
		target := others[0]
		f.waitSyncWait(t, othersWait)
		f.runSQL(t, holder, createCounter)
		f.runSQL(t, target, "SET SESSION wsrep_sync_wait=1; "+readCounter)
		release := f.holdLock(t, target, "FLUSH TABLES WITH READ LOCK")
		f.runSQL(t, holder, "UPDATE chaos.counter SET n = 5")
		f.requestMove(t, target)
		f.waitAddress(t, target, vip, "started")
		timer := time.AfterFunc(3*time.Second, func() {
			_, _ = f.Exec(t.Context(), target, "sh", "-c", "systemctl stop 'session-*'") // release checks it
		})
		if got, err := f.queryAt(t.Context(), others[1], lab.FloatingIP+":3306", readCounter); got != "5" {
			t.Errorf("with fresh_reads=%s, a client reads %q (%v), want 5", hasFreshReads, got, err)
		}
		timer.Stop()
		release()
		f.waitSyncWait(t, othersWait)
		f.run(t, target, "crm_resource", "--clear", "--resource=vip")
		f.waitCalm(t, vip)
	}
	f.checkNoFailedActions(t)
}

// testMoveFromFullServer fills the server with statements that wait for a row lock. They outlast their connections.
func testMoveFromFullServer(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	f.runSQL(t, holder, createCounter+"; CREATE OR REPLACE TABLE chaos.gate (id INT PRIMARY KEY); INSERT INTO chaos.gate VALUES (1)")
	release := f.holdLock(t, holder, "BEGIN; SELECT id FROM chaos.gate FOR UPDATE")
	// The account has all privileges, so it also takes the connection that the server reserves for an administrator.
	f.runSQL(t, holder, "CREATE OR REPLACE USER greedy; GRANT ALL ON *.* TO greedy; SET GLOBAL max_connections=20")
	const slow = "SET SESSION innodb_lock_wait_timeout=600; REPLACE INTO chaos.counter SELECT 1, 1 FROM chaos.gate"
	f.changeNode(t, others[1], `systemd-run --collect --unit=greedy sh -c 'for i in $(seq 25); do
		(while mariadb --skip-ssl --host=`+lab.FloatingIP+` --user=greedy --skip-reconnect -e "`+slow+`" 2>&1 | grep -q 1040; do sleep 1; done) & done; wait'`, "systemctl stop greedy")
	waitUntil(t, f.timeout, holder+" to refuse root", func(ctx context.Context) (string, bool) {
		_, err := f.Exec(ctx, holder, "mariadb", "-e", "DO 1")
		return fmt.Sprint(err), strings.Contains(fmt.Sprint(err), "1040")
	})
	f.run(t, others[1], "systemctl", "kill", "--signal=STOP", "greedy")
	f.requestMove(t, others[0])
	f.queryNewNode(t, others[1], holder, "UPDATE counter SET n = 2;\n")
	f.run(t, others[1], "systemctl", "kill", "--signal=KILL", "greedy")
	release()
	f.runSQL(t, holder, "SET GLOBAL max_connections=DEFAULT; DROP USER greedy")
	if got := f.runSQL(t, others[0], "SET SESSION wsrep_sync_wait=1; "+readCounter); got != "2" {
		t.Errorf("the counter is %s: a statement of the old node overwrote the acknowledged value 2", got)
	}
	f.checkNoFailedActions(t)
	f.undoAllChanges(t)
}

// loseHolder stops the Corosync of the holder while no node can be fenced, and waits until Pacemaker has started the floating
// IP on the node next, which must not have the address.
func (f *fixture) loseHolder(t *testing.T) (holder, next string) {
	t.Helper()
	holder, others := f.holder(t)
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, "nft 'table inet nofence { chain out { type filter hook output priority 0; tcp dport 8443 drop; }; }'", "nft delete table inet nofence")
	}
	f.changeNode(t, holder, "systemctl kill --signal=STOP corosync", "systemctl kill --signal=CONT corosync")
	waitUntil(t, f.timeout, "a node that waits for "+holder, func(ctx context.Context) (string, bool) {
		out, _ := f.Exec(ctx, others[0], "attrd_updater", "--query", "--all", "--name=vip-waiting") // fails without the attribute
		for _, next = range others {
			if strings.Contains(out, `host="`+next+`" value="holder:`+holder+`"`) {
				return out, true
			}
		}
		return out, false
	})
	time.Sleep(7 * time.Second) // longer than the limit for a holder without notify
	f.checkOnlyHolder(t, holder)
	f.waitService(t, next, "while Corosync has lost the holder")
	return holder, next
}

// checkOnlyHolder fails the test unless exactly this node has the floating IP.
func (f *fixture) checkOnlyHolder(t *testing.T, holder string) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		if state, err := f.addressState(t.Context(), node, vip); err != nil || (state != "") != (node == holder) {
			t.Fatalf("the address on %s is %q (%v); only %s may have it", node, state, err, holder)
		}
	}
}

// fenceLostHolder repairs the fencing, and waits until the cluster is calm.
func (f *fixture) fenceLostHolder(t *testing.T, holder, next string) {
	t.Helper()
	startID, err := f.serverStartID(t.Context(), holder)
	must(t, err)
	for _, node := range lab.NodeNames() {
		if node != holder {
			f.undoChanges(t, node)
		}
	}
	f.waitRebooted(t, holder, startID)
	f.run(t, next, "crm_resource", "--cleanup")
	if got := f.waitCalm(t, vip); got != next {
		t.Errorf("the address is on %s, want %s", got, next)
	}
	f.undoChanges(t, holder)
}

func testUnfencedHolder(t *testing.T, f *fixture) {
	f.waitSuccessor(t, vip)
	holder, next := f.loseHolder(t)
	f.waitVerdicts(t, holder, verdict.Unknown, "Corosync does not answer")
	f.waitVerdicts(t, next, verdict.Warning,
		"on "+holder+", but the cluster may not survive the loss of another node: the fencing of "+holder+" has failed")
	if out, _ := f.Exec(t.Context(), next, "sh", "-c", "holdfast-cluster status; true"); !strings.Contains(out, "pcs stonith confirm "+holder) {
		t.Errorf("status does not name the remedy:\n%s", out)
	}
	f.startSession(t, holder, "FLUSH TABLES WITH READ LOCK; DO SLEEP(601)")
	f.waitAddress(t, next, vip, "started")
	f.checkOnlyHolder(t, next)
	f.waitService(t, next, "after the lost holder was locked")
	f.fenceLostHolder(t, holder, next)
	f.waitVerdicts(t, holder, verdict.OK, "on "+next)
}

func testLostHolderWithoutSuccessor(t *testing.T, f *fixture) {
	f.setFloatingIP(t, "early_takeover=false")
	f.waitCalm(t, vip)
	holder, next := f.loseHolder(t)
	f.isolateServer(t, holder, true)
	f.waitAddress(t, next, vip, "started")
	f.isolateServer(t, holder, false)
	time.Sleep(5 * time.Second) // the server rejoins
	f.checkOnlyHolder(t, next)
	f.waitService(t, next, "after the lost holder has returned to Galera")
	f.fenceLostHolder(t, holder, next)
}
