//go:build lab

package cluster

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

const schemaGuide = "schema-changes.md"

// recipe returns a block of the guide as a command outside the nodes.
func (f *fixture) recipe(t *testing.T, part string) *exec.Cmd {
	t.Helper()
	return f.asShop(t, findCommands(t, schemaGuide, part))
}

// asShop returns commands that run outside the nodes, beside the option file of the guide.
func (f *fixture) asShop(t *testing.T, commands string) *exec.Cmd {
	t.Helper()
	cmd := f.Client(t.Context(), "bash", "-ec", commands)
	cmd.Dir, cmd.Stdout, cmd.Stderr = t.TempDir(), t.Output(), t.Output()
	must(t, os.WriteFile(cmd.Dir+"/shop.cnf", []byte("[client]\nuser=shop\npassword="+chaosPassword+"\n"), 0o600))
	return cmd
}

// changeOrders starts a client that changes shop.orders. The result stops it; the client then compares the table with its own copy.
func (f *fixture) changeOrders(t *testing.T) (verify func()) {
	t.Helper()
	cmd := f.Client(t.Context(), "/usr/bin/python3", "-B", applications+"order_changes.py", lab.FloatingIP, "shop", chaosPassword)
	cmd.Stderr = t.Output()
	input, err := cmd.StdinPipe()
	must(t, err)
	output, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	lines := bufio.NewReader(output)
	_, err = lines.ReadString('\n')
	must(t, err)
	return func() {
		t.Helper()
		must(t, input.Close())
		summary, _ := io.ReadAll(lines) // Wait has the failure
		t.Logf("%s", summary)
		must(t, cmd.Wait())
	}
}

func testSchemaChange(t *testing.T, f *fixture) {
	const (
		tool = "pt-online-schema-change --execute"
		form = `SELECT COLUMN_TYPE FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = 'shop' AND TABLE_NAME = 'orders' AND COLUMN_NAME = 'total';
			SHOW TABLES FROM shop; SHOW TRIGGERS FROM shop;
			SELECT TABLE_NAME, REFERENCED_TABLE_NAME FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE CONSTRAINT_SCHEMA = 'shop'`
		rest = "\ncustomers\norders\norders\tcustomers"
	)
	f.createOwner(t, "shop")
	holder, _ := f.holder(t) // its clients do not wait for the writes of another node
	f.runSQL(t, holder, `USE shop; CREATE TABLE customers (id INT PRIMARY KEY, visits INT); INSERT INTO customers SELECT seq, 0 FROM seq_1_to_100;
		CREATE TABLE orders (id INT PRIMARY KEY, customer INT NOT NULL REFERENCES customers (id), total INT NOT NULL);
		INSERT INTO orders SELECT seq, 1 + seq % 100, 0 FROM seq_1_to_300000`)
	appliers := f.runSQL(t, "db1", "SELECT @@wsrep_slave_threads")
	useOneApplier := func() {
		must(t, f.runOnAllNodes(t.Context(), "sh", "-ec", findCommands(t, schemaGuide, "wsrep_slave_threads")))
	}
	// interrupt runs the tool until it has copied some rows, and then causes a failover. The tool may fail or go on.
	interrupt := func(failOver func(holder, other string)) {
		holder, others := f.holder(t)
		run := f.recipe(t, tool)
		must(t, run.Start())
		waitUntil(t, f.timeout, "the first rows of the copy", func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, holder, "mariadb", "-Ne", "SELECT COUNT(*) > 5000 FROM shop._orders_new")
			return fmt.Sprint(out, err), strings.TrimSpace(out) == "1"
		})
		failOver(holder, others[0])
		if err := run.Wait(); err == nil {
			t.Fatal("the tool has succeeded, so the failover came too late to test the remedy")
		}
		must(t, f.recipe(t, "DROP TRIGGER").Run())
		f.waitHealthy(t, others[0])
		f.waitSynced(t)
		f.checkEverywhere(t, form, "int(11)"+rest)
		useOneApplier()
	}

	useOneApplier()
	verify := f.changeOrders(t)
	must(t, f.recipe(t, "ALGORITHM=INSTANT").Run())
	interrupt(func(string, string) { f.powerOn(t, f.failOver(t)) })
	interrupt(func(holder, other string) {
		f.run(t, other, "pcs", "resource", "ban", "vip", holder, "--wait=200")
		f.run(t, other, "pcs", "resource", "clear", "vip")
	})
	verify()

	verify = f.changeOrders(t)
	must(t, f.recipe(t, tool).Run())
	must(t, f.recipe(t, "DROP TRIGGER").Run()) // an operator who is unsure runs it anyway
	verify()
	f.checkEverywhere(t, form, "bigint(20)"+rest)
	f.checkEqualDumps(t, "shop")
	f.runEverywhere(t, "SET GLOBAL wsrep_slave_threads="+appliers)
	f.runSQL(t, "db1", "DROP DATABASE shop; DROP USER shop")
}
