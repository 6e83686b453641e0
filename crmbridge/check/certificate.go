package check

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"holdfast/internal/rules/findings"
)

// ServerCertificate is the certificate of this node's MariaDB server, without its key. The program
// galera-certificate writes the file if the servers encrypt the replication.
const ServerCertificate = "/etc/mysql/holdfast-galera.crt"

// CertificateExpiry returns when the first certificate in a PEM file expires. If there is no such
// file, the error is fs.ErrNotExist.
func CertificateExpiry(path string) (time.Time, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return time.Time{}, err
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return time.Time{}, fmt.Errorf("%s contains no certificate", path)
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return time.Time{}, fmt.Errorf("parse %s: %w", path, err)
	}
	return certificate.NotAfter, nil
}

// checkCertificate checks that the certificate of this node's server does not expire soon. There is
// no finding if the server uses no certificate of holdfast-cluster, because the file is missing then.
func checkCertificate(path string, now time.Time) []findings.Finding {
	const name = "Certificate"
	const remedy = "holdfast-cluster renew; journalctl -u holdfast-certificate shows why the certificate was not renewed automatically"
	expiry, err := CertificateExpiry(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return []findings.Finding{findings.Fail(name, err.Error(), remedy)}
	}
	return []findings.Finding{findings.Certificate("the certificate of this node's server", expiry, now, remedy)}
}
