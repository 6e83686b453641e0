package main

import (
	"context"
	"errors"
	"time"

	"holdfast/agents/internal/longpoll"
	"holdfast/ocf"
)

// errRefresh means that the monitor must not wait, because each monitor has to announce the address.
var errRefresh = errors.New("arp_count_refresh is set")

// watch returns the changes of links and addresses as the events for which the monitor waits. With
// arp_count_refresh, it returns errRefresh. In the background, it begins to publish the clients of the
// address.
func (a *agent) watch(ctx context.Context, req *ocf.Request) (longpoll.Events, error) {
	s, err := a.readSettings(req)
	if err != nil {
		return nil, err
	}
	if s.announce.refresh > 0 {
		return nil, errRefresh
	}
	changes, err := a.kernel.WatchNetwork()
	if err != nil {
		return nil, err
	}
	if s.sharesClients() {
		go a.publishClients(ctx, req.Meta.OnNode(), s.wanted.IP)
	}
	hasWork := a.state.HasSecondBurst(req.Instance)
	return regularChecks{changes, func() bool { return hasWork || a.state.IsWithheld(req.Instance) }}, nil
}

// regularChecks also ends a wait after a second while isNeeded returns true: the monitor has to send the second burst
// of announcements, to check the age of a release, or to add an address that waits.
type regularChecks struct {
	networkWatcher
	isNeeded func() bool
}

// Wait returns nil after a change of links or addresses, and after a second without one. It
// returns an error at the deadline of ctx.
func (r regularChecks) Wait(ctx context.Context) error {
	if !r.isNeeded() {
		return r.networkWatcher.Wait(ctx)
	}
	limited, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	err := r.networkWatcher.Wait(limited)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return nil
	}
	return err
}
