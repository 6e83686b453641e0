//go:build lab

package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/lab"
	"holdfast/tests/proxied"
)

// The addresses of the proxy are in the network namespace of its lab.
const (
	proxyAddress        = "127.0.0.1:3306"
	proxyMetricsAddress = "127.0.0.1:9306"
)

// proxyAccount is an option file with the account of the clients. It may only use the databases app_*.
const (
	proxyUser    = "shop"
	proxyAccount = "[client]\nuser=" + proxyUser + "\npassword=" + chaosPassword + "\n"
)

// paymentPause is the pause of a client between two payments.
const paymentPause = 30 * time.Millisecond

// createProxyAccount creates the account of proxyAccount.
func (f *fixture) createProxyAccount(t *testing.T) {
	t.Helper()
	f.runOnHolder(t, fmt.Sprintf("CREATE USER IF NOT EXISTS %s IDENTIFIED BY '%s'; GRANT ALL ON `app\\_%%`.* TO %[1]s", proxyUser, chaosPassword))
}

// startProxy runs the program of the package holdfast-proxy outside the nodes, until the test ends. listen is the value of
// --listen. It returns when the proxy listens.
func (f *fixture) startProxy(t *testing.T, listen string, options ...string) *os.Process {
	t.Helper()
	return f.startProxyInGroup(t, os.Getgid(), listen, options...)
}

// startProxyInGroup is startProxy with a group ID, by which the lab can block the packets of this proxy.
func (f *fixture) startProxyInGroup(t *testing.T, group int, listen string, options ...string) *os.Process {
	t.Helper()
	f.createProxyAccount(t)
	dir := t.TempDir()
	must(t, exec.CommandContext(t.Context(), "dpkg-deb", "--extract", f.findPackage(t, "holdfast-proxy"), dir).Run())
	must(t, os.WriteFile(dir+"/ca.pem", []byte(f.run(t, "db1", "holdfast-cluster", "authority")), 0o600))
	must(t, os.WriteFile(dir+"/app.cnf", []byte(proxyAccount), 0o600))
	cmd := f.Client(t.Context(), append([]string{dir + "/usr/bin/holdfast-proxy", "serve", "--cluster", f.proxyCluster(),
		"--listen", listen, "--ca", dir + "/ca.pem", "--account", dir + "/app.cnf"}, options...)...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = t.Output(), t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.SysProcAttr.Credential = &syscall.Credential{Gid: uint32(group), NoSetGroups: true}
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context of the test has killed it
	f.waitListening(t, listen)
	return cmd.Process
}

// waitListening waits until a program outside the nodes listens on HOST:PORT or on a socket.
func (f *fixture) waitListening(t *testing.T, address string) {
	t.Helper()
	waitUntil(t, f.timeout, "a listener on "+address, func(ctx context.Context) (string, bool) {
		out, err := f.Client(ctx, "ss", "--listening", "--numeric", "--tcp", "--unix").Output()
		return fmt.Sprint(err), slices.Contains(strings.Fields(string(out)), address)
	})
}

// readProxyMetrics returns the counters of the proxy at proxyMetricsAddress.
func (f *fixture) readProxyMetrics(t *testing.T) string {
	t.Helper()
	const get = "import sys, urllib.request as r; print(r.build_opener(r.ProxyHandler({})).open(sys.argv[1]).read().decode())"
	out, err := f.Client(t.Context(), "/usr/bin/python3", "-c", get, "http://"+proxyMetricsAddress+"/metrics").CombinedOutput()
	counters := slices.DeleteFunc(strings.Split(string(out), "\n"), func(line string) bool { return !strings.HasPrefix(line, "holdfast_proxy_") })
	if err != nil || len(counters) == 0 {
		t.Errorf("the proxy has no metrics: %v\n%s", err, out)
	}
	return strings.Join(counters, "\n")
}

// payments are running clients of the proxy that share a database.
type payments struct {
	*proxied.Load
	database string
}

// startPayments starts copies of a client of the package proxied, on a new database.
func (f *fixture) startPayments(t *testing.T, client string, copies int) payments {
	t.Helper()
	sources, err := filepath.Abs("../proxied/clients")
	must(t, err)
	command, err := proxied.Command(t.Context(), client, sources, t.TempDir())
	must(t, err)
	database := fmt.Sprintf("app_%s_%d", client, copies)
	f.runOnHolder(t, proxied.CreateTables(database))
	return f.startLoad(t, database, paymentPause, slices.Repeat([][]string{command}, copies)...)
}

// startLoad starts commands that book payments in a database, and returns when they do.
func (f *fixture) startLoad(t *testing.T, database string, pause time.Duration, commands ...[]string) payments {
	t.Helper()
	var programs []*exec.Cmd
	for _, command := range commands {
		cmd := f.Client(t.Context(), command...)
		cmd.Env = proxied.Login{Address: proxyAddress, User: proxyUser, Password: chaosPassword, Database: database}.Environment()
		cmd.Stderr = t.Output()
		programs = append(programs, cmd)
	}
	load, err := proxied.Start(programs, pause)
	must(t, err)
	t.Cleanup(func() { _, _ = load.Stop() }) // if the test ends early, its context kills the programs
	p := payments{load, database}
	p.waitForPayments(t)
	return p
}

// waitForPayments waits until each client has booked payments again.
func (p payments) waitForPayments(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), defaultTimeout)
	defer cancel()
	if err := p.WaitForPayments(ctx); err != nil {
		t.Fatalf("%s: %v", p.database, err)
	}
}

// stop stops the clients when each has booked payments again.
func (p payments) stop(t *testing.T) *proxied.History {
	t.Helper()
	p.waitForPayments(t)
	history, err := p.Stop()
	must(t, err)
	t.Logf("%s: %v", p.database, history)
	return history
}

// verifyPayments stops the clients, and fails the test unless each of the nodes has each acknowledged payment once, and
// the balance that follows from them.
func (f *fixture) verifyPayments(t *testing.T, p payments, nodes ...string) *proxied.History {
	t.Helper()
	history := p.stop(t)
	for _, node := range nodes {
		for _, problem := range history.Judge(f.run(t, node, "mariadb", "-N", "-B", "-e", proxied.SnapshotQuery(p.database))) {
			t.Errorf("%s on %s: %s", p.database, node, problem)
		}
	}
	return history
}

// checkNoErrors fails the test if the clients have got errors.
func (p payments) checkNoErrors(t *testing.T, errors ...[]string) {
	t.Helper()
	if all := slices.Concat(errors...); len(all) > 0 {
		t.Errorf("%s: %d errors, first:\n%s", p.database, len(all), strings.Join(all[:min(len(all), 5)], "\n"))
	}
}

// throughProxy calls fault while a client books payments through the proxy. The client must get no error. fault returns
// the nodes that run afterwards.
func (f *fixture) throughProxy(t *testing.T, fault func() (survivors []string)) {
	t.Helper()
	f.startProxy(t, proxyAddress)
	p := f.startPayments(t, "golang", 1)
	history := f.verifyPayments(t, p, fault()...)
	p.checkNoErrors(t, history.Errors, history.Conflicts)
}

// withProxy returns a step that runs another one as the fault of throughProxy.
func withProxy(run func(*testing.T, *fixture)) func(*testing.T, *fixture) {
	return func(t *testing.T, f *fixture) {
		f.throughProxy(t, func() []string {
			run(t, f)
			f.waitSynced(t)
			return lab.NodeNames()
		})
	}
}
