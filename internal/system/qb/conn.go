package qb

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"
)

// link is the transport of a connection. send and receive return errInterrupted when lost is
// closed; each is used by one goroutine at a time. events runs in its own goroutine until the
// connection ends, and returns the reason. interrupt makes events return. release frees all
// resources, after all other methods have returned.
type link interface {
	send(ctx context.Context, message []byte, lost <-chan struct{}) error
	receive(ctx context.Context, lost <-chan struct{}) ([]byte, error)
	events(deliver func([]byte) bool) error
	interrupt()
	release()
}

var (
	_ link = (*shm)(nil)
	_ link = (*sockets)(nil)
)

// Conn is a connection to a libqb service. It is safe for concurrent use. It must always be closed,
// even after an error.
type Conn struct {
	peer  Peer
	mode  Mode
	limit int
	rings []string // their names, in shared memory mode
	setup *net.UnixConn
	link  link
	queue *queue

	// Each mutex protects one direction of the link. Close locks them for ever.
	sending, receiving, requesting mutex

	once   sync.Once
	lost   chan struct{} // closed when the connection has ended
	err    error         // why; set before lost is closed
	closed chan struct{} // closed by Close
	reader chan struct{} // closed when no more events are received
	close  func()
}

// mutex is a mutex whose lock method can be interrupted.
type mutex chan struct{}

// lock waits for the mutex. It returns the cause of ctx when ctx ends, or ErrClosed when closed is
// closed.
func (t mutex) lock(ctx context.Context, closed <-chan struct{}) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-closed:
		return ErrClosed
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// unlock releases the mutex.
func (t mutex) unlock() { <-t }

// newConn creates a connection after the handshake, and starts to receive events. queueBytes is the
// maximum size of the unread events.
func newConn(setup *net.UnixConn, l link, g handshakeResponse, peer Peer, queueBytes int) *Conn {
	c := &Conn{
		peer: peer, mode: g.mode, limit: g.limit, rings: []string{g.request, g.response, g.event}, setup: setup, link: l, queue: newQueue(queueBytes),
		sending: make(mutex, 1), receiving: make(mutex, 1), requesting: make(mutex, 1),
		lost: make(chan struct{}), closed: make(chan struct{}), reader: make(chan struct{}),
	}
	c.close = sync.OnceFunc(c.shutDown)
	go c.receiveEvents()
	return c
}

// receiveEvents puts events into the queue with their time of arrival, until the connection ends.
// It does nothing else, so that the server only waits for a client if the queue is full.
func (c *Conn) receiveEvents() {
	defer close(c.reader)
	var malformed error
	err := c.link.events(func(b []byte) bool {
		received := time.Now()
		var data []byte
		if data, malformed = checkMessage(b); malformed != nil {
			return false
		}
		return c.queue.put(Event{Data: data, Received: received}, c.closed)
	})
	if malformed != nil {
		err = malformed
	}
	c.fail(err)
	c.queue.finish(c.err)
}

// fail ends the connection with an error. Only the first call counts.
func (c *Conn) fail(err error) {
	c.once.Do(func() {
		c.err = err
		close(c.lost)
		c.link.interrupt()
	})
}

// Peer returns the server process.
func (c *Conn) Peer() Peer { return c.peer }

// Mode returns the transport that the server chose.
func (c *Conn) Mode() Mode { return c.mode }

// MaxMessage returns the largest allowed message, in bytes.
func (c *Conn) MaxMessage() int { return c.limit }

// Stats returns counters of the received events.
func (c *Conn) Stats() Stats { return c.queue.snapshot() }

// Done returns a channel that is closed when the connection has ended. Err then returns the reason.
// Earlier events can still be read.
func (c *Conn) Done() <-chan struct{} { return c.lost }

// Err returns why the connection ended, or nil if it has not.
func (c *Conn) Err() error {
	select {
	case <-c.lost:
		return c.err
	default:
		return nil
	}
}

// Send sends a request. The request starts with a header of 16 bytes: int32 ID at 0, int32 size of
// the whole message at 8. While the server is overloaded, Send waits, at most until ctx ends. If
// ctx ends when the request is already in the shared memory, but the server is not notified yet,
// the connection ends with ErrAbandoned. Otherwise it stays usable.
func (c *Conn) Send(ctx context.Context, message []byte) error {
	if _, err := checkMessage(message); err != nil {
		return fmt.Errorf("send: %w", err)
	}
	if err := c.sending.lock(ctx, c.closed); err != nil {
		return err
	}
	defer c.sending.unlock()
	if err := c.Err(); err != nil {
		return err
	}
	return c.checkError(c.link.send(ctx, message, c.lost))
}

// Receive waits for the next response. Responses arrive in the order of the requests. If ctx ends
// first, Receive returns its cause, and the next call returns that response.
func (c *Conn) Receive(ctx context.Context) ([]byte, error) {
	if err := c.receiving.lock(ctx, c.closed); err != nil {
		return nil, err
	}
	defer c.receiving.unlock()
	b, err := c.link.receive(ctx, c.lost)
	if err == nil {
		b, err = checkMessage(b)
	}
	if err = c.checkError(err); err != nil {
		return nil, err
	}
	return b, nil
}

// Request sends a request and waits for its response. Use it for protocols whose responses do not
// identify the request. If ctx ends before the response, the connection ends with ErrAbandoned. Do
// not use Request and Receive on the same Conn.
func (c *Conn) Request(ctx context.Context, message []byte) ([]byte, error) {
	if err := c.requesting.lock(ctx, c.closed); err != nil {
		return nil, err
	}
	defer c.requesting.unlock()
	if err := c.Send(ctx, message); err != nil {
		return nil, err
	}
	b, err := c.Receive(ctx)
	if err != nil && ctx.Err() != nil {
		c.fail(fmt.Errorf("%w: %w", ErrAbandoned, context.Cause(ctx)))
	}
	return b, err
}

// checkError returns the error to report for an error of the link. If the error makes the
// connection unusable, checkError ends the connection.
func (c *Conn) checkError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errInterrupted), errors.Is(err, os.ErrDeadlineExceeded): // by fail
		return c.Err()
	}
	end := socketError(err)
	if errors.Is(end, ErrMalformed) || errors.Is(end, ErrDisconnected) || errors.Is(end, ErrAbandoned) {
		c.fail(end)
		return end
	}
	return err
}

// Event waits for the next event, until ctx ends. After the end of the connection it returns the
// remaining events, and then the reason.
func (c *Conn) Event(ctx context.Context) (Event, error) { return c.queue.get(ctx) }

// Close closes the connection. Waiting calls return ErrClosed, but Event first returns the events
// in the queue. Close always returns nil.
func (c *Conn) Close() error {
	c.close()
	return nil
}

// shutDown closes the connection and frees its memory, after all other calls have returned. If the
// server crashed, it also removes the server's rings.
func (c *Conn) shutDown() {
	c.fail(ErrClosed)
	close(c.closed)
	c.queue.finish(ErrClosed)
	<-c.reader
	// After this no goroutine uses the link, and no other one can start to.
	c.sending <- struct{}{}
	c.receiving <- struct{}{}
	c.link.release()
	c.setup.Close()
	if errors.Is(c.err, ErrDisconnected) && c.mode == SharedMemory {
		removeRings(c.peer.PID, c.rings)
	}
}
