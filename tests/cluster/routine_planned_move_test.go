//go:build lab

package cluster

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// plannedMoveCases are moves of the floating IP with drain_timeout and catch_up_timeout.
func plannedMoveCases() []routineCase {
	return []routineCase{
		{name: "drain", expected: "a transaction that is open at a planned move commits before the new node admits a writer, or never",
			run: inTurn(
				step{"times out", testDrainTimesOut},
				step{"waiting client", testWaitingClient},
				step{"commits", testDrainCommits},
			)},
		{name: "catch-up", expected: "a node that lags behind takes the floating IP only when it has caught up", run: inTurn(
			step{"move", testCatchUp},
			step{"crash", testCatchUpAfterCrash},
		)},
	}
}

// setFloatingIP sets parameters of the floating IP. Pacemaker restarts the resource, and may start it on another node.
func (f *fixture) setFloatingIP(t *testing.T, parameters ...string) {
	t.Helper()
	f.run(t, "db1", append([]string{"pcs", "resource", "update", "vip"}, parameters...)...)
	f.run(t, "db1", "crm_resource", "--wait", "--timeout", "120")
}

// floatingIPClient returns the command of a client of the floating IP, which reads statements from its input.
func floatingIPClient() []string {
	return []string{
		"timeout", "120", "mariadb", "--host=" + lab.FloatingIP, "--user=chaos", "--password=" + chaosPassword, "--skip-ssl",
		"--skip-reconnect", "--connect-timeout=5", "--skip-column-names", "--batch", "chaos",
	}
}

// queryNewNode runs statements through the floating IP as soon as a connection reaches another server than that of
// oldNode, and returns their output. The client runs on the node from.
func (f *fixture) queryNewNode(t *testing.T, from, oldNode, statements string) (out string) {
	t.Helper()
	// On the old node, the subquery has two rows. The client ends at this error.
	guard := "SET @guard = (SELECT 1 UNION ALL SELECT 2 FROM DUAL WHERE @@wsrep_node_name = '" + oldNode + "');\n"
	waitUntil(t, f.timeout, "an answer of the new node", func(ctx context.Context) (string, bool) {
		var err error
		out, err = f.ExecInput(ctx, from, strings.NewReader(guard+statements), floatingIPClient()...)
		return fmt.Sprint(err), err == nil
	})
	return strings.TrimSpace(out)
}

// requestMove tells Pacemaker to move the floating IP to a node, and does not wait. The repair of the cluster
// deletes the constraint.
func (f *fixture) requestMove(t *testing.T, node string) {
	t.Helper()
	f.run(t, node, "crm_resource", "--move", "--resource", "vip", "--node", node)
}

// booking returns a transaction, without its COMMIT, that books the only seat if it is free. Only the lock on a row of
// another table excludes other clients, so Galera detects no conflict.
func booking(client string) string {
	return "BEGIN; SELECT id INTO @id FROM concerts WHERE id = 4 FOR UPDATE; SELECT COUNT(*) INTO @taken FROM seats;\n" +
		"INSERT INTO seats SELECT '" + client + "' FROM DUAL WHERE @taken = 0;\n"
}

// beginBooking begins the booking of the client "old", which runs on the node from. holder has the floating IP.
// commit ends the booking, and returns the error of the client.
func (f *fixture) beginBooking(t *testing.T, from, holder string) (commit func() error) {
	t.Helper()
	f.runSQL(t, holder, `CREATE OR REPLACE TABLE chaos.concerts (id INT PRIMARY KEY); INSERT INTO chaos.concerts VALUES (4);
		CREATE OR REPLACE TABLE chaos.seats (client CHAR(3) PRIMARY KEY)`)
	input, statements, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { statements.Close() })
	ended := make(chan error, 1)
	go func() {
		defer input.Close()
		_, err := f.ExecInput(t.Context(), from, input, floatingIPClient()...)
		ended <- err
	}()
	fmt.Fprint(statements, booking("old"))
	waitUntil(t, f.timeout, "the open transaction on "+holder, func(context.Context) (string, bool) {
		seats := f.runSQL(t, holder, "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; SELECT client FROM chaos.seats")
		return seats, seats == "old"
	})
	return func() error {
		fmt.Fprintln(statements, "COMMIT;")
		statements.Close()
		return <-ended
	}
}

// checkSeat fails the test unless exactly this client has a seat on each node.
func (f *fixture) checkSeat(t *testing.T, want string) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		if got := f.runSQL(t, node, "SET SESSION wsrep_sync_wait=1; SELECT client FROM chaos.seats"); got != want {
			t.Errorf("on %s, the seat is booked by %q, want %q", node, got, want)
		}
	}
	f.checkNoFailedActions(t)
}

// testDrainCommits commits a booking while the old node waits for it. The limits are long, because the machine
// may be busy.
func testDrainCommits(t *testing.T, f *fixture) {
	f.setFloatingIP(t, "drain_timeout=9000", "catch_up_timeout=9000")
	holder, others := f.holder(t)
	commit := f.beginBooking(t, others[1], holder)
	f.requestMove(t, others[0])
	waitUntil(t, f.timeout, holder+" to refuse new connections", func(ctx context.Context) (string, bool) {
		_, err := f.Exec(ctx, holder, "nft", "list", "table", "inet", "drain-"+lab.FloatingIP)
		return fmt.Sprint(err), err == nil
	})
	if err := commit(); err != nil {
		t.Errorf("the open transaction has failed: %v", err)
	}
	f.queryNewNode(t, others[1], holder, booking("new")+"COMMIT;\n")
	f.checkSeat(t, "old")
}

// testDrainTimesOut books the seat on the new node, and only then commits the booking on the old node.
func testDrainTimesOut(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	commit := f.beginBooking(t, others[1], holder)
	f.requestMove(t, others[0])
	f.queryNewNode(t, others[1], holder, booking("new")+"COMMIT;\n")
	if commit() == nil {
		t.Error("the old node has acknowledged a transaction after the move")
	}
	f.checkSeat(t, "new")
}

// checkCatchUp deletes rows on the node with the floating IP, and calls move while the other nodes still have them.
// The first client of the new node must not see the rows.
func (f *fixture) checkCatchUp(t *testing.T, move func(holder, target string)) {
	t.Helper()
	// Start waits for at most half of its timeout.
	f.setFloatingIP(t, "catch_up_timeout=28000", "op", "start", "timeout=60s")
	holder, others := f.holder(t)
	f.runSQL(t, holder, "USE chaos; CREATE OR REPLACE TABLE late (n INT); INSERT INTO late SELECT seq FROM seq_1_to_5000")
	const count = "SELECT COUNT(*) FROM chaos.late"
	f.runSQL(t, others[0], "SET SESSION wsrep_sync_wait=1; "+count)
	// Without a primary key, the other nodes scan the table for each row. This takes them some seconds.
	f.runSQL(t, holder, "DELETE FROM chaos.late ORDER BY n DESC")
	if f.runSQL(t, others[0], "SET SESSION wsrep_sync_wait=0; "+count) == "0" {
		t.Fatalf("%s does not lag behind; insert more rows", others[0])
	}
	move(holder, others[0])
	if rows := f.queryNewNode(t, others[1], holder, "SET SESSION wsrep_sync_wait=0; "+count+";\n"); rows != "0" {
		t.Errorf("a client of the floating IP sees %s rows whose deletion was acknowledged", rows)
	}
	f.runSQL(t, others[0], "DROP TABLE chaos.late")
}

func testCatchUp(t *testing.T, f *fixture) {
	f.checkCatchUp(t, func(_, target string) { f.requestMove(t, target) })
	f.checkNoFailedActions(t)
}

func testCatchUpAfterCrash(t *testing.T, f *fixture) {
	f.checkCatchUp(t, func(holder, _ string) { f.killServer(t, holder) })
	f.waitHealthy(t, "db1")
}
