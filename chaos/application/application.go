// Package application has clients that use the floating IP as applications do. They raise a counter and read it back,
// abandon slow statements, and take turns with a row lock. They only record what happens; [judge.CheckApplication]
// finds the violations.
package application

import (
	"context"
	"sync"
	"time"

	"holdfast/chaos/judge"
	"holdfast/chaos/ledger"
	"holdfast/chaos/mariadb"
	"holdfast/chaos/wait"
)

const (
	// slowDelay is the duration of a slow statement. It outlasts a move of the floating IP, and a short fault of the server.
	slowDelay    = 4500 * time.Millisecond
	slowInterval = 500 * time.Millisecond
	// lockHold is short, because a planned move waits for open transactions. The clients still compete for the lock,
	// because they begin their turns at the same time.
	lockHold = 10 * time.Millisecond
	// intervalsPerTurn is the time between two turns of a client, as a multiple of Clients.Interval.
	intervalsPerTurn = 4
)

// Clients are the clients of one repetition.
type Clients struct {
	Run      string        // stored in each row
	Origin   time.Time     // all times count from here
	Interval time.Duration // between two writes or reads of a client
	Deadline time.Duration // of an operation
	NodeName func(hostname string) string

	mu      sync.Mutex // guards what follows
	lastID  uint64
	history judge.History
}

// RunAll runs all kinds of clients until ctx is done and their last operations have ended.
func (c *Clients) RunAll(ctx context.Context, address *mariadb.Server) {
	if !c.createRows(ctx, address) {
		return
	}
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() { c.RunWitnesses(ctx, address) })
	all.Go(func() { c.commitUnderLock(ctx, address) })
	all.Go(func() {
		c.repeat(ctx, address.Session(), c.Interval, &c.history.Writes, func(ctx context.Context, s *mariadb.Session, id uint64) mariadb.Outcome {
			return s.Raise(ctx, c.Run, id)
		})
	})
	c.repeat(ctx, address.Session(), slowInterval, &c.history.Writes, func(ctx context.Context, s *mariadb.Session, id uint64) mariadb.Outcome {
		// The statement ends between two other writes. If it met one on another node, Galera would reject it.
		end := (time.Since(c.Origin) + slowDelay).Truncate(c.Interval) + c.Interval/2
		return s.RaiseSlowly(ctx, c.Run, id, end-time.Since(c.Origin))
	})
}

// RunWitnesses runs a reader and one client of the lock, like [Clients.RunAll]. All clients of a host follow one ARP
// entry. So they notice a second node with the floating IP only if these also run with another route.
func (c *Clients) RunWitnesses(ctx context.Context, address *mariadb.Server) {
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() { c.commitUnderLock(ctx, address) })
	c.repeat(ctx, address.Session(), c.Interval, &c.history.Reads, func(ctx context.Context, s *mariadb.Session, _ uint64) mariadb.Outcome {
		return s.ReadCounter(ctx, c.Run)
	})
}

func (c *Clients) commitUnderLock(ctx context.Context, address *mariadb.Server) {
	c.repeat(ctx, address.LockSession(), intervalsPerTurn*c.Interval, &c.history.Turns, func(ctx context.Context, s *mariadb.Session, id uint64) mariadb.Outcome {
		return s.TakeTurn(ctx, c.Run, id, lockHold)
	})
}

// createRows tries to create the counter and the lock until ctx is done, and reports whether they exist.
func (c *Clients) createRows(ctx context.Context, address *mariadb.Server) bool {
	session := address.Session()
	defer session.Close()
	for {
		limited, cancel := context.WithTimeout(ctx, c.Deadline)
		outcome := session.CreateCounterAndLock(limited, c.Run)
		cancel()
		if outcome.Verdict == ledger.Acknowledged {
			return true
		}
		if !wait.For(ctx, c.Interval) {
			return false
		}
	}
}

// repeat calls do at each multiple of interval at which no call is running, and appends the operations to record.
// Then it closes the session.
func (c *Clients) repeat(ctx context.Context, session *mariadb.Session, interval time.Duration, record *[]judge.Operation,
	do func(ctx context.Context, s *mariadb.Session, id uint64) mariadb.Outcome,
) {
	defer session.Close()
	for wait.For(ctx, interval-time.Since(c.Origin)%interval) {
		op := judge.Operation{ID: c.nextID(), Started: time.Since(c.Origin)}
		limited, cancel := context.WithTimeout(ctx, c.Deadline)
		outcome := do(limited, session, op.ID)
		cancel()
		op.Done, op.IsAcknowledged = time.Since(c.Origin), outcome.Verdict == ledger.Acknowledged
		op.Node, op.Value = c.NodeName(outcome.Node), outcome.Value
		c.mu.Lock()
		*record = append(*record, op)
		c.mu.Unlock()
	}
}

func (c *Clients) nextID() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastID++
	return c.lastID
}

// ReadEffects adds to the history what the server has stored of operations that were not acknowledged. The clients
// must have ended.
func (c *Clients) ReadEffects(ctx context.Context, server *mariadb.Server) error {
	for table, operations := range map[mariadb.Table][]judge.Operation{mariadb.Counters: c.history.Writes, mariadb.Turns: c.history.Turns} {
		effects, err := server.ListEffects(ctx, table, c.Run)
		if err != nil {
			return err
		}
		byID := make(map[uint64]mariadb.Effect, len(effects))
		for _, e := range effects {
			byID[e.ID] = e
		}
		for i, op := range operations {
			if e, isStored := byID[op.ID]; isStored && !op.IsAcknowledged {
				operations[i].Node, operations[i].Value = c.NodeName(e.Node), e.Value
			}
		}
	}
	return nil
}

// History returns all operations. The clients must have ended.
func (c *Clients) History() judge.History { return c.history }
