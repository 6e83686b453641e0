package certificate_test

import (
	"bytes"
	"crypto/x509"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/certificate"
)

var now = time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)

func newNode(t *testing.T, secret string, addresses ...string) certificate.Node {
	t.Helper()
	authority, err := certificate.NewAuthority(secret)
	if err != nil {
		t.Fatal(err)
	}
	n := certificate.Node{Name: "db1", Authority: authority}
	for _, address := range addresses {
		n.Addresses = append(n.Addresses, netip.MustParseAddr(address))
	}
	return n
}

func issue(t *testing.T, n certificate.Node, at time.Time) string {
	t.Helper()
	file, err := n.Issue(at)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// verify does what a client in Go does with the certificates that a server sends.
func verify(file, host string, roots ...*x509.Certificate) error {
	sent, options := certificate.Parse(file), x509.VerifyOptions{DNSName: host, CurrentTime: now, Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	options.Roots.AppendCertsFromPEM([]byte(certificate.Format(roots...)))
	options.Intermediates.AppendCertsFromPEM([]byte(file))
	_, err := sent[0].Verify(options)
	return err
}

var ours, theirs = strings.Repeat("ours", 8), strings.Repeat("theirs", 8)

func TestClientVerifiesAnyNodeAtTheFloatingIPs(t *testing.T) {
	db1, db2, foreign := newNode(t, ours), newNode(t, ours, "192.0.2.10", "2001:db8::10"), newNode(t, theirs)
	if !db1.Authority.Equal(db2.Authority.Certificate) {
		t.Error("two nodes have different certificates of their authority")
	}
	file := issue(t, db2, now)
	for host, isValid := range map[string]bool{"192.0.2.10": true, "2001:db8:0::10": true, "db1": true, "localhost": true, "192.0.2.11": false} {
		if err := verify(file, host, db1.Authority.Certificate); (err == nil) != isValid {
			t.Errorf("%s: %v", host, err)
		}
	}
	if verify(file, "192.0.2.10", foreign.Authority.Certificate) == nil {
		t.Error("the authority of another cluster verifies the certificate")
	}
	if err := verify(file, "192.0.2.10", foreign.Authority.Certificate, db1.Authority.Certificate); err != nil {
		t.Errorf("with both authorities of a rekey: %v", err)
	}
	if got := certificate.Uncovered(certificate.Parse(file)[0], []string{"192.0.2.11", "192.0.2.10"}); !slices.Equal(got, []string{"192.0.2.11"}) {
		t.Errorf("not covered: %v", got)
	}
}

func TestWhenAFileIsCurrent(t *testing.T) {
	n := newNode(t, ours, "192.0.2.10", "2001:db8::10")
	trusting := n
	trusting.Others = []*x509.Certificate{newNode(t, theirs).Authority.Certificate}
	fresh := issue(t, n, now)
	certificates, _, _ := strings.Cut(fresh, "-----BEGIN PRIVATE")
	for _, test := range []struct {
		name, file                string
		forReplication, isCurrent bool
	}{
		{"300 days old", issue(t, n, now.AddDate(0, 0, -300)), true, true},
		{"310 days old", issue(t, n, now.AddDate(0, 0, -310)), false, false},
		{"expired", issue(t, n, now.AddDate(0, 0, -800)), false, false},
		{"other order", issue(t, newNode(t, ours, "2001:db8::10", "192.0.2.10", "::ffff:192.0.2.10"), now), true, true},
		{"an address is new", issue(t, newNode(t, ours, "192.0.2.10"), now), true, false},
		{"an address is gone", issue(t, newNode(t, ours, "192.0.2.10", "192.0.2.11", "2001:db8::10"), now), true, false},
		{"another cluster", issue(t, newNode(t, theirs, "192.0.2.10", "2001:db8::10"), now), false, false},
		{"still trusts an old authority", issue(t, trusting, now), false, false},
		{"no key", certificates, false, false},
		{"empty", "", false, false},
	} {
		if a, b := n.IsCurrentForReplication(test.file, now), n.IsCurrent(test.file, now); a != test.forReplication || b != test.isCurrent {
			t.Errorf("%s: current for the replication: %v, for clients: %v", test.name, a, b)
		}
	}
}

// The sample is what the released script made from its secret, without the private key. Never change it: during an
// upgrade, the nodes of both releases must accept each other.
func TestReleasedNodeHasTheSameAuthority(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile("testdata/released/6fc590d1/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	n, released := newNode(t, read("authkey")), read("certificates.pem")
	old := certificate.Parse(released)[1]
	if !bytes.Equal(old.RawSubject, n.Authority.RawSubject) || !bytes.Equal(old.SubjectKeyId, n.Authority.SubjectKeyId) {
		t.Errorf("the authority has another name or ID: %x %x", n.Authority.RawSubject, n.Authority.SubjectKeyId)
	}
	if err := verify(released, "", n.Authority.Certificate); err != nil {
		t.Errorf("a released node is rejected: %v", err)
	}
	if err := verify(issue(t, n, now), "", old); err != nil {
		t.Errorf("a released node rejects this one: %v", err)
	}
	if got := certificate.Authorities(append(certificate.Parse(released), n.Authority.Certificate)); len(got) != 1 {
		t.Errorf("two certificates of one authority count as %d", len(got))
	}
}
