package main

import (
	"context"
	"errors"
	"math"
	"time"

	"holdfast/agents/ipaddr2/plan"
	"holdfast/ocf"
)

// stop ends the announcements and removes the address. It fails if another program adds the address
// again, but never for invalid parameters.
func (a *agent) stop(ctx context.Context, req *ocf.Request) (ocf.Code, error) {
	s, err := a.readSettings(req)
	if errors.Is(err, errNoNamespace) || err != nil && !s.wanted.IP.IsValid() {
		req.Log.Warn("nothing to stop", "reason", err)
		return ocf.Success, nil
	}
	if err != nil && ocf.CodeOf(err) != ocf.ErrConfigured {
		return 0, err // the address may be in a namespace that cannot be entered
	}
	unlock := a.state.Lock(ctx, req.Instance)
	defer unlock()
	isFollowing := a.followsServer(ctx, req, s)
	s.endConnections = s.endConnections || isFollowing
	hadClients := a.state.IsStarted(req.Instance) && !a.state.IsWithheld(req.Instance) // another program may have removed the address
	if err := errors.Join(a.state.SetStarted(req.Instance, false), a.storeWait(ctx, req, "")); err != nil {
		return 0, err // the address could be restored after the stop
	}
	// This comes first, because another node will soon announce the address.
	if err := a.state.StopAnnouncements(req.Instance); err != nil {
		req.Log.Warn("could not stop the announcements of the floating IP; they continue until the floating IP is removed", "error", err)
	}
	network, err := a.kernel.Addresses(ctx, s.wanted.IP)
	if err != nil {
		return 0, err
	}
	link := ""
	var ended []connection
	if steps := plan.StopSteps(s.wanted.IP, s.wanted.Link, network); len(steps) > 0 {
		link, hadClients = steps[0].Address.Link, true
		if isFollowing {
			a.awaitComparison(ctx, req)
		}
		if isFollowing && a.mayDrain(ctx, req, s) {
			defer a.lockLeaving(ctx, req)()
			ended = a.drain(ctx, req, s)
		}
		if err := a.removeAddress(ctx, req, s, steps); err != nil {
			return 0, err
		}
	}
	removed := time.Now()
	ended = a.endConnections(req, s, link, ended)
	if isFollowing && hadClients {
		a.endSessions(ctx, req, ended, removed)
	}
	a.removeDrainRules(ctx, req, s.wanted.IP)
	// A release does not wait for the lock during a long drain.
	return ocf.Success, errors.Join(a.state.SetStarted(req.Instance, false), a.restoreLoopbackCopies(req.Instance))
}

// removeAddress removes the address with the steps of plan.StopSteps.
func (a *agent) removeAddress(ctx context.Context, req *ocf.Request, s settings, steps []plan.Step) error {
	if err := a.applySteps(steps, s.options); err != nil {
		return err
	}
	if s.addressLabel {
		if err := a.kernel.RemoveAddressLabel(s.wanted.IP, s.labelValue); err != nil {
			req.Log.Warn("the address label was not removed", "error", err)
		}
	}
	network, err := a.kernel.Addresses(ctx, s.wanted.IP)
	if err != nil {
		return err
	}
	if left := plan.StopSteps(s.wanted.IP, s.wanted.Link, network); len(left) > 0 {
		return ocf.Errorf(ocf.ErrGeneric, "%s was removed from %s, but another program added it again", s.wanted.IP, left[0].Address.Link)
	}
	req.Log.Info("address removed", "address", s.wanted.IP)
	return nil
}

// endConnections ends the TCP connections of the address if the settings say so.
// It only logs errors, because stop has to continue.
//
// The address must be removed before, so that clients cannot open new connections. The clients are
// reset in the background, after a node has the address again: if they connected again earlier,
// their first packet would be lost, and TCP repeats it only after a second.
//
// link is the interface that had the address, or "" if another program had removed the address before. Then
// the next node with the address resets the clients (resetClientsOfLostNode). drained are the connections that
// drain has ended. The result has these and the others.
func (a *agent) endConnections(req *ocf.Request, s settings, link string, drained []connection) []connection {
	if !s.endConnections {
		return nil
	}
	ended, err := a.kernel.EndConnections(s.wanted.IP, func(connection) bool { return true })
	if err != nil {
		req.Log.Warn("could not end all TCP connections of the floating IP", "error", err)
	}
	if ended = append(ended, drained...); len(ended) == 0 {
		return nil
	}
	req.Log.Info("TCP connections ended", "address", s.wanted.IP, "count", len(ended))
	if link == "" {
		return ended
	}
	if err := a.announcer.ResetClients(link, ended); err != nil {
		req.Log.Warn("could not reset the clients of the floating IP; clients that wait for an answer hang until their own timeout", "error", err)
	}
	return ended
}

// restoreLoopbackCopies adds the addresses again that start removed from loopback interfaces. It
// does not depend on the parameters, which may have changed since the start.
func (a *agent) restoreLoopbackCopies(instance string) error {
	copies, err := a.state.Loopbacks(instance)
	if err != nil {
		return err
	}
	for _, c := range copies {
		if err := a.kernel.AddAddress(c, addressOptions{preferred: math.MaxUint32}); err != nil {
			return err
		}
	}
	return a.state.DeleteLoopbacks(instance)
}
