package check_test

import "testing"

func publishes(node, name, value string) func(*machine) {
	return func(m *machine) { m.Nodes[node].Attributes[name] = value }
}

func withdraws(node, name string) func(*machine) {
	return func(m *machine) { delete(m.Nodes[node].Attributes, name) }
}

func leaves(node string) func(*machine) { return withdraws(node, "holdfast-member") }

func withoutEarlyTakeover(m *machine) { m.Replace(&m.CIB, "early_takeover", "other") }

func TestViews(t *testing.T) {
	const query = "SELECT @@GLOBAL.wsrep_notify_cmd"
	script := all(sets("wsrep_notify_cmd=/root/mail"), prints(query, "/root/mail\n"))
	unprepared := all(leaves("db1"), prints(query, "\n"), editsOwnFile("\nwsrep_notify_cmd", "\n#"))
	checkRows(t, "takeover", []row{
		{"own script that notifies", "", script, ""},
		{"standby", "", all(leaves("db1"), stops("holdfast-takeover.socket"), func(m *machine) { m.Nodes["db1"].Role = "" }), ""},
		{"socket", "", stops("holdfast-takeover.socket"), "because holdfast-takeover.socket is not active; run systemctl start"},
		{"stopped service", "", all(leaves("db1"), stops("holdfast-takeover.service")), "run: systemctl start holdfast-takeover.service"},
		{"crashed service", "", all(script, stops("holdfast-takeover.service")), "because holdfast-takeover.service does not run"},
		{"before prepare", "", unprepared, "its option files have no wsrep_notify_cmd=/usr/lib/holdfast/notify; add it and restart the server, or run: holdfast-cluster migrate"},
		{"without early takeover", "EARLY_TAKEOVER=no", all(unprepared, withoutEarlyTakeover), "its option files have no wsrep_notify_cmd"},
		{"before the restart", "", all(leaves("db1"), prints(query, "\n")), "started without wsrep_notify_cmd=/usr/lib/holdfast/notify; run: holdfast-cluster restart --all"},
		{"own script", "", all(leaves("db1"), script), `80-local.cnf sets wsrep_notify_cmd=/root/mail; let that script run /usr/lib/holdfast/notify "$@"`},
		{"no view", "", leaves("db1"), "has not set the attribute holdfast-member; see journalctl -u holdfast-takeover"},
		{"no login", "", all(leaves("db1"), fails(query, "ERROR 1045")), "has not set the attribute holdfast-member"},
		{"peer", "EARLY_TAKEOVER=no", all(leaves("db2"), withoutEarlyTakeover), "to see which, run holdfast-cluster status on db2"},
	})
}

func TestSuccessor(t *testing.T) {
	const none = "the floating IP 192.168.205.70 has no successor for an early takeover, because "
	noScore := withdraws("db3", "vip-takeover")
	chooses := func(resource, node string) func(*machine) {
		return func(m *machine) { m.SetSimulation(resource, node) }
	}
	stopsServer := func(node string) func(*machine) { return func(m *machine) { m.Nodes[node].Role = "" } }
	checkRows(t, "takeover", []row{
		{"turned off", "EARLY_TAKEOVER=no", all(withoutEarlyTakeover, noScore), ""},
		{"only the resource has it", "EARLY_TAKEOVER=no", all(noScore, chooses("vip", "db3")), none + "Pacemaker would choose db3, which has not set the attribute vip-takeover"},
		{"only the rule turns it on", "EARLY_TAKEOVER=no", all(withoutEarlyTakeover, noScore, chooses("vip", "db3"), func(m *machine) {
			m.Replace(&m.CIB, `"vip-on-successor"/>`, `"vip-on-successor"><rule score-attribute="vip-takeover"/></rsc_location>`)
		}), none + "Pacemaker would choose db3"},
		{"score of zero", "", all(publishes("db3", "vip-takeover", "0"), chooses("vip", "db3")), none + "Pacemaker would choose db3"},
		{"score of a lost node", "", all(func(m *machine) { m.Nodes["db3"].State = `online="false"` }, chooses("vip", "db1")), none + "Pacemaker would choose db1"},
		{"failing simulation", "", all(noScore, fails("crm_simulate", "out of memory")), "crm_simulate failed: out of memory); see journalctl -u holdfast-takeover"},
		{"simulation without a result", "", all(noScore, prints("crm_simulate", "<pacemaker-result/>")), none + "the simulation of a failure of db2 fails"},
		{"holder without views", "", leaves("db2"), "db2 does not follow Galera's views\n" + none + "its holder db2 does not follow"},
		{"successor without views", "", all(leaves("db3"), chooses("vip", "db3")), "db3 does not follow Galera's views\n" + none + "Pacemaker would choose db3, which does not follow"},
		{"reader", "", all(func(m *machine) { m.AddReader("192.168.205.81", "db1") }, withdraws("db3", "reader-192.168.205.81-takeover"), chooses("reader-192.168.205.81", "db3")),
			"the floating IP 192.168.205.81 has no successor"},
		{"another name", "", all(func(m *machine) { m.Replace(&m.CIB, `"vip"`, `"address"`); m.Holders["address"] = "db2" }, chooses("address", "db3")), "the attribute address-takeover"},
		{"maintenance", "", all(noScore, func(m *machine) { m.IsUnmanaged = true }), "- " + none + "Pacemaker does not manage it"},
		{"banned elsewhere", "", all(noScore, chooses("vip", "")), "- " + none + "no other node can run it"},
		{"other servers still join", "", all(noScore, stopsServer("db1"), stopsServer("db3"), chooses("vip", "db1")), "- " + none + "no other node can run it"},
		{"stopped floating IP", "", func(m *machine) { delete(m.Holders, "vip") }, ""},
	})
}
