package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// Program is one run of an external program.
type Program struct {
	Command []string
	Dir     string
	Env     []string            // in addition to the environment of this program
	OnlyEnv bool                // the program gets no other variables
	Account *syscall.Credential // nil: the user of this program
	Stdin   io.Reader
	Stdout  io.Writer  // nil: Run returns the output
	Stderr  io.Writer  // nil: the error has the messages
	Files   []*os.File // the program inherits them, from descriptor 3
	// Stop is the signal that ends the program at the end of the context; 0 means SIGKILL, and SIGTERM for a [Runner].
	Stop syscall.Signal
	// StopsChildren gives the program a process group of its own, all of which gets that signal.
	StopsChildren bool

	// Only a [Runner] uses these fields.
	OnLine func(string) // is called with each line of standard error
	Seal   *Seal        // nil: the program reaches all files and the network
	// OnStart is called with the ID of the process, which is also that of its process group.
	OnStart func(pid int)
	// HasOwnPIDs gives the program a PID namespace, so that it can send no signal to other processes.
	HasOwnPIDs bool
}

// Tool returns a program whose output does not depend on the language of the user.
func Tool(name string, args ...string) Program {
	return Program{Command: append([]string{name}, args...), Env: []string{"LC_ALL=C"}}
}

// ErrNotFound means that a program is not installed.
var ErrNotFound = exec.ErrNotFound

// Find returns the path of a program.
func Find(name string) (string, error) { return exec.LookPath(name) }

// outputTime is how long a program may take to end after the signal, and its children may keep its output open.
const outputTime = time.Second

// Prepare returns the command for a program, which has not been started.
func (p Program) Prepare(ctx context.Context) *exec.Cmd {
	cmd := exec.CommandContext(ctx, p.Command[0], p.Command[1:]...)
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = p.Dir, p.Stdin, p.Stdout, p.Stderr, p.Files
	if cmd.Env = append([]string{}, p.Env...); !p.OnlyEnv {
		cmd.Env = append(os.Environ(), p.Env...)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: p.StopsChildren, Credential: p.Account}
	cmd.WaitDelay = outputTime
	cmd.Cancel = func() error {
		signal := cmp.Or(p.Stop, syscall.SIGKILL)
		if p.StopsChildren {
			return syscall.Kill(-cmd.Process.Pid, signal)
		}
		return cmd.Process.Signal(signal)
	}
	return cmd
}

// Run runs a program until it ends, and returns its output, also if the program fails. When ctx ends, it stops the program.
func (p Program) Run(ctx context.Context) (string, error) {
	return p.runRepeated(ctx, func() (string, error) { return p.runOnce(ctx) })
}

func (p Program) runOnce(ctx context.Context) (string, error) {
	var stdout, stderr strings.Builder
	p.Stdout = cmp.Or[io.Writer](p.Stdout, &stdout)
	if p.Stderr != nil {
		err := p.Prepare(ctx).Run()
		return stdout.String(), err
	}
	p.Stderr = &stderr
	err := p.Prepare(ctx).Run()
	return stdout.String(), p.explain(ctx, err, stderr.String())
}

// Read runs a program, and calls use with its output when it has started. use must read to the end, or return an error,
// which stops the program.
func (p Program) Read(ctx context.Context, use func(output io.Reader) error) error {
	running, stop := context.WithCancel(ctx)
	defer stop()
	var stderr strings.Builder
	p.Stderr = &stderr
	cmd := p.Prepare(running)
	output, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return p.explain(ctx, err, "")
	}
	useErr := use(output)
	if useErr != nil {
		stop()
	}
	// A program that fails can leave incomplete output.
	if err = cmd.Wait(); useErr != nil && ExitStatus(err) <= 0 && ctx.Err() == nil {
		return useErr
	}
	return cmp.Or(p.explain(ctx, err, stderr.String()), useErr)
}

// Detach starts a program and does not wait for it. The program has its own session, and inherits only Files, because
// Pacemaker waits until the output of an agent is closed (lib/services/services_linux.c).
func (p Program) Detach() error {
	cmd := p.Prepare(context.Background())
	cmd.SysProcAttr.Setsid = true
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", p.Command[0], err)
	}
	return cmd.Process.Release()
}

// explain adds the name and the messages of the program to its error, in one line.
func (p Program) explain(ctx context.Context, err error, stderr string) error {
	name, messages := p.Command[0], strings.Join(strings.Fields(stderr), " ")
	switch {
	case err == nil:
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf("%s timed out: %w", name, ctx.Err())
	case ctx.Err() != nil:
		return fmt.Errorf("%s: %w", name, ctx.Err())
	case messages == "":
		return fmt.Errorf("%s: %w", name, err)
	}
	return fmt.Errorf("%s: %w: %s", name, err, messages)
}

// ExitStatus returns the exit status in the error of [Program.Run]; -1 if the program has not started, or a signal has ended it.
func ExitStatus(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	if err == nil || errors.Is(err, exec.ErrWaitDelay) { // a daemon that it has started keeps the output open
		return 0
	}
	return -1
}
