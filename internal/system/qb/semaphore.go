package qb

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// waiter is one waiting thread in glibc's semaphore (struct new_sem). The low half of the word
	// is the value, the high half the number of waiting threads.
	waiter = uint64(1) << 32

	// maxAttempts is how often the word may change before a wait fails. With a correct
	// server the second attempt succeeds, because no other process decrements the
	// semaphores of the rings that this process reads.
	maxAttempts = 10_000

	// Operations of futex(2), without FUTEX_PRIVATE_FLAG: the word is shared.
	futexWait = 0
	futexWake = 1
)

// errInterrupted means that a wait was interrupted.
var errInterrupted = errors.New("interrupted")

// semaphore is a POSIX semaphore of glibc in shared memory. The code only works on 64-bit machines.
type semaphore struct{ state *uint64 }

// This does not compile on 32-bit machines, because their sem_t has another layout.
const _ = uint(unsafe.Sizeof(uintptr(0)) - 8)

// value returns the half of the word that has the semaphore's value. Futexes wait on this half.
func (s semaphore) value() *uint32 { return (*uint32)(unsafe.Pointer(s.state)) }

// tryWait decrements the semaphore without waiting. It returns false if the semaphore is zero.
func (s semaphore) tryWait() (bool, error) {
	for range maxAttempts {
		d := atomic.LoadUint64(s.state)
		if uint32(d) == 0 {
			return false, nil
		}
		if atomic.CompareAndSwapUint64(s.state, d, d-1) {
			return true, nil
		}
	}
	return false, fmt.Errorf("%w: the IPC server changes the semaphore in shared memory without a pause", ErrMalformed)
}

// post increments the semaphore, and wakes a waiting thread if there is one.
func (s semaphore) post() error {
	if atomic.AddUint64(s.state, 1)/waiter == 0 {
		return nil
	}
	return wake(s.value())
}

// wake wakes a thread that waits on a futex.
func wake(word *uint32) error {
	_, _, errno := unix.Syscall6(unix.SYS_FUTEX, uintptr(unsafe.Pointer(word)), futexWake, 1, 0, 0, 0)
	if errno != 0 {
		return fmt.Errorf("%w: wake a thread that waits for a semaphore: %w", ErrMalformed, errno)
	}
	return nil
}

// waitingThread is a thread that waits for a semaphore.
type waitingThread struct {
	stop atomic.Bool  // the thread must stop waiting
	id   atomic.Int32 // set when the thread starts to wait
}

// wait decrements the semaphore. If it is zero, wait blocks until it is not, until ctx ends (and
// returns its cause), or until lost is closed (and returns errInterrupted).
func (s semaphore) wait(ctx context.Context, lost <-chan struct{}) error {
	if ok, err := s.tryWait(); ok || err != nil {
		return err
	}
	var thread waitingThread
	finished, interruptEnded := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(interruptEnded)
		s.interrupt(ctx, lost, finished, &thread)
	}()
	err := catchFault(func() error { return s.block(&thread) })
	close(finished)
	<-interruptEnded // the memory may be unmapped as soon as we return
	if errors.Is(err, errInterrupted) && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// interrupt stops the thread of a wait when ctx ends or lost is closed. It returns when finished is
// closed. It wakes the thread repeatedly, because a wake before the thread blocks has no effect.
func (s semaphore) interrupt(ctx context.Context, lost, finished <-chan struct{}, thread *waitingThread) {
	select {
	case <-finished:
		return
	case <-ctx.Done():
	case <-lost:
	}
	thread.stop.Store(true)
	for {
		if wake(s.value()) != nil {
			// The server has truncated the memory, so a wake does not reach the thread. A signal
			// interrupts its wait. The Go runtime uses and ignores SIGURG.
			_ = unix.Tgkill(unix.Getpid(), int(thread.id.Load()), unix.SIGURG)
		}
		select {
		case <-finished:
			return
		case <-time.After(time.Millisecond):
		}
	}
}

// block decrements the semaphore, and waits while it is zero, in the same way as glibc's sem_wait.
// It returns errInterrupted if thread.stop is set.
func (s semaphore) block(thread *waitingThread) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	thread.id.Store(int32(unix.Gettid()))
	atomic.AddUint64(s.state, waiter)
	for range maxAttempts {
		if d := atomic.LoadUint64(s.state); uint32(d) > 0 {
			if atomic.CompareAndSwapUint64(s.state, d, d-1-waiter) {
				return nil
			}
			continue
		}
		if thread.stop.Load() {
			atomic.AddUint64(s.state, ^(waiter - 1))
			return errInterrupted
		}
		if err := s.park(&thread.stop); err != nil {
			return err
		}
	}
	atomic.AddUint64(s.state, ^(waiter - 1))
	return fmt.Errorf("%w: the IPC server wakes the reader of the shared memory again and again, but does not increment its semaphore", ErrMalformed)
}

// park blocks the thread until the value is not zero, another process wakes it, or stop is set.
func (s semaphore) park(stop *atomic.Bool) error {
	for !stop.Load() {
		_, _, errno := unix.Syscall6(unix.SYS_FUTEX, uintptr(unsafe.Pointer(s.value())), futexWait, 0, 0, 0, 0)
		switch errno {
		case 0, unix.EAGAIN:
			return nil
		case unix.EINTR: // signals of the Go runtime do not count as an attempt
		default:
			return fmt.Errorf("%w: wait for a semaphore: %w", ErrMalformed, errno)
		}
	}
	return nil
}
