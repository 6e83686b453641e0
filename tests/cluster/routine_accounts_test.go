//go:build lab

package cluster

import (
	"context"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// accountCases change the account with which the agent logs in to the server. The agent must not
// stop a server because it cannot log in.
func accountCases() []routineCase {
	return []routineCase{
		{name: "root-password", expected: "no server stops, and the status shows a refused login", run: func(t *testing.T, f *fixture) {
			testChangedAccount(t, f, "ALTER USER root@localhost IDENTIFIED BY 'secret'", true)
		}},
		{name: "root-account", expected: "the same if root is renamed or locked; an expired password has no effect",
			run: testUnusableRoot},
		{name: "max-connections", expected: "a server without free connections keeps running, and the status shows it", run: inTurn(
			step{"with writes", testNoFreeConnection},
			step{"reserved connection", testReservedConnection},
			step{"idle clients", testIdleConnections},
		)},
	}
}

func testUnusableRoot(t *testing.T, f *fixture) {
	for _, statement := range []string{"RENAME USER root@localhost TO admin@localhost", "ALTER USER root@localhost ACCOUNT LOCK"} {
		f.changeAccount(t, statement, true)
		must(t, f.restoreAccounts(t.Context()))
		f.waitNoFailedActions(t, "db1", beforeFailureTimeout)
	}
	testChangedAccount(t, f, "ALTER USER root@localhost PASSWORD EXPIRE", false) // only passwords expire, not logins through the socket
}

// changeAccount changes the account of root. refused is true if the agent can no longer log
// in: then the status must show that. No server may stop.
func (f *fixture) changeAccount(t *testing.T, statement string, refused bool) {
	t.Helper()
	before := f.serverStartIDs(t)
	f.runSQL(t, "db1", statement)
	if refused {
		for _, node := range lab.NodeNames() {
			f.waitFailureReason(t, "db1", node, "login as root refused; on each node run: echo MYSQL_USERNAME=mysql >>")
		}
	}
	f.checkServersNotRestarted(t, "after "+statement, before)
	f.waitService(t, "db1", "after "+statement)
}

// testChangedAccount is changeAccount with a failover, which must not need the login either.
func testChangedAccount(t *testing.T, f *fixture, statement string, refused bool) {
	f.changeAccount(t, statement, refused)
	holder, others := f.holder(t)
	f.putInStandby(t, holder)
	f.waitService(t, others[0], "after a failover")
	f.run(t, others[0], "pcs", "node", "unstandby", holder)
	f.waitHealthy(t, others[0])

	if err := f.restoreAccounts(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.waitNoFailedActions(t, "db1", beforeFailureTimeout)
}

// testNoFreeConnection opens all connections of the server with the floating IP, also the one for
// administrators. One connection writes every second, because the agent restarts a server that neither
// accepts connections nor writes.
func testNoFreeConnection(t *testing.T, f *fixture) {
	holder, _ := f.holder(t)
	before := f.serverStartIDs(t)
	f.runSQL(t, holder, "SET GLOBAL max_connections=10")
	f.run(t, holder, "sh", "-c", `(for i in $(seq 60); do echo 'REPLACE INTO chaos.pulse VALUES (9, NOW(6));'; sleep 1; done | mariadb) >/dev/null 2>&1 &
		sleep 1
		for i in $(seq 60); do mariadb -e 'SELECT SLEEP(60)' >/dev/null 2>&1 & sleep 0.05; done`)
	f.waitNodeState(t, holder, "no free connection")
	f.checkServersNotRestarted(t, "without a free connection", before)
	raiseLimit := findTroubleshootingCommands(t, "max_connections")
	waitUntil(t, f.timeout, "a free connection", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, holder, "sh", "-ec", raiseLimit)
		return out, err == nil
	})
	f.waitHealthy(t, "db1")
	f.checkServersNotRestarted(t, "with free connections again", before)
	f.endSQLClients(t, holder)
}

// endSQLClients ends the clients on a node, which would otherwise hold their connections during the next case.
func (f *fixture) endSQLClients(t *testing.T, node string) {
	t.Helper()
	f.run(t, node, "sh", "-c", "pkill -x mariadb || true")
}

// testIdleConnections opens all connections of an idle server as a user without privileges. Each
// monitor then needs the one connection that the server reserves for administrators. If the agent
// could not log in, it would restart the server, because it could not distinguish it from a server
// that hangs.
func testIdleConnections(t *testing.T, f *fixture) {
	f.setServerParameter(t, "restart_after=10")
	holder, _ := f.holder(t)
	before := f.serverStartIDs(t)
	f.runSQL(t, holder, "CREATE USER idle@localhost")
	f.runSQL(t, holder, "SET GLOBAL max_connections=10")
	f.run(t, holder, "sh", "-c", `for i in $(seq 20); do mariadb -u idle -e 'SELECT SLEEP(120)' >/dev/null 2>&1 & done`)
	waitUntil(t, f.timeout, "clients that hold all connections", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, holder, "mariadb", "-u", "idle", "-e", "SELECT 1")
		return out, err != nil
	})
	time.Sleep(45 * time.Second) // longer than a monitor and restart_after together; there is no state to wait for
	f.checkServersNotRestarted(t, "with idle clients", before)
	f.checkNoFailedActions(t)
	waitUntil(t, f.timeout, "a free connection", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, holder, "mariadb", "-e", "SET GLOBAL max_connections=151")
		return out, err == nil
	})
	f.endSQLClients(t, holder)
	f.runSQL(t, holder, "DROP USER idle@localhost")
	f.waitHealthy(t, "db1")
}
