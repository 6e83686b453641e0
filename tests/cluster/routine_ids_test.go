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

func idCases() []routineCase {
	return []routineCase{
		{name: "generated-ids", expected: "old and new sessions keep the step of AUTO_INCREMENT when a node is lost",
			run: testGeneratedIDs},
	}
}

// checkIDs fails the test unless the servers of all nodes have their number as the step, and their place as the offset.
func (f *fixture) checkIDs(t *testing.T, nodes ...string) {
	t.Helper()
	const query = "SELECT @@wsrep_auto_increment_control, @@auto_increment_increment, @@auto_increment_offset"
	for i, node := range nodes {
		if got, want := f.runSQL(t, node, query), fmt.Sprintf("0\t%d\t%d", len(nodes), i+1); got != want {
			t.Errorf("%s on %s: %q, want %q", query, node, got, want)
		}
	}
}

// testGeneratedIDs cuts the power of a node. One session is older than the fixed step, as in the migration of a cluster of 0.3.
func testGeneratedIDs(t *testing.T, f *fixture) {
	nodes := lab.NodeNames()
	f.checkIDs(t, nodes...)
	holder, others := f.holder(t)
	f.runSQL(t, holder, "CREATE OR REPLACE TABLE chaos.ids (id SERIAL, client TEXT)")
	open := func(client string) (insert func() (string, error)) {
		input, statements, err := os.Pipe()
		must(t, err)
		t.Cleanup(func() { statements.Close() })
		var out string
		ended := make(chan error, 1)
		go func() {
			defer input.Close()
			var err error
			out, err = f.ExecInput(t.Context(), holder, input, floatingIPClient()...)
			ended <- err
		}()
		fmt.Fprintf(statements, "SELECT @@auto_increment_increment; DO GET_LOCK('%s', 0);\n", client)
		waitUntil(t, f.timeout, "the session "+client, func(context.Context) (string, bool) {
			return "", f.runSQL(t, holder, "SELECT IS_FREE_LOCK('"+client+"')") == "0"
		})
		return func() (string, error) {
			fmt.Fprintf(statements, `INSERT INTO ids (client) VALUES ('%s'), ('%[1]s'), ('%[1]s');
				SELECT GROUP_CONCAT(id - LAST_INSERT_ID() ORDER BY id) FROM ids WHERE client = '%[1]s'; SHOW STATUS LIKE 'wsrep_cluster_size';`, client)
			statements.Close()
			err := <-ended
			return strings.Join(strings.Fields(out), " "), err
		}
	}
	f.runEverywhere(t, "SET GLOBAL auto_increment_increment=1, GLOBAL auto_increment_offset=1, GLOBAL wsrep_auto_increment_control=ON")
	inserts := map[string]func() (string, error){"automatic": open("automatic")}
	checkMatches(t, f.runCheck(t.Context(), holder), "WRONG +ids +on db1 db2 db3, the step .*; run: holdfast-cluster migrate")
	servers := f.serverStartIDs(t)
	f.runAction(t, holder, true, "migrate")
	f.checkServersNotRestarted(t, "after migrate", servers)
	f.checkIDs(t, nodes...)
	checkMatches(t, f.runCheck(t.Context(), holder), "ok +ids")
	inserts["old"] = open("old")

	f.powerOff(t, others[1])
	f.waitPrimaryComponent(t, holder, 2)
	inserts["new"] = open("new")
	for client, insert := range inserts {
		if got, err := insert(); err != nil || got != "3 0,3,6 wsrep_cluster_size 2" {
			t.Errorf("the session %s has the step at its login, the IDs and the members %q, %v; want 3, 0,3,6 and 2", client, got, err)
		}
	}
	f.waitRebooted(t, others[1], servers[others[1]])
	f.waitHealthy(t, holder)
	f.waitSynced(t)
	f.checkIDs(t, nodes...)
}
