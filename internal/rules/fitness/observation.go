package fitness

import "time"

// Answer is how the server has answered the agent.
type Answer int

// The answers.
const (
	Prompt  Answer = iota
	Late           // after one timeout
	Refused        // all connections are in use, so only Galera's state is known
	Silent         // no answer after two timeouts, or while the disk is stalled
)

// Work is what the server is doing while it commits nothing.
type Work int

// The kinds of work. If the server does several, the last of this list counts.
const (
	NoWork           Work = iota
	Committing            // a client waits for its commit
	Finishing             // an applier has a write-set, and changes no rows
	Applying              // an applier changes rows
	LargeTransaction      // a client or an applier commits many rows
	DDL
	WaitingForLock // a client waits for a global read lock or a backup
)

// Peer is another node whose server is a member of the cluster.
type Peer struct {
	Name string
	Value
}

// Observation is what the agent has observed on a member of the primary component.
type Observation struct {
	At     time.Time
	Answer Answer

	LastWrite     time.Time // to the redo log; zero: unknown
	IsDiskStalled bool
	// FullOption is an option of the server whose directory, FullDirectory, has no space.
	FullOption, FullDirectory string

	Port, CommonPort string // of this server, and of most servers
	// ReadOnly and Refusal are settings that refuse writes, and all queries or logins. The text is the assignment that
	// ends the refusal, such as read_only=0.
	ReadOnly, Refusal string
	LoginProblem      string // the remedy for a refused login of the agent
	IsLoginRefused    bool   // with each account that the agent has

	State       string // Galera's name for the state
	IsDesynced  bool   // a donor, or on its way back to Synced
	IsDonor     bool   // also if a lock or an operator has desynced it
	IsReceiving bool   // a state transfer
	IsSynced    bool
	IsUnknown   bool // the server runs, but its state is unknown
	IsNotReady  bool

	Committed     int64         // the last transaction
	Queued        int64         // write-sets that wait to be applied
	Backlog       int64         // the bytes that all nodes store for these write-sets
	IsSending     bool          // commits wait for their turn to replicate
	IsPaused      bool          // by the flow control of any node
	RequestsPause bool          // by its own flow control
	PausesSent    int64         // how often it has requested a pause
	PausedFor     time.Duration // the sum of all pauses

	HasActiveClients bool // a session runs a statement
	// Work is only observed if [Memory.NeedsWork]. WorkAge is how long a client has waited, and IsApplier
	// is true if an applier does it.
	Work          Work
	WorkAge       time.Duration
	IsApplier     bool
	IsWorkUnknown bool   // the process list could not be read
	Effort        Effort // only if [Memory.NeedsEffort]

	Peers []Peer
	Nodes int // of the cluster, also those without a server
	// Servers is the number of members with data in Galera's view, this one included; 0: unknown. Galera excludes a
	// lost node seconds before Pacemaker deletes its attributes.
	Servers int
}

// isWaiting reports whether the server has something to commit.
func (o Observation) isWaiting() bool { return o.Work != NoWork || o.Queued > 0 || o.IsPaused }

// countPeers returns the number of peers whose fitness meets a condition.
func (o Observation) countPeers(condition func(Value) bool) int {
	n := 0
	for _, p := range o.Peers {
		if condition(p.Value) {
			n++
		}
	}
	return n
}

// hasFitMajority reports whether more than half of the nodes are peers that can go on without this node. An
// arbitrator is no peer, because it stores no writes.
func (o Observation) hasFitMajority() bool {
	return 2*o.countPeers(hasCaughtUp) > o.Nodes && (o.Servers == 0 || 2*(o.Servers-1) > o.Nodes)
}

// hasCaughtUp reports whether a node has applied what it has received. It may wait for another node.
func hasCaughtUp(v Value) bool {
	return v.Level != Unfit && v.Cause != Lagging && v.Cause != SchemaChange && v.Cause != LongWriteSet
}

func isFit(v Value) bool { return v.Level != Unfit }

// Limits are the parameters of the resource.
type Limits struct {
	RestartAfter time.Duration
	// ToleratedPause is the longest pause of a node, or outage of the network, that must not restart a server.
	ToleratedPause time.Duration
	Release        bool  // the other nodes may stop waiting for this one
	MaxBacklog     int64 // in bytes
}
