package main

import (
	"context"
	"errors"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/floating"
	"holdfast/ocf"
)

// This file has the rule 2 of DESIGN.md: what a node does after it has removed an address that follows a server.

// balancerDelay is the time in which a load balancer learns that the address is gone. Until then, it opens sessions here.
const balancerDelay = 50 * time.Millisecond

// readOnlyPatience is how long the clients wait for the old holder to become read-only. It takes a millisecond, unless a write runs.
const readOnlyPatience = 50 * time.Millisecond

// endSessions ends the sessions that came through the address, which was removed at the given time. ended are its
// connections. It only logs errors: a failed stop would get the node fenced, and the service ends the sessions later.
func (a *agent) endSessions(ctx context.Context, req *ocf.Request, ended []connection, removed time.Time) {
	var err error
	if floating.IsForReading(req.Resource()) || a.state.HasWriter() { // the node does not change its role
		err = a.endSessionsOf(ctx, ended)
	} else if err = a.endWriterSessions(ctx, removed); admission.IsRefusal(err) || errors.Is(err, admission.ErrBlocked) {
		// The service has a session of its own, also if clients use all connections.
		if a.server.NotifyService() == nil && !a.admission.IsFormerWriter() {
			err = nil
		}
	}
	if err != nil && !admission.IsAbsent(err) {
		req.Log.Warn("could not confirm the end of all sessions of the floating IP", "error", err)
	}
}

func (a *agent) endWriterSessions(ctx context.Context, removed time.Time) error {
	time.Sleep(time.Until(removed.Add(balancerDelay)))
	defer a.admission.Lock(ctx)()
	markErr := a.admission.MarkFormerWriter()
	ctx, cancel := limitWait(ctx, a.serverTimeout)
	defer cancel()
	conn, err := a.admission.Open(ctx)
	if err != nil {
		return errors.Join(err, markErr)
	}
	defer conn.Close()
	// Clients that connect again must wait. With fresh_reads=false, nothing needs to change.
	if a.admission.HasFreshReads() {
		err = conn.SetWaits(true)
	}
	if err = errors.Join(err, conn.EndWriterSessions(ctx)); err == nil && a.admission.IsSingleWriter() {
		_ = conn.RefuseWrites(readOnlyPatience) // the service tries again, and reports an error
	}
	return err
}

func (a *agent) endSessionsOf(ctx context.Context, ended []connection) error {
	if len(ended) == 0 {
		return nil
	}
	ctx, cancel := limitWait(ctx, a.serverTimeout)
	defer cancel()
	conn, err := a.admission.Open(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.EndSessions(ctx, clientsOf(ended).Has)
}
