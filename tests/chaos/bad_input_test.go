package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/cli"
	"holdfast/tests/chaos/result"
	"holdfast/tests/executable"
)

// fakeLabctl creates a replacement of labctl, which writes its arguments to the file log and then
// runs the shell script.
func fakeLabctl(t *testing.T, script string) (path, log string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "labctl")
	log = path + ".log"
	executable.Write(t, path, "#!/bin/sh\necho \"$*\" >>"+log+"\n"+script+"\n")
	return path, log
}

// noServer is an address without a server.
const noServer = "127.0.0.1:1"

// TestBadInput: invalid input results in one error message and the right exit status. No fault is injected.
func TestBadInput(t *testing.T) {
	denied, working := fakeServer{denied: true}.serve(t), fakeServer{}.serve(t)
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	failing, commands := fakeLabctl(t, "echo no route to host >&2; exit 255")
	healthyLab, _ := fakeLabctl(t, "cat <<'END'\n"+healthy(t)+"\nEND")
	standby, _ := fakeLabctl(t, `sed 's/standby="false"/standby="true"/' <<'END'
`+healthy(t)+`
END`)
	monitoring, _ := fakeLabctl(t, `sed 's/<resource id="vip"/& pending="Monitoring"/' <<'END'
`+healthy(t)+`
END`)
	campaign := func(lab, address string, more ...string) []string {
		args := []string{"run", "planned-move", "--target", "lab", "--labctl", lab, "--address", address}
		for _, n := range []string{"db1=127.0.0.1:11", "db2=127.0.0.1:12", "db3=127.0.0.1:13"} {
			args = append(args, "--node", n)
		}
		return append(args, more...)
	}
	inventory := filepath.Join(t.TempDir(), "inventory")
	complete := inventory + "-complete"
	logins := "NODE=db1 root@db1\nNODE=db2 root@db2\n"
	if err := errors.Join(os.WriteFile(inventory, []byte(logins), 0o600), os.WriteFile(complete, []byte(logins+"NODE=db3 root@db3\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name   string
		args   []string
		status int
		text   string
	}{
		{"an inventory without db3", campaign(healthyLab, working, "--target", "ssh", "--yes", "--inventory", inventory), cli.ExitUsage,
			inventory + ": db3 has no login: add a line like NODE=db3 root@db3"},
		{"chaos runs on a node", campaign(healthyLab, working, "--target", "ssh", "--yes", "--inventory", complete), exitNoStart, "db1 is this machine"},
		{"a campaign, no server", campaign(failing, noServer), exitNoStart, "check that MariaDB runs at this address"},
		{"a run, no server", []string{"run", "--no-verify", "--address", noServer}, exitNoStart, "check that MariaDB runs at this address"},
		{"init, no server", []string{"init", "--address", noServer}, exitNoStart, "check that MariaDB runs at this address"},
		{"watch, no server", []string{"watch", "--address", noServer}, exitUnmeasured, "check that MariaDB runs at this address"},
		{"a campaign, wrong password", campaign(failing, denied), exitNoStart, "check --user and the password"},
		{"a run, wrong password", []string{"run", "--no-verify", "--address", denied}, exitNoStart, "check --user and the password"},
		{"init, wrong password", []string{"init", "--address", denied}, exitNoStart, "check --user and the password"},
		{"init, a server without TLS", []string{"init", "--tls", "--address", working}, exitNoStart, "remove --tls"},
		{"watch, wrong password", []string{"watch", "--address", denied}, exitUnmeasured, "check --user and the password"},
		{"no such fault", append(campaign(failing, working), "explosion"), cli.ExitUsage, `no fault is called "explosion"`},
		{"no node can be reached", campaign(failing, working), exitNoStart, "no node returned Pacemaker's status"},
		{"an unhealthy cluster", campaign(standby, working), exitNoStart, "the cluster is not healthy: db1 is on standby"},
		{"a campaign, --out is not writable", campaign(healthyLab, working, "--out", file), exitNoStart, "give --out a writable directory"},
		{"a pending monitor is not the error", campaign(monitoring, working, "--out", file), exitNoStart, "give --out a writable directory"},
		{"a campaign, --ledger is not writable", campaign(healthyLab, working, "--ledger", file+"/x"), exitNoStart, "give --ledger a file"},
		{"watch, --out is not writable", []string{"watch", "--address", working, "--out", file}, exitUnmeasured, "give --out a writable directory"},
		{"watch, an impossible objective", []string{"watch", "--address", working, "--objective", "101%"}, cli.ExitUsage, "--objective"},
		{"watch, an empty window", []string{"watch", "--address", working, "--objective", "99%", "--window", "0d"}, cli.ExitUsage, "--window"},
		{"watch, a window without an objective", []string{"watch", "--address", working, "--window", "7d"}, cli.ExitUsage, "needs --objective"},
		{"the ledger on a full disk", slices.Concat([]string{"run"}, slowMachineOptions(), []string{"--address", working, "--ledger", "/dev/full", "--", "touch", file + ".injected"}), exitNoStart, "no space left"},
	} {
		t.Run(test.name, func(t *testing.T) {
			undo := filepath.Join(t.TempDir(), "undo.json")
			if test.args[0] == "run" {
				i := len(test.args)
				if line := strings.Join(test.args, " "); strings.Contains(line, " -- ") {
					i -= 3
				}
				test.args = append(append(append([]string{}, test.args[:i]...), "--undo-file", undo), test.args[i:]...)
			}
			var stdout, stderr bytes.Buffer
			status := command(test.args, withPassword, &stdout, &stderr, nil)
			if message := stderr.String(); status != test.status || !strings.Contains(message, test.text) || strings.Count(message, "\n") != 1 {
				t.Errorf("status %d, want %d and a line with %q:\n%s", status, test.status, test.text, message)
			}
			if _, err := os.Stat(undo); err == nil {
				t.Error("the undo file exists")
			}
		})
	}
	content, err := os.ReadFile(commands)
	if err != nil || strings.Contains(string(content), "crm_resource") {
		t.Errorf("the commands on the nodes were %s, %v", content, err)
	}
	if _, err := os.Stat(file + ".injected"); err == nil {
		t.Error("a fault was injected although its ledger cannot be written")
	}
}

// healthy returns the output of crm_mon for a healthy cluster.
func healthy(t *testing.T) string {
	t.Helper()
	content, err := os.ReadFile("pacemaker/testdata/healthy.xml")
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// TestLogOnFullDisk: if the log cannot be written, no fault is injected.
func TestLogOnFullDisk(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	working, injected := fakeServer{}.serve(t), filepath.Join(t.TempDir(), "injected")
	var stderr bytes.Buffer
	args := slices.Concat([]string{"run"}, slowMachineOptions(), []string{"--address", working, "--", "touch", injected})
	status := command(args, withPassword, full, &stderr, nil)
	if status != exitNoStart || !strings.Contains(stderr.String(), "no space left") || strings.Count(stderr.String(), "\n") != 1 {
		t.Errorf("status %d: %s", status, stderr.String())
	}
	if _, err := os.Stat(injected); err == nil {
		t.Error("a fault was injected although the log cannot be written")
	}
	stderr.Reset()
	if status := command([]string{"watch", "--address", working, "--duration", "300ms"}, withPassword, full, &stderr, nil); status != exitUnmeasured || !strings.Contains(stderr.String(), "no space left") {
		t.Errorf("watch: status %d: %s", status, stderr.String())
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
			args := []string{"watch", "--address", fakeServer{}.serve(t), "--timeout", "10s", "--duration", "500ms", "--output", output, "--out", dir}
			if status := command(args, withPassword, &stdout, &stderr, nil); status != cli.ExitOK {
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
	args := []string{"watch", "--address", downAfter(3).serve(t), "--interval", "20ms", "--threshold", "150ms", "--duration", "1s", "--output", "json"}
	var stdout, stderr bytes.Buffer
	if status := command(args, withPassword, &stdout, &stderr, nil); status != cli.ExitOK {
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
		server fakeServer
		args   []string
		status int
		text   string
	}{
		{"no objective", fakeServer{}, nil, cli.ExitOK, "availability   "},
		{"objective met", fakeServer{}, []string{"--threshold", "1m", "--objective", "99.95%", "--window", "30d", "--max-interruption", "2m"}, cli.ExitOK, "met: "},
		{"longer than the maximum", downAfter(3), []string{"--max-interruption", "200ms"}, cli.ExitFailed, "breached"},
		{"more than the budget of a minute", downAfter(3), []string{"--objective", "99.95%", "--window", "1m"}, cli.ExitFailed, "breached"},
		{"no recovery", downAfter(3), []string{"--max-interruption", "1h"}, exitUnmeasured, "had not recovered"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			var stdout, stderr bytes.Buffer
			args := append([]string{"watch", "--address", test.server.serve(t), "--interval", "20ms", "--threshold", "150ms", "--duration", "1600ms"}, test.args...)
			status := command(args, withPassword, &stdout, io.MultiWriter(&stdout, &stderr), nil)
			if status != test.status || !strings.Contains(stdout.String(), test.text) || strings.Count(stderr.String(), "\n") != min(test.status, 1) {
				t.Errorf("status %d, want %d and %q:\n%s", status, test.status, test.text, stdout.String())
			}
		})
	}
}
