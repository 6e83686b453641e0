package labd

import (
	"context"
	"crypto/tls"
	"fmt"
	"slices"
	"time"

	"holdfast/tests/lab/power"
)

// The Redfish service calls these methods of the daemon to change the power of nodes.
var _ power.Switch = (*daemon)(nil)

// Systems returns the names of all nodes, also of a spare one without a machine.
func (d *daemon) Systems() []string {
	var names []string
	for _, n := range d.nodes {
		names = append(names, n.config.Name)
	}
	return names
}

// PowerState returns the power state of a node, or an error that wraps [power.ErrUnknownSystem].
func (d *daemon) PowerState(system string) (power.State, error) {
	n, err := d.findNode(system)
	if err != nil {
		return "", err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.powerState(), nil
}

// Reset executes a power action for a node, and writes the result to the power log. It returns when
// the node has the new power state, but does not wait for the end of a graceful shutdown. It ignores
// the end of ctx, because a real switch also finishes its action if the client disconnects.
func (d *daemon) Reset(ctx context.Context, reset power.Reset) error {
	n, err := d.findNode(reset.System)
	if err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	ctx, cancel := context.WithTimeout(ctx, bootTimeout+cutTimeout)
	defer cancel()
	beginTime := time.Now()
	switch reset.Type {
	case power.ResetOn:
		err = n.powerOn(ctx)
	case power.ResetForceOff:
		err = n.cutPower(ctx)
	case power.ResetGracefulShutdown:
		err = n.requestShutdown()
	case power.ResetForceRestart:
		if err = n.cutPower(ctx); err == nil {
			err = n.powerOn(ctx)
		}
	default:
		err = fmt.Errorf("unknown reset type %q", reset.Type)
	}
	result := "done"
	if err != nil {
		err = fmt.Errorf("power action %s on %s: %w", reset.Type, reset.System, err)
		result = err.Error()
	}
	d.powerLog.Printf("%s %-5s %-16s from %-22s %4d ms: %s", beginTime.Format("2006-01-02T15:04:05.000Z07:00"), reset.System, reset.Type,
		reset.From, time.Since(beginTime).Milliseconds(), result)
	return err
}

// findNode returns the node with this name, or an error that wraps [power.ErrUnknownSystem].
func (d *daemon) findNode(name string) (*node, error) {
	i := slices.IndexFunc(d.nodes, func(n *node) bool { return n.config.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("%w: %q; there are %v", power.ErrUnknownSystem, name, d.Systems())
	}
	return d.nodes[i], nil
}

// tlsConfig returns the configuration of the power switch, which requires TLS 1.2.
func tlsConfig(certificate tls.Certificate) *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12}
}
