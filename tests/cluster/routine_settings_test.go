//go:build lab

package cluster

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// settingCases are about the example settings, and about the patterns of the handbook for databases.
func settingCases() []routineCase {
	return []routineCase{
		{name: "scheduled-event", expected: "an event with the recipe of 0.3 runs once in each period, also without its node and after an SST", run: testScheduledEvent},
		{name: "setup-again", expected: "setup applies added and deleted lines, and adds a missing rule, without a move or a restart", run: testSetupAgain},
	}
}

func testNonInnoDBRefused(t *testing.T, f *fixture) {
	for _, node := range lab.NodeNames() {
		for _, engine := range []string{"MyISAM", "Aria"} {
			f.checkError(t, node, "ERROR 4165", "mariadb", "-e", "CREATE TABLE app.unreplicated (id INT PRIMARY KEY) ENGINE="+engine)
		}
	}
	f.checkError(t, "db1", "ERROR 4165", "mariadb", "-e", "ALTER TABLE app.items ENGINE=MyISAM")
	for _, node := range lab.NodeNames() {
		const query = "SET SESSION wsrep_sync_wait=1; SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'app' AND ENGINE <> 'InnoDB'"
		if tables := f.runSQL(t, node, query); tables != "" {
			t.Errorf("%s has tables with another engine than InnoDB: %s", node, tables)
		}
	}
	f.runSQL(t, "db1", "CREATE TEMPORARY TABLE app.unreplicated (id INT PRIMARY KEY) ENGINE=Aria; INSERT INTO app.unreplicated VALUES (1)")
	if out := f.runCheck(t.Context(), "db1"); !strings.Contains(out, "the server is configured") || !strings.Contains(out, "are suitable for the cluster") {
		t.Errorf("holdfast-cluster check does not accept the option file:\n%s", out)
	}
}

// eventPeriod is the time between two runs of the job in testScheduledEvent, in seconds.
const eventPeriod = 2

// The recipe in the handbook of 0.3, with shorter periods: the first part is for one node, the second one for each.
const (
	createGuardedEvent = `mariadb jobs <<'SQL'
CREATE TABLE schedule (job VARCHAR(64) PRIMARY KEY, due DATETIME NOT NULL);
CREATE TABLE order_counts (id INT AUTO_INCREMENT PRIMARY KEY, counted DATETIME NOT NULL, orders INT NOT NULL);
INSERT INTO schedule VALUES ('count_orders', UTC_TIMESTAMP());
DELIMITER //
CREATE EVENT count_orders ON SCHEDULE EVERY 1 SECOND DO BEGIN
  DECLARE EXIT HANDLER FOR 1213 ROLLBACK;
  START TRANSACTION;
  UPDATE schedule SET due = due + INTERVAL 2 SECOND WHERE job = 'count_orders' AND due <= UTC_TIMESTAMP();
  IF ROW_COUNT() = 1 THEN
    INSERT INTO order_counts (counted, orders) SELECT UTC_TIMESTAMP(), COUNT(*) FROM orders;
  END IF;
  COMMIT;
END//
SQL`
	enableGuardedEvent = `printf '[mariadbd]\nevent_scheduler = ON\n' >/etc/mysql/mariadb.conf.d/80-events.cnf
mariadb jobs -e "SET GLOBAL event_scheduler=ON; SET SESSION wsrep_sync_wait=1; SELECT job FROM schedule;
  SET SESSION wsrep_on=OFF, sql_log_bin=0; ALTER EVENT count_orders ENABLE"`
)

// testScheduledEvent follows that recipe. The node that has created the event goes into standby, and returns by an SST.
func testScheduledEvent(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	creator := others[0]
	f.runSQL(t, creator, "CREATE DATABASE jobs; CREATE TABLE jobs.orders (id INT PRIMARY KEY)")
	f.run(t, creator, "sh", "-ec", createGuardedEvent)
	first := f.runSQL(t, creator, "SELECT due FROM jobs.schedule") // no scheduler runs yet
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, enableGuardedEvent, "rm -f /etc/mysql/mariadb.conf.d/80-events.cnf")
	}
	f.waitEventRuns(t, holder, first, "on all nodes")

	f.putInStandby(t, creator)
	f.waitEventRuns(t, holder, first, "without "+creator)
	f.forceSST(t, creator)
	f.run(t, holder, "pcs", "node", "unstandby", creator)
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	if !strings.Contains(f.lastStartLog(t, creator), "Proceeding with SST") {
		t.Errorf("%s has rejoined without an SST", creator)
	}
	f.waitEventRuns(t, holder, first, "after the SST")
	f.moveFloatingIPTo(t, creator)
	f.waitEventRuns(t, holder, first, "on "+creator)

	f.endEvents(t)
	f.undoAllChanges(t)
}

// waitEventRuns waits for two more runs of the job, and fails the test unless there was one run for each period
// since first. when completes the messages.
func (f *fixture) waitEventRuns(t *testing.T, node, first, when string) {
	t.Helper()
	const count = "SET SESSION wsrep_sync_wait=1; SELECT COUNT(*) FROM jobs.order_counts"
	before, err := strconv.Atoi(f.runSQL(t, node, count))
	if err != nil {
		t.Fatal(err)
	}
	waitUntil(t, f.timeout, "two runs of the event "+when, func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "mariadb", "-N", "-B", "-e", count)
		runs, _ := strconv.Atoi(strings.TrimSpace(out))
		return fmt.Sprintf("%d runs, error %v", runs-before, err), runs >= before+2
	})
	row := f.runSQL(t, node, fmt.Sprintf(`SELECT (SELECT COUNT(*) FROM jobs.order_counts), TIMESTAMPDIFF(SECOND, '%s', due) DIV %[2]d,
		TIMESTAMPDIFF(SECOND, '%[1]s', UTC_TIMESTAMP()) DIV %[2]d + 2 FROM jobs.schedule`, first, eventPeriod))
	var runs, claimed, most int // most allows for a period that begins during the query
	if _, err := fmt.Sscan(row, &runs, &claimed, &most); err != nil || runs != claimed || runs > most {
		t.Errorf("%s: the job has run %d times for %d periods, of at most %d: %v", when, runs, claimed, most, err)
	}
}

// testSetupAgain runs setup on a cluster without the rule for good nodes, whose stop timeout an operator has set
// with pcs: first without the setting STOP_TIMEOUT, and then with it. Nothing may restart.
func testSetupAgain(t *testing.T, f *fixture) {
	const saved = "/root/routine-cluster.conf"
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, "cp -a "+settingsFile+" "+saved+"; sed -i '/^STOP_TIMEOUT=/d' "+settingsFile, "cp -a "+saved+" "+settingsFile)
	}
	edit := func(script string) {
		if err := f.runOnAllNodes(t.Context(), "sed", "-i", script, settingsFile); err != nil {
			t.Fatal(err)
		}
	}
	f.run(t, "db1", "sh", "-ec", `pcs constraint delete vip-on-good
		pcs resource update galera op demote interval=0s timeout=900s op stop interval=0s timeout=900s
		crm_resource --wait --timeout 120`)
	servers, starts := f.serverStartIDs(t), f.lastStarts(t)
	checkElement := func(when, path, want string) {
		if element := f.run(t, "db1", "cibadmin", "--query", "--xpath", path); !strings.Contains(element, want) {
			t.Errorf("%s: no %s in %s", when, want, element)
		}
	}
	runSetup := func(when, timeout string) {
		t.Log(f.runWithTimeout(t, 2*defaultTimeout, "db1", "holdfast-cluster", "setup"))
		for _, action := range []string{"demote", "stop"} {
			checkElement(when, "//primitive[@id='galera']//op[@name='"+action+"']", `timeout="`+timeout+`"`)
		}
		checkElement(when, "//rsc_location[@rsc='vip']/rule[expression[@attribute='galera-fitness' and @operation='not_defined']]", `score="50"`)
		f.checkServersNotRestarted(t, when, servers)
		f.checkLastStarts(t, when, starts)
	}
	runSetup("without STOP_TIMEOUT", "120s")

	edit("s/^RESTART_AFTER=.*/RESTART_AFTER=900\\nSTOP_TIMEOUT=600/")
	runSetup("with STOP_TIMEOUT", "600s")
	checkElement("with RESTART_AFTER", "//primitive[@id='galera']//nvpair[@name='restart_after']", `value="900"`)

	for _, reads := range []struct{ setting, syncWait string }{{"FRESH_READS=no", "0"}, {"FRESH_READS=yes", "7"}} {
		edit("$a " + reads.setting + "\n/^FRESH_READS=/d") // after d, sed would not append to the last line
		runSetup("with "+reads.setting, "600s")
		f.waitSyncWait(t, reads.syncWait)
	}
	f.checkNoFailedActions(t)
	f.undoAllChanges(t)
}
