package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"holdfast/internal/base/program"
)

// answer is what restic has written.
type answer struct {
	output   string
	messages []string // the lines of standard error
}

// mentions reports whether one of the messages contains a text. Warnings can come before the cause of a failure.
func (a answer) mentions(text string) bool {
	return slices.ContainsFunc(a.messages, func(line string) bool { return strings.Contains(line, text) })
}

// restic runs restic with these arguments, for as long as it makes progress.
func (s Store) restic(ctx context.Context, args ...string) (answer, error) {
	return s.run(ctx, program.Program{Command: args})
}

// run is restic for a program with more than arguments. Its Command lacks the name of restic.
func (s Store) run(ctx context.Context, p program.Program) (answer, error) {
	command, known := p.Command[0], s.currentSession()
	if err := known.recentFailure(); err != nil {
		return answer{}, err
	}
	p.Command = append(slices.Clip(p.Command), s.connections(command)...)
	a, err := s.runWatched(ctx, p, func(ctx context.Context, r *process) error { return s.watch(ctx, command, r) })
	known.isReached = err == nil || a.mentions(noLockMessage)
	if failure, ok := errors.AsType[accessError](err); ok {
		known.setFailure(failure)
	}
	return a, err
}

// connections returns the option for the number of requests that a command sends at the same time; restic's default is 5.
// Each snapshot and each index is a small file, so the commands that read them all mostly wait for round trips. The
// commands that move data are limited by the link, and need a temporary file or a buffer for each connection.
func (s Store) connections(command string) []string {
	count := map[string]string{"snapshots": "64", "list": "64", "ls": "64", "forget": "64", "prune": "16"}[command]
	if count == "" {
		return nil
	}
	backend, _, _ := strings.Cut(s.Location(), ":")
	if backend == "" || strings.Contains(backend, "/") {
		backend = "local"
	}
	return []string{"--option", backend + ".connections=" + count}
}

// runWatched runs restic, and calls watch meanwhile. If watch returns an error, restic is killed. The context of watch
// ends with restic.
func (s Store) runWatched(ctx context.Context, p program.Program, watch func(context.Context, *process) error) (a answer, err error) {
	release, err := s.announce(ctx, p)
	if err != nil {
		return a, err
	}
	defer release()
	running, stop := context.WithCancel(ctx)
	defer stop()
	r, verdict := &process{pause: s.currentSession().pause}, make(chan error, 1)
	// SIGINT lets restic remove its lock from the repository.
	p.Command, p.Env, p.Stop = append([]string{"restic"}, p.Command...), s.Environment, syscall.SIGINT
	p.OnLine = func(line string) {
		a.messages = append(a.messages, line)
		r.addMessage(line)
	}
	p.OnStart = func(pid int) {
		r.pid = pid
		go func() {
			err := watch(running, r)
			if err != nil && running.Err() == nil {
				// After SIGINT, restic would wait for the store again, and leave its ssh behind.
				_ = syscall.Kill(-pid, syscall.SIGKILL) // it may have ended
				verdict <- err
			}
			close(verdict)
		}()
	}
	a.output, err = s.Run(ctx, p)
	if stop(); r.pid != 0 {
		if cause := <-verdict; cause != nil && err != nil {
			return a, cause
		}
	}
	isCause := func(line string) bool {
		return strings.Contains(line, "Fatal: ") || strings.Contains(line, lockMessage)
	}
	if i := slices.IndexFunc(a.messages, isCause); err != nil && i > 0 && !strings.Contains(err.Error(), a.messages[i]) {
		if cause := program.Error(ctx, "restic", err, a.messages[i]); ctx.Err() == nil && cause.Error() != err.Error() {
			err = fmt.Errorf("%w; %w", err, cause)
		}
	}
	return a, err
}
