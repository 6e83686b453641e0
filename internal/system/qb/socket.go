package qb

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The control file of a socket connection has a pair {int32 sent, int32 flow_control}
// for requests, responses and events (struct ipc_us_control in lib/ipc_socket.c).
const (
	controlSize     = 24
	controlRequest  = 0
	controlResponse = 8
	controlEvent    = 16
	controlPaused   = 4
)

// expiredDeadline returns a deadline that has expired.
func expiredDeadline() time.Time { return time.Unix(1, 0) }

// sockets is the datagram transport.
type sockets struct {
	setup                  *net.UnixConn
	control                []byte        // the mapped control file
	requestConn, eventConn *net.UnixConn // requests and responses; events
	limit                  int
	response               []byte // buffer of receive
}

// newSockets opens the sockets and the control file of a connection.
func newSockets(setup *net.UnixConn, g handshakeResponse) (_ *sockets, err error) {
	s := &sockets{setup: setup, limit: g.limit}
	defer func() {
		if err != nil {
			s.release()
		}
	}()
	if s.control, err = mapFile(g.request, controlSize); err != nil {
		return nil, err
	}
	if s.requestConn, err = dialDatagram(g.response+"-response", g.response+"-request", g.limit); err != nil {
		return nil, err
	}
	s.eventConn, err = dialDatagram(g.response+"-event", g.response+"-event-tx", g.limit)
	return s, err
}

// dialDatagram creates a datagram socket with the name local, and connects it to the name remote.
// The names are abstract, although they look like paths (libqb, set_sock_addr).
func dialDatagram(local, remote string, bufferSize int) (*net.UnixConn, error) {
	from, err := abstractAddress(local)
	if err != nil {
		return nil, err
	}
	to, err := abstractAddress(remote)
	if err != nil {
		return nil, err
	}
	c, err := net.DialUnix("unixgram", from, to)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(c.SetReadBuffer(bufferSize), c.SetWriteBuffer(bufferSize)); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// abstractAddress returns an address in the abstract namespace. libqb uses the full length of
// sun_path, so the name is padded with NULs (QB_SUN_LEN in lib/util_int.h). An empty or too long
// name is ErrMalformed.
func abstractAddress(name string) (*net.UnixAddr, error) {
	const longest = 107 // sun_path has 108 bytes; the first one is 0 in the abstract namespace
	if name == "" || len(name) >= longest || strings.ContainsRune(name, 0) {
		return nil, fmt.Errorf("%w: invalid socket name %q", ErrMalformed, name)
	}
	return &net.UnixAddr{Name: "@" + name + strings.Repeat("\x00", longest-len(name)), Net: "unixgram"}, nil
}

// counter returns the number at an offset of the control file.
func (s *sockets) counter(offset int) *int32 { return (*int32)(unsafe.Pointer(&s.control[offset])) }

// addToCounter changes a number of unread messages in the control file. It shows the server how
// slow its client is.
func (s *sockets) addToCounter(offset int, delta int32) error {
	return catchFault(func() error { atomic.AddInt32(s.counter(offset), delta); return nil })
}

// send sends a request. While the server asks its clients to pause, send waits, until ctx ends or
// lost is closed.
func (s *sockets) send(ctx context.Context, message []byte, lost <-chan struct{}) error {
	if len(message) > s.limit {
		return fmt.Errorf("%w: %d bytes, the limit is %d", ErrTooLarge, len(message), s.limit)
	}
	isPaused := func() (paused bool, err error) {
		err = catchFault(func() error {
			paused = atomic.LoadInt32(s.counter(controlRequest+controlPaused)) > 0
			return nil
		})
		return paused, err
	}
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		if paused, err := isPaused(); err != nil {
			return err
		} else if !paused {
			break
		}
		if err := sleep(ctx, pause, lost); err != nil {
			return err
		}
	}
	err := withDeadline(ctx, s.requestConn.SetWriteDeadline, func() error {
		_, err := s.requestConn.Write(message)
		return err
	})
	if err != nil {
		return err
	}
	return s.addToCounter(controlRequest, 1)
}

// receive waits for the next response, until ctx ends or lost is closed. It still returns a
// response that arrived before the connection ended.
func (s *sockets) receive(ctx context.Context, lost <-chan struct{}) ([]byte, error) {
	if s.response == nil {
		s.response = make([]byte, s.limit+1)
	}
	var n int
	err := errInterrupted
	select {
	case <-lost: // the expired deadline may have been reset
	default:
		err = withDeadline(ctx, s.requestConn.SetReadDeadline, func() (err error) {
			n, err = s.requestConn.Read(s.response)
			return err
		})
	}
	if errors.Is(err, errInterrupted) || errors.Is(err, os.ErrDeadlineExceeded) {
		if n, err = readArrived(s.requestConn, s.response); errors.Is(err, unix.EAGAIN) {
			return nil, errInterrupted
		}
	}
	if err != nil {
		return nil, err
	}
	return s.copyDatagram(s.response[:n], controlResponse)
}

// copyDatagram returns a copy of a received datagram, and decrements the number of unread messages,
// which is at the offset counter in the control file. A datagram above the limit is ErrMalformed.
func (s *sockets) copyDatagram(b []byte, counter int) ([]byte, error) {
	if len(b) > s.limit {
		return nil, fmt.Errorf("%w: the datagram has more than %d bytes", ErrMalformed, s.limit)
	}
	message := append(make([]byte, 0, len(b)), b...)
	return message, s.addToCounter(counter, -1)
}

// events passes events to deliver, until the server closes the setup socket or deliver returns
// false. It always returns an error.
func (s *sockets) events(deliver func([]byte) bool) error {
	lost := make(chan error, 1)
	go func() {
		_, err := s.setup.Read(make([]byte, 1))
		if err == nil {
			err = fmt.Errorf("%w: unexpected data on the setup socket", ErrMalformed)
		}
		lost <- socketError(err)
		_ = s.eventConn.SetReadDeadline(expiredDeadline())
	}()
	buffer := make([]byte, s.limit+1)
	next := s.eventConn.Read
	for {
		n, err := next(buffer)
		if errors.Is(err, os.ErrDeadlineExceeded) { // deliver the datagrams that have already arrived
			next = func(b []byte) (int, error) { return readArrived(s.eventConn, b) }
			continue
		}
		var message []byte
		if err == nil {
			message, err = s.copyDatagram(buffer[:n], controlEvent)
		}
		if err == nil && !deliver(message) {
			err = ErrClosed
		}
		if err != nil {
			_ = s.setup.SetReadDeadline(expiredDeadline())
			if end := <-lost; errors.Is(err, unix.EAGAIN) {
				return end
			}
			return socketError(err)
		}
	}
}

// interrupt makes events and receive return.
func (s *sockets) interrupt() {
	_ = s.setup.SetReadDeadline(expiredDeadline())
	_ = s.requestConn.SetDeadline(expiredDeadline())
}

// release closes the sockets and unmaps the control file.
func (s *sockets) release() {
	for _, c := range []*net.UnixConn{s.requestConn, s.eventConn} {
		if c != nil {
			c.Close()
		}
	}
	if s.control != nil {
		_ = unix.Munmap(s.control) // only fails if the memory is not mapped
	}
}

// readArrived reads a datagram that has already arrived, ignoring the deadline. It returns EAGAIN
// if there is none.
func readArrived(c *net.UnixConn, b []byte) (n int, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}
	if e := raw.Control(func(fd uintptr) { n, _, err = unix.Recvfrom(int(fd), b, unix.MSG_DONTWAIT) }); e != nil {
		return 0, e
	}
	return n, err
}

// withDeadline runs f, which reads or writes a socket, and makes it fail as soon as ctx ends. Then
// it returns the cause of ctx. set sets the deadline of the socket.
func withDeadline(ctx context.Context, set func(time.Time) error, f func() error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	fired := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(fired)
		_ = set(expiredDeadline())
	})
	err := f()
	if stop() {
		return err
	}
	<-fired
	if e := set(time.Time{}); err == nil {
		return e
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return context.Cause(ctx)
	}
	return err
}

// socketError converts the error of a closed socket to ErrDisconnected or ErrClosed, and an expired
// deadline to ErrClosed. It returns other errors unchanged.
func socketError(err error) error {
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, unix.ECONNRESET), errors.Is(err, unix.EPIPE),
		errors.Is(err, unix.ENOTCONN), errors.Is(err, unix.ECONNREFUSED):
		return ErrDisconnected
	case errors.Is(err, net.ErrClosed), errors.Is(err, os.ErrDeadlineExceeded):
		return ErrClosed
	}
	return err
}
