package main

import (
	"context"
	"errors"
	"time"

	"holdfast/agents/internal/lease"
	"holdfast/agents/ipaddr2/plan"
	"holdfast/ocf"
)

// This file has the actions that change an address without Pacemaker. holdfast-takeover.service decides when they run
// (agents/takeover/DESIGN.md). Pacemaker can start or stop the resource at the same time, so each action reads and
// changes the address under the lock of the instance.

// leaseActions returns the entries for the table of actions.
func (a *agent) leaseActions() []ocf.Action {
	action := func(name string, run func(context.Context, *ocf.Request, settings) error) ocf.Action {
		return ocf.Action{Name: name, Hidden: true, IgnoreInvalidParameters: true, Run: func(ctx context.Context, req *ocf.Request) (ocf.Code, error) {
			s, err := a.readSettings(req)
			if err == nil {
				s.endConnections = true // they would continue if the address came back to this node
				err = run(ctx, req, s)
			}
			return ocf.Success, err
		}}
	}
	return []ocf.Action{
		action(lease.TakeAction, a.takeLease), action(lease.EndAction, a.endLease),
		action(lease.ReleaseAction, a.release), action(lease.RestoreAction, a.restore),
	}
}

// takeLease adds the address for lease.Lifetime, or renews it. Each call announces it, because the old node can
// still answer requests for it. It fails if the rules do not allow the address.
func (a *agent) takeLease(ctx context.Context, req *ocf.Request, s settings) error {
	unlock := a.state.Lock(ctx, req.Instance)
	defer unlock()
	place, network, err := a.findPlace(ctx, s)
	if err != nil {
		return err
	}
	isRenewal := plan.IsLeased(s.wanted.IP, network)
	if !isRenewal && plan.IsServed(place, network) {
		return nil // Pacemaker has started it
	}
	label, _ := s.fullLabel(place.Link.Name)
	options := s.options
	options.lifetime, options.preferred = lease.Lifetime, 0
	// The kernel would give the lifetime also to the IPv6 route of the node's own network.
	options.noDAD, options.noPrefixRoute = true, options.noPrefixRoute || s.wanted.IP.Is6()
	add := func() error { return a.kernel.AddAddress(place.Address(label), options) }
	if isRenewal {
		err := add()
		a.sendAnnouncements(ctx, req, place, s.announce, announcement{kind: refresh, count: min(1, s.announce.count)})
		return err
	}
	now, err := a.readSituation(ctx, req, s)
	if err == nil {
		err = a.admit(ctx, req, s, now, add)
	}
	if err != nil {
		return err
	}
	a.sendAnnouncements(ctx, req, place, s.announce, announcement{kind: afterStart, count: s.announce.count})
	a.resetClientsOfLostNode(ctx, req, s, place.Link.Name)
	a.removeDrainRules(ctx, req, s.wanted.IP)
	return nil
}

// endLease removes a leased address, and ends its connections, also if its lifetime has already ended.
func (a *agent) endLease(ctx context.Context, req *ocf.Request, s settings) error {
	unlock := a.state.Lock(ctx, req.Instance)
	defer unlock()
	network, err := a.kernel.Addresses(ctx, s.wanted.IP)
	if err != nil {
		return err
	}
	steps := plan.StopSteps(s.wanted.IP, s.wanted.Link, network)
	if len(steps) > 0 && !plan.IsLeased(s.wanted.IP, network) {
		return nil // Pacemaker has started it
	}
	return a.dropAddress(ctx, req, s, steps)
}

// release removes the address that Pacemaker has started. The monitor does not add it again.
func (a *agent) release(ctx context.Context, req *ocf.Request, s settings) error {
	unlock := a.state.Lock(ctx, req.Instance)
	defer unlock()
	network, err := a.kernel.Addresses(ctx, s.wanted.IP)
	if err != nil {
		return err
	}
	steps := plan.StopSteps(s.wanted.IP, s.wanted.Link, network)
	if len(steps) == 0 && !a.state.IsStarted(req.Instance) {
		return nil // Pacemaker has stopped it
	}
	if len(steps) == 0 && a.state.IsWithheld(req.Instance) { // it has no clients
		return errors.Join(a.state.MarkReleased(req.Instance), a.storeWait(ctx, req, ""))
	}
	// The address must also go without the file, because another node takes it.
	return errors.Join(a.state.MarkReleased(req.Instance), a.dropAddress(ctx, req, s, steps))
}

// restore adds an address that is released or waits, unless Pacemaker has stopped or started the resource since.
func (a *agent) restore(ctx context.Context, req *ocf.Request, s settings) error {
	unlock := a.state.Lock(ctx, req.Instance)
	defer unlock()
	if !a.state.IsWithheld(req.Instance) {
		return nil
	}
	s.options.noDAD = true // the rules have checked for another holder, and the action has only two seconds
	return a.addAddress(ctx, req, s)
}

// dropAddress removes the address at once with the steps of plan.StopSteps, and ends its connections and their sessions.
// A session would run its statement to the end, and commit it when the server is primary again.
func (a *agent) dropAddress(ctx context.Context, req *ocf.Request, s settings, steps []plan.Step) error {
	err := errors.Join(a.state.StopAnnouncements(req.Instance), a.applySteps(steps, s.options))
	link := ""
	if len(steps) > 0 {
		link = steps[0].Address.Link
	}
	removed := time.Now()
	a.endSessions(ctx, req, a.endConnections(req, s, link, nil), removed)
	return err
}

// monitorReleased returns the result of the monitor if this node has given the address up; otherwise isReleased is
// false. Pacemaker either moves the resource, or the service restores the address. If neither happens although the
// server is primary again, the failure makes Pacemaker start the resource where it wants it.
func (a *agent) monitorReleased(req *ocf.Request) (isReleased bool, err error) {
	age, isReleased := a.state.ReleaseAge(req.Instance)
	if !isReleased || req.Meta.Get("role") == "Stopped" {
		return false, nil
	}
	if age > lease.Patience {
		return true, ocf.Errorf(ocf.NotRunning, "this node gave the floating IP up when its server left the primary component, and Pacemaker has not moved it")
	}
	return true, nil
}
