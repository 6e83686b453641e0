//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
)

// verdictCases are about status, the metrics and the alerts.
func verdictCases() []routineCase {
	return []routineCase{
		{name: "alerts", expected: "with Debian's Prometheus and with ALERT_COMMAND, an outage pages, and a standby does not", run: testAlerts},
		{name: "quiet-alerts", expected: "planned work and a failover send no alert; a lasting problem sends one, and its end another",
			run: testQuietAlerts},
		{name: "full-run", expected: "with a full /run, the verdict warns and stays current, and a move finds a successor",
			run: testFullRun},
		{name: "logs-fill-disk", expected: "status, check, Prometheus and ALERT_COMMAND report binary logs that fill a disk, and the remedy loses none", run: testLogsFillTheDisk},
	}
}

const (
	prometheusAddress = lab.Outside + ":9090"
	alertLog          = "/run/alerts.log"
)

// enableAlerts is a shell script that sets the alert command as the guide for monitoring describes.
const enableAlerts = `printf '#!/bin/sh\necho "$HOLDFAST_PREVIOUS_LEVEL to $HOLDFAST_LEVEL: $HOLDFAST_SUMMARY" >>` + alertLog +
	`; cat >` + alertLog + `.$HOLDFAST_LEVEL\n' >/usr/local/sbin/holdfast-alert
chmod +x /usr/local/sbin/holdfast-alert; : >` + alertLog + `
sed -i 's|^ALERT_COMMAND=|&/usr/local/sbin/holdfast-alert|' /etc/holdfast/cluster.conf
sync`

const disableAlerts = "rm -f /usr/local/sbin/holdfast-alert; sed -i 's/^ALERT_COMMAND=.*/ALERT_COMMAND=/' /etc/holdfast/cluster.conf"

func testAlerts(t *testing.T, f *fixture) {
	f.installCrmbridge(t)
	holder, others := f.holder(t)
	node := others[0]
	for _, n := range lab.NodeNames() {
		f.changeNode(t, n, enableAlerts, disableAlerts)
	}
	f.startPrometheus(t)
	f.waitSeries(t, `count(ha_cluster_verdict{level="ok"} == 1) == 3`)
	f.checkDashboard(t)

	f.putInStandby(t, holder)
	f.waitSeries(t, `ha_cluster_node_role{role="standby"} offset 40s`) // longer than a page needs
	pages, err := f.querySeries(t.Context(), `max_over_time(ALERTS{severity="critical",alertstate="firing"}[1h])`)
	if told := f.readAlerts(t.Context()); err != nil || len(pages) > 0 || len(told) > 0 {
		t.Errorf("after a standby, Prometheus has paged for %s (%v), and the command has told:\n%s", pages, err, told)
	}
	f.run(t, node, "pcs", "node", "unstandby", holder)
	f.waitHealthy(t, node)

	cut := time.Now()
	f.powerOff(t, holder, others[1])
	f.waitSeries(t, `ALERTS{alertname="HoldfastOutage",severity="critical",alertstate="firing"}`)
	t.Logf("Prometheus paged %v after the power cut of two nodes", time.Since(cut).Round(time.Second))
	f.waitFile(t, node, alertLog+".critical", "Waiting for a quorum; switch on ")
	f.powerOn(t, holder, others[1])
	f.waitHealthy(t, node)
	f.waitSeries(t, `absent(ALERTS{severity="critical"}) and on () ha_cluster_can_commit == 1`)
	t.Logf("the nodes have sent: %q", f.waitAlert(t, "to ok: Solved: "))
	f.checkLastIncident(t, node)
	f.undoAllChanges(t)
	f.purgeCrmbridge(t)
}

// checkLastIncident compares the quick way to the last incident with the whole history of the node.
func (f *fixture) checkLastIncident(t *testing.T, node string) {
	t.Helper()
	waitUntil(t, f.timeout, "the last incident in the status", func(ctx context.Context) (string, bool) {
		var records []struct{ ID string }
		history, _ := f.Exec(ctx, node, "sh", "-ec",
			"journalctl -o export SYSLOG_IDENTIFIER=crmbridge > $0; crmbridge history --journal $0 --output json", "/tmp/own.export")
		text, _ := f.Exec(ctx, node, "holdfast-cluster", "status")
		return text, json.Unmarshal([]byte(history), &records) == nil && len(records) > 1 && strings.Contains(text, "crmbridge show "+records[len(records)-1].ID)
	})
}

func (f *fixture) waitFile(t *testing.T, node, path, part string) {
	t.Helper()
	waitUntil(t, f.timeout, fmt.Sprintf("%q in %s on %s", part, path, node), func(ctx context.Context) (string, bool) {
		text, err := f.ReadFile(ctx, node, path)
		return fmt.Sprint(string(text), err), strings.Contains(string(text), part)
	})
}

// startPrometheus starts Prometheus outside the nodes, with the configuration of the guide and the rules of the package. It
// ends with the test.
func (f *fixture) startPrometheus(t *testing.T) {
	t.Helper()
	guide, err := os.ReadFile("../../docs/monitoring.md")
	must(t, err)
	dir := t.TempDir()
	config := "global: {evaluation_interval: 5s}\n" + regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(string(guide))[1]
	must(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "holdfast.rules.yml"), []byte(f.run(t, "db1", "cat", "/usr/share/holdfast/monitoring/holdfast.rules.yml")), 0o600))
	cmd := f.Client(t.Context(), "prometheus", "--config.file="+dir+"/prometheus.yml", "--storage.tsdb.path="+dir+"/data", "--web.listen-address="+prometheusAddress, "--log.level=warn")
	cmd.Stderr = t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
}

// querySeries returns the result of a query to Prometheus.
func (f *fixture) querySeries(ctx context.Context, query string) (series []json.RawMessage, err error) {
	out, err := f.Client(ctx, "promtool", "query", "instant", "--format=json", "http://"+prometheusAddress, query).Output()
	if err == nil {
		err = json.Unmarshal(out, &series)
	}
	return series, err
}

func (f *fixture) waitSeries(t *testing.T, query string) {
	t.Helper()
	waitUntil(t, 2*f.timeout, query, func(ctx context.Context) (string, bool) {
		series, err := f.querySeries(ctx, query)
		return fmt.Sprint(err), len(series) > 0
	})
}

// checkDashboard waits for a result in each panel about the present state of the nodes.
func (f *fixture) checkDashboard(t *testing.T) {
	t.Helper()
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	must(t, json.Unmarshal([]byte(f.run(t, "db1", "cat", "/usr/share/holdfast/monitoring/holdfast.dashboard.json")), &dashboard))
	for _, panel := range dashboard.Panels {
		if query := panel.Targets[0].Expr; !strings.Contains(query, "increase(") && !strings.Contains(query, "holdfast_proxy_") {
			f.waitSeries(t, strings.NewReplacer("$job", "holdfast", "$cluster", ".*").Replace(query))
		}
	}
}

// waitVerdicts waits until the service and then status on a node have a level, and a text in the summary or in a warning.
func (f *fixture) waitVerdicts(t *testing.T, node string, level verdict.Level, part string) {
	t.Helper()
	has := func(v verdict.Verdict) bool {
		return v.Level == level && slices.ContainsFunc(append(v.Warnings, v.Summary), func(text string) bool { return strings.Contains(text, part) })
	}
	waitUntil(t, f.timeout, "the verdict "+string(level)+" on "+node+": "+part, func(ctx context.Context) (string, bool) {
		text, _ := f.ReadFile(ctx, node, verdict.File)
		if !has(verdict.Parse(text, time.Now())) {
			return "the service has " + string(text), false
		}
		var v verdict.Verdict
		begin := time.Now()
		out, _ := f.Exec(ctx, node, "holdfast-cluster", "status", "--output", "json") // its exit status is the level
		t.Logf("status on %s took %v", node, time.Since(begin).Round(time.Millisecond))
		return "status has " + out, json.Unmarshal([]byte(out), &v) == nil && has(v)
	})
}

func testFrozenSources(t *testing.T, f *fixture) {
	f.waitSuccessor(t, vip)
	holder, others := f.holder(t)
	f.waitVerdicts(t, others[0], verdict.OK, "on "+holder)

	f.suspendTakeover(t, others[1])
	f.waitVerdicts(t, others[0], verdict.Warning, "holdfast-takeover.service hangs on "+others[1])
	f.undoChanges(t, others[1])
	f.waitVerdicts(t, others[0], verdict.OK, "would survive")

	f.changeNode(t, holder, "nft 'table inet routine { chain in { type filter hook input priority 0; iif != lo ip saddr != "+lab.Outside+" tcp dport 3306 drop; }; }'", "nft delete table inet routine")
	f.waitVerdicts(t, others[0], verdict.Critical, "no server answers")
	f.undoChanges(t, holder)
	f.waitVerdicts(t, others[0], verdict.OK, "would survive")
}
