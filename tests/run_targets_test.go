package tests_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/tests/executable"
)

// TestRunTargets runs the script of make test-all several times in one checkout.
func TestRunTargets(t *testing.T) {
	t.Parallel()
	script, err := filepath.Abs("run-targets")
	if err != nil {
		t.Fatal(err)
	}
	checkout, bin := t.TempDir(), t.TempDir()
	executable.Write(t, filepath.Join(bin, "git"), "#!/bin/sh\necho 1234567\n")
	executable.Write(t, filepath.Join(bin, "make"), `#!/bin/sh
		echo "$2" >>started
		[ "$2" != clients-test ] || [ "$UNUSED_PACKAGES" = "holdfast-backup holdfast-crmbridge" ] || exit
		[ "$2" != "$REBUILDS" ] || echo third >build/deb/agents.deb
		[ "$2" != "$FAILS" ]`)
	const build = "mkdir -p build/deb tests/evidence; touch tests/evidence/test-all.txt; echo first >build/deb/agents.deb"
	for _, run := range []struct {
		name, before, variables string
		started, summary        string
		failures                int // in the results
	}{
		{"a failure does not end the run", build, "FAILS=b PUBLISH=1", "a b clients-test", "2 of 3", 1},
		{"only the failed target runs again", "", "CONTINUE=1", "b", "3 of 3", 1},
		{"nothing is left to do", "", "CONTINUE=1", "", "3 of 3", 1},
		{"a new checkout has the published results", "rm -r build; " + build, "CONTINUE=1 FAILS=b", "b", "2 of 3", 2},
		{"other packages", "echo second >build/deb/agents.deb", "CONTINUE=1", "a b clients-test", "3 of 3", 0},
		{"a package that one target does not use", "echo first >build/deb/holdfast-crmbridge_1.deb", "CONTINUE=1", "a b", "3 of 3", 0},
		{"its debug symbols", "echo first >build/deb/holdfast-crmbridge-dbgsym_1.deb", "CONTINUE=1", "a b", "3 of 3", 0},
		{"another suite", "", "CONTINUE=1 SUITE=trixie", "a b clients-test", "3 of 3", 0},
		{"a failure after a success", "", "SUITE=trixie FAILS=a", "a b clients-test", "2 of 3", 1},
		{"the packages change during the run", "", "REBUILDS=b", "a b clients-test", "2 of 3", 0},
	} {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", ": >started\n"+run.before+"\n"+run.variables+` "$0" a b clients-test`, script)
		cmd.Dir, cmd.Env = checkout, []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "SUITE=bookworm"}
		out, err := cmd.CombinedOutput()
		if (err == nil) != (run.summary == "3 of 3") || !strings.HasSuffix(string(out), "test-all: "+run.summary+" passed\n") ||
			strings.Count(string(out), "FAILED") != run.failures {
			t.Errorf("%s: got error %v, want %s passed and %d failures in\n%s", run.name, err, run.summary, run.failures, out)
		}
		started, err := os.ReadFile(filepath.Join(checkout, "started"))
		if got := strings.Join(strings.Fields(string(started)), " "); err != nil || got != run.started {
			t.Errorf("%s: started the targets %q (%v), want %q", run.name, got, err, run.started)
		}
	}
}
