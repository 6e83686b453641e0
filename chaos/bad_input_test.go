package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/base/cli"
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
	if status := watchOneWrite(t, full, &stderr); status != exitUnmeasured || !strings.Contains(stderr.String(), "no space left") {
		t.Errorf("watch: status %d: %s", status, stderr.String())
	}
}
