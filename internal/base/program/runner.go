package program

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// stopTime is how long a program may take to end after the signal.
const stopTime = 20 * time.Second

// errorTail is how much of standard error is searched for the reason of a failure.
const errorTail = 64 << 10

// Runner runs programs. They inherit the lock of this node, so that the next run does not start
// while a program of a killed one still works.
type Runner struct {
	Lock *os.File
	// Background makes the programs give way to all others.
	Background bool
}

// Run runs a program until it ends, and returns its output, also if the program fails. When ctx
// ends, it stops the program.
func (r Runner) Run(ctx context.Context, p Program) (string, error) {
	return p.runRepeated(ctx, func() (string, error) { return r.runOnce(ctx, p) })
}

func (r Runner) runOnce(ctx context.Context, p Program) (string, error) {
	cmd := r.Prepare(ctx, p)
	var stdout bytes.Buffer
	stderr := &LineWriter{onLine: p.OnLine}
	if cmd.Stderr = stderr; p.Stdout == nil {
		cmd.Stdout = &stdout
	}
	ended, err := Start(cmd, p)
	if err == nil {
		if p.OnStart != nil {
			p.OnStart(cmd.Process.Pid)
		}
		err = <-ended
	}
	if err == nil {
		return stdout.String(), nil
	}
	return stdout.String(), Error(ctx, p.Command[0], err, stderr.Tail.String())
}

// Pipe runs a program whose standard input is what write writes. If one of them fails, the other
// ends, too.
func (r Runner) Pipe(ctx context.Context, p Program, write func(io.Writer) error) error {
	input, output := io.Pipe()
	written := make(chan error, 1)
	go func() {
		err := write(output)
		output.CloseWithError(err)
		written <- err
	}()
	p.Stdin = input
	_, err := r.Run(ctx, p)
	input.Close()
	if writeError := <-written; err == nil || errors.Is(err, writeError) {
		return writeError
	}
	return err // which has caused that of write
}

// Prepare returns the command for a program, which has not been started.
func (r Runner) Prepare(ctx context.Context, p Program) *exec.Cmd {
	raiseLimits()
	if r.Background {
		p.Command = append([]string{"nice", "-n", "19", "ionice", "-c", "2", "-n", "7"}, p.Command...)
	}
	if r.Lock != nil {
		p.Files = append(slices.Clip(p.Files), r.Lock)
	}
	p.Env, p.OnlyEnv, p.Stop = append(environment(), p.Env...), true, cmp.Or(p.Stop, syscall.SIGTERM)
	cmd := p.Prepare(ctx)
	// A session of its own: Ctrl-C reaches this program only, which then stops the other in order.
	// And ssh, which restic starts, cannot wait for an answer from the terminal. Pdeathsig ends the
	// program if this one is killed.
	cmd.SysProcAttr.Setsid, cmd.SysProcAttr.Pdeathsig, cmd.WaitDelay = true, p.Stop, stopTime
	if a := cmd.SysProcAttr; p.HasOwnPIDs {
		if a.Cloneflags = syscall.CLONE_NEWPID; os.Geteuid() != 0 { // other users can create it only in a user namespace
			a.Cloneflags |= syscall.CLONE_NEWUSER
		}
	}
	return cmd
}

// Error returns an error with the reason that the program gave.
func Error(ctx context.Context, name string, err error, stderr string) error {
	switch {
	case errors.Is(err, exec.ErrNotFound), strings.HasPrefix(stderr, "ionice: failed to execute"):
		return fmt.Errorf("%s is not installed; run: apt-get install %s", name, packageOf(name))
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf("%s did not end in time", name)
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() { // the last line is not the reason
			return fmt.Errorf("%s was ended by a signal: %s", name, status.Signal())
		}
	}
	if text := reason(stderr); text != "" {
		return fmt.Errorf("%s: %s", name, text)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// packageOf returns the Debian package that has a program.
func packageOf(program string) string {
	switch program {
	case "mariadb", "mariadb-dump", "mariadb-binlog":
		return "mariadb-client"
	case "mariadbd":
		return "mariadb-server"
	case "crm_resource", "crm_attribute", "cibadmin":
		return "pacemaker-cli-utils"
	}
	return program
}

// reason returns the line of standard error that names the cause: the first one that mentions an
// error, else the last one. Notes and warnings of MariaDB mention errors that it has overcome.
func reason(stderr string) string {
	prefix := regexp.MustCompile(`^(\[\d+\] )?(FATAL ERROR: )?(\d{4}-\d\d-\d\d +\d+:\d\d:\d\d )?(\d+ )?(\[ERROR\] )?(mariabackup: )?(mariadb-backup: )?`)
	problem := regexp.MustCompile(`(?i)\b(error|errcode|fatal|failed|denied|unable|can't|cannot|no space|refused|timed out|unreachable)\b`)
	// mariadb-backup also lists each file that it copies, and a table can have the name "error".
	harmless := regexp.MustCompile(`\d \[(Note|Warning)\] |:\d\d (Copying|Streaming|Moving|Removing|Renaming|DDL tracking) |is copied successfully`)
	last := ""
	for line := range strings.Lines(stderr) {
		line = resticMessage(strings.TrimSpace(line))
		if line == "" {
			continue
		}
		last = prefix.ReplaceAllString(line, "")
		if problem.MatchString(line) && !harmless.MatchString(line) {
			break
		}
	}
	if match := regexp.MustCompile(`Operating system error number (\d+)`).FindStringSubmatch(last); match != nil {
		number, _ := strconv.Atoi(match[1]) // only digits
		last = fmt.Sprintf("%s (%v)", strings.TrimSuffix(last, "."), syscall.Errno(number))
	}
	return strings.TrimPrefix(last, "Fatal: ")
}

// resticMessage returns the text of an error that restic has written with --json: since restic 0.18
// that of the end of the program, and in all versions that of a file. It returns other lines as they
// are.
func resticMessage(line string) string {
	var m struct {
		Type    string `json:"message_type"`
		Message string `json:"message"`
		Error   struct {
			Message string `json:"message"` // restic 0.14 has none
		} `json:"error"`
		Item string `json:"item"`
	}
	if err := json.Unmarshal([]byte(line), &m); err != nil {
		return line
	}
	switch m.Type {
	case "exit_error":
		first, _, _ := strings.Cut(m.Message, "\n")
		return first
	case "error":
		return cmp.Or(m.Error.Message, "cannot read "+m.Item)
	}
	return line
}

// LineWriter keeps the end of what is written, and reports complete lines.
type LineWriter struct {
	onLine func(string)
	Tail   strings.Builder
	line   []byte
}

// Write calls onLine with each line that is now complete, without its newline. It never fails.
func (w *LineWriter) Write(data []byte) (int, error) {
	if w.Tail.Len()+len(data) > 2*errorTail {
		rest := w.Tail.String()
		w.Tail.Reset()
		w.Tail.WriteString(rest[max(0, len(rest)-errorTail):])
	}
	w.Tail.Write(data)
	if w.onLine == nil {
		return len(data), nil
	}
	w.line = append(w.line, data...)
	for {
		line, rest, ok := bytes.Cut(w.line, []byte("\n"))
		if !ok {
			return len(data), nil
		}
		w.onLine(string(line))
		w.line = rest
	}
}
