package change

import (
	"testing"
	"time"

	"holdfast/cluster/state"
	"holdfast/internal/rules/nodestate"
)

func TestAllPrintsTheProgressOfEachNode(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	w.onAll(offerKernel)
	p := w.do("db1", "upgrade --all")
	for _, node := range []string{"db2", "db3", "db1"} {
		p.prints(node + ": waiting: " + node + " must be rebooted to use the new packages; reboot it now").waits("nodes have finished")
		w.node(node).reboot()
		w.run()
	}
	p.fails("killed") // its node was the last one
	w.expectEvents("install", "db2 db3 db1")
	w.expectClean()
	w.onAll(changeOptions)
	p = w.do("db3", "restart --all").succeeds().prints("every node has finished holdfast-cluster restart")
	p.expect(p.hasChanged, "a change")
}

func TestAllStopsAtAFailureAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	for name, goOn := range map[string]func(*world) *process{
		"with --all":       func(w *world) *process { return w.do("db3", "upgrade --all") },
		"on the node only": func(w *world) *process { return w.do("db3", "upgrade") },
	} {
		t.Run(name, func(t *testing.T) {
			w := outdatedCluster(t)
			solve := w.node("db3").breakInstallation()
			w.do("db1", "upgrade --all").fails("upgrade has failed on db3: ").fails("no space left")
			w.expectEvents("standby", "db2 db3")
			for _, command := range []string{"restart", "restart --all", "replace db3"} {
				w.do("db2", command).fails("holdfast-cluster upgrade --all has not finished")
			}
			solve()
			goOn(w).succeeds()
			w.expectEvents("install", "db2 db3 db1")
			w.expectClean()
		})
	}
}

// The mark of db2 has expired, and its worker does not run again.
func TestAllIsRepeatedDaysLater(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	solve := w.node("db3").breakInstallation()
	w.do("db1", "upgrade --all").fails("has failed on db3")
	w.pass(72 * time.Hour)
	solve()
	w.do("db1", "upgrade --all").succeeds()
	w.expectEvents("install", "db2 db3 db1")
	w.expectClean()
}

func TestNoWorkerBeginsAfterAFailure(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	w.node("db3").answers["--error-on=any update"] = failure("no network")
	w.node("db2").silence = 4 // so that db3 is faster
	w.do("db1", "upgrade --all").fails("has failed on db3")
	w.expectEvents("standby", "")
}

func TestWorkersWaitForANodeThatReboots(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	w.request("db1", "upgrade")
	w.node("db3").switchOff()
	p := w.do("db1", "upgrade --all").prints("db2: waiting: the server is not promoted on db3").waits("0 of 3 nodes have finished")
	p.expect(w.property("holdfast-turn") == "", "no turn")
	w.node("db3").reboot()
	w.run()
	p.succeeds()
	order := w.events("install")
	p.expect(order == "db2 db3 db1" || order == "db3 db2 db1", "one installation on each node, and db1 last")
}

func TestNodeRebootsOnlyOnce(t *testing.T) {
	t.Parallel()
	w := newCluster(t, threeNodes, "")
	w.node("db2").files[kernel] = file{changed: w.now.AddDate(1, 0, 0)}
	w.do("db1", "upgrade --all --reboot").fails("db2 still has a kernel or a package that needs a reboot")
	w.expectEvents("reboot", "db2")
}

func TestAllIsRejected(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, command string
		prepare       func(*world)
		want          string
	}{
		{"no service there", "upgrade", func(w *world) { w.node("db3").setState(state.Service, "inactive") }, "holdfast-cluster.service does not answer on db3"},
		{"no service here", "upgrade", func(w *world) { w.node("db1").setState(state.Service, "failed") }, "holdfast-cluster.service does not answer on db1"},
		{"offline", "restart", func(w *world) { w.node("db3").switchOff() }, "db3 is offline; --all needs every node"},
		{"another change", "restart", func(w *world) { w.setTurn("db2", "upgrade") }, "db2 has not finished holdfast-cluster upgrade"},
		{"missing key", "rekey", func(w *world) { offerSecret(w.node("db2")) }, "/etc/pacemaker/authkey.new is missing on db1 db3"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := outdatedCluster(t)
			test.prepare(w)
			for _, options := range []string{" --all --dry-run", " --all"} {
				p := w.do("db1", test.command+options).fails(test.want)
				p.expect(len(p.scripts) == 0, "no command")
			}
		})
	}
}

func TestAllOnTwoNodesAtOnce(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	first, second := w.start("db1", "restart --all --force"), w.start("db2", "restart --all --force")
	w.run()
	first.succeeds()
	second.succeeds()
	w.expectEvents("start", "db2 db3 db1")
	w.expectClean()
}

// Whatever the workers are doing, the cluster is in service afterwards, and free for another change.
func TestAbortAfterEachStep(t *testing.T) {
	t.Parallel()
	abort := func(p *process, _ string) { p.machine.start("db3", "abort") }
	atEachStep(t, "db2", abort, 10, func(t *testing.T, arm func(*world)) {
		w := outdatedCluster(t)
		arm(w)
		w.do("db1", "upgrade --all")
		for _, p := range w.processes {
			if p.command == "abort" {
				p.succeeds().prints("holdfast-cluster upgrade --all is aborted")
				w.processes[0].fails("holdfast-cluster upgrade was aborted before db1")
			}
			p.expect(p.hasEnded, "an end")
		}
		w.expectClean()
	})
}

func TestAbort(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, command    string
		prepare          func(db2 *machine)
		message, failure string
		staysInStandby   bool
	}{
		{"killed command", "abort", func(*machine) {}, "the turn of db2 for holdfast-cluster upgrade is ended", "", false},
		{"dry run", "abort --dry-run", func(*machine) {}, "", "", true},
		{"incomplete packages", "abort", func(m *machine) { m.isHalfInstalled = true }, "run there: holdfast-cluster upgrade, and then: pcs node unstandby db2", "", true},
		{"release upgrade", "abort", func(m *machine) { m.setTurn("db2", releaseAction) }, "its packages may be incomplete", "", true},
		{"release upgrade without Pacemaker", "abort", func(m *machine) { m.setTurn("db2", releaseAction); m.switchOff() }, "", "db2 does not report whether", true},
		{"removal", "abort", func(m *machine) { m.setTurn("db1", "remove db2") }, "db2 stays in standby; to finish its removal", "", true},
		{"lost node", "abort", (*machine).switchOff, "when it can serve, run: pcs node unstandby db2", "", true},
		{"running command", "abort --force", func(m *machine) {
			m.transient["galera-stopping"] = "true"
			m.do("db2", "upgrade").waits("shutting down")
		}, "", "still runs on db2; wait for it, or end it there", true},
		{"no report", "abort", func(m *machine) { m.setState(state.Service, "inactive") }, "", "db2 does not report whether holdfast-cluster upgrade still runs", true},
		{"no report, forced", "abort --force", func(m *machine) { m.setState(state.Service, "inactive") }, "is ended", "", true},
		{"no quorum", "abort", func(m *machine) { m.node("db3").isCutOff = true }, "", "db3 has no quorum", true},
		{"encrypt", "abort", func(m *machine) { m.attributes["db1"][nodestate.Encryption] = "optional" }, "is ended", "encrypt has not finished", false},
		{"rekey", "abort", func(m *machine) { m.attributes["db1"][nodestate.NewAuthority] = "used-01" }, "is ended", "rekey has not finished", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := outdatedCluster(t)
			w.setTurn("db2", "upgrade")
			w.attributes["db2"]["standby"] = "on"
			test.prepare(w.node("db2"))
			p := w.do("db3", test.command).prints(test.message)
			if test.failure == "" {
				p.succeeds().expect(p.hasChanged, "a change")
			} else {
				p.fails(test.failure)
			}
			p.expect((w.property("holdfast-turn") == "") == (test.message != ""), "the end of the turn only with its message")
			p.expect(w.node("db2").isInStandby() == test.staysInStandby, "another standby")
		})
	}
}

func TestAbortWithoutAChange(t *testing.T) {
	t.Parallel()
	newCluster(t, threeNodes, "").do("db1", "abort").changesNothing().prints("no change is in progress: nothing to do")
}

func TestAbortFailsIfTheRequestStays(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	w.node("db2").breakInstallation()
	w.do("db1", "upgrade --all").fails("has failed on db2")
	w.node("db3").answers["cibadmin --delete"] = failure("timer expired")
	w.do("db3", "abort").fails("timer expired")
}

func TestNodeThatMissedAnAbortDoesNotGoOn(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	w.request("db1", "upgrade")
	m := w.node("db2")
	m.switchOff()
	w.do("db1", "abort").succeeds()
	m.setFileState(state.Pacemaker, "disabled")
	m.reboot()
	w.run()
	worker := w.processes[len(w.processes)-1].waits("db2 is offline")
	m.startPacemaker()
	w.run()
	worker.fails(ErrWithdrawn.Error())
	w.expectEvents("standby", "")
	w.expectClean()
}

func TestAllNamesANodeThatIsOffline(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	w.node("db2").answers["pcs cluster start"] = failure("corosync refuses")
	w.do("db1", "upgrade --all").waits("0 of 3 nodes have finished; offline: db2. If that lasts, see journalctl -u holdfast-change there")
}

func TestUpgradeFailsIfAptCannotListTheUpdates(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	w.node("db3").answers["--simulate"] = failure("E: Unmet dependencies")
	w.do("db1", "upgrade --all").fails("has failed on db3: apt cannot list the updates")
}
