//go:build lab

package cluster

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql" // the driver of the idle sessions

	"holdfast/tests/lab"
)

const (
	haproxyPort  = "3307"
	idleSessions = 1000
	// benchRounds is the number of runs of each variant. The variants take turns, and the median of a rate counts.
	benchRounds = 3
)

// The options of sysbench for each way to the server. With each but plainRoute, TLS protects the way over the network.
var (
	proxyRoute   = []string{"--mysql-host=127.0.0.1"}
	haproxyRoute = []string{"--mysql-host=127.0.0.1", "--mysql-port=" + haproxyPort, "--mysql-ssl=on"}
	directRoute  = []string{"--mysql-host=" + lab.FloatingIP, "--mysql-ssl=on"}
	plainRoute   = []string{"--mysql-host=" + lab.FloatingIP}
)

// proxyBench measures the proxy with sysbench.
type proxyBench struct {
	*fixture
	dir string // the working directory of sysbench
}

// testProxyBench measures the speed and the memory of the proxy. It asserts no figure, because the machine may be busy.
func testProxyBench(t *testing.T) {
	b := proxyBench{newRoutineFixture(t, 1), t.TempDir()}
	b.startProxy(t, proxyAddress, "--metrics", proxyMetricsAddress)
	b.startHAProxyWith(t, " server vip "+lab.FloatingIP+":3306\n")
	b.createClientCertificate(t)
	b.runOnHolder(t, "CREATE OR REPLACE DATABASE app_bench")
	if out, err := b.sysbench(t, plainRoute, "oltp_read_write", "prepare").CombinedOutput(); err != nil {
		t.Fatalf("sysbench prepare: %v\n%s", err, out)
	}
	reads := b.measureRates(t, "oltp_point_select", proxyRoute, haproxyRoute)
	writes := b.measureRates(t, "oltp_read_write", proxyRoute, directRoute, plainRoute)
	b.runOnHolder(t, "CREATE TABLE app_bench.features (entity_key VARCHAR(512), feature_name VARCHAR(256), value BLOB,"+
		" event_ts TIMESTAMP NULL, PRIMARY KEY (entity_key, feature_name))")
	scripts, err := filepath.Abs("testdata/bench")
	must(t, err)
	upserts := b.measureRates(t, scripts+"/upsert.lua", proxyRoute, directRoute)
	connects := b.measureRates(t, scripts+"/connect.lua", proxyRoute, directRoute, plainRoute)
	var kills, powerCuts []string
	for range benchRounds {
		kills = append(kills, fmt.Sprintf("%.2f", b.measureLongestWait(t, killHolder)))
		powerCuts = append(powerCuts, fmt.Sprintf("%.2f", b.measureLongestWait(t, cutPowerOfHolder)))
	}
	megabytes, usable := b.measureIdleSessions(t)
	b.runSQL(t, "db1", "DROP DATABASE app_bench")

	ratio := func(proxy, other float64) string {
		return fmt.Sprintf("%.2f times (%.0f and %.0f a second)", proxy/other, proxy, other)
	}
	table := "| | measured |\n|---|---|\n" +
		fmt.Sprintf("| point reads, against HAProxy in TCP mode with TLS | %s |\n", ratio(reads[0], reads[1])) +
		fmt.Sprintf("| read-write transactions, against a direct connection with TLS | %s |\n", ratio(writes[0], writes[1])) +
		fmt.Sprintf("| the same, against one without TLS | %s |\n", ratio(writes[0], writes[2])) +
		fmt.Sprintf("| upserts with autocommit, against a direct connection with TLS | %s |\n", ratio(upserts[0], upserts[1])) +
		fmt.Sprintf("| connect, read, close, against a direct connection with TLS | %s |\n", ratio(connects[0], connects[1])) +
		fmt.Sprintf("| the same, against one without TLS | %s |\n", ratio(connects[0], connects[2])) +
		fmt.Sprintf("| longest wait: server killed | %s s |\n", strings.Join(kills, ", ")) +
		fmt.Sprintf("| longest wait: power cut | %s s |\n", strings.Join(powerCuts, ", ")) +
		fmt.Sprintf("| %d idle sessions: memory of the proxy | %.0f MB |\n", idleSessions, megabytes) +
		fmt.Sprintf("| %d idle sessions: from a kill until each has read a row | %.2f s |\n", idleSessions, usable.Seconds())
	fmt.Print("\n" + table + "\n")
	publish(t, "proxy", "bench-proxy", "\n"+table+"\n")
}

// startHAProxyWith runs HAProxy in TCP mode with some lines for its servers, until the test ends.
func (b proxyBench) startHAProxyWith(t *testing.T, servers string) {
	t.Helper()
	config := filepath.Join(b.dir, "haproxy.cfg")
	must(t, os.WriteFile(config, fmt.Appendf(nil, "global\n maxconn 100\nlisten mariadb\n mode tcp\n bind 127.0.0.1:%s\n"+
		" timeout connect 5s\n timeout client 1m\n timeout server 1m\n%s", haproxyPort, servers), 0o600))
	cmd := b.Client(t.Context(), "/usr/sbin/haproxy", "-db", "-f", config)
	cmd.Stderr = t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context of the test has killed it
	b.waitListening(t, "127.0.0.1:"+haproxyPort)
}

// createClientCertificate writes the three files without which sysbench uses no TLS. The servers have no ssl_ca,
// so they look for the authority of a client among those of their machine.
func (b proxyBench) createClientCertificate(t *testing.T) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		b.run(t, node, "sh", "-ec", `cd /etc/ssl/certs; holdfast-cluster authority >holdfast.pem
			chmod 0644 holdfast.pem; ln -sf holdfast.pem "$(openssl x509 -hash -noout -in holdfast.pem).0"`)
	}
	must(t, os.WriteFile(b.dir+"/cacert.pem", []byte(b.run(t, "db1", "holdfast-cluster", "authority")), 0o600))
	for name, variable := range map[string]string{"client-cert.pem": "ssl_cert", "client-key.pem": "ssl_key"} {
		must(t, os.WriteFile(filepath.Join(b.dir, name), []byte(b.run(t, "db1", "cat", b.runSQL(t, "db1", "SELECT @@"+variable))), 0o600))
	}
}

// sysbench returns the command of sysbench for a route.
func (b proxyBench) sysbench(t *testing.T, route []string, args ...string) *exec.Cmd {
	cmd := b.Client(t.Context(), slices.Concat([]string{"sysbench", "--mysql-user=" + proxyUser, "--mysql-password=" + chaosPassword,
		"--mysql-db=app_bench", "--tables=4", "--table-size=10000", "--auto_inc=off", "--rand-type=uniform"}, route, args)...)
	cmd.Dir = b.dir
	return cmd
}

// findFigure returns the number that a pattern finds in a text.
func findFigure(t *testing.T, pattern, text string) float64 {
	t.Helper()
	figure, err := strconv.ParseFloat(append(regexp.MustCompile(pattern).FindStringSubmatch(text), "", "")[1], 64)
	if err != nil {
		t.Fatalf("no figure matches %s:\n%s", pattern, text)
	}
	return figure
}

// measureRates returns the transactions per second of a workload for each route.
func (b proxyBench) measureRates(t *testing.T, workload string, routes ...[]string) (medians []float64) {
	t.Helper()
	rates := make([][]float64, len(routes))
	for range benchRounds {
		for i, route := range routes {
			out, err := b.sysbench(t, route, workload, "--threads=8", "--time=3", "run").CombinedOutput()
			if err != nil {
				t.Fatalf("sysbench %s %v: %v\n%s", workload, route, err, out)
			}
			rates[i] = append(rates[i], findFigure(t, `transactions: +\d+ +\(([\d.]+) per sec`, string(out)))
		}
	}
	for i, route := range routes {
		t.Logf("%s %v: %.0f a second", workload, route, rates[i])
		medians = append(medians, slices.Sorted(slices.Values(rates[i]))[benchRounds/2])
	}
	return medians
}

// measureLongestWait returns the seconds of the slowest transaction around a fault. The rate leaves processor time for
// the failover, and sysbench ends before the node rejoins.
func (b proxyBench) measureLongestWait(t *testing.T, fault func(*testing.T, *fixture)) float64 {
	t.Helper()
	b.waitSuccessor(t, vip)
	reconnects := func() float64 { return findFigure(t, `reconnects_total (\S+)`, b.readProxyMetrics(t)) }
	before := reconnects()
	var out strings.Builder
	cmd := b.sysbench(t, proxyRoute, "oltp_write_only", "--threads=4", "--rate=100", "--time=8", "run")
	cmd.Stdout, cmd.Stderr = &out, &out
	must(t, cmd.Start())
	time.Sleep(time.Second)
	fault(t, b.fixture)
	if err := cmd.Wait(); err != nil {
		t.Fatalf("sysbench: %v\n%s", err, &out)
	}
	if reconnects() == before {
		t.Fatal("sysbench has ended before the fault; run the benchmark on a quiet machine")
	}
	b.waitCalm(t, vip)
	return findFigure(t, `max: +([\d.]+)`, out.String()) / 1000
}

// measureIdleSessions returns the memory of a new proxy with idle sessions, and the time from a kill of their server until
// each session has read a row.
func (b proxyBench) measureIdleSessions(t *testing.T) (megabytes float64, usable time.Duration) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		b.runSQL(t, node, fmt.Sprintf("SET GLOBAL max_connections = GREATEST(@@max_connections, %d)", idleSessions+100))
	}
	socket := filepath.Join(b.dir, "socket") // this process is not in the network of the lab
	proxy := b.startProxy(t, socket)
	db, err := sql.Open("mysql", fmt.Sprintf("%s:%s@unix(%s)/app_bench", proxyUser, chaosPassword, socket))
	must(t, err)
	defer db.Close()
	ctx, cancel := context.WithTimeout(t.Context(), defaultTimeout)
	defer cancel()
	readRow := func(session *sql.Conn) error {
		return session.QueryRowContext(ctx, "SELECT k FROM sbtest1 WHERE id = 1").Scan(new(int))
	}
	sessions := make([]*sql.Conn, idleSessions)
	for i := range sessions {
		sessions[i], err = db.Conn(ctx)
		must(t, err)
		defer sessions[i].Close()
		must(t, readRow(sessions[i]))
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", proxy.Pid))
	must(t, err)

	holder, _, _ := b.waitSuccessor(t, vip)
	start := b.serverStartIDs(t)[holder]
	b.run(t, holder, "kill", "-KILL", b.serverPID(t, holder))
	killed := time.Now()
	var reading sync.WaitGroup
	for i, session := range sessions {
		reading.Go(func() {
			if err := readRow(session); err != nil {
				t.Errorf("session %d: %v", i, err)
			}
		})
	}
	reading.Wait()
	usable = time.Since(killed)
	b.waitRestarted(t, holder, start)
	return findFigure(t, `VmRSS:\s+(\d+)`, string(status)) * 1024 / 1e6, usable
}
