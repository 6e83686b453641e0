//go:build lab

package cluster

import (
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// schemaCases are about changes of large tables, with holdfast-cluster alter and through the proxy.
func schemaCases() []routineCase {
	return []routineCase{
		{name: "schema-change", expected: "alter changes a table while a client writes, and leaves nothing behind", run: testSchemaChange},
		{name: "schema-migrations", expected: "no writer gets an error from a migration through the proxy", run: testSchemaMigrations},
		{name: "schema-faults", expected: "after a fault, a job ends or is undone, and the nodes are equal", run: testSchemaFaults},
		{name: "schema-restore", expected: "a replica and a restore get the right indexes", run: testSchemaRestore, ownCluster: true},
	}
}

func testSchemaChange(t *testing.T, f *fixture) {
	s := newSchemaLab(t, f)
	s.installCopyTool(t)
	s.runSteps(t,
		schemaStep{"dry-run", schemaLab.testDryRun},
		schemaStep{"refusals", schemaLab.testRefusals},
		schemaStep{"index", schemaLab.testIndex},
		schemaStep{"foreign-key-index", schemaLab.testForeignKeyIndex},
		schemaStep{"optimize", schemaLab.testOptimize},
		schemaStep{"instant", schemaLab.testInstant},
		schemaStep{"copy", schemaLab.testCopy},
		schemaStep{"abort", schemaLab.testAbort},
	)
	s.dropShop(t)
}

func (s schemaLab) testDryRun(t *testing.T) {
	_, others := s.fillShop(t, fewOrders)
	if room := s.alter(t, others[0], "node-by-node", addCreatedIndex, "--dry-run").Room; room.Data <= 0 || room.Temporary <= 0 {
		t.Errorf("the index needs the room %+v, want some for the data and some to sort", room)
	}
	if room := s.alter(t, others[0], "copy", widenTotal, "--dry-run").Room; room.Data <= 0 {
		t.Errorf("the copy needs the room %+v, want some for the data", room)
	}
	s.alter(t, others[0], "as-it-is", "ALTER TABLE orders ADD note TEXT", "--dry-run")
	s.checkShop(t)
}

func (s schemaLab) testRefusals(t *testing.T) {
	holder, _ := s.fillShop(t, fewOrders)
	s.checkExit(t, holder, 1, "holdfast-cluster alter shop 'ALTER TABLE orders ADD UNIQUE (created)'", "--accept-stall")
	s.checkExit(t, holder, 1, "holdfast-cluster alter --accept-stall shop 'ALTER TABLE orders MODIFY price DECIMAL(8, 1)'", "price")
	s.checkExit(t, holder, 1, "holdfast-cluster alter shop 'ALTER TABLE customers MODIFY rate INT'", "rate")
	s.checkShop(t)
	s.checkEverywhere(t, "SELECT DISTINCT rate FROM shop.customers", "1.25")
}

// testIndex runs the command of the guide, on a table that pt-online-schema-change would refuse for two reasons.
func (s schemaLab) testIndex(t *testing.T) {
	const statement = "ALTER TABLE orders ADD INDEX (created)"
	const command = "holdfast-cluster alter shop '" + statement + "'"
	findCommands(t, "schema-changes.md", command) // the block may also show output, so only this line runs
	holder, others := s.fillShop(t, manyOrders)
	s.runSQL(t, holder, `USE shop; CREATE TRIGGER stamp BEFORE INSERT ON orders FOR EACH ROW SET NEW.created = SHA2(NEW.id, 512);
		CREATE TABLE items (id INT PRIMARY KEY, order_id INT, FOREIGN KEY (order_id) REFERENCES orders (id));
		INSERT INTO items VALUES (1, 0)`)
	checkJob := s.expectIndexByJob(t, holder, "created")
	writer := s.changeOrders(t, lab.FloatingIP)
	writer.measure(t, command, func() { s.checkExit(t, others[0], 0, command) })
	s.alter(t, others[1], "nothing", statement)
	writer.verify(t)
	checkJob()
	s.checkShop(t, statement)
	s.checkEverywhere(t, "SELECT COUNT(*) FROM shop.orders WHERE created <> SHA2(id, 512)", "0") // no insert has missed the trigger
	s.checkError(t, holder, "ERROR 1451", "mariadb", "-e", "DELETE FROM shop.orders WHERE id = 0")
	s.measurePlain(t, "ALTER TABLE orders DROP INDEX created", statement)
}

// testForeignKeyIndex adds an index for which each server drops the one that it has made for the foreign key.
func (s schemaLab) testForeignKeyIndex(t *testing.T) {
	const statement = "ALTER TABLE orders ADD INDEX by_customer (customer, total)"
	holder, _ := s.fillShop(t, fewOrders)
	writer := s.changeOrders(t, lab.FloatingIP)
	s.alter(t, holder, "node-by-node", statement)
	writer.verify(t)
	checkNoMatch(t, s.checkShop(t, statement), "KEY `orders_customer`")
}

func (s schemaLab) testOptimize(t *testing.T) {
	holder, _ := s.fillShop(t, fewOrders)
	checkRebuilt := s.expectRebuild(t)
	writer := s.changeOrders(t, lab.FloatingIP)
	s.alter(t, holder, "node-by-node", optimizeOrders)
	writer.verify(t)
	checkRebuilt()
	s.checkShop(t)
}

func (s schemaLab) testInstant(t *testing.T) {
	const statement = "ALTER TABLE orders ADD COLUMN note TEXT"
	_, others := s.fillShop(t, fewOrders)
	writer := s.changeOrders(t, lab.FloatingIP)
	s.alter(t, others[0], "as-it-is", statement)
	writer.verify(t)
	s.checkShop(t, statement)
}

func (s schemaLab) testCopy(t *testing.T) {
	_, others := s.fillShop(t, manyOrders/2)
	writer := s.changeOrders(t, lab.FloatingIP)
	writer.measure(t, "alter "+widenTotal, func() { s.alter(t, others[0], "copy", widenTotal) })
	s.alter(t, others[1], "nothing", widenTotal)
	writer.verify(t)
	s.checkShop(t, widenTotal)
	s.measurePlain(t, strings.Replace(widenTotal, "BIGINT", "INT", 1), widenTotal)
}

func (s schemaLab) testAbort(t *testing.T) {
	holder, others := s.fillShop(t, fewOrders)
	writer := s.changeOrders(t, lab.FloatingIP)
	change := s.startAlter(t, holder, addCreatedIndex)
	built := s.catch(t, change, workIndexQuery, others...)
	s.checkExit(t, built, 0, "holdfast-cluster alter; holdfast-cluster alter --abort shop.orders", "orders: indexes, working")
	s.checkEverywhere(t, workIndexQuery, "0")
	if change.wait(t) {
		t.Error("the command of the aborted job has succeeded")
	}
	writer.verify(t)
	s.checkShop(t)
}
