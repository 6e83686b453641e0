//go:build lab

package cluster

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/vishvananda/netns"
	"golang.org/x/sync/errgroup"

	"holdfast/tests/lab"
)

// waitingCases are about clients without a timeout that wait for a node without power.
func waitingCases() []routineCase {
	return []routineCase{
		{name: "waiting-clients-many", expected: "after a power cut, thousands of old clients and the youngest ones get an error", run: testManyWaitingClients},
		{name: "waiting-clients-fenced", expected: "clients that connect while the holder has no Corosync get an error when it is fenced", run: testClientsOfFencedHolder},
		{name: "waiting-clients-reader", expected: "an address for reading is taken over and returns; only its clients get an error",
			run: testWaitingReaders},
		{name: "waiting-clients-ipv6", expected: "young clients of an IPv6 address get an error after a power cut", run: testWaitingIPv6},
		{name: "waiting-clients-keepalive", expected: "with the documented keepalive, a client that no node resets gets an error", run: testKeepalive},
	}
}

// silentClients run outside the nodes. Each sends waitingQuery, and then nothing, not even keepalives.
type silentClients struct {
	ctx       context.Context //nolint:containedctx // ends all clients
	connector driver.Connector
	dial      func() (net.Conn, error)

	mu        sync.Mutex
	waiting   map[*silentConn]bool
	newest    time.Time // when the last connection was established
	lastError time.Time
}

// silentConn hides the type of the connection from the driver, which would turn keepalives on.
type silentConn struct {
	net.Conn
	clients     *silentClients
	established time.Time
}

// Read counts the client as waiting until it gets an error.
func (c *silentConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		c.clients.mu.Lock()
		defer c.clients.mu.Unlock()
		delete(c.clients.waiting, c)
		c.clients.lastError = time.Now()
	}
	return n, err
}

// newSilentClients returns clients of an address. They end with the test.
func (f *fixture) newSilentClients(t *testing.T, address string) *silentClients {
	t.Helper()
	ctx := t.Context()
	s := &silentClients{ctx: ctx, waiting: map[*silentConn]bool{}}
	config := mysql.NewConfig()
	config.Net, config.Addr, config.User, config.Passwd = "tcp", net.JoinHostPort(address, "3306"), "chaos", chaosPassword
	config.Logger = &mysql.NopLogger{}
	config.DialFunc = func(context.Context, string, string) (net.Conn, error) { return s.dial() }
	s.dial = func() (net.Conn, error) {
		conn, err := f.dialOutside(ctx, config.Addr)
		if err != nil {
			return nil, err
		}
		c := &silentConn{Conn: conn, clients: s, established: time.Now()}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.waiting[c], s.newest = true, c.established
		return c, nil
	}
	var err error
	s.connector, err = mysql.NewConnector(config)
	must(t, err)
	return s
}

// dialOutside opens a TCP connection without keepalives in the lab's network.
func (f *fixture) dialOutside(ctx context.Context, address string) (conn net.Conn, err error) {
	var thread sync.WaitGroup
	thread.Go(func() {
		runtime.LockOSThread()
		var own, network netns.NsHandle
		if own, err = netns.Get(); err != nil {
			return
		}
		defer own.Close()
		defer func() { // a thread that stays locked ends, and with it each program that it has started with Pdeathsig
			if netns.Set(own) == nil {
				runtime.UnlockOSThread()
			}
		}()
		if network, err = netns.GetFromPid(f.PID()); err != nil {
			return
		}
		defer network.Close()
		if err = netns.Set(network); err == nil {
			conn, err = (&net.Dialer{KeepAlive: -1}).DialContext(ctx, "tcp", address)
		}
	})
	thread.Wait()
	return conn, err
}

// connect logs a client in, which then waits for the answer to waitingQuery in the background.
func (s *silentClients) connect() error {
	conn, err := s.connector.Connect(s.ctx)
	if err != nil {
		return err
	}
	executor, ok := conn.(driver.ExecerContext)
	if !ok {
		return errors.New("the driver cannot run a statement")
	}
	go func() {
		defer conn.Close()
		_, _ = executor.ExecContext(s.ctx, waitingQuery, nil) // silentConn counts the error
	}()
	return nil
}

// open connects a client that only reads, like one that waits for the greeting of the server. A young client that has sent
// something proves little: it repeats the data if the server has delayed its acknowledgement, and gets a reset for them.
func (s *silentClients) open() error {
	conn, err := s.dial()
	if err == nil {
		context.AfterFunc(s.ctx, func() { conn.Close() })
		go func() { _, _ = io.Copy(io.Discard, conn) }() // silentConn counts the error
	}
	return err
}

// start connects n clients, and returns when the server has acknowledged their statements.
func (s *silentClients) start(t *testing.T, n int) {
	t.Helper()
	var logins errgroup.Group
	logins.SetLimit(10)
	for range n {
		logins.Go(s.connect)
	}
	must(t, logins.Wait())
	time.Sleep(500 * time.Millisecond) // TCP delays an acknowledgement for at most this time
}

// stillWaiting returns when each client without an error has connected.
func (s *silentClients) stillWaiting() (established []time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.waiting {
		established = append(established, c.established)
	}
	return established
}

// checkReset fails the test unless all clients that have connected before a time get an error.
func (s *silentClients) checkReset(t *testing.T, name string, before time.Time) {
	t.Helper()
	err := lab.WaitFor(t.Context(), time.Minute, "an error of all "+name, func(context.Context) (string, bool) {
		left := slices.DeleteFunc(s.stillWaiting(), before.Before)
		return fmt.Sprintf("%d still wait", len(left)), len(left) == 0
	})
	if err != nil {
		t.Error(err)
	}
}

// allowConnections raises max_connections on a node until its server restarts.
func (f *fixture) allowConnections(t *testing.T, node string) {
	t.Helper()
	f.runSQL(t, node, "SET GLOBAL max_connections = 20000")
}

func testManyWaitingClients(t *testing.T, f *fixture) {
	holder, successor, third := f.waitSuccessor(t, vip)
	f.allowConnections(t, holder)
	old, young, last := f.newSilentClients(t, vip.address), f.newSilentClients(t, vip.address), f.newSilentClients(t, vip.address)
	old.start(t, 2500)
	f.waitQueries(t, holder, 2500)
	for _, node := range []string{holder, successor, third} {
		f.run(t, node, "systemctl", "restart", "holdfast-takeover.service")
	}
	f.waitSuccessor(t, vip)

	// These clients connect until the node is off. The last of them show how long a connection is unknown.
	stream, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		for ; stream.Err() == nil; time.Sleep(time.Millisecond) {
			_ = last.open() // fails after the power cut
		}
	}()
	time.Sleep(1500 * time.Millisecond)
	for range 10 {
		must(t, young.open())
	}
	ctx, cut := lab.WithBeginTime(t.Context())
	must(t, f.PowerOff(ctx, holder))
	stop()
	f.waitLost(t, third, holder)

	old.checkReset(t, "old clients", time.Now())
	young.checkReset(t, "young clients", time.Now())
	last.checkReset(t, "clients of more than a second", cut.Add(-time.Second))
	t.Logf("the youngest client had connected %v before the power cut; the last old one got its error %v after it",
		cut.Sub(young.newest), old.lastError.Sub(*cut))
	// A client that has repeated its first packet is connected to the new holder.
	if unknown := slices.DeleteFunc(last.stillWaiting(), cut.Add(500*time.Millisecond).Before); len(unknown) > 0 {
		t.Logf("%d clients got no error; the first had connected %v before the power cut", len(unknown), cut.Sub(slices.MinFunc(unknown, time.Time.Compare)))
	}
}

func testClientsOfFencedHolder(t *testing.T, f *fixture) {
	holder, _, third := f.waitSuccessor(t, vip)
	clients := f.newSilentClients(t, vip.address)
	f.run(t, holder, "systemctl", "kill", "--signal=STOP", "corosync.service")
	clients.start(t, 20)
	f.waitLost(t, third, holder)
	clients.checkReset(t, "clients", time.Now())
	f.waitHealthy(t, third) // the repair would be cut short by the fencing
}

func testWaitingReaders(t *testing.T, f *fixture) {
	addresses := []string{"192.168.205.81", "192.168.205.82", "192.168.205.83"}
	f.setReaders(t, addresses...)
	_, others := f.holder(t)
	victim := others[len(others)-1]
	clients, readers := map[string]*silentClients{}, map[string]floating{}
	for _, address := range addresses {
		reader := floating{readerResource(address), address}
		f.waitSuccessor(t, reader)
		home := f.readHostname(t, address)
		clients[home], readers[home] = f.newSilentClients(t, address), reader
	}
	for _, c := range clients {
		c.start(t, 20)
	}
	f.checkTakeover(t, readers[victim], func(node string) { f.powerOff(t, node) }, func(string) {})
	clients[victim].checkReset(t, "clients of "+victim, time.Now())
	for node, c := range clients {
		if n := len(c.stillWaiting()); node != victim && n != 20 {
			t.Errorf("%d of the 20 clients of %s are still connected", n, node)
		}
	}
	f.powerOn(t, victim)
	f.waitAddress(t, victim, readers[victim], "started")
	f.waitCalm(t, readers[victim])
	f.setReaders(t)
	f.undoAllChanges(t)
}

func testWaitingIPv6(t *testing.T, f *fixture) {
	const address = "fd00:206::70"
	must(t, f.Client(t.Context(), "ip", "address", "replace", "fd00:206::1/64", "dev", "br0", "nodad").Run())
	for i, node := range lab.NodeNames() {
		own := fmt.Sprintf("fd00:206::7%d/64 dev host0", i+1)
		f.changeNode(t, node, "ip address add "+own+" nodad", "ip address delete "+own)
	}
	f.run(t, "db1", "sh", "-ec", `pcs cluster cib >/run/cib.xml
		pcs -f /run/cib.xml resource create vip6 ocf:holdfast:IPaddr2 ip=`+address+` cidr_netmask=64 end_connections=true early_takeover=true
		pcs -f /run/cib.xml constraint colocation add vip6 with Promoted galera-clone
		pcs cluster cib-push /run/cib.xml --config`)
	s := f.waitStatus(t, "db1", "the IPv6 address", func(s clusterStatus) bool { return len(s.Running("vip6")) == 1 })
	holder := s.Running("vip6")[0]
	clients := f.newSilentClients(t, address)
	clients.start(t, 50)
	f.powerOff(t, holder)
	f.waitLost(t, otherNode(holder), holder)
	clients.checkReset(t, "clients", time.Now())
	f.waitHealthy(t, otherNode(holder))
	f.run(t, "db1", "pcs", "resource", "delete", "vip6")
	f.undoAllChanges(t)
}

func testKeepalive(t *testing.T, f *fixture) {
	holder, _, third := f.waitSuccessor(t, vip)
	// The packets with which a node resets a client have the sequence number 0.
	f.changeNode(t, third, `nft 'add table inet unknown; add chain inet unknown in { type filter hook input priority 0; }
		add rule inet unknown in tcp sport 3306 tcp sequence 0 drop'`, "nft delete table inet unknown")
	f.changeNode(t, third, "sysctl net.ipv4.tcp_keepalive_time=10 net.ipv4.tcp_keepalive_intvl=5",
		"sysctl net.ipv4.tcp_keepalive_time=7200 net.ipv4.tcp_keepalive_intvl=75")
	clients := f.startWaitingClients(t, holder, third)
	time.Sleep(500 * time.Millisecond) // until the server has acknowledged the statement
	f.powerOff(t, holder)
	f.waitLost(t, third, holder)
	checkConnectionLost(t, clients[0], time.Minute)
	f.undoChanges(t, third) // the repair would restart all servers for this
}
