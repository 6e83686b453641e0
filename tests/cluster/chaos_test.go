//go:build lab

package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/executable"
	"holdfast/tests/lab"
)

// testChaos runs the commands of the guide demonstration.md, and then causes violations that chaos
// must detect. Its nodes have Debian 13, so that each test run covers both releases.
func testChaos(t *testing.T) {
	f := startLabWith(t, "trixie")
	c := newChaosDir(t, f)
	// Unlike 2.1.5, Pacemaker 3.0 elects a DC after many changes of the CIB.
	t.Run("probe of promoted servers", func(t *testing.T) { testProbeOfPromotedServers(t, f) })
	t.Run("records of failovers", func(t *testing.T) { testRecordsOnTrixie(t, f) })
	for _, test := range []struct {
		name string
		run  func(*testing.T, *fixture, chaosDir)
	}{
		{"commands of the guide", testDemonstrationGuide},
		{"invalid input leaves no fault", testInvalidInput},
		{"a killed chaos leaves no fault", testKilledChaos},
		{"lost row", testLostRow},
		{"row on only one node", testRowOnOneNode},
		{"row of a refused write", testResurrectedRow},
		{"floating IP on two nodes", testDuplicateAddress},
		{"old read", testOldRead},
		{"two nodes serve the floating IP", testTwoNodesServe},
		{"second primary component", testSecondPrimary},
	} {
		// Run the other tests even after a failure: chaos itself checks that the cluster is
		// healthy.
		t.Run(test.name, func(t *testing.T) { test.run(t, f, c) })
	}
}

// chaosDir is the working directory of chaos, which runs outside the nodes. Its scripts ssh and
// labctl reach the nodes of the lab.
type chaosDir struct{ path string }

// newChaosDir creates a directory with the program chaos, the scripts ssh and labctl, an inventory
// of the nodes and the password of the user chaos.
func newChaosDir(t *testing.T, f *fixture) chaosDir {
	t.Helper()
	c := chaosDir{path: t.TempDir()}
	labctl := fmt.Sprintf("%s --state %s", f.labctl, f.State())
	// chaos runs ssh OPTIONS LOGIN COMMAND.
	c.writeFile(t, "ssh", "#!/bin/sh\nwhile [ $# -gt 2 ]; do shift; done\nexec "+labctl+` exec "${1#root@}" -- sh -c "$2"`+"\n")
	c.writeFile(t, "labctl", "#!/bin/sh\nexec "+labctl+" \"$@\"\n")
	c.writeFile(t, "machines", fmt.Sprintf("NODE=db1 root@db1\nNODE=db2 root@db2\nNODE=db3 root@db3\n"+
		"POWER_OFF=%[1]s power off {node}\nPOWER_ON=%[1]s power on {node}\n", labctl))
	c.writeFile(t, "password", chaosPassword+"\n")
	if err := os.Symlink(f.chaos, filepath.Join(c.path, "chaos")); err != nil {
		t.Fatal(err)
	}
	return c
}

// writeFile writes an executable file in the directory.
func (c chaosDir) writeFile(t *testing.T, name, content string) {
	t.Helper()
	executable.Write(t, filepath.Join(c.path, name), content)
}

// command returns a process that runs shell commands in the directory, outside the nodes but in
// their network. It does not start the process.
func (c chaosDir) command(ctx context.Context, f *fixture, commands string) *exec.Cmd {
	cmd := f.Client(ctx, "sh", "-ec", commands)
	cmd.Dir = c.path
	cmd.Env = append(os.Environ(), "PATH="+c.path+":"+os.Getenv("PATH"))
	return cmd
}

// sshOptions are the options with which chaos run injects faults with ssh.
const sshOptions = targetOptions + " --password-file password --target ssh --inventory machines --undo-file undo.json"

// lightLoadOptions let chaos run write 20 times a second instead of 100 times. Its default load and a
// second lab can overload a slow machine, and then the cluster never counts as healthy.
const lightLoadOptions = " --interval 50ms --threshold 500ms --direct 200ms"

// faultSummary is the result for one fault in summary.json.
type faultSummary struct {
	Fault        string    `json:"fault"`
	Interruption []float64 `json:"interruption_ms"`
	Lost         int       `json:"lost"`
	Violations   []struct {
		Kind   string `json:"kind"`
		Detail string `json:"detail"`
	} `json:"violations"`
}

// violationKinds returns the kinds of all violations that chaos has found.
func (f faultSummary) violationKinds() []string {
	var kinds []string
	for _, v := range f.Violations {
		kinds = append(kinds, v.Kind)
	}
	return kinds
}

// runCustomFault runs chaos with a fault that is not in its catalogue, and returns the result. The
// fault is a script without an undo step. on is the role of the node where the script runs, like
// "holder". chaos must fail, because the script causes a violation.
func (c chaosDir) runCustomFault(t *testing.T, f *fixture, name, on, script string, options ...string) faultSummary {
	t.Helper()
	faults, err := json.Marshal([]any{map[string]any{"fault": name, "hold": "3s", "inject": []any{map[string]any{"on": on, "script": script}}}})
	if err != nil {
		t.Fatal(err)
	}
	c.writeFile(t, name+".json", string(faults))
	run := fmt.Sprintf("chaos run %[1]s --catalogue %[1]s.json --yes --out %[1]s %s %s", name, sshOptions+lightLoadOptions, strings.Join(options, " "))
	out, err := c.command(t.Context(), f, run).CombinedOutput()
	// chaos waits only 20 s for a healthy cluster before the fault, and the boot of another lab can stall this one for longer.
	isUnstarted := func() bool {
		return strings.Contains(string(out), "could not start "+name+": the cluster is not healthy")
	}
	for began := time.Now(); isUnstarted() && time.Since(began) < f.timeout; {
		t.Logf("%s", out)
		f.waitHealthy(t, "db1")
		f.run(t, "db1", "crm_resource", "--cleanup")
		must(t, os.RemoveAll(filepath.Join(c.path, name)))
		out, err = c.command(t.Context(), f, run).CombinedOutput()
	}
	t.Logf("%s", out)
	if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) {
		t.Errorf("chaos ended with %v, want an exit status other than 0", err)
	}
	return c.readSummary(t, name)
}

// readSummary returns the result in a directory that chaos run --out has written. There must be
// exactly one fault.
func (c chaosDir) readSummary(t *testing.T, name string) faultSummary {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(c.path, name, "summary.json"))
	if err != nil {
		t.Fatal(err)
	}
	var all []faultSummary
	if err := json.Unmarshal(content, &all); err != nil || len(all) != 1 {
		t.Fatalf("summary.json has %d faults, want 1 (%v): %s", len(all), err, content)
	}
	return all[0]
}

// checkViolations fails the test if chaos has not found a violation of each of these kinds.
func (f faultSummary) checkViolations(t *testing.T, kinds ...string) {
	t.Helper()
	for _, kind := range kinds {
		if !slices.Contains(f.violationKinds(), kind) {
			t.Errorf("chaos found the violations %v, want %s", f.Violations, kind)
		}
	}
}

// selectRun is an SQL statement that sets @run to the ID of the chaos run that is writing. SET @run
// = (SELECT ...) would lock all rows that it reads, and so block the writes of the whole cluster
// until innodb_lock_wait_timeout.
const selectRun = "SELECT run INTO @run FROM chaos.writes ORDER BY written DESC LIMIT 1; "

// testLostRow deletes the row of an acknowledged write. It selects neither one of the first writes,
// which may have been refused, nor one of the newest, which may not be acknowledged yet.
func testLostRow(t *testing.T, f *fixture, c chaosDir) {
	summary := c.runCustomFault(t, f, "lose-a-row", "holder", `mariadb chaos -e "SET innodb_lock_wait_timeout = 5; `+selectRun+`
		SELECT MAX(id) - 20 INTO @last FROM writes WHERE run = @run AND id < 1 << 40;
		SELECT MIN(id) INTO @id FROM writes WHERE run = @run AND id >= @last;
		DELETE FROM writes WHERE run = @run AND id = @id"`)
	summary.checkViolations(t, "lost")
	if summary.Lost != 1 {
		t.Errorf("chaos reports %d lost writes, want 1", summary.Lost)
	}
}

// testRowOnOneNode adds a row on one node without replication, and deletes it afterwards.
func testRowOnOneNode(t *testing.T, f *fixture, c chaosDir) {
	c.runCustomFault(t, f, "add-a-row", "other", `mariadb -e "`+selectRun+`SET SESSION wsrep_on = OFF, sql_log_bin = 0;
		INSERT INTO chaos.writes (run, id, node) VALUES (@run, 900000000, 'nobody')"`).checkViolations(t, "one-node-only")
	for _, node := range lab.NodeNames() {
		f.runSQL(t, node, "SET SESSION wsrep_on = OFF, sql_log_bin = 0; DELETE FROM chaos.writes WHERE id = 900000000")
	}
}

// testResurrectedRow refuses new connections for a second, and then inserts the rows of the writes
// that were refused: the missing IDs of the client that opens new connections. INSERT ... SELECT
// reads without locks only at READ COMMITTED.
func testResurrectedRow(t *testing.T, f *fixture, c chaosDir) {
	c.runCustomFault(t, f, "resurrect", "holder", `nft add table inet holdfast_chaos
		nft 'add chain inet holdfast_chaos in { type filter hook input priority -10; }'
		nft add rule inet holdfast_chaos in tcp dport 3306 reject with tcp reset
		sleep 1
		nft delete table inet holdfast_chaos
		sleep 3
		mariadb chaos -e "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED; `+selectRun+`
			SELECT MAX(id) - 20 INTO @last FROM chaos.writes WHERE run = @run AND id < 1 << 40;
			INSERT INTO chaos.writes (run, id, node) SELECT @run, s.seq, 'nobody' FROM seq_0_to_100000 s
			WHERE s.seq < @last AND s.seq NOT IN (SELECT id FROM chaos.writes WHERE run = @run AND id < 1 << 40)"`).checkViolations(t, "resurrected")
}

// testDuplicateAddress adds the floating IP on a second node for a second.
func testDuplicateAddress(t *testing.T, f *fixture, c chaosDir) {
	c.runCustomFault(t, f, "duplicate-the-address", "other", `ip address add {address}/24 dev host0; sleep 1; ip address delete {address}/24 dev host0`).checkViolations(t, "duplicate-address")
}

// testOldRead sets the counter of the application clients back.
func testOldRead(t *testing.T, f *fixture, c chaosDir) {
	c.runCustomFault(t, f, "set-the-counter-back", "holder",
		`mariadb chaos -e "`+selectRun+`UPDATE counters SET value = 0 WHERE run = @run AND id = 0"`).checkViolations(t, "old-read")
}

// testTwoNodesServe adds and announces the floating IP on a second node. The holder keeps it, with the slow statements and
// the clients with an old ARP entry. At the end, the holder announces it again.
func testTwoNodesServe(t *testing.T, f *fixture, c chaosDir) {
	c.runCustomFault(t, f, "serve-twice", "each", `if ip -o address show to {address} | grep -q .; then
			sleep 7; arping -U -c 2 -I host0 {address}
		elif [ {node} = {other} ]; then
			ip address add {address}/24 dev host0; arping -U -c 5 -I host0 {address}; ip address delete {address}/24 dev host0
		fi`).checkViolations(t, "late-write", "two-lock-holders")
}

// testSecondPrimary drops the Galera traffic of a node, which does not fence the node, and
// bootstraps a second primary component there, as an operator might do by mistake. It must be the
// last test, because Galera cannot merge the data of the two components.
func testSecondPrimary(t *testing.T, f *fixture, c chaosDir) {
	c.runCustomFault(t, f, "second-primary", "other", `nft add table inet holdfast_chaos
		nft 'add chain inet holdfast_chaos in { type filter hook input priority -10; }'
		nft 'add chain inet holdfast_chaos out { type filter hook output priority -10; }'
		for chain in in out; do for port in dport sport; do nft "add rule inet holdfast_chaos $chain tcp $port 4567 drop"; done; done
		until mariadb -N -B -e "SHOW STATUS LIKE 'wsrep_cluster_status'" | grep -qi non-primary; do sleep 0.05; done
		mariadb -e "SET GLOBAL wsrep_provider_options = 'pc.bootstrap=YES'"`, "--heal", "20s").checkViolations(t, "two-primaries", "minority-ack")
}

// testInvalidInput checks the message and the exit status of chaos for invalid input, and that it
// injects no fault.
func testInvalidInput(t *testing.T, f *fixture, c chaosDir) {
	for _, test := range []struct {
		name, commands, want string
		status               int
	}{
		{"no such fault", "chaos run no-such-fault --yes" + sshOptions, `no fault is called "no-such-fault"`, 2},
		{"no confirmation", "chaos run planned-move < /dev/null" + sshOptions, "add --yes", 2},
		{"wrong password", "echo wrong > wrong; chaos run planned-move --yes --password-file wrong" + strings.Replace(sshOptions, "--password-file password", "", 1), "check --user and the password", 3},
		{"no server at the address", "chaos init --address 192.168.205.99 --password-file password", "check that the address exists", 3},
		{"no table", "chaos watch --database nothing --duration 5s --address 192.168.205.70 --password-file password", "chaos init", 2},
		{"full disk", "chaos run planned-move --yes --ledger /dev/full" + sshOptions, "no space left", 3},
	} {
		t.Run(test.name, func(t *testing.T) {
			out, err := c.command(t.Context(), f, test.commands).CombinedOutput()
			exit := (*exec.ExitError)(nil)
			if !errors.As(err, &exit) || exit.ExitCode() != test.status || !strings.Contains(string(out), test.want) {
				t.Errorf("chaos ended with %v, want status %d and %q:\n%s", err, test.status, test.want, out)
			}
			c.checkNothingInjected(t, f)
		})
	}
	t.Run("unhealthy cluster", func(t *testing.T) {
		f.run(t, "db1", "pcs", "node", "standby", "db3")
		out, err := c.command(t.Context(), f, "chaos run database-kill --yes"+sshOptions).CombinedOutput()
		exit := (*exec.ExitError)(nil)
		if !errors.As(err, &exit) || exit.ExitCode() != 3 || !strings.Contains(string(out), "db3 is on standby") {
			t.Errorf("chaos ended with %v, want status 3 and the standby of db3:\n%s", err, out)
		}
		f.run(t, "db1", "pcs", "node", "unstandby", "db3")
		f.waitHealthy(t, "db1")
		f.waitSynced(t)
	})
}

// checkNothingInjected waits until chaos has undone all faults, and fails the test if a node still
// drops traffic.
func (c chaosDir) checkNothingInjected(t *testing.T, f *fixture) {
	t.Helper()
	waitUntil(t, defaultTimeout, "the end of all faults", func(context.Context) (string, bool) {
		_, err := os.Stat(filepath.Join(c.path, "undo.json"))
		return fmt.Sprint(err), errors.Is(err, os.ErrNotExist)
	})
	for _, node := range lab.NodeNames() {
		if tables := f.run(t, node, "nft", "list", "tables"); strings.Contains(tables, "holdfast_chaos") {
			t.Errorf("%s still drops traffic:\n%s", node, tables)
		}
	}
}

// testKilledChaos kills chaos with SIGKILL as soon as the fault has an effect. The fault must be
// undone anyway.
func testKilledChaos(t *testing.T, f *fixture, c chaosDir) {
	holder := f.waitHealthy(t, "db1").Running("vip")[0]
	cmd := c.command(t.Context(), f, "exec chaos run standby --yes"+sshOptions+lightLoadOptions)
	output := &bytes.Buffer{}
	cmd.Stdout, cmd.Stderr = output, output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_, err := f.pollStatus(t.Context(), "db1", "the node with the floating IP in standby",
		func(s clusterStatus) bool { return !slices.Contains(s.Promoted(), holder) })
	killErr := cmd.Process.Kill()
	_ = cmd.Wait() // it returns an error, because the process was killed
	if err := errors.Join(err, killErr); err != nil {
		t.Fatalf("%v; the output of chaos:\n%s", err, output)
	}
	c.checkNothingInjected(t, f)
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
}

// testDemonstrationGuide runs each command of the guide for a demonstration. chaos must find no
// violation.
func testDemonstrationGuide(t *testing.T, f *fixture, c chaosDir) {
	for _, b := range readGuide(t, "demonstration.md") {
		switch b.where {
		case "one node":
			f.run(t, "db1", "sh", "-ec", b.commands)
		case "client":
			f.waitHealthy(t, "db1")
			// The machine may be busy.
			commands := strings.NewReplacer(
				"--max-interruption 500ms", "--max-interruption 1m", `chaos run "$fault"`, `chaos run "$fault"`+lightLoadOptions,
			).Replace(b.commands)
			out, err := c.command(t.Context(), f, commands).CombinedOutput()
			t.Logf("%s\n%s", commands, out)
			if err != nil {
				t.Fatalf("%s: %v", commands, err)
			}
		case "example":
			continue
		default:
			t.Fatalf("the guide has commands for %q; change this test with the guide", b.where)
		}
	}
	for _, fault := range []string{"database-stop", "power-cut", "cut-off-from-peers", "planned-move"} {
		summary := c.readSummary(t, "shown-"+fault)
		t.Logf("%-20s interruption %.0f ms", fault, summary.Interruption)
		if len(summary.Violations) > 0 {
			t.Errorf("%s: %v", fault, summary.Violations)
		}
	}
	// The guide has set another password, and has deleted the user and its database.
	c.writeFile(t, "password", chaosPassword+"\n")
	if err := f.CreateChaosUser(t.Context(), chaosPassword); err != nil {
		t.Fatal(err)
	}
	if out, err := c.command(t.Context(), f, "chaos init --address "+lab.FloatingIP+" --password-file password").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
