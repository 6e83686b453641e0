package main

import (
	"context"
	"net/netip"
	"time"

	"holdfast/ocf"
)

// setForwarding makes this node forward packets of open connections to the old nodes, which have these
// connections. If no old node is left, it ends the forwarding. link is the interface of the address.
func (a *agent) setForwarding(ctx context.Context, req *ocf.Request, s settings, link string) error {
	ctx, cancel := context.WithTimeout(ctx, a.handOverTimeout)
	defer cancel()
	var old []netip.Addr // each old node's own address
	if s.handOver > 0 {
		values, err := a.cluster.Private(ctx, handOverAttribute(s.wanted.IP))
		if err != nil {
			return err
		}
		for node, value := range values {
			own, end, err := parseOldNode(value)
			if err == nil && node != req.Meta.OnNode() && time.Now().Before(end) {
				old = append(old, own)
			}
		}
	}
	return a.kernel.SetForwarding(ctx, s.wanted.IP, link, old)
}

// startForwarding calls setForwarding before the node gets the address: otherwise the node would reset the open
// connections. After an error, the old nodes detect that no packets reach them (checkForwarding).
func (a *agent) startForwarding(ctx context.Context, req *ocf.Request, s settings, link string) {
	if err := a.setForwarding(ctx, req, s, link); err != nil {
		req.Log.Warn("could not forward packets, so open connections to the previous node end", "error", err)
	}
}

// updateForwarding limits the forwarding to those nodes that still have open connections. Pacemaker deletes the
// attribute of a lost node, so that its clients are reset when they send. Clients that wait for an answer
// send nothing, so they are reset when no old node is left. link is the interface of the address.
func (a *agent) updateForwarding(ctx context.Context, req *ocf.Request, s settings, link string) {
	if s.handOver == 0 || !a.kernel.IsForwarding(s.wanted.IP) {
		return
	}
	if err := a.setForwarding(ctx, req, s, link); err != nil {
		req.Log.Warn("could not update the rules that forward packets of open connections to other nodes; the old rules stay", "error", err)
	}
	if !a.kernel.IsForwarding(s.wanted.IP) {
		a.resetClientsOfLostNode(ctx, req, s, link)
	}
}
