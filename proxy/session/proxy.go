// Package session serves the clients of the proxy. ../DESIGN.md has the rules, and the argument for exactly once.
//
// A command goes through session.go (dispatch), attempt.go (one run on one connection) and answer.go (its packets).
// protect.go protects commits. After a loss, recover.go connects and fences, and replay.go replays. change.go runs DDL as jobs.
// decide.go, state.go, holdings.go and change_plan.go do no I/O.
package session

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"golang.org/x/sys/unix"

	"holdfast/proxy/cluster"
	"holdfast/proxy/credentials"
	"holdfast/proxy/wire"
)

// shutdownTime is how long running commands may take after the proxy is told to stop.
const shutdownTime = 5 * time.Second

// SchemaOptions say how the proxy treats DDL.
type SchemaOptions struct {
	RefusesStalls bool
	AdmissionTime time.Duration // after which a job that no service has admitted is given up
}

// Proxy has all sessions.
type Proxy struct {
	*cluster.Cluster
	SchemaOptions
	tls          *tls.Config
	marks        markPool
	kept         *wire.Budget  // for replays
	packets      *wire.Budget  // for large commands, prepared statements and their long data
	largeLogins  chan struct{} // an element for each
	isStopping   atomic.Bool
	loggedPins   sync.Map // of kinds; see logPin
	pinKinds     atomic.Int32
	unmarkedNote atomic.Int64 // when noteUnmarked has last logged
	noServiceAt  atomic.Pointer[time.Time]

	mu       sync.Mutex
	sessions map[uint32]*Session
	readIDs  map[*Session]map[uint32]bool
	lastID   uint32
}

// NewProxy returns a proxy without sessions. Their statements get three quarters of memory bytes, since each session needs some too.
func NewProxy(nodes *cluster.Cluster, memory int64, schema SchemaOptions) (*Proxy, error) {
	certificate, err := newCertificate()
	if err != nil {
		return nil, fmt.Errorf("create the certificate for clients: %w", err)
	}
	for why := range explanations() {
		nodes.Metrics.Ended.Add(string(why), 0)
	}
	for _, o := range []outcome{same, differs, oversized, notReplayable} {
		nodes.Metrics.Replays.Add(string(o), 0)
	}
	for _, label := range []string{changeByJob, changeStalled, changeRefused} {
		nodes.Metrics.SchemaChanges.Add(label, 0)
	}
	nodes.Metrics.Commits.Add("committed", 0)
	nodes.Metrics.Commits.Add("repeated", 0)
	p := &Proxy{
		kept:          wire.NewBudget(memory / 4),
		packets:       wire.NewBudget(memory / 2),
		largeLogins:   make(chan struct{}, maxLargeLogins),
		Cluster:       nodes,
		SchemaOptions: schema,
		tls: &tls.Config{
			Certificates: []tls.Certificate{certificate}, SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
		},
		marks:    markPool{byUser: map[string][]mark{}},
		sessions: map[uint32]*Session{},
		readIDs:  map[*Session]map[uint32]bool{},
		lastID:   firstID + rand.Uint32N(lastID-firstID), //nolint:gosec // only unlike the IDs before a restart
	}
	nodes.Metrics.Pinned = p.countPins
	return p, nil
}

// Check logs in with each account, and makes sure that the cluster has the procedures. One account that can log in is enough.
// It returns nil if ctx ends.
func (p *Proxy) Check(ctx context.Context) error {
	if p.HasList() { // only the watcher finds the writer
		search, stop := context.WithCancel(ctx)
		var watcher sync.WaitGroup
		watcher.Go(func() { p.Watch(search) })
		defer watcher.Wait()
		defer stop()
	}
	waiting := time.AfterFunc(2*time.Second, func() {
		p.Log.Warn("waiting for the cluster", "address", p.Address(), "limit", p.GiveUpAfter)
	})
	defer waiting.Stop()
	accounts := p.Credentials.Accounts()
	var refusals []error
	for _, account := range accounts {
		err := p.checkAccount(ctx, account)
		switch e, _ := errors.AsType[*endError](err); {
		case err == nil:
		case ctx.Err() != nil:
			return nil
		case e != nil:
			return fmt.Errorf("no node answers at %s: %w; check --cluster, and holdfast-cluster status on a node", p.Address(), e.cause)
		case cluster.Code(err) == mysql.ER_OPTION_PREVENTS_STATEMENT: // the procedures exist, and the server is read-only
		case isRefusal(err):
			return fmt.Errorf("the cluster lacks the procedures of the proxy: %w; run holdfast-cluster setup on a node", err)
		case cluster.Code(err) != 0:
			refusals = append(refusals, fmt.Errorf(
				"log in as %s: %w; check the file of --account, and that the account may connect from this machine", account.User, err))
		default:
			refusals = append(refusals, fmt.Errorf("log in as %s: %w", account.User, err))
		}
	}
	if len(refusals) == len(accounts) {
		return refusals[0]
	}
	for _, err := range refusals {
		p.Log.Warn("an account cannot log in; the others are served", "error", err)
	}
	return nil
}

func (p *Proxy) checkAccount(ctx context.Context, account credentials.Account) error {
	const utf8mb4 = 45
	s := &Session{proxy: p, ctx: ctx, password: account.Password}
	openMark := func(state, facts) error { return s.openMark(s.server) }
	login := wire.Login{User: account.User, Collation: utf8mb4}
	err := s.connect(login, s.provenPassword, time.Now().Add(p.GiveUpAfter), openMark, isFinalForLogin)
	if err == nil {
		s.server.Quit()
		p.marks.put(account.User, s.mark)
	}
	return err
}

// Serve accepts clients until ctx ends. Then it closes the listener, and ends each session after its command.
func (p *Proxy) Serve(ctx context.Context, listener net.Listener) {
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	var watchers, sessions sync.WaitGroup
	watchers.Go(func() { p.Watch(background) })
	watchers.Go(func() { p.watchClients(background) })
	context.AfterFunc(ctx, func() { listener.Close() })
	for {
		socket, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			break
		}
		if err != nil {
			p.Log.Error("cannot accept a client; raise the limit of open files", "error", err)
			time.Sleep(time.Second)
			continue
		}
		s := p.add(background, socket)
		sessions.Go(s.run)
	}
	p.isStopping.Store(true)
	for _, s := range p.list() {
		_ = s.socket.SetReadDeadline(time.Now())
	}
	timer := time.AfterFunc(shutdownTime, func() {
		for _, s := range p.list() {
			s.abort()
		}
	})
	sessions.Wait()
	timer.Stop()
	stop()
	watchers.Wait()
}

func (p *Proxy) add(ctx context.Context, socket net.Conn) *Session {
	s := &Session{proxy: p, socket: socket, client: wire.NewConn(wire.Fast(socket)), statements: statements{budget: p.packets}}
	s.ctx, s.cancel = context.WithCancel(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	for s.id == 0 || p.sessions[s.id] != nil {
		if p.lastID++; p.lastID > lastID {
			p.lastID = firstID
		}
		s.id = p.lastID
	}
	p.sessions[s.id] = s
	return s
}

func (p *Proxy) remove(s *Session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.sessions, s.id)
	delete(p.readIDs, s)
}

func (p *Proxy) list() []*Session {
	p.mu.Lock()
	defer p.mu.Unlock()
	sessions := make([]*Session, 0, len(p.sessions))
	for _, s := range p.sessions {
		sessions = append(sessions, s)
	}
	return sessions
}

// watchClients ends the sessions whose client has left during a long command, so that the server notices it too.
// It also logs the pins that only a new list of the routines shows.
func (p *Proxy) watchClients(ctx context.Context) {
	for ticks := time.Tick(time.Second); ; {
		select {
		case <-ctx.Done():
			return
		case now := <-ticks:
			hasLongCommand := false
			for _, s := range p.list() {
				since := s.busySince.Load()
				isLong := since != 0 && now.Sub(time.Unix(0, since)) > time.Second
				if hasLongCommand = hasLongCommand || isLong; isLong && s.isClientGone() {
					s.abort()
				}
				if pins := s.pins.Load(); pins != nil && pins.reason == "" {
					p.logPinOfCalls(s.id, pins)
				}
			}
			p.HasLongCommand.Store(hasLongCommand)
		}
	}
}

// noteUnmarked counts a write without a mark, and logs one a minute.
func (p *Proxy) noteUnmarked(cause error) {
	p.Metrics.Unmarked.Add(1)
	if minute := time.Now().Unix() / 60; p.unmarkedNote.Swap(minute) != minute {
		p.Log.Warn("writes have no mark, so a failover can end their sessions; unless the server is read-only, run holdfast-cluster setup", "error", cause)
	}
}

// refuseForMemory counts a command for which there is no memory, and returns its error.
func (p *Proxy) refuseForMemory() error {
	p.Metrics.RefusedForMemory.Add(1)
	return &answerError{mysql.NewError(mysql.ER_OUT_OF_RESOURCES,
		"holdfast-proxy has no memory left for this statement, and has not run it; send it later or in parts, or raise --max-memory")}
}

// run is the goroutine of a session.
func (s *Session) run() {
	defer s.proxy.remove(s)
	defer s.abort()
	defer s.freeMemory()
	defer func() { // a fault in one session must not end the others
		if fault := recover(); fault != nil {
			s.proxy.Log.Error("a session has failed; please report this", "fault", fault, "stack", string(debug.Stack()))
		}
	}()
	err := s.admit()
	if err == nil {
		s.proxy.Metrics.Sessions.Add(1)
		defer s.proxy.Metrics.Sessions.Add(-1)
		s.publishPins(&request{})
		if err = s.serve(); err == nil {
			s.release()
		}
	}
	if e, ok := errors.AsType[*endError](err); ok {
		s.proxy.Metrics.Ended.Add(string(e.reason), 1)
		level := slog.LevelWarn
		if e.reason == endedByServer { // pools meet wait_timeout every day
			level = slog.LevelInfo
		}
		s.proxy.Log.Log(s.ctx, level, "ended a session", "session", s.id, "user", s.login.User, "reason", e.reason, "detail", e.Error())
		if e.reason == clusterAway {
			_ = s.sendError(&mysql.MyError{Code: cluster.ConnectionKilled, State: "70100", Message: fmt.Sprintf(
				"holdfast-proxy: no node of the cluster has answered for %s; a commit that was running may have happened", s.proxy.GiveUpAfter)})
		}
	}
}

func (s *Session) freeMemory() {
	s.endLargeLogin()
	s.forgetTransaction()
	s.statements.clear()
	s.client.Release()
}

// abort closes both connections. Any goroutine may call it.
func (s *Session) abort() {
	s.cancel()
	s.socket.Close()
	if p := s.shared.Swap(nil); p != nil { // only once, since the connection may pass to another session
		p.server.Cut()
	}
}

// isClientGone reports whether the client has closed its connection, even if it has sent bytes before that.
func (s *Session) isClientGone() bool {
	conn, ok := s.socket.(syscall.Conn)
	if !ok {
		return false
	}
	events := []unix.PollFd{{Events: unix.POLLRDHUP}}
	raw, err := conn.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) {
			events[0].Fd = int32(fd) //nolint:gosec // a descriptor is an int
			_, _ = unix.Poll(events, 0)
		})
	}
	return err != nil || events[0].Revents != 0
}
