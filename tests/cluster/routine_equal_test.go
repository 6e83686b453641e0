//go:build lab

package cluster

import (
	"context"
	"fmt"
	"regexp"
	"slices"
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
		{name: "equal-transfer", expected: "a planned move waits for the comparison; transfers repair DDL", run: testAutomaticTransfer},
		{name: "ddl-proxy", expected: "through the proxy, no statement costs a node or makes the nodes differ", run: testDDLThroughProxy},
	}
}

var localChange = regexp.MustCompile(`(?i)wsrep_on *= *(0|off)|wsrep_OSU_method|wsrep_mode *= *''`)

// Exec notes that a case bypasses Galera.
func (f *fixture) Exec(ctx context.Context, node string, args ...string) (string, error) {
	if slices.ContainsFunc(args, localChange.MatchString) {
		f.mayDiffer.Store(true)
	}
	return f.Lab.Exec(ctx, node, args...)
}

// checkNoDifference fails a case in which a node was reported to differ, or was outvoted, unless the case has caused that.
func (f *fixture) checkNoDifference(t *testing.T, began time.Time) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
	defer cancel()
	for _, node := range lab.NodeNames() {
		out, _ := f.Exec(ctx, node, "sh", "-c", fmt.Sprint("journalctl --boot=all -u holdfast-cluster -u mariadb --since=@", began.Unix(),
			" | grep -E ' differs from | was outvoted on |Inconsistent by consensus|is inconsistent with group'")) // it may be off
		if strings.TrimSpace(out) != "" && !f.mayDiffer.Load() {
			t.Errorf("%s has reported a difference that the case does not intend:\n%s", node, out)
		}
	}
}

// sendFailingDDL sends DDL that fails on all nodes, until the result is called. Its longer pauses let the vote begin.
func (f *fixture) sendFailingDDL(t *testing.T) (stop func()) {
	t.Helper()
	f.createOwner(t, "failing")
	f.runSQL(t, "db1", "CREATE TABLE failing.t (id INT PRIMARY KEY)")
	ctx, cancel := context.WithCancel(t.Context())
	failed := make(chan int)
	go func() {
		count := 0
		for i := 0; ctx.Err() == nil; i++ {
			if strings.Contains(f.asOwner(ctx, lab.FloatingIP, "failing", "ALTER TABLE t ADD id INT"), "ERROR 1060") {
				count++
			}
			select {
			case <-ctx.Done():
			case <-time.After(time.Duration(i%4*(i%4)) * time.Second):
			}
		}
		failed <- count
	}()
	return func() {
		cancel()
		count := <-failed
		if t.Logf("%d statements have failed on all nodes", count); count == 0 {
			t.Error("no statement has reached a server")
		}
	}
}

// asOwner returns the output of statements of an account of createOwner. The delimiter is $$, so one query can have several.
func (f *fixture) asOwner(ctx context.Context, host, owner, statements string) string {
	out, _ := f.Client(ctx, "mariadb", "--skip-ssl", "--connect-timeout=5", "--delimiter=$$", "-NBh", host,
		"-u"+owner, "-p"+chaosPassword, owner, "-e", statements).CombinedOutput()
	return string(out)
}

// logRepairs logs what the service of a node has said since a time.
func (f *fixture) logRepairs(t *testing.T, node string, began time.Time) {
	t.Helper()
	t.Log(f.run(t, node, "journalctl", "--unit=holdfast-cluster", "--output=short-precise", fmt.Sprint("--since=@", began.Unix())))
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
	asShop := func(statements string) string { return f.asOwner(t.Context(), lab.FloatingIP, "shop", statements) }
	f.mayDiffer.Store(true)
	defer f.logRepairs(t, "db2", time.Now())
	f.createOwner(t, "shop")
	holder, others := f.holder(t)
	f.runSQL(t, holder, "USE shop; CREATE TABLE k (id INT PRIMARY KEY, e VARCHAR(200)); INSERT INTO k SELECT seq, REPEAT(MD5(seq), 4) FROM seq_1_to_30000")
	f.waitVote(t)
	checkMatches(t, asShop("CREATE TABLE k (id INT)"), "ERROR 1050")
	f.waitSynced(t)

	// A split vote would wait for a desynced node.
	f.runSQL(t, others[0], "SET GLOBAL wsrep_desync = ON")
	f.waitEqual(t, "SELECT @@wsrep_ignore_apply_errors", "7")
	checkMatches(t, asShop("CREATE TABLE k (id INT)"), "ERROR 1050")
	f.runSQL(t, others[0], "SET GLOBAL wsrep_desync = OFF")
	f.waitVote(t)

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

	// The statement fails only on the holder, or only there it succeeds. Later rows land in the same columns on all nodes.
	f.runSQL(t, holder, "USE shop; CREATE TABLE pay (id INT PRIMARY KEY, account INT, amount INT);"+
		"INSERT INTO pay SELECT seq, seq, 1 FROM seq_1_to_60000; CREATE TABLE versions (id INT PRIMARY KEY) WITH SYSTEM VERSIONING")
	for i, c := range []struct{ setting, statement, notice string }{
		{"max_statement_time=0.05", "ALTER TABLE pay ADD fee INT AFTER id, ADD KEY (account), FORCE", "has failed there with the error"},
		{"system_versioning_alter_history=KEEP", "ALTER TABLE versions ADD v INT", "has failed on the other nodes"},
	} {
		holder, others = f.holder(t)
		t.Log(asShop("SET " + c.setting + "$$" + c.statement))
		f.waitStatusCommand(t, others[0], holder+` was outvoted on "`+c.statement[:20], true)
		f.waitStatusCommand(t, others[0], c.notice, true)
		f.waitService(t, others[0], "after the vote")
		asShop(fmt.Sprintf("INSERT INTO pay (id, account, amount) VALUES (%d, 4711, 250)", -i))
		f.waitEqual(t, fmt.Sprint("SELECT fee, account, amount FROM shop.pay WHERE id = ", -i), "NULL\t4711\t250")
		f.waitHealthy(t, holder)
		f.waitVote(t)
	}
	f.checkExit(t, holder, 0, "holdfast-cluster compare", "the nodes have the same definitions, accounts and rows")
	must(t, f.runOnAllNodes(t.Context(), "test", "!", "-e", "/var/lib/mysql/.holdfast-inconsistent.sst")) // copies would fill the disks
	f.runSQL(t, holder, "DROP DATABASE shop; DROP USER shop")
	f.removeOldData(t)
}

func (f *fixture) removeOldData(t *testing.T) {
	t.Helper()
	must(t, f.runOnAllNodes(t.Context(), "sh", "-c",
		"rm -rf /var/lib/mysql*/.holdfast-inconsistent.sst; "+
			"for name in repaired outvoted; do crm_attribute --node $(crm_node -n) --name holdfast-$name --delete; done"))
}

func testEqualNodes(t *testing.T, f *fixture) {
	const sum, local = "SELECT SUM(CRC32(CONCAT_WS(',', id, v, token))) FROM shop.t", "SET wsrep_on=0, sql_log_bin=0; "
	holder, others := f.holder(t)
	f.runSQL(t, holder, "CREATE DATABASE shop; USE shop; CREATE TABLE t (id INT PRIMARY KEY, v INT); INSERT INTO t SELECT seq, 0 FROM seq_1_to_3000")
	f.waitVote(t)
	f.checkExit(t, others[0], 0, "holdfast-cluster compare", "the nodes have the same definitions, accounts and rows")

	f.mayDiffer.Store(true)
	defer f.logRepairs(t, holder, time.Now())
	const due = "SELECT UNIX_TIMESTAMP(DEFAULT(due)) FROM shop.t LIMIT 1"
	f.waitEqual(t, due, f.runSQL(t, holder, "SET time_zone='+05:00'; ALTER TABLE shop.t ADD due TIMESTAMP DEFAULT '2030-01-01';"+due))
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
	for _, isFailover := range []bool{false, true} {
		differing, equal := others[0], others[1]
		f.runSQL(t, differing, local+"CREATE VIEW shop.v AS SELECT 1")
		f.waitStatusCommand(t, holder, differing+" differs from "+holder, true)
		if isFailover {
			f.runSQL(t, holder, "CREATE TABLE shop.later (id INT PRIMARY KEY)") // its comparison is still due
			f.killServer(t, holder)
		} else {
			f.putInStandby(t, holder)
			f.run(t, equal, "pcs", "node", "unstandby", holder)
		}
		f.waitStatusCommand(t, equal, differing+" differs from "+equal, true)
		f.waitHealthy(t, equal)
		if holder, others = f.holder(t); holder != equal {
			t.Fatalf("%s has the floating IP, want %s; %s differs", holder, equal, differing)
		}
		f.runSQL(t, differing, local+"DROP VIEW shop.v")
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

func testAutomaticTransfer(t *testing.T, f *fixture) {
	f.mayDiffer.Store(true)
	f.timeout *= 2
	defer func() { f.timeout /= 2 }()
	holder, _ := f.holder(t)
	f.runSQL(t, holder, "CREATE DATABASE shop; USE shop; CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t SELECT seq FROM seq_1_to_3000")
	f.waitVote(t)

	// Only the holder has the values that its client has seen, and it leaves at once.
	const sum = "SELECT SUM(CRC32(token)) FROM shop.t"
	began := time.Now()
	want := f.run(t, holder, "sh", "-ec", `mariadb -Ne "$0"; crm_attribute --node $1 --name standby --update on`,
		"ALTER TABLE shop.t ADD token UUID DEFAULT UUID();"+sum, holder)
	f.waitUnitsDown(t, holder)
	f.run(t, holder, "pcs", "node", "unstandby", holder)
	f.waitHealthy(t, holder)
	checkMatches(t, f.run(t, holder, "journalctl", fmt.Sprint("--since=@", began.Unix()),
		"--grep=differs from|Result of stop operation for vip"),
		"(?s)differs from "+holder+" in the rows of shop.t.*Result of stop")
	f.checkExit(t, holder, 0, "holdfast-cluster repair --from "+holder) // on a slow machine, the move has not waited for the repair
	f.waitEqual(t, sum, strings.TrimSpace(want))
	f.waitVote(t)

	// The setting does not travel, and no statement repairs that. So both other nodes get a transfer, from the right donor.
	holder, others := f.holder(t)
	defer f.logRepairs(t, holder, time.Now())
	f.runSQL(t, holder, "USE shop; CREATE TABLE stray ENGINE=MyISAM SELECT 7 AS id;"+
		"SET old_mode = ''; CREATE TABLE u (id INT PRIMARY KEY, name CHAR(9) CHARACTER SET utf8);"+
		"INSERT INTO u VALUES (1, _utf8mb4 x'61F09F9880')")
	f.waitStatusCommand(t, holder, others[1]+" differs from "+holder+" in the table shop.stray, the table shop.u", true)
	f.waitEqual(t, "SELECT * FROM shop.stray", "7")
	f.waitEqual(t, "SELECT CHARSET(name), HEX(name) FROM shop.u", "utf8mb4\t61F09F9880")
	f.waitHealthy(t, holder)
	f.waitStatusCommand(t, holder, "differs from", false)
	f.waitVote(t)
	if now, _ := f.holder(t); now != holder {
		t.Errorf("the floating IP has moved from %s to %s", holder, now)
	}
	f.checkExit(t, holder, 0, "holdfast-cluster compare", "the nodes have the same definitions, accounts and rows")
	f.runSQL(t, holder, "DROP DATABASE shop")
	f.removeOldData(t)
}

func testDDLThroughProxy(t *testing.T, f *fixture) {
	f.createOwner(t, "shop")
	f.startProxy(t, proxyAddress)
	f.runSQL(t, "db1", `CREATE DATABASE other; CREATE ROLE boss; USE shop; CREATE TABLE pay (id INT PRIMARY KEY, account INT);
		INSERT INTO pay SELECT seq, seq FROM seq_1_to_60000; CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1);
		CREATE TABLE versions (id INT PRIMARY KEY) WITH SYSTEM VERSIONING`)
	f.waitVote(t)
	before, wide := f.serverStartIDs(t), ""
	for i := range 45 {
		wide += fmt.Sprintf(", ADD c%d CHAR(250) CHARACTER SET latin1", i)
	}
	// ~ stands for the end of a query in the first round, and for a semicolon within one query in the second.
	for round, separator := range []string{"$$", ";"} {
		for _, c := range [][2]string{
			{"DO 1~ CREATE DEFINER=root@localhost TRIGGER refused BEFORE INSERT ON t FOR EACH ROW SET @a = 1",
				"ERROR 1227.*holdfast-proxy"},
			{"SET max_statement_time=0.05~ ALTER TABLE pay ADD fee# INT AFTER id, ADD KEY (account), FORCE$$ SELECT @@max_statement_time",
				"^0.05"},
			{"SET system_versioning_alter_history=KEEP~ ALTER TABLE versions ADD v# INT", "^$"},
			{"CREATE TABLE wide# (id INT PRIMARY KEY)~ SET innodb_strict_mode=OFF~ ALTER TABLE wide# FORCE" + wide, "^$"},
			{"SET time_zone='+05:00'~ ALTER TABLE t ADD due# TIMESTAMP DEFAULT '2030-01-01', ADD made# DATETIME(6) DEFAULT NOW(6)", "^$"},
			{"DO 1~ ALTER TABLE t ADD token UUID DEFAULT UUID()", "ERROR 1235.*holdfast-proxy"},
			{"DO 1~ CREATE TABLE stray ENGINE=MyISAM SELECT 1 AS id", "ERROR 1235.*holdfast-proxy"},
			{"DO 1~ ALTER TABLE t DISCARD TABLESPACE", "ERROR 1235.*holdfast-proxy"},
			{"DO 1~ GRANT PROXY ON root@localhost TO shop", "ERROR 1698.*holdfast-proxy"},
			{"DO 1~ GRANT boss TO shop", "ERROR 1698.*holdfast-proxy"},
			{"DO 1~ ALTER TABLE t RENAME other.t", "ERROR 1142.*holdfast-proxy"},
			{"DO 1~ RENAME TABLE t TO other.t", "ERROR 1142"},
			{"LOCK TABLES t WRITE~ ALTER TABLE versions COMMENT 'x'", "ERROR 1100.*holdfast-proxy"},
			{"LOCK TABLES t READ~ TRUNCATE t", "ERROR 1100.*holdfast-proxy"},
			{"LOCK TABLES t WRITE~ CREATE VIEW v AS SELECT 1", "ERROR 1192.*holdfast-proxy"},
			{"LOCK TABLES t WRITE~ ALTER TABLE t ADD locked# INT~ UNLOCK TABLES~ ALTER TABLE t RENAME u~ RENAME TABLE u TO t", "^$"},
			{"SET sql_notes=0~ ALTER TABLE t ADD IF NOT EXISTS id INT, ADD KEY (missing)", "ERROR 1072"},
		} {
			statements := strings.NewReplacer("~", separator, "#", fmt.Sprint(round)).Replace(c[0])
			if out := f.asOwner(t.Context(), "127.0.0.1", "shop", statements); !regexp.MustCompile(c[1]).MatchString(out) {
				t.Errorf("%s: %q, want %s", statements, out, c[1])
			}
		}
	}
	f.checkExit(t, "db1", 0, "holdfast-cluster compare", "the nodes have the same definitions, accounts and rows")
	f.checkServersNotRestarted(t, "after the statements", before)
	f.runSQL(t, "db1", "DROP DATABASE shop; DROP DATABASE other; DROP ROLE boss; DROP USER shop")
}
