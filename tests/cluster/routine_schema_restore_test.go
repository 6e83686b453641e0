//go:build lab

package cluster

import (
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// jobBackup is a store whose only backup has the work index of a job.
type jobBackup struct {
	node          string
	middle, after string // the GTIDs of a statement in the middle of the job, and of one after its end
}

func testSchemaRestore(t *testing.T, f *fixture) {
	var b jobBackup
	withBackup := func(test func(schemaLab, *testing.T, jobBackup)) func(schemaLab, *testing.T) {
		return func(s schemaLab, t *testing.T) {
			if b.node == "" {
				b = s.backUpInJob(t)
			}
			test(s, t, b)
		}
	}
	// The backup comes before the replica, for which the nodes may delete binary logs.
	newSchemaLab(t, f).runSteps(t,
		schemaStep{"table", withBackup(schemaLab.testTableAfterJob)},
		schemaStep{"replica", schemaLab.testReplicaOfJob},
		schemaStep{"cluster", withBackup(schemaLab.testClusterInJob)},
	)
}

// backUpInJob has no writer, because an aborted write can leave a hole in the GTIDs, and the store has the logs of only one node.
func (s schemaLab) backUpInJob(t *testing.T) jobBackup {
	t.Helper()
	holder, others := s.fillShop(t, fewOrders)
	node := others[0]
	s.installBackup(t, node)
	s.createStore(t, node)
	change := s.startAlter(t, others[1], addCreatedIndex)
	s.catch(t, change, workIndexQuery, node)
	func() {
		// The holder builds last, so the job cannot end without its service.
		s.run(t, holder, "systemctl", "stop", "holdfast-cluster")
		defer s.run(t, holder, "systemctl", "start", "holdfast-cluster")
		change.kill() // it could give up during the backup
		s.waitSynced(t)
		s.runBackupCommand(t, node, "run", "--here", "--now", "--full")
		s.runSQL(t, holder, "CREATE TABLE shop.in_job (id INT PRIMARY KEY)")
		if s.runSQL(t, node, "SET wsrep_sync_wait = 15; "+workIndexQuery) != "1" {
			t.Fatalf("%s has lost the work index, so the backup may not have it", node)
		}
	}()
	s.startAlter(t, node, addCreatedIndex).succeed(t)
	s.runSQL(t, holder, "CREATE TABLE shop.after_job (id INT PRIMARY KEY)")
	s.checkShop(t, addCreatedIndex)
	s.runBackupCommand(t, node, "logs")
	middle := s.findTransaction(t, node, "create table shop.in_job")
	return jobBackup{node, middle, s.findTransaction(t, node, "create table shop.after_job")}
}

func (s schemaLab) testTableAfterJob(t *testing.T, b jobBackup) {
	const indexes = `SELECT INDEX_NAME, COLUMN_NAME FROM information_schema.STATISTICS
		WHERE TABLE_SCHEMA = 'shop' AND TABLE_NAME = 'orders_then' ORDER BY COLUMN_NAME`
	s.runBackupCommand(t, b.node, "restore", "table", "shop.orders", "--before", b.after, "--as", "orders_then")
	s.checkEverywhere(t, indexes, "by_created\tcreated\norders_customer\tcustomer\nPRIMARY\tid")
	s.checkEverywhere(t, sumOrders+"_then", s.runSQL(t, b.node, sumOrders))
}

func (s schemaLab) testReplicaOfJob(t *testing.T) {
	r := s.bootReplica(t)
	holder, _ := s.createShop(t)
	s.runSQL(t, holder, "CREATE TABLE app.log (id INT AUTO_INCREMENT PRIMARY KEY, note TEXT)") // for waitReplica
	r.setUpReplica(t, holder)
	s.runSQL(t, holder, "USE shop; "+insertOrders(fewOrders, "NULL"))
	writer := s.changeOrders(t, lab.FloatingIP)
	s.alter(t, holder, "node-by-node", addCreatedIndex)
	writer.verify(t)
	want := s.checkShop(t, addCreatedIndex) + "\n" + s.runSQL(t, holder, sumOrders)
	r.waitReplica(t)
	if got := strings.TrimSpace(s.run(t, r.replica, "mariadb", "-NBe", "SHOW CREATE TABLE shop.orders; "+sumOrders)); got != want {
		t.Errorf("the replica has\n%s\nand the cluster\n%s", got, want)
	}
}

// testClusterInJob also restores the database model as it was then, without the index.
func (s schemaLab) testClusterInJob(t *testing.T, b jobBackup) {
	s.runBackupCommand(t, b.node, "restore", "cluster", "--before", b.middle, "--yes")
	s.replaceOtherData(t, b.node)
	checkNoMatch(t, s.checkShop(t), "by_created")
}
