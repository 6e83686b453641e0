package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"holdfast/internal/base/cli"
)

const password = "pass#word 1"

// fixture is a proxy, with a relay and an account of its own. The account has the name of its only database.
type fixture struct {
	t *testing.T
	*testServer
	*relay
	name, dir string
	log       lockedBuffer
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

var fixtures atomic.Int32

// newFixture prepares the files of a proxy, and does not start it.
func newFixture(t *testing.T) *fixture {
	t.Helper()
	return newFixtureOn(t, theServer(t))
}

func newFixtureOn(t *testing.T, server *testServer) *fixture {
	t.Helper()
	f := &fixture{t: t, testServer: server, relay: startRelay(t, server), name: fmt.Sprint("app", fixtures.Add(1))}
	f.dir = must(os.MkdirTemp(server.dir, "proxy-"))
	f.exec(t, "CREATE DATABASE "+f.name,
		"CREATE TABLE "+f.name+".t (id INT AUTO_INCREMENT PRIMARY KEY, v INT, note VARCHAR(8) UNIQUE, at DATETIME(6))",
		"CREATE TABLE "+f.name+".counter (id INT PRIMARY KEY, n INT)", "INSERT INTO "+f.name+".counter VALUES (1, 0), (2, 0)")
	for _, user := range []string{f.name, f.name + "b"} {
		f.exec(t, fmt.Sprintf("CREATE USER %s IDENTIFIED BY '%s'", user, password), fmt.Sprintf("GRANT ALL ON %s.* TO %s", f.name, user))
		f.writeFile(user+".cnf", fmt.Sprintf("[client]\nuser=%s\npassword=%q\n", user, password))
	}
	f.writeFile("ca.pem", string(must(os.ReadFile(server.dir+"/ca.pem"))))
	return f
}

func (f *fixture) writeFile(name, content string) {
	f.t.Helper()
	if err := os.WriteFile(f.dir+"/"+name, []byte(content), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) run(ctx context.Context, options ...string) int {
	return cli.Run(ctx, newCommand(), append([]string{
		"serve", "--cluster", f.relay.address, "--listen", f.dir + "/socket", "--metrics", f.dir + "/metrics", "--ca", f.dir + "/ca.pem",
		"--account", f.dir + "/" + f.name + ".cnf", "--account", f.dir + "/" + f.name + "b.cnf",
	}, options...), &f.log, &f.log)
}

// start starts the proxy, which runs until the end of the test.
func (f *fixture) start(options ...string) *fixture {
	f.t.Helper()
	return f.startWith(func(ctx context.Context) int { return f.run(ctx, options...) })
}

func (f *fixture) startWith(run func(context.Context) int) *fixture {
	f.t.Helper()
	ended := make(chan int, 1)
	go func() { ended <- run(f.t.Context()) }()
	f.t.Cleanup(func() {
		if status := <-ended; status != 0 || f.t.Failed() || strings.Contains(f.log.String(), "level=ERROR") {
			f.t.Errorf("the proxy has ended with status %d:\n%s", status, f.log.String())
		}
	})
	await(f.t, "the proxy serves", func() bool { return len(ended) > 0 || strings.Contains(f.log.String(), "the cluster answers") })
	if len(ended) > 0 {
		f.t.FailNow()
	}
	return f
}

func startProxy(t *testing.T, options ...string) *fixture {
	t.Helper()
	t.Parallel()
	return newFixture(t).start(options...)
}

// runAsRoot runs statements in the fixture's database.
func (f *fixture) runAsRoot(statements ...string) {
	f.t.Helper()
	for _, statement := range statements {
		f.exec(f.t, strings.ReplaceAll(statement, "DB.", f.name+"."))
	}
}

func (f *fixture) read(query string) string {
	f.t.Helper()
	return f.value(f.t, strings.ReplaceAll(query, "DB.", f.name+"."))
}

// data returns the tables, without the values that the server has chosen.
func (f *fixture) data() string {
	f.t.Helper()
	return f.read("SELECT CONCAT_WS(' ', (SELECT GROUP_CONCAT(n ORDER BY id) FROM DB.counter)," +
		" (SELECT GROUP_CONCAT(CONCAT_WS(':', v, note) ORDER BY v, note) FROM DB.t))")
}

func (f *fixture) clear() {
	f.t.Helper()
	f.runAsRoot("DELETE FROM DB.t", "UPDATE DB.counter SET n = 0")
}

func (f *fixture) scrape() []byte {
	web := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", f.dir+"/metrics") },
	}}
	response := must(web.Get("http://proxy/metrics"))
	defer response.Body.Close()
	return must(io.ReadAll(response.Body))
}

// metric returns the value of a series, without the prefix of its name.
func (f *fixture) metric(series string) string {
	f.t.Helper()
	match := regexp.MustCompile(`(?m)^holdfast_proxy_` + regexp.QuoteMeta(series) + ` (.*)$`).FindSubmatch(f.scrape())
	if match == nil {
		f.t.Fatalf("the metrics have no %s", series)
	}
	return string(match[1])
}

func (f *fixture) expect(what, got, expected string) {
	f.t.Helper()
	if got != expected {
		f.t.Errorf("%s: got %q, expected %q", what, got, expected)
	}
}

// awaitQuery waits until the server runs a query of the fixture's account.
func (f *fixture) awaitQuery(pattern string, isRunning bool) {
	f.t.Helper()
	await(f.t, fmt.Sprint(pattern, " runs is ", isRunning), func() bool {
		return isRunning == (f.read("SELECT COUNT(*) FROM information_schema.processlist WHERE user = '"+f.name+"' AND info LIKE '%"+pattern+"%'") != "0")
	})
}
