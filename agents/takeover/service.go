package main

import (
	"context"
	"log"
	"slices"
	"sync"
	"time"

	"holdfast/agents/takeover/decide"
	"holdfast/agents/takeover/share"
	"holdfast/internal/crm"
)

// tick is the longest time between two decisions. It is a third of the lifetime of a lease.
const tick = time.Second

// service is the state of the event loop. Only that loop changes it.
type service struct {
	cluster    *crm.Cluster
	views      chan view
	placements chan placement
	simulated  chan forecasts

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

	changed      time.Time // when the CIB last changed
	staleSince   time.Time // when it first changed after the last simulation; zero if it has not
	isSimulating bool
}

func newService(cluster *crm.Cluster) *service {
	s := &service{
		cluster: cluster, saved: loadState(), publisher: publisher{cluster: cluster}, clients: share.Service{Directory: runDirectory},
		views: make(chan view, maxViews), placements: make(chan placement, 1), simulated: make(chan forecasts, 1),
	}
	if s.saved.PID != 0 {
		s.ended = watchEnd(s.saved.PID)
	}
	return s
}

// run decides after each event, until ctx ends.
func (s *service) run(ctx context.Context) {
	timer := time.NewTimer(tick)
	for {
		var v view
		select {
		case <-ctx.Done():
			s.withdraw(context.WithoutCancel(ctx))
			return
		case v = <-s.views:
			s.applyView(v)
		case <-s.ended:
			s.saved.Server.State, s.ended = decide.Ended, nil
		case <-s.ready: // a released address would never return
			log.Print("the server is primary, but has not reported this view; this node takes no part in early takeovers until the next one; see the log of the server")
			s.saved.Server.State, s.saved.Server.Name = decide.Unknown, ""
		case p := <-s.placements:
			s.applyPlacement(ctx, p)
		case s.forecasts = <-s.simulated:
			s.isSimulating = false
			if s.forecasts.hasFailed {
				s.staleSince, s.changed = time.Now(), time.Now().Add(retryDelay)
			}
		case <-timer.C:
		}
		s.step(ctx)
		if v.gate != nil {
			v.gate.Close()
		}
		s.finishStep(ctx)
		timer.Reset(s.startSimulation(ctx))
	}
}

func (s *service) applyView(v view) {
	if v.pid != s.saved.PID {
		// The count goes on, so that the view of a new server never matches a floating IP's memory of the old one.
		s.saved = savedState{PID: v.pid, Server: decide.Server{Exclusions: s.saved.Server.Exclusions + 1}, Memories: s.saved.Memories}
		s.saved.KeepOut.Exclusions = s.saved.Server.Exclusions
		s.ended = watchEnd(v.pid)
	}
	s.saved.Server = s.saved.Server.WithView(v.args)
}

// applyPlacement takes a new version of the CIB. The lease of a resource that was changed or deleted ends.
func (s *service) applyPlacement(ctx context.Context, p placement) {
	s.placement, s.changed = p, time.Now()
	s.shareClients(ctx, p.resources)
	if s.staleSince.IsZero() {
		s.staleSince = s.changed
	}
	s.addresses = slices.DeleteFunc(s.addresses, func(f *floatingIP) bool {
		if slices.ContainsFunc(p.resources, f.equal) {
			return false
		}
		f.step(ctx, decide.Observation{Node: p.node})
		return true
	})
	for _, r := range p.resources {
		if !slices.ContainsFunc(s.addresses, func(f *floatingIP) bool { return f.equal(r) }) {
			s.addresses = append(s.addresses, &floatingIP{resource: r, memory: s.saved.Memories[r.id]})
		}
	}
}

// step changes the addresses. It waits for neither Pacemaker nor the network.
func (s *service) step(ctx context.Context) {
	var steps sync.WaitGroup
	p := s.placement
	for _, f := range s.addresses {
		o := decide.Observation{
			Node: p.node, Server: s.saved.Server, IsCurrent: p.isCurrent(),
			Holder: p.holder(f.id), Forecast: s.forecasts.of(f.id, p), Scores: p.scores(f.id),
		}
		steps.Go(func() { f.step(ctx, o) })
	}
	steps.Wait()
}

// finishStep does what the server need not wait for.
func (s *service) finishStep(ctx context.Context) {
	server := &s.saved.Server
	if server.State == decide.Ended {
		server.State, s.saved.PID = decide.Unknown, 0
	}
	if isNonPrimary := server.State == decide.NonPrimary; isNonPrimary && s.ready == nil {
		var watch context.Context
		watch, s.stopReady = context.WithCancel(ctx)
		s.ready = watchReady(watch, isServerReady, tick)
	} else if !isNonPrimary && s.ready != nil {
		s.stopReady()
		s.ready = nil
	}
	// The successor needs the name of a holder whose server has ended.
	isHolder := func(f *floatingIP) bool { return s.placement.holder(f.id).Node == s.placement.node }
	if server.State == decide.Unknown && !slices.ContainsFunc(s.addresses, isHolder) {
		server.Name = ""
	}
	scores := map[string]int{}
	for _, f := range s.addresses {
		s.saved.Memories[f.id], scores[f.id] = f.memory, f.memory.Score
	}
	s.publisher.publish(ctx, s.placement, server.Name, scores)
	s.keepOut(ctx, s.saved.KeepOut.Next(*server, s.placement.allowsKeepOut(), time.Now()))
	s.saved.save()
}

// startSimulation starts a simulation if one is due, and returns the time until the next step.
func (s *service) startSimulation(ctx context.Context) time.Duration {
	if s.staleSince.IsZero() || s.isSimulating || !s.placement.isSettled() || s.saved.Server.State != decide.Primary {
		return tick
	}
	if wait := min(quietTime-time.Since(s.changed), maxForecastDelay-time.Since(s.staleSince)); wait > 0 {
		return wait
	}
	s.staleSince, s.isSimulating = time.Time{}, true
	go func(p placement) { s.simulated <- simulate(ctx, s.cluster, p) }(s.placement)
	return tick
}

// withdraw tells the other nodes that this one takes no part any more. A lease stays for its lifetime, so that the
// service can be restarted.
func (s *service) withdraw(ctx context.Context) {
	s.keepOut(ctx, decide.KeepOut{Exclusions: s.saved.Server.Exclusions})
	s.saved.save()
	s.publisher.publish(ctx, s.placement, "", nil)
	log.Print("this node takes no part in early takeovers until the service runs again")
}
