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

// joinCases are about nodes that cannot join, or would be expelled again.
func joinCases() []routineCase {
	return []routineCase{
		{name: "closed-ist-port", expected: "check and status name a closed port, no client waits for it, and the node joins later",
			run: testClosedPort},
		{name: "blocked-donor", expected: "a donor that does not reach its joiner goes on within seconds", run: testBlockedDonor},
		{name: "parallel-appliers", expected: "after the error 1452, all servers use one applier until the operator returns",
			run: testParallelAppliers},
	}
}

// addFirewallRule adds a rule for the hook input or output, until undoChanges.
func (f *fixture) addFirewallRule(t *testing.T, node, hook, rule string) {
	t.Helper()
	f.changeNode(t, node, fmt.Sprintf(`nft add table inet closed
		nft add chain inet closed rules "{ type filter hook %s priority 0; }"
		nft add rule inet closed rules %s`, hook, rule), "nft delete table inet closed")
}

// startSmallWrites writes enough to fill the queue of a blocked donor within seconds.
func (f *fixture) startSmallWrites(t *testing.T, holder string) (end func()) {
	t.Helper()
	f.runSQL(t, holder, "CREATE OR REPLACE TABLE app.small (id INT PRIMARY KEY, v DOUBLE)")
	return f.repeatSQL(t, holder, "REPLACE INTO small VALUES (1, RAND()); DO SLEEP(0.005);")
}

func testClosedPort(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	end := f.startSmallWrites(t, holder)
	defer end()
	for i, closed := range []struct{ port, action string }{{"4568", "drop"}, {"4444", "reject"}} {
		joiner, witness := others[i], others[1-i]
		message := fmt.Sprintf("TCP port %s of %s is closed for ", closed.port, joiner)
		f.addFirewallRule(t, joiner, "input", "tcp dport "+closed.port+" "+closed.action)
		if out, err := f.Exec(t.Context(), witness, "holdfast-cluster", "check"); err == nil || strings.Count(out, "is closed for") != 1 ||
			!strings.Contains(out, message) {
			t.Errorf("check does not report only %q: %v\n%s", message, err, out)
		}
		begin := time.Now()
		f.run(t, joiner, "systemctl", "kill", "--signal=KILL", "mariadb")
		f.waitVerdicts(t, witness, verdict.Warning, message)
		f.waitStatusText(t, message)
		f.undoChanges(t, joiner)
		opened := time.Now()
		f.waitHealthy(t, holder)
		f.waitSynced(t)
		t.Logf("%s has joined %v after the port was opened", joiner, time.Since(opened).Round(time.Second))
		f.checkInterruptionAgainst(t, "with the closed port "+closed.port, begin, 0, time.Second, "crash of a server")
	}
	end()
	f.runSQL(t, holder, "DROP TABLE app.small")
}

// testBlockedDonor drops only the packets of the servers. So the test before the join passes, as if the port closed after it.
func testBlockedDonor(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	joiner := others[0]
	end := f.startSmallWrites(t, holder)
	defer end()
	f.putInStandby(t, joiner)
	for _, donor := range []string{holder, others[1]} {
		f.addFirewallRule(t, donor, "output", "meta skuid mysql tcp dport 4568 drop")
	}
	begin := time.Now()
	f.run(t, holder, "pcs", "node", "unstandby", joiner)
	f.waitVerdicts(t, holder, verdict.Warning, "TCP port 4568 of "+joiner+" is closed for ")
	waitUntil(t, f.timeout, "the end of a second attempt", func(ctx context.Context) (string, bool) {
		out, _ := f.Exec(ctx, joiner, "sh", "-c", `cat $(grep -ls '^phase ' /run/holdfast/*)`)
		return out, strings.Contains(out, "ended-joins 2") || strings.Contains(out, "ended-joins 3")
	})
	if count := f.run(t, holder, "crm_failcount", "--query", "--resource", "galera",
		"--node", joiner, "--quiet"); strings.TrimSpace(count) != "0" {
		t.Errorf("%s has the failcount %s", joiner, count)
	}
	f.undoAllChanges(t)
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	f.checkInterruptionAgainst(t, "with a blocked donor", begin, 1, 2*time.Second, "detection by the donor")
	end()
	f.runSQL(t, holder, "DROP TABLE app.small")
}

// waitAppliers waits until all servers have a number of appliers.
func (f *fixture) waitAppliers(t *testing.T, want string, nodes ...string) {
	t.Helper()
	for _, node := range nodes {
		waitUntil(t, f.timeout+time.Minute, want+" appliers on "+node, func(ctx context.Context) (string, bool) {
			out, _ := f.Exec(ctx, node, "mariadb", noCausalReads, "-NBe", "SELECT @@wsrep_slave_threads")
			return out, strings.TrimSpace(out) == want
		})
	}
}

// testParallelAppliers removes a parent row on one node, whose applier then fails as if it had run too late.
func testParallelAppliers(t *testing.T, f *fixture) {
	const remedy = "crm_attribute --delete --name galera-one-applier"
	holder, others := f.holder(t)
	node, usual := others[0], f.runSQL(t, holder, "SELECT @@wsrep_slave_threads")
	f.changeNode(t, node, "true", "rm -rf /var/lib/mysql/.holdfast-inconsistent.sst; "+remedy)
	f.runSQL(t, holder, `USE app; CREATE TABLE parent (id INT PRIMARY KEY);
		CREATE TABLE child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE); INSERT INTO parent VALUES (1)`)
	f.runSQL(t, node, "SET wsrep_sync_wait=1; SELECT * FROM app.parent; SET wsrep_on=0, sql_log_bin=0; DELETE FROM app.parent")
	begin := time.Now()
	f.runSQL(t, holder, "INSERT INTO app.child VALUES (1)")
	f.waitAppliers(t, "1", holder, others[1])
	t.Logf("the other servers have one applier after %v", time.Since(begin).Round(time.Second/10))
	f.waitVerdicts(t, holder, verdict.Warning, remedy)
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	log := f.run(t, node, "journalctl", "--unit=pacemaker", fmt.Sprint("--since=@", begin.Unix()), "--output=cat")
	if !strings.Contains(log, "1452, probably of parallel appliers") || strings.Contains(log, "its data differed") {
		t.Errorf("Pacemaker's log does not blame only the appliers:\n%s", log)
	}
	if command := f.run(t, node, "ps", "-ww", "-o", "args=", "-C", "mariadbd"); !strings.Contains(command, "--wsrep-slave-threads=1") {
		t.Errorf("%s has not started with one applier: %s", node, command)
	}
	if out, _ := f.Exec(t.Context(), node, "holdfast-cluster", "check"); strings.Contains(out, "wsrep_slave_threads") {
		t.Errorf("check complains about the option:\n%s", out)
	}
	f.run(t, holder, strings.Fields(remedy)...)
	f.waitAppliers(t, usual, lab.NodeNames()...)
	f.runSQL(t, holder, "DROP TABLE app.child, app.parent")
	f.undoAllChanges(t)
}
