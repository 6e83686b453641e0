package observe

import (
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journalctl"
	"holdfast/crmbridge/kernel"
	"holdfast/crmbridge/unit"
	"holdfast/internal/system/corosync"
)

// translator turns observations into events. It remembers the last known state, so that repeated
// observations, for example after a reconnect, produce no event.
type translator struct {
	node    string // the name of this node
	machine machine

	cib           cibView
	fencing       fencingView
	corosync      corosyncView
	units         map[string]unit.State
	addresses     map[string]bool // assigned to this node, by prefix
	addressesRead bool            // addresses were read at least once
	clockRead     time.Time       // when clock was read
	clock         incident.Clock
	viewID        string        // the ID of the newest Galera view
	view          incident.View // the newest Galera view
	peerSilence   time.Duration // how long a Galera peer has been silent when the server suspects it
	joinDelay     time.Duration // how long after its connection a Galera peer asks to join
	diskFullAt    time.Time     // of the newest event of the kind DiskFull
	loggedAt      time.Time     // of the newest event from a log message
	logPatterns   []logPattern
	// reconnected lists the sources that have reconnected and not yet sent their current state.
	// What differs in it from the last known state happened at an unknown time.
	reconnected map[sourceName]bool
	// stoppedSince is when crmbridge last stopped running, or zero.
	stoppedSince time.Time
}

// clockAge is the time after which the state of the clock is read again.
const clockAge = time.Minute

// machine gives the translator access to the node that it runs on.
type machine interface {
	// moment returns the wall clock and the monotonic clock at t, a result of time.Now in this
	// process.
	moment(t time.Time) incident.Moment
	// boot returns the ID of the current boot, to which monotonic times refer.
	boot() string
	// interfaceName returns the name of a network interface, or "" if it no longer exists.
	interfaceName(index int) string
	// clock reads whether the clock is synchronised, and its maximum error.
	clock() (kernel.Clock, error)
}

// newTranslator creates a translator for the node with this name, which runs on m.
func newTranslator(node string, m machine) *translator {
	return &translator{
		node: node, machine: m, cib: newCIBView(), fencing: newFencingView(),
		units: map[string]unit.State{}, addresses: map[string]bool{},
		reconnected: map[sourceName]bool{}, logPatterns: logPatterns(),
	}
}

// translate returns the events of an observation, or nil. No source reports whether the clock is
// still synchronised. So if there are events, and the clock was last read more than clockAge ago,
// translate reads it again; if its state changed, the first event reports that.
func (t *translator) translate(o observation) []incident.Event {
	events := t.observationEvents(o)
	if len(events) == 0 || o.received.Sub(t.clockRead) < clockAge {
		return events
	}
	return append(t.clockDriftEvents(o.received), events...)
}

// observationEvents returns the events of an observation, or nil, and updates the last known state.
func (t *translator) observationEvents(o observation) []incident.Event {
	switch what := o.what.(type) {
	case disconnected:
		return single(t.newEvent(o, incident.Event{Kind: incident.Gap, Node: t.node, Change: incident.Change{Value: what.reason}}))
	case connected:
		return t.connectedEvents(o, what)
	case cibSnapshot:
		return t.snapshotEvents(o, what)
	case cibPatch:
		return t.patchEvents(o, what)
	case fencingUpdate:
		return t.fencingEvents(o, what)
	case corosync.Settings:
		t.corosync.store(what)
	case corosync.Event:
		return t.membershipEvents(o, what)
	case unit.State:
		return t.unitEvents(o, what)
	case addressList:
		return t.addressListEvents(o, what)
	case kernel.Address:
		return t.addressEvents(o, what, false)
	case kernel.ClockStep:
		return t.clockEvents(o.received, what.By)
	case journalctl.Entry:
		return t.journalEntryEvents(o, what)
	}
	return nil
}

// newEvent returns e with source, observer and time of arrival. If e has no time of its own, the
// time of arrival counts; if it has no basis, its time counts as measured.
func (t *translator) newEvent(o observation, e incident.Event) incident.Event {
	e.Source, e.Observer, e.Seen = incidentSource(o.source), t.node, t.machine.moment(o.received)
	if e.At.Wall.IsZero() {
		e.At = e.Seen
	}
	if e.Basis == "" {
		e.Basis = incident.Measured
	}
	return e
}

// incidentSource converts the name of a source to the one in events.
func incidentSource(s sourceName) incident.Source {
	switch s {
	case sourceCIB:
		return incident.FromCIB
	case sourceFencer:
		return incident.FromFencer
	case sourceQuorum:
		return incident.FromCorosync
	case sourceUnits:
		return incident.FromSystemd
	case sourceAddresses, sourceClock:
		return incident.FromKernel
	case sourceJournal:
		return incident.FromJournal
	}
	return incident.Source(s)
}

// connectedEvents returns the events of a source that connects: for the clock its state, and after
// a reconnect the gap. Otherwise it returns nil. It also stores the reconnect for consumeReconnect.
func (t *translator) connectedEvents(o observation, s connected) []incident.Event {
	var events []incident.Event
	if o.source == sourceClock {
		events = t.clockEvents(o.received, 0)
	}
	if s.since.IsZero() {
		return events
	}
	t.reconnected[o.source] = true
	return append(events, t.newEvent(o, incident.Event{
		Kind: incident.Gap, Node: t.node, At: t.machine.moment(s.since), Until: o.received.Round(0).UTC(), Change: incident.Change{Value: "not connected"},
	}))
}

// consumeReconnect is called when the state of a source was read. It returns true if this is the
// first state after a reconnect, and there is a previous state (hasPrevious) with which it must be
// compared. In any case, the next call returns false, until the source reconnects again.
func (t *translator) consumeReconnect(s sourceName, hasPrevious bool) bool {
	was := t.reconnected[s]
	delete(t.reconnected, s)
	return was && hasPrevious
}

// single returns a slice with one event.
func single(e incident.Event) []incident.Event { return []incident.Event{e} }

// thisMachine implements machine. It reads the clocks and the interfaces from the kernel.
type thisMachine struct{ bootID string }

// newMachine reads the ID of this boot, and returns it in a thisMachine. The ID has the format of
// the journal: no hyphens.
func newMachine() (thisMachine, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return thisMachine{}, fmt.Errorf("read the boot ID: %w", err)
	}
	return thisMachine{strings.ReplaceAll(strings.TrimSpace(string(id)), "-", "")}, nil
}

// boot returns the ID of this boot.
func (m thisMachine) boot() string { return m.bootID }

// moment returns the wall clock and the monotonic clock at t, a result of time.Now in this
// process. The monotonic time is 0 if it cannot be read.
func (m thisMachine) moment(t time.Time) incident.Moment {
	at := incident.Moment{Wall: t.Round(0).UTC(), Boot: m.bootID}
	if up, err := kernel.Uptime(); err == nil {
		at.Mono = up - time.Since(t)
	}
	return at
}

// clock reads the state of the clock.
func (m thisMachine) clock() (kernel.Clock, error) { return kernel.ReadClock() }

// interfaceName returns the name of a network interface, or "" if it no longer exists.
func (m thisMachine) interfaceName(index int) string {
	i, err := net.InterfaceByIndex(index)
	if err != nil {
		return ""
	}
	return i.Name
}
