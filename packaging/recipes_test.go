//go:build recipes

package packaging_test

import (
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/internal/system/mariadb/servertest"
)

// recipe returns the first group of a pattern in the guide for monitoring.
func recipe(t *testing.T, pattern string) string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(readText(t, "../docs/monitoring.md"))
	if match == nil {
		t.Fatalf("the guide has nothing like %s", pattern)
	}
	return match[1]
}

func runScript(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "sh", "-ec", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func query(t *testing.T, socket, statements string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "mariadb", "--no-defaults", "--socket="+socket, "-e", statements).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", statements, err, out)
	}
}

// TestExporterRecipe needs the package prometheus-mysqld-exporter.
func TestExporterRecipe(t *testing.T) {
	socket := servertest.Start(t, "--skip-networking")
	query(t, socket, recipe(t, "(?s)```sql\n(CREATE USER prometheus.*?)```"))
	dir := filepath.Dir(socket)
	paths := strings.NewReplacer("/etc/default", dir, "/run/mysqld/mysqld.sock", socket, "\n# ", "\n")
	runScript(t, paths.Replace(recipe(t, `(?m)^# (printf .*\n# echo 'ARGS.*)`)))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	listener.Close()
	exporter := exec.CommandContext(t.Context(), "sh", "-ec", ". "+dir+`/prometheus-mysqld-exporter
		exec setpriv --reuid=prometheus --regid=prometheus --clear-groups prometheus-mysqld-exporter $ARGS --web.listen-address=`+
		listener.Addr().String())
	exporter.Stderr = t.Output()
	if err := exporter.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = exporter.Wait() }) // the end of the test has killed it
	var page []byte
	for deadline := time.Now().Add(time.Minute); len(page) == 0 && time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if response, err := http.Get("http://" + listener.Addr().String() + "/metrics"); err == nil {
			page, _ = io.ReadAll(response.Body) // a part lacks the lines below
			response.Body.Close()
		}
	}
	for _, line := range []string{
		"mysql_up 1", "mysql_global_status_wsrep_ready ", "mysql_global_variables_max_connections ", "mysql_info_schema_innodb_cmp",
	} {
		if !strings.Contains(string(page), "\n"+line) {
			t.Errorf("the metrics lack %q", line)
		}
	}
	// The exporters of Debian 12 and 13 report a missing privilege differently.
	if failed := regexp.MustCompile(`(?m)^mysql_exporter_(last_scrape_error 1|collector_success.* 0)$`).FindAll(page, -1); failed != nil {
		t.Errorf("%q", failed)
	}
}

// TestSlowQueryRecipe needs the package mariadb-client. It sets the options on the running server.
func TestSlowQueryRecipe(t *testing.T) {
	socket := servertest.Start(t, "--skip-networking")
	paths := strings.NewReplacer("/var/log/mysql", filepath.Dir(socket)+"/logs", "-o mysql", "-o nobody")
	runScript(t, paths.Replace(recipe(t, `(?m)^# (install -d .*)`)))
	options := strings.SplitSeq(paths.Replace(recipe(t, "(?s)```ini\n\\[mariadbd]\n(slow_query.*?)\n```")), "\n")
	for option := range options {
		query(t, socket, "SET GLOBAL "+regexp.MustCompile(`/.*`).ReplaceAllString(option, "'$0'"))
	}
	query(t, socket, "SELECT SLEEP(1.1); SELECT SLEEP(1.2)")
	out := runScript(t, paths.Replace(recipe(t, `(?m)^# (mariadb-dumpslow .*)`)))
	if !regexp.MustCompile(`Count: 2 .*\n +SELECT SLEEP`).MatchString(out) {
		t.Errorf("the summary lacks the two slow queries:\n%s", out)
	}
}
