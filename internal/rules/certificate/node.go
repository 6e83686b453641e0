package certificate

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net/netip"
	"slices"
	"time"
)

const (
	lifetime = 365 * 24 * time.Hour
	// renewal is how long before its end a certificate is replaced.
	renewal = 60 * 24 * time.Hour
)

// Node describes the file of a node: its certificate, that of its authority, those of the other authorities, and its
// private key. They are in one file, so that the certificate and the key always match.
//
// A server sends all these certificates to a client. The client of MariaDB 11.8 needs that of the authority: without it,
// the client rejects the server instead of verifying it by the password.
type Node struct {
	Name      string
	Addresses []netip.Addr // through which clients reach the server
	Authority Authority
	Others    []*x509.Certificate // the authorities that the node also trusts while the secret is replaced
}

// Issue returns the file with a new key and a new certificate.
func (n Node) Issue(now time.Time) (string, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: n.Name}, DNSNames: []string{n.Name, "localhost"}, NotBefore: validFrom(), NotAfter: now.Add(lifetime),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, address := range n.sortedAddresses() {
		template.IPAddresses = append(template.IPAddresses, address.AsSlice())
	}
	der, err := x509.CreateCertificate(rand.Reader, template, n.Authority.Certificate, key.Public(), n.Authority.key)
	if err != nil {
		return "", err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return "", err
	}
	return Format(&x509.Certificate{Raw: der}, n.Authority.Certificate) + Format(n.Others...) + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})), nil
}

// IsCurrentForReplication reports whether a file is complete, has the authorities of the node, and needs no renewal yet.
func (n Node) IsCurrentForReplication(file string, now time.Time) bool {
	all := Parse(file)
	_, err := tls.X509KeyPair([]byte(file), []byte(file))
	return err == nil && len(all) >= 2 && IsSignedBy(all[0], n.Authority.Certificate) && now.Add(renewal).Before(all[0].NotAfter) &&
		slices.EqualFunc(all[2:], n.Others, (*x509.Certificate).Equal)
}

// IsCurrent reports whether the certificate in a file also has exactly the addresses of the node.
func (n Node) IsCurrent(file string, now time.Time) bool {
	if !n.IsCurrentForReplication(file, now) {
		return false
	}
	var addresses []netip.Addr
	for _, ip := range Parse(file)[0].IPAddresses {
		address, _ := netip.AddrFromSlice(ip) // the parser has checked the length
		addresses = append(addresses, address)
	}
	return slices.Equal(addresses, n.sortedAddresses())
}

func (n Node) sortedAddresses() []netip.Addr {
	var all []netip.Addr
	for _, address := range n.Addresses {
		all = append(all, address.WithZone("").Unmap())
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}
