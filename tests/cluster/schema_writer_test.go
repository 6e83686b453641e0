//go:build lab

package cluster

import (
	"bufio"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// orderChanger is a running order_changes.py.
type orderChanger struct {
	cmd     *exec.Cmd
	input   io.WriteCloser
	output  *bufio.Reader
	timeout time.Duration
}

// changeOrders starts a client that changes shop.orders and shop.customers, and returns when it writes.
func (f *fixture) changeOrders(t *testing.T, host string, options ...string) orderChanger {
	t.Helper()
	command := []string{"/usr/bin/python3", "-B", applications + "order_changes.py", host, "shop", chaosPassword}
	cmd := f.Client(t.Context(), slices.Concat(command, options)...)
	cmd.Stderr = t.Output()
	input, err := cmd.StdinPipe()
	must(t, err)
	output, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // if the test ends early, its context kills the client
	w := orderChanger{cmd, input, bufio.NewReader(output), f.timeout}
	w.readLine(t)
	return w
}

func (w orderChanger) readLine(t *testing.T) string {
	t.Helper()
	defer time.AfterFunc(w.timeout, func() { _ = w.cmd.Process.Kill() }).Stop()
	line, err := w.output.ReadString('\n')
	if err != nil {
		t.Fatalf("the writer has failed, or has not answered within %v: %v", w.timeout, w.cmd.Wait())
	}
	return strings.TrimSpace(line)
}

// longestWait returns how long the slowest write since the last call took.
func (w orderChanger) longestWait(t *testing.T) string {
	t.Helper()
	_, _ = io.WriteString(w.input, "\n") // readLine reports a client that has ended
	return w.readLine(t) + " s"
}

// measure logs how long an action takes, and how long a write waits meanwhile.
func (w orderChanger) measure(t *testing.T, name string, action func()) {
	t.Helper()
	w.longestWait(t)
	begin := time.Now()
	action()
	t.Logf("FIGURE %s: duration %s, longest wait of the writer %s", name, formatSeconds(time.Since(begin)), w.longestWait(t))
}

// verify stops the client, which then compares the table with its own copy.
func (w orderChanger) verify(t *testing.T) {
	t.Helper()
	must(t, w.input.Close())
	t.Log(w.readLine(t))
	must(t, w.cmd.Wait())
}

// measurePlain undoes a change, and measures its plain statement. Several appliers could deadlock on that statement.
func (s schemaLab) measurePlain(t *testing.T, undo, statement string, writerOptions ...string) {
	t.Helper()
	holder, _ := s.holder(t)
	s.runEverywhere(t, "SET GLOBAL wsrep_slave_threads = 1")
	defer s.runEverywhere(t, "SET GLOBAL wsrep_slave_threads = "+strings.Fields(s.settings)[1])
	s.runWithTimeout(t, s.timeout, holder, "mariadb", "shop", "-e", undo)
	s.runEverywhere(t, "SELECT 1")
	writer := s.changeOrders(t, lab.FloatingIP, writerOptions...)
	writer.measure(t, "plain "+statement, func() { s.runWithTimeout(t, s.timeout, holder, "mariadb", "shop", "-e", statement) })
	writer.verify(t)
}
