package decide

import (
	"slices"

	"holdfast/internal/rules/nodestate"
)

// Address is the state of a floating IP on this node.
type Address int

// The states of an address.
const (
	Absent   Address = iota
	Started          // Pacemaker has added it
	Leased           // the node has it for a limited time
	Released         // Pacemaker has added it, and the node has given it up
	Waiting          // Pacemaker has started it, and the rules do not allow the address yet
)

// Forecast states where Pacemaker's scheduler would run a resource if the node that has it failed.
type Forecast int

// The forecasts.
const (
	Outdated  Forecast = iota // the configuration or the holder has changed since the last simulation
	Here                      // on this node
	Elsewhere                 // on another node, or nowhere
	Unmanaged                 // Pacemaker would not move it, as in maintenance mode
)

// Holder is the node on which Pacemaker runs, starts or stops a resource. The zero value stands for none.
type Holder struct {
	Node   string
	Server string // the name of its server in Galera's views; "" if the node takes no part in early takeovers
	Start  string // differs for each start of the resource
	// IsStopping is true while its stop runs, which waits for a server that hangs.
	IsStopping bool
}

// Observation is the input of one decision about one floating IP.
type Observation struct {
	Node    string // this node
	Server  Server
	IsLate  bool // see [Server.IsLate]
	HasLeft bool // see [KeepOut]
	// IsReplaced is true for a moment after the successor has announced its lease. A server that still receives packets
	// finds some tenths of a second later that it is excluded, and would answer reads until then.
	IsReplaced bool
	Address    Address
	// IsCurrent is false if this node has no quorum, no Corosync or no Pacemaker. The following fields are then the last known ones.
	IsCurrent     bool
	IsMaintenance bool
	IsRunning     bool // Pacemaker has started the resource on this node, and has not completed its stop
	Holder        Holder
	Forecast      Forecast
	Scores        map[string]int // by node, as in the CIB
}

// Memory is what one decision passes to the next. The zero value is valid.
type Memory struct {
	Score      int    // what this node publishes; 0 for nothing
	Replaced   string // the Holder.Start for which this node has a lease
	Exclusions int    // Server.Exclusions when this node last served the address as its holder
	// IsKept is true if the holder has kept or restored the address since its server was non-primary. The score of a
	// successor may have been on its way, so a lease can still turn up.
	IsKept bool
}

// Action is a change of the address on this node.
type Action string

// The actions.
const (
	None     Action = ""
	Lease    Action = "lease"     // add the address for a limited time, or renew it
	EndLease Action = "end lease" // remove the leased address, and end its connections
	Release  Action = "release"   // remove the started address, and end its connections
	Wait     Action = "wait"      // leave the address released, and let its monitor succeed
	Restore  Action = "restore"   // add the address that is released or waits, if the rules allow it
	Reclaim  Action = "reclaim"   // like Restore, unless another machine answers for the address
)

// Adds reports whether an action adds the address. It then needs a server that commits; all others must precede the
// commits of a new view.
func (a Action) Adds() bool { return a == Lease || a == Restore || a == Reclaim }

// Next returns what this node does with a floating IP, and the memory for the next call.
func Next(o Observation, m Memory) (Action, Memory) {
	action := None
	switch {
	case o.Address == Started, o.Address == Waiting:
		m.Replaced = ""
		if o.Server.State == Primary {
			m.Exclusions = o.Server.Exclusions
		}
		if o.isReplaceable() || m.IsKept && o.highestOtherScore() >= nodestate.LeaseScore {
			action = Release
		} else if o.Address == Waiting && o.IsCurrent {
			action = Restore
		}
	case o.Address == Released:
		action = o.afterRelease(m)
	case o.Address == Leased && o.keepsLease(m), o.Address == Absent && o.takesLease():
		action = Lease
		if o.isHolderExcluded() {
			m.Replaced = o.Holder.Start
		}
	case o.Address == Leased, m.Replaced != "":
		action, m.Replaced = EndLease, ""
	}
	m.IsKept = o.Address == Released && action.Adds() || action == None && o.Address == Started && (m.IsKept || o.Server.State == NonPrimary)
	m.Score = o.score(action, m.Score)
	return action, m
}

// isReplaceable reports whether another node may take the address from this one: with a lease, or with a start after
// Corosync has lost this node. Both need the name of the server, which has none before its first primary view. In
// maintenance mode, Pacemaker may be stopped, and then nothing would add the address again.
func (o Observation) isReplaceable() bool {
	isOutside := (o.Server.State == NonPrimary || o.Server.State == Ended) && o.Server.Name != ""
	return o.HasLeft || o.IsReplaced || isOutside && (o.highestOtherScore() > 0 || !o.IsMaintenance)
}

// afterRelease decides for a holder that has given the address up. It adds the address again only if no other node can
// have taken it. Otherwise Pacemaker moves the resource, or starts it again.
func (o Observation) afterRelease(m Memory) Action {
	other := o.highestOtherScore()
	switch {
	case o.Server.State == NonPrimary || o.HasLeft || o.IsReplaced:
		return Wait
	case !o.canServe() || o.IsLate || o.Holder.Node != o.Node || other >= nodestate.LeaseScore:
		return None
	case o.Server.Exclusions == m.Exclusions:
		return Restore
	case other == 0: // after a long pause, the CIB may not show yet that Pacemaker has started it elsewhere
		return Reclaim
	}
	return None
}

// MustLeave reports whether the server must leave Galera's view, so that another node may add the address. Pacemaker cannot
// move it from a node that it has lost, and the other node waits as long as this one may serve. isServing is false if clients
// cannot commit here. Without this server, the others must still be a majority.
func (o Observation) MustLeave(isServing bool) bool {
	return o.IsOnItsOwn() && o.Server.State == Primary && len(o.Server.Members) > 2 && (o.Address != Started || !isServing)
}

// IsOnItsOwn reports whether this node is the holder, and Pacemaker cannot act on it.
func (o Observation) IsOnItsOwn() bool { return o.IsRunning && !o.IsCurrent && !o.IsMaintenance }

// takesLease reports whether this node replaces the holder. Its score must be in the CIB, because a holder gives the
// address up only if it sees a successor.
func (o Observation) takesLease() bool {
	return o.canServe() && o.Forecast == Here && o.Scores[o.Node] > 0 && o.isHolderExcluded()
}

// keepsLease reports whether Pacemaker has not decided against this node yet. A holder that has rejoined does not
// have the address, unless Pacemaker has started the resource there again.
func (o Observation) keepsLease(m Memory) bool {
	isStartedElsewhere := o.Holder.Node != "" && !o.Holder.IsStopping && o.Holder.Node != o.Node && o.Holder.Start != m.Replaced && !o.isHolderExcluded()
	return o.canServe() && o.Forecast != Elsewhere && !isStartedElsewhere
}

func (o Observation) canServe() bool { return o.Server.State == Primary && o.IsCurrent }

func (o Observation) isHolderExcluded() bool {
	return !o.IsLate && o.Holder.Server != "" && o.Holder.Node != o.Node && !slices.Contains(o.Server.Members, o.Holder.Server)
}

func (o Observation) highestOtherScore() int {
	highest := 0
	for node, score := range o.Scores {
		if node != o.Node {
			highest = max(highest, score)
		}
	}
	return highest
}

// score returns the score that this node publishes. Each change makes Pacemaker compute a new transition, so the score
// stays while the forecast is outdated.
func (o Observation) score(action Action, last int) int {
	switch {
	case action == Lease:
		return nodestate.LeaseScore
	case o.Holder.Node == o.Node && o.Server.Name != "":
		return nodestate.ReadyScore
	case o.Server.State == Unknown || o.Server.State == Ended:
		return 0
	case o.Forecast == Outdated:
		return min(last, nodestate.ReadyScore)
	case o.Forecast == Here:
		return nodestate.ReadyScore
	}
	return 0
}
