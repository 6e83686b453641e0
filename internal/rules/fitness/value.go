package fitness

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Level states how well a node serves clients.
type Level string

// The levels. The zero value is Good.
const (
	Good   Level = ""       // accepts the logins and writes of ordinary clients, and keeps up
	Usable Level = "usable" // keeps its clients, but a good node is the better place for them
	Unfit  Level = "unfit"  // a client cannot commit here, but could on another node
)

// Cause is the reason why a node is not good.
type Cause string

// The causes of a stall of the whole cluster. No node is better, so the node stays usable.
const (
	SchemaChange Cause = "schema-change" // all nodes run a DDL statement
	LongWriteSet Cause = "write-set"     // one transaction takes long to replicate or to apply
	FlowControl  Cause = "flow-control"  // the queue of a node is full
)

// The causes of a node that is usable.
const (
	Desynced     Cause = "desynced"      // a donor, or desynced by a backup or an operator
	Lagging      Cause = "lagging"       // applies write-sets late
	NoConnection Cause = "no-connection" // clients use all connections
	Recovered    Cause = "recovered"     // was unfit less than HoldTime ago
)

// The causes of a node that is unfit.
const (
	NoAnswer     Cause = "no-answer"
	DiskStalled  Cause = "disk-stalled"
	DiskFull     Cause = "disk-full"
	Locked       Cause = "locked"       // by a global read lock or a backup
	ReadOnly     Cause = "read-only"    // a setting refuses writes
	Refusing     Cause = "refusing"     // a setting refuses queries or logins, or disables replication
	OtherPort    Cause = "other-port"   // listens on another port than its peers
	NoLogin      Cause = "no-login"     // refuses each login of the agent; usable if its peers do the same
	Slow         Cause = "slow"         // the other nodes have gone on without waiting for it
	CommitsWait  Cause = "commits-wait" // for an unknown reason
	Stuck        Cause = "stuck"        // does nothing for a write-set that a peer has committed
	Stopping     Cause = "stopping"     // an administrator stops the server, which still commits
	NonPrimary   Cause = "non-primary"  // outside of the primary component, or on its way back
	Joining      Cause = "joining"
	Inconsistent Cause = "inconsistent" // outvoted, because its data differ
)

// Value is the fitness of a node. The zero value is that of a good node.
type Value struct {
	Level Level
	Cause Cause
	// Since is when the cause began, by the clock of the node. It can be earlier than its detection.
	Since time.Time
	// Position is the last transaction of a server that stands still; otherwise, or if it is unknown, 0.
	Position int64
	// Claimed is when a stuck server has claimed the turn to leave the cluster; see [TakeTurn].
	Claimed time.Time
	// IsDesynced is only set in a stall. Such a server sends no flow control, so the other nodes do not wait for it.
	IsDesynced bool
}

// IsStall reports whether writes wait on all nodes.
func (v Value) IsStall() bool {
	return slices.Contains([]Cause{SchemaChange, LongWriteSet, FlowControl}, v.Cause)
}

// HoldsUpPeers reports whether the clients of the other nodes wait for this node, too.
func (v Value) HoldsUpPeers() bool { return v.IsStall() && !v.IsDesynced }

// BlocksCommits reports whether no client has been able to commit on the node since v.Since. A disk counts as
// full before writes fail, so DiskFull does not prove it.
func (v Value) BlocksCommits() bool {
	return v.IsStall() || v.Level == Unfit && v.Cause != DiskFull && v.Cause != Stopping
}

const timeFormat = "2006-01-02T15:04:05.000Z07:00"

// String returns the value of the node attribute: LEVEL CAUSE SINCE [POSITION [CLAIMED]] [desynced], or "" for a good node.
func (v Value) String() string {
	if v.Level == Good {
		return ""
	}
	text := fmt.Sprintf("%s %s %s", v.Level, v.Cause, v.Since.UTC().Format(timeFormat))
	switch {
	case !v.Claimed.IsZero():
		text = fmt.Sprintf("%s %d %s", text, v.Position, v.Claimed.UTC().Format(timeFormat))
	case v.Position > 0:
		text = fmt.Sprintf("%s %d", text, v.Position)
	}
	if v.IsDesynced {
		text += " " + string(Desynced)
	}
	return text
}

// Parse reads the result of [Value.String]. It accepts further words and unknown causes, which a later release
// may write.
func Parse(text string) (Value, error) {
	words := strings.Fields(text)
	if len(words) == 0 {
		return Value{}, nil
	}
	if level := Level(words[0]); len(words) >= 3 && (level == Usable || level == Unfit) {
		if since, err := time.Parse(time.RFC3339Nano, words[2]); err == nil {
			words = append(words, "", "")
			position, _ := strconv.ParseInt(words[3], 10, 64) // zero values if they are missing
			claimed, _ := time.Parse(time.RFC3339Nano, words[4])
			return Value{
				Level: level, Cause: Cause(words[1]), Since: since, Position: position, Claimed: claimed,
				IsDesynced: slices.Contains(words[3:], string(Desynced)),
			}, nil
		}
	}
	return Value{}, fmt.Errorf("the fitness %q is not of the form LEVEL CAUSE SINCE", text)
}

// Read returns the fitness in the attribute text. If that is empty or has an unknown format, the flags decide, as
// they do for the location rules. A node without a vote has only a flag.
func Read(text string, isUnfit, isUnfitForReading bool) Value {
	v, err := Parse(text)
	switch {
	case err == nil && v.Level != Good:
		return v
	case isUnfit:
		return Value{Level: Unfit}
	case isUnfitForReading:
		return Value{Level: Usable, Cause: Lagging}
	}
	return Value{}
}
