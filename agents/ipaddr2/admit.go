package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/floating"
	"holdfast/agents/internal/lease"
	"holdfast/agents/internal/replicas"
	"holdfast/agents/ipaddr2/plan"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

// This file has the rules 1 and 3 of DESIGN.md: what a node does before it adds an address that follows a server.
// withdraw.go has the rule 2.

const (
	// cibTimeout limits a query of the CIB, which normally takes some milliseconds.
	cibTimeout = time.Second
	// answerTimeout is the time in which a machine with the address answers.
	answerTimeout = 300 * time.Millisecond
	// replicasTimeout limits up to four small commits.
	replicasTimeout = 250 * time.Millisecond
	// silenceLimit is how long a lost holder that does not follow the rules must not answer before it counts as gone.
	silenceLimit = 5 * time.Second
)

const deniedAdvice = "see ONE WRITER in ocf_holdfast_IPaddr2(7)"

// waitError means that the rules do not allow the address yet.
type waitError struct {
	value string // of the attribute nodestate.Waiting
	error
}

func waitForServer(err error) error { return waitError{nodestate.WaitsForServer, err} }

// situation is what the CIB has about a resource that follows a server.
type situation struct {
	floating.Configuration
	floating.Nodes
	resource floating.Resource
}

// readSituation returns nil for a resource that follows no server.
func (a *agent) readSituation(ctx context.Context, req *ocf.Request, s settings) (*situation, error) {
	if s.namespace != "" { // there, the agent has no connection to Pacemaker
		return nil, nil
	}
	ctx, cancel := limitWait(ctx, cibTimeout)
	defer cancel()
	state, err := a.cluster.CIB(ctx)
	if err != nil {
		// The address of another service must not depend on the CIB.
		if req.Meta.OnNode() == "" || !a.state.Follows(req.Resource()) {
			return nil, nil
		}
		return nil, waitForServer(fmt.Errorf("read the CIB: %w", err))
	}
	configuration := floating.Read(state)
	resource, follows := configuration.Find(req.Resource())
	if !follows {
		return nil, nil
	}
	wait, _ := a.state.Wait(req.Instance)
	nodes := floating.Nodes{State: state, Own: req.Meta.OnNode(), Remembered: a.state.Servers()}
	if awaited, isHolder := strings.CutPrefix(wait, nodestate.WaitsForHolder); isHolder {
		nodes.Awaited = awaited
	}
	return &situation{configuration, nodes, resource}, nil
}

// followsServer reports whether the rules apply to a resource that this node may have.
func (a *agent) followsServer(ctx context.Context, req *ocf.Request, s settings) bool {
	if req.Params.Bool("early_takeover") || a.state.IsStarted(req.Instance) {
		return true
	}
	now, err := a.readSituation(ctx, req, s)
	return now != nil || err != nil
}

// admit calls add, which adds the address, as soon as no other node can serve it, and this node's clients cannot read old
// data. If that is not so, the error is a [waitError]. For an address that follows no server, now is nil, and admit only
// waits for a while.
func (a *agent) admit(ctx context.Context, req *ocf.Request, s settings, now *situation, add func() error) error {
	if now == nil {
		_ = a.catchUp(ctx, s) // the node may have no server at all
		return add()
	}
	begin := lease.Now()
	// The rule 3 comes first: the causal read must follow the last write of the last holder.
	if err := a.checkNoRival(ctx, req, s, now); err != nil {
		return err
	}
	isWriter := !floating.IsForReading(req.Resource())
	var lag error
	if isWriter || !now.FreshReads {
		lag = a.catchUp(ctx, s)
	}
	// A holder that was outside of the view may have rejoined meanwhile. It may then have the address again.
	if lag != nil {
		if err := a.checkNoRival(ctx, req, s, now); err != nil {
			return err
		}
	}
	if isWriter {
		a.admitReplicas(ctx, req, lag != nil)
	}
	defer a.admission.Lock(ctx)()
	var err error
	hasWaits := a.admission.HasWaits()
	if isWriter {
		if lag != nil {
			_ = a.admission.BeginTenure() // if /run is full, the service does not end the waits at all
		}
		if err = a.prepareSessions(ctx, lag != nil); err == nil {
			err = a.acceptWrites(ctx, req)
		}
	} else if now.FreshReads && !a.hasAddressForWriting(ctx, now.Configuration) {
		err = a.prepareSessions(ctx, true)
	}
	switch {
	case admission.IsDenied(err) && hasWaits && (!isWriter || !a.admission.RefusesWrites()):
		req.Log.Warn("the server denies the account of the agent, so each statement of its clients waits; "+deniedAdvice, "error", err)
	case admission.IsDenied(err):
		return waitForServer(fmt.Errorf("the server denies the account of the agent; %s: %w", deniedAdvice, err))
	case err != nil:
		return waitForServer(err)
	case isWriter && lag != nil:
		req.Log.Info("the server has not caught up yet, so the statements of its clients wait", "reason", lag)
	}
	_ = a.admission.MarkAdmitted(req.Resource(), begin) // without it, a service that was delayed gives the address up
	if isWriter {
		_ = a.admission.MarkWriter(begin) // a full /run must not stop the clients
	}
	return add()
}

// catchUp waits for at most catch_up_timeout until the server has applied the writes that other nodes have acknowledged.
func (a *agent) catchUp(ctx context.Context, s settings) error {
	if s.catchUp == 0 {
		return errors.New("catch_up_timeout is 0")
	}
	ctx, cancel := limitWait(ctx, s.catchUp)
	defer cancel()
	return a.admission.CatchUp(ctx)
}

// admitReplicas prepares the binary logs for the replicas of the last holder. If that fails, one of them may stop with an
// error, which must not keep the other clients waiting.
func (a *agent) admitReplicas(ctx context.Context, req *ocf.Request, isLagging bool) {
	ctx, cancel := limitWait(ctx, replicasTimeout)
	defer cancel()
	if err := replicas.Admit(ctx, a.admission.Socket(), isLagging); err != nil {
		req.Log.Info("could not prepare the binary logs for replicas; holdfast-takeover.service tries again", "error", err)
	}
}

// prepareSessions sets whether new sessions wait, and the signal for holdfast-proxy. It also ends the sessions that an earlier
// action could not end. The caller has the lock of the server.
func (a *agent) prepareSessions(ctx context.Context, mustWait bool) error {
	if mustWait && a.admission.HasWaits() && !a.admission.IsFormerWriter() {
		return nil // the server may have no free connection
	}
	ctx, cancel := limitWait(ctx, a.serverTimeout)
	defer cancel()
	conn, err := a.admission.Open(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	if a.admission.IsFormerWriter() { // its clients connect again before the address is here
		if err := errors.Join(conn.SetWaits(true), conn.EndWriterSessions(ctx)); err != nil {
			return err
		}
	}
	if err := conn.SetWaits(mustWait); err != nil {
		return err
	}
	_, err = conn.SignalServing("")
	return admission.UnlessRefusal(err)
}

// acceptWrites ends the read_only of a node without the floating IP. If the server is busy, the service does that with its own
// session. The caller has the lock of the server.
func (a *agent) acceptWrites(ctx context.Context, req *ocf.Request) error {
	if !a.admission.RefusesWrites() {
		return nil
	}
	ctx, cancel := limitWait(ctx, a.serverTimeout)
	defer cancel()
	conn, err := a.admission.Open(ctx)
	if err == nil {
		defer conn.Close()
		err = conn.AcceptWrites()
	}
	if err != nil && !admission.IsDenied(err) {
		req.Log.Info("the server is still read-only; holdfast-takeover.service tries again", "error", err)
		return nil
	}
	return err
}

// hasAddressForWriting reports whether this node is the holder.
func (a *agent) hasAddressForWriting(ctx context.Context, c floating.Configuration) bool {
	return slices.ContainsFunc(c.Writers(), func(r floating.Resource) bool {
		network, err := a.kernel.Addresses(ctx, r.IP)
		return err == nil && len(plan.StopSteps(r.IP, "", network)) > 0
	})
}

// checkNoRival returns a [waitError] while another node may serve the address.
func (a *agent) checkNoRival(ctx context.Context, req *ocf.Request, s settings, now *situation) error {
	claims := now.Claims(req.Instance)
	if len(claims) == 0 {
		return nil
	}
	peers, err := a.readPeers(ctx)
	if err != nil {
		peers = []string{""} // any node may be in the view
	}
	rival, exists := now.Rival(claims, peers)
	if !exists {
		return nil
	}
	// A node without notify, or whose service cannot change this resource, stays in the view if it cannot serve. And
	// without a login, this node never gets the view.
	if rival.IsLost && (rival.Server == "" || now.resource.Problem != nil || admission.IsDenied(err)) {
		if a.announcer.IsAnswered(ctx, s.wanted.IP, answerTimeout) {
			a.state.RenewWait(req.Instance)
		} else if _, silence := a.state.Wait(req.Instance); silence > silenceLimit {
			return nil
		}
	}
	return waitError{nodestate.WaitsForHolder + rival.Node, errors.Join(fmt.Errorf("%s may still serve it", rival.Node), err)}
}

func (a *agent) readPeers(ctx context.Context) ([]string, error) {
	ctx, cancel := limitWait(ctx, a.serverTimeout)
	defer cancel()
	return a.server.Peers(ctx)
}

// storeWait stores and publishes why the address waits; "" if it does not.
func (a *agent) storeWait(ctx context.Context, req *ocf.Request, value string) error {
	if last, _ := a.state.Wait(req.Instance); last == value {
		return nil
	}
	// Only status shows the attribute, so an error must not fail the action.
	_ = a.cluster.Request(ctx, pacemaker.Change{Node: req.Meta.OnNode(), Name: nodestate.Name(req.Instance, nodestate.Waiting), Value: value})
	return a.state.SetWait(req.Instance, value)
}
