//go:build lab

package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// testAdministration replaces the heartbeat agents of a cluster by the agents of this project. Then
// it runs the essential routine cases.
func testAdministration(t *testing.T) {
	runSteps(t, []step{
		{"change over from the heartbeat agents", testChangeOver},
		{"essential cases of administration", testEssentialCases},
	})
}

// testChangeOver runs each command of the guide change-over.md on a cluster with the heartbeat
// agents. No server may restart, and the floating IP may not move. Afterwards, the agents of this
// project must control both.
func testChangeOver(t *testing.T, f *fixture) {
	// A cluster with the heartbeat agents has nothing of Holdfast in its option files.
	err := f.runOnAllNodes(t.Context(), "sh", "-ec", `sed -i /^wsrep_notify_cmd/d /etc/mysql/mariadb.conf.d/70-holdfast-galera.cnf
		systemctl stop holdfast-takeover.socket holdfast-takeover.service; rm -f /run/holdfast/takeover.json
		attrd_updater --name holdfast-member --delete`)
	if err != nil {
		t.Fatal(err)
	}
	f.useHeartbeatAgents(t)
	before := f.readPIDFiles(t)
	holder := f.waitHealthy(t, "db1").Running("vip")[0]

	guide := readGuideBlocks(t, "change-over.md", 7)
	for _, node := range lab.NodeNames() {
		f.run(t, node, "sh", "-ec", guide[0].commands)
	}
	// Replace the agents, restore the heartbeat agents, and end the maintenance mode.
	f.run(t, "db1", "sh", "-ec", guide[1].commands+guide[3].commands+guide[4].commands)
	f.checkUndisturbed(t, "after the heartbeat agents were restored", before, holder)
	f.checkGaleraAgent(t, "ocf:heartbeat:galera")

	// Replace the agents, check the status, and end the maintenance mode. chaos writes during the
	// first and the last of these steps.
	f.run(t, "db1", "sh", "-c", "cat > /root/exchange <<'END'\n"+guide[1].commands+"END\ncat > /root/takeover <<'END'\n"+guide[4].commands+"END")
	f.writeDuringFault(t, f.labctl, "--state", f.State(), "exec", "db1", "--", "sh", "-ec", ". /root/exchange")
	f.checkUndisturbed(t, "after the agents were replaced", before, holder)
	if text := f.run(t, "db1", "sh", "-ec", guide[2].commands); !strings.Contains(text, "ocf:holdfast:IPaddr2") || !strings.Contains(text, "Promoted") {
		t.Errorf("pcs status does not show promoted servers with the new agents:\n%s", text)
	}
	f.checkGaleraAgent(t, "ocf:holdfast:galera")
	v := f.writeDuringFault(t, f.labctl, "--state", f.State(), "exec", "db1", "--", "sh", "-ec", ". /root/takeover")
	t.Logf("longest interruption at the end of the maintenance mode: %.3f s", v.Interruption.Seconds)
	f.checkUndisturbed(t, "after the end of the maintenance mode", before, holder)

	f.runWithTimeout(t, 2*defaultTimeout, "db1", "sh", "-ec", guide[5].commands)
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	for _, node := range lab.NodeNames() {
		if state := f.run(t, node, "systemctl", "is-active", "mariadb.service"); strings.TrimSpace(state) != "active" {
			t.Errorf("mariadb.service on %s is %s", node, state)
		}
	}
	f.waitOneWriter(t)

	f.run(t, "db1", "sh", "-ec", guide[6].commands)
	f.waitHealthy(t, "db1")
	cib := f.run(t, "db1", "cibadmin", "--query")
	for _, want := range []string{`score="1000"`, `attribute="galera-unfit"`, `score="50"`, `attribute="galera-fitness"`} {
		if !strings.Contains(cib, want) {
			t.Errorf("after the last step the CIB has no %s:\n%s", want, cib)
		}
	}
	if n := strings.Count(cib, `interval="1s"`); n != 2 {
		t.Errorf("%d monitors have an interval of 1s, want 2: of the promoted server and of the floating IP:\n%s", n, cib)
	}
	f.checkNoFailedActions(t)
}

// waitOneWriter waits until holdfast-takeover.service runs the installed program and gets the views on every node, and
// until only the server with the floating IP reads without waiting.
func (f *fixture) waitOneWriter(t *testing.T) {
	t.Helper()
	f.waitSyncWait(t, "7")
}

// waitSyncWait is waitOneWriter with this value of wsrep_sync_wait for the servers without the floating IP.
func (f *fixture) waitSyncWait(t *testing.T, value string) {
	t.Helper()
	holder, _ := f.holder(t)
	for _, node := range lab.NodeNames() {
		want := "wsrep_sync_wait\t" + value
		if node == holder {
			want = "wsrep_sync_wait\t0"
		}
		waitUntil(t, f.timeout, "the takeover service, and "+want+" on "+node, func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, node, "sh", "-ec", `cmp /usr/lib/holdfast/takeover /proc/$(systemctl show -P MainPID holdfast-takeover.service)/exe
				mariadb -N -e "SHOW GLOBAL VARIABLES LIKE 'wsrep_sync_wait'"`)
			member := f.nodeAttribute(ctx, node, "holdfast-member")
			return fmt.Sprintf("%s, %v, holdfast-member=%s", out, err, member), strings.TrimSpace(out) == want && member == node
		})
	}
}

// checkGaleraAgent fails the test unless this agent controls all three servers.
func (f *fixture) checkGaleraAgent(t *testing.T, agent string) {
	t.Helper()
	if text := f.run(t, "db1", "crm_mon", "-1", "--output-as=xml"); strings.Count(text, `resource_agent="`+agent+`"`) != 3 {
		t.Errorf("%s does not control all servers:\n%s", agent, text)
	}
}

// useHeartbeatAgents replaces the agents of the healthy cluster by Debian's heartbeat agents, with
// their default configuration.
func (f *fixture) useHeartbeatAgents(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*defaultTimeout)
	defer cancel()
	if err := f.SetAgents(ctx, lab.HeartbeatDefault); err != nil {
		t.Fatal(err)
	}
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
}

// readPIDFiles returns the process ID of each node's server, from the server's own PID file. It
// also works if the heartbeat agent has started the server, unlike [fixture.serverPID].
func (f *fixture) readPIDFiles(t *testing.T) map[string]string {
	t.Helper()
	pids := map[string]string{}
	for _, node := range lab.NodeNames() {
		pids[node] = strings.TrimSpace(f.run(t, node, "sh", "-c", `cat "$(mariadb -N -B -e 'SELECT @@pid_file')"`))
	}
	return pids
}

// checkUndisturbed fails the test if a server was restarted since pids was read, or if the floating
// IP is not on holder. when is the start of the message.
func (f *fixture) checkUndisturbed(t *testing.T, when string, pids map[string]string, holder string) {
	t.Helper()
	for node, pid := range f.readPIDFiles(t) {
		if pid != pids[node] {
			t.Errorf("%s: the server on %s is process %s, was %s", when, node, pid, pids[node])
		}
	}
	s := f.waitHealthy(t, "db1")
	if vip := s.Running("vip"); !slices.Equal(vip, []string{holder}) {
		t.Errorf("%s: the floating IP is on %v, was on %s", when, vip, holder)
	}
}

// checkNoFailedActions fails the test if Pacemaker shows a failed action.
func (f *fixture) checkNoFailedActions(t *testing.T) {
	t.Helper()
	s, err := f.readStatus(t.Context(), "db1")
	if err != nil {
		t.Fatal(err)
	}
	for _, failure := range s.Failures {
		t.Errorf("%s failed on %s: %s", failure.Key, failure.Node, failure.Reason)
	}
}

// commandBlock is a block of commands in a guide. where is the comment before it, which names the
// node for the commands.
type commandBlock struct{ where, commands string }

// readGuideBlocks is readGuide for a test that depends on the number of blocks. If the guide has
// another number, the test ends.
func readGuideBlocks(t *testing.T, file string, count int) []commandBlock {
	t.Helper()
	blocks := readGuide(t, file)
	if len(blocks) != count {
		t.Fatalf("%s has %d blocks of commands, want %d; change this test with the guide", file, len(blocks), count)
	}
	return blocks
}

// readGuide returns the blocks of commands in a file of docs.
func readGuide(t *testing.T, file string) []commandBlock {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../docs", file))
	if err != nil {
		t.Fatal(err)
	}
	var blocks []commandBlock
	where, inside := "", false
	for line := range strings.Lines(string(text)) {
		line = strings.TrimRight(line, "\n")
		switch {
		case strings.HasPrefix(line, "<!-- "):
			where = strings.TrimSuffix(strings.TrimPrefix(line, "<!-- "), " -->")
		case line == "```console":
			blocks, inside = append(blocks, commandBlock{where: where}), true
		case line == "```":
			inside = false
		case inside:
			blocks[len(blocks)-1].commands += strings.TrimPrefix(line, "# ") + "\n"
		}
	}
	return blocks
}

// findTroubleshootingCommands returns the block of commands in the troubleshooting guide that
// contains a text.
func findTroubleshootingCommands(t *testing.T, text string) string {
	t.Helper()
	return findCommands(t, "troubleshooting.md", text)
}

// findCommands returns the block of commands in a guide that contains a text.
func findCommands(t *testing.T, file, text string) string {
	t.Helper()
	for _, b := range readGuide(t, file) {
		if strings.Contains(b.commands, text) {
			return b.commands
		}
	}
	t.Fatalf("%s has no command with %s; change this test with the guide", file, text)
	return ""
}

// nodeAttribute returns a transient attribute of a node, or "" if the node does not have it or db1
// does not answer.
func (f *fixture) nodeAttribute(ctx context.Context, node, name string) string {
	out, err := f.Exec(ctx, "db1", "crm_attribute", "--lifetime", "reboot", "--node", node, "--name", name, "--query", "--quiet")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(out)
}

const grastateFile = "/var/lib/mysql/grastate.dat"

// testMissingGrastateOnAllNodes deletes grastate.dat on all nodes while the servers are stopped.
// The cluster must start with all data.
func testMissingGrastateOnAllNodes(t *testing.T, f *fixture) {
	f.stopServers(t)
	for _, node := range lab.NodeNames() {
		f.run(t, node, "rm", grastateFile)
	}
	f.startServers(t)
}

// stopServers disables the clone of the servers, and waits until all have stopped.
func (f *fixture) stopServers(t *testing.T) {
	t.Helper()
	f.run(t, "db1", "pcs", "resource", "disable", "galera-clone", "--wait=240")
	f.waitUnitsDown(t)
}

// startServers enables the clone of the servers, and waits until the cluster is healthy. It checks
// that the attributes of the bootstrap election were deleted, and that each node has the row of
// app.items.
func (f *fixture) startServers(t *testing.T) {
	t.Helper()
	f.run(t, "db1", "pcs", "resource", "enable", "galera-clone")
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.checkNoElectionAttributes(t)
	f.checkRowCount(t, 1)
}

// checkNoElectionAttributes fails the test if a node still has an attribute of the bootstrap
// election.
func (f *fixture) checkNoElectionAttributes(t *testing.T) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		for _, name := range []string{"last-committed", "bootstrap", "no-grastate", "safe-to-bootstrap"} {
			if value := f.nodeAttribute(t.Context(), node, "galera-"+name); value != "" {
				t.Errorf("%s still has galera-%s=%s although its server is promoted", node, name, value)
			}
		}
	}
}
