//go:build lab

package cluster

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"holdfast/tests/lab"
)

// withHighPriority returns a shell command that runs its arguments with a high priority. The script
// explains why.
func withHighPriority(t *testing.T) string {
	t.Helper()
	script, err := filepath.Abs("../lab/with-high-priority")
	if err != nil {
		t.Fatal(err)
	}
	return "'" + script + "'"
}

// smallGCache is a value for GCACHE_SIZE. A server that starts rewrites the used part of
// its gcache, and the kernel writes it to the disk half a minute later, or when the server stops.
// All nodes of the lab share one disk, so the commits of the other servers wait for this: 130 ms
// and more for a full cache of the default size. That cannot happen on separate machines.
const smallGCache = "16M"

// comparisonNote is for the results that were measured on a lab from startComparisonLab.
const comparisonNote = "The running servers, Pacemaker, crmbridge and the client had a higher priority than the rest of the lab. " +
	"The servers had GCACHE_SIZE=" + smallGCache + ", and their disks were not flushed. " +
	"All Corosync processes shared one core, and started without their real-time priority."

// startComparisonLab starts a lab with crmbridge, whose nodes delay each other as little as possible.
// Such a delay is an interruption for a client, but crmbridge has no event for it. The caller starts
// the client with withHighPriority.
func startComparisonLab(t *testing.T) *fixture {
	t.Helper()
	t.Setenv("GCACHE_SIZE", smallGCache)
	f := startLab(t)
	f.installCrmbridge(t)
	f.prioritizeNodes(t)
	f.disableFlushes(t)
	f.pinCorosync(t)
	f.delayRealTimePriority(t)
	return f
}

// pinCorosync restricts Corosync on all nodes to the same core, also after a boot. When a node joins,
// Corosync is busy on every node, and with its real-time priority it would take all cores of a
// small machine from the servers. It is only restricted once it has started, so that its start does
// not delay the token of the other nodes.
func (f *fixture) pinCorosync(t *testing.T) {
	t.Helper()
	const script = `core=$(grep Cpus_allowed_list /proc/self/status | grep -o '[0-9]*$')
		pin="/usr/bin/taskset --all-tasks --cpu-list --pid $core"
		$pin "$(pidof corosync)"
		mkdir -p /etc/systemd/system/corosync.service.d
		printf '[Service]\nExecStartPost=+%s $MAINPID\n' "$pin" >/etc/systemd/system/corosync.service.d/core.conf
		systemctl daemon-reload`
	for _, node := range lab.NodeNames() {
		f.run(t, node, "sh", "-ec", script)
	}
}

// delayRealTimePriority gives Corosync its real-time priority only once it has started. It computes
// for 0.3 s while it initializes Kronosnet, and the processes of the other nodes that wait for the
// same core would stall for this time.
func (f *fixture) delayRealTimePriority(t *testing.T) {
	t.Helper()
	// If Corosync cannot get the priority, it moves itself to the root control group. Its messages
	// would then belong to no unit, and crmbridge would not read them.
	const script = `mkdir -p /etc/systemd/system/corosync.service.d
		printf '%s\n' '[Service]' RestrictRealtime=yes ProtectControlGroups=yes \
			'ExecStartPost=+/usr/bin/chrt --all-tasks --rr --pid 99 $MAINPID' \
			>/etc/systemd/system/corosync.service.d/priority.conf
		systemctl daemon-reload`
	for _, node := range lab.NodeNames() {
		f.run(t, node, "sh", "-ec", script)
	}
}

// disableFlushes makes the data disks behave like disks with a protected write cache, also after a
// boot. Otherwise each commit flushes the disk of the machine, and so waits for the writes of all
// nodes. A power cut in the lab loses nothing either way, because the kernel keeps running. Commits
// become faster, so this is not for a lab that measures the speed of a failover.
func (f *fixture) disableFlushes(t *testing.T) {
	t.Helper()
	const script = `remount='/bin/mount -o remount,nobarrier /var/lib/mysql'
		$remount
		mkdir -p /etc/systemd/system/mariadb.service.d
		printf '[Service]\nExecStartPost=+%s\n' "$remount" >/etc/systemd/system/mariadb.service.d/flushes.conf
		systemctl daemon-reload`
	for _, node := range lab.NodeNames() {
		f.run(t, node, "sh", "-ec", script)
	}
}

// prioritizeNodes gives a high priority to the servers, Pacemaker and crmbridge, also after a boot.
func (f *fixture) prioritizeNodes(t *testing.T) {
	t.Helper()
	script, err := os.ReadFile("../lab/prioritize-node")
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range lab.NodeNames() {
		if _, err := f.ExecInput(t.Context(), node, bytes.NewReader(script), "sh"); err != nil {
			t.Fatal(err)
		}
	}
}
