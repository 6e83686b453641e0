package main

import (
	"context"
	"net/netip"
	"time"

	"holdfast/crmbridge/kernel"
)

// followAddresses gives the IP addresses of this node to the responder, and then each change until ctx ends. It returns
// when the responder has the current ones. The events of the daemon are too late for this, because they wait for the
// journal.
func (h *healthResponder) followAddresses(ctx context.Context) error {
	follower, err := h.subscribeToAddresses()
	if err != nil {
		return err
	}
	go func() {
		for h.readChanges(ctx, follower); ctx.Err() == nil; {
			if follower, err = h.subscribeToAddresses(); err == nil {
				h.readChanges(ctx, follower)
				continue
			}
			h.setAddresses(nil) // another node may get the floating IP meanwhile
			h.log.Warn("cannot follow the IP addresses for health checks", "error", err)
			time.Sleep(probeInterval)
		}
	}()
	return nil
}

// readChanges reads the IP addresses after each change, until ctx ends or changes may be missing. It closes follower.
func (h *healthResponder) readChanges(ctx context.Context, follower *kernel.AddressFollower) {
	defer follower.Close()
	for {
		if _, err := follower.Next(ctx); err != nil || h.readAddresses() != nil {
			return
		}
	}
}

// subscribeToAddresses subscribes to the changes of the IP addresses, and then reads the current ones.
func (h *healthResponder) subscribeToAddresses() (*kernel.AddressFollower, error) {
	follower, err := kernel.FollowAddresses()
	if err != nil {
		return nil, err
	}
	if err := h.readAddresses(); err != nil {
		follower.Close()
		return nil, err
	}
	return follower, nil
}

// readAddresses reads the IP addresses of this node. The loopback interface does not count: with lvs_support, a
// floating IP is there on the nodes that do not serve it.
func (h *healthResponder) readAddresses() error {
	const loopback = 1 // the index of the interface
	all, err := kernel.CurrentAddresses()
	if err != nil {
		return err
	}
	var addresses []netip.Addr
	for _, a := range all {
		if a.Interface != loopback {
			addresses = append(addresses, a.Address.Addr())
		}
	}
	h.setAddresses(addresses)
	return nil
}

// setAddresses sets the IP addresses of this node. Load balancers that wait receive their answer at once.
func (h *healthResponder) setAddresses(addresses []netip.Addr) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.node.SetAddresses(addresses) {
		h.moved = time.Now()
		h.wake()
	}
}
