package change

import (
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
)

// changedCluster returns a cluster of the nodes before, with settings for the nodes after, and a new machine db4 if that
// is no node.
func changedCluster(t *testing.T, before, after string) *world {
	t.Helper()
	w := newCluster(t, before, withFences)
	if w.configure(after, withFences); !strings.Contains(before, "db4") {
		w.install("db4")
	}
	return w
}

func lose(nodes string) func(*world) {
	return func(w *world) {
		for node := range strings.FieldsSeq(nodes) {
			w.node(node).switchOff()
		}
	}
}

func exchange(lost string) func(*world) {
	return func(w *world) {
		lose(lost)(w)
		w.install("db4")
		w.do("db4", "replace db4").succeeds()
	}
}

func prepareNew(w *world) {
	w.do("db4", "add db4").succeeds().prints("next, run on the other nodes, one after another: holdfast-cluster add db4")
}

// Another node continues the change.
func TestNodesChangeIsInterruptedAfterEachStep(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, before, after, command string
		prepare                      func(*world)
		on, again                    string
	}{
		{"add", threeNodes, fourNodes, "add db4", prepareNew, "db1", "db2"},
		{"replace", fourNodes, fourNodes, "replace db4", exchange("db4"), "db1", "db2"},
		{"replace one of two lost machines", fiveNodes, fiveNodes, "replace db4", exchange("db4 db5"), "db1", "db2"},
		{"remove", fourNodes, threeNodes, "remove db4", lose(""), "db4", "db4 db2"},
		{"remove a lost machine in capitals", fourNodes, threeNodes, "remove DB4", lose("db4"), "db1", "db2"},
		{"remove one of two lost machines", fiveNodes, "db1 db2 db3 db5", "remove db4", lose("db4 db5"), "db1", "db2"},
	} {
		for name, hit := range map[string]fault{"kill": kill, "silence": silence} {
			if name == "silence" && test.before == fiveNodes {
				continue
			}
			t.Run(test.name+" with a "+name, func(t *testing.T) {
				t.Parallel()
				atEachStep(t, test.on, hit, 6, func(t *testing.T, arm func(*world)) {
					w := changedCluster(t, test.before, test.after)
					test.prepare(w)
					arm(w)
					p := w.do(test.on, test.command)
					if w.afterStep = nil; p.hasError("killed") || test.on == "db4" && p.succeeds() != nil {
						p = w.do(test.again, test.command)
					}
					p.succeeds().prints(reasonIf(test.before == fiveNodes, "still out of service: db5"))
					w.expectNodes(p, test.after)
				})
			})
		}
	}
}

func (w *world) expectNodes(last *process, want string) {
	w.t.Helper()
	c, _ := w.node("db2").observe().Cluster()
	last.expect(list(c.NodeNames()) == want && len(w.members) == len(c.NodeNames()), "the nodes "+want)
	last.expect(len(plan.Pacemaker(w.settings, c.CIB)) == 0 && c.Has("fence-db4") == c.HasNode("db4"), "the configuration of the settings")
	w.expectEvents("start", reasonIf(c.HasNode("db4"), "db4"))
	w.expectClean()
	if m := w.node("db4"); !c.HasNode("db4") && !m.isOff {
		last.expect(len(m.Glob(datadir+"/removed-*/mysql")) == 1 && len(m.Glob(datadir+"/removed-*/grastate.dat")) == 1 && len(m.Glob(datadir+"/*")) == 1, "moved data")
		last.expect(!m.Stat(state.OptionFile).Exists && !m.Stat(state.CertificateFile).Exists, "a machine that cannot join")
	}
	w.do(last.machine.name, last.command).changesNothing()
	w.do(last.machine.name, "restart").changesNothing()
}

func TestNodesChangeOnTwoNodesAtOnce(t *testing.T) {
	t.Parallel()
	w := changedCluster(t, threeNodes, fourNodes)
	prepareNew(w)
	var second *process
	w.after("cibadmin --create", func(*process) { second = w.start("db2", "add db4") })
	first := w.do("db1", "add db4")
	first.succeeds().prints("use an odd number of nodes")
	second.succeeds().prints("waiting: holdfast-cluster add db4 is running on db1")
	w.expectEvents("added", "db4")
	w.expectNodes(second, fourNodes)
}

func TestNodesChangeIsRejected(t *testing.T) {
	t.Parallel()
	const notNow = "holdfast-cluster cannot add or remove nodes now, because the server is not promoted on "
	broken := func(node, lost string) func(*world) {
		return func(w *world) { w.node(node).isBroken = true; lose(lost)(w) }
	}
	unclean := func(node string) func(*world) {
		return func(w *world) { lose(node)(w); w.node(node).isUnclean = true }
	}
	stopped := func(w *world) { w.node("db4").stopPacemaker() }
	cutOff := func(w *world) { w.node("db4").isCutOff = true }
	for _, test := range []struct {
		name, before, after, command, on string
		prepare                          func(*world)
		want                             string
	}{
		{"not in NODES", threeNodes, threeNodes, "add db4", "db1", lose(""), "db4 is not in NODES="},
		{"still in NODES", fourNodes, fourNodes, "remove db4", "db1", lose(""), "db4 is still in NODES; on every node, remove it"},
		{"another node is not in NODES", fiveNodes, threeNodes, "remove db4", "db1", lose(""), "db5 is in the running cluster, but not in NODES"},
		{"remove while a server is not promoted", fourNodes, threeNodes, "remove db4", "db1", broken("db2", ""), notNow + "db2"},
		{"add while a server is not promoted", threeNodes, fourNodes, "add db4", "db1", broken("db2", ""), notNow + "db2"},
		{"add while a machine is lost", "db1 db2 db3 db5", fiveNodes, "add db4", "db1", lose("db5"), notNow + "db5"},
		{"replace without a majority", fiveNodes, fiveNodes, "replace db4", "db1", broken("db3", "db5"), notNow + "db3"},
		{"replace while another machine is not fenced", fiveNodes, fiveNodes, "replace db4", "db1", unclean("db5"), "Pacemaker could not fence db5"},
		{"replace a node that is not fenced", fourNodes, fourNodes, "replace db4", "db1", unclean("db4"), "pcs stonith confirm db4"},
		{"remove a node that is not fenced", fourNodes, threeNodes, "remove db4", "db1", unclean("db4"), "pcs stonith confirm db4"},
		{"add during an upgrade", threeNodes, fourNodes, "add db4", "db1", func(w *world) { w.setTurn("db2", "upgrade") }, "db2 has not finished holdfast-cluster upgrade"},
		{"add during encrypt", threeNodes, fourNodes, "add db4", "db1", func(w *world) {
			w.node("db1").write(state.OptionFile, "# encryption: optional\n")
		}, "db4 would use ENCRYPTION=yes, but the servers run with ENCRYPTION=optional"},
		{"two links", fourNodes, fourNodes, "replace db4", "db1", func(w *world) {
			w.node("db1").write(state.CorosyncFile, w.corosync()+"ring1_addr: 198.51.100.1\n")
		}, "Corosync has 2 links, but NODES gives db4 only 1 address(es)"},
		{"before the new machine runs", fourNodes, fourNodes, "replace db4", "db1", lose("db4"), "pcsd does not answer on db4 (192.0.2.4 port 2224)"},
		{"replace on a node that was stopped", fourNodes, fourNodes, "replace db4", "db4", stopped, "db4 is still a node of the cluster, and has old data"},
		{"replace a node that was stopped", fourNodes, fourNodes, "replace db4", "db1", stopped, "db4 is not a new machine"},
		{"another release", threeNodes, fourNodes, "add db4", "db4", func(w *world) {
			w.node("db4").write(state.OSReleaseFile, "VERSION_CODENAME=trixie\n")
		}, "db4 has another version of MariaDB"},
		{"old data on a mount point", threeNodes, fourNodes, "add db4", "db4", func(w *world) {
			w.node("db4").write(datadir+"/grastate.dat", usedData)
			w.node("db4").answers["mountpoint"] = state.Result{}
		}, "cannot be renamed, because it is a mount point"},
		{"add on a node without quorum", fourNodes, fourNodes, "add db4", "db4", cutOff, "db4 has no connection to the other nodes. If db4 was removed"},
		{"remove on a node without quorum", fourNodes, threeNodes, "remove db4", "db4", cutOff, "db4 has no connection to the other nodes. First run on one of them"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := changedCluster(t, test.before, test.after)
			test.prepare(w)
			w.run()
			before := w.property("holdfast-turn")
			p := w.do(test.on, test.command).fails(test.want)
			p.expect(len(w.log) == 0 && w.property("holdfast-turn") == before, "no change of the cluster")
		})
	}
}

func TestNodeThatCannotJoinIsRemoved(t *testing.T) {
	t.Parallel()
	w := changedCluster(t, threeNodes, fourNodes)
	prepareNew(w)
	w.node("db4").isCutOff = true
	p := w.do("db1", "add db4").waits("db4 is offline")
	w.pass(joinLimit)
	p.fails("db4 did not join the cluster, and was removed again")
	w.expectEvents("removed", "db4")
	w.expectClean()
}

func TestNodeIsNotRemovedBecausePacemakerIsSilent(t *testing.T) {
	t.Parallel()
	w := changedCluster(t, threeNodes, fourNodes)
	prepareNew(w)
	w.after("pcs cluster start db4", func(p *process) { p.machine.silence = 1000 })
	p := w.do("db1", "add db4")
	w.pass(joinLimit)
	p.machine.silence = 0
	w.run()
	p.succeeds()
	w.expectEvents("removed", "")
}

func TestRemoveWaitsForTheProcess(t *testing.T) {
	t.Parallel()
	w := changedCluster(t, fourNodes, threeNodes)
	w.node("db4").transient["galera-stopping"] = "true"
	w.do("db1", "remove db4").waits("the server of db4 is shutting down")
	w.expectEvents("push", "")
}

func TestOldDataOfAClusterAreRenamed(t *testing.T) {
	t.Parallel()
	const unused = "uuid:    00000000-0000-0000-0000-000000000000\n"
	for _, test := range []struct {
		name   string
		files  map[string]string
		copies int
	}{
		{"member", map[string]string{"grastate.dat": usedData, "galera.cache": ""}, 1},
		{"crash during a DDL statement", map[string]string{"grastate.dat": unused, "galera.cache": "", "gvwstate.dat": ""}, 1},
		{"truncated grastate.dat", map[string]string{"grastate.dat": "", "galera.cache": ""}, 1},
		{"missing grastate.dat", map[string]string{"galera.cache": ""}, 1},
		{"never joined", map[string]string{"grastate.dat": unused, "galera.cache": ""}, 0},
		{"no cluster", nil, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			atEachStep(t, "db3", kill, 5, func(t *testing.T, arm func(*world)) {
				w := newMachines(t, threeNodes, "")
				m := w.node("db3")
				for name, text := range test.files {
					m.write(datadir+"/"+name, text)
				}
				arm(w)
				p := w.start("db3", "add db3")
				w.operate(p)
				p.expect(len(m.Glob(datadir+".2027*/mysql")) == test.copies && m.Stat(datadir+"/mysql").Exists == (test.copies == 0), "the data in one place")
				p.expect(m.Stat(datadir).Exists && !m.Stat(datadir+".new").Exists, "a data directory")
			})
		})
	}
}

func TestDryRunOfNodesChange(t *testing.T) {
	t.Parallel()
	const start = "pcs cluster start db4"
	w := changedCluster(t, threeNodes, fourNodes)
	prepareNew(w)
	w.do("db1", "add db4 --dry-run").succeeds().runs("cibadmin --create", "password_script=", "cib-push", "node add db4 addr=192.0.2.4", start, "cibadmin --delete")
	w = changedCluster(t, fourNodes, fourNodes)
	exchange("db4")(w)
	w.do("db1", "replace db4 --dry-run").succeeds().runs("cibadmin --create", "node remove db4", "node add db4", start, "cibadmin --delete")
	w = changedCluster(t, fourNodes, threeNodes)
	w.do("db4", "remove db4 --dry-run").succeeds().runs("cibadmin --create", "standby db4", "stonith delete fence-db4", "node remove db4", "removed.part", "rm -f")
}

func TestNodeIsLostWhileARemovalWaitsForABackup(t *testing.T) {
	t.Parallel()
	w := newCluster(t, fourNodes, withFences)
	w.configure(threeNodes, withFences)
	w.setProperty("holdfast-backup", "holdfast-backup", "db3")
	w.node("db3").isBackingUp = true
	p := w.do("db1", "remove db4").waits("a backup on db3")
	w.node("db2").switchOff()
	w.node("db3").isBackingUp = false
	w.run()
	p.fails("cannot add or remove nodes now").expect(w.node("db4").isPromoted() && w.property("holdfast-turn") == "", "db4 in service, and no turn")
}
