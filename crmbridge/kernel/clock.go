package kernel

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Clock is the state of this node's clock.
type Clock struct {
	// Synchronized means that a time service keeps the clock synchronised (STA_UNSYNC is not set).
	Synchronized bool
	// MaxError is the maximum error of the clock, and Error the estimated one. They are only valid
	// if Synchronized is true.
	MaxError, Error time.Duration
}

// ReadClock reads the state of the clock with adjtimex(2).
func ReadClock() (Clock, error) {
	var t unix.Timex
	state, err := unix.Adjtimex(&t)
	if err != nil {
		return Clock{}, fmt.Errorf("read whether the clock is synchronised: %w", err)
	}
	return Clock{
		Synchronized: state != unix.TIME_ERROR && t.Status&unix.STA_UNSYNC == 0,
		MaxError:     time.Duration(t.Maxerror) * time.Microsecond,
		Error:        time.Duration(t.Esterror) * time.Microsecond,
	}, nil
}

// Uptime returns CLOCK_MONOTONIC: the time since the boot without suspension. It does not change
// when the clock is set. The journal and systemd use the same clock.
func Uptime() (time.Duration, error) {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		return 0, fmt.Errorf("read the monotonic clock: %w", err)
	}
	return time.Duration(t.Nano()), nil
}

// ClockStep is a change of the wall clock, for example by an administrator.
type ClockStep struct {
	Received time.Time     // by the new time
	By       time.Duration // how far the clock was set; positive: forwards
}

// ClockStepFollower receives steps of the wall clock.
type ClockStepFollower struct {
	timer  *os.File
	offset time.Duration // of the clock from the monotonic one
}

// FollowClockSteps starts to follow the wall clock. It uses a timer that never expires, and that
// the kernel cancels when the clock is set (TFD_TIMER_CANCEL_ON_SET).
func FollowClockSteps() (*ClockStepFollower, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_REALTIME, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("cannot detect changes of the clock: %w", err)
	}
	s := &ClockStepFollower{timer: os.NewFile(uintptr(fd), "timerfd")}
	if err := s.arm(); err != nil {
		s.timer.Close()
		return nil, fmt.Errorf("cannot detect changes of the clock: %w", err)
	}
	return s, nil
}

// arm sets the timer, and stores the current difference between wall clock and monotonic clock.
func (s *ClockStepFollower) arm() error {
	raw, err := s.timer.SyscallConn()
	if err != nil {
		return err
	}
	never := unix.ItimerSpec{Value: unix.Timespec{Sec: math.MaxInt32 << 16}}
	var set error
	if err := raw.Control(func(fd uintptr) {
		set = unix.TimerfdSettime(int(fd), unix.TFD_TIMER_ABSTIME|unix.TFD_TIMER_CANCEL_ON_SET, &never, nil)
	}); err != nil {
		return err
	}
	s.offset, err = clockOffset()
	// A step between two of these calls is reported late, with the next one.
	return errors.Join(set, err)
}

// Next waits for the next step of the clock. It returns the cause of ctx when ctx ends.
func (s *ClockStepFollower) Next(ctx context.Context) (ClockStep, error) {
	if err := s.wait(ctx); err != nil {
		return ClockStep{}, err
	}
	before := s.offset
	if err := s.arm(); err != nil {
		return ClockStep{}, fmt.Errorf("cannot detect changes of the clock: %w", err)
	}
	return ClockStep{Received: time.Now(), By: s.offset - before}, nil
}

// wait returns nil when the kernel cancels the timer because the clock was set, or the cause of ctx
// when ctx ends.
func (s *ClockStepFollower) wait(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() { _ = s.timer.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	var expirations [8]byte
	_, err := s.timer.Read(expirations[:])
	switch {
	case errors.Is(err, unix.ECANCELED):
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err == nil:
		return errors.New("cannot detect changes of the clock: the kernel timer that detects them expired unexpectedly")
	}
	return fmt.Errorf("cannot detect changes of the clock: %w", err)
}

// Close closes the timer.
func (s *ClockStepFollower) Close() error { return s.timer.Close() }

// clockOffset returns the wall clock, as time since 1970, minus the monotonic clock.
func clockOffset() (time.Duration, error) {
	up, err := Uptime()
	return time.Duration(time.Now().UnixNano()) - up, err
}
