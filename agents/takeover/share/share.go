// Package share gives each node the list of the connections of a floating IP, so that the next holder can reset the clients
// of a node that has lost its power. DESIGN.md explains how.
package share

import (
	"context"
	"log"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/mdlayher/socket"

	"holdfast/agents/internal/clients"
)

// retryDelay is the time after which a part that has failed begins again.
const retryDelay = time.Second

// FloatingIP is an address whose connections are shared.
type FloatingIP struct {
	IP  netip.Addr
	NIC string // the name of its interface; empty for the one in the network of IP
}

// Service shares the connections of several floating IPs.
type Service struct {
	Directory string // for the lists
	// Leases receives what other nodes have passed to [Service.AnnounceLease]. It must have a buffer.
	Leases    chan Lease
	stop      map[FloatingIP]context.CancelFunc
	addresses map[netip.Addr]*address
}

// SetAddresses shares the connections of exactly these floating IPs in the background, until ctx ends. It does not wait.
func (s *Service) SetAddresses(ctx context.Context, ips []FloatingIP) {
	if s.stop == nil {
		s.stop, s.addresses = map[FloatingIP]context.CancelFunc{}, map[netip.Addr]*address{}
	}
	for ip, stop := range s.stop {
		if !slices.Contains(ips, ip) {
			stop()
			delete(s.stop, ip)
			delete(s.addresses, ip.IP)
		}
	}
	for _, ip := range ips {
		if s.stop[ip] == nil {
			var running context.Context
			running, s.stop[ip] = context.WithCancel(ctx)
			a := newAddress(clients.List{Directory: s.Directory, IP: ip.IP})
			a.nic, a.leases, s.addresses[ip.IP] = ip.NIC, s.Leases, a
			go a.repeat(running, a.runFrames)
			go a.repeat(running, a.runGroup)
		}
	}
}

// address is the state of one floating IP.
type address struct {
	ip     netip.Addr
	nic    string
	opened chan clients.Connection // to this node, and not yet sent to the group

	leases chan<- Lease

	resetTime time.Duration // tests shorten it

	mu       sync.Mutex
	list     clients.List
	link     net.Interface              // for the floating IP
	frames   *socket.Conn               // nil until runFrames has opened it
	peers    map[hardwareAddr]time.Time // with the time of their last message
	reported time.Time                  // when report last logged
}

func newAddress(list clients.List) *address {
	// If opened overflows, more than roundAfter connections are new, and the next round has the dropped ones.
	return &address{ip: list.IP, list: list, resetTime: resetTime, opened: make(chan clients.Connection, 2*roundAfter), peers: map[hardwareAddr]time.Time{}}
}

// repeat runs a part again after each failure, until ctx ends.
func (a *address) repeat(ctx context.Context, part func(context.Context) error) {
	for ; ctx.Err() == nil; time.Sleep(retryDelay) {
		a.report(os.MkdirAll(a.list.Directory, 0o755))
		if err := part(ctx); ctx.Err() == nil {
			a.report(err)
		}
	}
}

// report logs at most one error in ten minutes. It does nothing for nil.
func (a *address) report(err error) {
	if err == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.reported) > 10*time.Minute {
		a.reported = time.Now()
		// journald may wait for a stalled disk.
		go log.Printf("could not share the connections of %s, so after a power cut some clients may wait until their own timeout; trying again: %v", a.ip, err)
	}
}

// add adds records to the list of this node. If isRoundEnd is true, it then removes the connections of earlier rounds.
func (a *address) add(records []byte, isRoundEnd bool) {
	a.mu.Lock()
	err := a.list.Add(records)
	if isRoundEnd && err == nil {
		err = a.list.Age()
	}
	a.mu.Unlock()
	a.report(err)
}
