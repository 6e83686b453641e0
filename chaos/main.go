package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"

	"holdfast/internal/base/cli"
)

func main() {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	os.Exit(command(os.Args[1:], os.Getenv, os.Stdout, os.Stderr, signals))
}

// command executes the subcommand in args, prints its error to stderr, and returns the exit status.
func command(args []string, getenv func(string) string, stdout, stderr io.Writer, signals <-chan os.Signal) int {
	root := newCommand(environment{args: args, getenv: getenv, stop: watchSignals(signals)})
	return cli.Run(context.Background(), root, args, stdout, stderr)
}

// stopSignals are two contexts. The first signal ends graceful, so that the run undoes the fault and verifies the
// rows. The second signal ends immediate.
type stopSignals struct {
	graceful, immediate context.Context
}

// watchSignals returns contexts that end with the first and the second value from signals.
func watchSignals(signals <-chan os.Signal) stopSignals {
	immediate, cancelImmediate := context.WithCancelCause(context.Background())
	graceful, cancelGraceful := context.WithCancelCause(immediate)
	stopped := errors.New("stopped by a signal before the run was over")
	go func() {
		<-signals
		cancelGraceful(stopped)
		<-signals
		cancelImmediate(stopped)
	}()
	return stopSignals{graceful: graceful, immediate: immediate}
}
