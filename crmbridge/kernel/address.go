package kernel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// ErrLost means that messages of the kernel were lost, for example because the buffer was full.
// Subscribe again, and read the current addresses.
var ErrLost = errors.New("messages of the kernel were lost")

// receiveBuffer is the size of the kernel's buffer for messages, enough for some thousand
// addresses.
const receiveBuffer = 1 << 20

// Address is an IP address that an interface has, or had until now.
type Address struct {
	Received time.Time // when the kernel's message arrived
	Address  netip.Prefix
	// Interface is the index of the interface.
	Interface int
	Present   bool // false: the address was removed
	Temporary bool // it has a limited lifetime; only known for changes
}

// AddressFollower receives changes of this node's IP addresses.
type AddressFollower struct {
	updates chan netlink.AddrUpdate
	done    chan struct{}
	close   func()

	mu  sync.Mutex
	err error
}

// FollowAddresses subscribes to changes of this node's IP addresses. A change may be reported
// twice. Call CurrentAddresses afterwards to get the existing ones.
func FollowAddresses() (*AddressFollower, error) {
	a := &AddressFollower{updates: make(chan netlink.AddrUpdate, 64), done: make(chan struct{})}
	err := netlink.AddrSubscribeWithOptions(a.updates, a.done, netlink.AddrSubscribeOptions{
		ReceiveBufferSize: receiveBuffer, ErrorCallback: a.storeError,
	})
	if err != nil {
		close(a.done)
		return nil, fmt.Errorf("subscribe to changes of IP addresses: %w", err)
	}
	a.close = sync.OnceFunc(func() {
		close(a.done)
		for range a.updates { // so that the goroutine of netlink can end
		}
	})
	return a, nil
}

// storeError stores an error of the subscription. It ignores all errors after the first one.
func (a *AddressFollower) storeError(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err == nil {
		a.err = err
	}
}

// firstError returns the first error of the subscription, or nil.
func (a *AddressFollower) firstError() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.err
}

// Next waits for the next change. It returns the cause of ctx when ctx ends, or ErrLost if changes
// may be missing.
func (a *AddressFollower) Next(ctx context.Context) (Address, error) {
	for {
		select {
		case u, ok := <-a.updates:
			// A message that cannot be read counts as lost.
			if err := a.firstError(); !ok || err != nil {
				return Address{}, fmt.Errorf("receive changes of IP addresses: %w: %w", ErrLost, orClosed(err))
			}
			if prefix, ok := prefixOf(&u.LinkAddress); ok {
				return Address{
					Received: time.Now(), Address: prefix, Interface: u.LinkIndex, Present: u.NewAddr,
					Temporary: u.Flags&unix.IFA_F_PERMANENT == 0,
				}, nil
			}
		case <-ctx.Done():
			return Address{}, context.Cause(ctx)
		}
	}
}

// CurrentAddresses returns all IP addresses of this node.
func CurrentAddresses() ([]Address, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list the IP addresses of this node: %w", err)
	}
	var all []Address
	for _, i := range interfaces {
		addresses, err := i.Addrs()
		if err != nil {
			return nil, fmt.Errorf("list the IP addresses of the interface %s: %w", i.Name, err)
		}
		for _, a := range addresses {
			n, ok := a.(*net.IPNet)
			if !ok {
				continue
			}
			if prefix, ok := prefixOf(n); ok {
				all = append(all, Address{Received: time.Now(), Address: prefix, Interface: i.Index, Present: true})
			}
		}
	}
	return all, nil
}

// Close ends the subscription.
func (a *AddressFollower) Close() { a.close() }

// orClosed returns err, or net.ErrClosed if err is nil.
func orClosed(err error) error {
	if err == nil {
		return net.ErrClosed
	}
	return err
}

// prefixOf converts an address and its mask; false if the address is invalid.
func prefixOf(n *net.IPNet) (netip.Prefix, bool) {
	ip, ok := netip.AddrFromSlice(n.IP)
	if !ok {
		return netip.Prefix{}, false
	}
	ones, _ := n.Mask.Size()
	return netip.PrefixFrom(ip.Unmap(), ones), true
}
