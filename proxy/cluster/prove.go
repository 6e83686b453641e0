package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"holdfast/internal/system/mariadb/options"
	"holdfast/proxy/wire"
)

// causalTimeout exceeds Galera's own limit for a causal read, so that the server sees no aborted connection.
const causalTimeout = time.Minute

const optionsQuery = "SET STATEMENT wsrep_sync_wait=0 FOR SELECT @@wsrep_provider_options LIMIT 1"

// ErrUnproven means that a node answers, but may be cut off from its peers.
var ErrUnproven = errors.New("the node does not show that it is in contact with its peers")

var errNoWriter = errors.New("no node accepts clients on its writer port")

// permit is the part of a lease that each command reads.
type permit struct {
	node     string
	until    time.Time
	replaced chan struct{}
}

// changeLease does nothing for another node than the writer.
func (c *Cluster) changeLease(node string, change func(*lease)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if node == c.lease.node {
		change(&c.lease)
		c.publishLease()
	}
}

// publishLease needs the lock.
func (c *Cluster) publishLease() {
	close(c.permit.Swap(&permit{node: c.lease.node, until: c.lease.until, replaced: make(chan struct{})}).replaced)
}

func (p *permit) covers(s *Server, at time.Time) bool { return p.node == s.Node && at.Before(p.until) }

// AwaitLease waits until no other node can have committed before a command arrived. It sends nothing.
func (s *Server) AwaitLease(ctx context.Context, arrivedAt time.Time) error {
	c := s.cluster
	if !c.HasList() || c.permit.Load().covers(s, arrivedAt) {
		return nil
	}
	limit := time.After(time.Until(c.Deadline(arrivedAt)))
	for p := c.permit.Load(); !p.covers(s, arrivedAt); p = c.permit.Load() {
		select {
		case <-p.replaced:
		case <-s.isDecided:
			return net.ErrClosed
		case <-ctx.Done():
			return ctx.Err()
		case <-limit:
			return ErrUnproven
		}
	}
	return nil
}

// readCausally waits until the node has heard from its peers, and has applied their writes. DO fails on a node that is not primary.
func (s *Server) readCausally() error {
	_ = s.SetDeadline(time.Now().Add(causalTimeout)) // an error also fails the read
	_, err := s.Run(wire.Query("SET STATEMENT wsrep_sync_wait=1 FOR SELECT 1 LIMIT 0"), wire.Query("DO 0"))
	return err
}

// readContact reads the status with the suspect timeout. After an error of the server, the node counts as out of contact.
func (s *Server) readContact() (observation, error) {
	_ = s.SetDeadline(time.Now().Add(loginTimeout)) // an error also fails the read
	result, err := s.Run(wire.Query(statusQuery), wire.Query(optionsQuery))
	if err != nil {
		return observation{}, s.unlessAlive(err)
	}
	o := parseStatus(result.Rows)
	o.suspectTimeout = parseSuspectTimeout(strings.Join(result.Row(), ""))
	return o, nil
}

// parseSuspectTimeout reads only this timer, because the lease must not become longer if another one is unreadable.
func parseSuspectTimeout(providerOptions string) time.Duration {
	const galeraDefault = 5 * time.Second
	if timeout, ok := options.ParsePeriod(options.ParseProvider(providerOptions).Map()["evs.suspect_timeout"]); ok {
		return timeout
	}
	return galeraDefault
}

// renewLease makes causal reads on the writer until ctx ends. They have a connection of their own, because DDL blocks them.
func (c *Cluster) renewLease(ctx context.Context) {
	for turn, since := 0, time.Now(); ctx.Err() == nil; {
		tenure, _ := c.currentTenure()
		s, err := c.logInForLease(ctx, turn)
		if err == nil {
			s.readWhileOpen(ctx)
		}
		pause := pingInterval
		if isRefusal(err) {
			turn, pause = turn+1, pauseAfterRefusal(time.Since(since))
		} else {
			since = time.Now()
		}
		select {
		case <-ctx.Done():
		case <-tenure.Done():
		case <-time.After(pause):
		}
	}
}

// logInForLease waits for no turn, since the sessions that have logged in wait for it.
func (c *Cluster) logInForLease(ctx context.Context, turn int) (*Server, error) {
	if c.permit.Load().node == "" {
		return nil, errNoWriter
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), loginTimeout) // the server logs a login that is not finished
	defer cancel()
	accounts := c.Credentials.Accounts()
	account := accounts[turn%len(accounts)]
	tenure, _ := c.currentTenure()
	return c.dialInTurn(ctx, tenure, newTurns(), wire.Login{User: account.User, Collation: utf8mb4}, account.Password)
}

func (s *Server) readWhileOpen(ctx context.Context) {
	defer s.Quit()
	for ctx.Err() == nil {
		s.cluster.mu.Lock()
		counted := s.cluster.lease.counted
		s.cluster.mu.Unlock()
		began := time.Now()
		if err := s.readCausally(); err == nil {
			s.cluster.changeLease(s.Node, func(l *lease) { l.noteCausalRead(began, counted) })
		} else if Code(err) == 0 {
			return
		}
		select {
		case <-ctx.Done():
		case <-s.isDecided:
			return
		case <-time.After(pingInterval - time.Since(began)):
		}
	}
}

// confirmLease returns when the writer has a lease, or when the round ends. Meanwhile the round looks for another node.
func (w *watcher) confirmLease(r *round, s *Server) error {
	for w.HasList() {
		began := time.Now()
		if w.permit.Load().covers(s, began.Add(statusLeaseTime)) {
			break
		}
		o, err := s.readContact()
		if err != nil {
			return err
		}
		w.changeLease(s.Node, func(l *lease) { l.noteStatus(o, began) })
		if w.permit.Load().covers(s, began) || !r.awaitNextReading(s.target) {
			break
		}
	}
	return nil
}

// awaitNextReading reports whether the round goes on. A target that answers on one connection needs no further logins.
func (r *round) awaitNextReading(t *target) bool {
	r.answeredAt.Store(t, time.Now())
	select {
	case <-r.Done():
		return false
	case <-time.After(pingInterval):
		return true
	}
}

// accept makes the node of a new login the writer, if it is in contact with its peers and the last writer yields.
func (w *watcher) accept(r *round, s *Server, began time.Time) error {
	proof := lease{node: s.Node}
	if w.permit.Load().node != s.Node {
		if err := prove(r, s, &proof); err != nil {
			return err
		}
	}
	var err error
	w.update(func(e *evidence) {
		switch {
		case s.Node == e.node:
		case proof.until.IsZero(), began.Before(w.acceptedAt), !w.lease.yields(*e, time.Now()):
			err = ErrUnproven
			return
		default:
			w.follow(s, began)
			w.lease, w.acceptedAt = proof, began
			w.publishLease()
		}
		w.writer = s.target
	})
	return err
}

// prove gives a node its first lease. One login makes a causal read. If DDL blocks that, the next login reads the status.
func prove(r *round, s *Server, proof *lease) error {
	if began := time.Now(); !s.target.isProving.Swap(true) {
		defer s.target.isProving.Store(false)
		if s.readCausally() != nil {
			return ErrUnproven // the error of the server would count as a refused login
		}
		proof.noteCausalRead(began, ddlCount{})
		return nil
	}
	for s.target.isProving.Load() {
		began := time.Now()
		o, err := s.readContact()
		if err != nil {
			return fmt.Errorf("read the status: %w", err)
		}
		if proof.noteStatus(o, began); !proof.until.IsZero() {
			return nil
		}
		if !r.awaitNextReading(s.target) {
			break
		}
	}
	return ErrUnproven
}
