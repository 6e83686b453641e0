//go:build lab

package cluster

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// applicationClient returns the command of a client of HOST:PORT, which reads statements from its input. Its session
// has the defaults of the server.
func applicationClient(address string) []string {
	host, port, _ := net.SplitHostPort(address) // the client reports an empty one
	return []string{
		"timeout", "240", "mariadb", "--host=" + host, "--port=" + port, "--user=chaos", "--password=" + chaosPassword, "--skip-ssl",
		"--skip-reconnect", "--connect-timeout=5", "--skip-column-names", "--batch",
	}
}

// queryAt runs statements in a new session of applicationClient on the node from, and returns the trimmed output.
func (f *fixture) queryAt(ctx context.Context, from, address, statements string) (string, error) {
	out, err := f.ExecInput(ctx, from, strings.NewReader(statements), applicationClient(address)...)
	return strings.TrimSpace(out), err
}

// waitOutputAt waits until statements have an output in a new session at an address.
func (f *fixture) waitOutputAt(t *testing.T, from, address, statements, want string) {
	t.Helper()
	waitUntil(t, f.timeout, fmt.Sprintf("%q from %q at %s", want, statements, address), func(ctx context.Context) (string, bool) {
		out, err := f.queryAt(ctx, from, address, statements)
		return fmt.Sprint(out, " ", err), err == nil && out == want
	})
}

// openSession is a connection of applicationClient that waits for its last statement.
type openSession struct {
	address string
	input   *os.File
	ended   chan struct{} // closed when output and err are set
	output  string
	err     error
}

// openSessionOn connects to an address until a connection reaches the server of a node, and returns that one. The others
// stay open, so that a load balancer chooses another node next.
func (f *fixture) openSessionOn(t *testing.T, node, address string) (s *openSession) {
	t.Helper()
	waitUntil(t, f.timeout, "a session on "+node+" at "+address, func(context.Context) (string, bool) {
		statements, input, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { input.Close() })
		opened, lock := &openSession{address: address, input: input, ended: make(chan struct{})}, rand.Text()
		go func() {
			defer close(opened.ended)
			defer statements.Close()
			opened.output, opened.err = f.ExecInput(t.Context(), "db1", statements, applicationClient(address)...)
		}()
		fmt.Fprintf(input, "DO GET_LOCK('%s', 0);\n", lock)
		var reached string
		waitUntil(t, f.timeout, "the login at "+address, func(context.Context) (string, bool) {
			for _, n := range lab.NodeNames() {
				if f.runSQL(t, n, "SELECT IS_FREE_LOCK('"+lock+"')") == "0" {
					reached = n
				}
			}
			return "no session", reached != "" || opened.hasEnded()
		})
		s = opened
		return "a session on " + reached, reached == node
	})
	return s
}

// finish sends the last statement. It does not wait for the result.
func (s *openSession) finish(statement string) {
	fmt.Fprintln(s.input, statement+";")
	s.input.Close()
}

func (s *openSession) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// countStatements returns how many sessions run a statement on a node.
func (f *fixture) countStatements(t *testing.T, node, statement string) string {
	t.Helper()
	return f.runSQL(t, node, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO = '"+statement+"'")
}

// holdLock runs statements on the socket of a node, and keeps their locks until release is called.
func (f *fixture) holdLock(t *testing.T, node, statements string) (release func()) {
	t.Helper()
	const sleep = "DO SLEEP(601)"
	end := f.startSession(t, node, statements+"; "+sleep)
	waitCount := func(state, want string) {
		waitUntil(t, f.timeout, state+" on "+node, func(context.Context) (string, bool) {
			n := f.countStatements(t, node, sleep)
			return n + " sessions", n == want
		})
	}
	t.Cleanup(end)
	waitCount("the lock", "1")
	return func() {
		end()
		waitCount("the end of the lock", "0")
	}
}

// createCounter creates a row with the value 0.
const createCounter = "CREATE OR REPLACE TABLE chaos.counter (id INT PRIMARY KEY, n INT); INSERT INTO chaos.counter VALUES (1, 0)"

// readCounter reads the row of createCounter.
const readCounter = "SELECT n FROM chaos.counter"

// countOldReads stops the applier threads of a node, raises the counter through the floating IP, and reads it in
// sessions on that node. It returns how many of them read the old value, and how many the new one. The others failed.
func (f *fixture) countOldReads(t *testing.T, node string, sessions ...*openSession) (old, fresh int) {
	t.Helper()
	release := f.holdLock(t, node, "FLUSH TABLES WITH READ LOCK")
	want, err := f.queryAt(t.Context(), "db1", lab.FloatingIP+":3306", "UPDATE chaos.counter SET n = n + 1; "+readCounter)
	if err != nil {
		t.Fatal(err)
	}
	if f.runSQL(t, node, readCounter) == want {
		t.Fatalf("%s does not lag behind", node)
	}
	for _, s := range sessions {
		s.finish(readCounter)
	}
	waitUntil(t, f.timeout, "each read to wait or to end", func(context.Context) (string, bool) {
		open := 0
		for _, s := range sessions {
			if !s.hasEnded() {
				open++
			}
		}
		waiting := f.countStatements(t, node, readCounter)
		return fmt.Sprintf("%s of %d reads wait", waiting, open), open == 0 || waiting == fmt.Sprint(open)
	})
	release()
	for _, s := range sessions {
		<-s.ended
		t.Logf("a read on %s through %s returned %q, error %v; the counter is %s", node, s.address, s.output, s.err, want)
		switch {
		case s.err != nil:
		case strings.TrimSpace(s.output) == want:
			fresh++
		default:
			old++
		}
	}
	return old, fresh
}

// openReaders opens two sessions on a node: through its address for reading, and through HAProxy.
func (f *fixture) openReaders(t *testing.T, node string, addresses []string) []*openSession {
	t.Helper()
	var own string
	waitUntil(t, f.timeout, "an address for reading on "+node, func(ctx context.Context) (string, bool) {
		for _, a := range addresses {
			if name, _ := f.queryAt(ctx, "db1", a+":3306", "SELECT @@hostname"); name == node {
				own = a
			}
		}
		return "none", own != ""
	})
	return []*openSession{f.openSessionOn(t, node, own+":3306"), f.openSessionOn(t, node, haproxyReads)}
}

// setFreshReads changes FRESH_READS on every node, runs holdfast-cluster setup, and waits until the nodes without the
// floating IP have this wsrep_sync_wait.
func (f *fixture) setFreshReads(t *testing.T, value, syncWait string) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		const edit = `sed -i 's/^FRESH_READS=.*/FRESH_READS=%s/' /etc/holdfast/cluster.conf`
		f.changeNode(t, node, fmt.Sprintf(edit, value), fmt.Sprintf(edit, "yes"))
	}
	servers := f.serverStartIDs(t)
	t.Log(f.runWithTimeout(t, 2*defaultTimeout, "db1", "holdfast-cluster", "setup"))
	_, others := f.holder(t)
	for _, node := range others {
		waitUntil(t, f.timeout, "wsrep_sync_wait="+syncWait+" on "+node, func(context.Context) (string, bool) {
			got := f.runSQL(t, node, "SELECT @@GLOBAL.wsrep_sync_wait")
			return got, got == syncWait
		})
	}
	f.waitOutputAt(t, "db1", lab.FloatingIP+":3306", "SELECT @@wsrep_sync_wait", "0")
	f.checkServersNotRestarted(t, "after FRESH_READS="+value, servers)
}

// testFreshReads reads on nodes that lag behind, through their addresses for reading and through a running HAProxy.
func testFreshReads(t *testing.T, f *fixture) {
	addresses := []string{"192.168.205.81", "192.168.205.82", "192.168.205.83"}
	f.setReaders(t, addresses...)
	first, others := f.holder(t)
	f.runSQL(t, first, createCounter)
	f.waitOutputAt(t, "db1", lab.FloatingIP+":3306", "SELECT @@hostname, @@wsrep_sync_wait", first+"\t0")

	// These sessions begin with wsrep_sync_wait=0, and would keep it.
	before := f.openReaders(t, first, addresses)
	f.moveFloatingIPTo(t, others[0])
	f.waitOutputAt(t, "db1", lab.FloatingIP+":3306", "SELECT @@hostname, @@wsrep_sync_wait", others[0]+"\t0")
	if old, _ := f.countOldReads(t, first, append(before, f.openReaders(t, first, addresses)...)...); old > 0 {
		t.Errorf("%d reads on %s, which had the floating IP, missed an acknowledged write", old, first)
	}
	// The address for reading leaves a locked node, which ends a session. HAProxy keeps its connection.
	if old, fresh := f.countOldReads(t, others[1], f.openReaders(t, others[1], addresses)...); old > 0 || fresh == 0 {
		t.Errorf("%d reads on %s missed an acknowledged write, and %d waited for it", old, others[1], fresh)
	}

	f.setFreshReads(t, "no", "0")
	if old, _ := f.countOldReads(t, first, f.openReaders(t, first, addresses)...); old == 0 {
		t.Errorf("with FRESH_READS=no, no read on %s returned at once", first)
	}
	f.setFreshReads(t, "yes", "7")
	f.setReaders(t)
}
