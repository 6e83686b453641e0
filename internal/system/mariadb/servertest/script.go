package servertest

import (
	"os/exec"
	"strings"
	"testing"
)

// Run runs a script with MariaDB's client, as the administrator of a server of [Start]. It returns the rows.
func Run(t *testing.T, socket, script string) string {
	t.Helper()
	client := exec.CommandContext(t.Context(), "runuser", "--user", "nobody", "--",
		"mariadb", "--no-defaults", "--socket="+socket, "--user=nobody", "--batch", "--skip-column-names")
	client.Stdin = strings.NewReader(script)
	out, err := client.CombinedOutput()
	if err != nil {
		t.Fatalf("run a script on the server: %v\n%s", err, out)
	}
	return strings.TrimSpace(string(out))
}
