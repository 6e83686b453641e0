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

// equalCases are about DDL that has other results on different nodes.
func equalCases() []routineCase {
	return []routineCase{
		{name: "ddl-vote", expected: "DDL that fails on one node costs that node only, and a refused trigger is removed", run: testVoteOnDDL},
		{name: "equal-nodes", expected: "a difference is named; that of a statement is repaired by itself, and any other by repair", run: testEqualNodes},
	}
}

// waitEqual waits until statements give one result on all nodes.
func (f *fixture) waitEqual(t *testing.T, statements, want string) {
	t.Helper()
	began := time.Now()
	waitUntil(t, f.timeout, fmt.Sprintf("%q from %s", want, statements), func(ctx context.Context) (string, bool) {
		for _, node := range lab.NodeNames() {
			if out, err := f.Exec(ctx, node, "mariadb", noCausalReads, "-NBe", statements); err != nil || strings.TrimSpace(out) != want {
				return fmt.Sprint(node, ": ", out, err), false
			}
		}
		return "", true
	})
	t.Logf("equal after %.1f s: %s", time.Since(began).Seconds(), statements)
}

func (f *fixture) waitVote(t *testing.T) {
	t.Helper()
	f.waitEqual(t, "SELECT @@wsrep_ignore_apply_errors", "3")
}

// waitStatusCommand waits until holdfast-cluster status has a text, or until it has not.
func (f *fixture) waitStatusCommand(t *testing.T, node, text string, has bool) {
	t.Helper()
	waitUntil(t, f.timeout, fmt.Sprintf("status with %q: %v", text, has), func(ctx context.Context) (string, bool) {
		out, _ := f.Exec(ctx, node, "sh", "-c", "holdfast-cluster status; true")
		return out, strings.Contains(out, "Clients can commit") && strings.Contains(out, text) == has
	})
}

func testVoteOnDDL(t *testing.T, f *fixture) {
	const denied = "CREATE DEFINER=root@localhost TRIGGER refused BEFORE INSERT ON k FOR EACH ROW SET NEW.e = NEW.e"
	asShop := func(statements string) string {
		out, _ := f.Client(t.Context(), "mariadb", "--skip-ssl", "-h", lab.FloatingIP, "-ushop", "-p"+chaosPassword, "shop", "-e", statements).CombinedOutput()
		return string(out)
	}
	f.createOwner(t, "shop")
	holder, others := f.holder(t)
	f.runSQL(t, holder, "USE shop; CREATE TABLE k (id INT PRIMARY KEY, e VARCHAR(200)); INSERT INTO k SELECT seq, REPEAT(MD5(seq), 4) FROM seq_1_to_30000")
	f.waitVote(t)
	checkMatches(t, asShop("CREATE TABLE k (id INT)"), "ERROR 1050")
	f.waitSynced(t)

	// One node has no room to sort the key.
	f.run(t, others[1], "sh", "-c", "mkdir /run/small; mount -t tmpfs -o size=1m,mode=1777 none /run/small;"+
		"nsenter -m -t $(systemctl show -P MainPID mariadb) mount --bind /run/small /tmp")
	before := f.run(t, others[1], "systemctl", "show", "-P", "MainPID", "mariadb")
	f.runSQL(t, holder, "ALTER TABLE shop.k ADD UNIQUE KEY (e)")
	waitUntil(t, f.timeout, "the end of the outvoted server", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, others[1], "sh", "-c", "[ $(systemctl show -P MainPID mariadb) != "+strings.TrimSpace(before)+" ]")
		return out, err == nil
	})
	f.run(t, others[1], "sh", "-c", "if [ $(stat -f -c %b /tmp) = 256 ]; then umount -l /tmp; fi; umount -l /run/small; rmdir /run/small")
	checkMatches(t, asShop("CREATE TABLE k (id INT)"), "ERROR 1050") // it must not cost a second node
	f.waitEqual(t, "SELECT COUNT(*) FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = 'shop' AND INDEX_NAME = 'e'", "1")
	f.waitHealthy(t, holder)
	f.waitVote(t)

	// The holder refuses a trigger, and the client tries again on the next one.
	const triggers = "SELECT COUNT(*) FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'shop'"
	holder, others = f.holder(t)
	asShop(denied)
	f.waitStatusCommand(t, others[0], holder+` was outvoted on "CREATE TRIGGER refused`, true)
	f.waitStatusCommand(t, others[1], "Holdfast has dropped the trigger shop.refused", true)
	f.waitService(t, others[0], "after the vote")
	pids := f.run(t, others[0], "pidof", "mariadbd") + f.run(t, others[1], "pidof", "mariadbd")
	if f.runSQL(t, others[0], "SELECT @@wsrep_ignore_apply_errors") == "7" { // else the first node is back
		checkMatches(t, asShop(denied), "ERROR 1227")
	}
	f.waitEqual(t, triggers, "0")
	f.waitHealthy(t, others[0])
	f.waitVote(t)
	if now := f.run(t, others[0], "pidof", "mariadbd") + f.run(t, others[1], "pidof", "mariadbd"); now != pids {
		t.Errorf("the other servers had the IDs %q, and now have %q", pids, now)
	}
	f.checkExit(t, holder, 0, "holdfast-cluster compare", "the nodes have the same definitions, accounts and rows")
	f.run(t, holder, "crm_attribute", "--node", holder, "--name", "holdfast-outvoted", "--delete")
	f.runSQL(t, holder, "DROP DATABASE shop; DROP USER shop")
	f.removeOldData(t)
}

func (f *fixture) removeOldData(t *testing.T) {
	t.Helper()
	must(t, f.runOnAllNodes(t.Context(), "sh", "-c",
		"rm -rf /var/lib/mysql*/.holdfast-inconsistent.sst; crm_attribute --node $(crm_node -n) --name holdfast-repaired --delete"))
}

func testEqualNodes(t *testing.T, f *fixture) {
	const sum, local = "SELECT SUM(CRC32(CONCAT_WS(',', id, v, token))) FROM shop.t", "SET wsrep_on=0, sql_log_bin=0; "
	holder, others := f.holder(t)
	f.runSQL(t, holder, "CREATE DATABASE shop; USE shop; CREATE TABLE t (id INT PRIMARY KEY, v INT); INSERT INTO t SELECT seq, 0 FROM seq_1_to_3000")
	f.waitVote(t)
	f.checkExit(t, others[0], 0, "holdfast-cluster compare", "the nodes have the same definitions, accounts and rows")

	f.waitEqual(t, sum, f.runSQL(t, holder, "ALTER TABLE shop.t ADD token UUID DEFAULT UUID();"+sum))
	f.waitStatusCommand(t, holder, "differs from", false)

	// No statement explains these, so they stay, and the floating IP avoids their node.
	for _, node := range others {
		f.runSQL(t, node, local+"CREATE VIEW shop.v AS SELECT 1")
		f.waitStatusCommand(t, holder, node+" differs from "+holder+" in the view shop.v", true)
		if simulation := f.run(t, holder, "crm_simulate", "-LS", "--node-down", holder); strings.Contains(simulation, "IPaddr2):\t Started "+node) {
			t.Errorf("%s differs, and would get the floating IP:\n%s", node, simulation)
		}
		f.runSQL(t, node, local+"DROP VIEW shop.v")
		f.waitStatusCommand(t, holder, "differs from", false)
	}
	f.runSQL(t, others[0], local+"UPDATE shop.t SET v = 1 WHERE id = 1")
	f.checkExit(t, holder, 1, "holdfast-cluster check", `WRONG +rows +the nodes have different values in shop.t \(v\),`)
	want := f.runSQL(t, others[0], local+"UPDATE shop.t SET v = 0 WHERE id = 1; UPDATE shop.t SET v = 7 WHERE id = 2500;"+sum)
	f.checkExit(t, holder, 1, "holdfast-cluster compare", others[0]+" differs from "+holder+" in the rows of shop.t")
	f.waitStatusCommand(t, others[1], others[0]+" differs from "+holder+" in the rows of shop.t", true)
	f.checkExit(t, holder, 0, "holdfast-cluster repair --from "+others[0], "all nodes now have the rows of shop.t")
	f.checkEverywhere(t, "SET wsrep_sync_wait=1;"+sum, want)

	// Only a state transfer repairs a missing row, here also on the holder.
	f.runSQL(t, holder, local+"DELETE FROM shop.t WHERE id = 1")
	out := f.runWithTimeout(t, 2*f.timeout, others[1], "holdfast-cluster", "repair", "--from", others[0])
	checkMatches(t, out, holder+" sets its data aside", "the nodes have the same")
	f.checkEverywhere(t, sum, want)
	f.waitHealthy(t, holder)
	f.removeOldData(t)
	f.runSQL(t, holder, "DROP DATABASE shop")
}
