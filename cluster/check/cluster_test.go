package check_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/cluster/check"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestService(t *testing.T) {
	const readers = "READERS=192.168.205.81"
	reader := func(m *machine) { m.AddReader("192.168.205.81", "db1") }
	checkRows(t, "service", []row{
		{"another port", "", sets("port=3307"), "no server answers on 192.168.205.70 port 3307; on the node with this address, check bind_address and port"},
		{"stopped", "", func(m *machine) {
			delete(m.Holders, "vip")
			m.More = `<failures><failure op_key="vip_start_0" node="db1" exitreason="no interface"/></failures>`
		}, "no node has the floating IP 192.168.205.70 (start failed on db1: no interface); see pcs status --full"},
		{"waits for the last holder", "", publishes("db2", "vip-waiting", "holder:db3"),
			"the floating IP 192.168.205.70 waits on db2, because db3 may still serve it; repair fencing (see pcs stonith history), or switch db3 off, and then run: pcs stonith confirm db3"},
		{"waits for its server", "", publishes("db2", "vip-waiting", "server"), "waits on db2, because its server is not ready for clients; see journalctl"},
		{"attribute of another node", "", publishes("db1", "vip-waiting", "server"), ""},
		{"reader", readers, reader, ""},
		{"reader is down", readers, all(reader, func(m *machine) { delete(m.Holders, "reader-192.168.205.81") }), "no node has the floating IP 192.168.205.81; see"},
		{"no server for reading", readers, all(reader, func(m *machine) { delete(m.Greetings, "192.168.205.81 3306") }), "no server answers on 192.168.205.81 port 3306;"},
		{"new reader", readers, nil, "Pacemaker has no resource for it; run: holdfast-cluster setup"},
	})
}

func TestVotes(t *testing.T) {
	members := func(names ...string) func(*machine) { return func(m *machine) { m.SetMembers(names...) } }
	checkRows(t, "votes", []row{
		{"arbitrator", "", members("db1", "db2", "arbitrator-db3"), ""},
		{"missing", "", members("db1", "db2"), "db3 has no vote in Galera, so the service can stop when another node is lost: see journalctl -u holdfast-arbitrator on db3"},
		{"with a reason", "", all(members("db1", "db2"), func(m *machine) { m.Nodes["db3"].Attributes["galera-state"] = "no vote in Galera: unknown option" }),
			"when another node is lost: unknown option"},
		{"offline node", "", all(members("db1", "db2"), func(m *machine) { m.Nodes["db3"].State = `online="false"` }), ""},
		{"only one server", "", members("db1"), "only one server is in the Galera cluster"},
		{"no login", "", fails(state.MembersQuery, ""), "- the server did not return the members of the Galera cluster"},
	})
}

func TestTransferAccount(t *testing.T) {
	const query, full = "SHOW GRANTS", "because the server has no free connection; find out why"
	checkRows(t, "transfer", []row{
		{"no account", "", fails(query, "ERROR 1045 (28000): Access denied"),
			`refuses the account mysql of wsrep_sst_auth: ERROR 1045 (28000): Access denied; run: mariadb -e "CREATE OR REPLACE USER mysql@localhost IDENTIFIED VIA unix_socket;`},
		{"wrong password", "", all(sets("wsrep_sst_auth=sst:xyzzy"), fails(query, "ERROR 1045")),
			"refuses the account sst of wsrep_sst_auth: ERROR 1045; create the account, or correct wsrep_sst_auth in " + statetest.LaterFile},
		{"missing privilege", "", prints(query, "GRANT RELOAD, PROCESS ON *.* TO x\nGRANT LOCK TABLES ON db.* TO x\n"),
			`lacks LOCK TABLES, BINLOG MONITOR; run: mariadb -e "GRANT LOCK TABLES, BINLOG MONITOR ON *.* TO mysql@localhost"`},
		{"just enough privileges", "", prints(query, "GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR ON *.* TO x\n"), ""},
		{"no account needed", "", all(sets("wsrep_sst_method=rsync"), fails(query, "ERROR 1045")), ""},
		{"no free connection", "", fails(query, "ERROR 1040 (08004): Too many connections"), full},
		{"the same with TLS", "", fails(query, "ERROR 2002 (HY000): Received error packet before completion of TLS handshake. The authenticity of the following error cannot be verified: 1040 - Too many connections"), full},
		{"timeout", "", func(m *machine) { m.Results[query] = state.Result{Status: state.TimedOut} }, "- could not be tested: the server does not answer"},
		{"not root", "", notRoot, "- only root can log in"},
	})
}

// TestPasswordOfTheTransferAccountIsNoArgument: other users can read the arguments of a process.
func TestPasswordOfTheTransferAccountIsNoArgument(t *testing.T) {
	m := statetest.Healthy(t)
	sets("wsrep_sst_auth=sst:xyzzy:1")(m)
	check.Run(statetest.Settings(t), m.Observe())
	if logins := m.Commands("--user=sst"); len(logins) != 1 || !slices.Contains(logins[0].Env, "MYSQL_PWD=xyzzy:1") || len(m.Commands("xyzzy")) > 0 {
		t.Errorf("logged in with %+v", logins)
	}
}

func TestSettings(t *testing.T) {
	const differs = "the cluster differs from the settings in "
	checkRows(t, "settings", []row{
		{"suspect timeout", "SUSPECT_TIMEOUT=9000", nil, "SUSPECT_TIMEOUT=9000 is not less than TOKEN + CONSENSUS (6500)\n" + differs + "the option file of db1;"},
		{"link timeout", "LINK_TIMEOUT=600", nil, "with LINK_TIMEOUT=600, a node can be fenced before TOLERATED_PAUSE=5 has passed\n" + differs + "Corosync's ping_timeout;"},
		{"token", "TOKEN=400|CONSENSUS=300|LINK_TIMEOUT=6400", nil,
			"with TOKEN=400 and CONSENSUS=300, a node is fenced before TOLERATED_PAUSE=5 has passed\n" + differs + "Corosync's token, Corosync's consensus;"},
		{"resources", "STOP_TIMEOUT=900|DRAIN_TIMEOUT=5", nil, differs + "galera, vip; to see how, run holdfast-cluster migrate --dry-run"},
		{"early takeover", "EARLY_TAKEOVER", withoutEarlyTakeover, differs + "vip"},
		{"password", "FENCE_OPTIONS_db2=password=xyzzy", nil, differs + "fence-db2;"},
		{"new link", "NODES=db1=192.168.205.71,fd00::1 db2=192.168.205.72,fd00::2 db3=192.168.205.73,fd00::3", nil, "Corosync's links;"},
	})
}

func TestEqualNodes(t *testing.T) {
	checkRows(t, "nodes", []row{
		{"own setting", "RESTART_AFTER=10", nil, `the setting RESTART_AFTER is "10" on db1, but "300" on db2 db3; on the node with`},
		{"another spelling", "EARLY_TAKEOVER=True|MAX_BACKLOG=1gb", nil, ""},
		{"passwords", "HACLUSTER_PASSWORD=xyzzy", sets("wsrep_sst_auth=sst:xyzzy"), ""},
		{"option of a peer", "", func(m *machine) { m.Peers["db3"].Options["max_connections"] = "77" }, `the option max_connections is "77" on db3, but not set on db1 db2, so`},
		{"provider option", "", setsProvider("limit=256", "limit=500"), `the option gcs.fc_limit is "256" on db2 db3, but "500" on db1`},
		{"options that may differ", "", sets("server_id=1", "innodb_buffer_pool_size=9G", "wsrep_node_address=192.0.2.1"), ""},
		{"a larger machine", "MEMORY=32G", func(m *machine) {
			m.Write("/proc/meminfo", "MemTotal: 67108864 kB\n")
			m.Print("nproc", "16\n")
			m.Write(state.OptionFile, plan.OptionFile(statetest.Settings(t), m.Observe(), plan.Encrypted))
		}, ""},
		{"a larger machine beside release 0.3", "", func(m *machine) {
			m.Write(state.OptionFile, strings.Replace(m.Observe().Read(state.OptionFile), state.Appliers+" = 4", state.Appliers+" = 8", 1))
			r := m.Peers["db2"]
			r.AreAppliersSized, r.Options[state.Appliers] = false, "4"
			m.Peers["db2"] = r
		}, ""},
		{"appliers of the operator", "", sets(state.Appliers + "=8"), `the option wsrep_slave_threads is "4" on db2 db3, but "8" on db1`},
		{"a size of the operator", "", sets("max_connections=151"), `the option max_connections is "151" on db1, but not set on db2 db3`},
		{"many options", "", func(m *machine) {
			for i := range 12 {
				m.Peers["db2"].Options[fmt.Sprint("option", i)] = "1"
			}
		}, strings.Repeat("the option option\n", 10) + "2 more options differ"},
		{"no report", "", func(m *machine) { delete(m.Peers, "db2") }, "- db2 does not report its settings and options"},
		{"invalid file", "", func(m *machine) { m.Peers["db2"].Settings = nil }, "db2 has no valid settings file"},
	})
}

func TestEvents(t *testing.T) {
	// The states are those on db1, and on both peers.
	event := func(scheduler, own, peers, isGuarded string) func(*machine) {
		output := func(status string) string {
			return "\t" + scheduler + "\nshop.purge\t" + status + "\t" + isGuarded + "\n"
		}
		return all(prints(state.EventsQuery, output(peers)), (*machine).CopyToPeers, prints(state.EventsQuery, output(own)))
	}
	const on, replica = "ENABLED", "SLAVESIDE_DISABLED"
	checkRows(t, "events", []row{
		{"one node", "", event("ON", on, replica, "0"), ""},
		{"after a state transfer", "", event("ON", replica, replica, "0"), "no node runs the event shop.purge;"},
		{"no scheduler", "", event("OFF", on, replica, "0"), "no node runs the event shop.purge; on the node with the floating IP, run SET GLOBAL event_scheduler=ON"},
		{"disabled on all nodes", "", event("ON", "DISABLED", "DISABLED", "0"), ""},
		{"disabled on one node", "", event("ON", "DISABLED", replica, "0"), ""},
		{"several nodes", "", event("ON", replica, on, "0"), "several nodes run the event shop.purge (db2, db3), so"},
		{"as in the handbook", "", event("ON", on, on, "1"), ""},
		{"a server is down", "", func(m *machine) { m.Peers["db3"].Events = nil }, "- db3 does not report the events of its server"},
	})
}

func TestCaches(t *testing.T) {
	wrote := func(megabytes, seconds int64) func(*machine) {
		return func(m *machine) { m.Peers["db2"].Server.Written, m.Peers["db2"].Server.Uptime = megabytes<<20, seconds }
	}
	checkRows(t, "gcache", []row{
		{"just enough", "", wrote(512, 3600), ""},
		{"too small", "", wrote(1000, 3600), "writes 500 MB in half an hour, which is more than the gcache of db1 db2 db3 holds"},
		{"on one node", "", all(wrote(100, 3600), func(m *machine) { m.Peers["db3"].Server.CacheSize = 1 << 20 }), "the gcache of db3 holds"},
		{"no report", "", func(m *machine) { delete(m.Peers, "db2") }, "- db2 does not report the state of its server"},
		{"an import after the start", "", wrote(200, 10), ""},
	})
}
