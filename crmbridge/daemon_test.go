package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/observe"
	"holdfast/internal/base/cli"
	"holdfast/internal/base/cli/clitest"
)

// timeout is how long a test waits for the daemon on a busy machine.
const timeout = 10 * time.Second

// receiveNotifications returns the messages that the daemon sends to systemd.
func receiveNotifications(t *testing.T) <-chan string {
	t.Helper()
	address := &net.UnixAddr{Name: filepath.Join(t.TempDir(), "notify"), Net: "unixgram"}
	c, err := net.ListenUnixgram("unixgram", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	t.Setenv("NOTIFY_SOCKET", address.Name)
	messages := make(chan string, 64)
	go func() {
		defer close(messages)
		b := make([]byte, 4096)
		for {
			n, err := c.Read(b)
			if err != nil {
				return
			}
			messages <- string(b[:n])
		}
	}()
	return messages
}

// waitForNotification waits for a message that contains want.
func waitForNotification(t *testing.T, messages <-chan string, want string) {
	t.Helper()
	deadline := time.After(timeout)
	for {
		select {
		case got := <-messages:
			if strings.Contains(got, want) {
				return
			}
		case <-deadline:
			t.Fatalf("systemd did not receive %q", want)
		}
	}
}

// timerHandler is a handler that sets the timer to 10 ms after each update.
type timerHandler struct {
	updates int
	timers  chan time.Time
	err     error
}

// handle counts the update, and returns h.err.
func (h *timerHandler) handle([]incident.Event) (time.Time, error) {
	h.updates++
	return time.Now().Add(10 * time.Millisecond), h.err
}

// handleTimer sends now to h.timers, and does not set the timer again.
func (h *timerHandler) handleTimer(now time.Time) (time.Time, error) {
	h.timers <- now
	return time.Time{}, nil
}

func TestLoopNotifiesSystemd(t *testing.T) {
	messages := receiveNotifications(t)
	t.Setenv("WATCHDOG_USEC", "100000")
	h := &timerHandler{timers: make(chan time.Time, 10)}
	l := &loop{handler: h, log: slog.New(slog.DiscardHandler)}
	ctx, cancel := context.WithCancelCause(t.Context())
	updates, ended := make(chan observe.Update), make(chan error, 1)
	go func() { ended <- l.run(ctx, updates) }()
	waitForNotification(t, messages, "READY=1")
	waitForNotification(t, messages, "WATCHDOG=1")
	updates <- observe.Update{Disconnected: []string{"fencer", "quorum"}}
	waitForNotification(t, messages, "STATUS=not connected to fencer quorum")
	updates <- observe.Update{}
	waitForNotification(t, messages, "STATUS=connected to all sources")
	updates <- observe.Update{Disconnected: []string{"cib"}}
	waitForNotification(t, messages, "STATUS=not connected to cib")
	select {
	case <-h.timers:
	case <-time.After(timeout):
		t.Error("handleTimer was not called")
	}
	stopped := errors.New("stopped")
	cancel(stopped)
	if err := <-ended; !errors.Is(err, stopped) {
		t.Errorf("ended with %v", err)
	}
	if h.updates != 3 {
		t.Errorf("%d updates, want 3", h.updates)
	}
}

// TestLoopReturnsErrorOfHandler: crmbridge events ends if it cannot print an event.
func TestLoopReturnsErrorOfHandler(t *testing.T) {
	full := errors.New("the disk is full")
	l := &loop{handler: &timerHandler{err: full, timers: make(chan time.Time, 1)}, log: slog.New(slog.DiscardHandler)}
	updates := make(chan observe.Update, 1)
	updates <- observe.Update{}
	if err := l.run(t.Context(), updates); !errors.Is(err, full) {
		t.Error(err)
	}
}

func TestCommandLine(t *testing.T) {
	for _, tt := range []struct {
		args           []string
		status         int
		stdout, stderr string
	}{
		{nil, cli.ExitOK, "Usage: crmbridge COMMAND", ""},
		{[]string{"help"}, cli.ExitOK, "run ", ""},
		{[]string{"version"}, cli.ExitOK, "crmbridge unreleased\n", ""},
		{[]string{"--version"}, cli.ExitOK, "crmbridge unreleased\n", ""},
		{[]string{"fly"}, cli.ExitUsage, "", `unknown command "fly"`},
		{[]string{"run", "--fast"}, cli.ExitUsage, "", "unknown flag: --fast"},
		{[]string{"run", "now"}, cli.ExitUsage, "", `run takes no argument "now"`},
		{[]string{"run", "--help"}, cli.ExitOK, "systemd UNITS to follow", ""},
	} {
		status, stdout, stderr := run(t, time.Now(), tt.args...)
		if status != tt.status || !strings.Contains(stdout, tt.stdout) || !strings.Contains(stderr, tt.stderr) {
			t.Errorf("%q: status %d, %q, %q", tt.args, status, stdout, stderr)
		}
	}
}

func TestCommands(t *testing.T) {
	clitest.Check(t, func() *cobra.Command {
		root := newCommand(time.Now())
		collect, _, _ := root.Find([]string{"collect"}) // only the daemon runs it, so it has no manual page
		root.RemoveCommand(collect)
		return root
	}, "../packaging/man/crmbridge.8")
}

// TestLastEntryTime: the state file is outdated if the disk was full, and the journal after a loss
// of power.
func TestLastEntryTime(t *testing.T) {
	file := filepath.Join(t.TempDir(), "chain")
	early, late := time.Unix(1_000_000_000, 0), time.Unix(1_000_000_060, 0)
	for _, c := range []struct{ stored, inJournal, want time.Time }{
		{time.Time{}, time.Time{}, time.Time{}}, {time.Time{}, early, early}, {early, late, late}, {late, early, late}, {late, time.Time{}, late},
	} {
		if !c.stored.IsZero() {
			if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Chtimes(file, c.stored, c.stored)); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := lastEntryTime(file, c.inJournal); err != nil || !got.Equal(c.want) {
			t.Errorf("state file %v, journal %v: %v, %v, want %v", c.stored, c.inJournal, got, err, c.want)
		}
	}
}
