package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/findings"
)

func TestCertificateChecks(t *testing.T) {
	const valid = "testdata/certificate.crt"
	expiry := time.Date(2027, 1, 15, 8, 0, 0, 0, time.UTC)
	if got, err := CertificateExpiry(valid); err != nil || !got.Equal(expiry) {
		t.Fatalf("%s expires on %v, %v; want %v", valid, got, err, expiry)
	}
	empty := filepath.Join(t.TempDir(), "empty.crt")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	const day = 24 * time.Hour
	for _, c := range []struct {
		file   string
		left   time.Duration // until the certificate expires
		want   findings.Grade
		output string
	}{
		{valid, 31 * day, findings.OK, "is valid until 2027-01-15"},
		{valid, 29 * day, findings.Warning, "expires on 2027-01-15"},
		{valid, 0, findings.Error, "expired on 2027-01-15"},
		{empty, 31 * day, findings.Error, "contains no certificate"},
	} {
		found := checkCertificate(c.file, expiry.Add(-c.left))
		if len(found) != 1 || found[0].Grade != c.want || !strings.Contains(found[0].What, c.output) {
			t.Errorf("%v before the expiry: %v, want %s and %q", c.left, found, c.want, c.output)
		}
	}
	if found := checkCertificate(filepath.Join(t.TempDir(), "missing.crt"), expiry); len(found) != 0 {
		t.Errorf("without a certificate: %v, want no finding", found)
	}
}
