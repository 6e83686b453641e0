//go:build lab

package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"holdfast/tests/lab"
)

const (
	sizeDatabase = "large"
	// As in most databases, a few tables have most rows. They have the columns of sysbench.
	largeTables = 20
	// The sizes on the disk, in bytes: of a table with a few rows, and of a row with its index.
	smallTableSize, largeRowSize = 64 << 10, 235
)

// largeRows returns the number of rows in each large table.
func (r sizeRun) largeRows() int {
	return r.megabytes * (1e6 - smallTableSize) / largeTables / largeRowSize
}

// load creates the database, unless it exists. One node writes it outside of replication and of its binary logs.
// The others then lose their data, and wait for that donor at the same time.
func (r sizeRun) load(t *testing.T) {
	t.Helper()
	const loaded = "/root/size-loaded"
	if out, err := r.Exec(t.Context(), "db1", "cat", loaded); err == nil {
		if out != fmt.Sprintln(r.megabytes) {
			t.Fatalf("this lab has a database of MEGABYTES=%s; set that, or use another LAB", strings.TrimSpace(out))
		}
		r.run(t, "db1", "pcs", "node", "unstandby", "--all") // after an interrupted step
		return
	}
	holder, others := r.holder(t)
	r.runSQL(t, holder, "GRANT ALL ON "+sizeDatabase+".* TO chaos@'%'; CREATE OR REPLACE DATABASE "+sizeDatabase)
	for _, node := range others {
		r.putInStandby(t, node)
		r.forceSST(t, node)
	}
	r.run(t, holder, "mount", "-o", "remount,nobarrier", "/var/lib/mysql") // each CREATE TABLE flushes the disk several times
	var sessions sync.WaitGroup
	errs := make([]error, 2)
	for i, statements := range []string{r.createLargeTables(), r.createSmallTables()} {
		sessions.Go(func() {
			_, errs[i] = r.ExecInput(t.Context(), holder, strings.NewReader("SET wsrep_on = 0, sql_log_bin = 0;\n"+statements), "mariadb", sizeDatabase)
		})
	}
	sessions.Wait()
	r.run(t, holder, "mount", "-o", "remount,barrier", "/var/lib/mysql")
	must(t, errors.Join(errs...))
	// An SST would replay DISCARD TABLESPACE from the redo log, and so delete the imported files.
	r.runSQL(t, holder, "SET GLOBAL innodb_log_checkpoint_now = ON")
	t.Log("the tables are created")
	r.run(t, holder, "pcs", "node", "unstandby", "--all")
	r.waitCalm(t, vip)
	r.checkData(t, r.readChecksums(t, holder)[0], others...)
	r.run(t, "db1", "sh", "-c", fmt.Sprintf("echo %d >%s", r.megabytes, loaded))
}

// createLargeTables returns a script for the client mariadb. It fills one table with rows that compress to about a half, and
// imports its file into the others, which is much faster.
func (r sizeRun) createLargeTables() string {
	each := func(format string) (lines string) {
		for i := 2; i <= largeTables; i++ {
			lines += fmt.Sprintf(format+"\n", i)
		}
		return lines
	}
	const directory = "/var/lib/mysql/" + sizeDatabase
	return fmt.Sprintf(`CREATE TABLE sbtest1 (id INT PRIMARY KEY, k INT NOT NULL, c CHAR(120) NOT NULL, pad CHAR(60) NOT NULL, KEY (k));
		SET unique_checks = 0, foreign_key_checks = 0;
		INSERT INTO sbtest1 SELECT seq, RAND() * %[1]d, LEFT(SHA2(RAND(), 512), 120), LEFT(SHA2(RAND(), 256), 60) FROM seq_1_to_%[1]d;
		`, r.largeRows()) +
		each("CREATE TABLE sbtest%d LIKE sbtest1; ALTER TABLE sbtest%[1]d DISCARD TABLESPACE;") +
		"FLUSH TABLES sbtest1 FOR EXPORT;\n" +
		each("system cd "+directory+" && cp -p sbtest1.ibd sbtest%d.ibd && cp -p sbtest1.cfg sbtest%[1]d.cfg") +
		"UNLOCK TABLES;\n" +
		each("ALTER TABLE sbtest%d IMPORT TABLESPACE;") +
		"system rm -f " + directory + "/*.cfg\n"
}

// createSmallTables returns the statements that create all other tables.
func (r sizeRun) createSmallTables() string {
	var sql strings.Builder
	for i := largeTables + 1; i <= r.megabytes; i++ {
		fmt.Fprintf(&sql, "CREATE TABLE small%d (id INT PRIMARY KEY, k INT, c CHAR(64)) SELECT seq id, 0 k, SHA2(RAND(), 256) c FROM seq_1_to_50;\n", i)
	}
	return sql.String()
}

// readChecksums returns a checksum of all tables for each of the nodes.
func (r sizeRun) readChecksums(t *testing.T, nodes ...string) []string {
	t.Helper()
	script := `set -o pipefail
		mariadb -NBe "SELECT CONCAT('CHECKSUM TABLE ', TABLE_NAME, ';') FROM information_schema.TABLES WHERE TABLE_SCHEMA = '$0' ORDER BY 1" |
		mariadb -NB --init-command='SET wsrep_sync_wait = 1' "$0" >/run/checksums
		echo "$(grep -cv NULL /run/checksums) tables, $(md5sum </run/checksums)"`
	ctx, cancel := context.WithTimeout(t.Context(), sizeTimeout)
	defer cancel()
	sums, errs := make([]string, len(nodes)), make([]error, len(nodes))
	var reading sync.WaitGroup
	for i, node := range nodes {
		reading.Go(func() { sums[i], errs[i] = r.Exec(ctx, node, "bash", "-ec", script, sizeDatabase) })
	}
	reading.Wait()
	must(t, errors.Join(errs...))
	for i, sum := range sums {
		if !strings.HasPrefix(sum, fmt.Sprintf("%d tables", r.megabytes)) {
			t.Fatalf("%s has %s; want %d", nodes[i], sum, r.megabytes)
		}
	}
	return sums
}

// checkData fails the test unless the nodes have the checksum of readChecksums.
func (r sizeRun) checkData(t *testing.T, want string, nodes ...string) {
	t.Helper()
	for i, got := range r.readChecksums(t, nodes...) {
		if got != want {
			t.Errorf("%s has %s; want %s", nodes[i], got, want)
		}
	}
}

// checkEqualData fails the test unless all nodes have the same tables and rows.
func (r sizeRun) checkEqualData(t *testing.T) {
	t.Helper()
	if sums := r.readChecksums(t, lab.NodeNames()...); len(slices.Compact(slices.Clone(sums))) != 1 {
		t.Errorf("the nodes have different data: %q", sums)
	}
}

// changePages changes a row in each small table, and rows all over the large ones. A server that
// crashes afterwards has to recover these pages.
func (r sizeRun) changePages(t *testing.T, holder string) {
	t.Helper()
	var sql strings.Builder
	sql.WriteString("SET autocommit = 0;\n")
	for i := 1; i <= r.megabytes; i++ {
		if i <= largeTables {
			fmt.Fprintf(&sql, "UPDATE sbtest%d JOIN seq_1_to_%d_step_1000 ON id = seq SET pad = MD5(RAND()); COMMIT;\n", i, r.largeRows())
		} else if fmt.Fprintf(&sql, "UPDATE small%d SET k = k + 1 WHERE id = 1;\n", i); i%100 == 0 {
			sql.WriteString("COMMIT;\n")
		}
	}
	_, err := r.ExecInput(t.Context(), holder, strings.NewReader(sql.String()+"COMMIT;"), "mariadb", sizeDatabase)
	must(t, err)
	r.runEverywhere(t, "SET wsrep_sync_wait = 1; SELECT 1")
}
