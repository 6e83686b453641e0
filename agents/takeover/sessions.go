package main

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/floating"
	"holdfast/agents/internal/servicelog"
	"holdfast/agents/takeover/decide"
	"holdfast/internal/rules/movesignal"
)

const (
	// catchUpTimeout limits a causal read. Galera ends it after 30 s.
	catchUpTimeout = 35 * time.Second
	// listenPoll is the time between two attempts to connect to a server that starts.
	listenPoll = 50 * time.Millisecond
	// The server applies nothing while read_only waits for a long write, so that wait is short and rare.
	readOnlyPatience, readOnlyPause = 200 * time.Millisecond, 3 * time.Second
)

// sessionKeeper keeps the sessions of the server in line with the addresses of this node. The agent does that when it
// changes an address, but a server can also start, catch up, or answer again. The keeper runs beside the event loop, which
// must not wait for the server.
type sessionKeeper struct {
	database      *database
	configuration atomic.Pointer[floating.Configuration] // nil before the first CIB
	hasServer     atomic.Bool                            // a server has reported a view, and still runs
	isStarting    bool                                   // it did not listen yet at the last check
	requests      chan chan struct{}                     // each is closed after the next check
	signal        movesignal.Signal                      // the last one with which the server has served
	readOnlyAfter time.Time                              // the next attempt to make the server read-only
	problem       servicelog.LastMessage
}

// check returns when the keeper has checked the sessions, or after timeout.
func (k *sessionKeeper) check(timeout time.Duration) {
	done, limit := make(chan struct{}), time.After(timeout)
	select {
	case k.requests <- done:
	case <-limit:
		return
	}
	select {
	case <-done:
	case <-limit:
	}
}

// run checks the sessions each second, and on request, until ctx ends.
func (k *sessionKeeper) run(ctx context.Context) {
	var catchingUp chan error // nil unless a causal read runs
	tenure := 0               // in which it began
	for ticker := time.NewTicker(tick); ; {
		done, hasCaughtUp := make(chan struct{}), func() bool { return false }
		var retry <-chan time.Time
		if k.isStarting { // in maintenance mode, a load balancer uses the server without a promotion
			retry = time.After(listenPoll)
		}
		select {
		case <-ctx.Done():
			return
		case <-retry:
		case done = <-k.requests:
			for begin := time.Now(); k.configuration.Load() == nil && time.Since(begin) < tick; { // the request has started the service
				time.Sleep(10 * time.Millisecond)
			}
		case err := <-catchingUp:
			if catchingUp = nil; err != nil {
				continue
			}
			hasCaughtUp = func() bool { return k.database.Tenure() == tenure }
		case <-ticker.C:
		}
		if k.adjust(ctx, hasCaughtUp) && catchingUp == nil {
			catchingUp, tenure = make(chan error, 1), k.database.Tenure()
			go func(result chan<- error) {
				ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
				defer cancel()
				result <- k.database.CatchUp(ctx)
			}(catchingUp)
		}
		close(done)
	}
}

// adjust sets whether new sessions wait, ends those of a former writer, and repairs the signal for holdfast-proxy. It reports
// whether this node is a holder whose clients still wait.
func (k *sessionKeeper) adjust(ctx context.Context, hasCaughtUp func() bool) (isBehind bool) {
	k.isStarting = false
	c, server := k.configuration.Load(), k.database.Server
	if !server.IsFormerWriter() && (c == nil || len(c.Resources) == 0 && !server.HasWaits() && !server.RefusesWrites()) {
		return false
	}
	err := k.database.use(ctx, admission.Timeout, func(ctx context.Context, conn *admission.Conn) error {
		defer server.Lock(ctx)()
		var err error
		var isHolder bool
		if c != nil {
			addresses, observeErr := observeAddresses(c.Writers(), observeAddress)
			if observeErr != nil {
				return observeErr
			}
			mustWait := decide.MustWait(addresses, c.FreshReads && len(c.Resources) > 0, server.HasWaits() && !hasCaughtUp())
			isHolder = decide.IsHolder(addresses)
			isBehind = mustWait && isHolder
			err = errors.Join(server.SetFreshReads(c.FreshReads), conn.SetWaits(mustWait))
		}
		if server.IsFormerWriter() {
			err = errors.Join(err, conn.EndWriterSessions(ctx))
		}
		if c != nil {
			err = errors.Join(err, k.adjustWrites(ctx, conn, c, isHolder))
		}
		var signalErr error
		k.signal, signalErr = conn.SignalServing(k.signal)
		return errors.Join(err, signalErr)
	})
	k.isStarting = k.hasServer.Load() && admission.IsAbsent(err)
	if err == nil || errors.Is(err, errNoConnection) {
		k.problem = ""
	} else {
		k.problem.Printf("could not check the sessions of the server: %v", err)
	}
	return isBehind
}

// role reports whether the cluster has a floating IP that follows a server, and whether this node is the holder.
func (k *sessionKeeper) role() (hasFloatingIP, isHolder bool) {
	c := k.configuration.Load()
	if c == nil {
		return false, false
	}
	addresses, _ := observeAddresses(c.Writers(), observeAddress) // adjust reports the error
	return len(c.Resources) > 0, decide.IsHolder(addresses)
}

func hasWriters(c *floating.Configuration) bool { return c != nil && len(c.Writers()) > 0 }

// adjustWrites leaves the events, and with single_writer all writes of applications, to the holder.
func (k *sessionKeeper) adjustWrites(ctx context.Context, conn *admission.Conn, c *floating.Configuration, isHolder bool) error {
	server, isSingle := k.database.Server, c.SingleWriter && hasWriters(c)
	err := server.SetSingleWriter(isSingle)
	if hasWriters(c) {
		err = errors.Join(err, conn.ObserveScheduler(ctx, isHolder))
	}
	if isHolder { // the agent may be about to end its sessions, which must not get an error before
		k.readOnlyAfter = time.Now().Add(2 * tick)
	}
	switch {
	case isHolder || !isSingle:
		return errors.Join(err, conn.AcceptWrites())
	case server.IsFormerWriter() || time.Now().Before(k.readOnlyAfter):
		return err
	}
	refusalErr := conn.RefuseWrites(readOnlyPatience)
	if refusalErr != nil {
		k.readOnlyAfter = time.Now().Add(readOnlyPause)
	}
	return errors.Join(err, refusalErr)
}

func observeAddresses(
	resources []floating.Resource, observe func(floating.Resource) (decide.Address, *net.Interface, error),
) ([]decide.Address, error) {
	var addresses []decide.Address
	for _, r := range resources {
		address, _, err := observe(r)
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, address)
	}
	return addresses, nil
}
