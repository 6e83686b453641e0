package state

import (
	"crypto/x509"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/internal/rules/certificate"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb/options"
)

// The files of the encryption. galera-certificate writes the first three.
const (
	// CertificateFile has the certificate of this node, that of the authority, and the private key.
	CertificateFile = "/etc/mysql/holdfast-galera.pem"
	// PublicCertificateFile has the certificate that the server uses, for all users.
	PublicCertificateFile = "/etc/mysql/holdfast-galera.crt"
	// AuthoritiesFile has the new and the old authority. It exists only during rekey.
	AuthoritiesFile = "/etc/mysql/holdfast-galera.ca"
	SecretFile      = "/etc/pacemaker/authkey"
	NewSecretFile   = SecretFile + ".new"
)

// Certificate returns the first certificate in a file, or nil.
func (o *Observation) Certificate(path string) *x509.Certificate {
	return append(certificate.Parse(o.Read(path)), nil)[0]
}

// CertificateEnd returns when the certificate for the replication or that for clients expires, whichever is first.
func (o *Observation) CertificateEnd() time.Time {
	var end time.Time
	for _, file := range []string{PublicCertificateFile, o.ClientCertificateFile()} {
		if c := o.Certificate(file); c != nil && (end.IsZero() || c.NotAfter.Before(end)) {
			end = c.NotAfter
		}
	}
	return end
}

// Authority returns the ID of the key that has signed the certificate of this node, or "".
func (o *Observation) Authority() string {
	if c := o.Certificate(CertificateFile); c != nil {
		return fmt.Sprintf("%X", c.AuthorityKeyId)
	}
	return ""
}

// NewAuthority returns the ID of the key of the authority to which rekey changes, or "".
func (o *Observation) NewAuthority() string {
	if c := o.Certificate(AuthoritiesFile); c != nil {
		return fmt.Sprintf("%X", c.SubjectKeyId)
	}
	return ""
}

// GaleraOptions returns the provider options of all files, and the options for state transfers without their prefix.
func (o *Observation) GaleraOptions() options.List {
	all := append(o.OtherProvider(), o.OwnProvider()...)
	for _, option := range o.Options() {
		if name, found := strings.CutPrefix(option.Name, "sst."); found {
			all = append(all, options.Option{Name: name, Value: option.Value})
		}
	}
	return all
}

// OtherCertificates returns NAME=VALUE for each option for encryption that holdfast-cluster has not set. If the own file
// encrypts state transfers, encrypt=0 in another file must not remove the own certificates from it.
func (o *Observation) OtherCertificates() []string {
	var other []string
	isForEncryption := regexp.MustCompile(`^(socket\.ssl_(key|cert|ca)|tkey|tcert|tca|tcapath|encrypt)$`).MatchString
	for _, option := range o.GaleraOptions() {
		isOwnMode := option.Name == "encrypt" && (option.Value == "4" || o.OwnOptions().Get("sst.encrypt") == "4")
		if isForEncryption(option.Name) && option.Value != CertificateFile && !isOwnMode {
			other = append(other, option.String())
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(other)))
}

// HasOldAuthorities reports whether the server was started before the certificate file was written. A running server
// adds an authority when it reloads the file, but never removes one.
func (o *Observation) HasOldAuthorities() bool {
	return o.IsStartedBefore(o.Stat(CertificateFile).Modified)
}

// RekeyingNodes returns those of the nodes on which rekey has something left to do.
func (o *Observation) RekeyingNodes(c CIB, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
		return (node != o.Node || !o.hasRekeyFile()) && c.Permanent(node, nodestate.NewAuthority) == ""
	})
}

func (o *Observation) hasRekeyFile() bool {
	return o.Exists(NewSecretFile) || o.Exists(AuthoritiesFile)
}
