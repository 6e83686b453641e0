package main

import (
	"strings"
	"testing"
	"time"

	"holdfast/agents/galera/service"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// validate-all returns the same exit statuses as ocf:heartbeat:galera on Debian 12. start succeeds if a
// later monitor can try again. The reason names the parameter, the value and the remedy.
func TestExitCodes(t *testing.T) {
	const none = ocf.Code(-1) // do not run the action
	without := func(what string) func(*fakeNode) {
		return func(n *fakeNode) { n.missing = map[string]bool{what: true} }
	}
	for name, c := range map[string]struct {
		env                            string
		prepare                        func(*fakeNode)
		start, monitor, stop, validate ocf.Code
		reason                         string // of start, or of the monitor of a waiting node
	}{
		"no address": {env: "OCF_RESKEY_wsrep_cluster_address=", start: 0, monitor: 7, stop: 0, validate: 6,
			reason: "wsrep_cluster_address is not set"},
		"address without a node": {env: "OCF_RESKEY_wsrep_cluster_address=gcomm://", start: 0, monitor: 7, stop: 0, validate: 6,
			reason: "lists no node"},
		"not promotable": {env: "OCF_RESKEY_CRM_meta_promoted_max=", start: 6, monitor: 7, stop: 0, validate: 0,
			reason: "galera is not a promotable clone"},
		"binary": {env: "OCF_RESKEY_binary=/no/mariadbd", prepare: without("/no/mariadbd"), start: 0, monitor: 7, stop: 0, validate: 5,
			reason: `binary="/no/mariadbd"`},
		"client": {env: "OCF_RESKEY_client_binary=/no/mysql", prepare: without("/no/mysql"), start: 0, monitor: 7, stop: 0, validate: 5,
			reason: `client_binary="/no/mysql"`},
		"another config": {env: "OCF_RESKEY_config=/no/my.cnf", prepare: without("/no/my.cnf"), start: 0, monitor: 7, stop: 0, validate: 5,
			reason: `config="/no/my.cnf"`},
		"config":  {prepare: without("/etc/mysql/my.cnf"), start: 0, monitor: 7, stop: 0, validate: 5, reason: `config="/etc/mysql/my.cnf"`},
		"datadir": {prepare: without("/var/lib/mysql"), start: 0, monitor: 7, stop: 0, validate: 5, reason: `datadir="/var/lib/mysql"`},
		"user":    {prepare: without("user mysql"), start: 0, monitor: 7, stop: 0, validate: 5, reason: `user="mysql"`},
		"group":   {prepare: without("group mysql"), start: 0, monitor: 7, stop: 0, validate: 5, reason: `group="mysql"`},
		"unit":    {prepare: func(n *fakeNode) { n.noUnit = true }, start: 0, monitor: 7, stop: 0, validate: 5, reason: "mariadb.service is not installed"},
		"node is not listed": {env: "OCF_RESKEY_wsrep_cluster_address=gcomm://db2,db3", start: 0, monitor: 7, stop: 0, validate: 0,
			reason: "db1 is not in wsrep_cluster_address (gcomm://db2,db3)"},
		"only a longer name is listed": {env: "OCF_RESKEY_wsrep_cluster_address=gcomm://db10,db2", start: 0, monitor: 7, stop: 0, validate: 0,
			reason: "db1 is not in"},
		"directory not writable": {prepare: func(n *fakeNode) { n.readOnly = map[string]bool{"/run/mysqld": true} }, start: 0, monitor: 7, stop: 0, validate: 0,
			reason: "user mysql cannot write in /run/mysqld; set pid_file to a path in a directory that mysql owns"},
		"datadir not writable": {prepare: func(n *fakeNode) { n.readOnly = map[string]bool{"/var/lib/mysql": true} }, start: 0, monitor: 7, stop: 0, validate: 0,
			reason: "user mysql cannot write in /var/lib/mysql; run: chown mysql:mysql /var/lib/mysql"},
		"log not writable": {env: "OCF_RESKEY_log=/var/log/mysqld.log", prepare: func(n *fakeNode) { n.readOnly = map[string]bool{"/var/log": true} },
			start: 0, monitor: 7, stop: 0, validate: 0,
			reason: "user mysql cannot write in /var/log; set log_error to a path in a directory that mysql owns"},
		"invalid boolean": {env: "OCF_RESKEY_two_node_mode=perhaps", start: 0, monitor: 7, stop: 0, validate: 6,
			reason: `two_node_mode="perhaps"`},
		"unreadable position": {prepare: func(n *fakeNode) { n.recoverAs = "[ERROR] mariadbd: unknown variable 'x=1'\n" }, start: 0, monitor: none, stop: 0, validate: 0,
			reason: "cannot read the last transaction from the data: unknown variable 'x=1'"},
		"replication is off": {prepare: func(n *fakeNode) { n.recoverAs = "WSREP: skipping position recovery\n" }, start: 0, monitor: none, stop: 0, validate: 0,
			reason: "set wsrep_on=ON"},
		"server already runs": {prepare: func(n *fakeNode) { n.running, n.status = true, mariadb.Status{ClusterStatus: mariadb.NonPrimary} }, start: 0, monitor: 1, stop: 0, validate: 0,
			reason: "was not started by Pacemaker"},
		"no problem": {start: 0, monitor: 7, stop: 0, validate: 0},
	} {
		t.Run(name, func(t *testing.T) {
			for action, want := range map[string]ocf.Code{"start": c.start, "monitor": c.monitor, "stop": c.stop, "validate-all": c.validate} {
				if want == none {
					continue
				}
				s := newSimulation(t)
				if c.prepare != nil {
					c.prepare(s.node("db1"))
				}
				code, reason := s.runAction("db1", action, c.env)
				if code != want {
					t.Errorf("%s: %v, want %v (%s)", action, code, want, reason)
				}
				if action == "start" && code == ocf.Success {
					s.runAction("db1", "monitor", c.env, "OCF_RESKEY_CRM_meta_role=Unpromoted")
					reason = s.node("db1").statusMessage
				}
				if action == "start" && !strings.Contains(reason, c.reason) {
					t.Errorf("start: the reason is %q, want %q in it", reason, c.reason)
				}
				if len(reason) > 128 {
					t.Errorf("%s: Pacemaker truncates the reason, which has %d characters: %s", action, len(reason), reason)
				}
			}
		})
	}
}

func TestMonitorExitCodes(t *testing.T) {
	for name, c := range map[string]struct {
		state  func(*fakeNode)
		want   ocf.Code
		reason string
	}{
		"primary":                         {func(*fakeNode) {}, ocf.RunningPromoted, ""},
		"non-primary":                     {func(n *fakeNode) { n.primary = false }, ocf.ErrGeneric, "db1 is not in the primary component (wsrep_cluster_status=non-Primary)"},
		"hung":                            {func(n *fakeNode) { n.hung = true }, ocf.RunningPromoted, ""},
		"hung for restart_after":          {(*fakeNode).hangUntilRestart, ocf.ErrGeneric, "the server hangs: it has not advanced for 5m0s"},
		"frozen":                          {func(n *fakeNode) { n.hung, n.frozen = true, true }, ocf.ErrGeneric, "was frozen by a signal"},
		"one timeout":                     {func(n *fakeNode) { n.timeouts = 1 }, ocf.RunningPromoted, ""},
		"no free connection for a moment": {func(n *fakeNode) { n.refusedConnections = 3 }, ocf.RunningPromoted, ""},
		"no free connection": {func(n *fakeNode) {
			n.refusedConnections, n.lastWrite = 1<<30, n.s.now.AddDate(1, 0, 0)
			n.letTimePass(time.Hour)
		}, ocf.RunningPromoted, "clients use all connections"},
		"no free connection and no write": {func(n *fakeNode) { n.refusedConnections = 1 << 30; n.letTimePass(time.Hour) }, ocf.RunningPromoted, "clients use all connections"},
		"no free connection and non-primary": {func(n *fakeNode) {
			n.refusedConnections, n.primary, n.lastWrite = 1<<30, false, n.s.now.AddDate(1, 0, 0)
		}, ocf.ErrGeneric, "not in the primary component"},
		"timeout, then no free connection": {func(n *fakeNode) { n.timeouts, n.refusedConnections = 1, 1<<30 }, ocf.RunningPromoted, ""},
		"non-primary for a moment":         {func(n *fakeNode) { n.nonPrimaryAnswers = 3 }, ocf.RunningPromoted, ""},
		"non-primary for a long time":      {func(n *fakeNode) { n.nonPrimaryAnswers = 1 << 30 }, ocf.ErrGeneric, "not in the primary component"},
		"disk full":                        {func(n *fakeNode) { n.freeSpace = 1 << 20 }, ocf.RunningPromoted, "the disk of /var/lib/mysql is full, which can stop all writes"},
		"disk of the binary logs full": {func(n *fakeNode) { n.binaryLogSpace = 1 << 20 }, ocf.RunningPromoted,
			"the disk of /var/lib/mysql-binlog is full, which can stop all writes"},
		"two timeouts":            {func(n *fakeNode) { n.timeouts = 2 }, ocf.RunningPromoted, ""},
		"three timeouts":          {func(n *fakeNode) { n.timeouts = 3 }, ocf.RunningPromoted, ""},
		"crashed":                 {func(n *fakeNode) { n.killServer(); n.result = "signal" }, ocf.NotRunning, "mariadb.service crashed (signal); see"},
		"crashed, still stopping": {func(n *fakeNode) { n.killServer(); n.stopping, n.result = true, "signal" }, ocf.NotRunning, "mariadb.service crashed (signal); see"},
		"stopped, but not by Pacemaker": {func(n *fakeNode) { n.killServer(); n.result = "success" }, ocf.NotRunning,
			"an administrator or a program stopped mariadb.service; use pcs node standby instead"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulation(t)
			s.runPacemaker()
			c.state(s.node("db1"))
			code, reason := s.runAction("db1", "monitor", "OCF_RESKEY_CRM_meta_timeout=3000")
			if code != c.want || !strings.Contains(reason, c.reason) {
				t.Errorf("%v %q, want %v %q", code, reason, c.want, c.reason)
			}
		})
	}
}

// A server outside of mariadb.service prevents the start of the unit. A probe must not report the
// resource as stopped then.
func TestStrayServer(t *testing.T) {
	s := newSimulation(t)
	s.node("db1").strayPID = 4711
	if code, reason := s.runAction("db1", "monitor", "OCF_RESKEY_CRM_meta_interval=0"); code != ocf.ErrGeneric || !strings.Contains(reason, "process 4711") {
		t.Errorf("probe: %v %q", code, reason)
	}
	s.runAction("db1", "start")
	s.runAction("db1", "monitor")
	if shown := s.node("db1").statusMessage; !strings.Contains(shown, "process 4711") {
		t.Errorf("pcs status shows %q", shown)
	}
}

func TestProbeRestoresTheScore(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	delete(s.attrs["db1"], "master-galera")
	if code, _ := s.runAction("db1", "monitor", "OCF_RESKEY_CRM_meta_interval=0"); code != ocf.RunningPromoted {
		t.Fatalf("probe: %v", code)
	}
	if got := s.attrs["db1"]["master-galera"]; got != "100" {
		t.Errorf("score %q", got)
	}
}

func TestActionsAreIdempotent(t *testing.T) {
	s := newSimulation(t)
	for range 2 {
		for _, n := range s.nodes {
			if code, reason := s.runAction(n.name, "start"); code != ocf.Success {
				t.Fatalf("start of %s: %v %s", n.name, code, reason)
			}
			n.role = "Unpromoted"
		}
	}
	for range 2 {
		if code, reason := s.runAction("db3", "promote"); code != ocf.Success || !s.node("db3").running {
			t.Fatalf("promote: %v %s", code, reason)
		}
		s.node("db3").role = "Promoted"
	}
	if s.bootstraps != 1 {
		t.Errorf("bootstrapped %d times", s.bootstraps)
	}
	for _, action := range []string{"demote", "demote", "stop", "stop"} {
		if code, reason := s.runAction("db3", action); code != ocf.Success {
			t.Fatalf("%s: %v %s", action, code, reason)
		}
	}
	if len(s.attrs["db3"]) > 0 {
		t.Errorf("the stopped node still has the attributes %v", s.attrs["db3"])
	}
}

// The exit reason names the invalid setting.
func TestFailedStartNamesTheCause(t *testing.T) {
	s := newSimulation(t)
	s.node("db3").startError = "unknown variable 'no_such_setting=1'"
	for _, n := range s.nodes {
		s.runAction(n.name, "start")
		n.role = "Unpromoted"
	}
	code, reason := s.runAction("db3", "promote")
	if code != ocf.ErrGeneric || reason != "mariadb: unknown variable 'no_such_setting=1'" {
		t.Errorf("%v %q", code, reason)
	}
	if s.node("db3").startOptions.NewCluster {
		t.Error("the option to bootstrap was not deleted")
	}
}

// An agent that is killed during a start leaves the start options behind. With them, a later start could
// bootstrap a second cluster. So these actions delete them.
func TestStartOptionsAreDeleted(t *testing.T) {
	for _, action := range []string{"start", "stop", "demote"} {
		s := newSimulation(t)
		s.node("db1").startOptions = service.StartOptions{NewCluster: true}
		if code, reason := s.runAction("db1", action); code != ocf.Success {
			t.Fatalf("%s: %v %s", action, code, reason)
		}
		if s.node("db1").startOptions.NewCluster {
			t.Errorf("%s does not delete the option to bootstrap", action)
		}
	}
}

func TestBadGrastateIsRecovered(t *testing.T) {
	for name, text := range map[string]string{
		"missing": "", "truncated": "# GALERA saved state\nversion: 2.1\nuu", "zero": "# GALERA saved state\nversion: 2.1\nuuid: 00000000-0000-0000-0000-000000000000\nseqno: -1\nsafe_to_bootstrap: 0\n",
	} {
		s := newSimulation(t)
		n := s.node("db1")
		n.crashServerAt(historyA, 10)
		n.grastate = text
		s.runAction("db1", "start")
		if got := s.attrs["db1"]["galera-position"]; got != historyA+":10" {
			t.Errorf("%s: position %q", name, got)
		}
		if got := s.attrs["db1"]["galera-no-grastate"]; got != "true" {
			t.Errorf("%s: Galera does not guarantee the position, but galera-no-grastate is %q", name, got)
		}
	}
}

// Pacemaker fences a node after a failed stop. So stop must succeed even if /run is full.
func TestStopWithoutSavingState(t *testing.T) {
	s := newSimulation(t)
	s.runPacemaker()
	n := s.node("db1")
	n.stateNotWritable = true
	if code, reason := s.runAction("db1", "stop"); code != ocf.Success || n.running {
		t.Errorf("stop: %v %s, running %v", code, reason, n.running)
	}
}
