package pacemaker

import (
	"context"
	"errors"
	"fmt"
	"io"

	"holdfast/internal/base/program"
)

// runCommand runs one of Pacemaker's tools and returns its standard output. If the tool fails, the
// error has its standard error. When ctx ends, the tool and its child processes are killed.
func runCommand(ctx context.Context, name string, args ...string) ([]byte, error) {
	return runWithInput(ctx, nil, name, args...)
}

// runWithInput is runCommand with a standard input.
func runWithInput(ctx context.Context, input io.Reader, name string, args ...string) ([]byte, error) {
	tool := program.Tool(name, args...)
	tool.Stdin, tool.StopsChildren = input, true
	out, err := tool.Run(ctx)
	if errors.Is(err, program.ErrNotFound) {
		err = fmt.Errorf("%s is not installed; install pacemaker and pacemaker-cli-utils: %w", name, program.ErrNotFound)
	}
	if err != nil {
		return nil, err
	}
	return []byte(out), nil
}

// startDetached starts a tool in the background.
func startDetached(name string, args ...string) error { return program.Tool(name, args...).Detach() }
