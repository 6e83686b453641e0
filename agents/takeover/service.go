package main

import (
	"context"
	"io"
	"log"
	"slices"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/lease"
	"holdfast/agents/internal/monitor"
	"holdfast/agents/internal/servicelog"
	"holdfast/agents/takeover/decide"
	"holdfast/agents/takeover/links"
	"holdfast/agents/takeover/share"
	"holdfast/internal/base/watchdog"
	"holdfast/internal/rules/link"
)

// tick is the longest time between two decisions. It is a third of the lifetime of a lease.
const tick = time.Second

// service is the state of the event loop. Only that loop changes it.
type service struct {
	system     system
	directory  string // for the files that the programs share
	views      *viewQueue
	placements chan placement
	simulated  chan forecasts
	silences   chan bool // of Corosync
	database   *database
	sessions   *sessionKeeper
	links      *links.Tester
	isReady    func(context.Context) bool // the server

	saved savedState
	ended <-chan struct{} // of the server; nil without one
	// ready is closed if the server is ready, although its last view was non-primary. It is nil after other views.
	ready     <-chan struct{}
	stopReady context.CancelFunc
	placement placement
	forecasts forecasts
	addresses []*floatingIP
	publisher publisher
	clients   share.Service
	link      link.State
	isSilent  bool              // Corosync
	servers   map[string]string // the content of lease.ServersFile
	fitness   *fitnessWatch     // nil unless this node is on its own
	failing   time.Time         // since when this node should leave the view; zero if it should not

	delay         delay
	stopFollowing context.CancelFunc // the CIB

	changed      time.Time // when the CIB last changed
	staleSince   time.Time // when it first changed after the last simulation; zero if it has not
	isSimulating bool
	hasSkipped   bool // the last step has not decided for an address that was being added
	isolationLog servicelog.LastMessage
}

// maxLeases is the number of announcements that can wait for the event loop.
const maxLeases = 100

func newService(system system, directory string) *service {
	s := &service{
		system: system, directory: directory, saved: loadState(directory), servers: lease.ReadServers(directory),
		publisher: publisher{system: system}, clients: share.Service{Directory: directory, Leases: make(chan share.Lease, maxLeases)},
		simulated: make(chan forecasts, 1), silences: make(chan bool), links: links.NewTester(),
		database: &database{Directory: directory},
	}
	s.views, s.isReady = loadViewQueue(directory, s.saved.LastView), s.database.isReady
	s.sessions = &sessionKeeper{database: s.database, requests: make(chan chan struct{})}
	if s.saved.PID != 0 {
		s.ended = system.watchEnd(s.saved.PID)
	}
	return s
}

// event has what wait leaves to the event loop, because it may be old.
type event struct {
	isOfServer bool // it has reported a view, has ended, or is ready
	isReady    bool
	lease      share.Lease
	placement  *placement
}

// run decides after each event, until ctx ends.
func (s *service) run(ctx context.Context) {
	progress := watchdog.New()
	for next, isFirst := time.Duration(0), true; ; isFirst = false {
		e := s.wait(ctx, next)
		if ctx.Err() != nil {
			s.withdraw(context.WithoutCancel(ctx))
			return
		}
		silence := progress.Silence()
		progress.Progress()
		isDelayed := isFirst || silence >= delayLimit
		if isDelayed {
			s.resume(ctx, silence)
		} else if e.placement != nil {
			s.applyPlacement(ctx, *e.placement)
		}
		var gates []io.Closer
		if isDelayed || e.isOfServer {
			gates = s.applyViews()
		}
		if e.isReady && s.ready != nil && s.saved.Server.State == decide.NonPrimary { // a released address would never return
			log.Print("the server is primary, but has not reported this view; " +
				"this node takes no part in early takeovers until the next one; see the log of the server")
			s.saved.Server.State, s.saved.Server.Name = decide.Unknown, ""
		}
		if e.lease.IP.IsValid() {
			s.applyLease(e.lease)
		}
		if isDelayed {
			gates = append(gates, s.awaitPlacement(ctx)...)
		}
		select { // a view must not count for a holder that has already changed
		case p := <-s.placements:
			s.applyPlacement(ctx, p)
		default:
		}
		s.settleAbsence(ctx)
		s.step(ctx, gates)
		s.system.markAlive(s.link.Problem)
		next = s.startSimulation(ctx)
		if s.fitness != nil || s.saved.KeepOut.HasLeft || s.hasSkipped {
			next = min(next, monitor.RecheckInterval)
		}
	}
}

// wait returns after the next event, or after the timeout.
func (s *service) wait(ctx context.Context, timeout time.Duration) (e event) {
	select {
	case <-s.views.added:
		e.isOfServer = true
	case <-s.ended:
		e.isOfServer = true
	case <-s.ready:
		e.isOfServer, e.isReady = true, true
	case p := <-s.placements:
		e.placement = &p
	case e.lease = <-s.clients.Leases:
	case s.forecasts = <-s.simulated:
		s.isSimulating = false
		if s.forecasts.hasFailed {
			s.staleSince, s.changed = time.Now(), time.Now().Add(retryDelay)
		}
	case s.isSilent = <-s.silences:
		if s.isSilent {
			log.Print("Corosync does not answer; this node takes no floating IP, and keeps one only while clients can commit")
		}
	case s.link = <-s.links.Results():
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	return e
}

// applyPlacement takes a new version of the CIB. The lease of a resource that was changed or deleted ends.
func (s *service) applyPlacement(ctx context.Context, p placement) {
	if p.version.Configuration() != s.placement.version.Configuration() {
		markFollowing(s.directory, p.Configuration)
	}
	s.placement, s.changed = p, time.Now()
	s.shareClients(ctx, p.Resources)
	s.sessions.configuration.Store(&p.Configuration)
	if s.staleSince.IsZero() {
		s.staleSince = s.changed
	}
	s.addresses = slices.DeleteFunc(s.addresses, func(f *floatingIP) bool {
		if slices.ContainsFunc(p.changeable(), f.Equal) {
			return false
		}
		f.awaitAdded()
		f.act(ctx, f.decide(decide.Observation{Node: p.Own}))
		return true
	})
	for _, r := range p.changeable() {
		if !slices.ContainsFunc(s.addresses, func(f *floatingIP) bool { return f.Equal(r) }) {
			s.addresses = append(s.addresses,
				&floatingIP{Resource: r, system: s.system, directory: s.directory, memory: s.saved.Memories[r.ID]})
		}
	}
}

// step decides, and changes the addresses. It waits for no other node. gates are those of the views: the server commits
// again when this node has given up what it must, and an address is added only when the server commits.
func (s *service) step(ctx context.Context, gates []io.Closer) {
	decisions := map[*floatingIP]decision{}
	for f, o := range s.observe() {
		if o.Server.State != decide.Primary { // the address must go before the server rejoins
			f.awaitAdded()
		}
		if !f.isAdding() {
			decisions[f] = f.decide(o)
		}
	}
	s.hasSkipped = len(decisions) < len(s.addresses)
	for f, d := range decisions {
		if d.action == decide.Lease && d.Address != decide.Leased {
			s.clients.AnnounceLease(share.Lease{IP: f.IP, Holder: d.Holder.Node})
		}
	}
	removeAddresses(ctx, decisions)
	s.adjustWriter(decisions)
	if len(gates) > 0 && s.database.IsFormerWriter() { // the server did not answer when the address was removed
		s.sessions.check(admission.Timeout)
	}
	for _, gate := range gates {
		gate.Close()
	}
	for f, d := range decisions {
		if d.action.Adds() {
			f.added = make(chan struct{})
			go func(added chan struct{}) {
				defer close(added)
				f.act(ctx, d)
			}(f.added)
		}
	}
	s.publish(ctx) // while the agent checks for a start on another node, the agent there can see the score of a lease
	s.finishStep(ctx, decisions)
}

// observe returns the facts for each floating IP, apart from its address.
func (s *service) observe() map[*floatingIP]decide.Observation {
	p, observations := s.current(), map[*floatingIP]decide.Observation{}
	view, viewErr := s.system.readView(s.saved.PID)
	for _, f := range s.addresses {
		o := decide.Observation{
			Node: p.Own, Server: s.saved.Server, IsLate: viewErr == nil && s.saved.Server.IsLate(view.Members), HasLeft: s.saved.KeepOut.HasLeft,
			IsReplaced: f.isReplaced(),
			IsCurrent:  p.isCurrent(), IsMaintenance: p.Maintenance(p.Own), IsRunning: slices.Contains(p.Running(f.ID), p.Own),
			Holder: p.holder(f.ID), Forecast: s.forecasts.of(f.ID, p), Scores: p.Scores(f.ID),
		}
		if viewErr != nil && o.Server.State == decide.Primary { // as with pc.recovery=no; nothing proves a view
			o.Forecast = decide.Unmanaged
		}
		observations[f] = o
	}
	return observations
}

// current returns the last version of the CIB.
func (s *service) current() placement {
	p := s.placement
	p.isLost = p.isLost || s.isSilent
	return p
}

// publish publishes the name of the server, and the scores.
func (s *service) publish(ctx context.Context) {
	// The successor needs the name of a holder whose server has ended.
	isHolder := func(f *floatingIP) bool { return s.placement.holder(f.ID).Node == s.placement.Own }
	if server := &s.saved.Server; server.State != decide.Primary && server.State != decide.NonPrimary && !slices.ContainsFunc(s.addresses, isHolder) {
		server.Name = ""
	}
	scores := map[string]int{}
	for _, f := range s.addresses {
		if s.saved.Memories[f.ID] = f.memory; f.IsEarly {
			scores[f.ID] = f.memory.Score
		}
	}
	s.publisher.publish(ctx, s.current(), s.saved.Server.Name, s.link.Problem, scores)
}

// finishStep does what clients need not wait for.
func (s *service) finishStep(ctx context.Context, decisions map[*floatingIP]decision) {
	server := &s.saved.Server
	if server.State == decide.Ended {
		server.State, s.saved.PID = decide.Unknown, 0
	}
	s.sessions.hasServer.Store(s.saved.PID != 0)
	if isNonPrimary := server.State == decide.NonPrimary; isNonPrimary && s.ready == nil {
		var watch context.Context
		watch, s.stopReady = context.WithCancel(ctx)
		s.ready = watchReady(watch, s.isReady, tick)
	} else if !isNonPrimary {
		s.stopReadyWatch()
	}
	next := s.saved.KeepOut.Next(*server, s.current().allowsKeepOut(), time.Now())
	next.HasLeft = s.mustLeave(ctx, decisions) || next.HasLeft && !s.current().isCurrent()
	next.HasBadLink = s.link.IsOut && s.saved.PID != 0
	s.keepOut(ctx, next)
	s.updateLinkTester()
	s.saved.save()
	s.views.forget(s.saved.LastView)
	s.rememberServers()
}

func (s *service) stopReadyWatch() {
	if s.ready != nil {
		s.stopReady()
		s.ready = nil
	}
}

// startSimulation starts a simulation if one is due, and returns the time until the next step.
func (s *service) startSimulation(ctx context.Context) time.Duration {
	if s.staleSince.IsZero() || s.isSimulating || !s.current().isSettled() || s.saved.Server.State != decide.Primary {
		return tick
	}
	if wait := min(quietTime-time.Since(s.changed), maxForecastDelay-time.Since(s.staleSince)); wait > 0 {
		return wait
	}
	s.staleSince, s.isSimulating = time.Time{}, true
	go func(p placement) { s.simulated <- s.system.simulate(ctx, p) }(s.placement)
	return tick
}

// withdraw tells the other nodes that this one takes no part any more. A lease stays for its lifetime, so that the
// service can be restarted.
func (s *service) withdraw(ctx context.Context) {
	s.keepOut(ctx, decide.KeepOut{Exclusions: s.saved.Server.Exclusions})
	s.saved.save()
	s.publisher.publish(ctx, s.placement, "", "", nil)
	log.Print("this node takes no part in early takeovers until the service runs again")
}
