package packaging_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const rulesFile, dashboardFile = "monitoring/holdfast.rules.yml", "monitoring/holdfast.dashboard.json"

// runPromtool runs a command of promtool for a file with this content. YAML includes JSON.
func runPromtool(t *testing.T, command string, content any) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "input.yml")
	text, err := json.Marshal(content)
	if err == nil {
		err = os.WriteFile(file, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", command, "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool %s rules: %v\n%s", command, err, out)
	}
}

// TestAlertRules gives each case a healthy cluster, and then replaces series. A value stands for 15 s.
func TestAlertRules(t *testing.T) {
	t.Parallel()
	type object = map[string]any
	const commit, survive, always, never, off = "ha_cluster_can_commit", "ha_cluster_survives_loss", "1x300", "0x300", "1x3 stale"
	const later, outages = "1x3 0x300", `123 ha_cluster_outages_total ,planned="false"`
	const reaches, files, once = "p holdfast_proxy_cluster_up", "p holdfast_proxy_files_ok", "0x3 1x300"
	const pinned = `p holdfast_proxy_pinned_sessions ,reason="named_lock"`
	const ended = `p holdfast_proxy_sessions_ended_total ,reason="named_lock"`
	rules, err := filepath.Abs(rulesFile)
	if err != nil {
		t.Fatal(err)
	}
	// A series is "INSTANCES METRIC LABELS". The instance p is a proxy.
	lost := func(instances string) map[string]string {
		return map[string]string{instances + " up": later, instances + " " + commit: off, instances + " " + survive: off}
	}
	with := func(series map[string]string, name, values string) map[string]string {
		series[name] = values
		return series
	}
	disk := func(free string) map[string]string {
		const name = `12 ha_cluster_node_disk_%s_bytes ,node="db3",directory="/d"`
		return map[string]string{fmt.Sprintf(name, "size"): "100x300", fmt.Sprintf(name, "free"): free + "x300", fmt.Sprintf(name, "binary_log"): never}
	}
	var tests []object
	for _, test := range []struct {
		name, at string
		series   map[string]string
		want     string // all alerts that fire, each with its severity
	}{
		{"healthy", "70m", nil, ""},
		{"standby", "50m", map[string]string{"123 ha_cluster_warnings": always}, ""},
		{"forgotten standby", "70m", map[string]string{"123 ha_cluster_warnings": always}, "Warning:warning"},
		{"failover", "75s", map[string]string{"123 " + commit: "1x3 0 0 1x10"}, ""},
		{"outage", "90s", map[string]string{"123 " + commit: later}, "Outage:critical"},
		{"two nodes are off", "90s", with(lost("23"), "1 "+commit, later), "Outage:critical"},
		{"all nodes are off", "70m", lost("123"), "Outage:critical NodeSilent:warning"},
		{"one node is off", "10m", with(lost("3"), "12 "+survive, later), "NoRedundancy:warning NodeSilent:warning"},
		{"one node is cut off", "10m", map[string]string{"3 " + commit: never, `3 ha_cluster_verdict ,level="unknown"`: always}, "NodeSilent:warning"},
		{"one node has no quorum", "10m", map[string]string{"3 " + commit: never, `3 ha_cluster_verdict ,level="critical"`: always}, ""},
		{"only the holder reaches the floating IP", "1m", map[string]string{"23 " + commit: never, `23 ha_cluster_verdict ,level="critical"`: always}, "Outage:critical"},
		{"flapping", "5m", map[string]string{"123 " + commit: strings.Repeat("1 0 0 ", 10)}, "Flapping:critical"},
		{"four failovers between the scrapes", "4m", map[string]string{outages: "0x2 1x2 2x2 3x2 4x20"}, "Flapping:critical"},
		{"three failovers", "4m", map[string]string{outages: "0x2 1x2 2x2 3x20"}, ""},
		{"crmbridge restarts", "4m", map[string]string{outages: "9x5 0x2 1x20"}, ""},
		{"planned moves", "4m", map[string]string{`123 ha_cluster_outages_total ,planned="true"`: "0+1x20"}, ""},
		{"failed fencing", "2m", map[string]string{`12 ha_cluster_node_fencing ,node="db3",fencing="failed"`: always}, "FencingFailed:critical"},
		{"fencing takes long", "2m", map[string]string{`12 ha_cluster_node_fencing ,node="db3",fencing="pending"`: always}, ""},
		{"unfit", "20m", map[string]string{`1 ha_cluster_node_fitness ,node="db3",fitness="unfit"`: always}, "NodeUnfit:warning"},
		{"queue", "20m", map[string]string{`1 ha_cluster_node_queue ,node="db3"`: "2000x300"}, "NodeLags:warning"},
		{"differs", "2m", map[string]string{`1 ha_cluster_node_different_object ,node="db3",object="shop.k"`: always}, "NodeDiffers:warning"},
		{"outvoted", "1m", map[string]string{`1 ha_cluster_node_outvoted ,node="db3"`: always}, "NodeOutvoted:warning"},
		{"link", "2m", map[string]string{`1 ha_cluster_node_link_problem ,node="db3"`: always}, "BadLink:warning"},
		{"certificate for 31 days", "20m", map[string]string{`1 ha_cluster_node_certificate_expiry ,node="db3"`: "2678400x300"}, ""},
		{"certificate for 29 days", "20m", map[string]string{`1 ha_cluster_node_certificate_expiry ,node="db3"`: "2505600x300"}, "CertificateExpires:warning"},
		{"disk at 79%", "2m", disk("21"), ""},
		{"disk at 80%", "2m", disk("20"), "DiskFillsUp:warning"},
		{"disk at 95%", "2m", disk("5"), "DiskFillsUp:warning DiskAlmostFull:critical"},
		{"backup", "20m", map[string]string{"123 ha_cluster_backup_cluster_problems": always}, "BackupProblem:warning"},
		{"healthy proxy", "70m", map[string]string{"p up": always, reaches: always, files: always, pinned: never, ended: always}, ""},
		{"proxy in a failover", "2m", map[string]string{reaches: "1x3 0x4 1x10"}, ""},
		{"proxy is cut off", "4m", map[string]string{reaches: later}, "ProxyCutOff:critical"},
		{"proxy in an outage", "4m", map[string]string{reaches: later, "123 " + commit: later}, "Outage:critical"},
		{"proxy restarts", "6m", map[string]string{"p up": "1x3 0x4 1x30", ended: "5x3 _x5 0x30"}, ""},
		{"proxy is off", "10m", map[string]string{"p up": later}, "ProxySilent:warning"},
		{"file of a proxy", "10m", map[string]string{files: later}, "ProxyFileProblem:warning"},
		{"migrations with a lock", "40m", map[string]string{pinned: strings.Repeat("0 1x20 ", 10)}, ""},
		{"pinned pool", "40m", map[string]string{pinned: "0 10x300"}, "ProxyPinnedSessions:warning"},
		{"ended session", "2m", map[string]string{ended: once}, "ProxyEndedSessions:warning"},
		{"ended session, later", "20m", map[string]string{ended: once}, ""},
		{"KILL", "2m", map[string]string{`p holdfast_proxy_sessions_ended_total ,reason="ended_by_server"`: once}, ""},
		{"unmarked write", "2m", map[string]string{"p holdfast_proxy_unmarked_writes_total": once}, "ProxyUnmarkedWrites:warning"},
		{"memory", "2m", map[string]string{"p holdfast_proxy_refused_for_memory_total": once}, "ProxyShortOfMemory:warning"},
	} {
		series := map[string]string{}
		for i, source := range []map[string]string{{"123 up": always, "123 " + commit: always, "123 " + survive: always}, test.series} {
			for name, values := range source {
				words := append(strings.Fields(name), "")
				for _, n := range words[0] {
					job := "holdfast"
					if n == 'p' {
						job = "holdfast-proxy"
					}
					series[fmt.Sprintf(`%s{job=%q,cluster="a",instance="db%c",rack="%[3]c"%s}`, words[1], job, n, words[2])] = values
					if i == 0 { // a healthy cluster in the same job must hide nothing
						series[fmt.Sprintf(`%s{job="holdfast",cluster="b",instance="other%c"}`, words[1], n)] = values
					}
				}
			}
		}
		input, want := []object{}, []object{}
		for name, values := range series {
			input = append(input, object{"series": name, "values": values})
		}
		for alert := range strings.FieldsSeq(test.want) {
			name, severity, _ := strings.Cut(alert, ":")
			want = append(want, object{"labels": fmt.Sprintf(`{alertname="Holdfast%s",severity=%q,cluster="a"}`, name, severity), "value": 1})
		}
		tests = append(tests, object{"name": test.name, "interval": "15s", "input_series": input, "promql_expr_test": []object{
			{"expr": `max by (alertname, severity, cluster) (ALERTS{alertstate="firing"})`, "eval_time": test.at, "exp_samples": want},
		}})
	}
	runPromtool(t, "test", object{"rule_files": []string{rules}, "evaluation_interval": "15s", "tests": tests})
}

func TestDashboardHasValidQueries(t *testing.T) {
	t.Parallel()
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(readFile(t, dashboardFile)), &dashboard); err != nil || len(dashboard.Panels) == 0 {
		t.Fatalf("%v: %+v", err, dashboard)
	}
	var rules []map[string]string
	for i, panel := range dashboard.Panels {
		rules = append(rules, map[string]string{"record": fmt.Sprint("panel", i), "expr": panel.Targets[0].Expr})
	}
	runPromtool(t, "check", map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": rules}}})
}

// TestDashboardShowsTheWorstCluster: in the cluster a, one node is cut off; b has an outage; no node of c answers.
func TestDashboardShowsTheWorstCluster(t *testing.T) {
	t.Parallel()
	type object = map[string]any
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(readFile(t, dashboardFile)), &dashboard); err != nil {
		t.Fatal(err)
	}
	var input, queries []object
	add := func(metric, node, value string) {
		input = append(input, object{
			"series": fmt.Sprintf(`%s{job="holdfast",cluster=%q,instance=%q}`, metric, node[:1], node), "values": value,
		})
	}
	for node, value := range map[string]string{"a1": "1", "a2": "1", "b1": "1", "c1": "0"} {
		add("up", node, value)
	}
	for i, metric := range []string{"can_commit", "survives_loss", "quorate"} {
		for node, value := range map[string]string{"a1": "1", "a2": "0", "b1": "0"} {
			add("ha_cluster_"+metric, node, value)
		}
		for clusters, want := range map[string]int{"a": 1, "a|b": 0, "a|c": 0} {
			query := strings.NewReplacer("$job", "holdfast", "$cluster", clusters).Replace(dashboard.Panels[i].Targets[0].Expr)
			queries = append(queries, object{"expr": query, "eval_time": "0s", "exp_samples": []object{{"labels": "{}", "value": want}}})
		}
	}
	runPromtool(t, "test", object{"tests": []object{{"interval": "15s", "input_series": input, "promql_expr_test": queries}}})
}

// TestMonitoringUsesTheExportedMetrics: a query for a wrong name is no error for Prometheus; its alert just never fires.
func TestMonitoringUsesTheExportedMetrics(t *testing.T) {
	t.Parallel()
	names := func(file string) map[string]bool {
		found := map[string]bool{}
		for _, name := range regexp.MustCompile(`ha_cluster_\w+`).FindAllString(readFile(t, file), -1) {
			found[name] = true
		}
		return found
	}
	exported := names("../crmbridge/metrics/testdata/page.txt")
	for _, file := range []string{rulesFile, dashboardFile, "../docs/monitoring.md"} {
		for _, name := range slices.Sorted(maps.Keys(names(file))) {
			if !exported[name] {
				t.Errorf("%s uses %s, which crmbridge does not export", file, name)
			}
		}
	}
}

func TestMonitoringUsesTheMetricsOfTheProxy(t *testing.T) {
	t.Parallel()
	surface := readFile(t, "../tests/surface/testdata/holdfast-proxy.txt")
	for _, file := range []string{rulesFile, dashboardFile} {
		for _, match := range regexp.MustCompile(`holdfast_proxy_(\w+)`).FindAllStringSubmatch(readFile(t, file), -1) {
			if !strings.Contains(surface, "\nmetric "+match[1]+"\n") {
				t.Errorf("%s uses %s, which the proxy does not export", file, match[0])
			}
		}
	}
}

func readFile(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
