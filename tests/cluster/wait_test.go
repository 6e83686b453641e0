//go:build lab

package cluster

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// holder returns the node with the floating IP, and the two others, according to Pacemaker on db1.
// It waits while no node has the floating IP.
func (f *fixture) holder(t *testing.T) (holder string, others []string) {
	t.Helper()
	s := f.waitStatus(t, "db1", "the floating IP on one node", func(s clusterStatus) bool { return len(s.Running("vip")) == 1 })
	holder = s.Running("vip")[0]
	return holder, slices.DeleteFunc(lab.NodeNames(), func(n string) bool { return n == holder })
}

// waitService waits until a client on the node from can write through the floating IP. when
// completes the message after a timeout, like "after a failover".
func (f *fixture) waitService(t *testing.T, from, when string) {
	t.Helper()
	f.waitServiceAt(t, from, lab.FloatingIP, when)
}

// waitServiceAt is waitService for another host than the floating IP.
func (f *fixture) waitServiceAt(t *testing.T, from, host, when string) {
	t.Helper()
	waitUntil(t, f.timeout, "a successful write through "+host+" "+when, func(ctx context.Context) (string, bool) {
		// By default, the client of Debian 13 requires TLS, which a server of Debian 12 does not have.
		out, err := f.Exec(ctx, from, "timeout", "5", "mariadb", "--host="+host, "--user=chaos", "--password="+chaosPassword,
			"--skip-ssl", "--connect-timeout=2", "-e", "REPLACE INTO chaos.pulse VALUES (1, NOW(6))")
		if err != nil {
			s, _ := f.readStatus(ctx, from)
			return fmt.Sprintf("%v %s; %v", err, out, s), false
		}
		return "", true
	})
}

// waitPromoted waits until the servers of exactly these nodes are promoted, according to Pacemaker
// on witness.
func (f *fixture) waitPromoted(t *testing.T, witness string, nodes ...string) {
	t.Helper()
	slices.Sort(nodes)
	f.waitStatus(t, witness, fmt.Sprintf("promoted servers on exactly %v", nodes), func(s clusterStatus) bool {
		return slices.Equal(s.Promoted(), nodes)
	})
}

// failureReasons returns the exit reasons of all failed actions, each with its node.
func (s clusterStatus) failureReasons() string {
	var all []string
	for _, failure := range s.Failures {
		all = append(all, failure.Node+": "+failure.Reason)
	}
	return strings.Join(all, "; ")
}

// waitFailureReason waits until pcs status on witness shows a failed action of a node with text
// that matches the pattern. The pattern ignores upper and lower case.
func (f *fixture) waitFailureReason(t *testing.T, witness, node, pattern string) {
	t.Helper()
	reason := regexp.MustCompile(`(?i)` + pattern)
	var shown string
	waitUntil(t, f.timeout, fmt.Sprintf("a failed action of %s with %q in pcs status", node, pattern), func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, witness, "pcs", "status")
		if err != nil {
			return err.Error(), false
		}
		_, shown, _ = strings.Cut(out, "Failed Resource Actions:")
		shown, _, _ = strings.Cut(shown, "\n\n")
		return shown, slices.ContainsFunc(strings.Split(shown, "\n  * "), func(action string) bool {
			// pcs wraps long lines.
			action = strings.Join(strings.Fields(action), " ")
			return strings.Contains(action, " on "+node+" ") && reason.MatchString(action)
		})
	})
	t.Logf("pcs status shows:%s", shown)
}

// beforeFailureTimeout is shorter than the failure-timeout of the clone, after which Pacemaker
// deletes each failure. Before, only the agent can delete its failure.
const beforeFailureTimeout = 100 * time.Second

// waitNoFailedActions waits until Pacemaker on witness shows no failed action. It does not run a
// cleanup: the agent must delete its failures, or they must expire.
func (f *fixture) waitNoFailedActions(t *testing.T, witness string, limit time.Duration) {
	t.Helper()
	waitUntil(t, limit, "no failed action", func(ctx context.Context) (string, bool) {
		s, err := f.readStatus(ctx, witness)
		return fmt.Sprint(s.failureReasons(), err), err == nil && len(s.Failures) == 0
	})
}

// serverStartIDs returns the result of serverStartID for each running server, by node. Process IDs
// are not sufficient to find a restart, because a node can use the same one again after a reboot.
func (f *fixture) serverStartIDs(t *testing.T) map[string]string {
	t.Helper()
	ids := map[string]string{}
	for _, node := range lab.NodeNames() {
		if f.serverPID(t, node) == "0" {
			continue
		}
		id, err := f.serverStartID(t.Context(), node)
		if err != nil {
			t.Fatal(err)
		}
		ids[node] = id
	}
	return ids
}

// serverStartID returns the invocation ID that systemd gave to the last start of a node's server.
// It is "" if the server was not started since the node has booted.
func (f *fixture) serverStartID(ctx context.Context, node string) (string, error) {
	out, err := f.Exec(ctx, node, "systemctl", "show", "--property=InvocationID", "--value", "mariadb.service")
	return strings.TrimSpace(out), err
}

// checkServerStarts fails the test if the server of any node was not started want times since begin.
func (f *fixture) checkServerStarts(t *testing.T, begin time.Time, want int) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		log := f.run(t, node, "journalctl", "--quiet", "--unit=mariadb.service", "--output=cat", fmt.Sprintf("--since=@%d", begin.Unix()))
		if got := strings.Count(log, "Starting mariadb.service"); got != want {
			t.Errorf("the server of %s was started %d times, want %d", node, got, want)
		}
	}
}

// serverPID returns the process ID of a node's server, or "0" if no server runs.
func (f *fixture) serverPID(t *testing.T, node string) string {
	t.Helper()
	return strings.TrimSpace(f.run(t, node, "systemctl", "show", "--property=MainPID", "--value", "mariadb.service"))
}

// checkServersNotRestarted fails the test if a server was stopped, started or restarted since
// before was read with serverStartIDs. when is the start of the message.
func (f *fixture) checkServersNotRestarted(t *testing.T, when string, before map[string]string) {
	t.Helper()
	if now := f.serverStartIDs(t); !maps.Equal(now, before) {
		t.Errorf("%s: a server was started or stopped: the IDs of the last starts are %v, were %v", when, now, before)
	}
}

// countFencings returns how often a node was fenced, according to Pacemaker on witness.
func (f *fixture) countFencings(t *testing.T, witness, node string) int {
	t.Helper()
	return strings.Count(f.run(t, witness, "pcs", "stonith", "history", "show", node), "reboot")
}

// powerOff cuts the power of nodes, one after the other.
func (f *fixture) powerOff(t *testing.T, nodes ...string) {
	t.Helper()
	for _, node := range nodes {
		if err := f.PowerOff(t.Context(), node); err != nil {
			t.Fatal(err)
		}
	}
}

// waitLost waits until Pacemaker on witness shows that a node is not online. The service is back long before, and
// until then the status shows a healthy cluster.
func (f *fixture) waitLost(t *testing.T, witness, node string) {
	t.Helper()
	f.waitStatus(t, witness, node+" to be lost", func(s clusterStatus) bool { return !slices.Contains(s.Online(), node) })
}

// powerOn switches the power of nodes on. It does not wait until they have booted.
func (f *fixture) powerOn(t *testing.T, nodes ...string) {
	t.Helper()
	for _, node := range nodes {
		if err := f.PowerOn(t.Context(), node); err != nil {
			t.Fatal(err)
		}
	}
}

// waitArbitrator waits until Galera's primary component has two servers and the arbitrator of the third
// node, according to the server of a node. The size alone is not sufficient, because a server that has
// just died still counts.
func (f *fixture) waitArbitrator(t *testing.T, node string) {
	t.Helper()
	waitUntil(t, f.timeout, "an arbitrator in the view of "+node, func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "mariadb", noCausalReads, "-N", "-B", "-e", "SELECT node_name FROM mysql.wsrep_cluster_members")
		return fmt.Sprintf("members %q, error %v", out, err), err == nil && strings.Contains(out, "arbitrator-")
	})
	f.waitPrimaryComponent(t, node, len(lab.NodeNames()))
}

// waitRebooted waits until a node has rebooted. startID is the result of serverStartID before the
// reboot: until the reboot, systemd still returns it.
func (f *fixture) waitRebooted(t *testing.T, node, startID string) {
	t.Helper()
	waitUntil(t, f.timeout, node+" to reboot", func(ctx context.Context) (string, bool) {
		now, err := f.serverStartID(ctx, node)
		return fmt.Sprintf("start %s, error %v", now, err), err == nil && now != startID
	})
}

// waitServerPID waits until ok returns true for the process ID of a node's server, which is "0" if
// no server runs. state names the state to wait for.
func (f *fixture) waitServerPID(t *testing.T, node, state string, ok func(pid string) bool) {
	t.Helper()
	waitUntil(t, f.timeout, state, func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "systemctl", "show", "--property=MainPID", "--value", "mariadb.service")
		pid := strings.TrimSpace(out)
		return fmt.Sprintf("process %s, error %v", pid, err), err == nil && ok(pid)
	})
}

// waitServerStopped waits until no server runs on a node.
func (f *fixture) waitServerStopped(t *testing.T, node string) {
	t.Helper()
	f.waitServerPID(t, node, "no server on "+node, func(pid string) bool { return pid == "0" })
}

// runOnHolder runs SQL that prepares what a client then uses at the floating IP. The holder does not wait for the writes of other nodes.
func (f *fixture) runOnHolder(t *testing.T, statement string) {
	t.Helper()
	holder, _ := f.holder(t)
	f.runSQL(t, holder, statement)
}
