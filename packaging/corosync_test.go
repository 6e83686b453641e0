package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/tests/executable"
)

// TestPacemakerStartsOnlyAfterARestartOfCorosync runs the command of the drop-in of corosync.service.
func TestPacemakerStartsOnlyAfterARestartOfCorosync(t *testing.T) {
	t.Parallel()
	dropIn, err := os.ReadFile("systemd/corosync.service.d/50-holdfast.conf")
	if err != nil {
		t.Fatal(err)
	}
	// Without the "-", a failure of the command would stop Corosync.
	match := regexp.MustCompile(`(?m)^ExecStartPost=-/bin/sh -c '([^']*)'$`).FindSubmatch(dropIn)
	if match == nil {
		t.Fatalf("the drop-in has no ExecStartPost=-/bin/sh:\n%s", dropIn)
	}
	script := strings.NewReplacer("$$", "$", "%n", "corosync.service", "\\\n", " ").Replace(string(match[1]))
	bin := t.TempDir()
	executable.Write(t, filepath.Join(bin, "systemctl"), `#!/bin/sh
case $1 in show) echo "$RESTARTS" ;; is-enabled) "$ENABLED" ;; *) echo "$*" ;; esac
`)
	for _, test := range []struct{ name, restarts, enabled, want string }{
		// Pacemaker is ordered after Corosync, so a start without --no-block would never end.
		{"restart after a failure", "1", "true", "start --no-block pacemaker.service\n"},
		{"start by an administrator", "0", "true", ""},
		{"Pacemaker is disabled or masked", "1", "false", ""},
	} {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
		cmd.Env = []string{"PATH=" + bin, "RESTARTS=" + test.restarts, "ENABLED=" + test.enabled}
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != test.want {
			t.Errorf("%s: %v, printed %q, want %q", test.name, err, out, test.want)
		}
	}
}
