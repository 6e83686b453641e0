//go:build slow

package clients_test

import (
	"bufio"
	"context"
	"database/sql"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"

	"holdfast/tests/clients"
)

const (
	examples = "../../packaging/clients"
	// timeout is how long a test waits on a busy machine.
	timeout = 2 * time.Minute
)

// fault is a fault that the proxy simulates after a client has written successfully. With
// once, the client must not repeat a transaction if the result of COMMIT is unknown.
type fault struct {
	name        string
	once        bool
	begin       func(*proxy)
	wantUnknown bool // the client reports that the result of COMMIT is unknown
}

var faults = []fault{
	{name: "the floating IP moves", begin: func(p *proxy) {
		p.stop()
		time.AfterFunc(500*time.Millisecond, p.listen)
	}},
	{name: "the floating IP moves during the login", begin: (*proxy).resetLogins},
	{name: "the node leaves the primary component", begin: func(p *proxy) { p.expect("INSERT", reaction{deny: 1047}) }},
	{name: "conflict with another node", begin: func(p *proxy) { p.expect("COMMIT", reaction{deny: 1213}) }},
	{name: "the disk is full", begin: func(p *proxy) { p.expect("INSERT", reaction{deny: 1114}) }},
	{name: "the server stops", begin: func(p *proxy) { p.expect("INSERT", reaction{deny: 1053}) }},
	{name: "the server is frozen", begin: func(p *proxy) { p.expect("COMMIT", reaction{freeze: true}) }},
	{name: "the connection is lost during COMMIT", begin: func(p *proxy) { p.expect("COMMIT", reaction{disconnect: true}) }},
	{name: "conflict, must not be committed twice", once: true, begin: func(p *proxy) { p.expect("COMMIT", reaction{deny: 1213}) }},
	{name: "lost during COMMIT, must not be committed twice", once: true, wantUnknown: true, begin: func(p *proxy) { p.expect("COMMIT", reaction{disconnect: true}) }},
	{name: "COMMIT is interrupted, must not be committed twice", once: true, wantUnknown: true, begin: func(p *proxy) { p.expect("COMMIT", reaction{deny: 1317}) }},
}

// TestClients checks how each client reacts to each fault.
func TestClients(t *testing.T) {
	server := startServer(t)
	commands, err := clients.Compile(t.Context(), examples, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	delete(commands, "naive") // it does not survive a failover
	commands["feast"] = []string{"/usr/bin/python3", "-B", "testdata/feast_load.py"}
	for name, command := range commands {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for i, f := range faults {
				if f.once && name == "feast" {
					continue // a feature store may repeat all its transactions
				}
				t.Run(f.name, func(t *testing.T) {
					p := newProxy(t, server)
					args := slices.Clone(command)
					if f.once {
						args = append(args, "once")
					}
					startClient(t, p.address, args...).writeAround(t, p, f, name, 2*i)
				})
			}
		})
	}
}

// TestPythonModule tests the parts of holdfast_retry.py that need no server.
func TestPythonModule(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "/usr/bin/python3", "-B", "testdata/retry_test.py")
	cmd.Env = append(os.Environ(), "PYTHONPATH="+examples+"/python")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// client is an example client that runs.
type client struct {
	input   io.Writer
	answers *bufio.Scanner
}

// startClient starts an example client that connects to address. The client ends with the test.
func startClient(t *testing.T, address string, command ...string) client {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), timeout) // it ends with its input
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+examples+"/python",
		"CHAOS_ADDRESS="+address, "CHAOS_USER=app", "CHAOS_PASSWORD=secret", "CHAOS_DATABASE=chaos")
	cmd.Stderr = t.Output()
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		defer cancel()
		input.Close()
		if err := cmd.Wait(); err != nil {
			t.Error(err)
		}
	})
	return client{input, bufio.NewScanner(output)}
}

// writeAround writes the row with this ID before a fault, and the next row during the fault.
func (c client) writeAround(t *testing.T, p *proxy, f fault, run string, id int) {
	t.Helper()
	c.write(t, run, id, false)
	f.begin(p)
	c.write(t, run, id+1, f.wantUnknown)
	if !p.isDone() {
		t.Error("the client did not send the expected statement")
	}
}

// write sends the client a row with this run and ID, and checks whether the client reports success,
// or that the result of COMMIT is unknown.
func (c client) write(t *testing.T, run string, id int, wantUnknown bool) {
	t.Helper()
	want := "ok "
	if wantUnknown {
		want = "error 0"
	}
	if answer := c.send(t, run, id); !strings.HasPrefix(answer, want) {
		t.Errorf("row %d: the client printed %q, want %q", id, answer, want)
	}
}

// send sends the client a row with this run and ID, and returns the answer.
func (c client) send(t *testing.T, run string, id int) string {
	t.Helper()
	begin := time.Now()
	fmt.Fprintln(c.input, run, id)
	c.answers.Scan()
	t.Logf("row %d: %s after %v", id, c.answers.Text(), time.Since(begin).Round(time.Millisecond))
	return c.answers.Text()
}

// startServer starts a MariaDB server that accepts every login, and returns its address.
func startServer(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := listener.Addr().(*net.TCPAddr)
	listener.Close() // the server takes the port
	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "/usr/sbin/mariadbd", "--no-defaults", "--skip-grant-tables", "--user=root",
		"--datadir="+dir, "--socket="+dir+"/s", "--bind-address=127.0.0.1", "--port="+strconv.Itoa(address.Port),
		"--innodb-buffer-pool-size=16M", "--innodb-log-file-size=4M", "--innodb-flush-log-at-trx-commit=0")
	log, err := os.Create(dir + "/log")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context killed it
	db, err := sql.Open("mysql", "app:secret@tcp("+address.String()+")/")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for begin := time.Now(); db.Ping() != nil; time.Sleep(100 * time.Millisecond) {
		if time.Since(begin) > timeout {
			text, _ := os.ReadFile(log.Name())
			t.Fatalf("the server does not answer:\n%s", text)
		}
	}
	for _, statement := range []string{"CREATE DATABASE chaos", `CREATE TABLE chaos.writes (run VARCHAR(32) NOT NULL, id BIGINT UNSIGNED NOT NULL,
		node VARCHAR(255) NOT NULL, written TIMESTAMP(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6), PRIMARY KEY (run, id))`} {
		if _, err := db.Exec(statement); err != nil {
			t.Fatal(err)
		}
	}
	return address.String()
}
