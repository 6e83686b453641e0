package main

import (
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/certificate"
	"holdfast/packaging"
	"holdfast/tests/executable"
)

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// newIssuer returns a node with the example settings, whose option file uses its certificate for clients.
func newIssuer(t *testing.T, secret string) issuer {
	t.Helper()
	group, err := user.LookupGroupId(strconv.Itoa(os.Getgid()))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	i := issuer{
		node: "db1", group: group.Name, now: time.Now(), log: io.Discard,
		secret: dir + "/authkey", file: dir + "/node.pem", optionFile: dir + "/70.cnf", settings: dir + "/cluster.conf", cib: dir + "/cib.xml",
	}
	write(t, i.secret, strings.Repeat(secret, 64))
	write(t, i.settings, packaging.ClusterSettings)
	write(t, i.optionFile, "ssl_cert = "+i.file+"\n")
	return i
}

// simulateServer replaces systemctl and the client. The server accepts a command line that matches a pattern of the
// shell; with "", it does not run. The result is the file that lists the restarts and the accepted statements.
func simulateServer(t *testing.T, accepted string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"systemctl": `if [ "$1" = is-active ]; then [ -n "$ACCEPTED" ]; else echo "$*" >>` + dir + `/log; fi`,
		"runuser":   `shift 3; exec "$@"`,
		"mariadb":   `case "$*" in $ACCEPTED) echo "$*" >>` + dir + `/log ;; *) echo "ERROR 1045: denied" >&2; exit 1 ;; esac`,
	} {
		executable.Write(t, filepath.Join(dir, name), "#!/bin/sh\n"+text+"\n")
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("ACCEPTED", accepted)
	return dir + "/log"
}

// mustUpdate returns the certificate file.
func (i issuer) mustUpdate(t *testing.T, isForced bool) string {
	t.Helper()
	if err := i.update(t.Context(), isForced); err != nil {
		t.Fatal(err)
	}
	return read(i.file)
}

// accepts reports whether OpenSSL, as a server and as a client, accepts the certificate of another node.
func (i issuer) accepts(t *testing.T, other issuer) bool {
	t.Helper()
	verify := func(purpose string) bool {
		return exec.CommandContext(t.Context(), "openssl", "verify", "-x509_strict", "-purpose", purpose, "-CAfile", i.file, other.file).Run() == nil
	}
	return verify("sslserver") && verify("sslclient")
}

func TestNodesOfOneClusterAcceptEachOther(t *testing.T) {
	simulateServer(t, "")
	db1, db2, foreign := newIssuer(t, "ours"), newIssuer(t, "ours"), newIssuer(t, "theirs")
	first := db1.mustUpdate(t, false)
	db2.mustUpdate(t, false)
	foreign.mustUpdate(t, false)
	if !db1.accepts(t, db2) || db1.accepts(t, foreign) {
		t.Error("a node rejects its peer, or accepts the certificate of another cluster")
	}
	for path, want := range map[string]os.FileMode{db1.file: 0o640, db1.beside(".crt"): 0o644} {
		if info, err := os.Stat(path); err != nil || info.Mode() != want {
			t.Errorf("%s: %v, %v; want the mode %v", path, info, err, want)
		}
	}
	if public := read(db1.beside(".crt")); public != certificate.Format(certificate.Parse(first)[0]) {
		t.Errorf("the public file is:\n%s", public)
	}
	if db1.mustUpdate(t, false) != first || db1.mustUpdate(t, true) == first {
		t.Error("a current certificate was replaced, or renew did not replace it")
	}
	if err := db1.trust(foreign.secret); err != nil {
		t.Fatal(err)
	}
	if db1.mustUpdate(t, false); !db1.accepts(t, foreign) || !db1.accepts(t, db2) || !db2.accepts(t, db1) {
		t.Error("a node that trusts both authorities rejects one of them, or is rejected")
	}
}

func TestNewFloatingIPRestartsNoArbitrator(t *testing.T) {
	log, i := simulateServer(t, ""), newIssuer(t, "ours")
	addresses := []string{"192.168.205.70", "192.168.205.71", "192.0.2.9"}
	if got := certificate.Uncovered(certificate.Parse(i.mustUpdate(t, false))[0], addresses); len(got) != 1 {
		t.Errorf("with the settings alone, the certificate lacks %v", got)
	}
	write(t, i.cib, `<cib><configuration><resources><primitive id="r" type="IPaddr2"><instance_attributes><nvpair name="ip" value="192.0.2.9"/></instance_attributes></primitive></resources></configuration></cib>`)
	if got := certificate.Uncovered(certificate.Parse(i.mustUpdate(t, false))[0], addresses); len(got) != 0 {
		t.Errorf("the certificate lacks %v", got)
	}
	write(t, i.settings, "this is no setting")
	if got := certificate.Uncovered(certificate.Parse(i.mustUpdate(t, false))[0], addresses[2:]); len(got) != 0 {
		t.Errorf("with wrong settings, the certificate lacks %v", got)
	}
	if got := read(log); got != "try-restart holdfast-arbitrator.service\n" {
		t.Errorf("want one restart, for the first certificate: %q", got)
	}
}

func TestServerReloadsItsCertificate(t *testing.T) {
	for name, accepted := range map[string]string{
		"Debian's account": "--user=mysql *", "root": "--execute=*", "not ready": "*wsrep_on=OFF*", "few privileges": "--user=mysql --execute=FLUSH*",
	} {
		log := simulateServer(t, accepted)
		if newIssuer(t, "ours").mustUpdate(t, false); strings.Count(read(log), flush) != 1 {
			t.Errorf("%s: %q", name, read(log))
		}
	}
	simulateServer(t, "--user=admin")
	if err := newIssuer(t, "ours").update(t.Context(), false); err == nil || !strings.Contains(err.Error(), "the server did not load the new certificate; run ") {
		t.Error(err)
	}
}

// crmbridge reads the public certificate to report when the certificate of the server expires.
func TestCertificateOfTheOperatorIsPublished(t *testing.T) {
	log, i, other := simulateServer(t, "*"), newIssuer(t, "ours"), newIssuer(t, "theirs")
	write(t, other.optionFile, "")
	want := certificate.Format(certificate.Parse(other.mustUpdate(t, false))[0])
	write(t, i.optionFile, "# socket.ssl_cert=/none\nwsrep_provider_options = \"socket.ssl_cert="+other.file+"; pc.weight=1\"\n")
	if i.mustUpdate(t, false); read(i.beside(".crt")) != want || strings.Contains(read(log), flush) {
		t.Errorf("published:\n%s\nran: %s", read(i.beside(".crt")), read(log))
	}
}

func TestCertificateNeedsASecret(t *testing.T) {
	if err := newIssuer(t, "").update(t.Context(), false); err == nil || !strings.Contains(err.Error(), "is not a valid cluster key; pcs cluster setup creates the key") {
		t.Error(err)
	}
}
