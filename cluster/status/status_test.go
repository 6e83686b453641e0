package status_test

import (
	"encoding/json"
	"net/netip"
	"strings"
	"testing"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
	"holdfast/cluster/status"
	"holdfast/internal/rules/backupstatus"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/verdict"
)

type machine = statetest.Machine

const (
	serving = "Clients can commit at 192.168.205.70 on db2, "
	safe    = serving + "and the cluster would survive the loss of any node."
	atRisk  = serving + "but the cluster may not survive the loss of another node: "
	cannot  = "Clients cannot commit: "
)

func printStatus(s status.Status) string {
	var text strings.Builder
	s.Print(&text)
	return text.String()
}

func withBackup(m *machine, node string, age time.Duration) {
	made := m.Time.Add(-age)
	m.Peers[node].Backup = &backupstatus.Status{Newest: "full-" + node, NewestTime: made, LateAfter: made.Add(26 * time.Hour)}
}

func TestHealthyCluster(t *testing.T) {
	m := statetest.Healthy(t)
	m.AddReader("192.168.205.81", "db3")
	m.WriteSettings("READERS=192.168.205.81")
	withBackup(m, "db2", 50*time.Hour)
	withBackup(m, "db3", 3*time.Hour)
	const want = safe + `

NODE  ROLE      FITNESS  POSITION  QUEUE  VOTE    FLOATING IPS
db1   promoted  good     42        3      server  -
db2   promoted  good     42        3      server  192.168.205.70
db3   promoted  good     42        3      server  192.168.205.81

NODE  HOLDFAST  MARIADB   GALERA   PACEMAKER  CERTIFICATE  RESTART
db1   0.2       10.11.14  26.4.23  2.1.5      2027-04-15   -
db2   0.2       10.11.14  26.4.23  2.1.5      2027-04-15   -
db3   0.2       10.11.14  26.4.23  2.1.5      2027-04-15   -

Change:        none
Last incident: none in 30 days
Backup:        full-db3, proven, 3 h old
`
	s := status.Read(m.Observe())
	if got := printStatus(s); got != want || s.Level != verdict.OK {
		t.Errorf("%s:\n%s\nwant\n%s", s.Level, got, want)
	}
	if text, err := json.Marshal(s); err != nil || !strings.Contains(string(text), `"can_commit":true,"survives_loss":true,"quorum":true,"waits":[],"warnings":[]`) {
		t.Errorf("%v: %s", err, text)
	}
}

func publishes(node string, level fitness.Level, cause fitness.Cause, reason string) func(*machine) {
	return func(m *machine) {
		attributes := m.Nodes[node].Attributes
		attributes["galera-fitness"], attributes["galera-state"] = fitness.Value{Level: level, Cause: cause, Since: m.Time}.String(), reason
	}
}

func withDB3InStandby(members ...string) func(*machine) {
	return func(m *machine) {
		m.Nodes["db3"] = &statetest.Node{State: `online="true" standby="true"`}
		m.Peers["db3"] = &state.Report{Node: "db3", ServerError: state.ErrServerDown.Error(), IsServerSilent: true}
		m.SetMembers(members...)
		m.Nodes["db1"].Attributes["vip-takeover"] = "1"
	}
}

func lose(m *machine, node, nodeState string) {
	m.Nodes[node] = &statetest.Node{State: nodeState}
	delete(m.Peers, node)
}

func bans(nodes ...string) func(*machine) {
	return func(m *machine) {
		for _, node := range nodes {
			m.More += `<bans><ban id="cli-ban" resource="vip" node="` + node + `" weight="-1000000" promoted-only="false"/></bans>`
		}
	}
}

// waitsForDB3 is the state after Corosync has lost db3, which had the floating IP, while its fencing fails.
func waitsForDB3(m *machine) {
	lose(m, "db3", `online="false" unclean="true"`)
	m.Nodes["db3"].Role, m.Nodes["db2"].Attributes["vip-waiting"] = "Promoted", "holder:db3"
	// Pacemaker lists the resource on both nodes, in any order.
	m.Holders["vip"], m.More = "db3", `<resources><resource id="vip" role="Started" active="true" managed="true"><node name="db2"/></resource></resources>`
}

// lacksSuccessor also writes a new verdict of the service, which may have noticed that.
func lacksSuccessor(m *machine, isNoticed bool) {
	delete(m.Nodes["db3"].Attributes, "vip-takeover")
	m.SetSimulation("vip", "db3")
	published := status.Published{LacksSuccessor: isNoticed}
	published.Time, published.Level = m.Time, verdict.OK
	text, _ := json.Marshal(published) // it has only plain values
	m.Write(verdict.File, string(text))
}

func fencings(m *machine, first, second string) {
	m.More = `<fence_history><fence_event target="db3" status="pending"/><fence_event target="db3" status="` + second + `" completed="2027-01-05 11:59:00Z"/>
<fence_event target="db3" status="` + first + `" completed="2027-01-05 09:00:00Z"/></fence_history>`
}

func failcount(m *machine, count string) {
	m.More = `<node_history><node name="db3"><resource_history id="galera" migration-threshold="3" fail-count="` + count + `"/></node></node_history>`
}

func disable(m *machine) {
	clear(m.Greetings)
	delete(m.Holders, "vip")
	m.Replace(&m.CIB, `<nvpair name="promotable"`, statetest.Pairs("target-role=Stopped")+`<nvpair name="promotable"`)
}

// TestPlannedAbsence: the alerts wait longer for a node on which an operator works.
func TestPlannedAbsence(t *testing.T) {
	const planned, unplanned = 30 * time.Minute, 3 * time.Minute
	for _, test := range []struct {
		node, properties string
		want             time.Duration
	}{
		{`online="false"`, "", unplanned},
		{`online="false" standby="true"`, "", planned},
		{`online="false"`, "holdfast-turn=db3,holdfast-change=upgrade", planned},
		{`online="false"`, "holdfast-turn=db3,holdfast-change=upgrade,holdfast-stopped=yes", unplanned},
		{`online="false"`, "holdfast-turn=db2,holdfast-change=upgrade", unplanned},
		{`online="false"`, "holdfast-turn=db2,holdfast-change=replace db3", planned},
	} {
		m := statetest.Healthy(t)
		lose(m, "db3", test.node)
		if m.Peers["db2"].IsChanging = true; test.properties != "" {
			m.SetProperties(strings.Split(test.properties, ",")...)
		}
		if p := status.Read(m.Observe()).Problems; len(p) < 2 || p[0].Patience != test.want || p[len(p)-1].Patience != test.want {
			t.Errorf("%+v: %+v", test, p)
		}
	}
}

func TestFloatingIPsInJSON(t *testing.T) {
	const begin = `[{"resource":"vip","address":"192.168.205.70",`
	for want, change := range map[string]func(*machine){
		`"holder":"db2","successor":"db3"}]`: func(*machine) {},
		`"holder":"db3","waiting":{"node":"db2","last_holder":"db3","reason":"db3 may still serve it","remedy":"repair fencing`: waitsForDB3,
		`"waiting":{"node":"db2","reason":"its server`: func(m *machine) { m.Nodes["db2"].Attributes["vip-waiting"] = "server" },
	} {
		m := statetest.Healthy(t)
		change(m)
		if text, err := json.Marshal(status.Read(m.Observe()).FloatingIPs); err != nil || !strings.HasPrefix(string(text), begin+want) {
			t.Errorf("%v: %s\nwant %s", err, text, begin+want)
		}
	}
}

func TestVerdict(t *testing.T) {
	const waits = "the floating IP waits on db2, because db3 may still serve it."
	turn := func(m *machine) { m.SetProperties("holdfast-turn=db3", "holdfast-change=upgrade") }
	request := func(m *machine, db3 string) {
		m.SetProperties("holdfast-request=restart --force", "holdfast-request-id=7", "holdfast-request-on-db1=done", "holdfast-request-on-db2=pending", "holdfast-request-on-db3="+db3)
	}
	for _, test := range []struct {
		name    string
		change  func(*machine)
		exit    int
		summary string
		later   string // a part of the other lines, with single blanks
	}{
		{"standby with an arbitrator", withDB3InStandby("db1", "db2", "arbitrator-db3"), 1, safe, "db3 standby - - - arbitrator -"},
		{"standby without one", withDB3InStandby("db1", "db2"), 1, atRisk + "Galera has only 2 vote(s).", "Warning: db3 does not serve: standby"},
		{"lost node", func(m *machine) { lose(m, "db3", `online="false" unclean="true"`); m.SetMembers("db1", "db2") },
			1, atRisk + "only 2 of 3 nodes are online.", "db3 unclean - - - none -"},
		{"no quorum", func(m *machine) {
			lose(m, "db2", `online="false"`)
			lose(m, "db3", `online="false"`)
			m.LacksQuorum = true
			m.EditServer("\tPrimary", "\tnon-Primary")
		}, 2, "Clients cannot commit on the nodes that db1 reaches: they have no quorum.", "db1 promoted unfit 42 3 unknown"},
		{"Pacemaker is stopped", func(m *machine) { delete(m.Units, state.Pacemaker) },
			3, "It is unknown whether clients can commit: Pacemaker does not answer on db1. Run this as root, or on another node.", ""},

		{"unfit holder", publishes("db2", fitness.Unfit, fitness.Locked, "a global read lock"), 2, cannot + "on db2, a global read lock.", "Warning: db2 is unfit"},
		{"flag of the first release", func(m *machine) { m.Nodes["db2"].Attributes["galera-unfit"] = "true" }, 2, cannot + "on db2, the server is unfit.", ""},
		{"stalled holder", publishes("db2", fitness.Usable, fitness.FlowControl, "writes wait"), 2, cannot + "on db2, writes wait.", "db2 promoted usable"},
		{"stall on another node", publishes("db3", fitness.Usable, fitness.SchemaChange, "writes wait"), 2, cannot + "on db3, writes wait.", ""},
		{"stall of an excluded node", func(m *machine) {
			publishes("db3", fitness.Usable, fitness.FlowControl, "writes wait")(m)
			delete(m.Peers, "db3")
			m.SetMembers("db1", "db2")
		}, 1, atRisk + "Galera has only 2 vote(s).", "db3 promoted unfit"},
		{"stall of a desynced node", func(m *machine) {
			publishes("db3", fitness.Usable, fitness.LongWriteSet, "writes wait")(m)
			m.Peers["db3"].Server.State = "Donor/Desynced"
		}, 0, safe, "db3: writes wait"},
		{"locked node with an old view", func(m *machine) {
			publishes("db3", fitness.Unfit, fitness.Locked, "locked")(m)
			m.Peers["db3"].Server.Members, m.Peers["db3"].Server.Seqno = []string{"db1", "db3"}, 1
		}, 1, safe, "Warning: db3 is unfit"},
		{"holder has not noticed its exclusion", func(m *machine) {
			m.Peers["db3"].Server.Members, m.Peers["db3"].Server.Seqno = []string{"db1", "db3"}, 43
		}, 2, cannot + "on db2, the server is not in the primary component.", ""},
		{"holder is a donor", publishes("db2", fitness.Usable, fitness.Desynced, "donor"), 0, safe, "db2: donor"},
		{"holder without a free connection", publishes("db2", fitness.Usable, fitness.NoConnection, "full"), 2, cannot + "the server of db2 has no free connection.", ""},
		// In these cases, the agent has not published the problem yet.
		{"frozen holder", func(m *machine) {
			delete(m.Peers, "db2")
			m.SetMembers("db1", "db3")
			m.Peers["db3"].Addresses = []netip.Addr{}
		}, 2, cannot + "on db2, the server is not in the primary component.", ""},
		{"silent holder", func(m *machine) {
			m.Peers["db2"] = &state.Report{Node: "db2", ServerError: "the server does not answer", IsServerSilent: true}
		}, 2, cannot + "on db2, the server does not answer.", ""},
		{"no backups", func(m *machine) { m.Write(config.File, statetest.Example("BACKUP_STORE=")); m.CopyToPeers() },
			1, safe, "Warning: Holdfast makes no backups"},
		{"read-only holder", func(m *machine) { m.Peers["db2"].Server.IsReadOnly = true }, 2, cannot + "on db2, the server is read-only.", ""},
		{"holder is not ready", func(m *machine) { m.Peers["db2"].Server.IsReady, m.Peers["db2"].Server.State = false, "Joining" }, 2, cannot + "on db2, the server is not a synced member of the primary component (Joining).", ""},
		{"demoted holder", func(m *machine) { m.Nodes["db2"].Role = "Unpromoted"; delete(m.Peers, "db2") }, 2, cannot + "on db2, the server is not promoted.", ""},
		{"no greeting", func(m *machine) { clear(m.Greetings) }, 2, cannot + "no server answers on 192.168.205.70 port 3306.", ""},
		{"refusal", func(m *machine) { m.Greetings["192.168.205.70 3306"] = "\x17\x00\x00\x00\xff\x10\x04Too many" }, 2, cannot + "the server of db2 has no free connection.", ""},

		{"stopped floating IP", func(m *machine) { delete(m.Holders, "vip"); clear(m.Greetings) }, 2, cannot + "no node has the floating IP.", ""},
		{"only a reader", func(m *machine) {
			m.Replace(&m.CIB, `"vip" type="IPaddr2"`, `"other" type="Dummy"`)
			m.AddReader("192.168.205.81", "db1")
		}, 2, cannot + "no node has the floating IP.", ""},
		{"another address of the operator", func(m *machine) {
			m.Replace(&m.CIB, "<resources>", `<resources><primitive id="web" type="IPaddr2"/>`)
			m.Holders["web"] = "db1"
		}, 0, safe, ""},
		{"floating IP with another name", func(m *machine) {
			m.Replace(&m.CIB, `"vip"`, `"address"`)
			delete(m.Files, config.File)
			m.Holders["address"], m.Nodes["db3"].Attributes["address-takeover"] = "db2", "1"
		}, 0, safe, ""},
		{"stopped reader", func(m *machine) { m.AddReader("192.168.205.81", "db1"); m.Roles["reader-192.168.205.81"] = "Starting" },
			1, safe, "Warning: no node has the floating IP 192.168.205.81"},
		{"last holder serves", waitsForDB3, 1, "Clients can commit at 192.168.205.70 on db3, but the cluster may not survive the loss of another node: " + waits,
			"db2 promoted good 42 3 server - db3 unclean - - - server 192.168.205.70"},
		{"last holder is excluded", func(m *machine) { waitsForDB3(m); m.SetMembers("db1", "db2") }, 2, cannot + waits, "or switch db3 off, and then run: pcs stonith confirm db3"},
		{"last holder does not answer", func(m *machine) { waitsForDB3(m); clear(m.Greetings) }, 2, cannot + "no server answers on 192.168.205.70 port 3306.",
			"Warning: the floating IP 192.168.205.70 waits on db2, because db3 may still serve it; repair fencing"},
		{"waiting for the server", func(m *machine) { m.Nodes["db2"].Attributes["vip-waiting"] = "server" },
			2, cannot + "the floating IP waits on db2, because its server is not ready for clients.", "pcs resource ban vip db2"},
		{"waiting reader", func(m *machine) {
			m.AddReader("192.168.205.81", "db1")
			m.Nodes["db1"].Attributes["reader-192.168.205.81-waiting"] = "server"
		}, 1, safe, "Warning: the floating IP 192.168.205.81 waits on db1"},
		{"fencing of an online node", func(m *machine) { m.Nodes["db3"].State = `online="true" unclean="true"` },
			1, atRisk + "Pacemaker has not fenced db3 yet.", "pcs stonith confirm db3"},
		{"no successor", func(m *machine) { delete(m.Nodes["db3"].Attributes, "vip-takeover"); m.SetSimulation("vip", "db3") },
			1, safe, "Warning: the floating IP 192.168.205.70 has no successor for an early takeover, because Pacemaker would choose db3"},
		{"stopped takeover service", func(m *machine) { delete(m.Units, "holdfast-takeover.service") }, 1, safe, "run: systemctl start holdfast-takeover.service"},
		{"successor is missing after a move", func(m *machine) { lacksSuccessor(m, false) }, 0, safe, ""},
		{"successor is missing for long", func(m *machine) { lacksSuccessor(m, true) }, 1, safe, "has no successor"},
		{"frozen takeover service", func(m *machine) { m.Write(verdict.AliveFile, "") }, 1, safe, "holdfast-takeover.service hangs on db1"},
		{"frozen Corosync", func(m *machine) { m.HasSilentCorosync = true; clear(m.Peers) },
			3, "It is unknown whether clients can commit: Corosync does not answer on db1, so the state of the other nodes is old.", "Waiting for Corosync on db1"},
		{"lease", func(m *machine) {
			m.HasSilentCorosync, m.IPs = true, []netip.Addr{netip.MustParseAddr("192.168.205.70")}
			clear(m.Peers)
			m.SetMembers("db1", "db3")
		}, 1, "Clients can commit at 192.168.205.70 on db1, but the cluster may not survive the loss of another node: Galera has only 2 vote(s).", "db1 has taken the floating IP"},
		{"failed fencing", func(m *machine) {
			m.Nodes["db3"].State = `online="true" unclean="true"`
			fencings(m, "success", "failed")
		},
			1, atRisk + "the fencing of db3 has failed.", "Waiting for the fencing of db3, which has failed; repair fencing"},
		{"repaired fencing", func(m *machine) {
			m.Nodes["db3"].State = `online="true" unclean="true"`
			fencings(m, "failed", "success")
		},
			1, atRisk + "Pacemaker has not fenced db3 yet.", ""},
		{"failcount", func(m *machine) { m.Nodes["db3"].Role = ""; failcount(m, "INFINITY") }, 1, safe, "Waiting for the failures of galera on db3 to expire; to try again at once, run: pcs resource cleanup. NODE"},
		{"low failcount", func(m *machine) { failcount(m, "2") }, 0, safe, "^NODE"},
		{"disabled", disable, 2, cannot + "no node has the floating IP.", "run: pcs resource enable galera-clone"},
		{"killed restore", func(m *machine) { disable(m); m.Peers["db3"].Restore = verdict.Restore{Kind: "cluster"} },
			2, cannot + "no node has the floating IP.",
			"^Waiting for the restore on db3; on db3, run holdfast-backup restore cluster --yes to finish it, " +
				"or holdfast-backup undo --yes for the old data. NODE"},
		{"running restore", func(m *machine) {
			disable(m)
			m.Write(state.RestoreFile, `{"kind": "cluster", "step": "replacing"}`)
			m.Locked = []string{state.BackupLockFile}
		}, 2, cannot + "no node has the floating IP.",
			"^Waiting for the restore on db1; it still runs, and starts the servers by itself. NODE"},
		{"the node of a restore is off", func(m *machine) { disable(m); m.SetProperties("holdfast-backup=db3"); delete(m.Peers, "db3") },
			2, cannot + "no node has the floating IP.", "may have disabled; start db3, and run there: holdfast-backup status. NODE"},
		{"killed restore of a node", func(m *machine) { withDB3InStandby("db1", "db2")(m); m.Peers["db3"].Restore.Kind = "node" },
			1, atRisk + "Galera has only 2 vote(s).", "^Waiting for the restore on db3; on db3, run holdfast-backup restore node --yes"},
		{"restore killed before the stop", func(m *machine) { m.Write(state.RestoreFile, `{"kind": "cluster", "step": "prepared"}`) },
			1, safe, "Warning: the restore on db1 was interrupted;"},
		{"finished restore", func(m *machine) { m.Write(state.RestoreFile, `{"kind": "cluster", "step": "finished"}`) }, 0, safe, ""},
		{"standby of a change", func(m *machine) { withDB3InStandby("db1", "db2")(m); turn(m) },
			1, atRisk + "Galera has only 2 vote(s).", "^Waiting for the end of holdfast-cluster upgrade;"},
		{"full /run", func(m *machine) { m.Write("/run", statetest.NoRoom) }, 1, safe, "Warning: there is no room in /run on db1"},
		{"full /run of a peer", func(m *machine) { m.Peers["db3"].FullDirectories = []string{"/run", "/tmp"} },
			1, safe, "in /run and /tmp on db3"},
		{"quotes in a reason", func(m *machine) {
			m.Nodes["db3"].Role = ""
			m.More = `<failures><failure op_key="galera_start_0" node="db3" exitreason="&amp;quot;a&amp;quot; isn&amp;apos;t"/></failures>`
		}, 1, safe, `(start failed on db3: "a" isn't)`},
		{"bad link", func(m *machine) { m.Nodes["db3"].Attributes["holdfast-link"] = "it loses packets" }, 1, safe, "Warning: db3: it loses packets"},
		{"one ban", bans("db1"), 0, safe, ""},
		{"two bans", bans("db1", "db3"), 1, atRisk + "no other node can take the floating IP.", ""},
		{"unfit peer", publishes("db3", fitness.Unfit, fitness.DiskFull, "the disk is full"), 1, safe, "db3: the disk is full"},
		{"maintenance", func(m *machine) { m.IsUnmanaged = true }, 1, atRisk + "Pacemaker does not manage the servers or the floating IP.", ""},
		{"node in maintenance", func(m *machine) { m.Nodes["db3"].State = `online="true" maintenance="true"` }, 1, safe, "db3 does not serve: maintenance"},
		{"stopped fence device", func(m *machine) { delete(m.Holders, "fence-db3") }, 1, atRisk + "Pacemaker cannot fence db3.", ""},
		{"deleted fence device", func(m *machine) { m.Replace(&m.CIB, `"fence-db2"`, `"other"`); delete(m.Holders, "fence-db2") }, 1, atRisk + "Pacemaker cannot fence db2.", ""},
		{"disabled fencing", func(m *machine) {
			m.Replace(&m.CIB, `name="stonith-enabled" value="true"`, `name="stonith-enabled" value="false"`)
		}, 1, atRisk + "Pacemaker cannot fence db1 and db2 and db3.", ""},

		{"running change", func(m *machine) { turn(m); m.Peers["db3"].IsChanging = true }, 0, safe, "Change: upgrade, db3 has the turn Last"},
		{"change of the released program", func(m *machine) { turn(m); delete(m.Peers, "db3") }, 1, safe, "Change: upgrade, db3 has the turn Last"},
		{"killed change", turn, 1, safe, "it was interrupted; repeat it on db3, or run: holdfast-cluster abort"},
		{"stopped change", func(m *machine) { turn(m); delete(m.Peers, "db3"); m.SetProperties("holdfast-stopped=yes") }, 1, safe, "Warning: holdfast-cluster upgrade needs an operator"},
		{"request", func(m *machine) {
			turn(m)
			request(m, "pending")
			m.Peers["db3"].Progress = state.Progress{Request: "7", Messages: []string{"begun", "db3 is in standby"}}
		}, 0, safe, "Change: restart --all, db1 done, db2 pending, db3 has the turn: db3 is in standby"},
		{"failed request", func(m *machine) { request(m, "failed") }, 1, safe, "db3 failed: it has failed on db3;"},

		{"old backup", func(m *machine) { withBackup(m, "db2", 72*time.Hour) }, 1, safe, "Warning: the newest proven backup (tested by a restore) is too old: 3 days"},
		{"no proven backup", func(m *machine) { m.Write(backupstatus.StatusFile, "{}") }, 1, safe, "Backup: no proven backup"},
		{"certificate", func(m *machine) { m.WriteCertificate(state.PublicCertificateFile, 20) }, 1, safe, "Warning: the certificate of db1 expires on 2027-01-25"},
		{"pending restart", func(m *machine) { m.WriteOptions(statetest.LaterFile); m.Touch(statetest.LaterFile) }, 0, safe, "db1: " + statetest.LaterFile + " has changed"},
		{"prepared, but not restarted", func(m *machine) { m.Touch(state.OptionFile) }, 1, safe, "differs from the settings in the running server of db1;"},
		{"changed setting", func(m *machine) { m.Write(config.File, statetest.Example("TOLERATED_PAUSE=9")) }, 1, safe, "or run: holdfast-cluster migrate"},
		{"peer differs", func(m *machine) { m.Peers["db3"].Differences = []string{"wsrep_mode"} }, 1, safe, "differs from the settings in wsrep_mode of db3;"},
		{"invalid settings", func(m *machine) { m.Write(config.File, statetest.Example("JOIN=soon")) }, 1, safe, "Warning: JOIN=soon"},
		{"not encrypted", func(m *machine) {
			m.Write(config.File, statetest.Example("ENCRYPTION"))
			m.Write(state.OptionFile, "")
			m.Write(state.OptionFile, plan.NewOptionFile(statetest.Settings(t), m.Observe(), plan.Plain))
		}, 1, safe, "Warning: the replication is not encrypted yet; run: holdfast-cluster encrypt --all"},
		{"refused login", func(m *machine) { m.Fail(state.ServerQuery, "ERROR 1045") }, 1, safe, "Warning: the state of the server of db1 is unknown: ERROR 1045"},
		{"node without a report", func(m *machine) { delete(m.Peers, "db2") }, 1, safe, "db2: no report; it needs Corosync"},
		{"no server reports", func(m *machine) { clear(m.Peers); m.Fail(state.ServerQuery, "ERROR 1045") }, 1, atRisk + "no server has reported the votes in Galera.", ""},
		{"no crmbridge", func(m *machine) { m.Missing = []string{"crmbridge"} }, 0, safe, "Last incident: unknown, because holdfast-crmbridge is not installed"},
		{"crmbridge fails", func(m *machine) { m.Fail("crmbridge history", "") }, 0, safe, "Last incident: unknown; see crmbridge history"},
		{"finished incident", func(m *machine) {
			m.Print("crmbridge history", `[{"id":"a","cause":{"kind":"node-lost","node":"db3"},"begin":{"at":"2027-01-04T10:00:00Z"},"occurrence":{"at":"2027-01-04T10:01:00Z"},"interruption":750000000}]`)
		}, 0, safe, "Last incident: 2027-01-04 10:01 node-lost on db3, 0.75 s interrupted (crmbridge show a)"},
		{"incident", func(m *machine) { m.Print("crmbridge history", `[{"id":"older"},{"id":"newest","open":true}]`) }, 0, safe, "still open (crmbridge show newest)"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			m := statetest.Healthy(t)
			test.change(m)
			s := status.Read(m.Observe())
			first, later, _ := strings.Cut(printStatus(s), "\n")
			if rest, found := strings.CutPrefix(first, strings.TrimSuffix(safe, ".")+", but "); found && test.exit == 1 {
				if first = safe; !strings.Contains(later, rest[:min(15, len(rest)-1)]) {
					t.Errorf("the summary ends with %q, which is no warning:\n%s", rest, later)
				}
			} else if first == safe && test.exit == 1 {
				t.Error("the summary names no problem")
			}
			if s.Level.ExitStatus() != test.exit || first != test.summary || !strings.Contains("^"+strings.Join(strings.Fields(later), " "), test.later) {
				t.Errorf("exit status %d:\n%s\n%s\nwant %d:\n%s\n%s", s.Level.ExitStatus(), first, later, test.exit, test.summary, test.later)
			}
			if s.CanCommit != (test.exit < 2) || s.SurvivesLoss != (test.summary == safe) {
				t.Errorf("can_commit is %t, and survives_loss is %t", s.CanCommit, s.SurvivesLoss)
			}
		})
	}
}
