// Package cluster connects to the writer, and cuts all connections to a node that no longer is the writer.
//
// A session that waits for an answer sends nothing, so TCP never finds out that its node has no power. A timeout would
// limit queries. So a watcher pings the writer, and each login reads the name of its node. A connection that the server
// has closed gets a fate (fate.go), because only a failover may be hidden.
//
// One address always leads to the writer. With a list of nodes (targets.go), the watcher tries them all, and commands need a
// lease (lease.go decides, prove.go reads).
package cluster

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/rules/commitmark"
	"holdfast/internal/rules/movesignal"
	"holdfast/proxy/credentials"
	"holdfast/proxy/metrics"
	"holdfast/proxy/wire"
)

// Config is what a Cluster needs.
type Config struct {
	Addresses   []string // as HOST:PORT: the floating IP, or the writer ports of several nodes
	Credentials *credentials.Files
	GiveUpAfter time.Duration // how long a client waits while no node answers
	Log         *slog.Logger
	Metrics     *metrics.Metrics
}

// Cluster has all connections to the writer.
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
	directory  *directory // nil for one address
	permit     atomic.Pointer[permit]
	needsCheck chan struct{} // a lost connection waits for its fate

	mu sync.Mutex
	evidence
	writer      *target // where sessions log in; nil until a node of a list has answered
	lease       lease
	acceptedAt  time.Time // when the login began that has found the writer in a list
	servers     map[int32]*Server
	losses      map[*Server]time.Time // without a fate yet
	spares      []*Server             // the oldest first
	isClosed    bool
	greeting    wire.Greeting
	tenure      context.Context //nolint:containedctx // a signal: it ends when another node is the writer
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
	if len(c.Addresses) > 1 {
		c.directory = newDirectory(c.Addresses)
	} else {
		c.writer = newTarget(c.Addresses[0], c.Addresses[0])
	}
	c.permit.Store(&permit{replaced: make(chan struct{})})
	c.membership.Store(new(string))
	c.conflicts.Store(new(Conflicts))
	c.catalog.routines.Store(&commitmark.Routines{})
	go hangups.follow(c.noticeHangup)
	return c, nil
}

// HasList reports whether the proxy must find the writer among several nodes.
func (c *Cluster) HasList() bool { return c.directory != nil }

// Address returns the addresses for a message.
func (c *Cluster) Address() string { return strings.Join(c.Addresses, ",") }

func (c *Cluster) targets() []*target {
	if c.HasList() {
		return c.directory.list()
	}
	return []*target{c.currentWriter()}
}

func (c *Cluster) currentWriter() *target {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writer
}

// isWriter compares addresses, because the directory can replace a target.
func (c *Cluster) isWriter(t *target) bool {
	writer := c.currentWriter()
	return writer != nil && writer.address == t.address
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
// In a list, only the watcher changes the writer.
func (c *Cluster) admit(s *Server, began time.Time) {
	isOutdated := false
	c.update(func(e *evidence) {
		if began.After(e.seenAt) && (s.Node == e.node || !c.HasList()) {
			c.follow(s, began)
		}
		s.loggedInAt = time.Now()
		c.servers[s.key] = s
		if fate := e.outdates(s.origin); fate != Undecided {
			s.decide(fate)
			isOutdated = true
		}
	})
	if isOutdated {
		s.Quit()
	}
}

// follow records what a login has read at the writer. It needs the lock.
func (c *Cluster) follow(s *Server, began time.Time) {
	e := &c.evidence
	if s.Node != e.node && e.node != "" {
		message := "the floating IP has moved"
		if c.HasList() {
			message = "another node is the writer"
		}
		c.Log.Info(message, "from", e.node, "to", s.Node)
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
