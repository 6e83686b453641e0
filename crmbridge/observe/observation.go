package observe

import (
	"time"

	"holdfast/cib"
	"holdfast/crmbridge/kernel"
	"holdfast/internal/system/pacemaker/ipc"
)

// sourceName is the name of a source in logs and in [Update]. Events and records have an
// incident.Source instead.
type sourceName string

// The sources.
const (
	sourceCIB       sourceName = "cib"
	sourceFencer    sourceName = "fencer"
	sourceQuorum    sourceName = "quorum"
	sourceUnits     sourceName = "systemd"
	sourceAddresses sourceName = "addresses"
	sourceClock     sourceName = "clock"
	sourceJournal   sourceName = "journal"
)

// allSources returns the names of all sources.
func allSources() []sourceName {
	return []sourceName{sourceCIB, sourceFencer, sourceQuorum, sourceUnits, sourceAddresses, sourceClock, sourceJournal}
}

// observation is a message from a source. what is one of the types below, or a corosync.Event,
// corosync.Settings, unit.State, kernel.Address, kernel.ClockStep or journalctl.Entry.
type observation struct {
	source   sourceName
	received time.Time
	what     any
}

// cibSnapshot is the whole CIB, read after connecting. After a reconnect, changes has the
// differences from the CIB before. facts and state are set for the first CIB, and if another
// cluster replaced it.
type cibSnapshot struct {
	version        cib.Version
	facts          []cib.Fact
	state          cib.State
	changes        []cib.Change
	isOtherCluster bool
}

// cibPatch is a patchset of the CIB.
type cibPatch struct {
	version      cib.Version
	client, user string // who requested the change, if Pacemaker reports it
	changes      []cib.Change
}

// fencingUpdate is an event of the fencer, and the fencing history right after it. ended is the
// operation that ended, with its status (0 for success) and the reason of a failure. It is nil
// after connecting, and if only the history changed.
type fencingUpdate struct {
	ended   *ipc.Fencing
	status  int
	reason  string
	history []ipc.Fencing
}

// addressList has all IP addresses of this node, read after connecting.
type addressList []kernel.Address

// disconnected means that a source receives nothing from now on, or that its first connection
// failed.
type disconnected struct{ reason string }

// connected means that a source receives events again. since is when it was disconnected, or zero
// for the first connection. The current state follows; what happened since then is unknown.
type connected struct{ since time.Time }
