package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"holdfast/cluster/check"
	"holdfast/cluster/host"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
	"holdfast/cluster/status"
	"holdfast/internal/base/cli/clitest"
)

// asProgram is the variable with which the test program is holdfast-cluster.
const asProgram = "HOLDFAST_TEST_AS_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
	}
	os.Exit(m.Run())
}

type outcome struct {
	stdout, stderr string
	status         int
}

// on returns the context for a command that observes a simulated machine. An action that is no dry run would still
// change the real one.
func on(ctx context.Context, m *statetest.Machine) context.Context {
	return context.WithValue(ctx, machineKey{}, host.Machine{Node: m.Node, Simulated: m})
}

func execute(ctx context.Context, args ...string) outcome {
	var stdout, stderr strings.Builder
	status := run(ctx, args, &stdout, &stderr)
	return outcome{stdout.String(), stderr.String(), status}
}

// settingsOption writes the example with other lines, and returns the option for this file.
func settingsOption(t *testing.T, lines ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "cluster.conf")
	if err := os.WriteFile(path, []byte(statetest.Example(lines...)), 0o600); err != nil {
		t.Fatal(err)
	}
	return "--settings=" + path
}

func decode[T any](t *testing.T, o outcome) T {
	t.Helper()
	var value T
	if err := json.Unmarshal([]byte(o.stdout), &value); err != nil {
		t.Fatalf("%v: %+v", err, o)
	}
	return value
}

func TestDefinitions(t *testing.T) {
	clitest.Check(t, func() *cobra.Command {
		root := newCommand()
		// The hidden commands are only for the units, and have no manual page.
		root.RemoveCommand(slices.DeleteFunc(slices.Clone(root.Commands()), func(c *cobra.Command) bool { return !c.Hidden })...)
		return root
	}, "../packaging/man/holdfast-cluster.8")
}

func TestDryRunPrintsEveryCommand(t *testing.T) {
	for name, lines := range map[string][]string{
		"example": nil,
		"five-nodes-no-fencing": {
			"NODES=db1=192.168.205.71 db2=192.168.205.72 db3=192.168.205.73 db4=192.168.205.74 db5=192.168.205.75", "FENCE_AGENT=none", "ALLOW_NO_FENCING=yes",
			"ADDRESS_INTERFACE=bond0", "ADDRESS=fd00::70", "ADDRESS_PREFIX=64", "RESTART_AFTER=900", "STOP_TIMEOUT=600",
		},
		"ipv6":      {"NODES=db1=fd00:205::71 db2=fd00:205::72 db3=fd00:205::73", "DRAIN_TIMEOUT", "STOP_TIMEOUT"},
		"two-links": {"NODES=db1=192.168.205.71,fd00::71 db2=192.168.205.72,fd00::72 db3=192.168.205.73,fd00::73"},
		"readers":   {"READERS=192.168.205.81 192.168.205.82 192.168.205.83 192.168.205.84"},
	} {
		want, err := os.ReadFile(filepath.Join("testdata", name+".golden"))
		if err != nil {
			t.Fatal(err)
		}
		got := execute(on(t.Context(), statetest.New(t)), settingsOption(t, lines...), "--dry-run", "setup")
		if diff := cmp.Diff(string(want), got.stdout); diff != "" || got.status != 0 || got.stderr != "" {
			t.Errorf("%s: status %d: %s(-want +got):\n%s", name, got.status, got.stderr, diff)
		}
	}
}

func TestShortestSettingsGiveTheClusterOfTheExample(t *testing.T) {
	var shortest strings.Builder
	for line := range strings.Lines(statetest.Example()) {
		if regexp.MustCompile(`^(CLUSTER_NAME|NODES|ADDRESS|BACKUP_STORE|HACLUSTER_PASSWORD|FENCE_AGENT|FENCE_OPTIONS\w*)=`).MatchString(line) {
			shortest.WriteString(line)
		}
	}
	path := filepath.Join(t.TempDir(), "cluster.conf")
	if err := os.WriteFile(path, []byte(shortest.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx := on(t.Context(), statetest.New(t))
	for action, part := range map[string]string{"prepare": "# encryption: yes", "setup": "cidr_netmask=24"} {
		want, got := execute(ctx, action, "--dry-run", settingsOption(t)), execute(ctx, action, "--dry-run", "--settings", path)
		if diff := cmp.Diff(want.stdout, got.stdout); diff != "" || got.status != 0 || !strings.Contains(got.stdout, part) {
			t.Errorf("%s: %+v (-example +shortest):\n%s", action, got, diff)
		}
	}
}

func TestPasswordsAreNotPrinted(t *testing.T) {
	settings := settingsOption(t, "HACLUSTER_PASSWORD=xyzzy", "FENCE_OPTIONS=password='xyzzy xyzzy' snmp_priv_passwd=xyzzy apikey=xyzzy token=xyzzy "+
		"community=xyzzy hexadecimal_kg=xyzzy proxy=http://power:xyzzy@192.0.2.1:3128")
	for _, m := range []*statetest.Machine{statetest.New(t), statetest.Healthy(t)} {
		for _, format := range []string{"text", "json"} {
			got := execute(on(t.Context(), m), "setup", settings, "--dry-run", "--output", format)
			if strings.Contains(got.stdout+got.stderr, "xyzzy") || !strings.Contains(got.stdout, "apikey=lrm://") {
				t.Errorf("a password is shown: %+v", got)
			}
		}
	}
}

func TestUsage(t *testing.T) {
	const help, missing = "Usage: holdfast-cluster COMMAND", "/nonexistent does not exist; copy the example"
	for _, test := range []struct {
		args   string
		status int
		want   string
	}{
		{"--help", 0, help},
		{"--dry-run -h", 0, help},
		{"--settings FILE help", 0, help},
		{"help --settings FILE", 0, help},
		{"help setup", 0, "Usage: holdfast-cluster setup"},
		{"--help upgrade", 0, "Usage: holdfast-cluster upgrade"},
		{"", 2, "no command given"},
		{"--dry-run", 2, "see holdfast-cluster --help"},
		{"setup check", 2, `setup takes no argument "check"`},
		{"--dryrun setup", 2, "unknown flag: --dryrun"},
		{"check --settings", 2, "needs an argument"},
		{"upgrade --release bookworm", 2, "--release bookworm is not supported; use --release trixie, which is Debian 13"},
		{"upgrade --release=", 2, "--release needs the name of a Debian release; use --release trixie"},
		{"setup --release=trixie", 2, "unknown flag: --release"},
		{"setup --allow-read-only", 2, "unknown flag: --allow-read-only"},
		{"upgrade --other-backup", 2, "--other-backup is only for upgrade --release; omit it"},
		{"upgrade --yes", 2, "--yes is only for upgrade --release; omit it"},
		{"upgrade --reboot", 2, "--reboot is only for upgrade --all; omit it"},
		{"upgrade --all --release trixie", 2, "omit --all"},
		{"restart --all --settings /nonexistent", 2, "with --all, every node reads /etc/holdfast/cluster.conf"},
		{"add", 2, "add needs the name of a node, for example: holdfast-cluster add db4"},
		{"remove db4 db5", 2, "remove needs the name of a node"},
		{"status --output yaml", 2, "use text or json"},
		{"--settings /nonexistent check", 2, missing},
		{"--settings /nonexistent replace db4 --dry-run", 2, missing},
		{"--allow-read-only --settings /nonexistent restart", 2, missing},
		{"--allow-read-only --settings /nonexistent encrypt", 2, missing},
		{"--allow-read-only --settings /nonexistent rekey", 2, missing},
		{"--settings rekey setup", 2, "rekey does not exist"},
	} {
		got := execute(on(t.Context(), statetest.New(t)), strings.Fields(test.args)...)
		if text := map[int]string{0: got.stdout, 2: got.stderr}[test.status]; got.status != test.status || !strings.Contains(text, test.want) {
			t.Errorf("%s: %+v\nwant %d and %q", test.args, got, test.status, test.want)
		}
	}
}

func TestCheck(t *testing.T) {
	m, settings := statetest.Healthy(t), settingsOption(t)
	ctx := on(t.Context(), m)
	if got := execute(ctx, "check", settings); got.status != 0 || got.stderr != "" || !strings.HasPrefix(got.stdout, "ok     settings  3 nodes") {
		t.Errorf("a healthy node: %+v", got)
	}
	m.Print("timedatectl", "no")
	if got := execute(ctx, "check", settings); got.status != 1 || !strings.Contains(got.stdout, "\nWRONG  clock     the clock") || !strings.Contains(got.stderr, "problems found: 1;") {
		t.Errorf("one problem: %+v", got)
	}
	got := execute(ctx, "check", settings, "--output", "json")
	if r := decode[result](t, got); got.status != 1 || r.HasChanged || len(check.Problems(r.Findings)) != 1 || !strings.HasPrefix(r.Error, "problems found: 1") {
		t.Errorf("one problem as JSON: %+v", got)
	}
	m.Fail("timedatectl", "")
	if got := execute(ctx, "check", settings); got.status != 1 || !strings.Contains(got.stderr, "not checked: 1;") {
		t.Errorf("a part that cannot run: %+v", got)
	}
	if got := execute(ctx, "check", settingsOption(t, "JOIN=soon")); got.status != 2 || got.stdout != "" || !strings.Contains(got.stderr, "JOIN=soon") {
		t.Errorf("a wrong setting: %+v", got)
	}
}

func TestDryRunReportsOnlyDifferences(t *testing.T) {
	m := statetest.Healthy(t)
	m.Units["pcsd.service"], m.Enabled = "active", []string{"pcsd.service"}
	m.Print("pcs pcsd status", "  db1: Online\n  db2: Online\n  db3: Online\n")
	m.Print("corosync-cmapctl", "totem.interface.0.knet_ping_interval (u32) = 200\ntotem.interface.0.knet_ping_timeout (u32) = 6400\ntotem.interface.0.knet_pong_count (u32) = 10\n")
	for _, test := range []struct{ action, line, want string }{
		{"setup", "GCACHE_SIZE=1G", ""},
		{"setup", "DRAIN_TIMEOUT=5", "pcs -f new.xml resource update vip "},
		{"prepare", "DRAIN_TIMEOUT=5", ""},
		{"prepare", "GCACHE_SIZE=1G", "gcache.size=1G;"},
	} {
		got := execute(on(t.Context(), m), test.action, settingsOption(t, test.line), "--dry-run", "--output=json")
		r, hasChange := decode[result](t, got), test.want != ""
		if got.status != 0 || r.Action != test.action || r.Node != "db1" || !r.DryRun || !strings.Contains(got.stdout, fmt.Sprintf(`"changed": %t`, hasChange)) ||
			(len(r.Commands) > 0) != hasChange || !strings.Contains(strings.Join(r.Commands, "\n"), test.want) || strings.HasSuffix(got.stderr, ": nothing to do\n") == hasChange {
			t.Errorf("%s with %s: %+v", test.action, test.line, got)
		}
	}
}

func TestConflictOfTheTimingIsAWarning(t *testing.T) {
	got := execute(on(t.Context(), statetest.New(t)), "setup", "--dry-run", settingsOption(t, "SUSPECT_TIMEOUT=9000"))
	if got.status != 0 || !strings.HasPrefix(got.stderr, "holdfast-cluster: warning: SUSPECT_TIMEOUT=9000 is not less than TOKEN + CONSENSUS") {
		t.Errorf("%+v", got)
	}
}

func TestExitStatusOfStatus(t *testing.T) {
	m := statetest.Healthy(t)
	for want, worsen := range []func(){func() {}, func() { m.IsUnmanaged = true }, func() { clear(m.Greetings) }, func() { delete(m.Units, state.Pacemaker) }} {
		worsen()
		text, asJSON := execute(on(t.Context(), m), "status"), execute(on(t.Context(), m), "status", "--output", "json")
		if s := decode[status.Status](t, asJSON); text.status != want || asJSON.status != want || text.stderr != "" || !strings.HasPrefix(text.stdout, s.Summary+"\n") {
			t.Errorf("want %d: %+v\n%+v", want, text, asJSON)
		}
	}
}

// TestSignalGivesNoResult: the signal may have ended the programs that read the state.
func TestSignalGivesNoResult(t *testing.T) {
	ctx, cancel := context.WithCancel(on(t.Context(), statetest.Healthy(t)))
	cancel()
	for want, args := range map[int][]string{3: {"status"}, 1: {"check", settingsOption(t)}, 0: {"status", "--watch"}} {
		if got := execute(ctx, args...); got.status != want || got.stdout != "" {
			t.Errorf("%s: %+v, want %d", args, got, want)
		}
	}
}

type writerFunc func(text []byte)

func (w writerFunc) Write(text []byte) (int, error) {
	w(text)
	return len(text), nil
}

func TestWatchObservesAgain(t *testing.T) {
	t.Parallel()
	m := statetest.Healthy(t)
	ctx, cancel := context.WithCancel(on(t.Context(), m))
	defer cancel()
	var lines []string
	exitStatus := run(ctx, []string{"status", "--watch", "--output=json"}, writerFunc(func(text []byte) {
		clear(m.Greetings)
		if lines = append(lines, strings.Split(strings.TrimSpace(string(text)), "\n")...); len(lines) > 1 {
			cancel()
		}
	}), io.Discard)
	if exitStatus != 0 || len(lines) != 2 || !strings.Contains(lines[0], `"level":"ok"`) || !strings.Contains(lines[1], `"level":"critical"`) {
		t.Errorf("status %d: %q", exitStatus, lines)
	}
}

// initArguments are for nodes that no test contacts: init only reads and writes the file.
func initArguments(path string, more ...string) []string {
	return slices.Concat(strings.Fields("init --node db1=192.0.2.1 --node db2=192.0.2.2 --node db3=192.0.2.3 --address 192.0.2.10/24 --fence-agent fence_ipmilan"),
		[]string{"--settings", path, "--fence-options", "username=admin password=xyzzy", "--fence-options", "db2:ip=192.0.2.102"}, more)
}

func TestInit(t *testing.T) {
	m, path := host.Machine{Node: "laptop"}, filepath.Join(t.TempDir(), "new", "cluster.conf")
	ctx := context.WithValue(t.Context(), machineKey{}, m)
	for _, test := range []struct {
		options    string
		status     int
		hasChanged bool
		name       string // in the file afterwards
	}{
		{"--dry-run", 0, true, ""},
		{"--address=192.0.2.10", 2, false, ""},
		{"--node=db1=192.0.2.4", 2, false, ""},
		{"", 0, true, "holdfast"},
		{"", 0, false, "holdfast"},
		{"--name=shop", 1, false, "holdfast"},
		{"--name=shop --force", 0, true, "shop"},
	} {
		got := execute(ctx, initArguments(path, strings.Fields(test.options+" --output=json")...)...)
		s, _ := m.ReadSettings(path) // without a valid file, the name is ""
		if got.status != test.status || decode[result](t, got).HasChanged != test.hasChanged || s.Name != test.name || strings.Contains(got.stdout+got.stderr, "xyzzy") {
			t.Fatalf("%q: %+v\nthe file has the name %q", test.options, got, s.Name)
		}
	}
	s, err := m.ReadSettings(path)
	const want = "[db1 db2 db3] 192.0.2.10 24 [username=admin password=xyzzy ip=192.0.2.102 pcmk_host_list=db2] [username=admin password=xyzzy pcmk_host_list=db3]\n"
	if got := fmt.Sprintln(s.Names(), s.Address, s.Prefix, s.FenceOptions("db2"), s.FenceOptions("db3")); err != nil || got != want {
		t.Errorf("%v: %swant %s", err, got, want)
	}
	if old, err := m.ReadSettings(path + ".old"); err != nil || old.Name != "holdfast" {
		t.Errorf("the old file has the name %q: %v", old.Name, err)
	}
	if got := execute(ctx, "init", "--settings", path); got.status != 2 || !strings.Contains(got.stderr, "init needs the option --node") {
		t.Errorf("%+v", got)
	}
}

// TestLostTerminal: if a message cannot be printed, the action must go on.
func TestLostTerminal(t *testing.T) {
	t.Parallel()
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	reader, closed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer closed.Close()
	if err := reader.Close(); err != nil {
		t.Fatal(err)
	}
	for name, output := range map[string]*os.File{"write error": full, "closed pipe": closed} {
		// init prints a message about the old file before it writes the new one.
		path := strings.TrimPrefix(settingsOption(t), "--settings=")
		cmd := exec.CommandContext(t.Context(), os.Args[0], initArguments(path, "--force", "--name=shop")...)
		cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), asProgram+"=1", "GORACE=atexit_sleep_ms=0"), output, output
		if err := cmd.Run(); err != nil || !strings.Contains(host.Machine{}.Read(path), "CLUSTER_NAME=shop") {
			t.Errorf("%s: the file was not replaced: %v", name, err)
		}
	}
}
