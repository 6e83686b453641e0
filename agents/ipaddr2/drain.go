package main

import (
	"context"
	"net/netip"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/floating"
	"holdfast/agents/ipaddr2/plan"
	"holdfast/ocf"
)

const (
	drainPoll = 10 * time.Millisecond
	// unusedTimeout limits endUnusedSessions.
	unusedTimeout = 5 * time.Second
	// refusalReserve is how long the node refuses connections after drain_timeout if the stop is killed.
	refusalReserve = 2 * time.Second
)

// limitWait returns a context for a wait that a parameter limits. The wait gets at most half of the time that the
// action has left, because Pacemaker fences a node whose stop times out.
func limitWait(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	return context.WithTimeout(ctx, limit)
}

// mayDrain reports whether the stop is a planned move that waits for open transactions.
func (a *agent) mayDrain(ctx context.Context, req *ocf.Request, s settings) bool {
	if s.drain == 0 {
		return false
	}
	err := a.server.CheckPrimary()
	if err == nil {
		err = a.cluster.CheckPlannedMove(ctx, req.Meta.OnNode(), req.Resource())
	}
	if err != nil {
		req.Log.Info("not waiting for open transactions", "reason", err)
	}
	return err == nil
}

// drain lets the open transactions of the clients of the floating IP finish before a planned move. It returns the
// connections that it has ended meanwhile, whose clients still need a reset. It only
// logs errors, because stop has to continue.
func (a *agent) drain(ctx context.Context, req *ocf.Request, s settings) (ended []connection) {
	if err := a.signalLeaving(ctx, req, s); err != nil {
		if !admission.IsAbsent(err) {
			req.Log.Warn("not waiting for open transactions", "error", err)
		}
		return nil
	}
	if err := a.endUnusedSessions(ctx, s.wanted.IP); err != nil {
		req.Log.Warn("could not end the unused sessions before the move", "error", err)
	}
	ctx, cancel := limitWait(ctx, s.drain)
	defer cancel()
	ip, progress := s.wanted.IP, plan.Drain{}
	mustWait, err := a.readDrain(ctx, ip, progress)
	if err != nil {
		req.Log.Warn("not waiting for open transactions", "error", err)
		return nil
	}
	if countOpen(mustWait) == 0 {
		return nil
	}
	if err := a.kernel.RefuseConnections(ctx, ip, s.drain+refusalReserve); err != nil {
		req.Log.Warn("could not refuse new connections while open transactions finish", "error", err)
	}
	for ; ctx.Err() == nil; time.Sleep(drainPoll) {
		next, err := a.readDrain(ctx, ip, progress)
		if err != nil {
			break
		}
		if mustWait = next; countOpen(mustWait) == 0 {
			req.Log.Info("open transactions have finished", "address", ip)
			return ended
		}
		if countOpen(mustWait) < len(mustWait) {
			// Otherwise these clients would begin transactions. After an error, endConnections tries it again.
			finished, _ := a.kernel.EndConnections(ip, func(c connection) bool {
				isOpen, hasSession := mustWait[c.client]
				return hasSession && !isOpen
			})
			ended = append(ended, finished...)
		}
	}
	req.Log.Info("transactions that are still open are rolled back", "address", ip, "count", countOpen(mustWait))
	return ended
}

// lockLeaving protects the signal of signalLeaving until the action ends.
func (a *agent) lockLeaving(ctx context.Context, req *ocf.Request) (unlock func()) {
	if floating.IsForReading(req.Resource()) {
		return func() {}
	}
	return a.admission.LockLeaving(ctx)
}

// signalLeaving precedes the first session that a drain ends. The node still answers then, so holdfast-proxy would take
// that end for the KILL of an administrator.
func (a *agent) signalLeaving(ctx context.Context, req *ocf.Request, s settings) error {
	if floating.IsForReading(req.Resource()) {
		return nil
	}
	ctx, cancel := limitWait(ctx, min(s.drain, a.serverTimeout))
	defer cancel()
	conn, err := a.admission.Open(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return admission.UnlessRefusal(conn.SignalLeaving())
}

// endUnusedSessions ends the unused sessions of large connection pools while the node still serves all other clients. The
// server needs up to a millisecond for each. A server with few connections is not even asked.
func (a *agent) endUnusedSessions(ctx context.Context, ip netip.Addr) error {
	open, err := a.kernel.Connections(ip)
	if err != nil || len(open) < plan.FewSessions {
		return err
	}
	ctx, cancel := limitWait(ctx, unusedTimeout)
	defer cancel()
	conn, err := a.admission.Open(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	for clients := clientsOf(open); ; {
		sessions, err := a.readSessions(ctx)
		unused := plan.NextUnused(sessions, clients)
		if err != nil || len(unused) == 0 {
			return err
		}
		if err := conn.EndSessions(ctx, unused.Has); err != nil {
			return err
		}
	}
}

// readDrain returns the result of [plan.Drain.Next] for the present clients of ip.
func (a *agent) readDrain(ctx context.Context, ip netip.Addr, progress plan.Drain) (map[netip.AddrPort]bool, error) {
	open, err := a.kernel.Connections(ip)
	if err != nil || len(open) == 0 {
		return nil, err
	}
	sessions, err := a.readSessions(ctx)
	return progress.Next(sessions, clientsOf(open)), err
}

// countOpen returns the number of clients for which a drain has to wait.
func countOpen(mustWait map[netip.AddrPort]bool) (n int) {
	for _, isOpen := range mustWait {
		if isOpen {
			n++
		}
	}
	return n
}

// clientsOf returns the clients of connections.
func clientsOf(connections []connection) plan.Clients {
	clients := plan.Clients{}
	for _, c := range connections {
		clients.Add(c.client)
	}
	return clients
}

// nftTimeout limits the removal of the rules of a drain, which normally takes some milliseconds.
const nftTimeout = 3 * time.Second

// removeDrainRules removes what this node has added for a drain. Each start and stop calls it, because a stop can be killed.
func (a *agent) removeDrainRules(ctx context.Context, req *ocf.Request, ip netip.Addr) {
	ctx, cancel := context.WithTimeout(ctx, nftTimeout)
	defer cancel()
	if err := a.kernel.AdmitConnections(ctx, ip); err != nil {
		req.Log.Warn("could not remove the rules of a drain from nftables; they lose their effect by themselves", "error", err)
	}
}
