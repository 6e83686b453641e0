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

// takeoverCases are about the early takeover of floating IPs.
func takeoverCases() []routineCase {
	return []routineCase{
		{name: "takeover-paused-holder", expected: "clients move once, and the sessions of a holder that returns commit nothing", run: testReturningHolder},
		{name: "takeover-network", expected: "after one-way partitions and a flapping cable, only the successor has the address", run: testTakeoverInBadNetwork},
		{name: "takeover-corosync", expected: "after the end of Corosync on the holder or the successor, one node has the address", run: testTakeoverWithoutCorosync},
		{name: "takeover-successor", expected: "the successor follows bans, standby and failures, and a lease yields to Pacemaker", run: testSuccessor},
		{name: "takeover-off", expected: "no node takes the address in maintenance mode, or from a node that takes no part", run: testNoTakeover},
		{name: "takeover-keep-out", expected: "a server that Galera excludes again is kept out, and then rejoins without a restart", run: testKeepOut},
	}
}

func testReturningHolder(t *testing.T, f *fixture) {
	holder, successor, third := f.waitSuccessor(t, vip)
	servers, begin := f.serverStartIDs(t), time.Now()
	f.runSQL(t, holder, "CREATE OR REPLACE TABLE chaos.late (id INT PRIMARY KEY)")
	// The server does not notice the end of a connection during this statement.
	const statement = "INSERT INTO chaos.late SELECT 1 + BENCHMARK(1e9, MD5(RAND()))"
	f.run(t, third, "systemd-run", "--collect", "mariadb", "--host="+lab.FloatingIP, "--user=chaos", "--password="+chaosPassword, "-e", statement)
	waitSessions := func(want string) {
		waitUntil(t, f.timeout, want+" sessions with the statement", func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, holder, "mariadb", "-Ne", "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT INTO chaos.late%'")
			return fmt.Sprint(out, err), strings.TrimSpace(out) == want
		})
	}
	waitSessions("1")
	releases := f.countTakeoverEvents(t, holder, vip, "address-released")
	f.checkPausedHolder(t, vip)
	if f.countTakeoverEvents(t, holder, vip, "address-released") != releases+1 {
		t.Errorf("%s did not give the address up by itself", holder)
	}
	waitSessions("0")
	if rows := strings.TrimSpace(f.runSQL(t, successor, "SELECT COUNT(*) FROM chaos.late")); rows != "0" {
		t.Errorf("a session of the old holder has committed after its return")
	}
	f.checkServersNotRestarted(t, "after the pause", servers)
	f.checkMoves(t, "pause of the holder", begin, 1)
	if s := f.waitHealthy(t, third); len(s.Failures) > 0 {
		t.Errorf("the pause has caused failures: %s", s.failureReasons())
	}
}

// checkMoves fails the test if the client has changed its node more than limit times since begin.
func (f *fixture) checkMoves(t *testing.T, when string, begin time.Time, limit int) {
	t.Helper()
	summary, err := f.client.summarize(begin)
	must(t, err)
	t.Logf("%s: the client used %v; longest interruption %.2f s", when, summary.holders, summary.interruption.Seconds())
	if len(summary.holders) > limit+1 {
		t.Errorf("%s: the client used the nodes %v, want at most %d moves", when, summary.holders, limit)
	}
}

func testTakeoverInBadNetwork(t *testing.T, f *fixture) {
	ctx := t.Context()
	withPeers := func(change func(holder, peer string) error) func(string) {
		return func(holder string) {
			for _, peer := range lab.NodeNames() {
				if peer != holder {
					must(t, change(holder, peer))
				}
			}
		}
	}
	flap := func(holder string) {
		for range 5 {
			must(t, f.UnplugCable(ctx, holder))
			time.Sleep(700 * time.Millisecond)
			must(t, f.PlugInCable(ctx, holder))
			time.Sleep(600 * time.Millisecond)
		}
	}
	for _, fault := range []struct {
		name     string
		do, undo func(holder string)
	}{
		{"mute holder", withPeers(func(h, p string) error { return f.Block(ctx, h, p) }), withPeers(func(h, p string) error { return f.Unblock(ctx, h, p) })},
		{"deaf holder", withPeers(func(h, p string) error { return f.Block(ctx, p, h) }), withPeers(func(h, p string) error { return f.Unblock(ctx, p, h) })},
		{"flapping cable", flap, func(string) {}},
	} {
		begin := time.Now()
		f.checkTakeover(t, vip, fault.do, fault.undo)
		f.waitCalm(t, vip)
		f.checkMoves(t, fault.name, begin, 1)
	}
}

func testTakeoverWithoutCorosync(t *testing.T, f *fixture) {
	for _, isHolder := range []bool{true, false} {
		holder, successor, third := f.waitSuccessor(t, vip)
		victim, want := successor, holder
		if isHolder {
			victim, want = holder, successor
		}
		f.run(t, victim, "systemctl", "kill", "--signal=KILL", "corosync.service")
		f.waitLost(t, third, victim)
		if got := f.waitCalm(t, vip); got != want {
			t.Errorf("after the end of Corosync on %s, the address is on %s, want %s", victim, got, want)
		}
	}
}

func testSuccessor(t *testing.T, f *fixture) {
	holder, successor, third := f.waitSuccessor(t, vip)
	f.run(t, holder, "crm_resource", "--ban", "--resource=vip", "--node="+successor)
	f.waitSuccessor(t, vip, successor)
	f.run(t, holder, "crm_resource", "--clear", "--resource=vip")
	f.putInStandby(t, third) // its arbitrator is no successor
	f.waitSuccessor(t, vip, third)
	f.run(t, holder, "pcs", "node", "unstandby", third)
	f.waitCalm(t, vip)

	// Pacemaker keeps the resource on a preferred holder, so the lease lasts.
	f.run(t, holder, "pcs", "constraint", "location", "add", "keep-vip", "vip", holder, "INFINITY")
	lease := func() string {
		_, successor, _ := f.waitSuccessor(t, vip)
		f.isolateServer(t, holder, true)
		f.waitAddress(t, successor, vip, "leased")
		f.waitAddress(t, holder, vip, "")
		f.waitService(t, holder, "with a lease")
		return successor
	}
	successor = lease()
	f.run(t, successor, "systemctl", "kill", "--kill-whom=main", "--signal=KILL", "holdfast-takeover.service")
	time.Sleep(5 * time.Second) // longer than the lifetime
	f.waitAddress(t, successor, vip, "leased")
	f.run(t, holder, "pcs", "resource", "disable", "vip")
	f.waitAddress(t, successor, vip, "")
	f.isolateServer(t, holder, false)
	f.run(t, holder, "pcs", "resource", "enable", "vip")
	f.waitCalm(t, vip)

	lease()
	f.isolateServer(t, holder, false)
	if got := f.waitCalm(t, vip); got != holder {
		t.Errorf("the address is on %s, want the preferred node %s", got, holder)
	}

	successor = lease()
	f.killServer(t, successor)
	f.waitAddress(t, successor, vip, "")
	f.run(t, holder, "pcs", "constraint", "delete", "keep-vip")
	_, _ = f.Exec(t.Context(), holder, "mariadb", "-e", "SET GLOBAL wsrep_provider_options='gmcast.isolate=0'") // it may have stopped for an election
	f.waitCalm(t, vip)
}

func testNoTakeover(t *testing.T, f *fixture) {
	holder, successor, third := f.waitSuccessor(t, vip)
	checkNoLease := func(when string) {
		t.Helper()
		before := f.countTakeoverEvents(t, successor, vip, "lease-taken") + f.countTakeoverEvents(t, third, vip, "lease-taken")
		f.isolateServer(t, holder, true)
		f.waitPrimaryComponent(t, successor, 2)
		f.runSQL(t, successor, "REPLACE INTO chaos.pulse VALUES (1, NOW(6))") // commits only after the service has seen the view
		if f.countTakeoverEvents(t, successor, vip, "lease-taken")+f.countTakeoverEvents(t, third, vip, "lease-taken") != before {
			t.Errorf("%s, a node took a lease", when)
		}
	}
	f.run(t, holder, "pcs", "property", "set", "maintenance-mode=true")
	waitUntil(t, f.timeout, "no successor in maintenance mode", func(ctx context.Context) (string, bool) {
		ready := f.readyNodes(ctx, vip)
		return fmt.Sprint(ready), len(ready) == 1
	})
	checkNoLease("in maintenance mode")
	if state, err := f.addressState(t.Context(), holder, vip); state != "started" {
		t.Errorf("in maintenance mode, the address of the holder is %q, want it unchanged (%v)", state, err)
	}
	f.isolateServer(t, holder, false)
	f.waitSynced(t)
	f.run(t, holder, "pcs", "property", "set", "maintenance-mode=false")
	f.waitCalm(t, vip)

	// An earlier release has no service, and so none of its attributes.
	holder, successor, third = f.waitSuccessor(t, vip)
	f.changeNode(t, holder, "systemctl stop holdfast-takeover.socket holdfast-takeover.service", "systemctl start holdfast-takeover.service")
	waitUntil(t, f.timeout, "the end of the holder's attributes", func(ctx context.Context) (string, bool) {
		out, _ := f.Exec(ctx, successor, "cibadmin", "--query", "--xpath", "//node_state[@uname='"+holder+"']/transient_attributes")
		return out, out != "" && !strings.Contains(out, "holdfast-member")
	})
	checkNoLease("from a node without the service")
	f.waitService(t, third, "after Pacemaker has moved the address")
	f.isolateServer(t, holder, false)
	f.waitCalm(t, vip)
}

func testKeepOut(t *testing.T, f *fixture) {
	holder, successor, third := f.waitSuccessor(t, vip)
	servers := f.serverStartIDs(t)
	countKeepOuts := func(ctx context.Context) int {
		out, _ := f.Exec(ctx, third, "journalctl", "--quiet", "--output=cat", "--unit=holdfast-takeover.service")
		return strings.Count(out, "keeping it out")
	}
	before := countKeepOuts(t.Context())
	for range 2 {
		f.waitSynced(t)
		for _, peer := range []string{holder, successor} {
			must(t, f.Block(t.Context(), peer, third))
		}
		f.waitPrimaryComponent(t, holder, 2)
		for _, peer := range []string{holder, successor} {
			must(t, f.Unblock(t.Context(), peer, third))
		}
	}
	waitUntil(t, f.timeout, third+" to be kept out", func(ctx context.Context) (string, bool) { return "", countKeepOuts(ctx) > before })
	if got := f.waitCalm(t, vip); got != holder {
		t.Errorf("the address has moved from %s to %s", holder, got)
	}
	f.checkServersNotRestarted(t, "after the keep-out", servers)
}
