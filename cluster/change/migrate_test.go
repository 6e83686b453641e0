package change

import (
	"regexp"
	"strings"
	"testing"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
)

const oldValues = "TOLERATED_PAUSE=0\nEARLY_TAKEOVER=no\nALLOW_NON_INNODB=yes\nDRAIN_TIMEOUT=0\n"

// newOldCluster returns a cluster with oldValues, whose servers report no views. Its nodes now have these settings.
func newOldCluster(t *testing.T, settings string) *world {
	t.Helper()
	w := newCluster(t, threeNodes, withFences+oldValues)
	w.totem = plan.Totem(w.settings)
	w.onAll(func(m *machine) {
		m.write(state.OptionFile, regexp.MustCompile(`(?m)^wsrep_notify_cmd.*\n`).ReplaceAllString(m.Read(state.OptionFile), ""))
		m.startServer()
	})
	w.run()
	w.configure(threeNodes, withFences+settings)
	w.log = nil
	return w
}

func (w *world) pending(node string) string {
	o := w.node(node).observe()
	c, _ := o.Cluster()
	return plan.Pending(w.settings, o, c)
}

// expectMigrated compares the agents' parameters, Corosync's token and the mode of the servers.
func (w *world) expectMigrated(pause, takeover, drain, token, mode string) {
	w.t.Helper()
	server, vip := w.resources[state.Galera].parameters, w.resources[state.VIP].parameters
	for _, m := range w.machines {
		got := list([]string{server["tolerated_pause"], vip["early_takeover"], vip["drain_timeout"], m.observe().Corosync().Value("token"), m.server.mode, w.pending(m.name)})
		if want := list([]string{pause, takeover, drain, token, mode, ""}); got != want || !m.server.hasNotify {
			w.t.Fatalf("%s has %q, want %q\n%s", m.name, got, want, w.transcript())
		}
	}
	w.expectClean()
}

func TestMigrate(t *testing.T) {
	t.Parallel()
	w := newOldCluster(t, "")
	if got := w.pending("db2"); !strings.Contains(got, "Corosync's token") || !strings.Contains(got, "wsrep_mode of db1 db2 db3") || !strings.HasSuffix(got, "run: holdfast-cluster migrate") {
		t.Errorf("pending: %s", got)
	}
	dry := w.do("db2", "migrate --dry-run").succeeds().
		runs("pcs node standby db2", "wsrep_notify_cmd", "SET GLOBAL wsrep_mode", "early_takeover=true", "cib-push", "totem token=1000")
	dry.expect(dry.hasChanged && len(w.log) == 0, "a change that is only printed")
	w.do("db2", "migrate").succeeds()
	w.expectMigrated("5", "true", "500", "1000", plan.Mode)
	w.expectEvents("start", "db2 db3 db1")
	if log := strings.Join(w.log, "\n"); strings.Index(log, "wsrep_mode") < strings.LastIndex(log, "start") {
		t.Errorf("a server got the mode while another one could return to its old files:\n%s", log)
	}
	w.do("db3", "migrate --dry-run").changesNothing()
	w.do("db3", "migrate").changesNothing().prints("nothing to do")

	// The way back needs no restart, and shortens the timeouts before the takeover ends.
	w.configure(threeNodes, withFences+oldValues)
	w.log = nil
	w.do("db1", "migrate --dry-run").succeeds().runs("totem token=400", "cib-push")
	w.do("db1", "migrate").succeeds()
	w.expectMigrated("0", "false", "0", "400", "")
	w.expectEvents("start", "")
}

func TestMigrateKeepsValuesThatAreSet(t *testing.T) {
	t.Parallel()
	w := newOldCluster(t, oldValues)
	w.do("db1", "migrate").succeeds()
	w.expectMigrated("0", "false", "0", "400", "")
}

func TestMigrateIsInterruptedAfterEachStep(t *testing.T) {
	t.Parallel()
	for name, f := range map[string]struct {
		node string
		hit  fault
	}{"kill": {"db1", kill}, "power cut": {"db2", cutPower}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			atEachStep(t, f.node, f.hit, 10, func(t *testing.T, arm func(*world)) {
				w := newOldCluster(t, "")
				arm(w)
				w.operate(w.start("db3", "migrate"))
				w.expectMigrated("5", "true", "500", "1000", plan.Mode)
			})
		})
	}
}

func TestMigrateStopsBeforeAnyChange(t *testing.T) {
	t.Parallel()
	for want, prepare := range map[string]func(*machine){
		"Holdfast is older on db3":                  func(m *machine) { m.isOlder = true },
		"service does not answer on db3":            func(m *machine) { m.setState(state.Service, "inactive") },
		"db3 is offline; migrate needs every node":  (*machine).stopPacemaker,
		"the server is not promoted on db3":         func(m *machine) { m.isBroken = true },
		"db3 reports no valid":                      func(m *machine) { m.write(config.File, "NODES=") },
		"different values for ALLOW_NON_INNODB":     func(m *machine) { m.write(config.File, m.settingsText+"ALLOW_NON_INNODB=yes\n") },
		"shop.log (MyISAM)":                         func(m *machine) { m.hasLocalTable = true },
		"a node is fenced before TOLERATED_PAUSE=5": func(m *machine) { m.configure(threeNodes, withFences+"TOKEN=400\nCONSENSUS=300\n") },
		"first install Holdfast 0.3 on all nodes":   func(m *machine) { delete(m.resources[state.Galera].parameters, "fresh_reads") },
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			w := newOldCluster(t, "")
			prepare(w.node("db3"))
			w.run()
			p := w.do("db1", "migrate").fails(want)
			p.expect(len(p.scripts) == 0, "no command")
		})
	}
}

// The other commands keep a cluster that is not migrated safe.
func TestBeforeMigrate(t *testing.T) {
	t.Parallel()
	w := newOldCluster(t, "")
	p := w.do("db1", "setup")
	w.pass(joinLimit)
	p.fails("Corosync keeps its short timeouts").fails("run: holdfast-cluster migrate")
	w.expectEvents("push", "")

	w.do(threeNodes, "prepare").succeeds()
	w.do("db1", "restart --all").succeeds()
	w.do("db1", "setup").succeeds().runs("cib-push", "totem token=1000")
	if got := w.pending("db1"); w.node("db2").server.mode != "" || !strings.Contains(got, "in the option file of db1 db2 db3, wsrep_mode of db1 db2 db3;") {
		t.Errorf("db2 has the mode %q; pending: %s", w.node("db2").server.mode, got)
	}
	w.configure(fourNodes, withFences)
	w.install("db4")
	w.do("db4 db1", "add db4").fails("the servers still accept tables that are not InnoDB")

	w.configure(threeNodes, withFences)
	w.log = nil
	w.do("db1", "migrate").succeeds()
	w.expectEvents("start", "")
}
