package main

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"holdfast/agents/ipaddr2/plan"
	"holdfast/cib"
	"holdfast/internal/system/pacemaker"
)

// addressOptions are the kernel's options for a new address.
type addressOptions struct {
	noDAD         bool
	noPrefixRoute bool
	preferred     uint32        // preferred lifetime in seconds; the highest number means forever
	lifetime      time.Duration // after which the kernel removes the address; 0 for never
	metric        uint32        // of the route for the prefix; 0 for the kernel's default
	proto         uint8         // origin of the address (IFA_PROTO); 0 for none
}

// kernel reads and changes the network of this node.
type kernel interface {
	// Network returns links, addresses and routes for the address family of ip.
	Network(ctx context.Context, ip netip.Addr) (plan.Network, error)
	// Addresses returns the same without routes, which is faster.
	Addresses(ctx context.Context, ip netip.Addr) (plan.Network, error)
	// WatchNetwork starts to listen for changes of links and addresses. The caller must close the
	// watcher.
	WatchNetwork() (networkWatcher, error)
	// AddAddress changes the lifetimes if the link already has the address.
	AddAddress(a plan.Address, o addressOptions) error
	// RemoveAddress returns no error if the address does not exist.
	RemoveAddress(a plan.Address) error
	SetLinkUp(link string) error
	// EnterNamespace moves the process to a named network namespace for the rest of its life. It
	// returns errNoNamespace if the namespace does not exist.
	EnterNamespace(namespace string) error
	// AddAddressLabel adds an address label (ip-addrlabel(8)) for an IPv6 address, not the interface
	// label of iflabel.
	AddAddressLabel(ip netip.Addr, value uint32) error
	// RemoveAddressLabel returns no error if the address has no address label.
	RemoveAddressLabel(ip netip.Addr, value uint32) error
	// EndConnections ends those TCP connections of the address on this node for which isSelected returns
	// true, and returns them. The clients get no reset if the node does not have the address any more.
	EndConnections(ip netip.Addr, isSelected func(connection) bool) ([]connection, error)
	// Connections returns the TCP connections of the address on this node that neither side has closed.
	Connections(ip netip.Addr) ([]connection, error)
	// RefuseConnections refuses new TCP connections to the address for at most lifetime. Meanwhile, the
	// IPv4 clients of ended connections get no reset.
	RefuseConnections(ctx context.Context, ip netip.Addr, lifetime time.Duration) error
	// AdmitConnections undoes RefuseConnections. It returns no error if there is nothing to undo.
	AdmitConnections(ctx context.Context, ip netip.Addr) error
	// Neighbours returns the hardware addresses of the peers that are in the neighbour table.
	Neighbours(ctx context.Context, link string, peers []netip.Addr) ([]net.HardwareAddr, error)
}

// connection is a TCP connection of the address.
type connection struct{ server, client netip.AddrPort }

// networkWatcher receives the changes since it was created.
type networkWatcher interface {
	// Wait returns nil after the next change, or the context's error at its deadline.
	Wait(ctx context.Context) error
	Close() error
}

// cluster is Pacemaker.
type cluster interface {
	// IsWanted reports whether Pacemaker wants resource to stay on node, where it runs. It returns false if
	// this node has no quorum, or if any resource or node is unmanaged or in maintenance.
	IsWanted(ctx context.Context, node, resource string) (bool, error)
	// MustReportSuccess reports whether a recurring monitor must leave OCF_DEGRADED to its next run.
	MustReportSuccess(ctx context.Context, node, instance string, interval time.Duration) bool
	// CheckPlannedMove returns nil if Pacemaker stops resource on node only to move it to another
	// node, and both nodes have a healthy server.
	CheckPlannedMove(ctx context.Context, node, resource string) error
	// CIB returns the <cib> element of this node's CIB.
	CIB(ctx context.Context) (cib.State, error)
	// Request sends a change of a transient attribute, and does not wait for it.
	Request(ctx context.Context, change pacemaker.Change) error
	// Private returns the values of a private node attribute by node.
	Private(ctx context.Context, name string) (map[string]string, error)
	// SetPrivate changes a private node attribute. The value "" deletes it.
	SetPrivate(ctx context.Context, change pacemaker.Change) error
}

var errNoNamespace = errors.New("no such network namespace on this node")

// announcer announces the new location of an address to the network.
type announcer interface {
	// Announce starts a burst of announcements in the background. runState.StopAnnouncements ends
	// it early.
	Announce(a announcement) error
	// FindHolder returns the hardware address of another machine that has ip, or "" if none
	// replies in the given time.
	FindHolder(link string, ip netip.Addr, wait time.Duration) (string, error)
	// IsAnswered reports whether a machine answers for ip in the given time.
	IsAnswered(ctx context.Context, ip netip.Addr, wait time.Duration) bool
	// ResetClients resets the clients of ended connections in the background, as soon as a node has
	// the address again.
	ResetClients(link string, ended []connection) error
	// ResetListedClients does the same for the connections of ip that holdfast-takeover.service has listed on this node.
	ResetListedClients(link string, ip netip.Addr) error
}

// runState stores, between two actions, what is still to do for an instance of a resource. Several
// instances of a clone can run on one node (unique_clone_address).
type runState interface {
	// Lock waits until no other process changes the address of the instance. If it cannot get the lock, or ctx is
	// about to end, the caller goes on without it.
	Lock(ctx context.Context, instance string) (unlock func())
	// MarkReleased stores that this node has given the address up, although Pacemaker runs the instance here.
	MarkReleased(instance string) error
	// ReleaseAge returns the time since MarkReleased, or since holdfast-takeover.service has confirmed it.
	ReleaseAge(instance string) (age time.Duration, isReleased bool)
	// SetStarted stores whether Pacemaker runs the instance here and it follows a server, and undoes MarkReleased.
	SetStarted(instance string, isStarted bool) error
	// IsStarted returns what SetStarted has stored.
	IsStarted(instance string) bool
	// SetWait stores why the instance has no address although Pacemaker runs it here; "" if it does not wait.
	SetWait(instance, reason string) error
	// RenewWait stores that another machine has answered for the address of an instance that waits.
	RenewWait(instance string)
	// Wait returns what SetWait has stored, and the time since then or since RenewWait.
	Wait(instance string) (reason string, silence time.Duration)
	// IsWithheld reports whether Pacemaker runs the instance here, but the node has released the address or waits for it.
	IsWithheld(instance string) bool
	// Follows reports whether holdfast-takeover.service has last seen that a resource follows a server.
	Follows(resource string) bool
	// HasWriter reports whether this node serves an address for writing that Pacemaker has started.
	HasWriter() bool
	// Servers returns the names of the servers by node, as holdfast-takeover.service remembers them.
	Servers() map[string]string
	// ScheduleSecondBurst stores when the second burst of announcements is due.
	ScheduleSecondBurst(instance string, at time.Time) error
	// SecondBurstDue reports whether the second burst is due, and if so, deletes the time.
	SecondBurstDue(instance string, now time.Time) (bool, error)
	// HasSecondBurst reports whether a second burst is scheduled.
	HasSecondBurst(instance string) bool
	// StopAnnouncements ends all bursts of the instance and cancels the second one.
	StopAnnouncements(instance string) error
	// SaveLoopbacks stores the addresses that stop has to add again to loopback interfaces.
	SaveLoopbacks(instance string, addresses []plan.Address) error
	// Loopbacks returns what SaveLoopbacks stored, or nothing.
	Loopbacks(instance string) ([]plan.Address, error)
	// DeleteLoopbacks returns no error if nothing is stored.
	DeleteLoopbacks(instance string) error
}
