//go:build drivers

package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A script in driverScripts uses a real driver with its default settings. Its arguments are a mode, host, port, user,
// password and database. It prints the version of the driver. Then each line of its input starts a round:
//
//  1. It borrows a connection, adds 1 to the first counter in a transaction, prints "open", and waits for another line.
//  2. It commits, returns the connection, inserts a row into t, and prints the counter.
//
// It repeats nothing, and ends at the first error.
const driverScripts = "../tests/proxied/clients/drivers"

// installedDrivers is the directory of make drivers.
const installedDrivers = "../build/drivers"

// driver is a way to run a script.
type driver struct {
	name    string
	root    string // the program runs in this root file system, if it is set
	command []string
}

// drivers copies the scripts to where they find their libraries, and returns their commands.
func drivers(t *testing.T) []driver {
	t.Helper()
	installed := must(filepath.Abs(installedDrivers))
	debian := installed + "/debian"
	for _, dir := range []string{debian + "/opt", installed + "/node"} {
		if _, err := os.Stat(dir); err != nil {
			t.Fatalf("%v; run make drivers", err)
		}
		if err := os.RemoveAll(dir + "/scripts"); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(dir+"/scripts", os.DirFS(driverScripts)); err != nil {
			t.Fatal(err)
		}
	}
	var jars []string
	for _, name := range []string{"mariadb-java-client", "HikariCP", "slf4j-api", "slf4j-nop"} {
		jars = append(jars, debian+"/usr/share/java/"+name+".jar")
	}
	var all []driver
	add := func(root string, command []string, modes ...string) {
		for _, mode := range modes {
			all = append(all, driver{filepath.Base(command[0]) + "-" + mode, root, append(slices.Clone(command), mode)})
		}
	}
	add("", []string{"node", installed + "/node/scripts/pool.js"}, "mariadb", "mysql2")
	add("", []string{installed + "/conda/bin/python", driverScripts + "/pool.py"}, "mysqldb")
	add("", []string{"java", "-cp", strings.Join(jars, ":"), driverScripts + "/Pool.java"}, "mariadb", "mariadb-pool")
	add(debian, []string{"/usr/bin/php", "/opt/scripts/requests.php"}, "pdo", "pdo-persistent", "mysqli", "mysqli-persistent",
		"mysqli-compress")
	add(debian, []string{"/usr/bin/ruby", "/opt/scripts/pool.rb"}, "mysql2", "activerecord")
	add(debian, []string{"/usr/bin/perl", "/opt/scripts/cached.pl"}, "mysql", "MariaDB")
	return all
}

// script is a running script.
type script struct {
	t      *testing.T
	input  io.Writer
	output *bufio.Scanner
}

func (f *fixture) startScript(d driver, address string) script {
	f.t.Helper()
	host, port, _ := net.SplitHostPort(address)
	ctx, cancel := context.WithTimeout(f.t.Context(), 3*time.Minute)
	cmd := exec.CommandContext(ctx, d.command[0], slices.Concat(d.command[1:], []string{host, port, f.name, password, f.name})...)
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8")
	cmd.Stderr, cmd.SysProcAttr = f.t.Output(), &syscall.SysProcAttr{Chroot: d.root, Pdeathsig: syscall.SIGKILL}
	if d.root != "" {
		cmd.Dir = "/"
	}
	s := script{f.t, must(cmd.StdinPipe()), bufio.NewScanner(must(cmd.StdoutPipe()))}
	f.t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // it has been killed
	})
	if err := cmd.Start(); err != nil {
		f.t.Fatal(err)
	}
	s.output.Scan()
	f.t.Log(s.output.Text())
	return s
}

// proceed lets the script go on until its next line, which must be the expected one.
func (s script) proceed(when, expected string) {
	s.t.Helper()
	fmt.Fprintln(s.input)
	if !s.output.Scan() || s.output.Text() != expected {
		s.t.Fatalf("%s: the script has printed %q, expected %q", when, s.output.Text(), expected)
	}
}

// expectAllZero fails the test if any series of a metric is not 0.
func (f *fixture) expectAllZero(when, metric string) {
	f.t.Helper()
	text, name := string(f.scrape()), "holdfast_proxy_"+metric
	if !strings.Contains(text, "# TYPE "+name+" ") {
		f.t.Errorf("the metrics have no %s", metric)
	}
	for line := range strings.SplitSeq(text, "\n") {
		if strings.HasPrefix(line, name+"{") && !strings.HasSuffix(line, " 0") {
			f.t.Errorf("%s: %s", when, line)
		}
	}
}

func TestRealDriversAreProtected(t *testing.T) {
	for _, d := range drivers(t) {
		t.Run(d.name, func(t *testing.T) { testDriver(t, d) })
	}
}

func testDriver(t *testing.T, d driver) {
	address := freeAddress()
	f := newFixture(t).start("--listen", address)
	s := f.startScript(d, address)
	// The second round gets a connection that the pool has reset.
	rounds := []string{"after the login", "after the use of the pool", "after a failover between rounds",
		"after a failover in a transaction"}
	for i, when := range rounds {
		if i == 2 {
			f.failOver()
		}
		s.proceed(when, "open")
		f.expectAllZero(when+", before the commit", "pinned_sessions")
		if i == 3 {
			f.failOver()
		}
		s.proceed(when, fmt.Sprint(i+1))
		f.expectAllZero(when, "pinned_sessions")
	}
	// A pool replaces an idle connection that was closed, so its user would see no error.
	f.expectAllZero("at the end", "sessions_ended_total")
	f.expect("replayed transactions", f.metric(`replays_total{outcome="same"}`), "1")
	f.expect("the tables", f.data(), "4,0 1,1,1,1")
}
