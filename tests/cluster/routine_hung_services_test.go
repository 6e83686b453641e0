//go:build lab

package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// hungServiceCases are about the daemons of a node that stand still.
func hungServiceCases() []routineCase {
	return []routineCase{
		{name: "hung-services", expected: "old views, and restarts by the watchdog, move no client", run: testHungServices},
		{name: "hung-holder", expected: "an excluded holder whose daemons hang commits nothing when it returns", run: testHungHolder},
	}
}

// noWatchdogFile switches the watchdog of holdfast-takeover off. systemctl service-watchdogs lasts only until the next reload.
const noWatchdogFile = "/run/systemd/system/holdfast-takeover.service.d/no-watchdog.conf"

// restoreWatchdog undoes suspendTakeover. The watchdog of a unit changes only with its start.
const restoreWatchdog = "if [ -e " + noWatchdogFile + " ]; then rm " + noWatchdogFile + "; systemctl daemon-reload; " +
	"systemctl kill --kill-whom=main --signal=CONT holdfast-takeover; systemctl restart holdfast-takeover; fi"

// suspendTakeover stops the main process of holdfast-takeover for as long as a test needs, and returns its ID.
func (f *fixture) suspendTakeover(t *testing.T, node string) (pid string) {
	t.Helper()
	f.changeNode(t, node, "install -D /dev/null "+noWatchdogFile+" -m 0644; printf '[Service]\\nWatchdogSec=0\\n' >"+noWatchdogFile+
		"; systemctl daemon-reload; systemctl restart holdfast-takeover", restoreWatchdog)
	waitUntil(t, f.timeout, "holdfast-takeover on "+node+" to publish its server", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "attrd_updater", "--query", "--name=holdfast-member")
		return out, err == nil && strings.Contains(out, `value="`+node+`"`)
	})
	f.waitSuccessor(t, vip)
	f.run(t, node, "systemctl", "kill", "--kill-whom=main", "--signal=STOP", "holdfast-takeover")
	return strings.TrimSpace(f.run(t, node, "systemctl", "show", "--value", "--property=MainPID", "holdfast-takeover"))
}

func (f *fixture) continueTakeover(t *testing.T, node string) {
	t.Helper()
	f.run(t, node, "systemctl", "kill", "--kill-whom=main", "--signal=CONT", "holdfast-takeover")
}

// testHungHolder leaves no daemon on the holder that could give the address up.
func testHungHolder(t *testing.T, f *fixture) {
	holder, _, _ := f.waitSuccessor(t, vip)
	f.runSQL(t, holder, "CREATE OR REPLACE TABLE chaos.late (id INT PRIMARY KEY)")
	f.suspendTakeover(t, holder)
	_, successor, _ := f.waitSuccessor(t, vip)
	session := f.openSessionOn(t, holder, lab.FloatingIP+":3306")
	f.changeNode(t, holder, "pkill -STOP -x pacemaker-execd", "pkill -CONT -x pacemaker-execd")
	session.finish("INSERT INTO chaos.late SELECT 1 + SLEEP(12)")
	waitStatements := func(want string) {
		const count = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT INTO chaos.late%'"
		waitUntil(t, f.timeout, want+" running statements", func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, holder, "mariadb", "-Ne", "SET wsrep_sync_wait=0, wsrep_on=OFF; "+count)
			return fmt.Sprint(out, err), strings.TrimSpace(out) == want
		})
	}
	waitStatements("1")
	f.isolateServer(t, holder, true)
	f.waitAddress(t, successor, vip, "leased")
	f.isolateServer(t, holder, false)
	f.waitPrimaryComponent(t, successor, 3)
	waitStatements("0")
	if rows := f.runSQL(t, successor, "SELECT COUNT(*) FROM chaos.late"); rows != "0" {
		t.Errorf("a session of the old holder has committed beside the new one")
	}
	f.continueTakeover(t, holder)
	f.waitSynced(t)
	f.undoAllChanges(t)
	f.waitCalm(t, vip)
}

func testHungServices(t *testing.T, f *fixture) {
	const takeover = "holdfast-takeover"
	f.installCrmbridge(t)
	witness, _, node := f.waitSuccessor(t, vip)
	mainPID := func(ctx context.Context, unit string) string {
		out, _ := f.Exec(ctx, node, "systemctl", "show", "--value", "--property=MainPID", unit) // "" after an error
		return strings.TrimSpace(out)
	}
	suspended := f.suspendTakeover(t, node)
	killed := f.serverPID(t, node)
	f.run(t, node, "systemctl", "kill", "--kill-whom=main", "--signal=KILL", "mariadb.service")
	f.waitServerPID(t, node, "a new server", func(pid string) bool { return pid != killed && pid != "0" })
	f.waitHealthy(t, witness)
	f.waitSynced(t)
	unplugCable(t, f, node)
	f.waitPrimaryComponent(t, witness, 2)
	plugInCable(t, f, node)
	f.waitSynced(t)
	f.waitHealthy(t, witness)
	f.moveFloatingIPTo(t, node)
	f.waitAddress(t, node, vip, "started")

	session, begin := f.openSessionOn(t, node, lab.FloatingIP+":3306"), time.Now()
	releases := f.countTakeoverEvents(t, node, vip, "address-released")
	checkUndisturbed := func(when string) {
		t.Helper()
		holder, _, _ := f.waitSuccessor(t, vip)
		if now := f.countTakeoverEvents(t, node, vip, "address-released"); holder != node || now != releases {
			t.Fatalf("%s, %s has given the address up %d times, and the holder is %s:\n%s", when, node, now-releases, holder,
				f.linkLog(t.Context(), node, begin))
		}
		f.checkMoves(t, when, begin, 0)
	}
	f.continueTakeover(t, node)
	f.waitFile(t, node, "/run/holdfast/takeover.json", `"PID":`+f.serverPID(t, node)+",")
	checkUndisturbed("after SIGCONT")
	if now := mainPID(t.Context(), takeover); now != suspended {
		t.Errorf("the process %s has not continued, but was replaced by %s", suspended, now)
	}

	f.run(t, node, "sh", "-ec", restoreWatchdog)
	checkUndisturbed("after a restart")
	units, before := []string{takeover, "holdfast-unblock", "holdfast-cluster", "holdfast-crmbridge"}, map[string]string{}
	for _, unit := range units {
		before[unit] = mainPID(t.Context(), unit)
	}
	signal := "systemctl kill --kill-whom=main " + strings.Join(units, " ") + " --signal="
	f.changeNode(t, node, signal+"STOP", signal+"CONT || true")
	for _, unit := range units {
		waitUntil(t, f.timeout+time.Minute, "the restart of "+unit, func(ctx context.Context) (string, bool) {
			now := mainPID(ctx, unit)
			return fmt.Sprintf("the process is %s, and was %s", now, before[unit]), now != before[unit] && now != "0" && now != ""
		})
	}
	f.waitCalm(t, vip)
	checkUndisturbed("after the restarts")
	for _, other := range lab.NodeNames() {
		if count := strings.Count(f.journalSince(t, other, begin, "--identifier=systemd"), "Watchdog timeout"); other != node &&
			count > 0 {
			t.Errorf("systemd has restarted %d services on %s, where none was stopped", count, other)
		}
	}
	session.finish("SELECT CONCAT('still on ', @@hostname)")
	if <-session.ended; session.err != nil || !strings.Contains(session.output, "still on "+node) {
		t.Errorf("the open session has ended: %s, %v", session.output, session.err)
	}
	f.undoAllChanges(t)
	f.purgeCrmbridge(t)
}
