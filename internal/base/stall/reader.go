package stall

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// Reader reads a file again and again. Each read that a dead disk blocks costs a thread, so it begins none while one is blocked.
// The zero value is valid.
type Reader[T any] struct{ isReading atomic.Bool }

// Read is [Get] with a timeout. It fails at once while an earlier read has not returned.
func (r *Reader[T]) Read(path string, timeout time.Duration, read func() (T, error)) (T, error) {
	if r.isReading.Swap(true) {
		var none T
		return none, fmt.Errorf("the file system of %s still does not answer", path)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return Get(ctx, path, func() (T, error) {
		defer r.isReading.Store(false)
		return read()
	})
}
