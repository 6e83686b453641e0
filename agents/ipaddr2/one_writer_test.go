//go:build slow

// These tests create network namespaces, and start real servers.

package main

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"holdfast/agents/internal/admission"
	"holdfast/internal/rules/movesignal"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/servertest"
	"holdfast/ocf"
)

// drainCluster is a cluster whose node db1 has a real server on the port 3307, and the floating IP.
type drainCluster struct {
	*testCluster
	address string   // of the server, with the floating IP
	params  []string // of the resource
}

func newDrainCluster(t *testing.T, floating string) drainCluster {
	t.Helper()
	c := drainCluster{
		testCluster: newTestCluster(t), address: net.JoinHostPort(floating, "3307"),
		params: []string{"ip=" + floating, "nodad=true", "drain_timeout=100000"},
	}
	c.onClient(t, func() { ip(t, "-6 addr add 2001:db8:1234::9/64 dev switch nodad") })
	socket := servertest.Start(t, "--port=3307", "--skip-name-resolve", "--max-connections=2500")
	for _, n := range c.nodes { // the other nodes only need a server that answers
		n.setSocket(t, socket)
	}
	c.query(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	c.nodes[0].run(t, ocf.Success, "stop")
	c.isColocated = true
	if out := c.nodes[0].run(t, ocf.Success, "start", append(c.params, "catch_up_timeout=60000")...); strings.Contains(out, "not caught up") {
		t.Errorf("the causal read has failed: %s", out)
	}
	return c
}

func (n *testNode) setSocket(t *testing.T, socket string) {
	t.Helper()
	if err := n.admission().SetSocket(socket); err != nil {
		t.Fatal(err)
	}
}

// openLocal opens a session of the administrator on the socket.
func (c drainCluster) openLocal(t *testing.T) *mariadb.Conn {
	t.Helper()
	login, err := mariadb.OwnerLogin(c.nodes[0].admission().Socket())
	if err != nil {
		t.Fatal(err)
	}
	conn, err := login.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// query runs a statement as the administrator, and returns the values of its result, separated by blanks.
func (c drainCluster) query(t *testing.T, statement string) string {
	t.Helper()
	conn := c.openLocal(t)
	defer conn.Close()
	rows, err := conn.Query(t.Context(), statement)
	if err != nil {
		t.Fatal(err)
	}
	return strings.NewReplacer("[", "", "]", "").Replace(fmt.Sprint(rows))
}

// waitSessions waits until this number of the clients' sessions meets a condition on the table PROCESSLIST.
func (c drainCluster) waitSessions(t *testing.T, want int, condition string) {
	t.Helper()
	count := "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE user = 'app' AND " + condition
	for deadline := time.Now().Add(time.Minute); c.query(t, count) != fmt.Sprint(want); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%s is %s, want %d", count, c.query(t, count), want)
		}
	}
}

// sqlClient is a session of the client on the real server.
type sqlClient struct {
	socket  net.Conn
	session driver.ExecerContext
}

func (s sqlClient) exec(statement string) error {
	_, err := s.session.ExecContext(context.Background(), statement, nil)
	return err
}

// dial opens a TCP connection from the client.
func (c drainCluster) dial(t *testing.T, address string) (socket net.Conn, err error) {
	t.Helper()
	c.onClient(t, func() { socket, err = (&net.Dialer{Timeout: time.Minute, KeepAlive: -1}).Dial("tcp", address) })
	if err == nil {
		t.Cleanup(func() { socket.Close() })
		err = socket.SetDeadline(time.Now().Add(2 * time.Minute))
	}
	return socket, err
}

// open logs in, and runs statements.
func (c drainCluster) open(t *testing.T, address string, statements ...string) sqlClient {
	t.Helper()
	socket, err := c.dial(t, address)
	if err != nil {
		t.Fatal(err)
	}
	config := mysql.NewConfig()
	config.User, config.DBName, config.Logger = "app", "app", &mysql.NopLogger{}
	// The wrapper keeps the driver from switching keepalives on.
	config.DialFunc = func(context.Context, string, string) (net.Conn, error) { return struct{ net.Conn }{socket}, nil }
	connector, err := mysql.NewConnector(config)
	if err != nil {
		t.Fatal(err)
	}
	session, err := connector.Connect(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	client := sqlClient{socket, session.(driver.ExecerContext)}
	for _, statement := range statements {
		if err := client.exec(statement); err != nil {
			t.Fatal(err)
		}
	}
	return client
}

// stopInBackground stops the floating IP on db1, and then sends the output of the action.
func (c drainCluster) stopInBackground(t *testing.T) <-chan string {
	t.Helper()
	mounts, err := syscall.Open("/proc/thread-self/ns/mnt", syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	output := make(chan string, 1)
	c.nodes[0].background.Go(func() {
		defer close(output)
		defer syscall.Close(mounts)
		runtime.LockOSThread() // never unlocked, so that the thread ends with the goroutine
		// The agent must get the /run of the test.
		if err := errors.Join(syscall.Unshare(syscall.CLONE_FS), unix.Setns(mounts, unix.CLONE_NEWNS)); err != nil {
			t.Error(err)
			return
		}
		output <- c.nodes[0].run(t, ocf.Success, "stop", c.params...)
	})
	return output
}

func TestDrain(t *testing.T) {
	for _, floating := range []string{floatingIP, "2001:db8:1234::2"} {
		t.Run(floating, func(t *testing.T) {
			t.Parallel()
			c := newDrainCluster(t, floating)
			writer := c.open(t, c.address, "BEGIN", "INSERT INTO t VALUES (1)")
			reader := c.open(t, c.address, "BEGIN", "SELECT * FROM t")
			idle := c.open(t, c.address)
			direct := c.open(t, "192.168.144.1:3307", "BEGIN", "INSERT INTO t VALUES (3)")
			before := c.signal(t)
			stopped := c.stopInBackground(t)

			c.waitSessions(t, 3, "TRUE") // the idle client cannot begin a transaction any more
			if c.repairSignal(t, before); c.signal(t) != movesignal.Leaving {
				t.Errorf("the drain has ended a session with the signal %q", c.signal(t))
			}
			if _, err := c.dial(t, c.address); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("a new connection is not refused: %v", err)
			}
			if floating == floatingIP {
				checkNotReset(t, idle.socket)
			}
			if err := writer.exec("COMMIT"); err != nil {
				t.Errorf("the writer cannot commit: %v", err)
			}
			if err := errors.Join(reader.exec("INSERT INTO t VALUES (2)"), reader.exec("COMMIT")); err != nil {
				t.Errorf("the reader cannot commit: %v", err)
			}
			if out := <-stopped; !strings.Contains(out, "open transactions have finished") || strings.Contains(out, "could not") {
				t.Errorf("stop has logged: %s", out)
			}
			if after := c.signal(t); !before.IsServing() || !after.IsServing() || after == before {
				t.Errorf("the signal was %q before the stop, and is %q after it", before, after)
			}
			if direct.exec("COMMIT") == nil {
				t.Error("the client of the node's own address, such as a load balancer, has committed after the stop")
			}
			if rows := c.query(t, "SELECT id FROM app.t"); rows != "1 2" {
				t.Errorf("the table has the rows %q", rows)
			}
			c.nodes[1].run(t, ocf.Success, "start", c.params...)
			for _, client := range []sqlClient{writer, reader, idle} {
				checkReadError(t, "a client", client.socket, "reset")
			}
			if rules := c.nodes[0].configuration(t); strings.Contains(rules, "drain") {
				t.Errorf("stop has left rules:\n%s", rules)
			}
		})
	}
}

// TestDrainTimeout: after stop, neither an open transaction nor a running statement can commit. The server has
// thousands of connections.
func TestDrainTimeout(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t, floatingIP)
	for i := range 2000 {
		if client := c.open(t, c.address); i%10 == 0 {
			if err := errors.Join(client.exec("BEGIN"), client.exec(fmt.Sprintf("INSERT INTO t VALUES (%d)", 100+i))); err != nil {
				t.Fatal(err)
			}
		}
	}
	// The end of its connection does not interrupt a statement that waits for a row lock.
	local := c.openLocal(t)
	_, beginErr := local.Query(t.Context(), "BEGIN")
	if _, err := local.Query(t.Context(), "INSERT INTO app.t VALUES (1)"); err != nil || beginErr != nil {
		t.Fatal(beginErr, err)
	}
	waiting := c.open(t, c.address, "SET innodb_lock_wait_timeout = 600")
	result := make(chan error, 1)
	go func() { result <- waiting.exec("INSERT INTO t VALUES (1)") }()
	c.waitSessions(t, 1, "info LIKE 'INSERT%'")

	out := c.nodes[0].run(t, ocf.Success, "stop", append(c.params, "drain_timeout=500")...)
	if _, err := local.Query(t.Context(), "ROLLBACK"); err != nil {
		t.Fatal(err)
	}
	c.waitSessions(t, 0, "TRUE")
	if rows := c.query(t, "SELECT id FROM app.t"); rows != "" {
		t.Errorf("the rows %q were committed after the stop, which has logged: %s", rows, out)
	}
	c.nodes[1].run(t, ocf.Success, "start", c.params...)
	if err := <-result; err == nil {
		t.Error("the running statement was acknowledged")
	}
}

// frozenServer returns a socket on which no server answers.
func frozenServer(t *testing.T) *net.UnixListener {
	t.Helper()
	server, err := net.ListenUnix("unix", &net.UnixAddr{Name: "/run/frozen.sock"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return server
}

// TestFrozenServer: stop and start succeed although the server does not answer. The address then waits for the server.
func TestFrozenServer(t *testing.T) {
	failure := errors.New("failure")
	for _, test := range []struct {
		name                   string
		notPrimary, notPlanned error
		params                 []string
	}{
		{name: "planned move"},
		{name: "server not primary", notPrimary: failure},
		{name: "server unfit", notPlanned: failure},
		{name: "both off", params: []string{"drain_timeout=0", "catch_up_timeout=0"}},
		{name: "limits longer than the action", params: []string{"drain_timeout=3600000", "catch_up_timeout=3600000", "CRM_meta_timeout=10000"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := newTestCluster(t)
			client, db1 := c.connect(t), c.nodes[0]
			c.notPrimary, c.notPlanned, c.isColocated = test.notPrimary, test.notPlanned, true
			db1.serverTimeout = admission.Timeout
			db1.setSocket(t, frozenServer(t).Addr().String())
			db1.run(t, ocf.Success, "stop", test.params...)
			if !db1.admission().IsFormerWriter() {
				t.Error("stop has not left the sessions to the service")
			}
			out := db1.run(t, ocf.Success, "start", test.params...)
			if hasAddress(t, "eth0", floatingIP+"/24") || c.attributes["vip-waiting"]["db1"] != "server" {
				t.Errorf("the address does not wait for the server; start has logged: %s", out)
			}
			c.isColocated = false
			c.nodes[1].run(t, ocf.Success, "start")
			client.checkReset(t)
		})
	}
}

// TestCatchUpComesFirst: the node gets the address only after the server has answered. Without a server, start
// logs no warning.
func TestCatchUpComesFirst(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	db1 := c.nodes[0]
	db1.run(t, ocf.Success, "stop")
	server := frozenServer(t)
	db1.setSocket(t, server.Addr().String())
	addresses := make(chan string, 1)
	go func() {
		defer close(addresses)
		runtime.LockOSThread() // never unlocked, so that the thread ends with the goroutine
		conn, err := server.Accept()
		if err != nil || netns.Set(db1.namespace) != nil {
			return
		}
		defer conn.Close()
		all, _ := net.InterfaceAddrs()
		addresses <- fmt.Sprint(all)
	}()
	db1.run(t, ocf.Success, "start", "catch_up_timeout=100000")
	server.Close() // this deletes the socket
	if during := <-addresses; !strings.Contains(during, "192.168.144.1/") || strings.Contains(during, floatingIP+"/") {
		t.Errorf("while start waits for the server, the node has the addresses %q", during)
	}
	db1.run(t, ocf.Success, "stop")
	if out := db1.run(t, ocf.Success, "start"); strings.Contains(out, "WARN") || !hasAddress(t, "eth0", floatingIP+"/24") {
		t.Errorf("without a server, start has logged: %s", out)
	}
}

// TestRulesOfKilledDrain: the rules of a drain lose their effect by themselves, and start removes them.
func TestRulesOfKilledDrain(t *testing.T) {
	t.Parallel()
	c := drainCluster{testCluster: newTestCluster(t)}
	refuse := func(lifetime time.Duration) {
		if err := (netlinkKernel{}).RefuseConnections(t.Context(), netip.MustParseAddr(floatingIP), lifetime); err != nil {
			t.Fatal(err)
		}
	}
	refuse(time.Hour)
	if _, err := c.dial(t, floatingIP+":3306"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a new connection is not refused: %v", err)
	}
	c.nodes[0].run(t, ocf.Success, "start")
	c.connect(t)
	refuse(time.Second)
	time.Sleep(1100 * time.Millisecond)
	c.connect(t)
}
