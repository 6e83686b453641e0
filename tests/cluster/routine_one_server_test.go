//go:build lab

package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
)

// oneServerCases are about what only the node with the floating IP does.
func oneServerCases() []routineCase {
	return []routineCase{
		{name: "events-follow", expected: "events run only on the node with the floating IP, and none for one time runs twice", run: testEventsFollow},
		{name: "single-writer", expected: "only the holder accepts writes, also if no service looks after a new server", run: testSingleWriter},
		{
			name: "encrypted-tables", expected: "check leads to encrypted logs, and a restore brings keys, tables and events back",
			run: testEncryptedTables, ownCluster: true,
		},
	}
}

// waitSQL waits until statements print a text on a node.
func (f *fixture) waitSQL(t *testing.T, node, statements, want string) {
	t.Helper()
	waitUntil(t, f.timeout, fmt.Sprintf("%q from %s on %s", want, statements, node), func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "mariadb", "-NBe", statements)
		return fmt.Sprint(out, err), strings.TrimSpace(out) == want
	})
}

// endEvents leaves the cluster as if it had never had an event in the database jobs.
func (f *fixture) endEvents(t *testing.T) {
	t.Helper()
	holder, _ := f.holder(t)
	f.waitSQL(t, holder, "SELECT @@event_scheduler", "ON")
	f.runSQL(t, holder, "SET GLOBAL event_scheduler=OFF; DROP DATABASE jobs")
	f.waitSQL(t, holder, "SELECT is_wanted, node = '' FROM mysql.holdfast_scheduler", "0\t1")
	f.runSQL(t, holder, "DROP TABLE mysql.holdfast_scheduler, mysql.holdfast_events")
}

// waitEventsOnHolder waits for three more runs, which must all be on the holder, and returns the holder.
func (f *fixture) waitEventsOnHolder(t *testing.T) (holder string, others []string) {
	t.Helper()
	holder, others = f.holder(t)
	since := "FROM jobs.runs WHERE job = 'tick' AND at > '" + f.runSQL(t, holder, "SELECT NOW(6)") + "'"
	f.waitSQL(t, holder, "SELECT COUNT(*) >= 3 "+since, "1")
	if got := f.runSQL(t, holder, "SELECT GROUP_CONCAT(DISTINCT node) "+since); got != holder {
		t.Errorf("the event has run on %s, want %s", got, holder)
	}
	return holder, others
}

func testEventsFollow(t *testing.T, f *fixture) {
	const run = " DO INSERT INTO jobs.runs (job, node, at) VALUES ('%s', @@hostname, NOW(6));"
	const statuses = "SELECT GROUP_CONCAT(name, ' ', status, ' ', definer ORDER BY name) FROM mysql.event WHERE name IN ('off', 'tick')"
	holder, others := f.holder(t)
	f.addServerOption(t, holder, "event_scheduler=ON") // for its restart below
	f.runSQL(t, others[0], fmt.Sprintf(`CREATE DATABASE jobs; CREATE USER jobs; GRANT ALL ON jobs.* TO jobs;
		CREATE TABLE jobs.runs (id INT AUTO_INCREMENT PRIMARY KEY, job TEXT, node TEXT, at DATETIME(6));
		CREATE DEFINER=jobs EVENT jobs.tick ON SCHEDULE EVERY 1 SECOND`+run+`
		CREATE DEFINER=jobs EVENT jobs.off ON SCHEDULE EVERY 1 SECOND DISABLE`+run, "tick", "off"))
	f.runSQL(t, holder, "SET GLOBAL event_scheduler=ON")
	f.waitEventsOnHolder(t)

	f.runSQL(t, holder, fmt.Sprintf(`CREATE EVENT jobs.kept ON SCHEDULE AT NOW() + INTERVAL 4 SECOND ON COMPLETION PRESERVE`+run+`
		CREATE EVENT jobs.slow ON SCHEDULE AT NOW() + INTERVAL 4 SECOND DO
			INSERT INTO jobs.runs (job) SELECT 'slow' FROM jobs.seq_1_to_2 WHERE SLEEP(300) = 0`, "kept"))
	const sleeping = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep' AND DB = 'jobs'"
	f.waitSQL(t, holder, sleeping, "1")
	f.moveFloatingIPTo(t, others[1])
	f.waitEventsOnHolder(t)
	f.checkEverywhere(t, sleeping, "0")
	f.checkEverywhere(t, statuses, "off DISABLED jobs@%,tick ENABLED jobs@%")

	f.putInStandby(t, holder)
	f.forceSST(t, holder)
	f.run(t, others[1], "pcs", "node", "unstandby", holder)
	f.waitHealthy(t, others[1])
	f.waitSynced(t)
	f.waitEventsOnHolder(t)
	f.moveFloatingIPTo(t, holder)
	f.waitEventsOnHolder(t)

	f.runSQL(t, holder, fmt.Sprintf(`CREATE EVENT jobs.last ON SCHEDULE AT NOW() + INTERVAL 4 SECOND ON COMPLETION PRESERVE`+run, "last"))
	f.waitSQL(t, holder, "SELECT COUNT(*) FROM jobs.runs WHERE job = 'last'", "1")
	f.run(t, holder, "kill", "-KILL", f.serverPID(t, holder))
	f.waitSQL(t, others[0], "SELECT node NOT IN ('', '"+holder+"') FROM mysql.holdfast_scheduler", "1")
	f.waitHealthy(t, others[0])
	f.waitSynced(t)
	holder, _ = f.waitEventsOnHolder(t)
	checkMatches(t, f.runCheck(t.Context(), holder), "ok +events", "ok +data", "ok +agents")
	f.checkEverywhere(t, "SELECT GROUP_CONCAT(job ORDER BY job) FROM jobs.runs WHERE job <> 'tick'", "kept,last")
	f.checkEverywhere(t, "SELECT COUNT(*) - COUNT(DISTINCT LEFT(at, 19)) FROM jobs.runs a WHERE job = 'tick' AND EXISTS "+
		"(SELECT 1 FROM jobs.runs b WHERE b.job = 'tick' AND b.node <> a.node AND LEFT(b.at, 19) = LEFT(a.at, 19))", "0")
	f.endEvents(t)
	f.runSQL(t, holder, "DROP USER jobs")
	f.undoAllChanges(t)
}

// checkWriters checks that only some nodes accept the write of an application.
func (f *fixture) checkWriters(t *testing.T, writers ...string) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		want := "ERROR 1290"
		if strings.Contains(fmt.Sprint(writers), node) {
			want = "written"
		}
		waitUntil(t, f.timeout, want+" on "+node, func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, node, "mariadb", "--user=single", "-NBe", "INSERT INTO single.t VALUES (NULL); SELECT CONCAT('writ', 'ten')")
			return fmt.Sprint(out, err), strings.Contains(fmt.Sprint(out, err), want)
		})
	}
}

func (f *fixture) setSingleWriter(t *testing.T, value string) {
	t.Helper()
	const edit = "sed -i 's/^SINGLE_WRITER=.*/SINGLE_WRITER=%s/' " + settingsFile
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, fmt.Sprintf(edit, value), fmt.Sprintf(edit, ""))
	}
	servers := f.serverStartIDs(t)
	f.runWithTimeout(t, 2*defaultTimeout, "db1", "holdfast-cluster", "setup")
	f.checkServersNotRestarted(t, "after a change of SINGLE_WRITER", servers)
}

func testSingleWriter(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	f.runSQL(t, holder, `CREATE DATABASE single; CREATE TABLE single.t (id INT AUTO_INCREMENT PRIMARY KEY);
		CREATE USER single@localhost; GRANT ALL ON single.* TO single@localhost`)
	f.checkWriters(t, lab.NodeNames()...)
	f.setSingleWriter(t, "yes")
	f.checkWriters(t, holder)
	f.waitVerdicts(t, holder, verdict.OK, "would survive")
	f.checkReadPort(t, holder)
	f.throughProxy(t, func() []string {
		f.killHolder(t)
		if now, _ := f.holder(t); now == others[0] {
			f.moveFloatingIPTo(t, others[1])
			f.checkWriters(t, others[1])
		}
		f.moveFloatingIPTo(t, others[0])
		f.checkWriters(t, others[0])
		return lab.NodeNames()
	})

	// The server restarts while no service looks after it.
	f.suspendTakeover(t, holder)
	f.run(t, holder, "pcs", "resource", "ban", "galera-clone", holder)
	f.waitUnitsDown(t, holder)
	f.forceSST(t, holder)
	f.run(t, holder, "pcs", "resource", "clear", "galera-clone", holder)
	f.waitHealthy(t, others[0])
	if got := f.runSQL(t, holder, "SELECT @@global.wsrep_sync_wait, CONCAT(@@read_only) IN ('1', 'ON')"); got != "7\t1" {
		t.Errorf("the new server has wsrep_sync_wait and read_only %q, want 7 and 1", got)
	}
	f.continueTakeover(t, holder)
	f.waitHealthy(t, holder)
	f.moveFloatingIPTo(t, holder)
	f.checkWriters(t, holder)
	f.waitSQL(t, holder, "SELECT @@global.wsrep_sync_wait", "0")

	f.setSingleWriter(t, "no")
	f.checkWriters(t, lab.NodeNames()...)
	f.runSQL(t, holder, "DROP DATABASE single; DROP USER single@localhost")
	f.undoAllChanges(t)
	f.purgeCrmbridge(t)
}

// killHolder kills the server of the holder, and waits until all nodes are back with another one as the only writer.
func (f *fixture) killHolder(t *testing.T) {
	t.Helper()
	holder, others := f.holder(t)
	f.waitSuccessor(t, vip)
	f.run(t, holder, "kill", "-KILL", f.serverPID(t, holder))
	f.waitStatus(t, others[0], "the floating IP on another node", func(s clusterStatus) bool {
		return len(s.Running("vip")) == 1 && s.Running("vip")[0] != holder
	})
	f.waitHealthy(t, others[0])
	f.waitSynced(t)
	holder, _ = f.holder(t)
	f.checkWriters(t, holder)
}

// checkReadPort writes through the port for reading of the HAProxy example until each node has answered. Only the holder may accept that.
func (f *fixture) checkReadPort(t *testing.T, holder string) {
	t.Helper()
	f.enableLoadBalancers(t)
	startHAProxy(t, f)
	answered := map[string]bool{}
	waitUntil(t, f.timeout, "an answer of each node through HAProxy", func(ctx context.Context) (string, bool) {
		node, err := f.queryAt(ctx, "db1", haproxyReads, "SELECT @@hostname; REPLACE INTO chaos.pulse VALUES (8, NOW(6))")
		if node != "" {
			answered[node] = true
			if node == holder && err != nil || node != holder && !strings.Contains(fmt.Sprint(err), "ERROR 1290") {
				t.Fatalf("a write on %s has ended with %v, and %s has the floating IP", node, err, holder)
			}
		}
		return fmt.Sprint(answered, err), len(answered) == len(lab.NodeNames())
	})
}

func testEncryptedTables(t *testing.T, f *fixture) {
	const keys, options = "/etc/mysql/keys", "/etc/mysql/mariadb.conf.d/80-keys.cnf"
	f.runOnEachNode(t, "echo '1;"+strings.Repeat("a7", 32)+"' >"+keys+`
		printf '[mariadbd]\nplugin_load_add = file_key_management\nfile_key_management_filename = `+keys+`\n' >`+options)
	replicaLab{fixture: f}.restartAll(t)
	f.runSQL(t, "db1", "CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY) ENCRYPTED=YES; INSERT INTO shop.t VALUES (1)")
	checkMatches(t, f.runCheck(t.Context(), "db1"), "WRONG +logs .*shop/t; add encrypt_binlog=ON")
	f.runOnEachNode(t, "echo encrypt_binlog=ON >>"+options)
	f.checkExit(t, "db1", 0, "holdfast-cluster restart --all")
	checkMatches(t, f.runCheck(t.Context(), "db1"), "WRONG +logs .*PURGE BINARY LOGS")
	f.runOnEachNode(t, `mariadb -e "PURGE BINARY LOGS BEFORE NOW()"`)
	checkMatches(t, f.runCheck(t.Context(), "db1"), "ok +logs", "ok +gtids")

	f.runSQL(t, "db1", `CREATE DATABASE jobs;
		CREATE TABLE jobs.runs (id INT AUTO_INCREMENT PRIMARY KEY, job TEXT, node TEXT, at DATETIME(6));
		CREATE EVENT jobs.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO jobs.runs (job, node, at) VALUES ('tick', @@hostname, NOW(6));
		SET GLOBAL event_scheduler=ON`)
	f.waitEventsOnHolder(t)
	node := f.prepareBackups(t)
	backup := f.provenBackups(t, node)[0]
	f.runSQL(t, node, "INSERT INTO shop.t VALUES (2)")
	f.waitEventsOnHolder(t)
	point := f.runSQL(t, node, "SELECT NOW()")
	f.waitEventsOnHolder(t)
	f.runBackupCommand(t, node, "logs")
	f.run(t, node, "pcs", "resource", "disable", "galera-clone", "--wait=200")
	f.waitUnitsDown(t, lab.NodeNames()...)
	stopped := strings.TrimSpace(f.run(t, node, "date", "+%s.%N"))
	f.runOnEachNode(t, "rm "+keys+" "+options)
	restore := "holdfast-backup restore cluster --yes --before '" + point + "'"
	f.checkExit(t, node, 1, restore, "lacks the keys of the backup")
	f.runBackupCommand(t, node, "restore", "keys", "/root/keys", "--backup", backup)
	const install = `umask 077; cat >"$0"; chown mysql "$0"`
	for _, file := range []string{keys, options} {
		content := f.run(t, node, "cat", "/root/keys"+file)
		for _, target := range lab.NodeNames() {
			_, err := f.ExecInput(t.Context(), target, strings.NewReader(content), "sh", "-ec", install, file)
			must(t, err)
		}
	}
	f.checkExit(t, node, 0, restore)
	f.replaceOtherData(t, node)
	for _, target := range lab.NodeNames() {
		f.waitSQL(t, target, "SELECT GROUP_CONCAT(id) FROM shop.t", "1,2")
	}
	f.waitEventsOnHolder(t)
	const started = "(SELECT UNIX_TIMESTAMP() - VARIABLE_VALUE - 1 FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'UPTIME')"
	if n := f.runSQL(t, node, "SELECT COUNT(*) FROM jobs.runs WHERE UNIX_TIMESTAMP(at) BETWEEN "+stopped+" AND "+started); n != "0" {
		t.Errorf("the event has run %s times during the restore", n)
	}
}
