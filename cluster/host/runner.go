package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/base/account"
	"holdfast/internal/base/atomicfile"
	"holdfast/internal/base/flock"
	"holdfast/internal/base/program"
)

const (
	changeTimeout = 15 * time.Minute
	pollPause     = 500 * time.Millisecond
	// reminderTime is the longest time without a message during a wait.
	reminderTime = 10 * time.Second
	// lockTime lets a probe of the lock, or the last command of a killed run, end.
	lockTime = 5 * time.Second
)

// Result is what a runner has done. It is the JSON output of an action.
type Result struct {
	HasChanged bool     `json:"changed"`  // in a dry run: the action would change something
	Commands   []string `json:"commands"` // without secrets; in a dry run they were only printed
	Messages   []string `json:"messages"`
	Warnings   []string `json:"warnings"`
}

// Runner carries out plans. A message that cannot be printed does not stop it, for example while packages are missing.
type Runner struct {
	Machine
	Result
	DryRun         bool
	Stdout, Stderr io.Writer
	// OnMessage is called with each message, and with each new reason of a wait.
	OnMessage func(string)
	lock      *os.File
}

// ErrInterrupted means that a signal has ended an action.
var ErrInterrupted = errors.New("stopped by a signal; to go on, repeat the command")

// ErrLocked means that another action runs on this node.
var ErrLocked = errors.New("another holdfast-cluster, or a program that it started, still runs")

// Lock allows one change at a time on this node, until this program ends. If it is killed, a program that it has
// started, such as apt, keeps the lock until that program ends.
func (r *Runner) Lock() error { return r.lockFile(state.LockFile, lockTime) }

func (r *Runner) lockFile(path string, limit time.Duration) error {
	file, err := flock.Open(path, limit)
	if errors.Is(err, flock.ErrLocked) {
		return fmt.Errorf("%w on %s; when that program has ended, repeat this command", ErrLocked, r.Node)
	} else if err == nil {
		r.lock = file
	}
	return err
}

// Say prints a message.
func (r *Runner) Say(message string) {
	r.Messages = append(r.Messages, message)
	r.print(message)
}

func (r *Runner) print(message string) {
	fmt.Fprintln(r.Stdout, message)
	if r.OnMessage != nil {
		r.OnMessage(message)
	}
}

// Warn prints a warning.
func (r *Runner) Warn(warning string) {
	r.Warnings = append(r.Warnings, warning)
	fmt.Fprintln(r.Stderr, "holdfast-cluster: warning: "+warning)
}

// Run carries out a plan. When ctx ends, it lets the present command finish, and returns [ErrInterrupted].
func (r *Runner) Run(ctx context.Context, p step.Plan) error {
	var reason string
	var since, printed time.Time
	for {
		s, rest := p.Next(r.Observe())
		switch p = rest; {
		case ctx.Err() != nil: // the signal may also have ended a program that the observation ran
			return ErrInterrupted
		case s == nil:
			return nil
		case s.Err != nil:
			return s.Err
		case s.Waiting == "":
			if err := r.apply(ctx, *s); err != nil && ctx.Err() == nil {
				return err
			}
			continue
		case r.DryRun:
			return fmt.Errorf("the action would have to wait: %s", s.Waiting)
		case s.Waiting != reason:
			reason, since, printed = s.Waiting, time.Now(), time.Now()
			r.print("waiting: " + reason)
		case time.Since(printed) >= reminderTime:
			printed = time.Now()
			fmt.Fprintf(r.Stdout, "waiting for %.0f s: %s\n", time.Since(since).Seconds(), reason)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pollPause):
		}
	}
}

func (r *Runner) apply(ctx context.Context, s step.Step) error {
	script := s.Script()
	if r.HasChanged = r.HasChanged || s.IsChange; script != "" {
		r.Commands = append(r.Commands, script)
	}
	var err error
	switch {
	case script != "" && r.DryRun:
		fmt.Fprintln(r.Stdout, script)
		return nil
	case s.Write != nil:
		err = write(*s.Write)
	case script != "":
		if result := r.changeWhenFree(ctx, s); !result.OK() && !s.MayFail {
			err = errors.New(strings.TrimSpace(script + " failed: " + result.Tail(20) + "\n" + s.Remedy))
		}
	case s.Warning != "":
		r.Warn(s.Warning)
	case s.Summary != "" && !r.HasChanged:
		s.Message = s.Summary + ": nothing to do"
	case s.Summary != "" && !r.DryRun:
		s.Message = s.Summary
	}
	if err == nil && s.Message != "" {
		r.Say(s.Message)
	}
	return err
}

// change runs a command that changes something. It goes on if this program is killed: its output goes to a file, because
// a closed pipe would end it.
func (r *Runner) change(c state.Command) state.Result {
	run := func(output io.Writer) int {
		p := program.Program{Stdout: output, Stderr: output}
		if r.lock != nil {
			p.Files = []*os.File{r.lock}
		}
		status, err := execute(c, changeTimeout, p)
		if err != nil {
			fmt.Fprint(output, err)
		}
		return status
	}
	output, err := os.CreateTemp("", "holdfast-cluster-")
	if err != nil { // the disk may be full, and the command may be the remedy
		var text strings.Builder
		status := run(&text)
		return state.Result{Stdout: text.String(), Status: status}
	}
	defer output.Close()
	_ = os.Remove(output.Name()) // a file that stays does no harm
	status := run(output)
	const tail = 64 << 10
	size, _ := output.Seek(0, io.SeekEnd) // after an error, the message only lacks the output
	text, _ := io.ReadAll(io.NewSectionReader(output, max(0, size-tail), tail))
	return state.Result{Stdout: string(text), Status: status}
}

func write(w step.Write) error {
	mode := os.FileMode(0o644)
	if w.IsPrivate {
		mode = 0o600
	}
	var owner *syscall.Stat_t
	if w.Group != "" {
		id, err := account.GroupID(w.Group)
		if err != nil {
			return err
		}
		mode, owner = 0o640, &syscall.Stat_t{Gid: uint32(id)}
	}
	err := atomicfile.Replace(w.Path, []byte(w.Text), mode, owner)
	if err != nil {
		return fmt.Errorf("could not write %s, and did not change it; solve the problem, and repeat this command: %w", w.Path, err)
	}
	// If the program is killed before this, the server is only restarted without need.
	return errors.Join(os.Chtimes(w.Path, time.Time{}, w.Modified), atomicfile.SyncDirectory(filepath.Dir(w.Path)))
}

// busyLimit is how long a command may wait for the lock of another program.
const busyLimit = 5 * time.Minute

// changeWhenFree runs the command of a step, and repeats it while it is busy.
func (r *Runner) changeWhenFree(ctx context.Context, s step.Step) state.Result {
	for begin, isFirst := time.Now(), true; ; isFirst = false {
		result := repeatLost(s.Command, r.change)
		if result.OK() || s.Busy == "" || !strings.Contains(result.Stdout, s.Busy) || time.Since(begin) > busyLimit {
			return result
		}
		if isFirst {
			_, holder, _ := strings.Cut(result.Stdout, s.Busy)
			holder, _, _ = strings.Cut(holder, "\n")
			r.print("waiting: " + s.Busy + holder)
		}
		select {
		case <-ctx.Done():
			return result
		case <-time.After(pollPause):
		}
	}
}
