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
	// fewOrders is just a large table.
	fewOrders = 52_000
	// manyOrders take so long to index or to copy that a fault can hit the middle.
	manyOrders = 200_000

	addCreatedIndex = "ALTER TABLE orders ADD INDEX by_created (created)"
	widenTotal      = "ALTER TABLE orders MODIFY total BIGINT NOT NULL"
	optimizeOrders  = "OPTIMIZE TABLE orders"
)

// shopTables has a long key in created, which makes an index slow to build. Only schema-size fills padding.
const shopTables = `CREATE TABLE customers (id INT PRIMARY KEY, visits INT, rate DECIMAL(4, 2) DEFAULT 1.25);
	CREATE TABLE orders (id INT PRIMARY KEY, customer INT NOT NULL, total INT NOT NULL, created VARCHAR(128) NOT NULL DEFAULT '',
		price DECIMAL(8, 2) DEFAULT 1.25, padding VARBINARY(2000),
		CONSTRAINT orders_customer FOREIGN KEY (customer) REFERENCES customers (id));`

// jobSettings are the variables that a job changes for a while.
const jobSettings = "SELECT @@wsrep_desync, @@wsrep_slave_threads, @@innodb_online_alter_log_max_size"

// schemaLab is a cluster with the database shop. The database model has the same tables without rows. It gets the plain statements,
// so the server itself says which definition a change must leave.
type schemaLab struct {
	*fixture
	settings string // the result of jobSettings before the first job
}

// schemaStep is a subtest that creates its own tables, so it can run alone, and after a failed one.
type schemaStep struct {
	name string
	run  func(schemaLab, *testing.T)
}

func newSchemaLab(t *testing.T, f *fixture) schemaLab {
	t.Helper()
	f.createOwner(t, "shop")
	return schemaLab{f, f.runSQL(t, "db1", jobSettings)}
}

func (s schemaLab) runSteps(t *testing.T, steps ...schemaStep) {
	t.Helper()
	for _, step := range steps {
		if t.Run(step.name, func(t *testing.T) { step.run(s, t) }) {
			continue
		}
		// A job that is left would make the next step wait.
		must(t, s.restorePower(t.Context()))
		s.tryScript(t, "db1", "timeout 30 holdfast-cluster alter || true; timeout 30 holdfast-cluster alter --abort shop.orders")
	}
}

func (s schemaLab) dropShop(t *testing.T) {
	t.Helper()
	s.runSQL(t, "db1", "DROP DATABASE shop; DROP DATABASE IF EXISTS model; DROP USER shop")
}

// installCopyTool gives the nodes pt-online-schema-change. Of percona-toolkit it unpacks only that file, because the package needs gdb.
func (s schemaLab) installCopyTool(t *testing.T) {
	t.Helper()
	s.downloadPackages(t, "percona-toolkit", "libdbd-mysql-perl", "libterm-readkey-perl")
	must(t, s.runOnAllNodes(t.Context(), "sh", "-ec", `cd /var/tmp
		! command -v pt-online-schema-change || exit 0
		dpkg --install libdbd-mysql-perl.deb libterm-readkey-perl.deb
		dpkg-deb --fsys-tarfile percona-toolkit.deb | tar --extract --directory=/ ./usr/bin/pt-online-schema-change
		sync --file-system /usr/bin`))
}

// createShop replaces all tables by those of shopTables, without orders.
func (s schemaLab) createShop(t *testing.T) (holder string, others []string) {
	t.Helper()
	s.waitCalm(t, vip)
	holder, others = s.holder(t)
	s.runSQL(t, holder, "DROP DATABASE IF EXISTS model; CREATE DATABASE model; USE model; "+shopTables+
		"DROP DATABASE IF EXISTS shop; CREATE DATABASE shop; USE shop; "+shopTables+"INSERT INTO customers (id, visits) SELECT seq, 0 FROM seq_1_to_100")
	s.runEverywhere(t, "SELECT 1")
	return holder, others
}

// insertOrders returns statements whose rows are the same on each server. changeOrders never deletes the order 0.
func insertOrders(count int, padding string) string {
	const perTransaction = 20_000
	var sql strings.Builder
	for first := 0; first < count; first += perTransaction {
		fmt.Fprintf(&sql, "INSERT INTO orders (id, customer, total, created, padding) "+
			"SELECT seq, 1 + seq %% 100, 0, SHA2(seq, 512), %s FROM seq_%d_to_%d;\n", padding, first, min(first+perTransaction, count)-1)
	}
	return sql.String()
}

// fillShop is createShop with some orders.
func (s schemaLab) fillShop(t *testing.T, orders int) (holder string, others []string) {
	t.Helper()
	holder, _ = s.createShop(t)
	s.runSQL(t, holder, "USE shop; "+insertOrders(orders, "NULL"))
	s.runEverywhere(t, "SELECT 1")
	return s.holder(t)
}

// queryAllNodes is runEverywhere in the database shop, on all nodes at once, and with the timeout of the fixture.
func (s schemaLab) queryAllNodes(t *testing.T, statements string) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), s.timeout)
	defer cancel()
	nodes := lab.NodeNames()
	outputs, errs := make([]string, len(nodes)), make([]error, len(nodes))
	var sessions sync.WaitGroup
	for i, node := range nodes {
		sessions.Go(func() {
			out, err := s.ExecInput(ctx, node, strings.NewReader("SET wsrep_sync_wait = 15;\n"+statements), "mariadb", "-NB", "shop")
			outputs[i], errs[i] = strings.TrimSpace(out), err
		})
	}
	sessions.Wait()
	must(t, errors.Join(errs...))
	return outputs
}

// waitNothingLeft waits until no node has a job, nor an object or a setting of one.
func (s schemaLab) waitNothingLeft(t *testing.T) {
	t.Helper()
	s.waitEqual(t, `SELECT 'job', kind, state, progress FROM mysql.holdfast_jobs;
		SELECT 'index', INDEX_NAME FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = 'shop' AND INDEX_NAME LIKE '%holdfast%';
		SHOW TABLES FROM shop LIKE '%holdfast%'; SHOW TABLES FROM shop LIKE '%old'; SHOW TABLES FROM holdfast_proxy LIKE '%trial';
		SELECT 'trigger', TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'shop' AND TRIGGER_NAME <> 'stamp';
		`+jobSettings, s.settings)
}

// checkShop checks that the jobs have left nothing, and then calls checkOrdersTable. No client may write to shop.
func (s schemaLab) checkShop(t *testing.T, changes ...string) (definition string) {
	t.Helper()
	s.waitNothingLeft(t)
	return s.checkOrdersTable(t, changes...)
}

// checkOrdersTable fails the test unless each node has the definition that the plain changes give, complete indexes, and the same rows.
func (s schemaLab) checkOrdersTable(t *testing.T, changes ...string) (definition string) {
	t.Helper()
	s.waitSynced(t)
	statements := slices.Concat([]string{"SET wsrep_sync_wait = 15; USE model"}, changes, []string{"SHOW CREATE TABLE orders"})
	definition = s.runSQL(t, "db1", strings.Join(statements, "; "))
	s.checkEverywhere(t, "SHOW CREATE TABLE shop.orders", definition)
	results := s.queryAllNodes(t, "CHECK TABLE orders; "+sumOrders+"; SELECT SUM(visits) FROM customers")
	if len(slices.Compact(slices.Clone(results))) != 1 || !strings.HasPrefix(results[0], "shop.orders\tcheck\tstatus\tOK\n") {
		t.Errorf("the rows of the nodes differ, or an index is damaged: %q", results)
	}
	return definition
}

const sumOrders = "SELECT COUNT(*), SUM(CRC32(CONCAT_WS(',', id, customer, total, created, price))) FROM shop.orders"

// expectIndexByJob returns a check that the binary logs of a node have got one last statement of a job, which adds an index.
func (s schemaLab) expectIndexByJob(t *testing.T, node, index string) (check func()) {
	t.Helper()
	const search = `LC_ALL=C grep -ahoE "$0" "$(mariadb -Ne 'SELECT @@log_bin_basename')".[0-9]* || [ $? = 1 ]`
	pattern := "DROP INDEX IF EXISTS holdfast_[0-9a-f]+_1, ADD INDEX [ -~]*" + index
	read := func() []string { return slices.Collect(strings.Lines(s.run(t, node, "sh", "-c", search, pattern))) }
	before := read()
	return func() {
		t.Helper()
		added := slices.DeleteFunc(read(), func(statement string) bool { return slices.Contains(before, statement) })
		if len(added) != 1 {
			t.Errorf("the binary logs of %s have the new statements %q, want one that matches %s", node, added, pattern)
		}
	}
}

// expectRebuild returns a check that each node has rebuilt the table orders, which gives it another ID.
func (s schemaLab) expectRebuild(t *testing.T) (check func()) {
	t.Helper()
	const query = "SELECT TABLE_ID FROM information_schema.INNODB_SYS_TABLES WHERE NAME = 'shop/orders'"
	before := s.runEverywhere(t, query)
	return func() {
		t.Helper()
		for i, id := range s.runEverywhere(t, query) {
			if id == before[i] {
				t.Errorf("%s has not rebuilt the table: its ID is still %s", lab.NodeNames()[i], id)
			}
		}
	}
}
