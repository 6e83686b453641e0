//go:build mariadb

package mariadb_test

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/system/mariadb"
	"holdfast/tests/mariadbtest"
)

// TestClientLogsIn: each account with which the command mariadb logs in gets a session.
func TestClientLogsIn(t *testing.T) {
	key := filepath.Join(mariadbtest.Directory(t), "key.pem")
	const create = `openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout "$0" -out "$0.crt" && chmod 644 "$0"`
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", create, key).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s := mariadbtest.Start(t, "ssl_key = "+key, "ssl_cert = "+key+".crt", "plugin_load_add = auth_ed25519")
	s.Query(t, `CREATE USER plain@localhost IDENTIFIED BY 'x', curve@localhost IDENTIFIED VIA ed25519 USING PASSWORD('x');
		CREATE USER encrypted@localhost IDENTIFIED BY 'x' REQUIRE SSL;
		CREATE USER old@localhost IDENTIFIED VIA mysql_old_password USING PASSWORD('x'); SET GLOBAL secure_auth = OFF;
		GRANT ALL ON *.* TO plain@localhost, curve@localhost, encrypted@localhost, old@localhost`)
	// The driver lacks the plugin of the account old.
	for user, want := range map[string]string{"plain": "plain", "curve": "curve", "encrypted": "encrypted", "old": "mysql"} {
		s.Configure(t, "[client]", "user = "+user, "password = x")
		if rows, err := s.Client().Query(t.Context(), "SELECT CURRENT_USER()"); err != nil || rows[0][0] != want+"@localhost" {
			t.Errorf("%s: %v, %v; want %s", user, rows, err, want)
		}
	}
	s.Configure(t, "[client]", "user = plain", "password = wrong")
	if _, err := s.Client().Query(t.Context(), "DO 1"); !mariadb.IsDenied(err) || !strings.Contains(err.Error(), "plain") {
		t.Errorf("with a wrong password: %v", err)
	}
}

func TestWholeDoubleHasNoExponent(t *testing.T) {
	rows, err := mariadbtest.Start(t).Client().Query(t.Context(), "SELECT 1800000000 - '7', -2e6, 0.5e0, 1e300, NULL")
	if want := []string{"1799999993", "-2000000", "0.5", "1e+300", ""}; err != nil || !slices.Equal(rows[0], want) {
		t.Errorf("got %q, %v; want %q", rows, err, want)
	}
}
