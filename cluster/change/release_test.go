package change

import (
	"strings"
	"testing"

	"holdfast/cluster/state"
	"holdfast/internal/rules/nodestate"
)

const releaseCommand = releaseAction + " --yes"

// bookwormCluster returns a cluster in which every node has run holdfast-cluster upgrade.
func bookwormCluster(t *testing.T) *world {
	t.Helper()
	w := newCluster(t, threeNodes, "")
	w.onAll(func(m *machine) { w.attributes[m.name]["holdfast-packages"] = m.observe().VersionsText() })
	return w
}

// upgradeRelease upgrades a node, with its reboot, and returns the run after the reboot.
func (w *world) upgradeRelease(node, message string) *process {
	w.t.Helper()
	w.do(node, releaseCommand).fails(node + " must be rebooted to use Debian 13").prints(message)
	w.node(node).reboot()
	return w.do(node, releaseAction).succeeds()
}

// haveUpgraded sets up the state after the upgrade of nodes.
func (w *world) haveUpgraded(nodes string) {
	for node := range strings.FieldsSeq(nodes) {
		m := w.node(node)
		m.files[state.OSReleaseFile], m.hasOldTables = file{text: "VERSION_CODENAME=trixie\n"}, false
		m.write(sources, NewRelease)
		w.markFinished(node, releaseAction, 0)
	}
}

func TestReleaseUpgrade(t *testing.T) {
	t.Parallel()
	w := bookwormCluster(t)
	w.do("db2", releaseAction+" --dry-run").succeeds().runs("standby db2", "cluster stop", "systemctl mask", "--wsrep-recover", "sed", "full-upgrade", "mariadb-upgrade", "unmask", "unstandby")
	w.upgradeRelease("db2", "db2 can return to Debian 12 only as a newly installed machine").prints("upgrade the other nodes soon")
	w.now = w.now.AddDate(0, 1, 0)
	for _, command := range []string{"restart --force", "upgrade", "rekey"} {
		w.do("db3", command).fails("db3 has Debian 12, but the upgrade to Debian 13 has begun on db2")
	}
	w.upgradeRelease("db3", "only by restoring a backup. Upgrade db1 next")
	w.upgradeRelease("db1", "db1 is the last node with Debian 12").prints("all nodes have Debian 13; now make a full backup")
	w.do("db2", releaseCommand).changesNothing().prints("every node has Debian 13")
	for _, event := range []string{"standby", "recover", "install", "start"} {
		w.expectEvents(event, "db2 db3 db1")
	}
	w.expectClean()
}

func TestReleaseUpgradeIsInterruptedAfterEachStep(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, upgraded, node string
		hit                  fault
	}{
		{"kill of the first node", "", "db2", kill},
		{"kill of the last node", "db2 db3", "db1", kill},
		{"power cut of the second node", "db2", "db3", func(p *process, command string) {
			cutPower(p, command)
			p.machine.run() // the operator needs longer than Pacemaker
		}},
		{"silence", "db2", "db3", silence},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			atEachStep(t, test.node, test.hit, 25, func(t *testing.T, arm func(*world)) {
				w := bookwormCluster(t)
				w.haveUpgraded(test.upgraded)
				arm(w)
				w.operate(w.start(test.node, releaseCommand))
				w.expectEvents("standby", test.node)
				w.expectEvents("install", test.node)
				w.expectClean(nodestate.Mark(releaseAction))
			})
		})
	}
}

func TestSilentPacemakerStartsNoReleaseUpgradeWithoutATurn(t *testing.T) {
	t.Parallel()
	w := bookwormCluster(t)
	w.haveUpgraded("db2")
	w.node("db1").silence = 2
	w.do("db1", releaseCommand).fails("db1 has the floating IP, so it must be the last node")
	w.expectEvents("install", "")
}

// It needs no backup and no turn, because nothing else can bring the node back.
func TestReleaseUpgradeOfANodeThatCannotRejoin(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*machine){
		"Pacemaker was rejected": (*machine).stopPacemaker,
		"the server cannot join": func(m *machine) { m.isBroken = true },
	} {
		t.Run(name, func(t *testing.T) {
			w := bookwormCluster(t)
			w.haveUpgraded("db2")
			m := w.node("db3")
			m.answers["holdfast-backup"] = failure("no backup")
			fail(m)
			w.run()
			w.do("db3", releaseAction).fails("nothing is changed yet")
			w.after("unmask", func(*process) { m.isBroken = false })
			w.upgradeRelease("db3", "Upgrade db1 next").prints("db3 has Debian 13")
			w.expectEvents("standby", "")
			w.expectClean(nodestate.Mark(releaseAction))
		})
	}
}

func TestReleaseUpgradeWithoutService(t *testing.T) {
	t.Parallel()
	w := bookwormCluster(t)
	w.haveUpgraded("db2")
	w.onAll((*machine).stopPacemaker)
	w.do("db3", releaseCommand).fails("run pcs cluster stop --force on db2, then pcs cluster start on db3 db1, and then pcs cluster start on db2")
}

func TestReleaseUpgradeOfANodeThatWasAwayTooLong(t *testing.T) {
	t.Parallel()
	w := bookwormCluster(t)
	m := w.node("db2")
	w.do("db2", releaseCommand).fails("must be rebooted")
	m.reboot()
	m.hasOldTables = true
	w.do("db2", releaseAction).fails("db2 was out of service for too long")
	w.do("db2", releaseAction).succeeds().runs("standby db2", "mariadb-upgrade", "unstandby db2")
	w.expectEvents("recover", "db2")
}

func TestReleaseUpgradeWithANewMachine(t *testing.T) {
	t.Parallel()
	w := bookwormCluster(t)
	w.haveUpgraded("db3")
	clear(w.attributes["db3"])
	w.do("db2", releaseCommand).fails("Debian 13 was installed on db3, but not by holdfast-cluster")
	w.do("db3", releaseCommand).changesNothing()
	w.upgradeRelease("db2", "Upgrade db1 next")
}

func TestReleaseUpgradeWaitsForTheProcess(t *testing.T) {
	t.Parallel()
	w := bookwormCluster(t)
	m := w.node("db2")
	w.after("systemctl mask", func(*process) { m.setState(state.MariaDB, "deactivating") })
	p := w.do("db2", releaseCommand)
	w.pass(turnLimit)
	p.waits("mariadb.service is deactivating")
	w.expectEvents("recover", "")
}

func TestReleaseUpgradeWhileAnotherNodeFails(t *testing.T) {
	t.Parallel()
	w := bookwormCluster(t)
	w.node("db2").answers["pcs cluster stop"] = failure("this would cause a loss of the quorum")
	p := w.do("db2", releaseCommand).fails("Do not use --force: without db2, the cluster would stop")
	p.expect(!isMasked(p.machine.observe()), "no masked unit")
}

func TestReleaseChecks(t *testing.T) {
	t.Parallel()
	const (
		passed = "nothing is changed yet; to upgrade db2, add --yes"
		all    = "Inst base-files 1\nInst mariadb-server 1\nInst pacemaker 1\nInst corosync 1\n"
	)
	answer := func(command, output string) func(*machine) {
		return func(m *machine) { m.answers[command] = state.Result{Stdout: output} }
	}
	refuse := func(command, output string) func(*machine) {
		return func(m *machine) { m.answers[command] = failure(output) }
	}
	caches := func(own, db3 int) func(*machine) {
		return func(m *machine) {
			m.server.rate, m.server.cacheMegabytes, m.node("db3").server.cacheMegabytes = 100<<10, own, db3
		}
	}
	for _, test := range []struct {
		name, option string
		prepare      func(db2 *machine)
		want         string
	}{
		{"no problem", "", func(*machine) {}, passed},
		{"another release", "", func(m *machine) { m.write(state.OSReleaseFile, "VERSION_CODENAME=bullseye\n") }, "this machine has the release bullseye"},
		{"upgrade of another node", "", func(m *machine) { m.setTurn("db3", "upgrade") }, "db3 has not finished holdfast-cluster upgrade"},
		{"floating IP", "", func(m *machine) { m.vip = "db2" }, "db2 has the floating IP, so it must be the last node"},
		{"failed server", "", func(m *machine) { m.node("db3").switchOff() }, "db2 cannot be upgraded now, because the server is not promoted on db3"},
		{"older Holdfast", "", func(m *machine) { clear(m.attributes["db3"]) }, "db3 may have older packages than db2"},
		{"missing updates", "", answer("NoLocking", "Inst openssl 3\n"), "updates of Debian 12 are not installed on db2"},
		{"small own cache", "", caches(1, 256), passed},
		{"small cache of a donor", "", caches(1024, 128), "the cluster writes 100 KB/s, so on db3 GCACHE_SIZE=128M is too small for the writes during the upgrade of a node; on every node, set GCACHE_SIZE=176M"},
		{"small cache for a later node", "", func(m *machine) { caches(1024, 128)(m); m.haveUpgraded("db3") }, "upgrade db2 when the cluster writes at most 72 KB/s"},
		{"donor without a report", "", func(m *machine) { m.node("db3").setState(state.Service, "failed") }, "db3 does not report the cache of its server"},
		{"no access to the server", "", refuse("--batch", "ERROR 1045"), "does not let root read its status"},
		{"no backup program", "", func(m *machine) { m.isLacking = true }, "holdfast-backup is not installed on db2"},
		{"old backup", "", refuse("holdfast-backup", "a\nthe newest proven backup is from May"), "holdfast-backup status reports: the newest proven backup is from May"},
		{"other backup", " --other-backup", refuse("holdfast-backup", "none"), passed},
		{"full disk", "", answer("1MB /usr", "Avail\n 3000\n"), "/usr has only 3000 MB of free space, but the upgrade needs 3500 MB"},
		{"full /boot", "", answer("1MB /boot", "Avail\n 90\n"), "/boot has only 90 MB"},
		{"source without the release", "", refuse("--error-on=any", "E: no Release file"), "apt cannot read Debian 13 (trixie) from all package sources"},
		{"sources with stable", "", func(m *machine) { m.write(sources, "deb http://deb.debian.org/debian stable main") }, "no package source in /etc/apt has the release bookworm"},
		{"package on hold", "", answer("--simulate full", strings.Replace(all, "Inst corosync", "Keep corosync", 1)), "apt would not upgrade corosync"},
		{"package that Debian 13 does not have", "", answer("--simulate full", all+"Remv monitoring [1]\n"), passed},
		{"package that apt removes", "", answer("--simulate full", all+"Remv holdfast-agents [0.2]\n"), "apt would remove holdfast-agents"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := bookwormCluster(t)
			test.prepare(w.node("db2"))
			p := w.do("db2", releaseAction+test.option).fails(test.want)
			p.expect(!p.hasChanged && !strings.Contains(p.machine.Read(sources), NewRelease), "no change")
		})
	}
}
