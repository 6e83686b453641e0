package cluster

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"holdfast/tests/executable"
)

// killAfterChange is a bash script that kills holdfast-cluster after each change, but only once
// after the same change. A change is its message, together with the rolling change and the step of
// encrypt to which it belongs. Each bash runs the script at its start if BASH_ENV has its path.
// CHANGES is the path of the file in which it stores the changes.
const killAfterChange = `set -o functrace
trap '[[ "${FUNCNAME[0]-} ${FUNCNAME[1]-}" != "say "@(change|install_option_file) ]] ||
  grep -qsxF -e "${task-}:${next_step-}:$*" "$CHANGES" ||
  { echo "${task-}:${next_step-}:$*" >>"$CHANGES"; kill -9 $$; }' DEBUG`

// TestKillAfterChange checks that killAfterChange works with the current holdfast-cluster.
// Otherwise the tests on the lab would kill nothing.
func TestKillAfterChange(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"kill":      killAfterChange,
		"systemctl": "#!/bin/sh",
		"dpkg":      "#!/bin/sh",
		"apt-get":   "#!/bin/sh",
		"id":        "#!/bin/sh\necho 0",
		"uname":     "#!/bin/sh\necho db1",
	} {
		executable.Write(t, filepath.Join(dir, name), text+"\n")
	}
	settings, err := os.ReadFile("../../packaging/pcs/cluster.conf")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "settings"), settings, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "../../packaging/pcs/holdfast-cluster", "--settings", filepath.Join(dir, "settings"), "upgrade")
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "BASH_ENV="+filepath.Join(dir, "kill"), "CHANGES="+filepath.Join(dir, "changes"))
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Errorf("holdfast-cluster was not killed after its first change: %v\n%s", err, out)
	}
	changes, err := os.ReadFile(filepath.Join(dir, "changes"))
	if got := strings.TrimSpace(string(changes)); got != "upgrade::package lists updated" {
		t.Errorf("it was killed after %q, want its first change: %v", got, err)
	}
}
