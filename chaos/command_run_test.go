package main

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/base/cli"
)

// slowMachineOptions returns options with which the delays of a slow machine do not count as interruptions.
func slowMachineOptions() []string {
	return []string{"--no-verify", "--interval", "20ms", "--timeout", "10s", "--threshold", "2s", "--before", "300ms", "--after", "300ms"}
}

// runTest is a test of chaos run with a fake server.
type runTest struct {
	name   string
	server fakeServer
	args   []string
	status int
	text   string // in the output
}

// downWhile returns a server that is down while a file exists.
func downWhile(file string) fakeServer {
	return fakeServer{isDown: func(int) bool {
		_, err := os.Stat(file)
		return err == nil
	}}
}

// TestRunCommand: a command is measured like a fault of the catalogue, also without access to the nodes.
func TestRunCommand(t *testing.T) {
	t.Parallel()
	down := filepath.Join(t.TempDir(), "down")
	checkRuns(t, []runTest{
		{"no interruption", fakeServer{}, []string{"--", "sh", "-c", "echo hit {node}"}, cli.ExitOK, "[OUTPUT]  hit db1\n"},
		{"the command fails", fakeServer{}, []string{"--", "sh", "-c", "exit 7"}, exitNoStart, "the command failed, so the measurement is not valid: inject command: sh: exit status 7"},
		{"too long", downWhile(down), []string{"--max-interruption", "500ms", "--", "sh", "-c", "touch $0; sleep 1; rm $0", down}, exitTooLong, "the allowed maximum is 500ms"},
		{"never steady", downAfter(2), []string{"--inserts-only", "--limit", "2s", "--", "true"}, exitNoStart, "writes to 127.0.0.1 are still interrupted"},
		{"the server cannot run the application clients", fakeServer{}, []string{"--", "true"}, cli.ExitOK, "not measured: The application clients completed no write"},
		{"no fault, with --duration", fakeServer{}, []string{"--duration", "400ms"}, cli.ExitOK, "acknowledged writes lost: unknown (not verified: all nodes)"},
	})
}

// checkRuns runs "chaos run" for each test, and checks the exit status and the output.
func checkRuns(t *testing.T, tests []runTest) {
	t.Helper()
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			var stdout, stderr strings.Builder
			args := slices.Concat([]string{"run", "--address", test.server.serve(t)}, slowMachineOptions(), test.args)
			status := command(args, withPassword, &stdout, io.MultiWriter(&stdout, &stderr), nil)
			if status != test.status || !strings.Contains(stdout.String(), test.text) || strings.Count(stderr.String(), "\n") != min(test.status, 1) {
				t.Errorf("status %d, want %d and %q:\n%s", status, test.status, test.text, stdout.String())
			}
		})
	}
}

// TestRunUntilSignal: without a fault and --duration, a signal is the normal end of a run.
func TestRunUntilSignal(t *testing.T) {
	t.Parallel()
	signals := make(chan os.Signal, 1)
	server := fakeServer{isDown: func(n int) bool {
		if n == 30 {
			signals <- syscall.SIGTERM
		}
		return false
	}}
	var out strings.Builder
	args := slices.Concat([]string{"run", "--address", server.serve(t)}, slowMachineOptions())
	if status := command(args, withPassword, &out, &out, signals); status != cli.ExitOK {
		t.Errorf("status %d:\n%s", status, out.String())
	}
}

// TestRunEndsInterrupted: a run without a fault fails if the service is down at its end.
func TestRunEndsInterrupted(t *testing.T) {
	t.Parallel()
	var stdout, stderr strings.Builder
	status := runUntilFailure(t, &stdout, &stderr, "run", "--no-verify", "--inserts-only")
	if message := stderr.String(); status != cli.ExitFailed || !strings.Contains(message, "the service had not recovered after") || strings.Count(message, "\n") != 1 {
		t.Errorf("status %d: %s\n%s", status, message, stdout.String())
	}
}

// TestRunWithoutLedger: a run that would last until a signal ends if its ledger cannot be written.
func TestRunWithoutLedger(t *testing.T) {
	t.Parallel()
	deleted := filepath.Join(t.TempDir(), "ledger")
	for ledger, reason := range map[string]string{"/dev/full": "no space left on device", deleted: "the file was deleted"} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			signals := make(chan os.Signal, 1)
			hangs := time.AfterFunc(30*time.Second, func() { signals <- syscall.SIGTERM })
			go func() { // as soon as the run has created it
				for t.Context().Err() == nil && os.Remove(deleted) != nil {
					time.Sleep(100 * time.Millisecond)
				}
			}()
			var stdout, stderr strings.Builder
			args := slices.Concat([]string{"run", "--address", fakeServer{}.serve(t), "--ledger", ledger, "--out", t.TempDir()}, slowMachineOptions())
			status := command(args, withPassword, &stdout, &stderr, signals)
			if !hangs.Stop() {
				t.Error("the run ended only with a signal")
			}
			if message := stderr.String(); status != cli.ExitFailed || strings.Count(message, reason) != 1 || strings.Count(message, "\n") != 1 {
				t.Errorf("status %d: %s\n%s", status, message, stdout.String())
			}
		})
	}
}

// TestCommandIsStopped: a signal ends the command and the run.
func TestCommandIsStopped(t *testing.T) {
	t.Parallel()
	signals, started := make(chan os.Signal, 1), filepath.Join(t.TempDir(), "started")
	go func() {
		for {
			if _, err := os.Stat(started); err == nil || t.Context().Err() != nil {
				signals <- syscall.SIGTERM
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
	var stdout, stderr strings.Builder
	args := slices.Concat([]string{"run", "--address", fakeServer{}.serve(t)}, slowMachineOptions(), []string{"--", "sh", "-c", "touch $0; sleep 600", started})
	status := command(args, withPassword, &stdout, &stderr, signals)
	if status != cli.ExitFailed || !strings.Contains(stderr.String(), "stopped by a signal") {
		t.Errorf("status %d: %s\n%s", status, stderr.String(), stdout.String())
	}
}

// TestNoRepetitionWithoutVerification: if a node is not verified, it may still be down. So the command is
// not repeated.
func TestNoRepetitionWithoutVerification(t *testing.T) {
	t.Parallel()
	injected := filepath.Join(t.TempDir(), "injected")
	var stdout, stderr strings.Builder
	args := slices.Concat([]string{"run", "--address", fakeServer{}.serve(t)}, slowMachineOptions(),
		[]string{"--no-verify=false", "--node", "db2=" + noServer, "--verify-wait", "300ms", "--repeat", "2", "--", "sh", "-c", `echo injected >>"$0"`, injected})
	status := command(args, withPassword, &stdout, &stderr, nil)
	if status != cli.ExitFailed || !strings.Contains(stderr.String(), "db2 was not verified") {
		t.Errorf("status %d: %s\n%s", status, stderr.String(), stdout.String())
	}
	if content, err := os.ReadFile(injected); err != nil || string(content) != "injected\n" {
		t.Errorf("the command wrote %q, %v; want one line", content, err)
	}
}

// TestRepeatCommand: the repetitions of a command have the same results and files as those of a fault.
func TestRepeatCommand(t *testing.T) {
	t.Parallel()
	dir, address := t.TempDir(), fakeServer{}.serve(t)
	var stdout, log strings.Builder
	args := slices.Concat([]string{"run", "--address", address}, slowMachineOptions(),
		[]string{"--no-verify=false", "--node", "db1=" + address, "--repeat", "2", "--out", dir, "--objective", "99%", "--output", "json", "--", "true"})
	if status := command(args, withPassword, &stdout, &log, nil); status != cli.ExitOK {
		t.Fatalf("status %d:\n%s", status, log.String())
	}
	var o output
	if err := json.Unmarshal([]byte(stdout.String()), &o); err != nil || len(o.Faults) != 2 || o.Faults[1].Acked == 0 || o.SLA == nil || o.SLA.Verdict != "met" {
		t.Errorf("%v, got %s", err, stdout.String())
	}
	if file, err := os.ReadFile(filepath.Join(dir, logFile)); err != nil || string(file) != log.String() {
		t.Errorf("%s differs from the log on standard error: %v\n%s", logFile, err, file)
	}
	writes, err := os.ReadFile(filepath.Join(dir, ledgerFile))
	if ended := strings.Count(string(writes), `"verdict":"ended"`); err != nil || ended != 2 {
		t.Errorf("%v, the ledger has %d finished repetitions, want 2", err, ended)
	}
	for name, want := range map[string]string{summaryFile: `"n": 2`, pageFile: "<svg", junitFile: `name="repetition 2"`, logFile: "[FAULT]   true", ledgerFile: "acknowledged"} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil || !strings.Contains(string(content), want) {
			t.Errorf("%s: %v, want %q in it:\n%.300s", name, err, want, content)
		}
	}
}

// TestVerifyLedgerOfRun: chaos verify takes the ledger and the name that chaos run has printed.
func TestVerifyLedgerOfRun(t *testing.T) {
	t.Parallel()
	runForJSON := func(args ...string) (o output) {
		t.Helper()
		var stdout, stderr strings.Builder
		status := command(append(args, "--output", "json"), withPassword, &stdout, &stderr, nil)
		if err := json.Unmarshal([]byte(stdout.String()), &o); err != nil || status != cli.ExitOK {
			t.Fatalf("chaos %s: status %d, %v:\n%s%s", args[0], status, err, stdout.String(), stderr.String())
		}
		return o
	}
	file, address := filepath.Join(t.TempDir(), "ledger"), fakeServer{}.serve(t)
	run := runForJSON(slices.Concat([]string{"run", "--address", address, "--ledger", file, "--duration", "400ms"}, slowMachineOptions())...)
	verified := runForJSON("verify", "--ledger", file, "--run", run.ID, "--node", "db1="+address).Faults[0]
	if verified.Acked == 0 || verified.Acked != run.Faults[0].Acked || verified.Lost != 0 {
		t.Errorf("verified %+v after the run %+v", verified, run.Faults[0])
	}
}
