package main

import (
	"context"
	"io"
	"slices"
	"time"

	"holdfast/agents/internal/lease"
	"holdfast/agents/takeover/decide"
	"holdfast/agents/takeover/share"
)

// This file brings the event loop to the present before it decides; see "After a delay" in DESIGN.md.

const (
	// delayLimit is the time between two decisions after which the events that wait are old. A lease has then expired.
	delayLimit = lease.Lifetime
	// cibPatience limits the wait for the present CIB, which normally takes some milliseconds. The server waits for a second.
	cibPatience = 500 * time.Millisecond
)

// absence is a time in which the server of this node was not in the primary component.
type absence struct {
	// Excluded is the server while the others went on without it; nil if they formed no primary view.
	Excluded *decide.Server
	Until    lease.Moment // the last view of that time; that is the primary one, if the server has returned
}

// delay is the last time in which the event loop did not run.
type delay struct {
	begin lease.Moment
	end   time.Time
}

// applyViews applies all views that the server has sent, and then its end. It returns the gates of the views.
func (s *service) applyViews() (gates []io.Closer) {
	s.system.awaitViews()
	for _, v := range s.views.after(s.saved.LastView) {
		if s.applyView(v); v.gate != nil {
			gates = append(gates, v.gate)
		}
	}
	select {
	case <-s.ended:
		s.saved.Server.State, s.ended = decide.Ended, nil
	default:
	}
	return gates
}

func (s *service) applyView(v view) {
	saved := &s.saved
	if v.PID != saved.PID {
		if saved.PID != 0 && saved.Server.Name != "" { // no decision has seen its end
			ended := saved.Server
			ended.State, saved.Absence = decide.Ended, &absence{Excluded: &ended}
		}
		// The count goes on, so that the view of a new server never matches a floating IP's memory of the old one.
		saved.PID, saved.Server = v.PID, decide.Server{Exclusions: saved.Server.Exclusions + 1}
		saved.KeepOut = decide.KeepOut{Exclusions: saved.Server.Exclusions}
		s.ended = s.system.watchEnd(v.PID)
	}
	last, next := saved.Server, saved.Server.WithView(v.Args)
	saved.Server, saved.LastView = next, v.Number
	s.stopReadyWatch()
	if saved.Absence == nil && next.State == decide.NonPrimary {
		saved.Absence = &absence{}
	}
	if saved.Absence != nil && (last.State != decide.Primary || next.State != decide.Primary) {
		saved.Absence.Until = v.Time
	}
	if next.Exclusions != last.Exclusions {
		saved.Absence.Excluded = &next
	}
}

// settleAbsence gives up each address that the node has had since before an exclusion on which no decision has acted. Another
// node may have served its clients meanwhile. An address that the agent has admitted afterwards stays.
func (s *service) settleAbsence(ctx context.Context) {
	a := s.saved.Absence
	if a == nil || s.placement.Own == "" { // without a CIB, the addresses are unknown
		return
	}
	s.saved.Absence = nil
	if s.saved.Server.State == decide.NonPrimary && s.saved.Server.Name != "" { // it lasts, and the next decision acts on it
		return
	}
	if k := &s.saved.KeepOut; s.saved.Server.State == decide.Primary && k.Exclusions != s.saved.Server.Exclusions {
		k.Exclusions, k.Rejoined = s.saved.Server.Exclusions, time.Now().Add(time.Duration(a.Until-s.system.now()))
	}
	decisions := map[*floatingIP]decision{}
	for f, o := range s.observe() {
		f.awaitAdded()
		switch {
		case s.database.Admitted(f.ID) > a.Until:
		case a.Excluded == nil:
			f.memory.IsKept = true
		default:
			o.Server = *a.Excluded
			decisions[f] = f.decide(o)
		}
	}
	removeAddresses(ctx, decisions)
}

// applyLease notes that a successor takes an address from this node. An announcement that has waited during a delay does not
// count for an address that the agent has admitted meanwhile.
func (s *service) applyLease(l share.Lease) {
	for _, f := range s.addresses {
		isOld := time.Since(s.delay.end) < tick && s.database.Admitted(f.ID) > s.delay.begin
		if f.IP == l.IP && l.Holder == s.placement.Own && f.IsEarly && !isOld {
			f.replaced = time.Now()
		}
	}
}

// resume drops what was observed before a delay. The old connection would deliver each CIB of that time, so a new one begins with
// the present CIB. Until that is here, the node acts as without Pacemaker: it removes addresses, but adds none.
func (s *service) resume(ctx context.Context, silence time.Duration) {
	s.delay = delay{begin: s.system.now() - lease.Moment(silence), end: time.Now()}
	s.stopFitnessWatch()
	s.failing = time.Time{}
	if s.stopFollowing != nil {
		s.stopFollowing()
	}
	var following context.Context
	following, s.stopFollowing = context.WithCancel(ctx)
	s.placements, s.placement.isLost = make(chan placement, 1), true
	go s.system.followCIB(following, s.placement, s.placements)
}

// awaitPlacement waits for the CIB after resume, until a known address may have to go. It returns the gates of the views
// that arrive meanwhile.
func (s *service) awaitPlacement(ctx context.Context) (gates []io.Closer) {
	for limit := time.After(cibPatience); ; {
		for len(s.clients.Leases) > 0 { // a later round would take them for new ones
			s.applyLease(<-s.clients.Leases)
		}
		isInDoubt := s.saved.Server.State != decide.Primary || s.saved.Absence != nil
		if slices.ContainsFunc(s.addresses, func(f *floatingIP) bool { return isInDoubt || f.isReplaced() }) {
			return gates
		}
		select {
		case <-s.views.added:
			gates = append(gates, s.applyViews()...)
		case l := <-s.clients.Leases:
			s.applyLease(l)
		case p := <-s.placements:
			s.applyPlacement(ctx, p)
			return gates
		case <-limit:
			return gates
		}
	}
}
