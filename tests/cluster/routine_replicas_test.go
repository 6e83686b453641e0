//go:build lab

package cluster

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// replicaCases let a server outside of the cluster follow the floating IP.
func replicaCases() []routineCase {
	return []routineCase{{
		name: "replica", expected: "through failovers, a replica gets each transaction once, or stops with an error",
		run: testReplica, ownCluster: true,
	}}
}

// replicaLab is a cluster with a replica on the spare machine, from which a client also writes.
type replicaLab struct {
	*fixture
	replica string
	guide   []commandBlock
}

// bootReplica boots the spare machine, whose server is no replica yet.
func (f *fixture) bootReplica(t *testing.T) replicaLab {
	t.Helper()
	r := replicaLab{f, lab.Spare().Name, readGuideBlocks(t, "replicas.md", 2)}
	if err := f.CreateMachine(t.Context(), r.replica); err != nil {
		t.Fatal(err)
	}
	if _, err := f.WaitBooted(t.Context(), r.replica); err != nil {
		t.Fatal(err)
	}
	return r
}

// setUpReplica copies the data of the holder and starts the replica, as the guide does.
func (r replicaLab) setUpReplica(t *testing.T, holder string) {
	t.Helper()
	r.run(t, holder, "bash", "-ec", r.guide[0].commands)
	for _, file := range []string{"/root/holdfast-ca.pem", "/root/replica.mbs"} {
		text := strings.NewReader(r.run(t, holder, "sh", "-ec", "gzip --fast <"+file+" | base64"))
		if _, err := r.ExecInput(t.Context(), r.replica, text, "sh", "-ec", "base64 --decode | gunzip >"+file); err != nil {
			t.Fatal(err)
		}
	}
	r.run(t, r.replica, "bash", "-ec", r.guide[1].commands)
}

func testReplica(t *testing.T, f *fixture) {
	r := f.bootReplica(t)
	f.runSQL(t, "db1", createLogTable+"; CREATE SEQUENCE app.numbers NOCACHE")
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"different GTIDs", r.testDifferentGTIDs}, {"local statements", r.testLocalStatements}, {"kills", r.testKills},
		{"SST", r.testSST}, {"restart of all", r.testRestartOfAll}, {"position in a file", r.testFilePosition},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

const (
	insertLog     = "INSERT INTO app.log (note) VALUES (UUID());"
	failingDDL    = `for i in 1 2; do ! mariadb -e 'DROP TABLE app.nothing' || exit 1; done`
	loggedLocally = "DROP TRIGGER IF EXISTS app.nosuch; BEGIN; DO NEXTVAL(app.numbers); ROLLBACK;"
)

// createLogTable creates the table that the replica must get, and the account that writes to it.
const createLogTable = `CREATE TABLE app.log (id INT AUTO_INCREMENT PRIMARY KEY, note TEXT, f FLOAT DEFAULT 1.2345678);
	CREATE USER writer IDENTIFIED BY 'writer'; GRANT ALL ON app.* TO writer`

// source returns the host at whose port 3306 the replica reaches the holder. A routed lab needs startHAProxy for that.
func (r replicaLab) source() string {
	if r.IsRouted() {
		return lab.Outside
	}
	return lab.FloatingIP
}

// startWriter repeats statements on the holder until compare.
func (r replicaLab) startWriter(t *testing.T, statements string) {
	t.Helper()
	writerClient := "mariadb --host=" + r.source() + " --user=writer --password=writer --skip-ssl --connect-timeout=1 app"
	r.run(t, r.replica, "systemd-run", "--quiet", "--collect", "--unit=writer", "sh", "-c",
		"while sleep 0.1; do yes '"+statements+" DO SLEEP(0.02);' | timeout 10 "+writerClient+" >/dev/null 2>&1; done")
}

// replicaStatus returns the lines of SHOW REPLICA STATUS that tell whether it works.
func (r replicaLab) replicaStatus(ctx context.Context) string {
	out, _ := r.Exec(ctx, r.replica, "sh", "-c", `mariadb -e 'SHOW REPLICA STATUS\G' | grep -E '_Running:|Last_(IO|SQL)_Err(no|or):|Gtid_IO_Pos'`)
	return out
}

// waitReplica waits until the replica has a row that is written now.
func (r replicaLab) waitReplica(t *testing.T) {
	t.Helper()
	r.waitServiceAt(t, "db1", r.source(), "for the replica")
	holder, _ := r.holder(t)
	id := r.runSQL(t, holder, insertLog+"SELECT LAST_INSERT_ID()")
	waitUntil(t, r.timeout, "the row "+id+" on the replica", func(ctx context.Context) (string, bool) {
		status := r.replicaStatus(ctx)
		if strings.Contains(status, "Running: No") {
			t.Fatalf("the replica has stopped, with the floating IP on %s:\n%s", holder, status)
		}
		out, _ := r.Exec(ctx, r.replica, "mariadb", "-Ne", "SELECT COUNT(*) FROM app.log WHERE id = "+id)
		return status, out == "1\n"
	})
}

// compare ends the writes, and compares the rows and triggers of the replica with those of the cluster.
func (r replicaLab) compare(t *testing.T) {
	t.Helper()
	r.run(t, r.replica, "sh", "-c", "! systemctl --quiet is-active writer || systemctl stop writer")
	r.waitReplica(t)
	const query = "SELECT COUNT(*), SUM(CRC32(CONCAT(id, note, f + 0e0))) FROM app.log;" +
		"SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'app'"
	holder, _ := r.holder(t)
	got, want := strings.TrimSpace(r.run(t, r.replica, "mariadb", "-NBe", query)), r.runSQL(t, holder, query)
	if got != want {
		t.Fatalf("the replica has\n%s\nand the cluster\n%s", got, want)
	}
	t.Logf("equal: %q\n%s", got, r.replicaStatus(t.Context()))
}

// checkRefused starts the replica, which must stop before it has applied anything.
func (r replicaLab) checkRefused(t *testing.T) {
	t.Helper()
	position := func() string { return r.run(t, r.replica, "mariadb", "-Ne", "SELECT @@gtid_slave_pos") }
	before := position()
	r.run(t, r.replica, "mariadb", "-e", "START REPLICA")
	waitUntil(t, r.timeout, "the error 1236 on the replica", func(ctx context.Context) (string, bool) {
		status := r.replicaStatus(ctx)
		if after := position(); after != before {
			t.Fatalf("the replica has gone from %s to %s", before, after)
		}
		return status, strings.Contains(status, "Last_IO_Errno: 1236")
	})
	t.Log(r.replicaStatus(t.Context()))
}

// waitFinding waits until the finding of check about the GTIDs matches a pattern, and returns its groups.
func (r replicaLab) waitFinding(t *testing.T, pattern string) (groups []string) {
	t.Helper()
	waitUntil(t, r.timeout, "a finding with "+pattern, func(ctx context.Context) (string, bool) {
		out := r.runCheck(ctx, "db1")
		groups = regexp.MustCompile(pattern).FindStringSubmatch(out)
		return out, groups != nil
	})
	return groups
}

// moveTo moves the floating IP to a node, unless it is there.
func (r replicaLab) moveTo(t *testing.T, node string) {
	t.Helper()
	if holder, _ := r.holder(t); holder != node {
		r.moveFloatingIPTo(t, node)
	}
}

func (r replicaLab) restartAll(t *testing.T) {
	t.Helper()
	r.run(t, "db1", "pcs", "resource", "disable", "galera-clone", "--wait=200")
	r.waitUnitsDown(t, lab.NodeNames()...)
	r.run(t, "db1", "pcs", "resource", "enable", "galera-clone")
	r.waitHealthy(t, "db1")
	r.waitSynced(t)
}

func (r replicaLab) countDeletions(t *testing.T, node string) int {
	t.Helper()
	return strings.Count(r.run(t, node, "journalctl", "--quiet", "--unit=holdfast-takeover"), "deleting the binary logs")
}

// testDifferentGTIDs lets the nodes drift apart before there is a replica, and copies the data of that time.
func (r replicaLab) testDifferentGTIDs(t *testing.T) {
	r.run(t, "db1", "sh", "-ec", failingDDL)
	r.restartAll(t)
	holder, others := r.holder(t)
	r.runSQL(t, holder, strings.Repeat(insertLog, 5))
	numbers := r.waitFinding(t, `gtids .*has the GTID number (\d+) on db1, (\d+) on db2, (\d+) on db3; .*create its account`)[1:]
	numberOf := func(node string) string { return numbers[slices.Index(lab.NodeNames(), node)] }
	differing := others[slices.IndexFunc(others, func(node string) bool { return numberOf(node) != numberOf(holder) })]
	early := r.runSQL(t, holder, "SELECT @@gtid_binlog_pos")
	r.runSQL(t, holder, strings.Repeat(insertLog, 5))

	r.setUpReplica(t, holder)
	r.compare(t)
	r.waitFinding(t, "gtids +the nodes have the same GTID at the position")
	if r.countDeletions(t, holder) > 0 || r.countDeletions(t, differing) == 0 {
		t.Errorf("%s must delete its logs, and %s must not", differing, holder)
	}

	present := r.run(t, r.replica, "mariadb", "-Ne", "STOP REPLICA; SELECT @@gtid_slave_pos; SET GLOBAL gtid_slave_pos='"+early+"'")
	r.moveFloatingIPTo(t, differing)
	r.checkRefused(t)
	r.run(t, r.replica, "mariadb", "-e", "STOP REPLICA; SET GLOBAL gtid_slave_pos='"+strings.TrimSpace(present)+"'; START REPLICA")
	r.compare(t)
}

// testLocalStatements moves the floating IP directly after statements that only one node logs.
func (r replicaLab) testLocalStatements(t *testing.T) {
	r.startWriter(t, insertLog)
	_, others := r.holder(t)
	r.runSQL(t, others[1], "DROP TRIGGER IF EXISTS app.kept; CREATE TRIGGER app.kept BEFORE DELETE ON app.log FOR EACH ROW SET @deleted = 1")
	for _, target := range append(others, others[0]) {
		holder, _ := r.holder(t)
		r.run(t, holder, "sh", "-ec", "mariadb -e '"+loggedLocally+"'; crm_resource --move --resource vip --node "+target)
		r.waitFloatingIPOn(t, target)
		r.run(t, target, "crm_resource", "--clear", "--resource", "vip")
		r.waitReplica(t)
	}
	r.compare(t)
}

// testKills loses the holder while a client makes it log statements for itself all the time.
func (r replicaLab) testKills(t *testing.T) {
	r.startWriter(t, insertLog+loggedLocally)
	for range byLength(1, 3) {
		holder, others := r.holder(t)
		r.killServer(t, holder)
		r.waitHealthy(t, others[0])
		r.waitSynced(t)
		r.waitReplica(t)
	}
	holder, others := r.holder(t)
	r.powerOff(t, holder)
	r.waitLost(t, others[0], holder)
	r.powerOn(t, holder)
	r.waitHealthy(t, others[0])
	r.waitSynced(t)
	r.compare(t)
}

// testSST gives a node an SST. It must refuse a replica from before, and serve one from afterwards.
func (r replicaLab) testSST(t *testing.T) {
	r.startWriter(t, insertLog)
	holder, others := r.holder(t)
	joiner := others[0]
	r.run(t, r.replica, "mariadb", "-e", "STOP REPLICA")
	r.putInStandby(t, joiner)
	r.run(t, joiner, "rm", "/var/lib/mysql/grastate.dat")
	r.run(t, holder, "pcs", "node", "unstandby", joiner)
	r.waitHealthy(t, holder)
	r.waitSynced(t)
	r.moveFloatingIPTo(t, joiner)
	r.checkRefused(t)
	r.moveFloatingIPTo(t, holder)
	r.run(t, r.replica, "mariadb", "-e", "START REPLICA")
	r.waitReplica(t)
	r.moveFloatingIPTo(t, joiner)
	r.compare(t)
}

// testRestartOfAll restarts all servers after failed statements. A replica that lags then reads from each node in turn,
// and a backup replays the logs of that time.
func (r replicaLab) testRestartOfAll(t *testing.T) {
	node := r.prepareBackups(t)
	deletions := func() (count int) {
		for _, node := range lab.NodeNames() {
			count += r.countDeletions(t, node)
		}
		return count
	}
	before := deletions()
	r.compare(t)
	r.run(t, r.replica, "mariadb", "-e", "STOP REPLICA")
	r.runSQL(t, "db1", insertLog+"DO SLEEP(3)") // the failed statements must be the last ones
	r.run(t, "db1", "sh", "-ec", failingDDL)
	r.restartAll(t)
	var positions []string
	for range lab.NodeNames() {
		positions = append(positions, r.runSQL(t, "db1", strings.Repeat(insertLog, 5)+"SELECT @@last_gtid"))
	}
	for i, node := range lab.NodeNames() {
		r.moveTo(t, node)
		r.run(t, r.replica, "mariadb", "-e", fmt.Sprintf("START REPLICA UNTIL master_gtid_pos='%s'", positions[i]))
		if got := r.run(t, r.replica, "mariadb", "-Ne", fmt.Sprintf("SELECT MASTER_GTID_WAIT('%s', 100); STOP REPLICA", positions[i])); got != "0\n" {
			t.Fatalf("the replica does not reach %s on %s:\n%s", positions[i], node, r.replicaStatus(t.Context()))
		}
	}
	r.run(t, r.replica, "mariadb", "-e", "START REPLICA")
	r.compare(t)
	r.waitFinding(t, "gtids +the nodes have the same GTID at the position")
	if after := deletions(); after != before {
		t.Errorf("the nodes have deleted binary logs %d times, although they must not differ", after-before)
	}
	r.backUpWithReplay(t, node)
}

// testFilePosition reads at a position in a file of the last holder.
func (r replicaLab) testFilePosition(t *testing.T) {
	holder, others := r.holder(t)
	file, _, _ := strings.Cut(r.runSQL(t, holder, "SHOW MASTER STATUS"), "\t")
	read := "mariadb-binlog --read-from-remote-server --host=" + lab.FloatingIP + " --user=replica --password='the password' --ssl-ca=/root/holdfast-ca.pem " + file + " >/dev/null"
	r.checkExit(t, r.replica, 0, read)
	r.moveFloatingIPTo(t, others[0])
	r.checkExit(t, r.replica, 1, read, "Could not find first log file name")
}
