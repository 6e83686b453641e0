//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// testLongStateTransfer suspends an SST for longer than the promote operation waits. Meanwhile, pcs
// status must show that the node is joining, and Pacemaker must be able to move the floating IP.
// After the SST, the server must be promoted without a restart.
func testLongStateTransfer(t *testing.T, f *fixture) {
	begin := strings.TrimSpace(f.run(t, "db3", "date", "+@%s"))
	f.startSuspendedSST(t, "db3", "db1")
	f.waitNodeState(t, "db3", "joining since ")
	if s, err := f.readStatus(t.Context(), "db1"); err != nil || slices.Contains(s.Promoted(), "db3") {
		t.Errorf("db3 is promoted, but it is still joining: %v %v", s, err)
	}
	// The first state can be from before the transfer, and then has no size.
	waitUntil(t, f.timeout, "pcs status --full to show the join", func(ctx context.Context) (string, bool) {
		out, _ := f.Exec(ctx, "db1", "pcs", "status", "--full")
		return out, strings.Contains(out, "joining since ") && strings.Contains(out, " MB received")
	})
	f.moveFloatingIP(t) // this fails if Pacemaker waits for the SST
	before := f.serverPID(t, "db3")
	f.continueSST(t)
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	// debian-start would run mariadb-upgrade, which changes system tables while the server applies
	// write-sets. This can block the cluster.
	if log := f.run(t, "db3", "journalctl", "--quiet", "--identifier=/etc/mysql/debian-start", "--since="+begin); strings.TrimSpace(log) != "" {
		t.Errorf("debian-start ran on a server that had just joined:\n%s", log)
	}
	if after := f.serverPID(t, "db3"); after != before {
		t.Errorf("the server on db3 was restarted: it is process %s, was %s", after, before)
	}
	if state := f.nodeAttribute(t.Context(), "db3", "galera-state"); state != "" {
		t.Errorf("db3 still has the state %q", state)
	}
	f.undoAllChanges(t)
	f.checkRowCount(t, 1)
}

// forceSST deletes the files that a node needs to join with IST, so that its next start needs an
// SST. The server of the node must be stopped.
func (f *fixture) forceSST(t *testing.T, node string) {
	t.Helper()
	f.run(t, node, "rm", "-f", grastateFile, "/var/lib/mysql/gvwstate.dat", "/var/lib/mysql/galera.cache")
}

// testAccountsDuringSST creates and drops accounts as soon as a joiner has finished its SST and
// answers. If debian-start ran mariadb-upgrade at that time, the server could not apply these
// statements, and the whole cluster would block.
func testAccountsDuringSST(t *testing.T, f *fixture) {
	f.putInStandby(t, "db3")
	f.forceSST(t, "db3")
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	waitUntil(t, defaultTimeout, "the server on db3 to answer", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, "db3", "mariadb", noCausalReads, "-e", "SELECT 1")
		return out, err == nil
	})
	for n := range 40 {
		f.runSQL(t, "db2", fmt.Sprintf("CREATE USER guest%[1]d@'%%' IDENTIFIED BY 'lab-only'; GRANT ALL ON app.* TO guest%[1]d@'%%'", n))
	}
	if got := f.runSQL(t, "db3", "SET SESSION wsrep_sync_wait=1; SELECT COUNT(*) FROM mysql.user WHERE User LIKE 'guest%'"); got != "40" {
		t.Errorf("db3 has %s of 40 accounts", got)
	}
	for n := range 40 {
		f.runSQL(t, "db2", fmt.Sprintf("DROP USER guest%d@'%%'", n))
	}
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
}

// moveFloatingIP moves the floating IP to db1 or, if that has it already, to db2.
func (f *fixture) moveFloatingIP(t *testing.T) {
	t.Helper()
	to := "db1"
	if holder, _ := f.holder(t); holder == "db1" {
		to = "db2"
	}
	f.moveFloatingIPTo(t, to)
}

// moveFloatingIPTo moves the floating IP to a node with pcs, and waits until it is there.
func (f *fixture) moveFloatingIPTo(t *testing.T, node string) {
	t.Helper()
	f.run(t, "db1", "pcs", "resource", "move", "vip", node)
	f.waitFloatingIPOn(t, node)
}

// waitFloatingIPOn waits until the floating IP is on a node.
func (f *fixture) waitFloatingIPOn(t *testing.T, node string) {
	t.Helper()
	f.waitStatus(t, "db1", "the floating IP on "+node, func(s clusterStatus) bool { return slices.Contains(s.Running("vip"), node) })
}

// testNodeStates checks that the attribute galera-state shows which server is desynced and which
// one is read-only.
func testNodeStates(t *testing.T, f *fixture) {
	f.runSQL(t, "db2", "SET GLOBAL wsrep_desync=ON")
	f.runSQL(t, "db3", "SET GLOBAL read_only=ON")
	f.waitNodeState(t, "db2", "Donor/Desynced: may lag behind the cluster")
	f.waitNodeState(t, "db3", "read-only: refuses writes")
	f.waitHealthy(t, "db1")
	f.runSQL(t, "db2", "SET GLOBAL wsrep_desync=OFF")
	f.runSQL(t, "db3", "SET GLOBAL read_only=OFF")
	f.waitNodeState(t, "db2", "")
	f.waitNodeState(t, "db3", "")
	f.checkNoFailedActions(t)
}

// waitNodeState waits until the attribute galera-state of a node begins with want. If want is "",
// it waits until the node has no such attribute.
func (f *fixture) waitNodeState(t *testing.T, node, want string) {
	t.Helper()
	waitUntil(t, defaultTimeout, fmt.Sprintf("%s to show the state %q", node, want), func(ctx context.Context) (string, bool) {
		state := f.nodeAttribute(ctx, node, "galera-state")
		return state, strings.HasPrefix(state, want) && (want != "" || state == "")
	})
}

// testMissingInterface creates a second floating IP on an interface that db3 does not have. It must
// start on another node, and the status must name the interface.
func testMissingInterface(t *testing.T, f *fixture) {
	for _, node := range []string{"db1", "db2"} {
		f.run(t, node, "ip", "link", "add", "hf0", "type", "veth", "peer", "name", "hf1")
		f.run(t, node, "ip", "link", "set", "hf0", "up")
		f.run(t, node, "ip", "link", "set", "hf1", "up")
	}
	f.run(t, "db1", "pcs", "resource", "create", "second", "ocf:holdfast:IPaddr2",
		"ip=10.99.0.70", "cidr_netmask=24", "nic=hf0", "meta", "target-role=Stopped")
	f.run(t, "db1", "pcs", "constraint", "location", "second", "prefers", "db3=1000")
	f.run(t, "db1", "pcs", "resource", "enable", "second")
	s := f.waitStatus(t, "db1", "the second floating IP on one node", func(s clusterStatus) bool { return len(s.Running("second")) == 1 })
	if slices.Contains(s.Running("second"), "db3") {
		t.Error("the second floating IP is on db3, which does not have its interface")
	}
	if !slices.ContainsFunc(s.Reasons("db3"), func(r string) bool { return strings.Contains(r, "hf0") }) {
		t.Errorf("no exit reason of db3 names the missing interface: %q", s.Reasons("db3"))
	}
	f.run(t, "db1", "pcs", "resource", "delete", "second")
	f.run(t, "db1", "pcs", "resource", "cleanup")
}

// testAgentValidation checks that pcs rejects invalid parameters with the message of the agent, and
// creates no resource.
func testAgentValidation(t *testing.T, f *fixture) {
	for _, c := range []struct{ agent, parameter, want string }{
		{"IPaddr2", "ip=300.1.1.1", `ip="300.1.1.1"`},
		{"IPaddr2", "ip=192.168.205.77 cidr_netmask=33", `cidr_netmask=33`},
		{"galera", "wsrep_cluster_address=gcomm://", "wsrep_cluster_address"},
		{"galera", "wsrep_cluster_address=gcomm://db1 datadir=/nowhere", "datadir=/nowhere, but the server's configuration has datadir=/var/lib/mysql"},
	} {
		args := append([]string{"pcs", "resource", "create", "wrong", "ocf:holdfast:" + c.agent}, strings.Fields(c.parameter)...)
		if c.agent == "galera" {
			args = append(args, "promotable")
		}
		out, err := f.Exec(t.Context(), "db1", append(args, "--agent-validation", "--disabled")...)
		if err == nil || !strings.Contains(out+err.Error(), c.want) {
			t.Errorf("%s %s: got %v\n%s\nwant an error with %s", c.agent, c.parameter, err, out, c.want)
		}
		if _, err := f.Exec(t.Context(), "db1", "pcs", "resource", "config", "wrong"); err == nil {
			f.run(t, "db1", "pcs", "resource", "delete", "wrong")
			t.Errorf("%s %s: the resource was created", c.agent, c.parameter)
		}
	}
}

// testCrmsh shows, creates and deletes resources of the agents with crmsh.
func testCrmsh(t *testing.T, f *fixture) {
	for agent, parameter := range map[string]string{"IPaddr2": "arp_late", "galera": "wsrep_cluster_address"} {
		if out := f.run(t, "db1", "crm", "ra", "info", "ocf:holdfast:"+agent); !strings.Contains(out, parameter) {
			t.Errorf("crm ra info ocf:holdfast:%s does not show %s:\n%s", agent, parameter, out)
		}
	}
	f.run(t, "db1", "crm", "configure", "primitive", "second", "ocf:holdfast:IPaddr2",
		"params", "ip=192.168.205.77", "cidr_netmask=24", "op", "monitor", "interval=10s", "timeout=20s")
	f.waitStatus(t, "db1", "the second floating IP on one node", func(s clusterStatus) bool { return len(s.Running("second")) == 1 })
	f.run(t, "db1", "crm", "configure", "primitive", "other", "ocf:holdfast:galera",
		"params", "wsrep_cluster_address=gcomm://db1,db2,db3", "meta", "target-role=Stopped",
		"op", "monitor", "interval=20s", "timeout=30s", "op", "promote", "interval=0", "timeout=300s")
	f.run(t, "db1", "crm", "configure", "clone", "other-clone", "other", "meta", "promotable=true", "promoted-max=3", "target-role=Stopped")
	f.run(t, "db1", "crm", "configure", "verify")
	f.run(t, "db1", "crm", "--force", "configure", "delete", "other-clone", "other")
	f.run(t, "db1", "crm", "resource", "stop", "second")
	f.waitStatus(t, "db1", "the second floating IP on no node", func(s clusterStatus) bool { return len(s.Running("second")) == 0 })
	f.run(t, "db1", "crm", "--force", "configure", "delete", "second")
	f.waitHealthy(t, "db1")
	f.run(t, "db1", "pcs", "resource", "cleanup") // the deleted clone also stopped mariadb.service
}

// killJoiner waits until a node receives an SST, and then kills all processes of its
// mariadb.service. It returns the process ID of the killed server.
func (f *fixture) killJoiner(t *testing.T, node string) string {
	t.Helper()
	waitUntil(t, defaultTimeout, node+" to receive an SST", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "pgrep", "-f", "wsrep_sst_mariabackup --role joiner")
		return out, err == nil
	})
	pid := f.serverPID(t, node)
	f.run(t, node, "systemctl", "kill", "--kill-whom=all", "--signal=KILL", "mariadb.service")
	return pid
}
