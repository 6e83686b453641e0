//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// floating is a resource with early takeover, and its address.
type floating struct{ resource, address string }

// vip is the floating IP for writing.
var vip = floating{"vip", lab.FloatingIP}

// must fails the test after an error.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// waitSuccessor waits until the holder of a resource and exactly one other node have the score of a successor, and returns
// both and the third node. The successor is not one of except.
func (f *fixture) waitSuccessor(t *testing.T, ip floating, except ...string) (holder, successor, third string) {
	t.Helper()
	waitUntil(t, f.timeout, "a published successor for "+ip.resource, func(ctx context.Context) (string, bool) {
		s, err := f.readStatus(ctx, "db1")
		if err != nil || len(s.Running(ip.resource)) != 1 {
			return fmt.Sprint(s, err), false
		}
		holder = s.Running(ip.resource)[0]
		ready := f.readyNodes(ctx, ip)
		others := slices.DeleteFunc(slices.Clone(ready), func(n string) bool { return n == holder })
		if len(ready) != 2 || len(others) != 1 || slices.Contains(except, others[0]) {
			return fmt.Sprintf("holder %s, scores on %v", holder, ready), false
		}
		successor = others[0]
		return "", true
	})
	return holder, successor, slices.DeleteFunc(lab.NodeNames(), func(n string) bool { return n == holder || n == successor })[0]
}

// readyNodes returns the nodes that have published the score 1 for a resource.
func (f *fixture) readyNodes(ctx context.Context, ip floating) []string {
	out, _ := f.Exec(ctx, "db1", "attrd_updater", "--query", "--all", "--name", ip.resource+"-takeover") // fails without the attribute
	return slices.DeleteFunc(lab.NodeNames(), func(n string) bool { return !strings.Contains(out, `host="`+n+`" value="1"`) })
}

// addressState returns "started", "leased" or "" for the address on a node. In a routed lab, vip stands for the inner address.
func (f *fixture) addressState(ctx context.Context, node string, ip floating) (string, error) {
	selector := []string{"dev", "host0", "to", ip.address}
	if ip == vip && f.IsRouted() {
		selector = []string{"to", f.innerAddress}
	}
	out, err := f.Exec(ctx, node, append([]string{"ip", "-o", "address", "show"}, selector...)...)
	switch {
	case err != nil || strings.TrimSpace(out) == "":
		return "", err
	case strings.Contains(out, "valid_lft forever"):
		return "started", nil
	}
	return "leased", nil
}

// waitAddress waits until the address is in one of the states of addressState on a node.
func (f *fixture) waitAddress(t *testing.T, node string, ip floating, states ...string) {
	t.Helper()
	waitUntil(t, f.timeout, fmt.Sprintf("%s in the state %q on %s", ip.address, states, node), func(ctx context.Context) (string, bool) {
		state, err := f.addressState(ctx, node, ip)
		return fmt.Sprint(state, err), err == nil && slices.Contains(states, state)
	})
}

// waitCalm waits until all servers are synced, and only the node that Pacemaker names has the address. It returns that node.
func (f *fixture) waitCalm(t *testing.T, ip floating) (holder string) {
	t.Helper()
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	waitUntil(t, f.timeout, ip.address+" only on the node that Pacemaker names", func(ctx context.Context) (string, bool) {
		s, err := f.readStatus(ctx, "db1")
		if err != nil || len(s.Running(ip.resource)) != 1 {
			return fmt.Sprint(s, err), false
		}
		holder = s.Running(ip.resource)[0]
		for _, node := range lab.NodeNames() {
			if state, err := f.addressState(ctx, node, ip); err != nil || (node == holder) != (state == "started") || state == "leased" {
				return fmt.Sprintf("Pacemaker names %s; on %s the address is %q %v", holder, node, state, err), false
			}
		}
		return "", true
	})
	return holder
}

// countTakeoverEvents returns how often the takeover service of a node has logged an event for a resource.
func (f *fixture) countTakeoverEvents(t *testing.T, node string, ip floating, event string) int {
	t.Helper()
	out := f.run(t, node, "journalctl", "--quiet", "--output=cat", "HOLDFAST_EVENT="+event, "HOLDFAST_RESOURCE="+ip.resource)
	return strings.Count(out, "\n")
}

// checkTakeover causes a fault of the holder, and requires that the published successor takes a lease, and that Pacemaker
// then starts the resource there. undo runs as soon as the successor has the address.
func (f *fixture) checkTakeover(t *testing.T, ip floating, fault, undo func(holder string)) {
	t.Helper()
	holder, successor, third := f.waitSuccessor(t, ip)
	leases, otherLeases := f.countTakeoverEvents(t, successor, ip, "lease-taken"), f.countTakeoverEvents(t, third, ip, "lease-taken")
	fault(holder)
	f.waitAddress(t, successor, ip, "leased", "started")
	undo(holder)
	f.waitAddress(t, successor, ip, "started")
	if n := f.countTakeoverEvents(t, successor, ip, "lease-taken") - leases; n != 1 {
		t.Errorf("the successor %s took %d leases, want 1", successor, n)
	}
	if f.countTakeoverEvents(t, third, ip, "lease-taken") != otherLeases {
		t.Errorf("%s took a lease, although %s was the successor", third, successor)
	}
}

// checkPausedHolder is checkTakeover with a pause of the holder.
func (f *fixture) checkPausedHolder(t *testing.T, ip floating) {
	t.Helper()
	f.checkTakeover(t, ip, func(holder string) { must(t, f.Freeze(t.Context(), holder)) }, func(holder string) { must(t, f.Thaw(t.Context(), holder)) })
	f.waitCalm(t, ip)
}

// isolateServer cuts the server of a node off from its peers, or lets it in again. Corosync is not affected.
func (f *fixture) isolateServer(t *testing.T, node string, isIsolated bool) {
	t.Helper()
	f.runSQL(t, node, "SET GLOBAL wsrep_provider_options='gmcast.isolate="+map[bool]string{false: "0", true: "1"}[isIsolated]+"'")
}
