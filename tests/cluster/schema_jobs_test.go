//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/schemachange"
)

// Queries for schemaLab.catch.
const (
	buildQuery = "SELECT COUNT(*) > 0 FROM information_schema.PROCESSLIST " +
		"WHERE INFO LIKE '%ADD INDEX IF NOT EXISTS holdfast%' AND INFO NOT LIKE '%PROCESSLIST%'"
	workIndexQuery = "SELECT COUNT(*) > 0 FROM information_schema.STATISTICS " +
		"WHERE TABLE_SCHEMA = 'shop' AND TABLE_NAME = 'orders' AND INDEX_NAME LIKE 'holdfast%'"
	// The tool begins to copy when it has created its three triggers.
	copyQuery = "SELECT COUNT(*) = 3 FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'shop'"
)

// proxyHost is the host of proxyAddress.
const proxyHost = "127.0.0.1"

// runningChange is a command that waits for a schema change.
type runningChange struct {
	kill context.CancelFunc
	done chan struct{}
	// They are set when done is closed.
	output    string
	err       error
	isOverdue bool
	duration  time.Duration
}

func startChange(t *testing.T, timeout time.Duration, command func(context.Context) (string, error)) *runningChange {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	c, begin := &runningChange{kill: cancel, done: make(chan struct{})}, time.Now()
	go func() {
		defer close(c.done)
		defer cancel()
		c.output, c.err = command(ctx)
		c.isOverdue, c.duration = errors.Is(ctx.Err(), context.DeadlineExceeded), time.Since(begin)
	}()
	t.Cleanup(func() {
		<-c.done
		t.Logf("a command has ended after %s with the error %v:\n%s", formatSeconds(c.duration), c.err, c.output)
	})
	return c
}

// startAlter starts holdfast-cluster alter for the database shop.
func (s schemaLab) startAlter(t *testing.T, node, statement string) *runningChange {
	t.Helper()
	return startChange(t, s.timeout, func(ctx context.Context) (string, error) {
		return s.Exec(ctx, node, "sh", "-c", `exec holdfast-cluster alter shop "$0" 2>&1`, statement)
	})
}

// startThroughProxy sends a statement as the owner of shop. The client does not connect again, so it shows a lost connection.
func (s schemaLab) startThroughProxy(t *testing.T, statement string) *runningChange {
	t.Helper()
	return startChange(t, s.timeout, func(ctx context.Context) (string, error) {
		out, err := s.Client(ctx, "mariadb", "--skip-ssl", "--skip-reconnect", "-NBh", proxyHost,
			"-ushop", "-p"+chaosPassword, "shop", "-e", statement).CombinedOutput()
		return string(out), err
	})
}

// wait reports whether the command has succeeded. If the command times out, the test ends.
func (c *runningChange) wait(t *testing.T) bool {
	t.Helper()
	if <-c.done; c.isOverdue {
		t.Fatalf("the schema change has not ended within %s", formatSeconds(c.duration))
	}
	return c.err == nil
}

// succeed ends the test unless the command succeeds.
func (c *runningChange) succeed(t *testing.T) {
	t.Helper()
	if !c.wait(t) {
		t.Fatalf("the schema change has failed: %v", c.err)
	}
}

// checkRunning ends the test if the command has ended, because the test would then prove nothing.
func (c *runningChange) checkRunning(t *testing.T, event string) {
	t.Helper()
	select {
	case <-c.done:
		t.Fatalf("the schema change has ended before this event: %s", event)
	default:
	}
}

// catch returns the first of the nodes on which a query returns 1. It has shorter pauses than waitUntil, which could miss a build.
func (s schemaLab) catch(t *testing.T, c *runningChange, query string, nodes ...string) string {
	t.Helper()
	for {
		for _, node := range nodes {
			ctx, cancel := context.WithTimeout(t.Context(), s.timeout)
			out, _ := s.Exec(ctx, node, "mariadb", noCausalReads, "-NBe", query) // the next round tries again
			if cancel(); out == "1\n" {
				return node
			}
		}
		c.checkRunning(t, fmt.Sprintf("one of %v returns 1 for %s", nodes, query))
		time.Sleep(50 * time.Millisecond)
	}
}

// alterReport is the field alter in the JSON of holdfast-cluster alter.
type alterReport struct {
	Method string            `json:"method"`
	Room   schemachange.Room `json:"room"`
}

// alter runs holdfast-cluster alter for the database shop, which must succeed with a method.
func (s schemaLab) alter(t *testing.T, node, method, statement string, options ...string) alterReport {
	t.Helper()
	command := slices.Concat([]string{"holdfast-cluster", "alter", "--output", "json"}, options, []string{"shop", statement})
	out := s.runWithTimeout(t, s.timeout, node, command...)
	t.Logf("%s# %s\n%s", node, strings.Join(command, " "), out)
	var report struct {
		Alter alterReport `json:"alter"`
	}
	must(t, json.Unmarshal([]byte(out), &report))
	if report.Alter.Method != method {
		t.Errorf("%s: the method is %q, want %q", statement, report.Alter.Method, method)
	}
	if slices.Contains(options, "--dry-run") && strings.Contains(out, "all nodes have this change") {
		t.Errorf("the dry run reports that the nodes have this change: %s", statement)
	}
	return report.Alter
}
