//go:build mariadb

package events

import (
	"context"
	"testing"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/internal/rules/eventstate"
	"holdfast/tests/mariadbtest"
)

// testNode is a real server, with what holdfast-takeover.service does for its events.
type testNode struct {
	*mariadbtest.Server
	keeper           Keeper
	isHolder, isLost bool
}

type testCluster []*testNode

func startCluster(t *testing.T) testCluster {
	t.Helper()
	first := mariadbtest.Start(t, mariadbtest.StrictMode, "wsrep_node_name = db1")
	c := testCluster{{Server: first, isHolder: true}, {Server: first.StartPeer(t, 1, mariadbtest.StrictMode, "wsrep_node_name = db2")}}
	for _, n := range c {
		n.keeper = Keeper{Server: admission.Server{Directory: t.TempDir()}, IsHolder: func() bool { return n.isHolder }, Printf: t.Logf}
		n.keeper.Value = func(ctx context.Context, query string) (value string, err error) {
			err = n.keeper.withLock(ctx, func(conn *admission.Conn) error {
				value, err = conn.Value(query)
				return err
			})
			return value, err
		}
		if err := n.keeper.Server.SetSocket(n.Directory + "/socket"); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// wait lets the services work until a query has a result on a node.
func (c testCluster) wait(t *testing.T, on *testNode, query, want string) {
	t.Helper()
	for begin := time.Now(); on.Query(t, query) != want; time.Sleep(200 * time.Millisecond) {
		if time.Since(begin) > time.Minute {
			t.Fatalf("%s returns %q, want %q", query, on.Query(t, query), want)
		}
		for _, n := range c {
			if n.isLost {
				continue
			}
			err := n.keeper.withLock(t.Context(), func(conn *admission.Conn) error { return conn.ObserveScheduler(t.Context(), n.isHolder) })
			if err == nil {
				err = n.keeper.Check(t.Context())
			}
			if err != nil { // the service tries again, too
				t.Log(err)
			}
		}
	}
}

func TestEventsFollowTheHolder(t *testing.T) {
	c := startCluster(t)
	db1, db2 := c[0], c[1]
	insert := func(job string) string {
		return " DO INSERT INTO d.runs (job, node) VALUES ('" + job + "', @@wsrep_node_name);"
	}
	const definitions = "SELECT name, status, definer, modified, character_set_client, sql_mode FROM mysql.event ORDER BY 1"
	const runs = "SELECT GROUP_CONCAT(job, ' ', node ORDER BY job) FROM d.runs WHERE job <> 'tick'"
	const lastTick = "SELECT node FROM d.runs WHERE job = 'tick' ORDER BY at DESC LIMIT 1"
	db2.Query(t, `CREATE DATABASE d; CREATE TABLE d.runs (id INT AUTO_INCREMENT PRIMARY KEY, job TEXT, node TEXT, at TIMESTAMP(6) DEFAULT NOW(6));
		CREATE USER app; GRANT ALL ON d.* TO app; SET GLOBAL event_scheduler = ON;`)
	c.wait(t, db2, "SELECT @@event_scheduler", "OFF")
	db2.Query(t, "SET NAMES latin1, sql_mode = ''; CREATE DEFINER = app EVENT d.`ti'ck` ON SCHEDULE EVERY 1 SECOND"+insert("tick")+
		"CREATE EVENT d.off ON SCHEDULE EVERY 1 SECOND"+insert("off")+"ALTER EVENT d.off DISABLE")
	c.wait(t, db1, lastTick, "db1")
	c.wait(t, db1, definitions, db2.Query(t, definitions))

	// A planned move kills a running event, and an event that is due meanwhile runs late.
	const sleeping = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep'"
	db1.Query(t, "CREATE EVENT d.kept ON SCHEDULE AT NOW() + INTERVAL 3 SECOND ON COMPLETION PRESERVE"+insert("kept")+
		"CREATE EVENT d.slow ON SCHEDULE AT NOW() + INTERVAL 3 SECOND DO DO SLEEP(600)")
	c.wait(t, db1, sleeping, "1")
	db1.isHolder = false
	c.wait(t, db1, sleeping, "0")
	db1.Query(t, "CREATE EVENT d.late ON SCHEDULE AT NOW() + INTERVAL 2 SECOND"+insert("late"))
	c.wait(t, db2, "SELECT status, execute_at < UTC_TIMESTAMP() FROM mysql.event WHERE name = 'late'", "ENABLED\t1")
	db2.isHolder = true
	c.wait(t, db2, runs, "kept db1,late db2")
	c.wait(t, db2, lastTick, "db2")

	// The holder is lost after an event has run, and stores nothing.
	db2.Query(t, "CREATE EVENT d.last ON SCHEDULE AT NOW() + INTERVAL 3 SECOND ON COMPLETION PRESERVE"+insert("last"))
	c.wait(t, db1, runs, "kept db1,last db2,late db2")
	db2.Query(t, "SET GLOBAL event_scheduler = OFF")
	db2.isLost, db1.isHolder = true, true
	c.wait(t, db1, lastTick, "db1")
	c.wait(t, db1, "SELECT status FROM mysql.event WHERE name = 'last'", "DISABLED")

	db1.Query(t, "CREATE DATABASE "+eventstate.FollowDatabase)
	c.wait(t, db1, "SELECT @@event_scheduler", "OFF")
	db1.Query(t, "DROP DATABASE "+eventstate.FollowDatabase)
	c.wait(t, db1, "SELECT @@event_scheduler", "ON")
	db1.Query(t, "SET GLOBAL event_scheduler = OFF")
	c.wait(t, db1, "SELECT is_wanted, node = '', @@event_scheduler FROM "+eventstate.SchedulerTable, "0\t1\tOFF")
	c.wait(t, db1, runs, "kept db1,last db2,late db2")
}
