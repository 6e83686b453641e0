package cluster

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/wire"
)

const (
	pingInterval = 50 * time.Millisecond
	// pingPatience is how long a ping may take until the watcher looks for another node. Looking cuts no session.
	pingPatience = 100 * time.Millisecond
	// busyPatience replaces it for busyTime after a false alarm, so that a busy server gets few logins.
	busyPatience = 400 * time.Millisecond
	busyTime     = 10 * time.Second
	loginTimeout = 10 * time.Second
	// reportAfter keeps a busy server out of the log.
	reportAfter = 2 * time.Second
	// refusalPatience lets the writer answer first at the start, if another machine of the list refuses the watcher.
	refusalPatience = 500 * time.Millisecond
)

// watcher keeps one connection, and opens others only while that one gives no answer, or for a check. It finishes each login
// that it has begun, because the server logs the others, and counts them for max_connect_errors.
type watcher struct {
	*Cluster
	account   atomic.Int32 // grows with each refusal, so that one bad account does not stop the watcher
	pings     int
	busyUntil time.Time
	isRefused bool // the writer answers, but lets the watcher not log in

	// with the lock of the cluster:
	observed     observation
	observedNode string
	observedAt   time.Time
}

// round is the wait for one answer.
type round struct {
	context.Context //nolint:containedctx // it ends with the first answer
	answers         chan answer
	began           time.Time
	searches        map[*target]*search
	answeredAt      sync.Map // for each target, when a connection that waits for a lease has last answered
}

// search has the attempts of a round at one target.
type search struct {
	dials []chan struct{} // each is closed when its attempt has connected or failed
	dueAt time.Time
}

// answer is the end of a ping or of a login.
type answer struct {
	target *target
	server *Server
	err    error
}

// Watch follows the writer until ctx ends.
func (c *Cluster) Watch(ctx context.Context) {
	var chores sync.WaitGroup
	defer chores.Wait()
	chores.Go(func() {
		for ticks := time.Tick(spareTime / 4); ctx.Err() == nil; {
			if c.HasList() {
				c.directory.resolve(ctx, &chores, c.Log, time.Now())
			}
			c.dropSpares(spareTime)
			c.update(func(*evidence) {}) // some fates only need time
			select {
			case <-ticks:
			case <-ctx.Done():
			}
		}
	})
	if c.HasList() {
		hasQuit := make(chan struct{})
		go func() {
			defer close(hasQuit)
			c.renewLease(ctx)
		}()
		defer func() { // the server logs a connection that has not quit, but DDL can block a causal read for long
			select {
			case <-hasQuit:
			case <-time.After(busyPatience):
			}
		}()
	}
	w := &watcher{Cluster: c}
	for s := w.awaitAnswer(ctx, nil, false); s != nil; {
		select {
		case <-ctx.Done():
			s.Quit()
			return
		case <-c.needsCheck:
			s = w.awaitAnswer(ctx, s, true)
		case <-time.After(pingInterval):
			s = w.awaitAnswer(ctx, s, false)
		}
	}
}

// awaitAnswer returns the first connection that answers, or nil when ctx ends. It pings on the present one, if there is one.
// A check begins with a login instead, because a server that stops or drains still answers on some old connections.
func (w *watcher) awaitAnswer(ctx context.Context, current *Server, isCheck bool) *Server {
	r := &round{answers: make(chan answer), began: time.Now(), searches: map[*target]*search{}}
	var cancel context.CancelFunc
	r.Context, cancel = context.WithCancel(ctx)
	defer cancel()
	next := time.NewTimer(0)
	unused := current
	if current != nil && !isCheck {
		if next.Reset(pingPatience); time.Now().Before(w.busyUntil) {
			next.Reset(busyPatience)
		}
		w.pings++
		go w.ping(r, current, w.pings%int(time.Second/pingInterval) == 0)
		unused = nil
	}
	for refusals := 0; ; {
		select {
		case <-ctx.Done():
			if unused != nil {
				unused.Quit()
			}
			return nil
		case <-next.C:
			w.noteSilence(r.began)
			next.Reset(w.startLogins(r))
		case a := <-r.answers:
			switch {
			case a.err == nil:
				if time.Since(r.began) > pingPatience && current != nil && !current.IsLost() && !isCheck {
					w.busyUntil = time.Now().Add(busyTime)
				}
				if unused != nil {
					go unused.Quit()
				}
				a.target.isRefused = false
				w.noteAnswer(r, isCheck || a.server != current)
				return a.server
			case a.server != nil: // the ping
				for _, s := range r.searches {
					s.dueAt = time.Time{}
				}
				next.Reset(0)
			case !w.isWriter(a.target):
				w.noteOtherFailure(r, a)
			case unused != nil && isRefusal(a.err):
				go w.ping(r, unused, true)
				unused = nil
			default:
				a.target.isRefused = isRefusal(a.err)
				refusals = w.noteFailure(a.err, refusals)
			}
		}
	}
}

// startLogins makes the attempts that are due, and returns the time until the next one.
func (w *watcher) startLogins(r *round) time.Duration {
	now := time.Now()
	waited := now.Sub(r.began)
	var pauses []time.Duration
	for _, t := range w.targets() {
		if r.searches[t] == nil {
			r.searches[t] = &search{}
		}
		s := r.searches[t]
		if !now.Before(s.dueAt) {
			if s.dueAt = now.Add(t.pause(waited)); !r.hasRecentAnswer(t, now) {
				s.dials = append(slices.DeleteFunc(slices.Clone(s.dials), isClosed), make(chan struct{}))
				go w.logIn(r, t, s.dials)
			}
		}
		pauses = append(pauses, s.dueAt.Sub(now))
	}
	if len(pauses) == 0 { // no name is resolved yet
		return pauseAfter(waited)
	}
	return slices.Min(pauses)
}

func (r *round) hasRecentAnswer(t *target, now time.Time) bool {
	value, _ := r.answeredAt.Load(t)
	at, _ := value.(time.Time)
	return now.Sub(at) < busyPatience
}

func (w *watcher) ping(r *round, s *Server, observes bool) {
	_ = s.SetDeadline(time.Now().Add(loginTimeout))
	var err error
	switch {
	case observes:
		s.pollRoutines()
		err = w.observe(s)
	case w.HasLongCommand.Load():
		err = w.observeSignal(s)
	default:
		_, err = s.Run([]byte{mysql.COM_PING})
	}
	if err == nil {
		err = w.confirmLease(r, s)
	}
	if err != nil {
		s.Cut()
	}
	r.deliver(answer{s.target, s, err})
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// isUnreachable reports whether the network has refused or lost a connection. No KILL causes that.
func isUnreachable(err error) bool {
	e, isDial := errors.AsType[*net.OpError](err)
	_, isLookup := errors.AsType[*net.DNSError](err)
	return isDial && !isLookup && (e.Timeout() || errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.EHOSTUNREACH))
}

// logIn makes the last attempt of dials.
func (w *watcher) logIn(r *round, t *target, dials []chan struct{}) {
	accounts, turn := w.Credentials.Accounts(), w.account.Load()
	account := accounts[int(turn)%len(accounts)]
	began := time.Now()
	socket, err := dialer().DialContext(r, "tcp", t.address)
	close(dials[len(dials)-1])
	roundTrip, wasSilent := time.Since(began), isUnreachable(err)
	var s *Server
	if err == nil {
		t.logins.Add(1)
		s, err = w.Cluster.logIn(t, socket, wire.Login{User: account.User, Collation: utf8mb4}, account.Password, began.Add(loginTimeout))
		if err == nil && w.HasList() {
			if err = w.accept(r, s, began); err != nil {
				s.Quit()
				s = nil
			}
		}
		t.logins.Add(-1)
	}
	if isRefusal(err) {
		w.account.CompareAndSwap(turn, turn+1)
	}
	if err == nil {
		w.admit(s, began)
		_ = s.SetDeadline(time.Now().Add(loginTimeout)) // an error also fails the read
		if err = w.observe(s); err == nil {
			err = w.confirmLease(r, s)
		}
		if err != nil {
			s.Cut()
			s = nil
		}
	}
	// A node without a signal can give the address up and get it back between two attempts. Then an earlier one still waits.
	if err == nil && !s.signal.IsServing() && len(dials) > 1 {
		select {
		case <-dials[0]:
		case <-time.After(2*roundTrip + pingPatience):
			wasSilent = true
		}
	}
	if wasSilent && w.isWriter(t) { // the other nodes of a list always refuse
		w.update(func(e *evidence) { e.signAt = time.Now() })
	}
	r.deliver(answer{t, s, err})
}

func (r *round) deliver(a answer) {
	if r.Err() == nil {
		select {
		case r.answers <- a:
			return
		case <-r.Done():
		}
	}
	if a.err == nil {
		a.server.Quit()
	}
}

// noteSilence ends the wait of all sessions when no node has answered for too long.
func (w *watcher) noteSilence(began time.Time) {
	w.mu.Lock()
	if w.silentSince.IsZero() {
		w.silentSince = began
	}
	silence := time.Since(w.silentSince)
	w.mu.Unlock()
	if silence > min(reportAfter, w.GiveUpAfter) && w.Metrics.IsClusterUp.Swap(false) {
		w.Log.Warn("the cluster does not answer; clients wait", "address", w.Address(), "limit", w.GiveUpAfter)
	}
	if silence > w.GiveUpAfter && !w.isRefused {
		w.cutIf(func(*Server) Fate {
			if time.Since(w.seenAt) > w.GiveUpAfter {
				return Failed
			}
			return Undecided
		})
	}
}

func isRefusal(err error) bool { return Code(err) != 0 || errors.Is(err, ErrUntrusted) }

// noteFailure keeps the sessions of a server that only refuses the watcher, for example with too many connections. It returns
// how often the round was refused for its account. If no account can log in, no session can go on, so that is a check too.
func (w *watcher) noteFailure(err error, refusals int) int {
	isRefused := isRefusal(err)
	if isRefused && !w.isRefused {
		w.Log.Warn("the watcher cannot log in, so a failover may be noticed late", "error", err)
	}
	if w.isRefused = isRefused; !isRefused {
		return refusals
	}
	if !IsCrowded(err) && !IsTransient(err) && !errors.Is(err, ErrUntrusted) {
		refusals++
	}
	w.update(func(e *evidence) {
		if w.silentSince = time.Now(); refusals >= len(w.Credentials.Accounts()) {
			e.checkedAt = w.silentSince
		}
	})
	return refusals
}

// noteOtherFailure is for a node of a list that is not the writer. Its failures say nothing about the sessions.
func (w *watcher) noteOtherFailure(r *round, a answer) {
	isRefused := isRefusal(a.err)
	if isRefused && !a.target.isRefused {
		w.Log.Warn("the watcher cannot log in at a node, so it cannot become the writer of this proxy",
			"address", a.target.address, "error", a.err)
	}
	a.target.isRefused = isRefused
	w.mu.Lock()
	defer w.mu.Unlock()
	if isRefused && w.node == "" && time.Since(r.began) > refusalPatience {
		w.writer = a.target // so the check at the start gets the error of each account
	}
}

func (w *watcher) noteAnswer(r *round, isCheck bool) {
	var node string
	w.update(func(e *evidence) {
		if w.silentSince, w.isRefused, node = (time.Time{}), false, e.node; isCheck {
			e.checkedAt = r.began
		}
	})
	if !w.Metrics.IsClusterUp.Swap(true) {
		w.Log.Info("the cluster answers", "node", node)
	}
}
