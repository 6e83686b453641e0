// Package stall keeps a frozen file system or a dead disk from blocking a program.
package stall

import (
	"context"
	"fmt"
	"os"
)

// Get calls do and returns its result, or an error when ctx ends: a frozen file system
// or a dead disk never answers. path is for the error message.
//
// After the error, do goes on in its goroutine. A blocked read ends with this process. A blocked
// write keeps the process from ending until the file system answers. So monitor and stop only read
// files in datadir.
func Get[T any](ctx context.Context, path string, do func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := do()
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		var none T
		return none, fmt.Errorf("the file system of %s does not answer: %w", path, ctx.Err())
	}
}

// Do is [Get] for a function without a result.
func Do(ctx context.Context, path string, do func() error) error {
	_, err := Get(ctx, path, func() (struct{}, error) { return struct{}{}, do() })
	return err
}

// ReadFile is [os.ReadFile] within [Get].
func ReadFile(ctx context.Context, path string) ([]byte, error) {
	return Get(ctx, path, func() ([]byte, error) { return os.ReadFile(path) })
}
