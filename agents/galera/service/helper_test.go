package service

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/agents/internal/disk"
	"holdfast/internal/system/mariadb"
)

// A recovery run can outlast its action. A later action uses its result if the output shows that the run has
// ended, had the same options, and was the last to write to the redo log.
func TestOutputOfRecovery(t *testing.T) {
	dir := t.TempDir()
	path, lastWrite := filepath.Join(dir, disk.RedoLog), time.Date(2026, 12, 20, 12, 0, 0, 12345, time.UTC)
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, lastWrite, lastWrite)); err != nil {
		t.Fatal(err)
	}
	options := Options{Binary: "/bin/false", Args: []string{"--init-connect=$x"}}
	p := recoveryProgram(options, dir).helperProgram
	out, err := runProgram(t, p)
	if p.judge(jobEnded, string(out)) != jobDone || p.judge(jobEnded, "") == jobDone {
		t.Errorf("without the signal of the job, the output %q does not decide", out)
	}
	if want := recoveryProgram(options, dir).formatEnd(lastWrite); string(out) != want {
		t.Errorf("the output is %q, want %q", out, want)
	}
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 1 {
		t.Errorf("the exit status of the server is lost: %v", err)
	}
	for name, other := range map[string]string{
		"a later write": recoveryProgram(options, dir).formatEnd(lastWrite.Add(time.Nanosecond)),
		"a rollback":    recoveryProgram(Options{Binary: options.Binary, Args: append(options.Args, "--tc-heuristic-recover=ROLLBACK")}, dir).formatEnd(lastWrite),
		"the last view": lastViewProgram(options, dir).formatEnd(lastWrite),
	} {
		if strings.HasSuffix(string(out), other) {
			t.Errorf("%s: the result would be used", name)
		}
	}
}

func runProgram(t *testing.T, p helperProgram) ([]byte, error) {
	t.Helper()
	var command []string
	for _, word := range p.command {
		command = append(command, strings.ReplaceAll(word, "$$", "$")) // as systemd does
	}
	return exec.CommandContext(t.Context(), command[0], command[1:]...).Output()
}

func TestLostSignalIsNoSuccess(t *testing.T) {
	for script, want := range map[string]string{"echo OK": jobDone, "echo OK; exit 1": jobEnded, "kill -KILL $$": jobEnded} {
		p := creationProgram(Options{}, mariadb.Config{})
		p.command = append(p.command[:slices.Index(p.command, installer)], "sh", "-c", escapeDollar(script))
		out, err := runProgram(t, p)
		if got := p.judge(jobEnded, string(out)); got != want || (err == nil) != (want == jobDone) {
			t.Errorf("%s: the result is %s with the error %v, want %s", script, got, err, want)
		}
	}
}
