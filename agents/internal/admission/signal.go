package admission

import (
	"context"
	"fmt"

	"holdfast/agents/internal/lease"
	"holdfast/internal/rules/movesignal"
)

// leavingLock is locked by an action that may end sessions of an address for writing. It ends with the process, so a
// signal [movesignal.Leaving] without it is left over.
const leavingLock = "leaving"

// LockLeaving keeps [Conn.SignalServing] from undoing [Conn.SignalLeaving], until unlock is called or the process ends.
func (s Server) LockLeaving(ctx context.Context) (unlock func()) {
	// The stop of another address may have the lock for its whole drain.
	ctx, cancel := context.WithTimeout(ctx, stallPatience)
	defer cancel()
	return lease.Lock(ctx, s.path(leavingLock))
}

// SignalLeaving tells holdfast-proxy that the sessions which end from now on are lost to a move.
func (c *Conn) SignalLeaving() error { return c.signal(movesignal.Leaving) }

// SignalServing gives the server a signal of [movesignal.Serving] if it has none, unless the node is leaving. It returns
// the last such signal, which the caller passes as last in its next call; "" at first. After a move that has not ended all
// sessions, the server gets that signal back, because a new one would make the proxy cut the remaining sessions.
// The caller must have the lock.
func (c *Conn) SignalServing(last movesignal.Signal) (movesignal.Signal, error) {
	text, err := c.Value("SELECT @@global." + movesignal.Variable)
	if err != nil {
		return last, fmt.Errorf("read the signal for holdfast-proxy: %w", err)
	}
	present := movesignal.Signal(text)
	if present.IsServing() {
		return present, nil
	}
	if present != movesignal.Leaving { // the server has restarted
		last = ""
	}
	unlock, isLocked := lease.TryLock(c.server.path(leavingLock))
	if !isLocked {
		return last, nil
	}
	defer unlock()
	if c.server.IsFormerWriter() { // EndWriterSessions sets the next signal
		return last, nil
	}
	if last == "" {
		last = movesignal.Serving()
	}
	return last, c.signal(last)
}

func (c *Conn) signal(s movesignal.Signal) error {
	if _, err := c.Query(s.Statement()); err != nil {
		return fmt.Errorf("set the signal for holdfast-proxy: %w", err)
	}
	return nil
}

// UnlessRefusal returns nil if the server has refused a signal. Clients must move also without it.
func UnlessRefusal(err error) error {
	if IsRefusal(err) {
		return nil
	}
	return err
}
