//go:build lab

package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// secretCases test the TLS of clients, and the secrets of the fence devices.
func secretCases() []routineCase {
	return []routineCase{
		{name: "client-tls", expected: "a client verifies every server at a floating IP, also at a new one, and no server restarts", run: testClientTLS},
		{name: "fence-secrets", expected: "the fence password leaves the CIB and all files of other users, and a node is fenced with it", run: testFenceSecrets},
		{name: "encrypted-by-hand", expected: "with the commands of by-hand.md, only a machine with the key can join", ownCluster: true, run: testEncryptionByHand},
	}
}

// editSettings changes the settings of a node with a script of sed, until the end of the case.
func (f *fixture) editSettings(t *testing.T, node, script string) {
	t.Helper()
	const file, kept = "/etc/holdfast/cluster.conf", "/root/cluster.conf.before"
	f.changeNode(t, node, fmt.Sprintf("[ -e %s ] || cp -p %s %[1]s; sed -i '%[3]s' %[2]s", kept, file, script), fmt.Sprintf("[ ! -e %s ] || mv %[1]s %s", kept, file))
}

// runSetup returns the output of setup, which fails if it has worked, but check finds a problem of the lab.
func (f *fixture) runSetup(t *testing.T) string {
	t.Helper()
	return f.runWithTimeout(t, 2*defaultTimeout, "db1", "sh", "-c", "holdfast-cluster setup 2>&1 || true")
}

// checkFindsNothing fails the test if check has a finding of a subject that is not ok.
func (f *fixture) checkFindsNothing(t *testing.T, node string, subjects ...string) {
	t.Helper()
	found := f.runCheck(t.Context(), node)
	for _, subject := range subjects {
		if strings.Contains(found, "WRONG  "+subject) || strings.Contains(found, "-      "+subject) || !strings.Contains(found, "ok     "+subject) {
			t.Errorf("check on %s, subject %s:\n%s", node, subject, found)
		}
	}
}

// tlsVersion is a script that prints the version of TLS of a connection to $1, with more options of the client.
const tlsVersion = `mariadb --no-defaults --batch --user=verifier --password=verifier --execute="SHOW STATUS LIKE 'Ssl_version'" --host="$@"`

func (f *fixture) checkVerifiedTLS(t *testing.T, authority, address string) {
	t.Helper()
	if got := f.run(t, "db1", "sh", "-c", tlsVersion, "sh", address, "--ssl-ca="+authority, "--ssl-verify-server-cert"); !strings.Contains(got, "TLSv1") {
		t.Errorf("a connection to %s has no TLS: %s", address, got)
	}
}

func testClientTLS(t *testing.T, f *fixture) {
	const authority, reader = "/root/holdfast-ca.pem", "192.168.205.81"
	servers := f.serverStartIDs(t)
	f.changeNode(t, "db1", findCommands(t, "certificates.md", "holdfast-cluster authority"), "rm -f "+authority)
	f.changeNode(t, "db1", `mariadb -e "CREATE OR REPLACE USER verifier IDENTIFIED BY 'verifier'"`, `mariadb -e "DROP USER IF EXISTS verifier"`)
	f.checkEverywhere(t, "SELECT COUNT(*) FROM mysql.user WHERE user = 'verifier'", "1") // a login does not wait for the replication
	f.checkVerifiedTLS(t, authority, lab.FloatingIP)
	for _, node := range lab.Nodes() {
		f.checkVerifiedTLS(t, authority, node.Address)
		if f.run(t, node.Name, "holdfast-cluster", "authority") != f.run(t, "db1", "cat", authority) {
			t.Errorf("%s prints another authority than db1", node.Name)
		}
	}
	for _, options := range [][]string{nil, {"--skip-ssl"}} {
		f.run(t, "db1", append([]string{"sh", "-c", tlsVersion, "sh", lab.FloatingIP}, options...)...)
	}

	// Only db1 has the new setting, so the other nodes must learn the address from Pacemaker.
	f.editSettings(t, "db1", "s/^READERS=.*/READERS="+reader+"/")
	t.Log(f.runSetup(t))
	f.checkVerifiedTLS(t, authority, reader)
	f.checkFindsNothing(t, "db1", "tls", "encryption")

	f.run(t, "db1", "pcs", "resource", "create", "reader-unused", "ocf:holdfast:IPaddr2", "ip=192.168.205.82", "cidr_netmask=24", "--disabled")
	waitUntil(t, f.timeout, "an address of pcs in the certificate of db3", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, "db3", "sh", "-c", "openssl s_client -starttls mysql -unix /run/mysqld/mysqld.sock </dev/null | openssl x509 -noout -ext subjectAltName")
		return fmt.Sprint(out, err), strings.Contains(out, "192.168.205.82")
	})
	f.run(t, "db1", "pcs", "resource", "delete", "reader-unused")

	// A server that rejects queries is like one that is not ready.
	_, others := f.holder(t)
	f.run(t, others[0], "sh", "-ec", `mariadb -e 'SET GLOBAL wsrep_reject_queries=ALL'; trap "mariadb -e 'SET GLOBAL wsrep_reject_queries=NONE'" EXIT; holdfast-cluster renew`)
	f.undoAllChanges(t)
	t.Log(f.runSetup(t))
	f.checkServersNotRestarted(t, "with new certificates", servers)
}

// readableSecrets is a script that lists the files with the fence password that another user than root can read. It also
// searches the journal and the compressed inputs of the scheduler.
const readableSecrets = `pattern='password(=|" value=")` + lab.PowerPassword + `'
grep -rlasE "$pattern" /etc /run /tmp /var/backups /var/lib/pacemaker /var/lib/pcsd /var/log /var/tmp | xargs -r stat -c '%U %a %n' | grep -v '^root [0-7]00 '
python3 -c 'import bz2, glob; [print(bz2.open(f).read()) for f in glob.glob("/var/lib/pacemaker/pengine/*.bz2")]' | grep -cE "$pattern" | grep -vx 0
{ cibadmin --query; journalctl --all --output=cat; } | grep -E "$pattern" | cut -c1-200`

func (f *fixture) waitNoReadableSecret(t *testing.T) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		waitUntil(t, f.timeout, "no readable password on "+node, func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, node, "sh", "-c", readableSecrets)
			return fmt.Sprint(out, err), out == "" && err == nil
		})
	}
}

func testFenceSecrets(t *testing.T, f *fixture) {
	f.waitNoReadableSecret(t)
	// The configuration of Holdfast 0.2. The password is on no command line, because pcs would log it.
	f.run(t, "db1", "sh", "-ec", `cibadmin --query --scope resources | sed -E 's/password_script/password/g; s|/bin/cat [^"]*|`+lab.PowerPassword+`|' | cibadmin --replace --scope resources --xml-pipe`)
	if err := f.runOnAllNodes(t.Context(), "rm", "-r", "/var/lib/pacemaker/lrm/secrets"); err != nil {
		t.Fatal(err)
	}
	if found := f.runCheck(t.Context(), "db1"); !strings.Contains(found, "the CIB has the secrets of fence-db1") {
		t.Errorf("check does not find the password in the CIB:\n%s", found)
	}
	for script, want := range map[string]string{
		"s/password=" + lab.PowerPassword + "/password=wrong/": "db2 could not fence db1",
		"s/ipport=/delay=1 ipport=/":                           "on db2 is missing, not valid, or has other fence options",
	} {
		f.editSettings(t, "db2", script)
		f.checkError(t, "db1", want, "holdfast-cluster", "setup")
		f.undoChanges(t, "db2")
	}
	f.editSettings(t, "db1", "s|Systems/db3|Systems/db2|")
	f.checkError(t, "db1", "the fence devices of db2 and db3 switch the same machine", "holdfast-cluster", "setup")
	f.undoChanges(t, "db1")
	if cib := f.run(t, "db1", "cibadmin", "--query"); strings.Contains(cib, "password_script") {
		t.Fatalf("a setup that has failed has changed the fence devices:\n%s", cib)
	}

	t.Log(f.runSetup(t))
	f.waitNoReadableSecret(t)
	f.checkFindsNothing(t, "db2", "fencing", "secrets")
	holder, others := f.holder(t)
	start := f.serverStartIDs(t)[others[0]]
	f.runWithTimeout(t, defaultTimeout, holder, "pcs", "stonith", "fence", others[0])
	f.waitRebooted(t, others[0], start)
	f.waitHealthy(t, holder)
}

// testEncryptionByHand replaces the encryption of holdfast-cluster by that of the guide.
func testEncryptionByHand(t *testing.T, f *fixture) {
	const key, certificate = "/etc/mysql/galera.key", "/etc/mysql/galera.crt"
	f.stopServers(t)
	f.run(t, "db1", "sh", "-ec", findCommands(t, "by-hand.md", "openssl req"))
	archive := f.run(t, "db1", "sh", "-c", "tar -cP "+key+" "+certificate+" | base64")
	for _, node := range lab.NodeNames() {
		if _, err := f.ExecInput(t.Context(), node, strings.NewReader(archive), "sh", "-c", "base64 -d | tar -xP"); err != nil {
			t.Fatal(err)
		}
		f.run(t, node, "sh", "-ec", `sed -i '/holdfast-galera\.pem/d; /^encrypt /d' /etc/mysql/mariadb.conf.d/70-holdfast-galera.cnf
`+findCommands(t, "by-hand.md", "socket.ssl_key"))
	}
	f.run(t, "db1", "pcs", "resource", "enable", "galera-clone")
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.runOnHolder(t, "CREATE OR REPLACE USER verifier IDENTIFIED BY 'verifier'")
	f.checkVerifiedTLS(t, certificate, lab.FloatingIP)
	f.checkJoin(t, "db3", startOtherServer, "", false)

	f.putInStandby(t, "db3")
	f.waitArbitrator(t, "db3")
	f.run(t, "db3", "rm", "/var/lib/mysql/grastate.dat") // for a state transfer
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	if log := f.run(t, "db3", "journalctl", "--unit=mariadb"); !strings.Contains(log, "CERT='"+certificate+"'") {
		t.Errorf("db3 has not joined by an encrypted state transfer:\n%s", f.lastStartLog(t, "db3"))
	}
}
