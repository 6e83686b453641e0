package qb

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// timeout is the longest time that any step of these tests may take on a busy machine.
const timeout = 30 * time.Second

// server is a simulated libqb server, with real shared memory and real sockets. The tests with the
// tag lab use libqb itself.
type server struct {
	t        testing.TB
	name     string
	mode     Mode
	limit    int
	refuse   unix.Errno // the error for new connections
	listener *net.UnixListener
	peers    chan *peer
	wg       sync.WaitGroup
}

var serial atomic.Int64

// startServer starts a server, which stops at the end of the test.
func startServer(t testing.TB, mode Mode) *server {
	t.Helper()
	s := &server{
		t: t, mode: mode, limit: 16 << 10, peers: make(chan *peer, 16),
		name: fmt.Sprintf("holdfast-test-%d-%d", os.Getpid(), serial.Add(1)),
	}
	s.listen()
	t.Cleanup(s.stop)
	return s
}

// listen starts to accept clients.
func (s *server) listen() {
	s.t.Helper()
	address, err := abstractAddress(s.name)
	if err != nil {
		s.t.Fatal(err)
	}
	address.Net = "unix"
	if s.listener, err = net.ListenUnix("unix", address); err != nil {
		s.t.Fatal(err)
	}
	s.wg.Go(func() { s.accept(s.listener) })
}

// stop stops accepting clients. Existing connections stay open.
func (s *server) stop() {
	s.listener.Close()
	s.wg.Wait()
}

// accept does the handshake with each client, and sends the server's end of the connection to
// s.peers.
func (s *server) accept(l *net.UnixListener) {
	for {
		setup, err := l.AcceptUnix()
		if err != nil {
			return
		}
		p, err := s.handshake(setup)
		if err != nil {
			if !errors.Is(err, io.EOF) { // the client disconnected
				s.t.Errorf("test server: %v", err)
			}
			setup.Close()
			continue
		}
		s.peers <- p
	}
}

// peer is the server's end of one connection.
type peer struct {
	t                        testing.TB
	setup                    *net.UnixConn
	base                     string
	request, response, event *mapping // shared memory
	control                  []byte   // sockets
	requests, events         *net.UnixConn
	buffer                   []byte // for nextRequest
	once                     sync.Once
}

// handshake creates the rings or sockets of a connection, and answers the client.
func (s *server) handshake(setup *net.UnixConn) (*peer, error) {
	var hello [requestSize]byte
	if _, err := io.ReadFull(setup, hello[:]); err != nil {
		return nil, err
	}
	directory, err := os.MkdirTemp(sharedMemory, "qb-test-")
	if err != nil {
		return nil, err
	}
	s.t.Cleanup(func() { os.RemoveAll(directory) })
	p := &peer{t: s.t, setup: setup, base: filepath.Join(directory, "qb")}
	s.t.Cleanup(p.close)
	answer := make([]byte, responseSize)
	id := int32(idAuthenticate)
	binary.NativeEndian.PutUint32(answer[0:], uint32(id))
	binary.NativeEndian.PutUint32(answer[8:], responseSize)
	binary.NativeEndian.PutUint32(answer[16:], uint32(-int32(s.refuse)))
	binary.NativeEndian.PutUint32(answer[24:], uint32(s.mode))
	binary.NativeEndian.PutUint32(answer[28:], uint32(s.limit))
	names := []string{p.base + "-request-x", p.base + "-response-x", p.base + "-event-x"}
	if s.mode == Socket {
		names = []string{p.base + "-control", p.base}
		err = p.openSockets(s.limit)
	} else {
		err = p.createRings(names, s.limit)
	}
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		copy(answer[40+i*pathSize:], name)
	}
	_, err = setup.Write(answer)
	return p, err
}

func (p *peer) createRings(names []string, limit int) (err error) {
	for i, r := range []struct {
		to      **mapping
		pointer int
	}{{&p.request, offRead}, {&p.response, offWrite}, {&p.event, offWrite}} {
		page := os.Getpagesize()
		size := (limit + chunkMargin + 1 + page - 1) / page * page
		head := make([]byte, 8252)
		binary.NativeEndian.PutUint32(head[offWords:], uint32(size/4))
		copy(head[12:], names[i]+"-header")
		copy(head[4108:], names[i]+"-data")
		binary.NativeEndian.PutUint32(head[offSemaphore+8:], 128) // shared
		if err := os.WriteFile(names[i]+"-header", head, 0o600); err != nil {
			return err
		}
		if err := os.WriteFile(names[i]+"-data", make([]byte, size), 0o600); err != nil {
			return err
		}
		if *r.to, err = mapRing(names[i], limit, r.pointer); err != nil {
			return err
		}
	}
	return nil
}

func (p *peer) openSockets(limit int) (err error) {
	if err := os.WriteFile(p.base+"-control", make([]byte, controlSize), 0o600); err != nil {
		return err
	}
	if p.control, err = mapFile(p.base+"-control", controlSize); err != nil {
		return err
	}
	for _, s := range []struct {
		to   **net.UnixConn
		name string
	}{{&p.requests, "-request"}, {&p.events, "-event-tx"}} {
		address, err := abstractAddress(p.base + s.name)
		if err != nil {
			return err
		}
		if *s.to, err = net.ListenUnixgram("unixgram", address); err != nil {
			return err
		}
		if err := errors.Join((*s.to).SetReadBuffer(limit), (*s.to).SetWriteBuffer(limit)); err != nil {
			return err
		}
	}
	return nil
}

// nextRequest returns the next request, or nil if the client has disconnected. The next call
// overwrites the result.
func (p *peer) nextRequest() []byte {
	if p.request == nil {
		if p.buffer == nil {
			p.buffer = make([]byte, 1<<20)
		}
		n, err := p.requests.Read(p.buffer)
		if err != nil {
			return nil
		}
		atomic.AddInt32(p.counter(controlRequest), -1)
		return p.buffer[:n]
	}
	if _, err := io.ReadFull(p.setup, make([]byte, 1)); err != nil {
		return nil
	}
	if ok, err := p.request.semaphore().tryWait(); !ok || err != nil {
		p.t.Errorf("test server: a notification without a request (%v)", err)
		return nil
	}
	b, err := p.request.removeChunk()
	if err != nil {
		p.t.Errorf("test server: read a request: %v", err)
	}
	return b
}

// counter returns the number at an offset of the control file.
func (p *peer) counter(offset int) *int32 { return (&sockets{control: p.control}).counter(offset) }

// respond sends a response. It returns false if the client has disconnected.
func (p *peer) respond(b []byte) bool {
	if p.response != nil {
		return p.append(p.response, b)
	}
	atomic.AddInt32(p.counter(controlResponse), 1)
	return p.sendDatagram(p.requests, "-response", b) == nil
}

// append adds a message to a ring. While the ring is full, it waits. It returns false after an
// error.
func (p *peer) append(m *mapping, b []byte) bool {
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(100 * time.Microsecond) {
		err := m.appendChunk(b)
		if err == nil {
			return true
		}
		if !errors.Is(err, errFull) {
			p.t.Errorf("test server: %v", err)
			return false
		}
	}
	return false
}

// notify sends an event. It returns errFull if there is no space.
func (p *peer) notify(b []byte) error {
	if p.event == nil {
		if err := p.events.SetWriteDeadline(time.Now().Add(20 * time.Millisecond)); err != nil {
			return err
		}
		err := p.sendDatagram(p.events, "-event", b)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return errFull
		}
		return err
	}
	if err := p.event.appendChunk(b); err != nil {
		return err
	}
	_, err := p.setup.Write([]byte{0})
	return err
}

// sendDatagram sends a message to the socket of the client with this suffix.
func (p *peer) sendDatagram(c *net.UnixConn, suffix string, b []byte) error {
	to, err := abstractAddress(p.base + suffix)
	if err != nil {
		return err
	}
	_, err = c.WriteToUnix(b, to)
	return err
}

// mustNotify sends an event. While there is no space, it waits.
func (p *peer) mustNotify(b []byte) {
	p.t.Helper()
	for end := time.Now().Add(timeout); ; time.Sleep(100 * time.Microsecond) {
		err := p.notify(b)
		if err == nil {
			return
		}
		if !errors.Is(err, errFull) || time.Now().After(end) {
			p.t.Fatalf("test server: notify: %v", err)
		}
	}
}

// disconnect ends the connection like a server that stops or disconnects a client: it closes the
// sockets, but keeps the rings.
func (p *peer) disconnect() {
	p.setup.Close()
	for _, c := range []*net.UnixConn{p.requests, p.events} {
		if c != nil {
			c.Close()
		}
	}
}

// close ends the connection and unmaps the rings.
func (p *peer) close() {
	p.once.Do(func() {
		p.disconnect()
		for _, m := range []*mapping{p.request, p.response, p.event} {
			if m != nil {
				m.unmap()
			}
		}
	})
}

// echo answers every request with the same message until the client disconnects.
func (p *peer) echo() {
	for b := p.nextRequest(); b != nil; b = p.nextRequest() {
		if !p.respond(b) {
			return
		}
	}
}

// dial connects a client, and returns both ends of the connection.
func (s *server) dial(t testing.TB, d Dialer) (*Conn, *peer) {
	t.Helper()
	ctx := deadline(t, timeout)
	c, err := d.Dial(ctx, s.name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	select {
	case p := <-s.peers:
		return c, p
	case <-ctx.Done():
		t.Fatal("the server did not accept")
		return nil, nil
	}
}

// message returns a message with an ID and a size. Its bytes depend on the ID.
func message(id int32, size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(i + int(id))
	}
	binary.NativeEndian.PutUint64(b, uint64(uint32(id)))
	binary.NativeEndian.PutUint64(b[8:], uint64(uint32(size)))
	return b
}

// idOf returns the ID in the header of a message.
func idOf(b []byte) int32 { return int32(binary.NativeEndian.Uint32(b)) }

// deadline returns a context that ends after d, or at the end of the test.
func deadline(t testing.TB, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// bothModes runs a test for each transport.
func bothModes(t *testing.T, test func(t *testing.T, s *server)) {
	for _, mode := range []Mode{SharedMemory, Socket} {
		t.Run(mode.String(), func(t *testing.T) { test(t, startServer(t, mode)) })
	}
}
