// Package certificate makes and judges the certificates of a cluster. It does no I/O.
//
// All nodes have the same secret, /etc/pacemaker/authkey: pcs creates it with the cluster, and copies it to each new
// node. Each node computes the certificate authority from the secret, and issues its own certificate. So no private key
// is sent over the network, and a machine that is not in the Corosync cluster cannot join the Galera cluster.
package certificate

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha1" //nolint:gosec // RFC 5280 names a key by this hash; nothing is signed with it
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"
)

// ShortestSecret is a number of bytes. With an empty secret, every machine could issue a certificate.
const ShortestSecret = 32

// Authority issues the certificates of a cluster.
type Authority struct {
	*x509.Certificate
	key *ecdsa.PrivateKey
}

// validFrom is long ago, because the clock of a node can be years behind when it boots.
func validFrom() time.Time { return time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) }

// NewAuthority computes the authority of a secret. Its certificate has the same bytes on every node, and does not expire.
// Its name, its key and the ID of the key must never change, because the nodes of all releases verify each other by them.
func NewAuthority(secret string) (Authority, error) {
	if len(secret) < ShortestSecret {
		return Authority{}, fmt.Errorf("it has less than %d bytes", ShortestSecret)
	}
	// The first byte is zero, so that the number is below the order of the curve.
	hash := sha256.Sum256([]byte("authority of the Galera cluster\n" + secret))
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), append([]byte{0}, hash[:31]...))
	if err != nil {
		return Authority{}, err
	}
	point, err := key.PublicKey.Bytes()
	if err != nil {
		return Authority{}, err
	}
	id := sha1.Sum(point) //nolint:gosec // see the import
	// Some clients compare the bytes of names, and Go would choose another type of string than OpenSSL.
	name := pkix.AttributeTypeAndValue{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: asn1.RawValue{Tag: asn1.TagUTF8String, Bytes: []byte("Galera cluster")}}
	template := &x509.Certificate{
		SerialNumber: new(big.Int).SetBytes(id[:16]), Subject: pkix.Name{ExtraNames: []pkix.AttributeTypeAndValue{name}}, SubjectKeyId: id[:],
		NotBefore: validFrom(), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	// Without a source of randomness, the signature is that of RFC 6979.
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		return Authority{}, err
	}
	c, err := x509.ParseCertificate(der)
	return Authority{c, key}, err
}

// Parse returns the certificates in a text with PEM blocks.
func Parse(text string) []*x509.Certificate {
	var all []*x509.Certificate
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return all
}

// Format returns certificates as PEM blocks.
func Format(all ...*x509.Certificate) string {
	var text strings.Builder
	for _, c := range all {
		text.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
	}
	return text.String()
}

// Authorities returns the first certificate of each authority in a list.
func Authorities(all []*x509.Certificate) []*x509.Certificate {
	var found []*x509.Certificate
	for _, c := range all {
		hasKey := func(other *x509.Certificate) bool {
			return bytes.Equal(other.RawSubjectPublicKeyInfo, c.RawSubjectPublicKeyInfo)
		}
		if c.IsCA && !slices.ContainsFunc(found, hasKey) {
			found = append(found, c)
		}
	}
	return found
}

// IsSignedBy reports whether one of the authorities has signed a certificate.
func IsSignedBy(c *x509.Certificate, authorities ...*x509.Certificate) bool {
	return slices.ContainsFunc(authorities, func(a *x509.Certificate) bool {
		return a.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil
	})
}

// Uncovered returns those of the names and addresses for which a certificate is not valid.
func Uncovered(c *x509.Certificate, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return c.VerifyHostname(name) == nil })
}
