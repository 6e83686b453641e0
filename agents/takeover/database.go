package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"holdfast/agents/internal/admission"
)

// queryTimeout limits a statement, which normally takes a millisecond.
const queryTimeout = 300 * time.Millisecond

// errNoConnection means that the server has not received the statement.
var errNoConnection = errors.New("connect to the server")

// database is the session of the service on the server of this node. It stays open, because clients use up all
// connections just when the server stalls.
type database struct {
	admission.Server

	mu     sync.Mutex // protects the fields below
	conn   *admission.Conn
	denied time.Time
}

// use calls do with the session, and limits its statements to timeout.
func (d *database) use(ctx context.Context, timeout time.Duration, do func(context.Context, *admission.Conn) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := d.connect(ctx); err != nil {
		return fmt.Errorf("%w: %w", errNoConnection, err)
	}
	err := do(ctx, d.conn)
	if err != nil && !admission.IsRefusal(err) {
		d.conn.Close()
		d.conn = nil
	}
	return err
}

// connect opens a session unless the last one still works.
func (d *database) connect(ctx context.Context) (err error) {
	if d.conn != nil {
		if d.conn.Renew(ctx) == nil {
			return nil
		}
		d.conn.Close()
		d.conn = nil
	}
	if time.Since(d.denied) < admission.DeniedPause {
		return errors.New("the server has denied the last login")
	}
	if d.conn, err = d.Open(ctx); admission.IsDenied(err) {
		d.denied = time.Now()
	}
	return err
}

// value returns the result of [admission.Conn.Value].
func (d *database) value(ctx context.Context, query string) (value string, err error) {
	err = d.use(ctx, queryTimeout, func(_ context.Context, conn *admission.Conn) error {
		value, err = conn.Value(query)
		return err
	})
	return value, err
}

// isReady reports whether the server accepts the statements of clients, which it does only in the primary component.
func (d *database) isReady(ctx context.Context) bool {
	value, _ := d.value(ctx, "SHOW GLOBAL STATUS LIKE 'wsrep_ready'") // "" after an error
	return value == "ON"
}

// readyChecks is the number of checks in a row after which a server that is ready should have reported its view.
const readyChecks = 3

// watchReady returns a channel that is closed when isReady has been true for readyChecks intervals. The checks end with ctx.
func watchReady(ctx context.Context, isReady func(context.Context) bool, interval time.Duration) <-chan struct{} {
	ready := make(chan struct{})
	go func() {
		for count := 0; count < readyChecks; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(interval):
			}
			if count++; !isReady(ctx) {
				count = 0
			}
		}
		close(ready)
	}()
	return ready
}
