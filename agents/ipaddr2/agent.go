package main

import (
	"context"
	"errors"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/agents/ipaddr2/plan"
	"holdfast/ocf"
)

// agent has the actions of the resource agent. Tests replace its fields.
type agent struct {
	kernel    kernel
	announcer announcer
	state     runState
	cluster   cluster
	server    server
	admission admission.Server
	// serverTimeout limits the statements of one change of the sessions.
	serverTimeout time.Duration
	comparedFile  string // see equality.ComparedFile
}

// agentDefinition returns the meta-data of the agent and the table of its actions.
func agentDefinition(a *agent) *ocf.Agent {
	return &ocf.Agent{
		Name:    "IPaddr2",
		Version: version,
		Short:   "Manages a floating IPv4 or IPv6 address",
		Long: `Adds a floating IP to a network interface, announces the address to the network, monitors it and removes it. The agent
accepts the parameters of ocf:heartbeat:IPaddr2, and selects the interface and the prefix length by the same rules.`,
		Parameters: parameters(),
		Actions: append([]ocf.Action{
			{Name: "start", Timeout: 20 * time.Second, Run: a.start, IgnoreInvalidParameters: true},
			{Name: "stop", Timeout: 20 * time.Second, Run: a.stop, IgnoreInvalidParameters: true},
			{Name: "status", Timeout: 20 * time.Second, Interval: 10 * time.Second, Run: a.monitor, IgnoreInvalidParameters: true},
			{Name: "monitor", Timeout: 90 * time.Second, Interval: time.Second, Run: a.monitorAndRestore, IgnoreInvalidParameters: true},
			{Name: "validate-all", Timeout: 20 * time.Second, Run: a.validate},
		}, a.leaseActions()...),
	}
}

// findPlace reads the network and selects the interface and prefix for the address.
//
// The error has the exit status for start. After ErrInstalled and ErrGeneric, Pacemaker bans the
// resource from this node; after ErrConfigured, from all nodes, until the failure-timeout has
// passed (unpack_rsc_op in lib/pengine/unpack.c of Pacemaker 2.1.5). So ErrConfigured is only for
// errors that occur on every node.
func (a *agent) findPlace(ctx context.Context, s settings) (plan.Place, plan.Network, error) {
	network, err := a.kernel.Network(ctx, s.wanted.IP)
	if err != nil {
		return plan.Place{}, network, err
	}
	place, err := plan.FindPlace(s.wanted, network)
	switch {
	case errors.Is(err, plan.ErrNoLink):
		// ocf:heartbeat:IPaddr2 of Debian 12 exits with 6 here. So if one node lacks the
		// interface, the address cannot run on any node.
		return place, network, ocf.Errorf(ocf.ErrInstalled, "%w", err)
	case errors.Is(err, plan.ErrNoRoute):
		return place, network, ocf.Errorf(ocf.ErrGeneric, "%w", err)
	case err != nil:
		return place, network, ocf.Errorf(ocf.ErrConfigured, "%w", err)
	}
	return place, network, nil
}

// readSettings parses the parameters and enters the configured network namespace. The error wraps
// errNoNamespace if this node does not have the namespace. Like parseSettings, it may return an
// error together with settings that are sufficient for a stop.
func (a *agent) readSettings(req *ocf.Request) (settings, error) {
	s, problem := parseSettings(req.Params, req.Meta)
	if s.namespace == "" {
		return s, problem
	}
	err := a.kernel.EnterNamespace(s.namespace)
	if errors.Is(err, errNoNamespace) {
		// Other nodes may have the namespace, so the status is not ErrConfigured.
		err = ocf.Errorf(ocf.ErrInstalled, "%w; create it with ip netns add %s", err, s.namespace)
	}
	if err != nil {
		return s, err
	}
	return s, problem
}
