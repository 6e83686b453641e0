//go:build lab

package cluster

import (
	"slices"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// stallRecordCases are about the records and the metrics of crmbridge.
func stallRecordCases() []routineCase {
	return []routineCase{{
		name: "stall-records", run: testStallRecords,
		expected: "all nodes record a stall of the cluster and a lock on the node with the floating IP as the client sees them",
	}, {
		name: "monthly-report", run: testMonthlyReport, ownCluster: true,
		expected: "each node reports the month of the whole cluster: after an upgrade, without journals, without its own records, and with a node off",
	}, {
		name: "default-metrics", run: testDefaultMetrics,
		expected: "crmbridge serves metrics without a setting, only to nearby clients; it records although the port is taken",
	}}
}

// maxStallError is the largest accepted difference between a recorded interruption and that of the client. It is
// generous, because a busy machine delays the agent and the client.
const maxStallError = 3 * time.Second

// testStallRecords stalls the cluster with a schema change, and then locks the server with the floating IP.
func testStallRecords(t *testing.T, f *fixture) {
	f.installCrmbridge(t)
	holder, _ := f.holder(t)
	f.runSQL(t, holder, "CREATE DATABASE stall; CREATE TABLE stall.t (id INT PRIMARY KEY); INSERT INTO stall.t SELECT seq FROM stall.seq_1000_to_1149")

	// Each node computes 150 hashes of 8 MB, which takes several seconds.
	begin := time.Now()
	f.runSQL(t, holder, "ALTER TABLE stall.t ADD h CHAR(128) AS (SHA2(REPEAT(id,2000000),512)) PERSISTENT")
	f.checkStallRecords(t, begin, cause{Kind: "cluster-stalled"})
	f.runSQL(t, holder, "DROP DATABASE stall")

	time.Sleep(3 * time.Second) // within two seconds, another failure of the same node continues the incident
	holder, _ = f.holder(t)
	begin = time.Now()
	f.runSQL(t, holder, "FLUSH TABLES WITH READ LOCK; DO SLEEP(8)")
	f.checkStallRecords(t, begin, cause{Kind: "database-unfit", Node: holder})

	f.waitHealthy(t, holder)
	f.run(t, holder, "pcs", "resource", "cleanup") // Pacemaker lists degraded results as failed actions
	f.waitHealthy(t, holder)
	f.purgeCrmbridge(t)
}

// checkStallRecords waits until each node has a record with a cause since begin. It fails the test unless the
// records have the same ID, and about the interruption of the client.
func (f *fixture) checkStallRecords(t *testing.T, begin time.Time, want cause) {
	t.Helper()
	var records []record
	for _, node := range lab.NodeNames() {
		records = append(records, f.waitRecordWhere(t, node, begin, func(r record) bool {
			return slices.Contains(append(r.Also, r.Cause), want) && r.Interruption > 0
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
			t.Errorf("%s recorded an interruption of %v for %s, but the client waited %v", node, r.Interruption, want.Kind, client.interruption)
		}
	}
}
