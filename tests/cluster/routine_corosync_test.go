//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// corosyncCases are failures of Corosync on a node that Pacemaker does not fence. The node must return
// without an operator.
func corosyncCases() []routineCase {
	return []routineCase{
		{name: "corosync-killed-unfenced", expected: "the node rejoins without a boot, and only one node keeps the floating IP", run: testCorosyncKilledWithoutFencing},
		{name: "corosync-fails-at-boot", expected: "Corosync and Pacemaker start later, and the node rejoins", run: testCorosyncFailsAtBoot},
	}
}

// testCorosyncKilledWithoutFencing kills Corosync on the node with the floating IP. A node is pending too
// briefly for a test, so the test disables fencing instead. This is also the harder case: the node still
// has its server and the floating IP when Corosync returns.
func testCorosyncKilledWithoutFencing(t *testing.T, f *fixture) {
	victim, others := f.holder(t)
	witness := others[0]
	f.run(t, witness, "pcs", "property", "set", "stonith-enabled=false")
	f.run(t, victim, "systemctl", "kill", "--kill-whom=main", "--signal=KILL", "corosync.service")
	f.waitFloatingIPMoved(t, witness, victim)
	f.waitReturnAfterCorosyncRestart(t, witness, victim)
	waitUntil(t, f.timeout, "the floating IP on the interface of one node", func(ctx context.Context) (string, bool) {
		holders := slices.DeleteFunc(lab.NodeNames(), func(node string) bool { return !f.hasAddress(ctx, node, lab.FloatingIP) })
		return fmt.Sprint(holders), len(holders) == 1
	})
	f.waitService(t, witness, "after the return of "+victim)
	f.run(t, witness, "pcs", "property", "set", "stonith-enabled=true")
}

// testCorosyncFailsAtBoot lets the first start of Corosync after a boot fail. systemd then cancels the start
// of Pacemaker. The node was shut down cleanly, so the peers do not fence it.
func testCorosyncFailsAtBoot(t *testing.T, f *fixture) {
	const dropInDir = "/etc/systemd/system/corosync.service.d"
	witness, others := f.holder(t)
	victim := others[0]
	f.changeNode(t, victim, `mkdir -p `+dropInDir+`
		printf '[Service]\nExecStartPre=/bin/sh -c "test -e /run/corosync-failed || ! touch /run/corosync-failed"\n' > `+dropInDir+`/fail-once.conf`,
		"rm -rf "+dropInDir)
	if err := f.Shutdown(t.Context(), victim); err != nil {
		t.Fatal(err)
	}
	f.waitPowerOff(t, victim)
	f.powerOn(t, victim)
	f.waitReturnAfterCorosyncRestart(t, witness, victim)
	f.undoChanges(t, victim)
}

// waitReturnAfterCorosyncRestart waits until the server of victim is promoted and synced. It fails the test
// unless systemd has restarted Corosync once since the last boot of victim.
func (f *fixture) waitReturnAfterCorosyncRestart(t *testing.T, witness, victim string) {
	t.Helper()
	waitUntil(t, f.timeout, "one restart of Corosync on "+victim, func(ctx context.Context) (string, bool) {
		restarts, err := f.Exec(ctx, victim, "systemctl", "show", "--property=NRestarts", "--value", "corosync.service")
		return fmt.Sprint(restarts, err), err == nil && strings.TrimSpace(restarts) == "1"
	})
	f.waitHealthy(t, witness)
	f.waitSynced(t)
}
