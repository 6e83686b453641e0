package qb

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// How long send waits before it tries again, if the server is overloaded. libqb does not announce
// when the ring has space again.
const (
	firstPause   = time.Millisecond
	longestPause = 50 * time.Millisecond
)

// shm is the shared memory transport.
type shm struct {
	setup                    *net.UnixConn
	request, response, event *mapping
}

// newShm maps the three rings of a connection.
func newShm(setup *net.UnixConn, g handshakeResponse) (_ *shm, err error) {
	s := &shm{setup: setup}
	defer func() {
		if err != nil {
			s.release()
		}
	}()
	for _, r := range []struct {
		to      **mapping
		base    string
		pointer int
	}{{&s.request, g.request, offWrite}, {&s.response, g.response, offRead}, {&s.event, g.event, offRead}} {
		if *r.to, err = mapRing(r.base, g.limit, r.pointer); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// send puts a request on the ring and notifies the server. While the ring is full or the server
// asks its clients to pause, send waits, until ctx ends or lost is closed.
func (s *shm) send(ctx context.Context, message []byte, lost <-chan struct{}) error {
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := catchFault(func() error {
			if paused, err := s.request.isPaused(); err != nil {
				return err
			} else if paused {
				return errFull
			}
			return s.request.appendChunk(message)
		})
		if err == nil {
			return s.notifyServer(ctx)
		}
		if !errors.Is(err, errFull) {
			return err
		}
		if err := sleep(ctx, pause, lost); err != nil {
			return err
		}
	}
}

// notifyServer notifies the server of one request, with one byte on the socket. If ctx ends before
// that, it returns ErrAbandoned, because the request stays in the ring.
func (s *shm) notifyServer(ctx context.Context) error {
	err := withDeadline(ctx, s.setup.SetWriteDeadline, func() error {
		_, err := s.setup.Write([]byte{1})
		return err
	})
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w: %w", ErrAbandoned, err)
	}
	return err
}

// receive waits for the next response, until ctx ends or lost is closed. It still returns a
// response that arrived before the connection ended.
func (s *shm) receive(ctx context.Context, lost <-chan struct{}) (message []byte, err error) {
	semaphore := s.response.semaphore()
	waited := catchFault(func() error { return semaphore.wait(ctx, lost) })
	if errors.Is(waited, errInterrupted) {
		ok := false
		if err := catchFault(func() (err error) { ok, err = semaphore.tryWait(); return err }); err != nil || !ok {
			return nil, waited
		}
	} else if waited != nil {
		return nil, waited
	}
	err = catchFault(func() error { message, err = s.response.removeChunk(); return err })
	return message, err
}

// events passes events to deliver, until the server ends the connection or deliver returns false.
// It always returns an error. One byte on the socket can announce several events, so all available
// ones are read.
func (s *shm) events(deliver func([]byte) bool) error {
	notifications := make([]byte, 512)
	for {
		_, lost := s.setup.Read(notifications)
		for {
			message, err := s.nextEvent()
			if err != nil {
				return err
			}
			if message == nil {
				break
			}
			if !deliver(message) {
				return ErrClosed
			}
		}
		if lost != nil {
			return socketError(lost)
		}
	}
}

// nextEvent returns the next event, or nil if none has arrived.
func (s *shm) nextEvent() (message []byte, err error) {
	err = catchFault(func() error {
		ok, err := s.event.semaphore().tryWait()
		if err != nil || !ok {
			return err
		}
		message, err = s.event.removeChunk()
		return err
	})
	return message, err
}

// interrupt makes events return.
func (s *shm) interrupt() { _ = s.setup.SetDeadline(expiredDeadline()) }

// release unmaps the rings.
func (s *shm) release() {
	for _, m := range []*mapping{s.request, s.response, s.event} {
		if m != nil {
			m.unmap()
		}
	}
}

// sleep waits for d. It returns the cause of ctx if ctx ends first, or errInterrupted if lost is
// closed first.
func sleep(ctx context.Context, d time.Duration, lost <-chan struct{}) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-lost:
		return errInterrupted
	}
}
