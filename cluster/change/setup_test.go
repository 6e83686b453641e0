package change

import (
	"strings"
	"testing"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
)

func TestSetupIsInterruptedAfterEachStep(t *testing.T) {
	t.Parallel()
	for name, hit := range map[string]fault{"kill": kill, "silence": silence} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			atEachStep(t, "db1", hit, 20, func(t *testing.T, arm func(*world)) {
				w := newMachines(t, threeNodes, withFences)
				arm(w)
				w.operate(w.doAtOnce("prepare")...)
				w.operate(w.start("db1", "setup"))
				w.expectEvents("setup", "db1")
				w.expectEvents("push", "db1")
				w.expectEvents("start", threeNodes)
				w.expectClean()
				for _, command := range []string{"prepare", "setup", "setup --dry-run"} {
					p := w.do("db1", command).changesNothing()
					p.expect(len(p.scripts) == 0, "no command")
				}
				w.expectFenceSecret("a&b<c")
			})
		})
	}
}

// Pacemaker would fence a node that is late.
func TestSetupPushesOnlyWhenAllNodesAreOnline(t *testing.T) {
	t.Parallel()
	w := newMachines(t, threeNodes, withFences)
	w.operate(w.doAtOnce("prepare")...)
	w.after("cluster setup", func(*process) { w.node("db3").stopPacemaker() })
	p := w.do("db1", "setup").waits("db3 is not online")
	w.expectEvents("push", "")
	w.node("db3").startPacemaker()
	w.run()
	p.succeeds()
	w.expectEvents("push", "db1")
}

func TestNewClusterNeedsAStore(t *testing.T) {
	t.Parallel()
	w := newMachines(t, threeNodes, withFences+"BACKUP_STORE=\n")
	w.operate(w.doAtOnce("prepare")...)
	w.do("db1", "setup").fails("set it to a store, or to none")
	w.expectEvents("setup", "")
	w.node("db1").write(state.BackupSettingsFile, "RESTIC_REPOSITORY=/a")
	w.do("db1", "setup").succeeds()
	w.do("db2", "setup").succeeds()
}

func TestSingleWriterIsRefused(t *testing.T) {
	t.Parallel()
	const limited = "GRANT SELECT, PROCESS, SUPER, CONNECTION ADMIN ON *.* TO `mysql`@`localhost`\n"
	w := newMachines(t, threeNodes, withFences)
	w.operate(w.doAtOnce("prepare")...)
	w.do("db1", "setup").succeeds()
	w.node("db3").lacksSingleWriter = true
	w.node("db1").answers["SHOW GRANTS"] = state.Result{Stdout: limited}
	w.do("db1", "setup").succeeds()

	w.configure(threeNodes, withFences+"SINGLE_WRITER=yes\n")
	w.log = nil
	for _, want := range []string{"Holdfast is older on db3", "GRANT READ_ONLY ADMIN"} {
		w.do("db1", "setup").fails(want)
		w.do("db1", "migrate").fails(want)
		w.node("db3").lacksSingleWriter = false
	}
	w.expectEvents("push", "")
	w.node("db1").answers["SHOW GRANTS"] = state.Result{Stdout: strings.Replace(limited, "SUPER", "SUPER, READ_ONLY ADMIN", 1)}
	w.do("db1", "setup").succeeds().runs("single_writer=true")
}

func TestPrepareAndSetupAreRejected(t *testing.T) {
	t.Parallel()
	nodes := func(nodes string) func(*machine) { return func(m *machine) { m.configure(nodes, withFences) } }
	corosync := func(text string) func(*machine) { return func(m *machine) { m.write(state.CorosyncFile, text) } }
	simulation := func(text string) func(*machine) {
		return func(m *machine) {
			m.configure(threeNodes, withFences+"RESTART_AFTER=60\n")
			m.answers["crm_simulate"] = state.Result{Stdout: text}
		}
	}
	for _, test := range []struct {
		name, command string
		prepare       func(*machine)
		want          string
	}{
		{"host name", "prepare", nodes("db2 db3 db4"), "the host name of this machine, db1, is not in NODES"},
		{"packages", "prepare", func(m *machine) { m.isLacking = true }, "run: apt-get install pcs corosync"},
		{"another cluster", "prepare", corosync("cluster_name: mail\n"), "this node belongs to the cluster mail"},
		{"setup of another cluster", "setup", corosync("cluster_name: mail\n"), "this node belongs to the cluster mail"},
		{"not prepared", "setup", func(m *machine) { m.install("db1") }, "this node still has Debian's default cluster"},
		{"no node", "setup", nodes("db2 db3 db4"), "this machine, db1, is not in NODES"},
		{"more nodes", "setup", nodes(fourNodes), "db4 is in NODES, but not in the running cluster"},
		{"other nodes", "setup", nodes("db1 db2 db4"), "db3 is in the running cluster, but not in NODES"},
		{"other address", "setup", nodes("db1 db2 db3=192.0.2.33"), "NODES gives db3 the address 192.0.2.33"},
		{"link without an option", "setup", func(m *machine) { corosync(strings.Replace(m.corosync(), "knet_pong_count: 10", "", 1))(m) }, "has no knet_pong_count"},
		{"pause", "setup", func(m *machine) { m.configure(threeNodes, withFences+"LINK_TIMEOUT=600\n") }, "a node can be fenced before TOLERATED_PAUSE=5"},
		{"no password", "setup", func(m *machine) { m.isAuthenticated, m.settings.Password = false, "" }, "HACLUSTER_PASSWORD is not set"},
		{"wrong password", "setup", func(m *machine) { m.isAuthenticated, m.settings.Password = false, "other" }, "pcs could not authenticate the nodes"},
		{"servers would restart", "setup", simulation(`<cluster_status/><rsc_action action="restart" resource="galera:0"/>`), "this change would restart the servers of all nodes"},
		{"no simulation", "setup", simulation(""), "crm_simulate failed"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newCluster(t, threeNodes, withFences)
			test.prepare(w.node("db1"))
			w.do("db1", test.command).fails(test.want)
			w.expectEvents("push", "")
		})
	}
}

func TestSetupOfAnExistingCluster(t *testing.T) {
	t.Parallel()
	const enable, start = "pcs cluster enable --all\n", "pcs cluster start --all --wait=120"
	const edits = "\npcs cluster cib old.xml"
	const reload = "pcs cluster sync corosync\npcs cluster reload corosync"
	edit := func(old, text string) func(*machine) {
		return func(m *machine) { m.write(state.CorosyncFile, strings.Replace(m.corosync(), old, text, 1)) }
	}
	for _, test := range []struct {
		name    string
		prepare func(*machine)
		want    string
	}{
		{"never started", func(m *machine) {
			m.onAll((*machine).stopPacemaker)
			delete(m.files, state.SavedCIBFile)
			clear(m.resources)
			clear(m.constraints)
			clear(m.sets)
		}, "pcs cluster sync corosync\n" + enable + start + edits},
		{"stopped", func(m *machine) { m.onAll((*machine).stopPacemaker) }, enable + start},
		{"option of a link", edit("pong_count: 10", "pong_count: 2"), "sed -i -e 's/knet_pong_count:.*/knet_pong_count: 10/' " + state.CorosyncFile + "\n" + reload},
		{"only the file was changed", func(m *machine) { m.answers["corosync-cmapctl"] = state.Result{} }, reload},
		{"timeout", edit("join: 50", "join: 60"), "pcs cluster config update totem join=50"},
		{"password file", func(m *machine) {
			m.isAuthenticated, m.settings.Password, m.settings.PasswordFile = false, "", "/root/password"
			m.write("/root/password", "swordfish\nsecond line\n")
		}, "pcs host auth db1 addr=192.0.2.1 db2 addr=192.0.2.2 db3 addr=192.0.2.3 -u hacluster"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newCluster(t, threeNodes, withFences)
			test.prepare(w.node("db1"))
			for _, command := range []string{"setup --dry-run", "setup"} {
				p := w.do("db1", command).succeeds()
				p.expect(strings.SplitAfter(strings.Join(p.scripts, "\n"), edits)[0] == test.want, "the commands "+test.want)
			}
		})
	}
}

func TestSetupAddsALink(t *testing.T) {
	t.Parallel()
	w := newCluster(t, threeNodes, withFences)
	w.configure("db1=192.0.2.1,198.51.100.1 db2=192.0.2.2,198.51.100.2 db3=192.0.2.3,198.51.100.3", withFences)
	w.do("db1", "setup").succeeds().runs("pcs cluster link add db1=198.51.100.1 db2=198.51.100.2 db3=198.51.100.3 options", "knet_pong_count: 1/")
}

func TestOnlyNewOptionsNeedARestart(t *testing.T) {
	t.Parallel()
	w := newCluster(t, threeNodes, "")
	w.configure(fourNodes, "")
	w.do("db2", "prepare").succeeds().runs("cp --preserve", "192.0.2.4")
	w.do("db2", "restart").changesNothing()
	w.configure(threeNodes, "GCACHE_SIZE=1G\n")
	w.do("db2", "prepare").succeeds()
	w.expectEvents("start", "")
	w.do("db2", "restart").succeeds()
	w.expectEvents("start", "db2")
}

func TestInit(t *testing.T) {
	t.Parallel()
	w := newMachines(t, threeNodes, "")
	run := func(address string, isForced bool) *process {
		task := Task{Node: "db1", Force: isForced}
		p := &process{machine: w.node("db1"), command: "init", task: task, plan: task.Init(config.File, map[string]string{
			"CLUSTER_NAME": "shop", "NODES": "db1=192.0.2.1 db2=192.0.2.2 db3=192.0.2.3", "ADDRESS": address, "FENCE_AGENT": "fence_ipmilan",
		}, []string{"password=hidden", "db1:ip=2001:db8::1", "db2:ip=2001:db8::2", "db3:ip=2001:db8::3"})}
		w.processes = append(w.processes, p)
		w.run()
		return p.expect(!strings.Contains(list(p.scripts), "hidden"), "no password in the commands")
	}
	run(floatingIP, false).fails("has no prefix length")
	run("nowhere/24", false).fails("ADDRESS")
	run("192.0.2.007/24", false).fails("leading zero")
	run(floatingIP+"/24", false).succeeds()
	s, err := config.Parse(config.File, w.node("db1").Read(config.File), "db1")
	if got := list(s.FenceOptions("db2").Strings()); err != nil || s.Prefix != 24 || got != "password=hidden ip=2001:db8::2 pcmk_host_list=db2" {
		t.Errorf("prefix %d, fence options %q, %v", s.Prefix, got, err)
	}
	run(floatingIP+"/24", false).changesNothing()
	run(floatingIP+"/25", false).fails("exists with other settings")
	run(floatingIP+"/25", true).succeeds().runs("cp --preserve", step.Step{Write: &step.Write{Path: config.File, IsPrivate: true}}.Script())
}

func TestPrepareRequiresRoomForLogs(t *testing.T) {
	t.Parallel()
	w := newMachines(t, threeNodes, withFences)
	w.node("db1").answers["--output=size --"] = state.Result{Stdout: "512000\n"}
	w.node("db1").answers["--output=size,target"] = state.Result{Stdout: "20480 /\n"}
	w.do("db1", "prepare").fails("can fill the file system /")
	if w.node("db1").Stat(state.OptionFile).Exists {
		t.Error("the option file was written")
	}
}
