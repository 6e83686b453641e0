package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/coreos/go-systemd/v22/journal"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/floating"
	"holdfast/agents/internal/lease"
	"holdfast/agents/takeover/decide"
	"holdfast/internal/base/stall"
	"holdfast/internal/rules/verdict"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/pacemaker"
)

// system is what the event loop reads and changes, apart from its files and its session on the server. Tests replace it.
type system interface {
	now() lease.Moment
	// awaitViews returns when the queue has all views that were sent before the call.
	awaitViews()
	// readView returns Galera's present view.
	readView(pid int) (wsrep.Gvwstate, error)
	// watchEnd returns a channel that is closed when a process has ended.
	watchEnd(pid int) <-chan struct{}

	// followCIB sends the present CIB and each later version, until ctx ends. last is the last known one.
	followCIB(ctx context.Context, last placement, placements chan placement)
	simulate(ctx context.Context, p placement) forecasts
	setAttribute(ctx context.Context, change pacemaker.Change) error

	observeAddress(r floating.Resource) (decide.Address, *net.Interface, error)
	runAgent(ctx context.Context, action string, r floating.Resource, node string) (messages string, err error)
	defend(ctx context.Context, link *net.Interface, ip netip.Addr)

	// record writes an event to the journal.
	record(text string, fields map[string]string)
	// markAlive writes [verdict.AliveFile].
	markAlive(linkProblem string)
}

// machine is the real system.
type machine struct {
	cluster *pacemaker.Cluster
	view    stall.Reader[wsrep.Gvwstate]
}

func (*machine) now() lease.Moment { return lease.Now() }

// markTimeout limits the wait for a message to the own socket, which normally takes some microseconds.
const markTimeout = 200 * time.Millisecond

func (*machine) awaitViews() {
	_ = lease.Send(lease.Socket, []string{markMessage}, markTimeout) // the views then arrive one by one
}

func (m *machine) readView(pid int) (wsrep.Gvwstate, error) {
	directory := fmt.Sprintf("/proc/%d/cwd", pid) // the server works in its data directory
	return m.view.Read(directory, tick, func() (wsrep.Gvwstate, error) { return admission.ReadView(directory) })
}

func (m *machine) simulate(ctx context.Context, p placement) forecasts {
	return simulate(ctx, m.cluster, p)
}

func (m *machine) setAttribute(ctx context.Context, change pacemaker.Change) error {
	return m.cluster.Request(ctx, change)
}

func (*machine) observeAddress(r floating.Resource) (decide.Address, *net.Interface, error) {
	return observeAddress(r)
}

func (*machine) record(text string, fields map[string]string) {
	_ = journal.Send(text, journal.PriNotice, fields) // there is no other place for the error
}

func (*machine) markAlive(linkProblem string) {
	_ = os.WriteFile(verdict.AliveFile, []byte(linkProblem+"\n"), 0o600) // after an error, status cannot report a hang of this service
}
