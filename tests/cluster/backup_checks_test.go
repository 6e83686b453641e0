//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/rules/backupstatus"
	"holdfast/internal/rules/findings"
	"holdfast/tests/lab"
)

const metricsSocket = "/run/holdfast-crmbridge/metrics.sock"

// backupNode is the node on which a test makes and restores backups. It does not have the floating IP.
type backupNode struct {
	*fixture
	node  string
	peers []string // the first one has the floating IP
}

// newBackupNode chooses the node, and installs crmbridge with its metrics there.
func (f *fixture) newBackupNode(t *testing.T) backupNode {
	t.Helper()
	holder, others := f.holder(t)
	b := backupNode{f, others[0], []string{holder, others[1]}}
	if err := f.Install(t.Context(), b.node, f.findPackage(t, "holdfast-crmbridge")); err != nil {
		t.Fatal(err)
	}
	f.run(t, b.node, "sh", "-ec", "echo CRMBRIDGE_OPTIONS=--metrics=unix:"+metricsSocket+" >/etc/default/holdfast-crmbridge; systemctl restart holdfast-crmbridge")
	return b
}

// freeFromFloatingIP moves the floating IP back to the first peer, after all servers were restarted.
func (b backupNode) freeFromFloatingIP(t *testing.T) {
	t.Helper()
	if holder, _ := b.holder(t); holder != b.peers[0] {
		b.moveFloatingIPTo(t, b.peers[0])
	}
}

// checkExit runs a command on a node, and returns its standard output and error. The test ends if the exit
// status is not want, and fails if one of the regular expressions does not match the output.
func (f *fixture) checkExit(t *testing.T, node string, want int, command string, patterns ...string) string {
	t.Helper()
	out, status := f.tryScript(t, node, command)
	if status != want {
		t.Fatalf("%s on %s: the exit status is %d, want %d", command, node, status, want)
	}
	checkMatches(t, out, patterns...)
	return out
}

// tryScript runs a shell script on a node, and returns its standard output and error, and its exit status.
func (f *fixture) tryScript(t *testing.T, node, script string) (out string, status int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), max(4*defaultTimeout, f.timeout))
	defer cancel()
	out, err := f.Exec(ctx, node, "sh", "-ec", "exec 2>&1\n"+script)
	t.Logf("%s# %s\n%s", node, script, out)
	if exit := (*lab.ExecError)(nil); errors.As(err, &exit) {
		return out, exit.Status
	}
	if err != nil {
		t.Fatal(err)
	}
	return out, 0
}

// checkMatches fails the test for each regular expression that does not match an output.
func checkMatches(t *testing.T, out string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("the output does not match %q", pattern)
		}
	}
}

// checkNoMatch fails the test if a regular expression matches an output.
func checkNoMatch(t *testing.T, out, pattern string) {
	t.Helper()
	if found := regexp.MustCompile(pattern).FindString(out); found != "" {
		t.Errorf("the output has %q", found)
	}
}

// succeed runs holdfast-backup with arguments for the shell. See checkExit.
func (b backupNode) succeed(t *testing.T, args string, patterns ...string) string {
	t.Helper()
	return b.checkExit(t, b.node, 0, "holdfast-backup "+args, patterns...)
}

// fail is succeed for the exit status 1.
func (b backupNode) fail(t *testing.T, args string, patterns ...string) string {
	t.Helper()
	return b.checkExit(t, b.node, 1, "holdfast-backup "+args, patterns...)
}

// backUp makes a backup, and returns its ID. The patterns must match the output.
func (b backupNode) backUp(t *testing.T, patterns ...string) string {
	t.Helper()
	out := b.succeed(t, "run --here --now", patterns...)
	found := regexp.MustCompile(`(\S+) is proven`).FindStringSubmatch(out)
	if found == nil {
		t.Fatal("the run has proven no backup")
	}
	return found[1]
}

// write runs statements on a node, and waits until all nodes have applied them.
func (b backupNode) write(t *testing.T, node, statements string) {
	t.Helper()
	b.runSQL(t, node, statements)
	for _, n := range lab.NodeNames() {
		b.runSQL(t, n, "SET wsrep_sync_wait=1; SELECT 1 FROM mysql.db LIMIT 1")
	}
}

// archiveAllLogs archives the binary logs of all nodes, the node of the backups last.
func (b backupNode) archiveAllLogs(t *testing.T) {
	t.Helper()
	for _, node := range append(slices.Clone(b.peers), b.node) {
		b.checkExit(t, node, 0, "holdfast-backup logs")
	}
}

// checkQuery fails the test unless a query has this result on all nodes.
func (b backupNode) checkQuery(t *testing.T, query, want string) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		if got := b.runSQL(t, node, "SET wsrep_sync_wait=1; "+query); got != want {
			t.Errorf("%s on %s: got %q, want %q", query, node, got, want)
		}
	}
}

// checkRestoredRows restores a table under another name, and returns the output. Its column id must have the
// values want, such as "1,2".
func (b backupNode) checkRestoredRows(t *testing.T, table, options, want string, patterns ...string) string {
	t.Helper()
	b.runSQL(t, b.node, "DROP TABLE IF EXISTS shop.restored")
	out := b.succeed(t, "restore table shop."+table+" --as restored "+options, patterns...)
	b.checkQuery(t, "SELECT GROUP_CONCAT(id ORDER BY id) FROM shop.restored", want)
	return out
}

// restartServer runs a shell script while the server of the node is stopped.
func (b backupNode) restartServer(t *testing.T, script string) {
	t.Helper()
	b.putInStandby(t, b.node)
	b.run(t, b.node, "sh", "-ec", script)
	b.run(t, b.node, "pcs", "node", "unstandby", b.node)
	b.waitHealthy(t, b.node)
	b.waitSynced(t)
}

// backupStatus returns the output of holdfast-backup status as JSON, also if there is a problem.
func (b backupNode) backupStatus(t *testing.T) (s backupstatus.Status) {
	t.Helper()
	out, _ := b.tryScript(t, b.node, "holdfast-backup status --output json 2>/dev/null")
	if err := json.Unmarshal([]byte(out), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

// checkHealthy fails the test if status, crmbridge doctor or the metric reports a problem. It returns the
// output of status, which the patterns must match.
func (b backupNode) checkHealthy(t *testing.T, patterns ...string) string {
	t.Helper()
	return b.checkReports(t, 0, patterns)
}

// checkAlarm is checkHealthy for a problem that matches a regular expression.
func (b backupNode) checkAlarm(t *testing.T, pattern string) string {
	t.Helper()
	return b.checkReports(t, 1, []string{"PROBLEM: .*" + pattern})
}

// checkReports checks that status ends with an exit status, and that crmbridge agrees with it. It asks
// crmbridge first, because an alert must not depend on a call of status.
func (b backupNode) checkReports(t *testing.T, exitStatus int, patterns []string) string {
	t.Helper()
	doctor, _ := b.Exec(t.Context(), b.node, "crmbridge", "doctor", "--output", "json") // it fails if it finds an error
	var found []findings.Finding
	if err := json.Unmarshal([]byte(doctor), &found); err != nil {
		t.Fatalf("%v\n%s", err, doctor)
	}
	metrics := b.run(t, b.node, "sh", "-c", `printf 'GET /metrics HTTP/1.0\r\n\r\n' | socat -t 60 - UNIX-CONNECT:`+metricsSocket)
	out := b.checkExit(t, b.node, exitStatus, "holdfast-backup status", patterns...)
	var problems, notes int
	for _, f := range found {
		switch {
		case f.Check != "Backup":
		case f.Grade == findings.Error:
			problems++
			checkMatches(t, out, regexp.QuoteMeta("PROBLEM: "+f.What))
		case strings.HasPrefix(f.What, "note: "):
			notes++
			checkMatches(t, out, regexp.QuoteMeta(f.What))
		}
	}
	if problems != strings.Count(out, "PROBLEM: ") || notes != strings.Count(out, "note: ") {
		t.Errorf("crmbridge doctor has %d problems and %d notes, unlike status:\n%s", problems, notes, doctor)
	}
	if want := fmt.Sprintf("\nha_cluster_backup_problems %d\n", problems); !strings.Contains(metrics, want) {
		t.Errorf("the metrics lack %q:\n%s", want, metrics)
	}
	return out
}
