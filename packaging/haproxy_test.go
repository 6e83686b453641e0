//go:build slow

package packaging_test

import (
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestHAProxyAcceptsTheExample needs Debian's haproxy, which packaging/preflight test installs.
func TestHAProxyAcceptsTheExample(t *testing.T) {
	t.Parallel()
	if out, err := exec.CommandContext(t.Context(), "/usr/sbin/haproxy", "-c", "-f", "../docs/haproxy.cfg").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestFullServerKeepsItsClients: a server whose connections are all in use refuses every login. If HAProxy
// ended the connections of its clients, they would fill the next server.
func TestFullServerKeepsItsClients(t *testing.T) {
	t.Parallel()
	const refusal = "\x17\x00\x00\x00\xff\x10\x04Too many connections" // error 1040
	ready := listen(t, 100*time.Millisecond, "up ready\n")
	dir := startHAProxy(t, listen(t, 0, refusal), listen(t, 0, "HTTP/1.0 200 OK\r\n\r\n"), ready)
	var conn net.Conn
	answer := make([]byte, len(refusal))
	for begin := time.Now(); ; {
		conn = connect(t, dir+"/writes")
		if _, err := io.ReadFull(conn, answer); err == nil {
			break
		} else if time.Since(begin) > time.Minute {
			t.Fatalf("HAProxy does not use the server: %v", err)
		}
	}
	if err := conn.SetReadDeadline(time.Now().Add(5 * time.Second)); err != nil { // several checks
		t.Fatal(err)
	}
	if _, err := conn.Read(answer); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("HAProxy ended the connection: %v", err)
	}
}

// TestNoClientBeforeAnAnswer: by default, HAProxy uses every server until a check has failed. Then a server that is not
// promoted would get reads.
func TestNoClientBeforeAnAnswer(t *testing.T) {
	t.Parallel()
	silent := listen(t, 0, "")
	dir := startHAProxy(t, listen(t, 0, "greeting"), silent, silent)
	if n, err := connect(t, dir+"/reads").Read(make([]byte, 1)); n > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("HAProxy did not refuse the client: %d bytes, %v", n, err)
	}
}

// TestWritesNeedNoCrmbridge: the writer port alone shows which node is the writer.
func TestWritesNeedNoCrmbridge(t *testing.T) {
	t.Parallel()
	silent := listen(t, 0, "")
	dir := startHAProxy(t, listen(t, 0, "greeting"), silent, silent)
	if _, err := connect(t, dir+"/writes").Read(make([]byte, 1)); err != nil {
		t.Errorf("HAProxy did not pass the greeting on: %v", err)
	}
}

// listen accepts connections until the test ends, and returns its port. It sends a text to each client
// after a delay, and waits until the client disconnects.
func listen(t *testing.T, delay time.Duration, text string) (port string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				time.Sleep(delay)
				_, _ = io.WriteString(conn, text)
				_, _ = io.Copy(io.Discard, conn)
			}()
		}
	}()
	_, port, err = net.SplitHostPort(listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// startHAProxy starts HAProxy with the example configuration, and returns the directory with its sockets writes and
// reads. The ports are those of the server and of the two checks of crmbridge, which are the same for all nodes.
func startHAProxy(t *testing.T, serverPort, healthPort, agentPort string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	example, err := os.ReadFile("../docs/haproxy.cfg")
	if err != nil {
		t.Fatal(err)
	}
	config := regexp.MustCompile(`192\.168\.205\.\d+:33[01]6`).ReplaceAllString(string(example), "127.0.0.1:"+serverPort)
	config = strings.NewReplacer("agent-port 9201", "agent-port "+agentPort,
		"disabled port 9200", "disabled port "+healthPort,
		"bind 127.0.0.1:3306", "bind unix@"+dir+"/writes", "bind 127.0.0.1:3307", "bind unix@"+dir+"/reads").Replace(config)
	if err := os.WriteFile(dir+"/haproxy.cfg", []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "/usr/sbin/haproxy", "-db", "-f", dir+"/haproxy.cfg")
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context killed it
	return dir
}

// connect returns a connection to a socket of HAProxy as soon as HAProxy listens. A read waits for at most a minute.
func connect(t *testing.T, socket string) net.Conn {
	t.Helper()
	for begin := time.Now(); ; time.Sleep(time.Millisecond) {
		conn, err := net.Dial("unix", socket)
		if err == nil {
			t.Cleanup(func() { conn.Close() })
			if err := conn.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
				t.Fatal(err)
			}
			return conn
		}
		if time.Since(begin) > time.Minute {
			t.Fatalf("HAProxy does not listen: %v", err)
		}
	}
}
