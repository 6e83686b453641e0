package main

import (
	"strings"
	"testing"
	"time"

	"holdfast/agents/internal/arbitrator"
	"holdfast/internal/rules/bootstrap"
)

const probeAction = "OCF_RESKEY_CRM_meta_interval=0"

// The arbitrator runs even if a parameter that it does not need is invalid: in standby, after a reboot in
// standby, and while the node waits.
func TestArbitratorRunsDespiteInvalidParameter(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db3")
	n.env["OCF_RESKEY_two_node_mode"] = "perhaps"
	for _, step := range []struct {
		name   string
		before func()
		action string
		env    string
	}{
		{"standby", func() {}, "stop", ""},
		{"reboot in standby", n.reboot, "monitor", probeAction},
		{"start", n.reboot, "start", ""},
	} {
		step.before()
		if s.runAction("db3", step.action, step.env); !n.hasArbitrator {
			t.Errorf("%s: no arbitrator runs", step.name)
		}
	}
}

// A constraint forbids the promotion of the node. So Pacemaker demotes the node, but does not stop it.
func TestDemotedNodeHasArbitrator(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	if s.runAction("db3", "demote"); !s.node("db3").hasArbitrator {
		t.Error("no arbitrator runs")
	}
}

// The shutdown of a large server outlasts its demote. The arbitrator votes meanwhile, with the present option files.
func TestArbitratorVotesDuringShutdown(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db3")
	n.shutdownDuration, n.options = time.Hour, "evs.suspect_timeout=PT5S"
	s.runAction("db3", "demote")
	if got := n.arbitratorSettings; !n.isShuttingDown() || !n.hasArbitrator || got.AwaitsServer || got.ProviderOptions != n.options {
		t.Errorf("shutting down: %v; arbitrator: %v, with %+v", n.isShuttingDown(), n.hasArbitrator, got)
	}
}

// Without a hand-over, the arbitrator starts only after the end of the server.
func TestNoHandOver(t *testing.T) {
	for name, test := range map[string]struct{ env, configError string }{
		"all servers stop":        {env: "OCF_RESKEY_CRM_meta_target_role=Stopped"},
		"the options are unknown": {configError: "timeout"},
	} {
		s := newSimulation(t)
		s.runPacemaker()
		n := s.node("db3")
		n.shutdownDuration, n.configError = time.Hour, test.configError
		if s.runAction("db3", "demote", test.env); !n.isShuttingDown() || n.hasArbitrator || n.arbitratorSettings.AwaitsServer {
			t.Errorf("%s: shutting down: %v; arbitrator: %v, with %+v", name, n.isShuttingDown(), n.hasArbitrator, n.arbitratorSettings)
		}
	}
}

// An administrator changes the option files while the server runs.
func TestOptionsOfArbitrator(t *testing.T) {
	const previous, present = "evs.suspect_timeout=PT0.5S", "evs.suspect_timeout=PT5S"
	for _, test := range []struct{ name, action, configError, want string }{
		{"an orderly shutdown", "demote", "", present},
		{"the files are invalid", "demote", "unknown variable 'x=1'", previous},
		{"stop must not run the server's program", "stop", "", previous},
	} {
		s := newSimulation(t)
		n := s.node("db3")
		n.options = previous
		s.runPacemaker()
		n.options, n.configError = present, test.configError
		if s.runAction("db3", test.action); !n.hasArbitrator || n.cachedOptions != test.want {
			t.Errorf("%s: the arbitrator runs (%v) with %q, want %q", test.name, n.hasArbitrator, n.cachedOptions, test.want)
		}
	}
}

// A node in standby is rebooted, and its option files cannot be read, so the arbitrator cannot start. No
// monitor runs there, so only the node attribute shows this.
func TestMissingVoteIsShown(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db3")
	n.reboot()
	n.configError = "the server cannot read its configuration: unknown variable 'x=1'"
	s.runAction("db3", "monitor", probeAction)
	shown := s.attrs["db3"]["galera-state"]
	if n.hasArbitrator || !strings.Contains(shown, "no vote") || !strings.Contains(shown, "unknown variable 'x=1'") {
		t.Fatalf("the arbitrator runs (%v), or galera-state is %q", n.hasArbitrator, shown)
	}
	s.attrs["db3"] = map[string]string{} // Pacemaker is restarted
	if s.runAction("db3", "monitor", probeAction); s.attrs["db3"]["galera-state"] != shown {
		t.Error("the probe after a restart of Pacemaker does not set galera-state again")
	}
	n.configError = ""
	s.runAction("db3", "monitor", probeAction) // pcs resource refresh
	if shown := s.attrs["db3"]["galera-state"]; !n.hasArbitrator || shown != "" {
		t.Errorf("no arbitrator runs, or galera-state is still %q", shown)
	}
}

// garbd is missing on a node in standby, so the loss of another node would stop the service. With two nodes, the arbitrator
// never runs.
func TestMissingProgramOfArbitratorIsShown(t *testing.T) {
	for address, want := range map[string]string{
		"gcomm://db1,db2,db3": "no vote in Galera: galera-arbitrator-4 is not installed; correct this, then run: pcs resource refresh",
		"gcomm://db1,db3":     "",
	} {
		s := newSimulation(t)
		s.runPacemaker()
		n := s.node("db3")
		n.missing = map[string]bool{arbitrator.Program: true}
		s.runAction("db3", "stop", "OCF_RESKEY_wsrep_cluster_address="+address)
		if shown := s.attrs["db3"]["galera-state"]; shown != want {
			t.Errorf("%s: galera-state is %q, want %q", address, shown, want)
		}
		n.missing = nil
		s.runAction("db3", "monitor", probeAction) // pcs resource refresh
		if shown := s.attrs["db3"]["galera-state"]; !n.hasArbitrator || shown != "" {
			t.Errorf("%s: no arbitrator runs, or galera-state is still %q", address, shown)
		}
	}
}

// If start cannot start the arbitrator, the monitors of the waiting node try again.
func TestWaitingNodeRetriesArbitrator(t *testing.T) {
	s, n := twoOfThree(t)
	n.stopServerAt("bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb", 900, true) // data of another cluster, so the node waits
	n.configError = "the server cannot read its configuration: unknown variable 'x=1'"
	s.runPacemaker()
	if n.hasArbitrator || n.role != "Unpromoted" {
		t.Fatalf("db3 has an arbitrator, or does not wait:\n%s", s)
	}
	n.configError = ""
	if s.runPacemaker(); !n.hasArbitrator || s.attrs["db3"]["galera-state"] != "" {
		t.Errorf("no arbitrator runs, or galera-state still shows this:\n%s", s)
	}
	n.grastate, n.innodb = "", bootstrap.NoPosition()
	s.runPacemaker()
	s.checkAllPromoted()
}

// The monitors of a waiting node start no second arbitrator, and none if garbd is not installed.
func TestMonitorStartsMissingArbitratorOnly(t *testing.T) {
	for _, garbd := range []bool{true, false} {
		s, n := twoOfThree(t)
		n.missing = map[string]bool{arbitrator.Program: !garbd}
		n.stopServerAt("bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb", 900, true) // data of another cluster, so the node waits
		s.runPacemaker()
		before := n.arbitratorStarts
		for range 3 {
			s.runAction("db3", "monitor")
		}
		if n.arbitratorStarts != before {
			t.Errorf("garbd installed: %v: three monitors start %d arbitrators", garbd, n.arbitratorStarts-before)
		}
	}
}
