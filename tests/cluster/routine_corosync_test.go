//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// corosyncCases are failures of Corosync and of its links, and a change of its settings. A node that has
// failed must return without an operator.
func corosyncCases() []routineCase {
	return []routineCase{
		{name: "corosync-unfenced",
			expected: "the node rejoins without a boot, after two seconds or more, and only one node keeps the floating IP",
			run: inTurn(
				step{"killed", testCorosyncKilledWithoutFencing},
				step{"link returns at once", testLinkReturnsAtOnce},
			)},
		{name: "corosync-fails-at-boot", expected: "Corosync and Pacemaker start later, and the node rejoins", run: testCorosyncFailsAtBoot},
		{name: "flapping-cable-on-dc", expected: "the service returns about as fast as if the cable had stayed out", run: testFlappingCableOnDC},
		{name: "changed-links", expected: "setup changes LINK_TIMEOUT, and adds a link that replaces the first one; no server restarts",
			run: inTurn(
				step{"timeout", testChangedLinkTimeout},
				step{"second link", testRedundantLink},
			)},
	}
}

// testLinkReturnsAtOnce drops Corosync's packets on the node with the floating IP only until its links are
// down, as a flapping cable does. The links must stay down long enough for Pacemaker to act. Fencing is
// disabled, because it would end the node before its links return.
func testLinkReturnsAtOnce(t *testing.T, f *fixture) {
	const minDowntime = 1800 * time.Millisecond // ten pings, less one for the precision of knet's timers
	victim, others := f.holder(t)
	witness := others[0]
	f.run(t, witness, "pcs", "property", "set", "stonith-enabled=false")
	f.changeNode(t, victim, `nft 'table inet routine {
			chain in { type filter hook input priority 0; udp dport 5405 drop; }
			chain out { type filter hook output priority 0; udp dport 5405 drop; }
		}'`, "nft delete table inet routine || true")
	out := f.run(t, victim, "sh", "-ec", `links_are_down() { [ "$(corosync-cfgtool -s | grep -c disconnected)" = 2 ]; }
		until links_are_down; do sleep 0.02; done
		begin=$(date +%s%N)
		nft delete table inet routine
		while links_are_down; do sleep 0.02; done
		echo $(($(date +%s%N) - begin))ns`)
	f.undoChanges(t, victim)
	if downtime, err := time.ParseDuration(strings.TrimSpace(out)); err != nil || downtime < minDowntime {
		t.Errorf("a link was up again after %v (%v), want %v or more", downtime, err, minDowntime)
	}
	f.waitHealthy(t, witness)
	f.waitSynced(t)
	f.waitSingleHolder(t)
	f.waitService(t, witness, "after the return of "+victim)
	f.run(t, witness, "pcs", "property", "set", "stonith-enabled=true")
}

// testFlappingCableOnDC unplugs the cable of a node that is the DC and has the floating IP, each time just
// long enough for Corosync to lose the link. This is the worst case, because the other nodes must elect a
// DC before they can act, and the node is back by then.
func testFlappingCableOnDC(t *testing.T, f *fixture) {
	const pingInterval, pluggedIn = 200 * time.Millisecond, 600 * time.Millisecond
	pause := f.linkTimeout(t, "db1") + pingInterval
	reference := f.measureFailureOfDC(t, failure{run: unplugCable})
	for _, times := range []int{1, 5} {
		flap := func(t *testing.T, f *fixture, node string) {
			for range times {
				unplugCable(t, f, node)
				time.Sleep(pause)
				plugInCable(t, f, node)
				time.Sleep(pluggedIn)
			}
		}
		duration := f.measureFailureOfDC(t, failure{run: flap})
		f.compareInterruption(t, fmt.Sprintf("unplugged for %v, %d in a row", pause, times), interruption{duration, reference, "cable out"})
	}
}

// measureFailureOfDC moves the floating IP to the DC, and measures a failure of this node.
func (f *fixture) measureFailureOfDC(t *testing.T, failure failure) time.Duration {
	t.Helper()
	dc := f.designatedController(t, "db1")
	if holder, _ := f.holder(t); holder != dc {
		f.moveFloatingIPTo(t, dc)
		f.waitService(t, dc, "on the DC")
	}
	_, others := f.holder(t)
	return f.measureFailureAndRecover(t, failure, dc, others[0])
}

// linkTimeout returns the timeout of the first link that Corosync uses on a node.
func (f *fixture) linkTimeout(t *testing.T, node string) time.Duration {
	t.Helper()
	fields := strings.Fields(f.run(t, node, "corosync-cmapctl", "-g", "runtime.config.totem.interface.0.knet_ping_timeout"))
	timeout, err := time.ParseDuration(fields[len(fields)-1] + "ms")
	if err != nil {
		t.Fatal(err)
	}
	return timeout
}

// testChangedLinkTimeout changes LINK_TIMEOUT in a running cluster, and changes it back. setup is killed
// after each change.
func testChangedLinkTimeout(t *testing.T, f *fixture) {
	servers, original := f.serverStartIDs(t), f.linkTimeout(t, "db1")
	changed := original + 50*time.Millisecond
	for _, step := range []struct {
		setting string
		want    time.Duration
	}{{fmt.Sprint(changed.Milliseconds()), changed}, {clusterSettings()["LINK_TIMEOUT"], original}} {
		if err := f.runOnAllNodes(t.Context(), "sed", "-i", "s/^LINK_TIMEOUT=.*/LINK_TIMEOUT="+step.setting+"/", "/etc/holdfast/cluster.conf"); err != nil {
			t.Fatal(err)
		}
		t.Log(f.runWithTimeout(t, 2*defaultTimeout, "db1", "sh", "-ec", runWithKills, "sh", "holdfast-cluster setup"))
		for _, node := range lab.NodeNames() {
			if got := f.linkTimeout(t, node); got != step.want {
				t.Errorf("Corosync on %s has the link timeout %s, want %s", node, got, step.want)
			}
		}
	}
	f.checkServersNotRestarted(t, "after a change of LINK_TIMEOUT", servers)
}

// testRedundantLink adds a second link to a running cluster, as the manual page describes it. Then it drops
// Corosync's packets on the first link of the node with the floating IP, and removes the second link again.
func testRedundantLink(t *testing.T, f *fixture) {
	const (
		settings = "/etc/holdfast/cluster.conf"
		addLink  = `sed -i.before -E '/^NODES=/s/db([0-9])=[0-9.]+/&,fd00:77::\1/g' ` + settings
	)
	setUp := func(when, wantPongCounts string) {
		t.Helper()
		f.run(t, "db1", "holdfast-cluster", "setup")
		for _, node := range lab.NodeNames() {
			out := f.run(t, node, "sh", "-c", `corosync-cmapctl totem.interface | sed -n 's/.*knet_pong_count .* = //p'`)
			if got := strings.Join(strings.Fields(out), " "); got != wantPongCounts {
				t.Errorf("%s: the links of %s have the pong counts %s, want %s", when, node, got, wantPongCounts)
			}
		}
	}
	f.measurePlannedMove(t)
	holder, _ := f.holder(t)
	servers := f.serverStartIDs(t)
	for _, node := range lab.NodeNames() {
		address := "fd00:77::" + strings.TrimPrefix(node, "db") + "/64 dev host0"
		f.changeNode(t, node, "ip address add "+address+" nodad", "ip address delete "+address+" || true")
		f.changeNode(t, node, addLink, "mv "+settings+".before "+settings+" || true")
	}
	setUp("with two links in NODES", "1 1")

	begin := time.Now()
	f.changeNode(t, holder, `nft 'table ip routine {
			chain in { type filter hook input priority 0; udp dport 5405 drop; }
			chain out { type filter hook output priority 0; udp dport 5405 drop; }
		}'`, "nft delete table ip routine || true")
	f.run(t, holder, "sh", "-ec", `until [ "$(corosync-cfgtool -s | grep -c disconnected)" = 2 ]; do sleep 0.1; done`)
	f.waitHealthy(t, holder)
	f.run(t, holder, "nft", "delete", "table", "ip", "routine")
	f.run(t, holder, "sh", "-ec", `while corosync-cfgtool -s | grep -q disconnected; do sleep 0.1; done`)
	f.checkInterruption(t, "without the first link", begin, 0)

	if err := f.runOnAllNodes(t.Context(), "mv", settings+".before", settings); err != nil {
		t.Fatal(err)
	}
	setUp("with a link that NODES does not have", "1 1")
	f.run(t, "db1", "pcs", "cluster", "link", "remove", "1")
	setUp("after the removal of the second link", "10")
	f.undoAllChanges(t)
	f.checkServersNotRestarted(t, "after the changes of the links", servers)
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
	f.waitSingleHolder(t)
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

// waitSingleHolder waits until exactly one node has the floating IP on its interface.
func (f *fixture) waitSingleHolder(t *testing.T) {
	t.Helper()
	waitUntil(t, f.timeout, "the floating IP on the interface of one node", func(ctx context.Context) (string, bool) {
		holders := slices.DeleteFunc(lab.NodeNames(), func(node string) bool { return !f.hasAddress(ctx, node, lab.FloatingIP) })
		return fmt.Sprint(holders), len(holders) == 1
	})
}
