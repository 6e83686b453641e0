package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/agents/galera/mariadb"
	"holdfast/ocf"
)

// Published as attrState while the server does not answer the first query.
const (
	healthNoAnswer     = "server does not answer in time"
	healthNoConnection = "no free connection: clients use all of them"
	healthDiskStalled  = "disk stalled: it does not answer"
)

// resultReserve is the time that the monitor needs at its end to return its result.
const resultReserve = time.Second

// hangTimeout is how long a slow or busy server has to answer. The timeout of the monitor can be much
// longer, because most of it is for the wait for events.
const hangTimeout = 30 * time.Second

// queryServerAndDisk reads the status of the server. Until the server answers, it also checks the
// disk at intervals. If the disk is stalled, checkDisk publishes this in node attributes, so that
// the floating IP moves. err is only the error of the query.
func (c *call) queryServerAndDisk(ctx context.Context) (st mariadb.Status, err error) {
	c.clock.RepeatDuring(diskCheckInterval, func() { c.checkDisk(ctx) }, func() { st, err = c.queryServer(ctx, answerTimeout) })
	return st, err
}

// checkDisk reports whether the disk of a server that does not answer, or has no free connection,
// is stalled. If so, it publishes this at once, so that the floating IP moves.
func (c *call) checkDisk(ctx context.Context) bool {
	if now := c.clock.Now(); c.disk.isDue(now) && !c.disk.stalled {
		blocked, sinceWrite := c.server.BlockedThreads(), c.timeSinceLastWrite(ctx)
		if c.disk.update(now, blocked, sinceWrite) {
			c.publishHang(ctx, healthDiskStalled, blocked, sinceWrite)
		}
	}
	return c.disk.stalled
}

// monitorUnresponsiveServer queries a server again that did not answer in time or has no free
// connection. It uses the remaining time of the monitor, up to hangTimeout: if the monitor fails,
// Pacemaker restarts the server, which must not happen to a slow or busy one. first is the error of the
// first query; after any other error the monitor fails at once.
func (c *call) monitorUnresponsiveServer(ctx context.Context, first error) (ocf.Code, error) {
	c.isSlow = true
	begin := c.clock.Now()
	deadline, ok := ctx.Deadline()
	if !errors.Is(first, context.DeadlineExceeded) && !errors.Is(first, mariadb.ErrBusy) || !ok {
		c.journalLastWrite(ctx) // the server may be dying
		return 0, ocf.Errorf(ocf.ErrGeneric, "the server runs, but does not answer: %w", first)
	}
	retryCtx, cancel := context.WithTimeout(ctx, min(time.Until(deadline)-resultReserve, hangTimeout))
	defer cancel()
	st, err := c.retryQuery(retryCtx, first)
	switch {
	case errors.Is(err, mariadb.ErrBusy) && !errors.Is(err, context.DeadlineExceeded) && !c.disk.stalled && c.hasWrittenSince(ctx, begin):
		c.degradedReason = "clients use all connections of the server; end some, or raise max_connections"
		return c.evaluateStatus(ctx, st)
	case errors.Is(err, mariadb.ErrBusy):
		if !c.disk.stalled { // a stalled disk is already in the journal
			c.journalServerEvent(ctx, mariadb.EventHangs, begin)
		}
		return 0, ocf.Errorf(ocf.ErrGeneric, "the server hangs: no connection became free in %v: %w", c.clock.Now().Sub(begin), err)
	case err != nil:
		return 0, ocf.Errorf(ocf.ErrGeneric, "the server hangs: no answer to three queries: %w", err)
	}
	c.log.Warn("the server is slow: it did not answer the first query in time", "after", c.clock.Now().Sub(begin))
	return c.evaluateStatus(ctx, st)
}

// hasWrittenSince reports whether the server has written since the time begin, or whether this is
// unknown. That a server refuses connections does not prove that it works: the thread that accepts
// them also does so if all others hang.
func (c *call) hasWrittenSince(ctx context.Context, begin time.Time) bool {
	ctx, cancel := context.WithTimeout(ctx, lastWriteTimeout)
	defer cancel()
	at, err := c.files.LastWrite(ctx)
	return err != nil || at.IsZero() || at.After(begin)
}

// busyRetryInterval is the time between two attempts to connect to a server without a free
// connection.
const busyRetryInterval = 100 * time.Millisecond

// retryQuery queries a server again whose first query failed with err. It returns an error after
// three timeouts in a row, of which the first query can be one, at the end of ctx, or at once
// after any other error.
//
// After the second timeout it publishes attrUnfit, so that Pacemaker moves the floating IP. It
// does not do so after the first one: clients notice each move, and a single timeout can be a
// short stall.
//
// While clients use all connections (mariadb.ErrBusy), it tries again until the end of ctx. The
// floating IP stays, because these clients go on working; it moves only if the disk has stalled.
// If any query has timed out, the final ErrBusy also wraps context.DeadlineExceeded: the server
// hangs.
func (c *call) retryQuery(ctx context.Context, err error) (st mariadb.Status, _ error) {
	// The last query needs enough time: its timeout would look like a hang.
	deadline, _ := ctx.Deadline()
	busyCtx, cancel := context.WithDeadline(ctx, deadline.Add(-answerTimeout/2))
	defer cancel()
	hasTimedOut := false
	for timeouts := 0; ; {
		hasTimedOut = hasTimedOut || errors.Is(err, context.DeadlineExceeded)
		switch {
		case errors.Is(err, mariadb.ErrBusy):
			timeouts = 0
			if !c.checkDisk(ctx) {
				// Without its floating IP for reading, its clients would fill the next server, too.
				c.publishHealth(ctx, health{text: healthNoConnection, servesReads: true})
			}
			if c.clock.Sleep(busyCtx, busyRetryInterval) != nil {
				if hasTimedOut {
					err = fmt.Errorf("%w: %w", context.DeadlineExceeded, err)
				}
				return st, err
			}
			st, err = c.queryServerAndDisk(ctx)
		case errors.Is(err, context.DeadlineExceeded) && timeouts == 0:
			timeouts++
			st, err = c.queryServerAndDisk(ctx)
		case errors.Is(err, context.DeadlineExceeded) && timeouts == 1:
			timeouts++
			if !c.disk.stalled {
				c.publishHang(ctx, healthNoAnswer, c.server.BlockedThreads(), c.timeSinceLastWrite(ctx))
			}
			st, err = c.database.Status(ctx)
		default:
			return st, err
		}
	}
}

// lastWriteLimit is the greatest age of a write that counts as the last one before the disk
// stalled. A server with few writes had simply nothing to write.
const lastWriteLimit = 5 * time.Second

// lastWriteTimeout limits the reading of the last write's time if the file system has not cached
// it.
const lastWriteTimeout = 100 * time.Millisecond

// publishHang publishes that the server answers no client, with the reason text, and writes to the
// journal when the hang began. This is now; but if threads are blocked by a disk, it is the time
// of the last write, sinceWrite ago.
func (c *call) publishHang(ctx context.Context, text string, blocked mariadb.BlockedThreads, sinceWrite time.Duration) {
	since := c.clock.Now()
	if c.publishedHealth(ctx) != text {
		if sinceWrite >= noWriteLimit && len(blocked) > 0 {
			since = since.Add(-sinceWrite)
		}
		c.journalServerEvent(ctx, mariadb.EventHangs, since)
	}
	c.publishHealth(ctx, health{text: text, isUnfit: true})
}

// journalLastWrite writes to the journal when a dead or dying server last wrote. The end of a
// process is visible only after the kernel has released its memory.
func (c *call) journalLastWrite(ctx context.Context) {
	readCtx, cancel := context.WithTimeout(ctx, lastWriteTimeout)
	defer cancel()
	if at, err := c.files.LastWrite(readCtx); err == nil && !at.IsZero() {
		c.journalServerEvent(ctx, mariadb.EventLastWrite, at)
	}
}

// timeSinceLastWrite returns how long the server has written nothing. It returns 0 if this is
// unknown, or above lastWriteLimit.
func (c *call) timeSinceLastWrite(ctx context.Context) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, lastWriteTimeout)
	defer cancel()
	at, err := c.files.LastWrite(ctx)
	sinceWrite := c.clock.Now().Sub(at)
	if err != nil || sinceWrite < 0 || sinceWrite > lastWriteLimit {
		return 0
	}
	return sinceWrite
}

// journalServerEvent writes a failure of the server to the journal, where crmbridge reads it.
func (c *call) journalServerEvent(ctx context.Context, event string, at time.Time) {
	if err := c.journal.Report(ctx, event, at); err != nil {
		c.log.Warn("could not write the failure of the server to the journal", "error", err)
	}
}
