package incident

import "time"

// Kind is the kind of an event.
type Kind string

// The kinds of events. Each comment lists the fields that are set besides Observer, Source, At,
// Seen and Basis. Node is the node that the event describes; the observer is the node that recorded
// it.
const (
	// An operation of Pacemaker on a resource started or ended. Node, Op; CIB.
	OperationBegun Kind = "operation-begun"
	OperationEnded Kind = "operation-ended"
	// The DC calculated a transition, or completed or aborted it. Node (the DC), Transition.
	TransitionBegun Kind = "transition-begun"
	TransitionEnded Kind = "transition-ended"
	// The DC has nothing left to do. Node (the DC).
	ClusterIdle Kind = "cluster-idle"
	// Another node became the DC. Node is the new DC, "" while there is none. CIB.
	DCChanged Kind = "dc-changed"
	// The observer now belongs to another cluster. Node is the observer. CIB.
	AnotherCluster Kind = "another-cluster"
	// Pacemaker's view of a node. Node, State; CIB.
	NodeChanged Kind = "node-changed"

	// A node joined or left Corosync's membership. Node and Ring.
	NodeJoined Kind = "node-joined"
	NodeLeft   Kind = "node-left"
	// The observer's partition gained or lost quorum. Node is the observer. Ring.
	QuorumGained Kind = "quorum-gained"
	QuorumLost   Kind = "quorum-lost"
	// Corosync did not receive the token for Silence, and removes a silent node after Delay. Node is the observer.
	TokenLost Kind = "token-lost"
	// A network link to Node went down or up.
	LinkDown Kind = "link-down"
	LinkUp   Kind = "link-up"

	// Fencing of Node was requested, or ended. Fencing.
	FencingRequested Kind = "fencing-requested"
	FencingEnded     Kind = "fencing-ended"

	// The main process of a systemd unit ended or started on the observer. Node is the observer.
	// Unit.
	UnitDied    Kind = "unit-died"
	UnitStarted Kind = "unit-started"
	// A systemd unit began to stop on the observer, while its main process still ran. Node is the
	// observer. Unit.
	UnitStopping Kind = "unit-stopping"
	// An IP address was added to or removed from the observer. Node is the observer. Address.
	AddressAdded   Kind = "address-added"
	AddressRemoved Kind = "address-removed"

	// The node Change.Value has taken the floating IP Change.Resource early, because Galera has excluded the server
	// on Node. Node is "" if the floating IP no longer runs there. CIB.
	TakenOver Kind = "taken-over"

	// A transient node attribute changed. Node, Change; CIB.
	AttributeChanged Kind = "attribute-changed"
	// An administrator added or removed a location constraint. Constraint, By; CIB.
	ConstraintSet     Kind = "constraint-set"
	ConstraintCleared Kind = "constraint-cleared"
	// Standby or maintenance was set or cleared. Node, or "" for the whole cluster (maintenance
	// only). By; CIB.
	StandbySet         Kind = "standby-set"
	StandbyCleared     Kind = "standby-cleared"
	MaintenanceSet     Kind = "maintenance-set"
	MaintenanceCleared Kind = "maintenance-cleared"
	// A node was asked to leave the cluster: the transient attribute shutdown was set. Node; CIB.
	ShutdownRequested Kind = "shutdown-requested"
	// A meta-attribute of a resource changed (target-role, is-managed, maintenance), or a cluster
	// property if Change.Resource is "" (stop-all-resources). Booleans are "true" or "false".
	// Change, By; CIB.
	SettingChanged Kind = "setting-changed"

	// The server on Node has a new Galera view. View.
	ViewChanged Kind = "view-changed"
	// The server on Node has received nothing from a Galera peer for Silence.
	PeerSuspected Kind = "peer-suspected"
	// The server on Node connected to a Galera peer, which asks to join its component after Delay.
	PeerConnected Kind = "peer-connected"
	// A write of the server on Node failed, because its disk is full. It is repeated each second.
	DiskFull Kind = "disk-full"
	// The resource agent reports that the server on Node has not answered clients since At.
	ServerHangs Kind = "server-hangs"
	// The resource agent reports that the server process on Node ended, and last wrote to its disk
	// at At.
	LastWrite Kind = "last-write"
	// The server on Node changed its Galera state: Change.Value is Synced, Joiner, Donor and so on.
	DatabaseChanged Kind = "database-changed"

	// A client got a good answer again, or a bad one. Change.Value is the text of the probe. At is
	// the time of the first good or bad answer.
	ProbeGood Kind = "probe-good"
	ProbeBad  Kind = "probe-bad"

	// The observer was disconnected from Source from At to Until. Change.Value is the reason. An
	// event without Until is sent when the gap starts.
	Gap Kind = "gap"
	// The clock of the observer was set, or its accuracy changed. Clock.
	ClockChanged Kind = "clock-changed"

	// There is a galera or floating IP resource. Sent when the CIB is first read, and when the
	// resource changes. Known.
	ResourceKnown Kind = "resource-known"
	// A resource runs on Node, although no operation was reported: the CIB was first read, or the
	// history of the node was deleted or written again. Known.Role is Started, Promoted or Stopped,
	// or Unknown if the history was deleted.
	ResourceRunning Kind = "resource-running"
	// The floating IP was on Node when the observer last ran. Sent when it starts again. At is the
	// last journal entry before the boot.
	ServiceKnown Kind = "service-known"
)

// Source is where an event comes from.
type Source string

// The sources.
const (
	FromCIB      Source = "cib"      // Pacemaker's CIB manager: patches and queries
	FromFencer   Source = "fencer"   // Pacemaker's fencer
	FromCorosync Source = "corosync" // its service quorum
	FromSystemd  Source = "systemd"  // state of units, over D-Bus
	FromKernel   Source = "kernel"   // addresses, clock
	FromJournal  Source = "journal"  // log messages of other programs
	FromProbe    Source = "probe"    // a client of the service
	FromAgent    Source = "agent"    // the resource agent of a database, about its server
	FromTracker  Source = "tracker"  // this package: events were dropped
)

// Basis is how a time was determined, and so how exact it is.
type Basis string

// The bases of times.
const (
	Measured  Basis = "measured"  // an event's own time, or its arrival
	Logged    Basis = "log"       // the time of a line in a log, or within 50 ms
	Estimated Basis = "estimated" // calculated, or in whole seconds only
)

// Moment is a time by both clocks of a node. Wall times of two nodes can only be compared if their
// clocks are synchronised. Monotonic times can only be compared within one Boot.
type Moment struct {
	Wall time.Time     `json:"wall"`
	Mono time.Duration `json:"mono,omitempty"` // CLOCK_MONOTONIC, ns; 0 if not known
	Boot string        `json:"boot,omitempty"` // the boot that Mono counts from
}

// Since returns the time between two moments of one boot, by the monotonic clock if both have it.
func (m Moment) Since(before Moment) time.Duration {
	if m.Mono != 0 && before.Mono != 0 {
		return m.Mono - before.Mono
	}
	return m.Wall.Sub(before.Wall)
}

// Event is one change in the cluster, as one source reported it to one node.
type Event struct {
	Kind     Kind   `json:"kind"`
	Source   Source `json:"source"`
	Observer string `json:"observer"`       // the node that recorded the event
	Node     string `json:"node,omitempty"` // the node that the event describes
	// At is when the change happened, by the source's own time if it has one, otherwise the time of
	// arrival. Seen is the time of arrival.
	At    Moment `json:"at"`
	Seen  Moment `json:"seen,omitzero"`
	Basis Basis  `json:"basis"`
	// Initial means that the event describes the state when the source was connected, not a change.
	Initial bool `json:"initial,omitempty"`

	CIB string `json:"cib,omitempty"` // version of the CIB with this change, for example 0.10.14
	// Cluster identifies the cluster, and is the same on all nodes. It differs after the cluster
	// was set up again, when the versions of the CIB restart.
	Cluster string `json:"cluster,omitempty"`
	// Ring identifies Corosync's membership by representative and sequence, for example 1.27.
	Ring string `json:"ring,omitempty"`
	By   string `json:"by,omitempty"` // the program and user that made the change, for example cibadmin (root)

	Op         Operation    `json:"op,omitzero"`
	Transition Transition   `json:"transition,omitzero"`
	State      NodeState    `json:"state,omitzero"`
	Fencing    Fencing      `json:"fencing,omitzero"`
	Unit       Unit         `json:"unit,omitzero"`
	Address    Address      `json:"address,omitzero"`
	Change     Change       `json:"change,omitzero"`
	Constraint Constraint   `json:"constraint,omitzero"`
	View       View         `json:"view,omitzero"`
	Clock      Clock        `json:"clock,omitzero"`
	Known      ResourceInfo `json:"known,omitzero"`
	Until      time.Time    `json:"until,omitzero"` // of a Gap
	// Silence is how long nothing was received; 0 if unknown.
	Silence time.Duration `json:"silence,omitempty"`
	// Delay is how long after the event its effect begins, on average; 0 if unknown.
	Delay time.Duration `json:"delay,omitempty"`
}

// Operation is an operation of Pacemaker on a resource, on Event.Node. Event.At is the time at
// which the CIB reported it.
type Operation struct {
	Resource string        `json:"resource"`
	Action   string        `json:"action"` // start, stop, monitor, promote, demote, notify, reload, ...
	Interval time.Duration `json:"interval,omitempty"`
	CallID   int           `json:"call,omitempty"` // -1 while pending
	RC       int           `json:"rc"`             // OCF code
	Target   int           `json:"target"`         // the OCF code that was expected
	Status   int           `json:"status"`         // Pacemaker's pcmk_exec_status
	// Failed means that the result differs from the expected one. Injected means that an
	// administrator reported the failure, for example with crm_resource --fail.
	Failed   bool          `json:"failed,omitempty"`
	Injected bool          `json:"injected,omitempty"`
	Exec     time.Duration `json:"exec,omitempty"`
	// Late is the delay between the end of the operation and its report, by the clock of Node. It
	// is only set above 1.5 s: the CIB manager is overloaded, or the clocks differ.
	Late   time.Duration `json:"late,omitempty"`
	Queued time.Duration `json:"queued,omitempty"`
	// Changed is when the operation started, in whole seconds of the node's clock.
	Changed    time.Time `json:"changed,omitzero"`
	Transition int       `json:"transition,omitempty"`
	// Key is Pacemaker's transition-key, which identifies an operation on a node. Magic is the
	// transition-magic, which identifies a result.
	Key    string `json:"key,omitempty"`
	Magic  string `json:"magic,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// IsProbe reports whether the operation is a probe: a single monitor that checks whether the
// resource runs.
func (o Operation) IsProbe() bool { return o.Action == "monitor" && o.Interval == 0 }

// isNotifyOrReload reports whether the operation is a notify or a reload. Neither changes or checks the role
// of a resource.
func (o Operation) isNotifyOrReload() bool { return o.Action == "notify" || o.Action == "reload" }

// Transition is a list of operations that the DC calculated.
type Transition struct {
	Number  int    `json:"number"`
	PEInput string `json:"pe_input,omitempty"` // the file from which crm_simulate repeats the transition
	Outcome string `json:"outcome,omitempty"`  // Complete, Stopped
}

// NodeState is Pacemaker's view of a node (CIB: in_ccm, crmd, join, expected).
type NodeState struct {
	Member   bool   `json:"member"`
	Online   bool   `json:"online"`
	Join     string `json:"join,omitempty"`
	Expected string `json:"expected,omitempty"`
}

// IsLoss reports whether the event shows that a node is not a member. It is false for an empty state.
func (e Event) IsLoss() bool {
	return e.Kind == NodeChanged && !e.State.Member && e.State != (NodeState{})
}

// isOnline reports whether the node is a member, and its controller is online.
func (s NodeState) isOnline() bool { return s.Member && s.Online }

// Fencing is an operation of the fencer. The target is Event.Node.
type Fencing struct {
	Operation string `json:"operation,omitempty"` // ID of the operation, the same on all nodes
	Action    string `json:"action,omitempty"`    // reboot, off, on
	Origin    string `json:"origin,omitempty"`    // the node that requested the fencing
	Delegate  string `json:"delegate,omitempty"`  // the node that executed the fencing
	Client    string `json:"client,omitempty"`    // the program that requested the fencing, for example pacemaker-controld.N
	Failed    bool   `json:"failed,omitempty"`
	Reason    string `json:"reason,omitempty"`
}

// Unit is a systemd unit and the end of its main process.
type Unit struct {
	Name   string `json:"name"`
	PID    int    `json:"pid,omitempty"`
	Result string `json:"result,omitempty"` // systemd's: success, signal, exit-code, timeout, ...
	Code   string `json:"code,omitempty"`   // exited, killed, dumped
	Status int    `json:"status,omitempty"` // the exit status, or the signal
	Job    bool   `json:"job,omitempty"`    // systemd stopped the unit
}

// Address is an IP address of a network interface.
type Address struct {
	Prefix    string `json:"prefix"` // as 192.168.205.70/24
	Interface string `json:"interface"`
	// HandOver means that the address was removed in a planned move with hand_over: the node still serves
	// the clients that send to it. Only the journals of releases 0.1 and 0.2 have it.
	HandOver bool `json:"hand_over,omitempty"`
	// Lease means that the address has a limited lifetime, as in an early takeover.
	Lease bool `json:"lease,omitempty"`
}

// Change is a named value that changed.
type Change struct {
	Resource string `json:"resource,omitempty"`
	Name     string `json:"name,omitempty"`
	Before   string `json:"before,omitempty"`
	Value    string `json:"value,omitempty"` // "" if it was removed
}

// Constraint is a location constraint that an administrator created, for example with pcs.
type Constraint struct {
	ID       string `json:"id"`
	Resource string `json:"resource"`
	Node     string `json:"node,omitempty"`
	Score    string `json:"score,omitempty"`
}

// View is a membership of Galera.
type View struct {
	Status  string `json:"status"` // Primary, non-Primary, Disconnected
	Members int    `json:"members,omitempty"`
	ID      string `json:"id,omitempty"`
	// Applied means that the server has applied all earlier writes, and can commit in this view. It
	// is reported after the view itself, and not by every release of Galera.
	Applied bool `json:"applied,omitempty"`
}

// Clock is the state of a node's clock (adjtimex(2)).
type Clock struct {
	Synchronised bool          `json:"synchronised"`
	MaxError     time.Duration `json:"max_error,omitempty"`
	// Stepped is by how much the clock was set; in a record, during the incident or up to 10 s
	// before.
	Stepped time.Duration `json:"stepped,omitempty"`
	// Unread is the error if the state of the clock could not be read. Then Synchronised and
	// MaxError are not valid.
	Unread string `json:"unread,omitempty"`
}

// Role is the purpose of a resource, or its state on a node.
type Role string

// The roles. RoleAddress and RoleDatabase are purposes; the others are states on a node.
const (
	RoleAddress  Role = "address"  // a floating IP: ocf:*:IPaddr2
	RoleDatabase Role = "database" // ocf:holdfast:galera, or another promotable clone
	RoleStarted  Role = "Started"
	RolePromoted Role = "Promoted"
	RoleStopped  Role = "Stopped"
	RoleUnknown  Role = "Unknown" // the node's history was deleted from the CIB
)

// ResourceInfo describes a galera or floating IP resource.
type ResourceInfo struct {
	Resource string `json:"resource"`
	Role     Role   `json:"role"`
	IP       string `json:"ip,omitempty"`     // of an address, without its prefix length
	Parent   string `json:"parent,omitempty"` // the clone or group that it is in
	Unit     string `json:"unit,omitempty"`   // of a database: its systemd unit
}
