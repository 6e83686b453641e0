//go:build lab

package cluster

import (
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// In the lab, a node that boots takes processor time from the servers of the other nodes and from
// the client. Then writes stall although the cluster has no failure, which cannot happen on separate
// machines. A higher priority prevents this. It is the nice value of an autogroup, because that of a
// process counts only within its session. It has no effect if autogroups are disabled, or in a cgroup
// of the cpu controller (sched(7), "The autogroup feature").
const (
	highPriority = "-12"
	// priorityDropIn raises the priority of a server as soon as it is ready for clients.
	priorityDropIn = "[Service]\nExecStartPost=+/bin/sh -c 'echo " + highPriority + " >/proc/${MAINPID}/autogroup'\n"
	// withHighPriority is a shell command that runs its arguments with a high priority. They
	// leave the process group of the test, but end with the test.
	withHighPriority = `setsid setpriv --pdeathsig=TERM sh -ec 'echo ` + highPriority + ` >/proc/self/autogroup; exec "$@"' sh`
)

// smallGCache is a value for GCACHE_SIZE. A server that starts rewrites the used part of
// its gcache, and the kernel writes it to the disk half a minute later, or when the server stops.
// All nodes of the lab share one disk, so the commits of the other servers wait for this: 130 ms
// and more for a full cache of the default size. That cannot happen on separate machines.
const smallGCache = "16M"

// comparisonNote is for the results that were measured on a lab from startComparisonLab.
const comparisonNote = "The running servers and the client had a higher priority than the rest of the lab. " +
	"The servers had GCACHE_SIZE=" + smallGCache + "."

// startComparisonLab starts a lab with crmbridge, whose nodes delay each other as little as possible.
// Such a delay is an interruption for a client, but crmbridge has no event for it. The caller starts
// the client with withHighPriority.
func startComparisonLab(t *testing.T) *fixture {
	t.Helper()
	t.Setenv("GCACHE_SIZE", smallGCache)
	f := startLab(t)
	f.installCrmbridge(t)
	f.prioritizeServers(t)
	return f
}

// prioritizeServers gives a high priority to the running servers, and to those that start later.
func (f *fixture) prioritizeServers(t *testing.T) {
	t.Helper()
	const script = `[ "$2" = 0 ] || echo "$1" >/proc/"$2"/autogroup; mkdir -p "$0"; cat >"$0"/priority.conf; systemctl daemon-reload`
	for _, node := range lab.NodeNames() {
		_, err := f.ExecInput(t.Context(), node, strings.NewReader(priorityDropIn), "sh", "-ec", script,
			"/etc/systemd/system/mariadb.service.d", highPriority, f.serverPID(t, node))
		if err != nil {
			t.Fatalf("raise the priority of the server, which needs a kernel with CONFIG_SCHED_AUTOGROUP: %v", err)
		}
	}
}
