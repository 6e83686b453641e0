//go:build lab

package cluster

import (
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// runOnce is a shell script that runs the commands $1.
const runOnce = `sh -ec "$1"`

// installAsInHandbook runs the commands of the handbook that install a node, and kills
// holdfast-cluster after each change. Configure replaces the interactive commands.
func (f *fixture) installAsInHandbook(t *testing.T, node string) {
	t.Helper()
	f.run(t, node, "dpkg", "--purge", "holdfast-cluster", "holdfast-agents")
	for line := range strings.Lines(findCommands(t, "first-application.md", "apt install holdfast\n")) {
		switch program, _, _ := strings.Cut(line, " "); program {
		case "passwd":
		case "editor":
			if err := f.Configure(t.Context(), node, clusterSettings()); err != nil {
				t.Fatal(err)
			}
		case "holdfast-cluster":
			f.runWithTimeout(t, 2*defaultTimeout, node, "sh", "-ec", runWithKills, "sh", line)
		default:
			f.run(t, node, "sh", "-ec", "cd /root; yes | "+line)
		}
	}
}

// testInterruptedSetup kills holdfast-cluster prepare and setup after each change, and runs them
// again. They must finish, and must then have nothing to do. A later setup fails with the problems that
// check finds.
func testInterruptedSetup(t *testing.T) {
	f := startBareNodes(t)
	defer f.checkNoDifference(t, time.Now())
	f.offerRepository(t, lab.NodeNames()...)
	for _, node := range lab.NodeNames() {
		f.installAsInHandbook(t, node)
	}
	// Also kill setup while pcs creates the cluster: corosync.conf has not reached all nodes.
	f.run(t, "db1", "bash", "-c", `setsid holdfast-cluster setup & until [ -e /etc/corosync/corosync.conf ]; do sleep 0.05; done; kill -9 -- -$!`)
	f.run(t, "db3", "rm", "--force", "/etc/corosync/corosync.conf")
	t.Logf("setup, killed after each change:\n%s", f.runWithTimeout(t, 2*defaultTimeout, "db1", "sh", "-ec", runWithKills, "sh", "holdfast-cluster setup"))
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.run(t, "db1", "sh", "-c", "printf '[mariadbd]\ninnodb_flush_log_at_trx_commit=2\n' > "+optionFile)
	f.checkExit(t, "db1", 1, "holdfast-cluster setup", "innodb_flush_log_at_trx_commit=2 can lose", "problems found")
	f.run(t, "db1", "rm", optionFile)
	for _, action := range []string{"prepare", "setup"} {
		if out := f.runWithTimeout(t, 2*defaultTimeout, "db1", "holdfast-cluster", action); !strings.Contains(out, "nothing to do") {
			t.Errorf("%s still changes something after it has finished:\n%s", action, out)
		}
	}
}

// testIPv6Cluster creates a cluster whose nodes and floating IP have only IPv6 addresses, installs
// the example of firewall rules, and moves the floating IP.
func testIPv6Cluster(t *testing.T) {
	f := startBareNodes(t)
	defer f.checkNoDifference(t, time.Now())
	var nodes []string
	for i, node := range lab.NodeNames() {
		address := "fd00:205::7" + string(rune('1'+i))
		f.run(t, node, "sh", "-ec", "sysctl -qw net.ipv6.conf.host0.disable_ipv6=0 || true; ip address add "+address+"/64 dev host0 nodad")
		nodes = append(nodes, node+"="+address)
	}
	var output strings.Builder
	settings := clusterSettings()
	settings["NODES"], settings["ADDRESS"], settings["ADDRESS_PREFIX"] = strings.Join(nodes, " "), "fd00:205::70", "64"
	if err := f.CreateCluster(t.Context(), settings, &output); err != nil {
		t.Fatalf("%v\n%s", err, output.String())
	}
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	holder, others := f.holder(t)
	f.checkAddressCommands(t, holder, others)
	for _, node := range lab.NodeNames() {
		f.run(t, node, "sh", "-ec", `sed -e '/^define nodes6 /s/{.*}/{ fd00:205::70, fd00:205::71, fd00:205::72, fd00:205::73 }/' \
			-e '/^define clients6 /s|{.*}|{ fd00:205::/64 }|' /usr/share/doc/holdfast-cluster/examples/network/cluster.nft | nft --file -`)
	}
	f.runSQL(t, holder, "CREATE USER reader IDENTIFIED BY 'reader'")
	queryHostname := []string{"mariadb", "--host=fd00:205::70", "--user=reader", "--password=reader", "-N", "-B", "-e", "SELECT @@hostname"}
	if got := strings.TrimSpace(f.run(t, others[0], queryHostname...)); got != holder {
		t.Errorf("%s answers at the floating IP, want %s", got, holder)
	}
	f.putInStandby(t, holder)
	f.waitArbitrator(t, others[0])
	f.waitStatus(t, others[0], "the floating IP on another node", func(s clusterStatus) bool { return len(s.Running("vip")) == 1 && s.Running("vip")[0] != holder })
	if got := strings.TrimSpace(f.run(t, others[0], queryHostname...)); got == holder {
		t.Errorf("%s answers at the floating IP although it is in standby", got)
	}
	f.run(t, others[0], "pcs", "node", "unstandby", holder)
	f.waitHealthy(t, others[0])
	f.waitSynced(t)
	f.checkPausedHolder(t, floating{"vip", "fd00:205::70"})
}

// checkAddressCommands runs the commands of the guide that show the hardware addresses of the machines with an IP
// address. For IPv6 that is the floating IP on holder. For IPv4, it gives two nodes the same address.
func (f *fixture) checkAddressCommands(t *testing.T, holder string, others []string) {
	t.Helper()
	checkShown := func(shown, node string) {
		address := strings.Fields(f.run(t, node, "ip", "-brief", "link", "show", "host0"))[2]
		if !strings.Contains(strings.ToLower(shown), address) {
			t.Errorf("the commands do not show the hardware address %s of %s:\n%s", address, node, shown)
		}
	}
	commands := strings.ReplaceAll(findTroubleshootingCommands(t, "ip neighbour"), "fd00::70", "fd00:205::70")
	checkShown(f.run(t, others[1], "sh", "-ec", commands), holder)

	duplicates := []string{holder, others[0]}
	for _, node := range duplicates {
		f.run(t, node, "ip", "address", "add", lab.FloatingIP+"/32", "dev", "host0")
	}
	// arping fails if it receives more replies than it has sent requests.
	commands = strings.ReplaceAll(findTroubleshootingCommands(t, "arping"), "eth0", "host0") + "true"
	shown := f.run(t, others[1], "sh", "-c", commands)
	for _, node := range duplicates {
		checkShown(shown, node)
		f.run(t, node, "ip", "address", "delete", lab.FloatingIP+"/32", "dev", "host0")
	}
}
