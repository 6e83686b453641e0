//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// operationCases are cases of the operation of a cluster: upgrades, changed options, a firewall,
// and problems that holdfast-cluster check finds.
func operationCases() []routineCase {
	return []routineCase{
		{name: "rolling-upgrade", expected: "the nodes are upgraded one after another, the holder last, although the command is killed",
			run: testRollingUpgrade},
		{name: "rolling-restart", expected: "the servers restart once with new options, the holder last, although the command is killed",
			run: testRollingRestart},
		{name: "rolling-restart-degraded", expected: "a node keeps the turn while its server is read-only, desynced or unfit, also if root has a password", run: testDegradedRestart},
		{name: "interrupted-upgrade", expected: "an upgrade finishes after apt has failed, was killed several times, or has unpacked a package only in part", run: testInterruptedUpgrade},
		{name: "check-findings", expected: "check finds problems that pcs status does not show", run: testCheckFindings},
		{name: "handbook", expected: "the commands of the handbook have the described effects", run: testHandbook},
		{name: "crmsh", expected: "the agents work with crmsh", run: testCrmsh},
		{name: "pacemaker-over-sockets", expected: "crmbridge can connect to Pacemaker with sockets, and as hacluster", run: testSocketTransport},
		{name: "firewall", expected: "the cluster works with the nftables example, and clients reach only the port of MariaDB", run: testFirewall},
	}
}

// offerNewerPackages downloads Debian packages, and calls offerCopiedPackages.
func (f *fixture) offerNewerPackages(t *testing.T, packages []string, nodes ...string) {
	t.Helper()
	f.downloadPackages(t, packages...)
	f.offerCopiedPackages(t, packages, nodes...)
}

// offerCopiedPackages creates a package source in /var/tmp/source. It has the content of /var/tmp/NAME.deb
// with a higher version than the installed one. On the given nodes, it becomes the only source of apt.
func (f *fixture) offerCopiedPackages(t *testing.T, packages []string, nodes ...string) {
	t.Helper()
	for _, node := range nodes {
		f.run(t, node, append([]string{"sh", "-ec", `rm -rf /var/tmp/source /var/tmp/tree; mkdir /var/tmp/source; cd /var/tmp/source
			for package; do
				dpkg-deb --raw-extract "../$package.deb" ../tree
				version=$(dpkg-query -W -f '${Version}' "$package")
				dpkg --compare-versions "$(dpkg-deb --field "../$package.deb" Version)" gt "$version" ||
					sed -i "s/^Version: .*/Version: $version` + newerVersion + `/" ../tree/DEBIAN/control
				dpkg-deb -Znone --build --root-owner-group ../tree "$package.deb"
				{ dpkg-deb --field "$package.deb"; echo "Filename: ./$package.deb"; stat -c 'Size: %s' "$package.deb"
				  echo "SHA256: $(sha256sum "$package.deb" | cut -d ' ' -f 1)"; echo; } >> Packages
				rm -rf ../tree
			done`, "sh"}, packages...)...)
		f.changeNode(t, node, `mkdir -p /root/sources; mv /etc/apt/sources.list /etc/apt/sources.list.d/* /root/sources/ 2>/dev/null || true
			echo 'deb [trusted=yes] file:/var/tmp/source ./' > /etc/apt/sources.list.d/routine.list`,
			"rm -f /etc/apt/sources.list.d/routine.list; cp -an /root/sources/. /etc/apt/sources.list.d/")
	}
}

// checkPackagesUpgraded fails the test if a node does not have the versions of offerNewerPackages.
func (f *fixture) checkPackagesUpgraded(t *testing.T, node string) {
	t.Helper()
	out, err := f.Exec(t.Context(), node, "sh", "-ec", `for offered in /var/tmp/source/*.deb; do
		package=$(dpkg-deb --field "$offered" Package)
		want="installed $(dpkg-deb --field "$offered" Version)"
		have=$(dpkg-query -W -f '${db:Status-Status} ${Version}' "$package")
		[ "$have" = "$want" ] || { echo "$package is $have, not $want"; exit 1; }
	done`)
	if err != nil {
		t.Errorf("%s was not upgraded: %v\n%s", node, err, out)
	}
}

// upgradesGuide returns the blocks of commands in the guide about upgrades.
func upgradesGuide(t *testing.T) []commandBlock {
	t.Helper()
	return readGuideBlocks(t, "upgrades.md", 10)
}

// runRollingChange runs commands on all nodes at once, and waits until the cluster is healthy.
// script is runOnce or runWithKills. Each server must have restarted once and rejoined with IST.
// The node with the floating IP must have been the last one.
func (f *fixture) runRollingChange(t *testing.T, script, commands string) {
	t.Helper()
	f.measurePlannedMove(t)
	holder, others := f.holder(t)
	begin := time.Now()
	if err := f.runOnAllNodes(t.Context(), "sh", "-ec", script, "sh", commands); err != nil {
		t.Fatal(err)
	}
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.checkInterruption(t, "after the restart of all servers", begin, 1)
	f.checkServerStarts(t, begin, 1)
	for _, node := range lab.NodeNames() {
		f.checkIST(t, node)
	}
	for _, node := range others {
		if f.serverStartTime(t, node) >= f.serverStartTime(t, holder) {
			t.Errorf("%s restarted after %s, which had the floating IP", node, holder)
		}
	}
	if cib := f.run(t, "db1", "cibadmin", "--query"); strings.Contains(cib, "holdfast-turn") || strings.Contains(cib, "finished") {
		t.Errorf("holdfast-cluster has left its attributes in the CIB:\n%s", cib)
	}
	f.checkNoFailedActions(t)
}

// serverStartTime returns when the server of a node was started, in microseconds of the monotonic
// clock, which all nodes share.
func (f *fixture) serverStartTime(t *testing.T, node string) int {
	t.Helper()
	text := f.run(t, node, "systemctl", "show", "--property=ActiveEnterTimestampMonotonic", "--value", "mariadb.service")
	n, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// testRollingUpgrade upgrades the packages of MariaDB, Galera and Pacemaker with the commands of
// the guide. It kills them after each change.
func testRollingUpgrade(t *testing.T, f *fixture) {
	f.offerNewerPackages(t, []string{"mariadb-server", "galera-4", "pacemaker", "corosync"}, lab.NodeNames()...)
	f.runRollingChange(t, runWithKills, upgradesGuide(t)[1].commands)
	for _, node := range lab.NodeNames() {
		f.checkPackagesUpgraded(t, node)
	}
	f.undoAllChanges(t)
}

// testRollingRestart changes an option of all servers, and restarts them with the commands of the
// guide. It kills them after each change.
func testRollingRestart(t *testing.T, f *fixture) {
	const backLog = "78"
	for _, node := range lab.NodeNames() {
		f.addServerOption(t, node, "back_log="+backLog)
	}
	f.runRollingChange(t, runWithKills, upgradesGuide(t)[3].commands)
	for _, node := range lab.NodeNames() {
		if got := f.runSQL(t, node, "SELECT @@back_log"); got != backLog {
			t.Errorf("the server of %s has back_log=%s, want %s as in its option file", node, got, backLog)
		}
	}
}

// checkError fails the test if a command on a node succeeds, or if neither its output nor its error
// has the text want.
func (f *fixture) checkError(t *testing.T, node, want string, command ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*defaultTimeout)
	defer cancel()
	if out, err := f.Exec(ctx, node, command...); err == nil || !strings.Contains(out+err.Error(), want) {
		t.Errorf("%v on %s: %v, want an error with %q\n%s", command, node, err, want, out)
	}
}

// failUpgrade removes a package from the source of apt, so that the upgrade of a node fails. The
// node must stay in standby, and another node must refuse to upgrade. Then failUpgrade runs the
// command of the guide that ends the turn and the standby.
func (f *fixture) failUpgrade(t *testing.T, node, other string) {
	t.Helper()
	const file, moved = "/var/tmp/source/mariadb-server.deb", "/var/tmp/moved.deb"
	f.run(t, node, "mv", file, moved)
	f.checkError(t, node, node+" stays in standby. Solve the problem", "holdfast-cluster", "upgrade")
	f.checkError(t, other, node+" has not finished holdfast-cluster upgrade", "holdfast-cluster", "upgrade")
	f.waitService(t, other, "after the failed upgrade of "+node)
	f.run(t, other, "sh", "-ec", upgradesGuide(t)[2].commands)
	if cib := f.run(t, other, "cibadmin", "--query"); strings.Contains(cib, "holdfast-turn") {
		t.Errorf("%s still has the turn:\n%s", node, cib)
	}
	f.waitHealthy(t, other)
	f.run(t, node, "mv", moved, file)
}

// testInterruptedUpgrade first causes an error during the upgrade of a node. Then it repeats
// holdfast-cluster upgrade on this node, and kills each run after a longer time, until one
// finishes. Finally, it repeats the upgrade with a package that is installed only in part.
func testInterruptedUpgrade(t *testing.T, f *fixture) {
	_, others := f.holder(t)
	node := others[0]
	f.offerNewerPackages(t, []string{"mariadb-server"}, others...)
	f.failUpgrade(t, node, others[1])
	for limit := 2 * time.Second; ; limit += 3 * time.Second {
		out, err := f.Exec(t.Context(), node, "timeout", "--signal=KILL", fmt.Sprint(limit.Seconds()), "holdfast-cluster", "upgrade")
		t.Logf("after %v: %v\n%s", limit, err, out)
		if err == nil {
			break
		}
		if limit > 2*time.Minute {
			t.Fatalf("the upgrade of %s does not finish", node)
		}
	}
	f.checkPackagesUpgraded(t, node)
	// A power cut can leave a package that is unpacked only in part.
	f.run(t, node, "sed", "-i", "/^Package: mariadb-server$/,/^$/s/^Status: .*/Status: install reinstreq half-installed/", "/var/lib/dpkg/status")
	f.run(t, node, "holdfast-cluster", "upgrade")
	f.checkPackagesUpgraded(t, node)
	f.waitHealthy(t, others[1])
	f.waitSynced(t)
	// The other nodes are not upgraded. Without the attribute, the next upgrade starts from the
	// beginning.
	f.run(t, node, "crm_attribute", "--node", node, "--name", "holdfast-upgrade", "--delete")
	f.undoAllChanges(t)
}

// testCheckFindings causes several problems, one after another. holdfast-cluster check must find
// each, and none of them before.
func testCheckFindings(t *testing.T, f *fixture) {
	holder, others := f.holder(t)
	node := others[0]
	const file = optionFile
	const reject = "nft add table inet routine; nft add chain inet routine in '{ type filter hook input priority 0; }'; nft add rule inet routine in tcp dport 3306 reject"
	before := f.runCheck(t.Context(), node)
	for _, test := range []struct{ on, cause, want, repair string }{
		{node, `mariadb -e "RENAME USER mysql@localhost TO routine@localhost"`, "the server refuses the account mysql",
			`mariadb -e "RENAME USER routine@localhost TO mysql@localhost"`},
		{node, "pcs property set stonith-enabled=false", "stonith-enabled is false", "pcs property set stonith-enabled=true"},
		{node, "sed -i 's/ ipport=8443 / ipport=1 /' /etc/holdfast/cluster.conf", "the fence device of " + holder + " reports an error",
			"sed -i 's/ ipport=1 / ipport=8443 /' /etc/holdfast/cluster.conf"},
		{node, "pcs stonith disable fence-" + holder, "Pacemaker cannot fence " + holder, "pcs stonith enable fence-" + holder},
		{others[1], "systemctl mask --runtime holdfast-arbitrator; pcs node standby " + others[1] + " --wait=200", others[1] + " has no vote in Galera",
			"systemctl unmask --runtime holdfast-arbitrator; pcs node unstandby " + others[1]},
		{node, "systemctl stop holdfast-takeover.service", "holdfast-takeover.service does not run", "systemctl start holdfast-takeover.service"},
		{holder, "systemctl stop holdfast-takeover.service", "has no successor for an early takeover", "systemctl start holdfast-takeover.service"},
		{holder, reject, "no server answers on " + lab.FloatingIP, "nft delete table inet routine"},
		{node, `printf '[mariadbd]\ninnodb_flush_log_at_trx_commit=2\n' > ` + file, "innodb_flush_log_at_trx_commit=2 can lose", "rm " + file},
		{node, `printf '[mariadbd]\nwsrep_on=OFF\n' > ` + file, "wsrep_on=OFF in " + file + " overrides", "rm " + file},
	} {
		if strings.Contains(before, test.want) {
			t.Errorf("check finds %q before there is such a problem:\n%s", test.want, before)
		}
		f.run(t, test.on, "sh", "-ec", test.cause)
		found := f.runCheck(t.Context(), node)
		f.run(t, test.on, "sh", "-ec", test.repair)
		if !strings.Contains(found, test.want) {
			t.Errorf("after %s, check does not find %q:\n%s", test.cause, test.want, found)
		}
		f.waitHealthy(t, node)
	}
}

// runCheck returns the output of holdfast-cluster check on a node.
func (f *fixture) runCheck(ctx context.Context, node string) string {
	out, _ := f.Exec(ctx, node, "holdfast-cluster", "check") // it fails if it finds a problem
	return out
}

// testFirewall installs the example of firewall rules on all nodes. db3 must be able to join with
// SST, which needs most of the ports. Clients may reach only the port of MariaDB.
func testFirewall(t *testing.T, f *fixture) {
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, "nft --file /usr/share/doc/holdfast-cluster/examples/network/cluster.nft", "nft delete table inet cluster")
	}
	f.putInStandby(t, "db3")
	f.run(t, "db3", "sh", "-c", "rm -rf /var/lib/mysql/*")
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.run(t, "db1", "pcs", "pcsd", "status", "db1", "db2", "db3")
	// Without the rules, a TCP or UDP port on which no server listens refuses the connection at once.
	// So only a timeout shows that the rules drop the packets.
	const connect = `exec 3<>"/dev/$0/192.168.205.71/$1"; [ "$0" = tcp ] || { echo >&3; read -r <&3; }`
	const accepted, dropped = 0, 124 // exit statuses of timeout
	for _, port := range []struct {
		protocol, number string
		want             int
	}{
		{"tcp", "3306", accepted}, {"tcp", "2224", dropped}, {"tcp", "4444", dropped}, {"tcp", "4567", dropped}, {"tcp", "4568", dropped},
		{"udp", "5406", dropped}, // a second link of Corosync, which the lab does not have
	} {
		client := f.Client(t.Context(), "timeout", "3", "bash", "-c", connect, port.protocol, port.number)
		err := client.Run()
		if got := client.ProcessState.ExitCode(); got != port.want {
			t.Errorf("a client connects to %s port %s of db1 with exit status %d, want %d: %v", port.protocol, port.number, got, port.want, err)
		}
	}
	f.undoAllChanges(t)
}

// testHandbook runs the commands of the handbook in their order, except the examples. After each
// block of commands, a client must be able to write. The test also checks the effects of some
// commands. The last block stops and starts the whole cluster.
func testHandbook(t *testing.T, f *fixture) {
	promoted := func(nodes ...string) func() { return func() { f.waitPromoted(t, "db1", nodes...) } }
	effects := map[string]func(){
		"node standby db3":   promoted("db1", "db2"),
		"node unstandby db3": promoted("db1", "db2", "db3"),
		"move vip db2": func() {
			f.waitStatus(t, "db1", "the floating IP on db2", func(s clusterStatus) bool { return slices.Equal(s.Running("vip"), []string{"db2"}) })
		},
		"mariadb-backup": func() {
			// MariaDB 10.11 calls the file xtrabackup_galera_info, and 11.8 mariadb_backup_galera_info.
			if found := f.countNodesWithFile(t, "/var/backups/mariadb/*/*_galera_info"); found != 1 {
				t.Errorf("%d nodes have a backup, want 1", found)
			}
		},
	}
	for command := range effects {
		findCommands(t, "handbook.md", command) // otherwise its effect would not be checked
	}
	for _, b := range readGuide(t, "handbook.md") {
		node := b.where
		switch {
		case node == "example": // these commands need other machines, settings or tables
			continue
		case !slices.Contains(lab.NodeNames(), node):
			_, others := f.holder(t)
			node = others[0]
		}
		if holder, _ := f.holder(t); holder == "db2" && strings.Contains(b.commands, "move vip db2") {
			f.moveFloatingIPTo(t, "db1")
		}
		f.run(t, node, "sh", "-ec", b.commands)
		for command, wait := range effects {
			if strings.Contains(b.commands, command) {
				wait()
			}
		}
		f.waitService(t, "db1", "after "+b.commands)
	}
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	if login := f.run(t, "db1", "mariadb", "-N", "-B", "-e", "SHOW GRANTS FOR root@localhost"); !strings.Contains(login, "unix_socket") {
		t.Errorf("root can no longer log in through the socket: %s", login)
	}
	f.checkNoFailedActions(t)
	if err := f.runOnAllNodes(t.Context(), "rm", "-rf", "/var/backups/mariadb"); err != nil {
		t.Fatal(err)
	}
}

// countNodesWithFile returns the number of nodes that have a file whose path matches a pattern of
// the shell.
func (f *fixture) countNodesWithFile(t *testing.T, pattern string) int {
	t.Helper()
	found := 0
	for _, node := range lab.NodeNames() {
		if _, err := f.Exec(t.Context(), node, "sh", "-c", "ls -d "+pattern); err == nil {
			found++
		}
	}
	return found
}
