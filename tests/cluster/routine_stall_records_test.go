//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/crmbridge/sla"
	"holdfast/tests/lab"
)

// stallRecordCases are about the records and the metrics of crmbridge.
func stallRecordCases() []routineCase {
	return []routineCase{{
		name: "stall-records",
		run: inTurn(
			step{"schema change", testStallRecords}, step{"lock", testLockRecords}, step{"metrics", testDefaultMetrics},
		),
		expected: "all nodes record a stall as the client sees it; sla agrees with history; metrics need no setting",
	}, {
		name: "monthly-report", run: testMonthlyReport,
		expected: "each node reports the month of the whole cluster: after an upgrade, without journals, without its own records, and with a node off",
	}}
}

// maxStallError is the largest accepted difference between a recorded interruption and that of the client. It is
// generous, because a busy machine delays the agent and the client.
const maxStallError = 3 * time.Second

// testStallRecords stalls the cluster with a schema change, moves the floating IP, and kills its server. Then it compares history and sla.
func testStallRecords(t *testing.T, f *fixture) {
	f.installCrmbridge(t)
	holder, others := f.holder(t)
	f.runSQL(t, holder, "CREATE DATABASE stall; CREATE TABLE stall.t (id INT PRIMARY KEY); INSERT INTO stall.t SELECT seq FROM stall.seq_1000_to_1149")

	// Each node computes 150 hashes of 8 MB, which takes several seconds.
	begin := time.Now()
	f.runSQL(t, holder, "ALTER TABLE stall.t ADD h CHAR(128) AS (SHA2(REPEAT(id,2000000),512)) PERSISTENT")
	f.checkStallRecords(t, begin, func(r record) bool {
		return slices.ContainsFunc(append(r.Also, r.Cause), func(c cause) bool { return c.Kind == "cluster-stalled" })
	})
	f.runSQL(t, holder, "DROP DATABASE stall")

	moved := time.Now()
	f.run(t, holder, "pcs", "resource", "move", "vip", others[0])
	f.waitRecordWhere(t, holder, moved, func(r record) bool { return r.To == others[0] })
	f.recordFailover(t)

	waitUntil(t, f.timeout, "the same stall and failovers in history and sla", func(ctx context.Context) (string, bool) {
		return f.compareReports(ctx, holder, begin)
	})
	since := "--since=" + begin.UTC().Format(time.RFC3339)
	if text := f.run(t, holder, "crmbridge", "history", since); !strings.Contains(text, "(a schema change on db") {
		t.Errorf("the history does not name the schema change and a node:\n%s", text)
	}
}

// compareReports reports whether sla has the schema change, one failover of each kind, and the interruptions of history since begin.
func (f *fixture) compareReports(ctx context.Context, node string, begin time.Time) (string, bool) {
	// The command needs a moment to start. It fails until the window has its least length, a minute.
	window := fmt.Sprintf("--window=%.0fs", time.Since(begin).Seconds()+3)
	figures, _ := f.Exec(ctx, node, "crmbridge", "sla", window, "--output=json") // the objective is breached
	var v sla.Verdict
	if err := json.Unmarshal([]byte(figures), &v); err != nil {
		return fmt.Sprint(figures, err), false
	}
	history, _ := f.Exec(ctx, node, "crmbridge", "history", "--since="+v.From.UTC().Format(time.RFC3339Nano), "--output=json")
	var records []record
	if err := json.Unmarshal([]byte(history), &records); err != nil {
		return fmt.Sprint(history, err), false
	}
	var down, longest time.Duration
	for _, r := range records {
		down, longest = down+r.Interruption, max(longest, r.Interruption)
	}
	hasStall := slices.ContainsFunc(v.Causes, func(g sla.CauseGroup) bool { return slices.Contains(g.Stalls, "schema-change") })
	return fmt.Sprintf("history has %v, and %v as the longest; sla has %s", down, longest, figures),
		hasStall && v.Failovers == 1 && v.Planned == 1 && v.Down == down && v.Longest == longest
}

// testLockRecords locks the server with the floating IP. The nodes must have crmbridge.
func testLockRecords(t *testing.T, f *fixture) {
	holder, _ := f.holder(t)
	begin := time.Now()
	f.runSQL(t, holder, "FLUSH TABLES WITH READ LOCK; DO SLEEP(8)")
	f.checkStallRecords(t, begin, func(r record) bool { return r.hasCause(holder, "database-unfit") })

	f.waitHealthy(t, holder)
	f.run(t, holder, "pcs", "resource", "cleanup") // Pacemaker lists degraded results as failed actions
	f.waitHealthy(t, holder)
}

// checkStallRecords waits until each node has a record with a cause since begin. It fails the test unless the
// records have the same ID, and about the interruption of the client.
func (f *fixture) checkStallRecords(t *testing.T, begin time.Time, hasCause func(record) bool) {
	t.Helper()
	var records []record
	for _, node := range lab.NodeNames() {
		records = append(records, f.waitRecordWhere(t, node, begin, func(r record) bool {
			return hasCause(r) && r.Interruption > 0
		}))
	}
	client, err := f.client.summarize(begin)
	if err != nil {
		t.Fatal(err)
	}
	for i, node := range lab.NodeNames() {
		r := records[i]
		t.Logf("%s: %s %s, recorded %v, client %v", node, r.ID, r.Cause.Kind, r.Interruption, client.interruption)
		if r.ID != records[0].ID || r.Planned {
			t.Errorf("%s has the record %s, planned %t; want the unplanned record %s", node, r.ID, r.Planned, records[0].ID)
		}
		if (r.Interruption - client.interruption).Abs() > maxStallError {
			t.Errorf("%s recorded %v for %s, but the client waited %v", node, r.Interruption, r.Cause.Kind, client.interruption)
		}
	}
}
