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

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/sla"
	"holdfast/internal/rules/slo"
	"holdfast/tests/lab"
)

const (
	keptRecords   = "/var/lib/holdfast-crmbridge/records"
	vacuumJournal = "journalctl --rotate; sleep 1.1; journalctl --vacuum-time=1s"
)

// testMonthlyReport follows one history of failovers through an upgrade, and the loss of journals, of a node and of a disk.
func testMonthlyReport(t *testing.T, f *fixture) {
	f.stopClient(t) // on a busy machine, its writes can cause stalls
	nodes := lab.NodeNames()
	install := func(deb string, nodes ...string) {
		for _, node := range nodes {
			must(t, f.Install(t.Context(), node, deb))
			f.waitCrmbridgeConnected(t, node)
		}
	}
	for _, node := range nodes {
		f.run(t, node, "sh", "-c", "dpkg --purge --force-depends holdfast-crmbridge; "+vacuumJournal)
	}
	install(buildOldCrmbridge(t), nodes...)
	first := f.recordFailover(t)

	t.Log("db3 still has the released crmbridge")
	install(f.findPackage(t, "holdfast-crmbridge"), "db1", "db2")
	f.waitMonth(t, 1, nil, "db1", "db2")
	install(f.findPackage(t, "holdfast-crmbridge"), "db3")
	f.recordFailover(t)
	want := f.waitMonth(t, 2, nil, nodes...)
	t.Log(f.printMonth(t, "db1"))

	t.Log("all journals are deleted")
	for _, node := range nodes {
		f.run(t, node, "sh", "-ec", vacuumJournal)
		if left := f.run(t, node, "journalctl", "--quiet", "CRMBRIDGE_TYPE=record"); strings.Contains(left, first.ID) {
			t.Fatalf("the journal of %s still has records:\n%s", node, left)
		}
	}
	checkSameMonth(t, f.waitMonth(t, 2, nil, nodes...), want)
	for _, command := range []string{"history", "show " + first.ID, "report --month this"} {
		if out := f.run(t, "db2", "sh", "-c", "crmbridge "+command); !strings.Contains(out, first.ID) {
			t.Errorf("crmbridge %s lacks the incident %s of the released crmbridge:\n%s", command, first.ID, out)
		}
	}

	t.Log("db1 loses its records, like a replaced node")
	waitCopies := func(node string) {
		f.waitCrmbridgeConnected(t, node)
		for _, other := range nodes {
			f.run(t, node, "sh", "-c", "until ls $0 | grep -q _$1_; do sleep 1; done", keptRecords, other)
		}
	}
	for _, node := range []string{"db2", "db3"} {
		f.run(t, node, "systemctl", "restart", crmbridgeUnit) // instead of a wait for the next copy
		waitCopies(node)
	}
	f.run(t, "db1", "sh", "-ec", "systemctl stop $0; rm -r $1; "+vacuumJournal+"; systemctl start $0", crmbridgeUnit, keptRecords)
	waitCopies("db1")
	checkSameMonth(t, f.waitMonth(t, 2, nil, nodes...), want)

	t.Log("the holder loses its power, and stays off")
	f.run(t, "db1", "pcs", "property", "set", "stonith-action=off")
	holder, others := f.holder(t)
	begin := time.Now()
	f.powerOff(t, holder)
	f.waitRecord(t, others[0], []string{"node-lost"}, begin)
	f.waitLost(t, others[0], holder)
	f.waitMonth(t, 3, []string{holder}, others...)
	text := f.printMonth(t, others[0])
	t.Log(text)
	if !strings.Contains(text, "Records of "+holder+" are missing") || !strings.Contains(text, "the copy of its records ends at") {
		t.Errorf("the report does not name the records of %s", holder)
	}

	f.powerOn(t, holder)
	f.waitHealthy(t, others[0])
	f.waitCrmbridgeConnected(t, holder)
	f.waitMonth(t, 3, nil, nodes...)
	t.Log(f.printMonth(t, holder), f.run(t, holder, "sh", "-c", "ls -l $0; grep RSS /proc/$(systemctl show -P MainPID $1)/status", keptRecords, crmbridgeUnit))

	// A node has measured all of the last minute, so not even 30 ms of it are in doubt.
	waitUntil(t, 2*f.timeout, "a quiet minute that meets the objective", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, holder, "crmbridge", "sla", "--window", "1m")
		return fmt.Sprint(out, err), err == nil
	})
	f.purgeCrmbridge(t)
}

// recordFailover kills the server with the floating IP, and returns the record when the cluster is healthy again.
func (f *fixture) recordFailover(t *testing.T) record {
	t.Helper()
	holder, others := f.holder(t)
	begin := time.Now()
	f.killServer(t, holder)
	r := f.waitRecord(t, others[0], []string{"database-died", "database-failed"}, begin)
	f.waitHealthy(t, holder)
	f.run(t, holder, "pcs", "resource", "cleanup")
	f.run(t, holder, "crm_resource", "--wait", "--timeout", "120")
	return r
}

func (f *fixture) printMonth(t *testing.T, node string) string {
	t.Helper()
	return f.run(t, node, "sh", "-c", "crmbridge sla --month this; [ $? = 2 ]")
}

// waitMonth waits until nodes report the same interruptions for the running month, and no answer from the silent nodes.
func (f *fixture) waitMonth(t *testing.T, failovers int, silent []string, nodes ...string) (first sla.Verdict) {
	t.Helper()
	waitUntil(t, f.timeout, fmt.Sprintf("%d failovers in the reports of %v", failovers, nodes), func(ctx context.Context) (string, bool) {
		for _, node := range nodes {
			out, _ := f.Exec(ctx, node, "crmbridge", "sla", "--month", "this", "--output", "json") // its status is 2
			var v sla.Verdict
			err := json.Unmarshal([]byte(out), &v)
			if node == nodes[0] {
				first = v
			}
			isWrong := func(o sla.Observer) bool { return o.IsSilent != slices.Contains(silent, o.Node) }
			if err != nil || countLosses(v) != failovers || v.Down != first.Down || v.Outcome != slo.Unknown || len(v.Problems) > 0 ||
				len(v.Observers) != len(lab.NodeNames()) || slices.ContainsFunc(v.Observers, isWrong) {
				return fmt.Sprintf("%s: %v\n%s\n%s has %v", node, err, out, nodes[0], first.Down), false
			}
		}
		return "", true
	})
	return first
}

// countLosses counts the incidents that the test causes. A busy machine can add stalls.
func countLosses(v sla.Verdict) (n int) {
	for _, c := range v.Causes {
		if c.Down > 0 && slices.Contains([]incident.CauseKind{incident.DatabaseDied, incident.DatabaseFailed, incident.NodeLost}, c.Cause) {
			n += c.Incidents
		}
	}
	return n
}

func checkSameMonth(t *testing.T, got, want sla.Verdict) {
	t.Helper()
	if got.Down != want.Down || got.Measured < want.Measured || got.MTTR != want.MTTR {
		t.Errorf("the report has changed from %+v to %+v", want, got)
	}
}

// testDefaultMetrics reads the metrics from another node, without any setting. The nodes must have crmbridge, which it purges.
func testDefaultMetrics(t *testing.T, f *fixture) {
	const node, addressFile = "db1", "/run/holdfast-crmbridge/metrics-address"
	waitMetrics := func(from, address string, want bool) {
		t.Helper()
		waitUntil(t, f.timeout, fmt.Sprintf("metrics at %s: %v", address, want), func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, from, "sh", "-c", `printf 'GET /metrics HTTP/1.0\r\n\r\n' | socat -t 60 - TCP:$0,connect-timeout=5`, address)
			return fmt.Sprint(out, err), strings.Contains(out, "ha_cluster_can_commit") == want
		})
	}
	const byDefault = node + ":19202"
	waitMetrics("db2", byDefault, true)
	f.run(t, node, "test", "-s", addressFile)

	t.Log("a client with a public address")
	f.changeNode(t, node, "ip address add 203.0.113.9/32 dev lo", "ip address del 203.0.113.9/32 dev lo || true")
	waitMetrics(node, "127.0.0.1:19202,bind=203.0.113.9", false)
	waitMetrics(node, "127.0.0.1:19202", true)

	t.Log("the daemon is killed, and then stopped")
	f.run(t, node, "systemctl", "kill", "--signal=KILL", crmbridgeUnit)
	waitMetrics("db2", byDefault, true)
	f.run(t, node, "systemctl", "stop", crmbridgeUnit)
	waitMetrics("db2", byDefault, false)

	t.Log("another program has the port")
	f.changeNode(t, node, "systemd-run --unit=squatter socat TCP-LISTEN:19202,reuseaddr,fork /dev/null; until ss -Hltn sport 19202 | grep -q .; do sleep 0.1; done",
		"systemctl stop squatter; systemctl reset-failed")
	f.run(t, node, "systemctl", "start", crmbridgeUnit)
	f.waitCrmbridgeConnected(t, node)
	f.run(t, node, "test", "!", "-e", addressFile)
	f.run(t, node, "sh", "-ec", "systemctl stop squatter; systemctl restart "+crmbridgeUnit)
	waitMetrics("db2", byDefault, true)

	t.Log("the operator has chosen the port and the clients")
	f.changeNode(t, node, strings.Replace(enableHealthChecks, "--agent-check=:9201", "--metrics=:9202", 1), "rm -rf "+healthCheckDropIns+"; systemctl daemon-reload")
	waitMetrics("db2", node+":9202", true)
	waitMetrics("db2", byDefault, false)
	f.undoAllChanges(t)
	f.purgeCrmbridge(t)
	f.run(t, node, "sh", "-c", "! ss -Hltn sport 19202 | grep .")
}
