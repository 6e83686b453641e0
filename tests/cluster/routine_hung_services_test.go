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
	}
}

// suspendWithoutWatchdog stops the main process of a unit for as long as a test needs.
func (f *fixture) suspendWithoutWatchdog(t *testing.T, node, unit string) {
	t.Helper()
	f.changeNode(t, node, "systemctl service-watchdogs no; systemctl kill --kill-whom=main --signal=STOP "+unit, continueScript(unit))
}

// continueService undoes suspendWithoutWatchdog.
func (f *fixture) continueService(t *testing.T, node, unit string) {
	t.Helper()
	f.run(t, node, "sh", "-ec", continueScript(unit))
}

func continueScript(unit string) string {
	return "systemctl kill --kill-whom=main --signal=CONT " + unit + "; systemctl service-watchdogs yes"
}

func testHungServices(t *testing.T, f *fixture) {
	const takeover = "holdfast-takeover"
	f.installCrmbridge(t)
	witness, _, node := f.waitSuccessor(t, vip)
	mainPID := func(ctx context.Context, unit string) string {
		out, _ := f.Exec(ctx, node, "systemctl", "show", "--value", "--property=MainPID", unit) // "" after an error
		return strings.TrimSpace(out)
	}
	suspended := mainPID(t.Context(), takeover)
	f.suspendWithoutWatchdog(t, node, takeover)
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
	f.continueService(t, node, takeover)
	f.waitFile(t, node, "/run/holdfast/takeover.json", `"PID":`+f.serverPID(t, node)+",")
	checkUndisturbed("after SIGCONT")
	if now := mainPID(t.Context(), takeover); now != suspended {
		t.Errorf("the process %s has not continued, but was replaced by %s", suspended, now)
	}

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
