// Package cluster connects to the node that has the floating IP, and cuts all connections to a node that has lost it.
//
// A session that waits for an answer sends nothing, so TCP never finds out that its node has no power. A timeout would
// limit queries. So a watcher pings the floating IP, and each login reads the name of its node. A connection that the server
// has closed gets a fate (fate.go), because only a failover may be hidden.
package cluster

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/commitmark"
	"holdfast/internal/movesignal"
	"holdfast/proxy/credentials"
	"holdfast/proxy/metrics"
	"holdfast/proxy/wire"
)

// Config is what a Cluster needs.
type Config struct {
	Address     string // HOST:PORT
	Credentials *credentials.Files
	GiveUpAfter time.Duration // how long a client waits while no node answers
	Log         *slog.Logger
	Metrics     *metrics.Metrics
}

// Cluster has all connections to the floating IP.
type Cluster struct {
	Config
	// HasLongCommand makes the watcher read the signal in each ping. A long command can meet two planned moves, and these
	// must not count as its crashes.
	HasLongCommand atomic.Bool

	membership atomic.Pointer[string]
	conflicts  atomic.Pointer[Conflicts]
	lastKey    atomic.Int32
	catalog    catalog
	hangups    hangups
	needsCheck chan struct{} // a lost connection waits for its fate

	mu sync.Mutex
	evidence
	servers     map[int32]*Server
	losses      map[*Server]time.Time // without a fate yet
	spares      []*Server             // the oldest first
	isClosed    bool
	greeting    wire.Greeting
	tenure      context.Context //nolint:containedctx // a signal: it ends when another node has the address
	endTenure   context.CancelFunc
	turns       turns     // of this tenure
	silentSince time.Time // zero while the watcher gets answers
}

// New returns a Cluster without connections.
func New(config Config) (*Cluster, error) {
	hangups, err := newHangups()
	if err != nil {
		return nil, err
	}
	c := &Cluster{
		Config: config, hangups: hangups, needsCheck: make(chan struct{}, 1),
		servers: map[int32]*Server{}, losses: map[*Server]time.Time{}, turns: newTurns(),
	}
	c.tenure, c.endTenure = context.WithCancel(context.Background())
	c.membership.Store(new(string))
	c.conflicts.Store(new(Conflicts))
	c.catalog.routines.Store(&commitmark.Routines{})
	go hangups.follow(c.noticeHangup)
	return c, nil
}

// Close closes the connections that no session has.
func (c *Cluster) Close() {
	c.mu.Lock()
	c.isClosed = true
	c.mu.Unlock()
	c.dropSpares(0)
	c.hangups.file.Close()
}

// Membership returns a recent result of [Server.ReadMembership]. The watcher renews it every second.
func (c *Cluster) Membership() string { return *c.membership.Load() }

// Greeting returns the greeting of the present node.
func (c *Cluster) Greeting() wire.Greeting {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.greeting
}

func (c *Cluster) currentTenure() (context.Context, turns) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tenure, c.turns
}

// admit records a new connection, and cuts those that it outdates. A slow login at the last holder only cuts itself.
func (c *Cluster) admit(s *Server, began time.Time) {
	isOutdated := false
	c.update(func(e *evidence) {
		if began.After(e.seenAt) {
			if s.Node != e.node && e.node != "" {
				c.Log.Info("the floating IP has moved", "from", e.node, "to", s.Node)
				c.Metrics.Failovers.Add(1)
				c.endTenure()
				c.tenure, c.endTenure = context.WithCancel(context.Background())
				c.turns, e.startedBy, e.leftNode = newTurns(), time.Time{}, ""
				if e.signal == movesignal.Leaving {
					e.leftNode = e.node
				}
			}
			e.node, e.signal, e.seenAt, c.greeting = s.Node, s.signal, began, s.Greeting
		}
		s.loggedInAt = time.Now()
		c.servers[s.key] = s
		if fate := e.outdates(s.origin); fate != Undecided {
			s.decide(fate)
			isOutdated = true
		}
	})
	if isOutdated {
		s.Cut()
	}
}

func (c *Cluster) forget(s *Server) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.servers, s.key)
}

// Deadline returns when to give up a command that has just lost its connection. The time counts in which it has
// already waited for a silent node.
func (c *Cluster) Deadline(commandBegan time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.silentSince.IsZero():
		return time.Now().Add(c.GiveUpAfter)
	case c.silentSince.After(commandBegan):
		return c.silentSince.Add(c.GiveUpAfter)
	}
	return commandBegan.Add(c.GiveUpAfter)
}

// Retry calls attempt until it succeeds, until isFinal accepts its error, or until ctx ends. It returns the last error
// that the end of ctx has not caused.
func (c *Cluster) Retry(ctx context.Context, attempt func() error, isFinal func(error) bool) error {
	var last error
	for began := time.Now(); ; {
		tenure, _ := c.currentTenure()
		err := attempt()
		if err == nil || isFinal(err) {
			return err
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		select {
		case <-ctx.Done():
			return last
		case <-tenure.Done():
		case <-time.After(pauseAfter(time.Since(began))):
		}
	}
}

// pauseAfter returns the time between attempts. It is short while a failover is likely to end.
func pauseAfter(waited time.Duration) time.Duration {
	return min(max(waited/20, 25*time.Millisecond), 500*time.Millisecond)
}
