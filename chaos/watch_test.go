package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/result"
	"holdfast/internal/base/cli"
)

// watchOneWrite runs chaos watch until a write is acknowledged, and returns the exit status. No
// delay of this machine counts as an interruption.
func watchOneWrite(t *testing.T, stdout, stderr io.Writer, options ...string) int {
	t.Helper()
	signals, terminate := terminateOnce()
	server := fakeServer{isDown: func(n int) bool {
		if n == firstWrite {
			terminate() // a running write is finished
		}
		return false
	}}
	args := []string{"watch", "--address", server.serve(t), "--timeout", "1m", "--threshold", "1m"}
	return command(slices.Concat(args, options), withPassword, stdout, stderr, signals)
}

// watchFailure runs chaos watch with [runUntilFailure].
func watchFailure(t *testing.T, stdout, stderr io.Writer, options ...string) int {
	t.Helper()
	return runUntilFailure(t, stdout, stderr, append([]string{"watch"}, options...)...)
}

// TestWatchDuration: with --duration, chaos watch ends without a signal and prints its result.
func TestWatchDuration(t *testing.T) {
	t.Parallel()
	signals, _ := terminateOnce()
	begin := time.Now()
	var out bytes.Buffer
	args := []string{"watch", "--address", fakeServer{}.serve(t), "--timeout", "1m", "--threshold", "1m", "--duration", "300ms"}
	status := command(args, withPassword, &out, &out, signals)
	want := cli.ExitOK
	if !strings.Contains(out.String(), "Connected to db1") {
		want = exitUnmeasured // the time was over before the first write
	}
	if status != want {
		t.Errorf("status %d, want %d:\n%s", status, want, out.String())
	}
	if took := time.Since(begin); took < 300*time.Millisecond || took >= 50*time.Second || !strings.Contains(out.String(), "availability   ") {
		t.Errorf("ended after %v:\n%s", took, out.String())
	}
}

// TestWatchOutput: the last lines of the log have the result, also in log.txt. With --output json,
// the log is on standard error.
func TestWatchOutput(t *testing.T) {
	t.Parallel()
	for _, output := range []string{"text", "json"} {
		t.Run(output, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			var stdout, stderr bytes.Buffer
			if status := watchOneWrite(t, &stdout, &stderr, "--output", output, "--out", dir); status != cli.ExitOK {
				t.Errorf("status %d: %s", status, stderr.String())
			}
			log := stdout.String()
			if output == "json" {
				log = stderr.String()
				var v result.SLA
				if err := json.Unmarshal(stdout.Bytes(), &v); err != nil || v.Observed == 0 {
					t.Errorf("%v, got %s", err, stdout.String())
				}
			}
			if !strings.Contains(log, "Connected to db1") || !strings.Contains(log, "availability   ") {
				t.Errorf("the log is %q", log)
			}
			file, err := os.ReadFile(filepath.Join(dir, logFile))
			if err != nil || string(file) != log {
				t.Errorf("%s has %q, %v; want %q", logFile, file, err, log)
			}
		})
	}
}

// TestWatchGaps: with --output json, chaos watch lists each interruption.
func TestWatchGaps(t *testing.T) {
	t.Parallel()
	before := time.Now()
	var stdout, stderr bytes.Buffer
	if status := watchFailure(t, &stdout, &stderr, "--output", "json"); status != cli.ExitOK {
		t.Fatalf("status %d: %s", status, stderr.String())
	}
	var v result.Watch
	if err := json.Unmarshal(stdout.Bytes(), &v); err != nil || len(v.Gaps) == 0 {
		t.Fatalf("%v, want an interruption: %s", err, stdout.String())
	}
	var sum result.Milliseconds
	for _, g := range v.Gaps {
		sum += g.To - g.From
	}
	off := (sum - v.Interrupted).Duration().Abs()
	if len(v.Gaps) != v.Interruptions || off > time.Microsecond || v.Gaps[len(v.Gaps)-1].To != v.Observed || v.Started.Before(before) {
		t.Errorf("started after %v, got %+v", before, v)
	}
}

// TestWatchStatus: chaos watch returns 0 if the objective was met, 1 if it was breached, and 2 if this is unknown.
// The results do not depend on the speed of this machine; TestWatchVerdict has the limits.
func TestWatchStatus(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name   string
		watch  func(t *testing.T, stdout, stderr io.Writer, options ...string) int
		args   []string
		status int
		text   string
	}{
		{"no objective", watchOneWrite, nil, cli.ExitOK, "availability   "},
		{"objective met", watchOneWrite, []string{"--objective", "99.95%", "--max-interruption", "2m"}, cli.ExitOK, "met: "},
		{"most of the window was not watched", watchOneWrite, []string{"--objective", "99.95%", "--window", "30d"}, exitUnmeasured, "were not measured"},
		{"longer than the maximum", watchFailure, []string{"--max-interruption", "200ms"}, cli.ExitFailed, "breached"},
		{"more than the budget of a minute", watchFailure, []string{"--objective", "99.95%", "--window", "1m"}, cli.ExitFailed, "breached"},
		{"no recovery", watchFailure, []string{"--max-interruption", "1h"}, exitUnmeasured, "had not recovered"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			var stdout, stderr bytes.Buffer
			status := test.watch(t, &stdout, io.MultiWriter(&stdout, &stderr), test.args...)
			if status != test.status || !strings.Contains(stdout.String(), test.text) || strings.Count(stderr.String(), "\n") != min(test.status, 1) {
				t.Errorf("status %d, want %d and %q:\n%s", status, test.status, test.text, stdout.String())
			}
		})
	}
}
