// Package porttest gives a test a node and a client in network namespaces of their own.
package porttest

import (
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netns"
)

// Patience is the deadline of all connections.
const Patience = 10 * time.Second

// Network is a node, on which the test runs, and a client.
type Network struct {
	t      *testing.T
	client netns.NsHandle
	Server net.Listener // on the port 3306 of the node
}

// Node returns the own address of the node.
func Node(isIPv6 bool) netip.Addr {
	return netip.MustParseAddr(map[bool]string{false: "192.0.2.1", true: "2001:db8::1"}[isIPv6])
}

// Enter runs the test again in a new network namespace. It returns nil when that has ended; the test then has to return.
func Enter(t *testing.T) *Network {
	t.Helper()
	const mark = "HOLDFAST_TEST_NAMESPACE"
	if os.Geteuid() != 0 {
		t.Fatal("a network namespace needs root")
	}
	if os.Getenv(mark) == "" {
		only := "-test.run=^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
		test := exec.CommandContext(t.Context(), os.Args[0], only) //nolint:gosec // the test itself
		test.Env, test.SysProcAttr = append(os.Environ(), mark+"=1"), &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		if out, err := test.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return nil
	}
	n := &Network{t: t}
	n.onThread(func() (err error) {
		if n.client, err = netns.New(); err != nil {
			return err
		}
		return run("ip link add eth0 type veth peer name eth0 netns " + strconv.Itoa(os.Getpid()) + "; ip link set eth0 up; " +
			"ip address add 192.0.2.2/24 dev eth0; ip address add 2001:db8::2/64 dev eth0 nodad")
	})
	n.Run("ip link set lo up; ip link set eth0 up; ip address add 192.0.2.1/24 dev eth0; ip address add 2001:db8::1/64 dev eth0 nodad")
	var err error
	if n.Server, err = new(net.ListenConfig).Listen(t.Context(), "tcp", ":3306"); err != nil {
		t.Fatal(err)
	}
	return n
}

// onThread runs do on a thread that ends afterwards, and that is not the main one: the process keeps its namespace.
func (n *Network) onThread(do func() error) {
	n.t.Helper()
	result := make(chan error)
	var start func()
	start = func() {
		if runtime.LockOSThread(); syscall.Gettid() == os.Getpid() {
			go start()
			select {} // so that no other goroutine gets this thread
		}
		result <- do()
	}
	go start()
	if err := <-result; err != nil {
		n.t.Fatal(err)
	}
}

func run(script string) error {
	shell := exec.Command("sh", "-ec", script) //nolint:noctx // it ends at once
	shell.Stderr = os.Stderr
	return shell.Run()
}

// Run runs a script on the node.
func (n *Network) Run(script string) {
	n.t.Helper()
	if err := run(script); err != nil {
		n.t.Fatalf("%s: %v", script, err)
	}
}

// Dial connects from the client, or from the node itself.
func (n *Network) Dial(isFromNode bool, to netip.AddrPort) (conn net.Conn, err error) {
	n.t.Helper()
	n.onThread(func() error {
		if !isFromNode {
			if err := netns.Set(n.client); err != nil {
				return err
			}
		}
		dialer := net.Dialer{Timeout: Patience, KeepAlive: -1}
		if conn, err = dialer.DialContext(n.t.Context(), "tcp", to.String()); err != nil {
			return nil //nolint:nilerr // the caller gets it
		}
		return conn.SetDeadline(time.Now().Add(Patience))
	})
	return conn, err
}

// Connect returns both ends of a connection to the server, which has carried a byte in each direction.
func (n *Network) Connect(isFromNode bool, to netip.AddrPort) (client, server net.Conn) {
	n.t.Helper()
	client, err := n.Dial(isFromNode, to)
	if err == nil {
		server, err = n.Server.Accept()
	}
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _, _ = client.Close(), server.Close() })
	n.Exchange(client, server)
	return client, server
}

// Exchange sends a byte in each direction.
func (n *Network) Exchange(client, server net.Conn) {
	n.t.Helper()
	for _, pair := range [][2]net.Conn{{server, client}, {client, server}} {
		_ = pair[1].SetDeadline(time.Now().Add(Patience)) // the read fails, too
		_, writeErr := pair[0].Write([]byte{1})
		if _, err := pair[1].Read([]byte{0}); err != nil || writeErr != nil {
			n.t.Fatal(writeErr, err)
		}
	}
}
