//go:build lab

package cluster

import (
	"testing"

	"holdfast/tests/lab"
)

const createCreatedIndex = "CREATE INDEX by_created ON orders (created)"

func testSchemaFaults(t *testing.T, f *fixture) {
	s := newSchemaLab(t, f)
	s.runSteps(t,
		schemaStep{"client-leaves", schemaLab.testLeavingClient},
		schemaStep{"move-during-copy", schemaLab.testMoveDuringCopy},
		schemaStep{"backup", schemaLab.testBackupDuringJob},
		schemaStep{"kill-builder", schemaLab.testKilledBuilder},
		schemaStep{"sst", schemaLab.testSSTAfterBuild},
		schemaStep{"power-cut", schemaLab.testPowerCutDuringBuild},
	)
	s.dropShop(t)
}

// checkOutcome waits for the command of addCreatedIndex. The nodes must have the index if the command has succeeded, and only then.
func (s schemaLab) checkOutcome(t *testing.T, change *runningChange, writer orderChanger) {
	t.Helper()
	var changes []string
	if change.wait(t) {
		changes = []string{addCreatedIndex}
	} else {
		t.Log("the job has failed, so it must be undone")
	}
	s.waitCalm(t, vip)
	writer.verify(t)
	s.checkShop(t, changes...)
}

func (s schemaLab) testLeavingClient(t *testing.T) {
	s.startProxy(t, proxyAddress)
	_, others := s.fillShop(t, manyOrders)
	writer := s.changeOrders(t, proxyHost, "--strict")
	change := s.startThroughProxy(t, createCreatedIndex)
	s.catch(t, change, buildQuery, others...)
	change.kill()
	s.waitNothingLeft(t)
	writer.verify(t)
	s.checkOrdersTable(t)
}

func (s schemaLab) testMoveDuringCopy(t *testing.T) {
	s.installCopyTool(t)
	holder, others := s.fillShop(t, manyOrders)
	writer := s.changeOrders(t, lab.FloatingIP)
	change := s.startAlter(t, others[1], widenTotal)
	s.catch(t, change, copyQuery, holder)
	s.run(t, holder, "crm_resource", "--move", "--resource", "vip", "--node", others[0]) // pcs would first simulate for seconds
	s.waitFloatingIPOn(t, others[0])
	s.run(t, holder, "crm_resource", "--clear", "--resource", "vip")
	change.checkRunning(t, "the move")
	change.succeed(t)
	writer.verify(t)
	s.checkShop(t, widenTotal)
}

// testBackupDuringJob asks the node that builds for a backup. It may wait or refuse, but must make one after the job.
func (s schemaLab) testBackupDuringJob(t *testing.T) {
	const backUp = "holdfast-backup run --here --now --full"
	holder, others := s.fillShop(t, manyOrders)
	node := others[0]
	s.installBackup(t, node)
	defer s.run(t, node, "sh", "-c", "rm -rf "+backupStore+" "+backupSettings+"; dpkg --purge holdfast-backup")
	s.createStore(t, node)
	writer := s.changeOrders(t, lab.FloatingIP)
	change := s.startAlter(t, holder, addCreatedIndex)
	s.catch(t, change, buildQuery, node)
	_, status := s.tryScript(t, node, backUp)
	s.checkOutcome(t, change, writer)
	if status != 0 {
		s.checkExit(t, node, 0, backUp)
	}
	if proven := s.provenBackups(t, node); len(proven) != 1 {
		t.Errorf("the store has the proven backups %v, want one", proven)
	}
}

func (s schemaLab) testKilledBuilder(t *testing.T) {
	holder, others := s.fillShop(t, manyOrders)
	writer := s.changeOrders(t, lab.FloatingIP)
	change := s.startAlter(t, holder, addCreatedIndex)
	s.killServer(t, s.catch(t, change, buildQuery, others...))
	s.checkOutcome(t, change, writer)
}

func (s schemaLab) testSSTAfterBuild(t *testing.T) {
	holder, others := s.fillShop(t, manyOrders)
	writer := s.changeOrders(t, lab.FloatingIP)
	change := s.startAlter(t, holder, addCreatedIndex)
	joiner := s.catch(t, change, workIndexQuery, others...)
	s.run(t, holder, "crm_standby", "--node", joiner, "--update", "on") // pcs would give the next node a second more to build
	s.waitUnitsDown(t, joiner)
	s.forceSST(t, joiner)
	s.run(t, holder, "pcs", "node", "unstandby", joiner)
	change.checkRunning(t, "the loss of the data of "+joiner)
	s.checkOutcome(t, change, writer)
	checkMatches(t, s.lastStartLog(t, joiner), "Proceeding with SST")
}

func (s schemaLab) testPowerCutDuringBuild(t *testing.T) {
	s.startProxy(t, proxyAddress)
	holder, others := s.fillShop(t, manyOrders)
	writer := s.changeOrders(t, proxyHost, "--strict")
	change := s.startThroughProxy(t, createCreatedIndex)
	builder := s.catch(t, change, buildQuery, others...)
	s.powerOff(t, holder)
	s.waitLost(t, builder, holder)
	s.powerOn(t, holder)
	change.succeed(t)
	t.Logf("FIGURE power cut during a build: longest wait of the writer %s", writer.longestWait(t))
	s.checkOutcome(t, change, writer)
}
