package check_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/cluster/check"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func onPeer(node string, change func(*state.Replica)) func(*machine) {
	return func(m *machine) { change(m.Peers[node].Replica) }
}

func runsWith(node string, assignments ...string) func(*machine) {
	return onPeer(node, func(r *state.Replica) {
		for _, assignment := range assignments {
			name, value, _ := strings.Cut(assignment, "=")
			r.Variables[name] = value
		}
	})
}

func TestWrites(t *testing.T) {
	const allowed = "ALLOW_NON_INNODB=yes"
	lenient := all(prints(state.ReplicaQuery, "variable\twsrep_mode\t\n"), (*machine).CopyToPeers)
	checkRows(t, "writes", []row{
		{"no mode", "", lenient, "the server of db1 db2 db3 acknowledges writes that stay on one node, because its wsrep_mode lacks a part of STRICT_REPLICATION,DISALLOW_LOCAL_GTID; run: holdfast-cluster migrate"},
		{"allowed", allowed, lenient, ""},
		{"the mode of the last release", "", runsWith("db2", "wsrep_mode=STRICT_REPLICATION"), "the server of db2 acknowledges\n" + `wsrep_mode is "STRICT_REPLICATION" on db2, but`},
		{"different modes", allowed, runsWith("db3", "wsrep_mode="), "so a statement can change the tables of only some nodes"},
		{"dirty reads", "", runsWith("db2", "wsrep_dirty_reads=ON"), "the running server of db2 has wsrep_dirty_reads=ON, which answers reads with old data; run there: mariadb -e 'SET GLOBAL wsrep_dirty_reads=OFF'"},
		{"not flushed", "", runsWith("db2", "innodb_flush_log_at_trx_commit=2"), "SET GLOBAL innodb_flush_log_at_trx_commit=1"},
		{"binary log", "", runsWith("db3", "log_bin=ON", "sync_binlog=0"), "db3 has sync_binlog=0, which can lose acknowledged writes"},
		{"no binary log", "", runsWith("db3", "log_bin=OFF", "sync_binlog=0"), ""},
		{"no replication", "", runsWith("db3", "wsrep_on=OFF", "wsrep_osu_method=RSU"), "SET GLOBAL wsrep_osu_method=TOI\nSET GLOBAL wsrep_on=ON"},
		{"older release", "", func(m *machine) { m.Peers["db2"].Replica = nil }, "- db2 does not report its tables: it needs Corosync"},
		{"no answer", "", fails(state.ReplicaQuery, "ERROR 1205"), "- db1 does not report its tables: ERROR 1205"},
	})
}

func TestTables(t *testing.T) {
	has := func(table, engine string) func(*machine) {
		return onPeer("db3", func(r *state.Replica) { r.Engines = map[string]string{table: engine} })
	}
	checkRows(t, "tables", []row{
		{"not replicated", "", all(has("a.log", "MyISAM"), prints(state.ReplicaQuery, "engine\ta.cache\tMEMORY\nengine\ta.log\tMyISAM\n")),
			"does not replicate the rows of a.cache (MEMORY) a.log (MyISAM), so they exist on one node only; run: holdfast-cluster convert"},
		{"only on another node", "", has("a.log", "Aria"), "a.log (Aria)"},
		{"allowed", "ALLOW_NON_INNODB=yes", has("a.log", "Aria"), ""},
		{"no rows on a node", "", has("a.sink", "BLACKHOLE"), ""},
		{"interrupted", "ALLOW_NON_INNODB=yes", prints(state.ReplicaQuery, "converting\ta.log\t\n"), "convert has not finished, so clients cannot write to a.log"},
		{"no primary key", "", prints(check.KeysQuery, "a.x\tInnoDB\na.y\tInnoDB\na.x\tPRI\n"), "there is no primary key in a.y, so"},
		{"no tables", "", prints(check.KeysQuery, ""), ""},
		{"no answer", "", fails(check.KeysQuery, "ERROR 1205"), "- the server did not list its tables: ERROR 1205"},
	})
}

func TestEqualData(t *testing.T) {
	checkRows(t, "data", []row{
		{"another table", "", onPeer("db2", func(r *state.Replica) { r.Databases["shop"] = "43" }), "the nodes have different tables in the database shop;"},
		{"another database", "", onPeer("db2", func(r *state.Replica) { r.Databases["test"] = "1" }), "in the database test;"},
		{"accounts", "", onPeer("db3", func(r *state.Replica) { r.System["accounts"] = "8" }), "different accounts or privileges"},
		{"time zones", "", onPeer("db3", func(r *state.Replica) { r.System["time zones"] = "1800" }), "different time zones"},
	})
}

// catchingUp is a machine whose peer db2 lags behind at the first question.
type catchingUp struct{ *machine }

func (m catchingUp) Ask(question string) [][]byte {
	defer m.CopyToPeers()
	return m.machine.Ask(question)
}

func TestStatementOnItsWayIsNoDifference(t *testing.T) {
	m := statetest.Healthy(t)
	m.Peers["db2"].Replica.Databases["shop"] = "41"
	if found := check.Failures(check.RunSubject(statetest.Settings(t), &state.Observation{Source: catchingUp{m}, Node: "db1"}, "data")); len(found) > 0 {
		t.Error(found)
	}
}

func TestAgentAccount(t *testing.T) {
	const query = "SHOW GRANTS"
	checkRows(t, "agents", []row{
		{"no account", "", fails(query, "ERROR 1698 (28000): Access denied"), "the server refuses the account mysql of the agents: ERROR 1698"},
		{"also with rsync", "", all(sets("wsrep_sst_method=rsync"), fails(query, "ERROR 1045")), "GRANT ALL ON *.* TO mysql@localhost"},
		{"only for state transfers", "", prints(query, "GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR ON *.* TO x\n"), `run: mariadb -e "GRANT SELECT, SUPER, CONNECTION ADMIN ON *.* TO mysql@localhost"`},
		{"just enough", "", prints(query, "GRANT PROCESS, SUPER, CONNECTION ADMIN ON *.* TO x\nGRANT SELECT ON `mysql`.`wsrep_cluster_members` TO x\n"), ""},
		{"no free connection", "", fails(query, "ERROR 1040"), "- could not be tested"},
		{"not root", "", notRoot, "- only root can log in"},
	})
}

func TestPartThatCannotRunIsAFailure(t *testing.T) {
	for name, change := range map[string]func(*machine){
		"Pacemaker is stopped": stops(state.Pacemaker), "the server is stopped": stops(state.MariaDB), "not root": notRoot,
		"a peer does not answer": func(m *machine) { delete(m.Peers, "db3") }, "no node": func(m *machine) { m.Node = "laptop" },
	} {
		m := statetest.Healthy(t)
		change(m)
		findings := check.Run(statetest.Settings(t), m.Observe())
		if err := check.Verdict(findings); err == nil || !strings.Contains(err.Error(), "not checked") {
			t.Errorf("%s: %v", name, err)
		}
		if name == "the server is stopped" && slices.ContainsFunc(findings, func(f check.Finding) bool { return f.Level == check.OK && f.Subject == "tables" }) {
			t.Errorf("%s: %s", name, findings)
		}
	}
}
