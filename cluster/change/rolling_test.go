package change

import (
	"strconv"
	"testing"
	"time"

	"holdfast/cluster/state"
	"holdfast/internal/rules/nodestate"
)

// outdatedCluster returns a cluster in which restart and upgrade have work on every node.
func outdatedCluster(t *testing.T) *world {
	t.Helper()
	w := newCluster(t, threeNodes, "")
	w.onAll(changeOptions)
	w.onAll(offerUpdates)
	return w
}

const installation = "--with-new-pkgs upgrade"

// breakInstallation returns a function that solves the problem.
func (m *machine) breakInstallation() func() {
	const command = "Timeout=300 " + installation
	m.answers[command] = failure("no space left")
	return func() { delete(m.answers, command) }
}

func (w *world) markFinished(node, action string, age time.Duration) {
	w.attributes[node][nodestate.Mark(action)] = "finished"
	w.attributes[node][nodestate.MarkTime(action)] = strconv.FormatInt(w.now.Add(-age).Unix(), 10)
}

func TestRestartNoticesADeletedOptionFile(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	w.do("db2 db3 db1", "restart").succeeds()
	w.onAll(func(m *machine) { delete(m.files, localFile) })
	w.do("db1 db3 db2", "restart").succeeds()
	w.expectEvents("start", "db2 db3 db1 db1 db3 db2")
	w.expectClean()
}

func TestRollingChangeStopsAtAProblem(t *testing.T) {
	t.Parallel()
	const refusal = "db2 has not finished holdfast-cluster upgrade; run that command on db2 again, and then repeat this one"
	w := outdatedCluster(t)
	solve := w.node("db2").breakInstallation()
	w.do("db2", "upgrade").fails("no space left\ndb2 stays in standby. Solve the problem")
	w.do("db3", "upgrade").fails(refusal)
	w.do("db2", "restart").fails(refusal)
	solve()
	w.do("db2", "upgrade").succeeds().prints("not finished yet: db1 db3; run holdfast-cluster upgrade there")
	w.do("db3", "upgrade").succeeds().prints("not finished yet: db1; run")
	w.do("db1", "upgrade").succeeds().prints("every node has finished")
	w.expectEvents("standby", "db2 db3 db1")
	w.expectClean()
}

// An operator repeats the command on all nodes at once. The others must not refuse before db2 has resumed its turn.
func TestStoppedChangeIsRepeatedOnAllNodes(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	solve := w.node("db2").breakInstallation()
	w.do("db2", "upgrade").fails("no space left")
	solve()
	w.node("db2").silence = 1000
	all := w.doAtOnce("upgrade")
	all[2].waits("holdfast-cluster upgrade is running on db2")
	w.node("db2").silence = 0
	w.run()
	for _, p := range all {
		p.succeeds()
	}
	w.expectEvents("standby", "db2 db3 db1")
	w.expectClean()
}

func TestRollingChangeRequiresAllServers(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*world){
		"new":                       func(*world) {},
		"interrupted":               func(w *world) { w.setTurn("db2", "upgrade") },
		"second change of this day": func(w *world) { w.markFinished("db2", "upgrade", time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			w := outdatedCluster(t)
			prepare(w)
			w.node("db3").switchOff()
			w.do("db2", "upgrade").fails("db2 cannot go into standby now, because the server is not promoted on db3")
			w.expectClean()
		})
	}
}

func TestNodeWaitsWithoutTheTurn(t *testing.T) {
	t.Parallel()
	backup := func(w *world) { w.setProperty("holdfast-backup", "holdfast-backup", "db3") }
	for _, test := range []struct {
		name, node string
		prepare    func(*world)
		want       string // "" if the node need not wait
	}{
		{"floating IP", "db1", func(*world) {}, "db1 has the floating IP, so it must be the last node; run holdfast-cluster restart on db2 db3"},
		{"abandoned change", "db1", func(w *world) {
			w.markFinished("db2", "restart", time.Minute)
			w.markFinished("db3", "restart", 48*time.Hour)
		}, "run holdfast-cluster restart on db3"},
		{"turn of a killed command", "db2", func(w *world) { w.setTurn("db3", "upgrade") }, "holdfast-cluster upgrade was interrupted on db3"},
		{"turn of a node without a report", "db2", func(w *world) {
			w.setTurn("db3", "upgrade")
			w.node("db3").setState(state.Service, "inactive")
		}, "holdfast-cluster upgrade is running on db3"},
		{"turn of a removed node", "db2", func(w *world) { w.setTurn("db9", "remove db9") }, ""},
		{"full disk of a peer", "db2", func(w *world) {
			w.node("db3").transient = map[string]string{"galera-unfit-for-reading": "true", "galera-state": "disk full"}
		}, "the server of db3 cannot serve clients (disk full)"},
		{"read-only peer", "db2", func(w *world) {
			w.node("db3").transient = map[string]string{"galera-unfit-for-reading": "true", "galera-fitness": "unfit read-only 2027-01-04T17:00:00.000Z"}
		}, ""},
		{"backup", "db2", func(w *world) { backup(w); w.node("db3").isBackingUp = true }, "holdfast-backup makes or restores a backup on db3"},
		{"backup on this node", "db3", func(w *world) { backup(w); w.node("db3").isBackingUp = true }, "a backup on db3"},
		{"backup on a node without a report", "db2", func(w *world) { backup(w); w.node("db3").setState(state.Service, "inactive") }, "a backup on db3"},
		{"lock of a killed backup", "db2", backup, ""},
		{"silent Pacemaker", "db2", func(w *world) { w.node("db2").silence = 1000 }, "Pacemaker does not answer"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := outdatedCluster(t)
			test.prepare(w)
			p := w.do(test.node, "restart")
			if test.want == "" {
				p.succeeds()
				w.expectEvents("standby", test.node)
				return
			}
			p.waits(test.want).expect(len(p.scripts) == 0, "no command")
			w.pass(turnLimit)
			p.fails("last state: ").fails(test.want)
		})
	}
}

func TestBackupThatBeginsWithTheTurn(t *testing.T) {
	t.Parallel()
	for name, hit := range map[string]fault{"no fault": func(*process, string) {}, "kill": kill, "silence": silence} {
		t.Run(name, func(t *testing.T) {
			w := outdatedCluster(t)
			w.after("cibadmin --create", func(p *process) {
				w.setProperty("holdfast-backup", "holdfast-backup", "db3")
				w.node("db3").isBackingUp = true
				hit(p, "")
			})
			p := w.do("db2", "restart")
			if name == "kill" {
				p = w.do("db2", "restart")
			}
			p.waits("a backup on db3")
			w.expectEvents("standby", "")
			w.node("db3").isBackingUp = false
			w.run()
			p.succeeds()
		})
	}
}

func TestNodeKeepsTheTurnUntilItServes(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name    string
		problem func(*machine)
		want    string
	}{
		{"donor", func(m *machine) { m.server.isDesynced = true }, "the server of db2 is not synced"},
		{"read-only donor", func(m *machine) { m.server.isDesynced, m.server.isReadOnly = true, true }, "the server of db2 is not synced"},
		{"no login", func(m *machine) { m.answers["--batch"] = failure("ERROR 1045") }, "root cannot read the status"},
		{"full disk", func(m *machine) { m.transient["galera-unfit-for-reading"] = "true" }, "the server of db2 cannot serve clients"},
		{"no start", func(m *machine) { m.isBroken = true }, "the server is not promoted on db2"},
		{"open transition", func(m *machine) { m.answers["crm_resource --wait"] = failure("") }, "Pacemaker has not finished its actions"},
		{"process outlasts the unit", func(m *machine) { m.transient["galera-stopping"] = "true" }, "the server of db2 is shutting down"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := outdatedCluster(t)
			m := w.node("db2")
			w.after("pcs node standby", func(*process) { test.problem(m) })
			p := w.do("db2", "restart --allow-read-only").waits(test.want)
			p.expect(w.property("holdfast-turn") == "db2", "the turn")
			m.server.isDesynced, m.isBroken = false, false
			clear(m.answers)
			clear(m.transient)
			w.run()
			p.succeeds()
			w.expectEvents("start", "db2")
		})
	}
}

func TestRollingChangeStopsAtAReadOnlyServer(t *testing.T) {
	t.Parallel()
	w := outdatedCluster(t)
	w.node("db2").server.isReadOnly = true
	w.do("db2", "restart --force").fails("run: holdfast-cluster restart --allow-read-only")
	w.do("db3", "restart").fails("db2 has not finished")
	w.do("db2", "restart --force").fails("the server of db2 is read-only")
	w.expectEvents("start", "db2")
	changeOptions(w.node("db2"))
	w.do("db2", "restart --force --allow-read-only").succeeds()
	w.expectEvents("start", "db2 db2")
}

func TestLimitOfAWait(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, value string
		goesOn      bool
	}{
		{"galera-state", "disk full", false},
		{"galera-stopping", "true", true},
		{"galera-fitness", "unfit joining 2027-01-04T17:00:00.000Z", true},
		{"galera-state", "joining since 2027-01-04T17:00:00Z", true},
	} {
		t.Run(test.value, func(t *testing.T) {
			w := outdatedCluster(t)
			m := w.node("db2")
			w.after("pcs node unstandby", func(*process) { m.isBroken, m.transient[test.name] = true, test.value })
			p := w.do("db2", "restart")
			if w.pass(2 * time.Hour); test.goesOn {
				clear(m.transient)
				w.pass(30 * time.Minute)
				p.waits("not promoted on db2")
				w.pass(time.Hour)
			}
			p.fails("waited 3600 s for all resources to run; last state: the server is not promoted on db2")
		})
	}
}

func TestUpgrade(t *testing.T) {
	t.Parallel()
	const noQuorum = "without db2, the other nodes would lose quorum, so db2 is not upgraded or rebooted now"
	keep := func(held string) func(*machine) {
		return func(m *machine) {
			m.answers["--simulate"] = state.Result{Stdout: "The following packages have been kept back:\n  bash mariadb-server\nThe following"}
			m.answers["showhold"] = state.Result{Stdout: held}
		}
	}
	loseAfter := func(command string) func(*machine) {
		return func(m *machine) {
			offerKernel(m)
			m.after(command, func(*process) { m.node("db3").switchOff() })
		}
	}
	for _, test := range []struct {
		name             string
		prepare          func(*machine)
		commands         []string
		message, failure string
	}{
		{"newer package", offerUpdates, []string{"update", "standby", installation, "unstandby"}, "db2 is up to date", ""},
		{"new kernel", offerKernel, []string{installation}, "", "db2 must be rebooted to use the new packages; after the reboot, run holdfast-cluster upgrade on db2 again"},
		{"old libraries", func(m *machine) { m.usesOldLibraries = true }, []string{"standby", "pcs cluster stop", "pcs cluster start", "unstandby"}, "new libraries", ""},
		{"package that enables the server", func(m *machine) {
			offerUpdates(m)
			m.setFileState(state.MariaDB, "enabled")
		}, []string{installation, "systemctl disable"}, "", ""},
		{"damaged package", func(m *machine) {
			m.isHalfInstalled, m.answers["Status-Eflag"] = true, state.Result{Stdout: "ok bash\nreinstreq pacemaker\n"}
		}, []string{"standby", "--configure --pending", "download pacemaker", "--unpack", "--fix-broken", installation}, "interrupted installation finished", ""},
		{"interrupted with Pacemaker down", func(m *machine) {
			m.isHalfInstalled = true
			m.stopPacemaker()
		}, []string{"--fix-broken", "pcs cluster start", "update"}, "db2 is up to date", ""},
		{"package on hold", keep("mariadb-server"), nil, "db2 is up to date, except for packages on hold: mariadb-server", ""},
		{"package that apt cannot upgrade", keep("galera-4"), nil, "", "apt cannot upgrade mariadb-server; to see the reason"},
		{"another node is lost", loseAfter("pcs node standby"), nil, "", noQuorum},
		{"another node is lost before the reboot", loseAfter(installation), []string{installation}, "", noQuorum},
		{"Pacemaker down", (*machine).stopPacemaker, nil, "", "Pacemaker does not run on db2; first start it with: pcs cluster start"},
		{"another machine", func(m *machine) { m.configure("db1 db3 db4", "") }, nil, "", "this machine, db2, is not in NODES"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newCluster(t, threeNodes, "")
			test.prepare(w.node("db2"))
			if p := w.do("db2", "upgrade").runs(test.commands...).prints(test.message); test.failure == "" {
				p.succeeds()
			} else {
				p.fails(test.failure)
			}
		})
	}
}

func TestDryRunOfARollingChangeNeedsNoCluster(t *testing.T) {
	t.Parallel()
	newMachines(t, threeNodes, "").do("db2", "restart --force --dry-run").succeeds().runs("pcs node standby db2", "pcs node unstandby db2")
}
