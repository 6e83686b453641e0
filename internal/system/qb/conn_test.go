package qb

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestRequest(t *testing.T) {
	bothModes(t, func(t *testing.T, s *server) {
		c, p := s.dial(t, Dialer{})
		go p.echo()
		if c.Mode() != s.mode || c.MaxMessage() != s.limit || c.Peer().PID == 0 {
			t.Errorf("connected by %v with %d bytes to %+v", c.Mode(), c.MaxMessage(), c.Peer())
		}
		// With these sizes, messages wrap around the end of the ring at every position.
		for i := range int32(2000) {
			want := message(i, minMessage+int(i*37)%(s.limit-minMessage+1))
			got, err := c.Request(deadline(t, timeout), want)
			if err != nil {
				t.Fatalf("request %d of %d bytes: %v", i, len(want), err)
			}
			if !bytes.Equal(got, want) {
				t.Fatalf("the response to request %d of %d bytes is wrong", i, len(want))
			}
		}
	})
}

func TestConcurrentRequests(t *testing.T) {
	bothModes(t, func(t *testing.T, s *server) {
		c, p := s.dial(t, Dialer{})
		go p.echo()
		ctx := deadline(t, timeout)
		var wg sync.WaitGroup
		for g := range int32(8) {
			wg.Go(func() {
				for i := range int32(100) {
					want := message(g*1000+i, minMessage+int(i))
					if got, err := c.Request(ctx, want); err != nil || !bytes.Equal(got, want) {
						t.Errorf("request %d: %v", idOf(want), err)
						return
					}
				}
			})
		}
		wg.Wait()
	})
}

func TestEventsAreInOrder(t *testing.T) {
	bothModes(t, func(t *testing.T, s *server) {
		c, p := s.dial(t, Dialer{})
		const n = 3000
		before := time.Now() // the first event can arrive before this goroutine continues
		go func() {
			for i := range int32(n) {
				p.mustNotify(message(i, minMessage+int(i*13)%3000))
			}
		}()
		ctx := deadline(t, timeout)
		for i := range int32(n) {
			e, err := c.Event(ctx)
			if err != nil {
				t.Fatalf("event %d: %v", i, err)
			}
			if !bytes.Equal(e.Data, message(i, len(e.Data))) {
				t.Fatalf("event %d has wrong data", i)
			}
			if e.Received.Before(before) || e.Received.After(time.Now()) {
				t.Fatalf("event %d was received at %v, before the previous one at %v", i, e.Received, before)
			}
			before = e.Received
		}
		if got := c.Stats(); got.Events != n || got.Queued != 0 {
			t.Errorf("stats %+v", got)
		}
	})
}

// TestDeadline: when a call reaches its deadline, the connection stays usable.
func TestDeadline(t *testing.T) {
	bothModes(t, func(t *testing.T, s *server) {
		c, p := s.dial(t, Dialer{})
		for i := range int32(20) {
			if err := c.Send(deadline(t, timeout), message(i, 20)); err != nil {
				t.Fatal(err)
			}
			short := deadline(t, time.Duration(rand.IntN(3000))*time.Microsecond)
			if _, err := c.Receive(short); !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("receive without a response: %v", err)
			}
			if _, err := c.Event(short); !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("event without an event: %v", err)
			}
			answered := make(chan bool)
			go func() { answered <- p.respond(p.nextRequest()) }()
			if got, err := c.Receive(deadline(t, timeout)); err != nil || idOf(got) != i {
				t.Fatalf("the response after the deadline: %v", err)
			}
			<-answered
		}
		cancelled, cancel := context.WithCancelCause(t.Context())
		reason := errors.New("cancelled by the test")
		time.AfterFunc(time.Millisecond, func() { cancel(reason) })
		if _, err := c.Receive(cancelled); !errors.Is(err, reason) {
			t.Errorf("a cancelled receive returned %v", err)
		}
	})
}

func TestCancelledRequestEndsConnection(t *testing.T) {
	bothModes(t, func(t *testing.T, s *server) {
		c, p := s.dial(t, Dialer{})
		ctx, cancel := context.WithCancel(deadline(t, timeout))
		go func() { // on a slow machine, a short deadline could end before the request is sent
			defer cancel()
			p.nextRequest()
		}()
		if _, err := c.Request(ctx, message(1, 20)); !errors.Is(err, context.Canceled) {
			t.Errorf("a request without a response: %v", err)
		}
		if _, err := c.Request(deadline(t, timeout), message(2, 20)); !errors.Is(err, ErrAbandoned) {
			t.Errorf("the next request: %v", err)
		}
	})
}

// TestServerDisconnects: waiting calls end with an error, but events that were sent before can be
// read.
func TestServerDisconnects(t *testing.T) {
	bothModes(t, func(t *testing.T, s *server) {
		c, p := s.dial(t, Dialer{})
		for i := range int32(5) {
			p.mustNotify(message(i, 100))
		}
		if err := c.Send(deadline(t, timeout), message(1, 20)); err != nil {
			t.Fatal(err)
		}
		p.respond(p.nextRequest())
		waiting := make(chan error)
		if got, err := c.Receive(deadline(t, timeout)); err != nil || idOf(got) != 1 {
			t.Fatalf("a response: %v", err)
		}
		go func() {
			_, err := c.Receive(deadline(t, timeout))
			waiting <- err
		}()
		p.disconnect()
		if err := <-waiting; !errors.Is(err, ErrDisconnected) {
			t.Errorf("a waiting receive ended with %v", err)
		}
		<-c.Done()
		for i := range int32(5) {
			if e, err := c.Event(deadline(t, timeout)); err != nil || idOf(e.Data) != i {
				t.Errorf("event %d, which was sent before: %v", i, err)
			}
		}
		if _, err := c.Event(deadline(t, timeout)); !errors.Is(err, ErrDisconnected) {
			t.Errorf("after the last event: %v", err)
		}
		for name, err := range map[string]error{
			"send": c.Send(deadline(t, timeout), message(1, 20)), "err": c.Err(),
		} {
			if !errors.Is(err, ErrDisconnected) {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

// TestSlowReader: a server disconnects a client that does not read. The client still receives all
// sent events, and then the error.
func TestSlowReader(t *testing.T) {
	bothModes(t, func(t *testing.T, s *server) {
		c, p := s.dial(t, Dialer{QueueBytes: 10_000})
		sent := int32(0)
		for blocked := 0; blocked < 50; { // until the server cannot send any more
			switch err := p.notify(message(sent, 1000)); {
			case err == nil:
				sent, blocked = sent+1, 0
			case errors.Is(err, errFull):
				blocked++
				time.Sleep(time.Millisecond)
			default:
				t.Fatal(err)
			}
		}
		p.disconnect()
		if stats := c.Stats(); stats.Stalled == 0 || stats.Peak > 10_000 || stats.Queued != 10 {
			t.Errorf("a full queue: %+v", stats)
		}
		for i := range sent {
			e, err := c.Event(deadline(t, timeout))
			if err != nil || idOf(e.Data) != i {
				t.Fatalf("event %d of %d: %v", i, sent, err)
			}
		}
		if _, err := c.Event(deadline(t, timeout)); !errors.Is(err, ErrDisconnected) {
			t.Errorf("after the last of %d events: %v", sent, err)
		}
	})
}

// TestServerPausesClients: Send waits while the server asks its clients to pause.
func TestServerPausesClients(t *testing.T) {
	bothModes(t, func(t *testing.T, s *server) {
		c, p := s.dial(t, Dialer{})
		setPause := func(n uint32) {
			if p.request != nil {
				*p.request.field(offUser) = n
			} else {
				*p.counter(controlRequest + controlPaused) = int32(n)
			}
		}
		setPause(1)
		if err := c.Send(deadline(t, 20*time.Millisecond), message(1, 20)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("send during a pause: %v", err)
		}
		time.AfterFunc(20*time.Millisecond, func() { setPause(0) })
		go p.echo()
		if _, err := c.Request(deadline(t, timeout), message(1, 20)); err != nil {
			t.Errorf("request after the pause: %v", err)
		}
		if err := c.Send(t.Context(), message(1, s.limit+1)); !errors.Is(err, ErrTooLarge) {
			t.Errorf("a message above the limit: %v", err)
		}
		if _, err := c.Request(deadline(t, timeout), message(1, 20)); err != nil {
			t.Errorf("request after a message above the limit: %v", err)
		}
	})
}

func TestDialErrors(t *testing.T) {
	s := startServer(t, SharedMemory)
	d := Dialer{}
	s.refuse = unix.EACCES
	if _, err := d.Dial(deadline(t, timeout), s.name); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("a server that rejects the client: %v", err)
	}
	s.stop()
	if _, err := d.Dial(deadline(t, timeout), s.name); !errors.Is(err, unix.ECONNREFUSED) {
		t.Errorf("no server: %v", err)
	}
	strict := Dialer{Trust: TrustUIDs(4711)}
	s = startServer(t, SharedMemory)
	if _, err := strict.Dial(deadline(t, timeout), s.name); !errors.Is(err, ErrUntrusted) {
		t.Errorf("a server of another user: %v", err)
	}
	if _, err := d.Dial(deadline(t, timeout), "no\x00name"); !errors.Is(err, ErrMalformed) {
		t.Errorf("an invalid name: %v", err)
	}
}

func TestCloseEndsWaitingCalls(t *testing.T) {
	bothModes(t, func(t *testing.T, s *server) {
		for range 20 {
			c, _ := s.dial(t, Dialer{})
			ctx := deadline(t, timeout)
			var wg sync.WaitGroup
			for _, wait := range []func() error{
				func() error { _, err := c.Receive(ctx); return err },
				func() error { _, err := c.Receive(ctx); return err },
				func() error { _, err := c.Event(ctx); return err },
				func() error { <-c.Done(); return c.Err() },
			} {
				wg.Go(func() {
					if err := wait(); !errors.Is(err, ErrClosed) {
						t.Errorf("ended with %v", err)
					}
				})
			}
			time.Sleep(time.Duration(rand.IntN(500)) * time.Microsecond)
			wg.Go(func() { c.Close() })
			c.Close()
			wg.Wait()
			if err := c.Send(ctx, message(1, 20)); !errors.Is(err, ErrClosed) {
				t.Fatalf("send on a closed connection: %v", err)
			}
		}
	})
}
