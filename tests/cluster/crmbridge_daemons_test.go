//go:build lab

package cluster

import (
	"context"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// The paths of crmbridge's test programs on the nodes.
const (
	pacemakerTest = "/usr/local/bin/holdfast-node-test"
	unitTest      = "/usr/local/bin/holdfast-unit-test"
)

// testCrmbridgeClients runs on a node the tests of crmbridge that need a real Pacemaker, Corosync
// and systemd.
func testCrmbridgeClients(t *testing.T, f *fixture) {
	f.installNodeTest(t, "crmbridge/unit", unitTest)
	t.Log(f.run(t, "db1", unitTest, "-test.v", "-test.run", "^TestNode"))
	f.installNodeTest(t, "internal/system/pacemaker/ipc", pacemakerTest)
	f.runPacemakerTest(t, "db3", "connected by shared memory", pacemakerTest, "-test.v", "-test.run", "^TestNode")
}

// testSocketTransport runs the tests of Pacemaker's client library as the user hacluster, and with
// sockets instead of shared memory. An administrator may choose sockets if /dev/shm is small.
func testSocketTransport(t *testing.T, f *fixture) {
	f.installNodeTest(t, "internal/system/pacemaker/ipc", pacemakerTest)
	f.runPacemakerTest(t, "db1", "connected by shared memory", "setpriv", "--reuid=hacluster", "--regid=haclient", "--clear-groups",
		"env", "--chdir=/tmp", pacemakerTest, "-test.v", "-test.run", "^TestNode(CIB|FencerAnswers|Quorum|Large)")
	f.changeNode(t, "db2", "echo PCMK_ipc_type=socket >> /etc/default/pacemaker && systemctl restart pacemaker", "sed -i /^PCMK_ipc_type=socket/d /etc/default/pacemaker")
	f.waitHealthy(t, "db1")
	f.runPacemakerTest(t, "db2", "connected by socket", pacemakerTest, "-test.v", "-test.run", "^TestNode")
	f.undoAllChanges(t)
}

// runPacemakerTest runs the tests of Pacemaker's client library on a node. command is their command
// line, and their output must contain transport. The cluster must be healthy afterwards.
func (f *fixture) runPacemakerTest(t *testing.T, node, transport string, command ...string) {
	t.Helper()
	f.waitHealthy(t, node)
	ctx, cancel := context.WithTimeout(t.Context(), 3*defaultTimeout)
	defer cancel()
	out, err := f.Exec(ctx, node, command...)
	t.Log(out)
	if err != nil {
		warnings := f.run(t, node, "journalctl", "--unit=pacemaker", "--unit=corosync", "--priority=warning", "--lines=20")
		t.Fatalf("%v\nthe last warnings of Pacemaker and Corosync:\n%s", err, warnings)
	}
	if !strings.Contains(out, transport) {
		t.Errorf("the output of the tests does not contain %q", transport)
	}
	f.waitHealthy(t, node)
}

// installNodeTest builds the test program of a package, and copies it to all nodes. to
// is its path there.
func (f *fixture) installNodeTest(t *testing.T, packageName, to string) {
	t.Helper()
	f.installProgram(t, buildNodeTest(t, "lab", "holdfast/"+packageName), to)
}

// buildNodeTest builds the test program of a package for the nodes, and returns its path.
func buildNodeTest(t *testing.T, tags, packageName string) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), "node.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-tags", tags, "-o", binary, packageName)
	build.Env = append(slices.Clip(build.Environ()), "CGO_ENABLED=0") // the nodes may have other libraries
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the tests of %s: %v\n%s", packageName, err, out)
	}
	return binary
}

// installProgram copies a program to all nodes. to is its path there.
func (f *fixture) installProgram(t *testing.T, program, to string) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		if err := f.CopyToNode(t.Context(), node, program, to); err != nil {
			t.Fatal(err)
		}
		f.run(t, node, "chmod", "755", to)
	}
}
