//go:build lab

package cluster

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// certificateCases test the encryption between the servers, which a new cluster has.
func certificateCases() []routineCase {
	return []routineCase{
		{name: "encrypted-traffic", expected: "rows are encrypted on the network, also in state transfers with rsync, and only a node with a certificate can join", run: testEncryptedTraffic},
		{name: "switched-to-encryption", expected: "a running cluster is switched to encryption, and the floating IP moves at most twice", run: testSwitchToEncryption},
		{name: "certificates-renewed", expected: "servers use new certificates without a restart", run: testRenewedCertificates},
		{name: "secrets-replaced", expected: "all secrets are replaced while the cluster serves, and a stolen certificate no longer lets a machine join", run: testReplacedSecrets},
	}
}

// certificatesGuide returns the blocks of commands in the guide about certificates, after that for clients.
func certificatesGuide(t *testing.T) []commandBlock {
	t.Helper()
	return readGuideBlocks(t, "certificates.md", 9)[1:]
}

// nodeCertificate is the file with the certificates and the private key of a node.
const nodeCertificate = "/etc/mysql/holdfast-galera.pem"

// checkJoinNeedsCertificate checks that a machine can join only with a certificate of the cluster.
func (f *fixture) checkJoinNeedsCertificate(t *testing.T, node string) {
	t.Helper()
	f.changeNode(t, node, `head -c 256 /dev/urandom > /var/tmp/foreign
		SECRET=/var/tmp/foreign CERTIFICATE=/var/tmp/foreign.pem /usr/lib/holdfast/galera-certificate`, "rm -f /var/tmp/foreign*")
	for _, certificate := range []string{nodeCertificate, "", "/var/tmp/foreign.pem"} {
		f.checkJoin(t, node, startOtherServer, certificate, certificate == nodeCertificate)
		f.checkJoin(t, node, startOtherArbitrator, certificate, certificate == nodeCertificate)
	}
}

// startOtherServer is a shell script that starts a second server with the provider options $1, and prints
// its log. It stops the server when that has joined the cluster or has given up. The method of the
// state transfer does not exist, so that a server that has joined ends at once.
const startOtherServer = `dir=$(mktemp -d /var/tmp/server.XXXXXX); chown mysql "$dir"
timeout --kill-after=5 60 mariadbd --no-defaults --user=mysql --datadir="$dir" --socket="$dir/socket" --skip-networking \
	--binlog-format=ROW --wsrep-on --wsrep-provider=/usr/lib/galera/libgalera_smm.so --wsrep-cluster-name=holdfast \
	--wsrep-cluster-address=gcomm://192.168.205.71,192.168.205.72 --wsrep-node-name=foreign --wsrep-sst-method=missing \
	--wsrep-provider-options="gmcast.listen_addr=tcp://0.0.0.0:4599; gcache.size=1M; pc.wait_prim_timeout=PT10S$1" 2>&1
rm -rf "$dir"`

// startOtherArbitrator is like startOtherServer, for garbd, which runs until it gets a signal.
const startOtherArbitrator = `timeout --signal=INT --kill-after=5 20 garbd --name=foreign --group=holdfast \
	--address=gcomm://192.168.205.71,192.168.205.72 \
	--options="gmcast.listen_addr=tcp://0.0.0.0:4599; pc.recovery=no; pc.wait_prim_timeout=PT10S$1" 2>&1 || true`

// checkJoin starts a further member on a node, with a certificate, or without one if this is "". The
// member trusts the authority of the cluster, so that only the cluster can refuse the connection.
func (f *fixture) checkJoin(t *testing.T, node, script, certificate string, mayJoin bool) {
	t.Helper()
	options := ""
	if certificate != "" {
		options = fmt.Sprintf("; socket.ssl_ca=%s; socket.ssl_cert=%s; socket.ssl_key=%[2]s", nodeCertificate, certificate)
	}
	log := f.run(t, node, "sh", "-c", script, "sh", options)
	hasJoined := strings.Contains(log, "New COMPONENT: primary = yes")
	isRefused := strings.Contains(log, "failed to reach primary view")
	if hasJoined != mayJoin || isRefused == mayJoin {
		t.Errorf("with the certificate %q, the member joined: %v, want %v\n%s", certificate, hasJoined, mayJoin, log)
	}
}

// disableEncryption changes the cluster to one that was set up without encryption.
func (f *fixture) disableEncryption(t *testing.T) {
	t.Helper()
	f.stopServers(t)
	err := f.runOnAllNodes(t.Context(), "sh", "-ec", `sed -i 's/^ENCRYPTION=.*/ENCRYPTION=no/' /etc/holdfast/cluster.conf
		rm /etc/mysql/mariadb.conf.d/70-holdfast-galera.cnf; holdfast-cluster prepare`)
	if err != nil {
		t.Fatal(err)
	}
	f.run(t, "db1", "pcs", "resource", "enable", "galera-clone")
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	if options := f.runSQL(t, "db1", "SELECT @@wsrep_provider_options"); strings.Contains(options, "socket.ssl = YES") {
		t.Fatalf("the servers still use encryption: %s", options)
	}
}

// pcsAfterArbitrator replaces pcs. It ends a standby only after the arbitrator of the node has
// joined, as if the server were down for long. It adds the log of each arbitrator to arbitratorLogs.
const pcsAfterArbitrator = `#!/bin/sh -e
if [ "$1 $2" = "node unstandby" ]; then
	export log='journalctl _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID holdfast-arbitrator)'
	timeout 60 sh -c 'until eval "$log" | grep -q "JOINED -> SYNCED"; do sleep 0.5; done'
	eval "$log" >>` + arbitratorLogs + `
fi
exec /usr/sbin/pcs "$@"`

const arbitratorLogs = "/var/tmp/arbitrator.log"

// testSwitchToEncryption follows the guide to encrypt a running cluster. It kills "holdfast-cluster
// encrypt" after each change, and runs it again until it finishes. The command restarts the servers
// in two rounds. So each server must start twice, and the floating IP may move twice. The nodes must
// rejoin with IST. The arbitrator joins during each restart.
func testSwitchToEncryption(t *testing.T, f *fixture) {
	guide := certificatesGuide(t)
	f.disableEncryption(t)
	timeout := regexp.MustCompile(`evs\.suspect_timeout = \w+(\.\w+)?`).FindString(f.runSQL(t, "db1", "SELECT @@wsrep_provider_options"))
	f.measurePlannedMove(t)
	const pcs = "/usr/local/sbin/pcs"
	for _, node := range lab.NodeNames() {
		f.changeNode(t, node, "cat >"+pcs+" <<'END'\n"+pcsAfterArbitrator+"\nEND\nchmod +x "+pcs, "rm -f "+pcs+" "+arbitratorLogs)
	}
	begin := time.Now()
	for i, script := range []string{runOnce, runWithKills} {
		if err := f.runOnAllNodes(t.Context(), "sh", "-ec", script, "sh", guide[i].commands); err != nil {
			t.Fatal(err)
		}
	}
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.checkInterruption(t, "after the switch to encryption", begin, 2)
	f.checkServerStarts(t, begin, 2)
	for _, node := range lab.NodeNames() {
		options := f.runSQL(t, node, "SELECT @@wsrep_provider_options")
		for _, want := range []string{"socket.ssl = YES", timeout} {
			if !strings.Contains(options, want) {
				t.Errorf("the server of %s does not have %s: %s", node, want, options)
			}
		}
		f.checkIST(t, node)
		if used := f.run(t, node, "grep", "-o", "options: .*", arbitratorLogs); strings.Count(used, "evs.suspect_timeout=PT5.000S") != 2 {
			t.Errorf("the arbitrator of %s has not joined twice with the long suspect timeout:\n%s", node, used)
		}
		if found := f.runCheck(t.Context(), node); strings.Contains(found, "WRONG  encryption") {
			t.Errorf("check on %s:\n%s", node, found)
		}
	}
	if f.needsRestart(t) {
		t.Error("after the switch to encryption, check asks for another restart")
	}
	f.checkJoin(t, "db3", startOtherServer, "", false)
	f.undoAllChanges(t)
	f.checkNoFailedActions(t)
}

// testRenewedCertificates follows the guide to renew the certificates. The servers must use the new
// certificates without a restart, and a node must be able to rejoin.
func testRenewedCertificates(t *testing.T, f *fixture) {
	guide := certificatesGuide(t)
	// The serial number of the certificate that the server sends to another node.
	serial := func(n lab.Node) string {
		return f.run(t, otherNode(n.Name), "sh", "-ec", `file=`+nodeCertificate+`
			timeout 10 openssl s_client -connect "$1:4567" -cert $file -key $file </dev/null 2>/dev/null | openssl x509 -noout -serial`, "sh", n.Address)
	}
	f.measurePlannedMove(t)
	servers, old, begin := f.serverStartIDs(t), map[string]string{}, time.Now()
	for _, node := range lab.Nodes() {
		old[node.Name] = serial(node)
	}
	if err := f.runOnAllNodes(t.Context(), "sh", "-ec", guide[3].commands); err != nil {
		t.Fatal(err)
	}
	for _, node := range lab.Nodes() {
		// Without -e, because check fails if it finds another problem.
		shown := f.run(t, node.Name, "sh", "-c", guide[2].commands)
		// OpenSSL 3.0 prints the subject as "CN = db1", and later versions as "CN=db1".
		for _, want := range []string{"the certificate of this node is valid until", "CN=" + node.Name, "notAfter="} {
			if !strings.Contains(strings.ReplaceAll(shown, "CN = ", "CN="), want) {
				t.Errorf("the commands of the guide do not show %q on %s:\n%s", want, node.Name, shown)
			}
		}
		if serial(node) == old[node.Name] {
			t.Errorf("the server of %s still uses its old certificate", node.Name)
		}
	}
	// The timer does this if the clock is set again and again. By default systemd allows five starts in ten seconds.
	f.run(t, "db1", "sh", "-ec", "for i in $(seq 12); do systemctl start holdfast-certificate; done")
	f.checkServersNotRestarted(t, "after the renewal", servers)
	f.checkInterruption(t, "after the renewal", begin, 0)
	_, others := f.holder(t)
	f.putInStandby(t, others[0])
	f.run(t, others[1], "pcs", "node", "unstandby", others[0])
	f.waitHealthy(t, others[1])
	f.waitSynced(t)
	f.checkIST(t, others[0])
	f.checkNoFailedActions(t)
}

// testReplacedSecrets follows the guide for a stolen node, and kills "holdfast-cluster rekey" after each
// change. Only this command may restart the servers.
func testReplacedSecrets(t *testing.T, f *fixture) {
	const stolen, newSecret = "/var/tmp/stolen.pem", "/etc/pacemaker/authkey.new"
	guide := certificatesGuide(t)
	f.changeNode(t, "db3", "cp --preserve "+nodeCertificate+" "+stolen, "rm -f "+stolen)
	f.checkJoin(t, "db3", startOtherServer, stolen, true)
	f.waitSynced(t)
	f.measurePlannedMove(t)
	servers, begin := f.serverStartIDs(t), time.Now()
	f.replaceTokens(t, guide[4].commands)
	f.replaceCorosyncSecret(t, guide[5].commands)
	f.checkServersNotRestarted(t, "with the new secret of Corosync", servers)
	f.checkInterruption(t, "with the new secret of Corosync", begin, 0)

	f.run(t, "db1", "sh", "-ec", guide[6].commands)
	secret := f.run(t, "db1", "cat", newSecret)
	for _, node := range lab.NodeNames()[1:] {
		if _, err := f.ExecInput(t.Context(), node, strings.NewReader(secret), "sh", "-c", "cat >"+newSecret); err != nil {
			t.Fatal(err)
		}
	}
	const unfinished = "rekey has not finished"
	if found := f.runCheck(t.Context(), "db1"); !strings.Contains(found, unfinished) {
		t.Errorf("check does not find the new secret:\n%s", found)
	}
	both := f.run(t, "db1", "holdfast-cluster", "authority")
	f.runRollingChange(t, runWithKills, guide[7].commands)
	if next := f.run(t, "db1", "holdfast-cluster", "authority"); strings.Count(both, "BEGIN") != 2 || strings.Count(next, "BEGIN") != 1 || !strings.HasSuffix(both, next) {
		t.Errorf("the authorities before rekey:\n%s\nand after it:\n%s", both, next)
	}
	if found := f.runCheck(t.Context(), "db1"); strings.Contains(found, unfinished) {
		t.Errorf("check after rekey:\n%s", found)
	}
	f.checkJoin(t, "db3", startOtherServer, stolen, false)
}

// replaceCorosyncSecret runs the command of the guide. Afterwards, all nodes must have the same new secret.
func (f *fixture) replaceCorosyncSecret(t *testing.T, command string) {
	t.Helper()
	read := func(node string) string { return f.run(t, node, "sha256sum", "/etc/corosync/authkey") }
	old := read("db1")
	f.runWhereStated(t, command)
	for _, node := range lab.NodeNames() {
		if now := read(node); now == old || now != read("db1") {
			t.Errorf("%s has the old secret of Corosync, or another one than db1", node)
		}
	}
	f.waitHealthy(t, "db1")
}

// replaceTokens runs the commands of the guide for a stolen node that replace the tokens of pcsd. The
// password of hacluster stays the same, because passwd is interactive.
func (f *fixture) replaceTokens(t *testing.T, commands string) {
	t.Helper()
	hasToken := func() bool {
		out, _ := f.Exec(t.Context(), "db1", "pcs", "pcsd", "status", "db2") // it fails without a valid token
		return strings.Contains(out, "db2: Online")
	}
	for line := range strings.Lines(commands) {
		if strings.HasPrefix(line, "passwd ") {
			continue
		}
		if strings.HasPrefix(line, "holdfast-cluster setup") && hasToken() {
			t.Error("pcsd of db2 still accepts the old token of db1")
		}
		f.runWhereStated(t, line)
	}
	if !hasToken() {
		t.Error("db1 has no new token for pcsd of db2")
	}
}

// runWhereStated runs a command on every node or on db1, as the guide states after the command.
func (f *fixture) runWhereStated(t *testing.T, line string) {
	t.Helper()
	command, where, _ := strings.Cut(strings.TrimSpace(line), "   (")
	nodes := lab.NodeNames()
	if where != "on every node)" {
		nodes = nodes[:1]
	}
	for _, node := range nodes {
		f.runWithTimeout(t, 2*defaultTimeout, node, "sh", "-ec", command)
	}
}
