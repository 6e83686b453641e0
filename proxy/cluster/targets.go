package cluster

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	resolveInterval = 5 * time.Second
	// memberTime keeps a node that restarts in the list. A removed node must leave it, because another machine can get its address.
	memberTime = 10 * time.Minute
)

// target is an address that can lead to the writer.
type target struct {
	address string // HOST:PORT
	host    string // which the certificate must name

	logins    atomic.Int32 // of the watcher that have begun, and not ended
	isProving atomic.Bool  // one of them waits for its causal read
	isRefused bool         // the address answers, but lets the watcher not log in
}

func newTarget(address, name string) *target {
	host, _, _ := net.SplitHostPort(name)
	return &target{address: address, host: host}
}

// pause returns the time until the next login. Each target has its own, so that a node that hangs does not hide its successor.
func (t *target) pause(waited time.Duration) time.Duration {
	switch logins := t.logins.Load(); {
	case t.isRefused:
		return pauseAfterRefusal(waited)
	case logins > 0:
		return min(time.Duration(1+2*logins)*pauseAfter(waited), time.Second) // a slow server collects them
	}
	return pauseAfter(waited)
}

// pauseAfterRefusal grows faster than pauseAfter, because the server logs each refusal.
func pauseAfterRefusal(waited time.Duration) time.Duration {
	return max(pauseAfter(waited), min(waited, 2*time.Second))
}

// directory has the nodes of --cluster, and those that the writer has reported. It resolves their names in the background, so a
// failover does not wait for DNS, and a node that has both a name and an address gets one login.
type directory struct {
	given  []string // as HOST:PORT, like each name here
	lookUp func(ctx context.Context, host string) ([]string, error)

	mu       sync.Mutex
	members  map[string]time.Time // when each was last reported
	resolved map[string]*resolution
	targets  map[string]*target // by address
}

// resolution is what DNS has last said about a name.
type resolution struct {
	hosts     []string
	dueAt     time.Time
	hasFailed bool
}

func newDirectory(given []string) *directory {
	return &directory{
		given: given, lookUp: net.DefaultResolver.LookupHost, members: map[string]time.Time{}, resolved: map[string]*resolution{},
	}
}

// names needs the lock.
func (d *directory) names() []string {
	return slices.Concat(d.given, slices.Sorted(maps.Keys(d.members)))
}

// list returns a target for each known address.
func (d *directory) list() []*target {
	d.mu.Lock()
	defer d.mu.Unlock()
	present := map[string]*target{}
	for _, name := range d.names() {
		host, port, _ := net.SplitHostPort(name)
		var hosts []string
		if isIP(host) {
			hosts = []string{host}
		} else if r := d.resolved[name]; r != nil {
			hosts = r.hosts
		}
		for _, ip := range hosts {
			address := net.JoinHostPort(ip, port)
			if present[address] != nil {
				continue
			}
			if present[address] = newTarget(address, name); d.targets[address] != nil && d.targets[address].host == host {
				present[address] = d.targets[address]
			}
		}
	}
	d.targets = present
	return slices.Collect(maps.Values(present))
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

// noteMembers records a value of wsrep_incoming_addresses. That has the ports of the servers, so the members get the port of the
// writer. Members expire only here, and so never during an outage.
func (d *directory) noteMembers(addresses string, writer *target, now time.Time) {
	_, port, _ := net.SplitHostPort(writer.address)
	d.mu.Lock()
	defer d.mu.Unlock()
	for address := range strings.SplitSeq(addresses, ",") {
		if host := memberHost(address); host != "" {
			d.members[net.JoinHostPort(host, port)] = now
		}
	}
	maps.DeleteFunc(d.members, func(_ string, at time.Time) bool { return now.Sub(at) > memberTime })
}

// memberHost returns "" for an arbitrator, and for a server that has not found its own address.
func memberHost(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = strings.Trim(address, "[]")
	}
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() || host == "AUTO" {
		return ""
	}
	return host
}

// resolve starts the lookups that are due. A name keeps its addresses while DNS fails.
func (d *directory) resolve(ctx context.Context, lookups *sync.WaitGroup, log *slog.Logger, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	names := d.names()
	maps.DeleteFunc(d.resolved, func(name string, _ *resolution) bool { return !slices.Contains(names, name) })
	for _, name := range names {
		if d.resolved[name] == nil {
			d.resolved[name] = &resolution{}
		}
		host, _, _ := net.SplitHostPort(name)
		r := d.resolved[name]
		if isIP(host) || now.Before(r.dueAt) {
			continue
		}
		r.dueAt = now.Add(resolveInterval)
		lookups.Go(func() {
			hosts, err := d.lookUp(ctx, host)
			d.mu.Lock()
			defer d.mu.Unlock()
			switch {
			case err == nil:
				r.hosts, r.hasFailed = hosts, false
			case ctx.Err() != nil: // the next watcher must not wait for it
				r.dueAt = time.Time{}
			case !r.hasFailed:
				r.hasFailed = true
				log.Warn("cannot resolve the name of a node; check --cluster", "error", err)
			}
		})
	}
}
