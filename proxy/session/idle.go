package session

import (
	"errors"
	"os"
	"sync"
	"time"

	"holdfast/proxy/cluster"
)

// idleWait lets another goroutine interrupt a session while it waits for a command, and never in the middle of one.
type idleWait struct {
	mu                 sync.Mutex
	isWaiting, isWoken bool
}

// wake makes an idle session look at its server. Any goroutine may call it.
func (s *Session) wake() {
	s.idle.mu.Lock()
	defer s.idle.mu.Unlock()
	if s.idle.isWaiting {
		s.idle.isWoken = true
		_ = s.socket.SetReadDeadline(time.Now()) // a closed socket also ends the wait
	}
}

func (s *Session) setWaiting(isWaiting bool) (wasWoken bool) {
	s.idle.mu.Lock()
	defer s.idle.mu.Unlock()
	wasWoken, s.idle.isWaiting, s.idle.isWoken = s.idle.isWoken, isWaiting, false
	if wasWoken {
		_ = s.socket.SetReadDeadline(time.Time{}) // an error also fails the next read
	}
	return wasWoken
}

// awaitCommand waits until a command begins to arrive. If the session cannot go on, it ends at once, as a direct one would.
func (s *Session) awaitCommand() error {
	for s.idleSince = time.Now(); ; {
		s.setWaiting(true)
		err := s.awaitClient()
		if wasWoken := s.setWaiting(false); !wasWoken || !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
	}
}

func (s *Session) awaitClient() error {
	if s.proxy.isStopping.Load() {
		return errClientGone
	}
	fate := s.server.Fate()
	if fate == cluster.Undecided {
		return s.client.Await()
	}
	// The session has no server until its next command, so the proxy keeps the server's timeouts.
	left := idleLimit(&s.state) - time.Since(s.idleSince)
	if fate == cluster.Ended || left <= 0 {
		return &endError{reason: endedByServer}
	}
	if why := s.proxy.pinOf(s.pins.Load()); why != "" {
		return &endError{reason: why}
	}
	defer time.AfterFunc(left, s.wake).Stop()
	return s.client.Await()
}
