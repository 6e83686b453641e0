//go:build lab

package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
	"holdfast/tests/randomsql"
)

// randomBackupCases need nodes with Debian 12, as all cases with a shared store.
func randomBackupCases() []routineCase {
	return []routineCase{
		{name: "backup-random", expected: "after random statements on all nodes, each backup passes its replay, and each restored point equals its dump", ownCluster: true, run: testRandomRestores},
	}
}

// dumpedPoint is a point in time, and what a node had then.
type dumpedPoint struct {
	mark                string // a text in the next transaction
	time                string // a time before the next transaction, or ""
	databases, accounts []string
}

// testRandomRestores sends random statements to random nodes, with backups and dumps between them. Then
// it restores the point of each dump. SEED repeats the statements and the choices of an earlier run.
func testRandomRestores(t *testing.T, f *fixture) {
	seed := testSeed(t)
	t.Logf("to repeat these statements: SEED=%d", seed)
	random, statements := rand.New(rand.NewPCG(seed, 1)), randomsql.New(seed)
	anyNode := func() string { return lab.NodeNames()[random.IntN(len(lab.NodeNames()))] }
	f.installBackupWithLogs(t)
	holder, others := f.holder(t)
	f.createSharedStore(t, holder)
	f.runSQL(t, holder, "CREATE DATABASE marks; CREATE TABLE marks.points (mark VARCHAR(20) PRIMARY KEY)")
	if errors := f.runScript(t, holder, randomsql.Schema()); len(errors) > 0 {
		t.Fatalf("create the schema: %q", errors)
	}
	f.runBackupCommand(t, others[0], "run", "--here", "--now")

	// The backup after each round; the last round has none. A node cannot continue the backup of another.
	backups := [][]string{{others[0]}, {others[1]}, {others[1]}, {others[random.IntN(2)], "--full"}}[:byLength(2, 4)]
	const scripts, actions = 8, 20 // of a round, and of a script
	var points []dumpedPoint
	for round := range len(backups) + 1 {
		dumpAfter := random.IntN(scripts)
		for i := range scripts {
			if errors := f.runScript(t, anyNode(), statements.Script(actions)); len(errors) > actions/2 {
				t.Fatalf("most statements fail: %q", errors)
			}
			if i == dumpAfter {
				points = append(points, f.dumpPoint(t, anyNode(), fmt.Sprintf("point_%d_", round), round%2 == 1))
			}
		}
		for _, node := range lab.NodeNames() {
			f.runBackupCommand(t, node, "logs")
		}
		if round < len(backups) {
			f.backUpWithReplay(t, backups[round][0], backups[round][1:]...)
		}
	}
	f.checkBackups(t, holder, []string{"full", "incremental", "full", "incremental", "full"}[:len(backups)+1]...)

	for _, p := range points {
		f.checkRestoredFiles(t, others[random.IntN(2)], p)
	}
	f.checkRestoredDatabases(t, others[random.IntN(2)], points[random.IntN(len(points))])
	f.backUpWithReplay(t, others[random.IntN(2)]) // with the statements of the restore
}

// runScript runs statements of which some may fail, and returns their errors.
func (f *fixture) runScript(t *testing.T, node, script string) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), defaultTimeout)
	defer cancel()
	out, err := f.ExecInput(ctx, node, strings.NewReader(script), "sh", "-c", "mariadb --force --comments --default-character-set=utf8mb4 2>&1")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return regexp.MustCompile(`(?m)^ERROR .*`).FindAllString(out, -1)
}

// backUpWithReplay makes a backup. The replay of the binary logs must have compared the rows of all tables.
func (f *fixture) backUpWithReplay(t *testing.T, node string, options ...string) {
	t.Helper()
	out := f.runBackupCommand(t, node, append([]string{"run", "--here", "--now"}, options...)...)
	match := regexp.MustCompile(`replayed [1-9]\d* transactions from .* the rows of (\d+) of (\d+) tables`).FindStringSubmatch(out)
	if match == nil || match[1] != match[2] {
		t.Errorf("the backup on %s does not report a replay that has compared all tables", node)
	}
}

// dumpPoint dumps the data of a node, and then writes the mark. With hasTime, the point is a time.
func (f *fixture) dumpPoint(t *testing.T, node, mark string, hasTime bool) dumpedPoint {
	t.Helper()
	f.runSQL(t, node, "SET wsrep_sync_wait = 1; SELECT 1")
	p := dumpedPoint{mark: mark, databases: f.dumpDatabases(t, node), accounts: f.dumpAccounts(t, node)}
	if hasTime {
		next := time.Now().Truncate(time.Second).Add(time.Second) // binary logs have whole seconds
		time.Sleep(time.Until(next))
		p.time = strings.TrimSpace(f.run(t, node, "date", fmt.Sprint("--date=@", next.Unix()), "+%F %T"))
	}
	f.runSQL(t, node, "INSERT INTO marks.points VALUES ('"+mark+"')")
	return p
}

// localParts are the parts of a dump in which the nodes of a cluster differ: the counters of tables and
// sequences, and on which node an event runs.
var localParts = regexp.MustCompile(` AUTO_INCREMENT=\d+|(?m)^(DO|SELECT) SETVAL.*|\b(ENABLE|DISABLE( ON SLAVE)?) (COMMENT|DO)\b`)

// dumpDatabases returns the lines of a dump of the random databases. options choose another server of the node.
func (f *fixture) dumpDatabases(t *testing.T, node string, options ...string) []string {
	t.Helper()
	dump := f.run(t, node, slices.Concat([]string{"mariadb-dump"}, options, []string{
		"--default-character-set=utf8mb4", "--single-transaction", "--skip-comments", "--skip-extended-insert", "--hex-blob",
		"--routines", "--events", "--databases", randomsql.Shop, randomsql.Odd,
	})...)
	// A dump has only six digits of a FLOAT.
	dump += f.run(t, node, slices.Concat([]string{"mariadb"}, options, []string{
		"--default-character-set=utf8mb4", "--database=" + randomsql.Odd, "--execute=SELECT id, CAST(f AS DOUBLE) FROM `all types` ORDER BY id",
	})...)
	lines := strings.Split(localParts.ReplaceAllString(dump, "$4"), "\n")
	// The order of rows can differ in a table without a key, and in one with partitions.
	for begin := 0; begin < len(lines); begin++ {
		end := begin
		for end < len(lines) && strings.HasPrefix(lines[end], "INSERT INTO ") {
			end++
		}
		slices.Sort(lines[begin:end])
		begin = end
	}
	return lines
}

// dumpAccounts returns the sorted statements that create all accounts. options are those of dumpDatabases.
func (f *fixture) dumpAccounts(t *testing.T, node string, options ...string) []string {
	t.Helper()
	dump := f.run(t, node, slices.Concat([]string{"mariadb-dump"}, options, []string{"--default-character-set=utf8mb4", "--skip-comments", "--system=users"})...)
	return slices.Sorted(strings.SplitSeq(dump, "\n"))
}

// findPoint returns the argument of --before for a point.
func (f *fixture) findPoint(t *testing.T, node string, p dumpedPoint) string {
	t.Helper()
	if p.time != "" {
		return p.time
	}
	return f.findTransaction(t, node, p.mark)
}

// checkRestoredFiles restores the data files of a point, and compares the dump of a server that has them.
func (f *fixture) checkRestoredFiles(t *testing.T, node string, p dumpedPoint) {
	t.Helper()
	const (
		directory = "/srv/restored"
		socket    = "--socket=" + directory + "/socket"
	)
	f.runBackupCommand(t, node, "restore", "files", directory, "--before", f.findPoint(t, node, p))
	f.run(t, node, "systemd-run", "--unit=restored-server", "--uid=mysql", "--service-type=notify", "--collect",
		"mariadbd", "--no-defaults", "--datadir="+directory, socket, "--skip-networking")
	checkSameLines(t, "the restored databases of "+p.mark, f.dumpDatabases(t, node, socket), p.databases)
	checkSameLines(t, "the restored accounts of "+p.mark, f.dumpAccounts(t, node, socket), p.accounts)
	f.run(t, node, "sh", "-ec", "systemctl stop restored-server; rm -r "+directory)
}

// checkRestoredDatabases drops the random databases, restores those of a point, and compares the dumps of all nodes.
func (f *fixture) checkRestoredDatabases(t *testing.T, node string, p dumpedPoint) {
	t.Helper()
	before := f.findPoint(t, node, p)
	for _, database := range []string{randomsql.Shop, randomsql.Odd} { // views in the second use the first
		quoted := "`" + strings.ReplaceAll(database, "`", "``") + "`"
		f.runSQL(t, node, "SET NAMES utf8mb4; DROP DATABASE "+quoted)
		// The events of other nodes come back disabled.
		out, status := f.tryScript(t, node, "holdfast-backup restore database '"+strings.ReplaceAll(quoted, "'", `'\''`)+"' --before '"+before+"'")
		if status != 0 && (status != 3 || !strings.Contains(out, "runs on no node")) {
			t.Fatalf("the restore of %s has the exit status %d", quoted, status)
		}
	}
	for _, n := range lab.NodeNames() {
		f.runSQL(t, n, "SET wsrep_sync_wait = 1; SELECT 1")
		checkSameLines(t, "on "+n+", the restored databases of "+p.mark, f.dumpDatabases(t, n), p.databases)
	}
}

// checkSameLines fails the test if two dumps differ, and shows the first difference.
func checkSameLines(t *testing.T, what string, got, want []string) {
	t.Helper()
	if slices.Equal(got, want) {
		t.Logf("%s have the %d lines of the dump", what, len(want))
		return
	}
	first := 0
	for first < min(len(got), len(want)) && got[first] == want[first] {
		first++
	}
	around := func(lines []string) string {
		var text strings.Builder
		for _, line := range lines[max(0, first-3):min(first+5, len(lines))] {
			fmt.Fprintf(&text, "\n  %.300s", line)
		}
		return text.String()
	}
	t.Errorf("%s differ from the dump in line %d; they have:%s\nbut the dump has:%s", what, first+1, around(got), around(want))
}
