//go:build lab

package cluster

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"holdfast/tests/lab"
)

// useRoutedLab returns a healthy cluster in a routed lab: that of LAB, or a new one that ends with the test. DELAY replaces
// the delay of a new one.
func useRoutedLab(t *testing.T) (f *fixture) {
	t.Helper()
	if state := os.Getenv("LAB"); state != "" {
		if l, err := lab.Open(state); err == nil && !l.IsRouted() {
			t.Fatalf("the lab of LAB=%s is not routed; start it with make lab-up ROUTED=1", state)
		}
		f = newRoutineFixture(t, 1)
		f.readInnerAddress(t)
	} else {
		delay, err := time.ParseDuration(cmp.Or(os.Getenv("DELAY"), "1ms"))
		must(t, err)
		f = startRoutedLab(t, "", delay)
	}
	t.Logf("the router delays a packet between two nodes by %v", f.Delay())
	return f
}

// startRoutedLab is startLabWith for a routed lab.
func startRoutedLab(t *testing.T, suite string, delay time.Duration) *fixture {
	t.Helper()
	f := newFixture(t)
	f.options.Suite, f.options.Routed, f.options.Delay = suite, true, delay
	f.createForTest(t)
	f.readInnerAddress(t)
	return f
}

// readInnerAddress sets f.innerAddress.
func (f *fixture) readInnerAddress(t *testing.T) {
	t.Helper()
	f.innerAddress = strings.TrimSpace(f.run(t, "db1", "crm_resource", "--resource="+vip.resource, "--get-parameter=ip"))
	if net.ParseIP(f.innerAddress) == nil {
		t.Fatalf("the parameter ip of %s is %q, want an address", vip.resource, f.innerAddress)
	}
}

// proxyCluster returns the value of --cluster for a proxy of the lab.
func (f *fixture) proxyCluster() string {
	if !f.IsRouted() {
		return lab.FloatingIP
	}
	return nodeAddresses()
}

// nodeAddresses returns the value of --cluster with which a proxy uses the writer port.
func nodeAddresses() string {
	var addresses []string
	for _, n := range lab.Nodes() {
		addresses = append(addresses, n.Address)
	}
	return strings.Join(addresses, ",")
}

// chaosAccountOption returns the option with which a proxy accepts the user chaos.
func chaosAccountOption(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "chaos.cnf")
	must(t, os.WriteFile(file, []byte("[client]\nuser=chaos\npassword="+chaosPassword+"\n"), 0o600))
	return "--account=" + file
}

// openOutside returns a pool of connections from outside the nodes to HOST:PORT. The caller closes it.
func (f *fixture) openOutside(t *testing.T, address, user string) *sql.DB {
	t.Helper()
	config := mysql.NewConfig()
	config.Net, config.Addr, config.User, config.Passwd = "tcp", address, user, chaosPassword
	config.Logger = &mysql.NopLogger{}
	config.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) { return f.dialOutside(ctx, address) }
	connector, err := mysql.NewConnector(config)
	must(t, err)
	return sql.OpenDB(connector)
}

// waitWriterPort waits until the port of the writer leads to the server of holder, and all other nodes reset a connection.
func (f *fixture) waitWriterPort(t *testing.T, holder string) {
	t.Helper()
	waitUntil(t, f.timeout, "only "+holder+" to accept on the port "+lab.WriterPort, func(ctx context.Context) (string, bool) {
		for _, n := range lab.Nodes() {
			db := f.openOutside(t, net.JoinHostPort(n.Address, lab.WriterPort), "chaos")
			ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
			var server string
			err := db.QueryRowContext(ctx, "SELECT @@hostname").Scan(&server)
			cancel()
			db.Close()
			if n.Name == holder && server != holder || n.Name != holder && !errors.Is(err, syscall.ECONNREFUSED) {
				return fmt.Sprintf("the port of %s leads to the server %q, error %v", n.Name, server, err), false
			}
		}
		return "", true
	})
}

// runAtEnd calls undo when the test ends, also after a failure, so that the next step finds a usable lab.
func runAtEnd(t *testing.T, undo func(context.Context) error) {
	t.Helper()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
		defer cancel()
		if err := undo(ctx); err != nil {
			t.Error(err)
		}
	})
}
