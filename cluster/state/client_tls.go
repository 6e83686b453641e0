package state

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/rules/certificate"
)

// ClientTLS is what a running server offers to its clients.
type ClientTLS struct {
	File        string `json:"file,omitempty"`        // ssl_cert in the option files
	Certificate string `json:"certificate,omitempty"` // PEM; what the server has sent in a handshake
	IsRequired  bool   `json:"required"`
}

// Offered returns the certificate that the server has sent, or nil.
func (c ClientTLS) Offered() *x509.Certificate {
	return append(certificate.Parse(c.Certificate), nil)[0]
}

// ClientCertificateFile returns the file of the certificate for clients in the option files, or "".
func (o *Observation) ClientCertificateFile() string {
	return cmp.Or(o.Options().Get("ssl_cert"), o.Options().Get("ssl_key")) // the server uses one file for both
}

// RequiredTLSQuery returns 1 if the server rejects clients without TLS.
const RequiredTLSQuery = "SELECT @@GLOBAL.require_secure_transport"

// clientTLS returns nil unless the server answers. It connects to the socket, because the server refuses a TCP connection
// before the handshake if no account matches its address.
func (o *Observation) clientTLS() *ClientTLS {
	if !o.Unit(MariaDB).IsActive() {
		return nil
	}
	rows, err := o.Query(RequiredTLSQuery, quickQuery)
	if err != nil || len(rows) == 0 {
		return nil
	}
	c := ClientTLS{File: o.ClientCertificateFile(), IsRequired: rows[0][0] == "1"}
	if c.File != "" {
		handshake := o.Run(Command{Args: []string{"openssl", "s_client", "-starttls", "mysql", "-unix", o.Socket()}, Timeout: quickQuery})
		c.Certificate = certificate.Format(certificate.Parse(handshake.Stdout)...)
	}
	return &c
}

// ClientAuthorities returns the certificates with which clients verify the server. From the moment at which the node has
// a new secret until rekey has replaced all certificates, these are the old and the new authority.
func (o *Observation) ClientAuthorities() ([]*x509.Certificate, error) {
	switch file := o.ClientCertificateFile(); {
	case !o.Corosync().IsCluster():
		return nil, errors.New("this machine is no node of a cluster, and the authority comes with the cluster; run the command on a node, after holdfast-cluster setup")
	case !o.IsRoot && o.Read(SecretFile) == "":
		return nil, errors.New("only root can read the certificates; run the command as root")
	case file == "":
		return nil, errors.New("the servers have no certificate for clients yet; run: holdfast-cluster migrate")
	case file != CertificateFile:
		return o.operatorAuthorities(file)
	}
	var all []*x509.Certificate
	for _, file := range []string{SecretFile, NewSecretFile} {
		if authority, err := certificate.NewAuthority(o.Read(file)); err == nil {
			all = append(all, authority.Certificate)
		} else if file == SecretFile || o.Exists(file) {
			return nil, fmt.Errorf("%s is no valid secret, because %w; copy the file from another node", file, err)
		}
	}
	return certificate.Authorities(slices.Concat(all, certificate.Parse(o.Read(AuthoritiesFile)+o.Read(CertificateFile)))), nil
}

// operatorAuthorities returns the chain above an operator's certificate, which ends with a self-signed certificate.
func (o *Observation) operatorAuthorities(file string) ([]*x509.Certificate, error) {
	known := certificate.Parse(o.Read(file) + "\n" + o.Read(o.Options().Get("ssl_ca")))
	var chain []*x509.Certificate
	for c := o.Certificate(file); c != nil && len(chain) < len(known); {
		i := slices.IndexFunc(known, func(issuer *x509.Certificate) bool { return certificate.IsSignedBy(c, issuer) })
		if i < 0 {
			break
		}
		if chain = append(chain, known[i]); certificate.IsSignedBy(known[i], known[i]) {
			return chain, nil
		}
		c = known[i]
	}
	return nil, fmt.Errorf("the server uses your own certificate, %s, and neither that file nor ssl_ca has its authority; give clients the certificate of the authority that has issued it", file)
}
