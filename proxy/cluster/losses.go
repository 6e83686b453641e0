package cluster

import (
	"context"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// hangups notices that a server has closed a connection. An idle session waits for its client, and reads nothing from its
// server. One epoll instance for all connections costs nothing per command, unlike a second goroutine for each.
type hangups struct {
	fd   int
	file *os.File // lets Go's poller wait for fd
}

func newHangups() (hangups, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err == nil {
		err = unix.SetNonblock(fd, true)
	}
	if err != nil {
		return hangups{}, fmt.Errorf("create an epoll instance: %w", err)
	}
	return hangups{fd: fd, file: os.NewFile(uintptr(fd), "epoll")}, nil
}

// add reports the end of a socket once. Closing the socket removes it.
func (h hangups) add(socket net.Conn, key int32) error {
	conn, ok := socket.(syscall.Conn)
	if !ok {
		return syscall.ENOTSOCK
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	var added error
	err = raw.Control(func(fd uintptr) {
		added = unix.EpollCtl(h.fd, unix.EPOLL_CTL_ADD, int(fd), &unix.EpollEvent{Events: unix.EPOLLRDHUP | unix.EPOLLONESHOT, Fd: key})
	})
	return firstOf(err, added)
}

// follow calls notice for each ended socket, until the file is closed.
func (h hangups) follow(notice func(key int32)) {
	raw, err := h.file.SyscallConn()
	if err != nil {
		return
	}
	events := make([]unix.EpollEvent, 128)
	_ = raw.Read(func(uintptr) bool { // it only ends by Close
		for n := len(events); n == len(events); {
			n, _ = unix.EpollWait(h.fd, events, 0)
			for _, event := range events[:max(n, 0)] {
				notice(event.Fd)
			}
		}
		return false
	})
}

func (c *Cluster) noticeHangup(key int32) {
	c.mu.Lock()
	s := c.servers[key]
	c.mu.Unlock()
	if s == nil {
		return
	}
	if s.isLost.Store(true); s.onFate.Load() != nil {
		s.NoteLoss()
	}
}

// NoteLoss has the fate of a connection decided, which the server seems to have ended.
func (s *Server) NoteLoss() {
	c := s.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, isKnown := c.losses[s]; isKnown || s.Fate() != Undecided {
		return
	}
	now := time.Now()
	if fate := c.judge(s.origin, now, now); fate != Undecided {
		s.decide(fate)
		return
	}
	c.losses[s] = now
	select {
	case c.needsCheck <- struct{}{}:
	default:
	}
}

// update changes the evidence, and acts on it: it decides the fates of lost connections, and cuts those that are outdated.
func (c *Cluster) update(change func(*evidence)) {
	c.mu.Lock()
	before := c.evidence
	change(&c.evidence)
	now := time.Now()
	for s, lostAt := range c.losses {
		if fate := c.judge(s.origin, lostAt, now); fate != Undecided {
			s.decide(fate)
		}
	}
	isNew := c.node != before.node || c.signal != before.signal || !c.startedBy.Equal(before.startedBy)
	c.mu.Unlock()
	if isNew {
		c.cutIf(func(s *Server) Fate { return c.outdates(s.origin) })
	}
}

// cutIf cuts each connection for which judge returns a fate. It calls judge with the lock.
func (c *Cluster) cutIf(judge func(*Server) Fate) {
	var stale []*Server
	c.mu.Lock()
	for _, s := range c.servers {
		if fate := judge(s); fate != Undecided {
			s.decide(fate)
			stale = append(stale, s)
		}
	}
	c.mu.Unlock()
	for _, s := range stale {
		s.Cut()
	}
}

// decide needs the lock. The first fate stays.
func (s *Server) decide(fate Fate) {
	if s.Fate() != Undecided {
		return
	}
	delete(s.cluster.losses, s)
	s.isLost.Store(true)
	s.fate.Store(uint32(fate))
	close(s.isDecided)
	if notify := s.onFate.Load(); notify != nil {
		(*notify)()
	}
}

// Fate returns why the connection has ended.
func (s *Server) Fate() Fate { return Fate(s.fate.Load()) }

// OnFate sets a function that is called when the connection has ended, and its fate is decided. It must not block.
func (s *Server) OnFate(notify func()) {
	if s.onFate.Store(&notify); s.isLost.Load() {
		s.NoteLoss()
	}
}

// AwaitFate returns the fate of a lost connection; Undecided only if ctx ends.
func (s *Server) AwaitFate(ctx context.Context) Fate {
	s.NoteLoss()
	select {
	case <-s.isDecided:
	case <-ctx.Done():
	}
	return s.Fate()
}
