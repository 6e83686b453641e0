package incident

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/rules/fitness"
)

// Schema is the version of the record format. Records of version 1, which stored durations, can be
// read.
const Schema = 2

// Record describes one incident: a failover, or a change that could have caused one. It stores
// times and interruptions; durations of phases are calculated. Times are by the clock of the
// observer.
type Record struct {
	Schema int `json:"schema"`
	// ID is the same on every node that had the same CIB.
	ID        string   `json:"id"`
	Revision  int      `json:"revision"` // grows when the same record is written again
	Observers []string `json:"observers"`
	Open      bool     `json:"open,omitempty"` // the incident was not finished when the record was written

	Cause Cause   `json:"cause"`
	Also  []Cause `json:"also,omitempty"` // further failures and requests
	// Planned means that an administrator caused the whole incident.
	Planned bool     `json:"planned"`
	Outcome Outcome  `json:"outcome"`
	Begin   Point    `json:"begin"` // the first event
	End     Point    `json:"end"`   // the last event
	Nodes   []string `json:"nodes,omitempty"`
	// Resources are the resources that failed or were changed.
	Resources []string `json:"resources,omitempty"`

	Occurrence Point `json:"occurrence,omitzero"` // of the cause
	Detection  Point `json:"detection,omitzero"`  // Pacemaker or Corosync reported it
	// Interruptions are the times without service that started with this incident.
	Interruptions []Interruption `json:"interruptions,omitempty"`
	// Unread are the nodes that may have run the service during the interruptions, and whose journals
	// were not read. It is never written to a journal.
	Unread []string `json:"unread,omitempty"`
	// ServiceBack is when the service was up again, also if it was interrupted before the incident.
	ServiceBack Point  `json:"service_back,omitzero"`
	From        string `json:"from,omitempty"` // the node that had the floating IP before
	To          string `json:"to,omitempty"`   // the node that had it at the end

	// Steps are the operations, fencings and membership changes.
	Steps []Phase `json:"-"`
	// Facts are the facts from which the interruptions were calculated.
	Facts []Fact `json:"facts,omitempty"`

	Transitions []TransitionRef `json:"transitions,omitempty"`
	Operator    []Action        `json:"operator,omitempty"`
	Clocks      []ClockState    `json:"clocks,omitempty"`
	Gaps        []SourceGap     `json:"gaps,omitempty"`
	DC          string          `json:"dc,omitempty"` // at its end
	CIB         [2]string       `json:"cib"`          // the first and the last version in it
}

// Interruption returns the total length of all interruptions that have ended.
func (r Record) Interruption() time.Duration {
	var total time.Duration
	for _, i := range r.Interruptions {
		total += i.Length()
	}
	return total
}

// Occurred returns when the cause occurred, or the time of the first event if that is unknown. The first event
// can be a minute earlier, because a Galera view counts as a possible sign of a failure.
func (r Record) Occurred() time.Time {
	if r.Occurrence.Known() {
		return r.Occurrence.At
	}
	return r.Begin.At
}

// IsFailover reports whether the floating IP has moved to another node.
func (r Record) IsFailover() bool { return r.From != "" && r.To != "" && r.From != r.To }

// IsPlannedFailover reports whether an administrator has moved the floating IP away from a node that had not failed. The
// incident can still be unplanned, because of a stall or the failure of another node.
func (r Record) IsPlannedFailover() bool {
	isRequest := func(c Cause) bool { return c.Kind.Planned() }
	isFailure := func(c Cause) bool { return c.Kind.Failure() && c.Kind != ClusterStalled && c.Node == r.From }
	return r.IsFailover() && (r.Planned || slices.ContainsFunc(r.causes(), isRequest) && !slices.ContainsFunc(r.causes(), isFailure))
}

// isInterrupted reports whether the last interruption of a record has not ended.
func (r Record) isInterrupted() bool {
	n := len(r.Interruptions)
	return n > 0 && !r.Interruptions[n-1].To.Known()
}

// ServiceUp returns a time at which the service was up: when it was up again, or the begin of an
// incident that did not affect it. It returns the zero Point if the record shows neither. During
// maintenance the server with the floating IP can be down although Pacemaker's state shows it as
// promoted, so only what events report counts.
func (r Record) ServiceUp() Point {
	isState := func(f Fact) bool { return f.At.IsZero() }
	events := newServiceHistory(slices.DeleteFunc(slices.Clone(r.Facts), isState))
	if r.Outcome == Unaffected && len(events.recoveries()) > 0 {
		return r.Begin
	}
	return r.ServiceBack
}

// InterruptionPhases returns the phases of all interruptions that have ended. The phases of an
// interruption follow each other without a gap.
func (r Record) InterruptionPhases() []Phase {
	var phases []Phase
	for _, i := range r.Interruptions {
		if i.To.Known() {
			phases = append(phases, i.phases()...)
		}
	}
	return phases
}

// Phases returns the phases of the interruptions, and then the single operations.
func (r Record) Phases() []Phase { return slices.Concat(r.InterruptionPhases(), r.Steps) }

// LastPhase returns when the last phase ended; zero if none has ended.
func (r Record) LastPhase() time.Time {
	var last time.Time
	for _, p := range r.Phases() {
		if p.Name != PhaseUnfinished {
			last = laterTime(last, p.End)
		}
	}
	return last
}

// causes returns all causes, the main cause first.
func (r Record) causes() []Cause { return append([]Cause{r.Cause}, r.Also...) }

// hasCause reports whether a record has a cause of this kind, as the main cause or as another one.
func (r Record) hasCause(kind CauseKind) bool {
	return slices.ContainsFunc(r.causes(), func(c Cause) bool { return c.Kind == kind })
}

// computed are the calculated values in the JSON of a record.
type computed struct {
	Interruption time.Duration `json:"interruption,omitempty"`
	Phases       []Phase       `json:"phases,omitempty"`
}

// stored is a Record without its methods.
type stored Record

// MarshalJSON adds the length of the interruption and all phases.
func (r Record) MarshalJSON() ([]byte, error) {
	text, err := json.Marshal(struct {
		stored
		computed
	}{stored(r), computed{r.Interruption(), r.Phases()}})
	if err != nil {
		return nil, fmt.Errorf("write record %s as JSON: %w", r.ID, err)
	}
	return text, nil
}

// UnmarshalJSON parses records of all schema versions.
func (r *Record) UnmarshalJSON(text []byte) error {
	var all struct {
		stored
		computed
	}
	if err := json.Unmarshal(text, &all); err != nil {
		return fmt.Errorf("read a record from JSON: %w", err)
	}
	*r = Record(all.stored)
	for _, p := range all.Phases {
		if !p.Path {
			r.Steps = append(r.Steps, p)
		}
	}
	if r.Schema < Schema {
		r.readSchema1(all.computed)
	}
	return nil
}

// readSchema1 calculates the interruptions of a record of schema version 1. Instead of them, that
// version stored the length of the interruption and its phases, which are in c.
func (r *Record) readSchema1(c computed) {
	i := Interruption{From: r.Occurrence}
	if c.Interruption > 0 {
		back := r.ServiceBack
		from := Point{At: back.At.Add(-c.Interruption), Basis: r.Occurrence.Basis}
		i = Interruption{From: from, Address: back, To: back}
	} else if r.Outcome != Down && r.Outcome != Halted || !r.Occurrence.Known() {
		return
	}
	path := slices.DeleteFunc(slices.Clone(c.Phases), func(p Phase) bool { return !p.Path })
	for n, p := range path {
		end := Point{At: p.End, Basis: p.Basis, How: p.Note}
		// A phase has the basis of its less exact point, so the point between two phases is as exact
		// as the more exact phase.
		if n+1 < len(path) && path[n+1].Basis.rank() < end.Basis.rank() {
			end.Basis = path[n+1].Basis
		}
		switch {
		case p.Name == PhaseDetection:
			i.Detection = end
		case p.Name == PhaseDecision:
			i.Decision = end
		case p.Name == PhaseRecovery:
			i.Address = end
		case p.Name == PhaseWrites && p.Begin.Equal(i.From.At):
			i.Address = Point{}
		}
	}
	r.Interruptions = []Interruption{i}
}

// CauseKind is a failure or a request that started an incident.
type CauseKind string

// The causes: first the failures, then the requests of administrators, then the two neutral causes.
const (
	DatabaseDied     CauseKind = "database-died"     // the server process ended
	DatabaseHung     CauseKind = "database-hung"     // the server did not answer in time
	DatabaseFailed   CauseKind = "database-failed"   // the agent reported another failure of the server
	DatabaseUnfit    CauseKind = "database-unfit"    // its agent reports that it should not serve clients
	AddressLost      CauseKind = "address-lost"      // the floating IP disappeared from its node, but Pacemaker had not stopped it
	ResourceFailed   CauseKind = "resource-failed"   // another resource failed
	NodeLost         CauseKind = "node-lost"         // a node left without a shutdown
	NodeFenced       CauseKind = "node-fenced"       // Pacemaker fenced a node that had not left the cluster
	ClusterLost      CauseKind = "cluster-lost"      // all nodes were lost; recorded when they are back
	QuorumLoss       CauseKind = "quorum-lost"       // the observer's partition lost quorum
	ServiceUnseen    CauseKind = "service-unseen"    // the service was down, and no source reported why
	ClusterDecision  CauseKind = "cluster-decision"  // Pacemaker acted for an unknown reason
	ResourceMoved    CauseKind = "moved"             // an administrator set a location constraint
	NodeStandby      CauseKind = "standby"           // a node was put into standby
	Maintenance      CauseKind = "maintenance"       // maintenance started, also of one resource, or a resource was stopped or moved during it
	Stopped          CauseKind = "stop"              // a resource was disabled
	NodeStopped      CauseKind = "node-stop"         // the cluster was stopped on a node
	Started          CauseKind = "start"             // a resource was enabled
	StandbyOver      CauseKind = "standby-over"      // the standby of a node ended
	MaintenanceOver  CauseKind = "maintenance-over"  // maintenance ended, also of one resource
	ConstraintLifted CauseKind = "constraint-lifted" // a location constraint was removed
	NodeReturned     CauseKind = "node-returned"     // a node joined again
	ClusterStarted   CauseKind = "cluster-start"     // the cluster was created or started
)

// The failures that only the fitness of a node reports.
const (
	DatabaseInconsistent CauseKind = "database-inconsistent" // its data differed, and the other nodes outvoted it
	ClusterStalled       CauseKind = "cluster-stalled"       // writes waited on all nodes, for example for a schema change
)

// Planned reports whether the cause is the request of an administrator.
func (k CauseKind) Planned() bool {
	switch k {
	case ResourceMoved, NodeStandby, Maintenance, Stopped, NodeStopped, Started, StandbyOver,
		MaintenanceOver, ConstraintLifted:
		return true
	default:
		return false
	}
}

// Neutral reports whether the cause is neither a failure nor a request.
func (k CauseKind) Neutral() bool { return k == NodeReturned || k == ClusterStarted }

// Failure reports whether the cause is a failure. An unknown cause counts as one.
func (k CauseKind) Failure() bool { return !k.Planned() && !k.Neutral() }

// Cause is a failure or a request, with its evidence.
type Cause struct {
	Kind     CauseKind `json:"kind"`
	Node     string    `json:"node,omitempty"`
	Resource string    `json:"resource,omitempty"`
	// Reason is why commits waited or failed, if an agent has reported it.
	Reason   fitness.Cause `json:"reason,omitempty"`
	Evidence []Evidence    `json:"evidence"`
}

// Evidence is one event that supports a cause.
type Evidence struct {
	Kind     Kind      `json:"kind,omitempty"` // "" in records of older versions
	At       time.Time `json:"at"`
	Source   Source    `json:"source"`
	Observer string    `json:"observer"`
	Basis    Basis     `json:"basis"`
	What     string    `json:"what"`
	CIB      string    `json:"cib,omitempty"`
}

// Outcome is the effect of an incident on the service.
type Outcome string

// The outcomes.
const (
	Restored   Outcome = "restored"   // the floating IP or its server was down, and is up again
	Unaffected Outcome = "unaffected" // no interruption
	Waited     Outcome = "waited"     // clients could connect; writes were delayed
	Halted     Outcome = "stopped"    // the service is down as planned, or because quorum was lost
	Down       Outcome = "down"       // the service is down because of a failure
)

// Point is a time in an incident. The zero Point means unknown.
type Point struct {
	At    time.Time `json:"at"`
	Basis Basis     `json:"basis"`
	How   string    `json:"how,omitempty"` // the event, or how the time was calculated
}

// Known reports whether the time is known.
func (p Point) Known() bool { return !p.At.IsZero() }

// PhaseName is the name of a phase.
type PhaseName string

// The phases. The first four follow each other without a gap and add up to the interruption. The
// others describe single operations.
const (
	PhaseDetection PhaseName = "detection" // until Pacemaker or Corosync detected the failure
	PhaseDecision  PhaseName = "decision"  // until Pacemaker started to act
	PhaseRecovery  PhaseName = "recovery"  // until the floating IP and its server were up
	PhaseWrites    PhaseName = "writes"    // until the server could commit

	PhaseMembership PhaseName = "membership" // from the loss of the token until a new membership
	PhaseFencing    PhaseName = "fencing"    // of one node
	PhaseClient     PhaseName = "client"     // a client got no good answer
	PhaseRelease    PhaseName = "release"    // the floating IP is stopped on the old node
	PhaseAddress    PhaseName = "address"    // the floating IP is started on the new node
	PhaseMonitor    PhaseName = "monitor"    // the first monitor of the floating IP after its start
	PhaseDemote     PhaseName = "demote"     // operations on the server of one node
	PhaseStop       PhaseName = "stop"       //
	PhaseStart      PhaseName = "start"      //
	PhasePromote    PhaseName = "promote"    //
	PhaseUnfinished PhaseName = "unfinished" // an operation that has no end
)

// Phase is a part of an interruption, or an operation during an incident.
type Phase struct {
	Name     PhaseName     `json:"name"`
	Node     string        `json:"node,omitempty"`
	Resource string        `json:"resource,omitempty"`
	Begin    time.Time     `json:"begin"`
	End      time.Time     `json:"end"`
	Duration time.Duration `json:"duration"`
	Basis    Basis         `json:"basis"` // the less exact one of begin and end
	// Path means that the phase is a part of the interruption.
	Path   bool   `json:"path,omitempty"`
	Failed bool   `json:"failed,omitempty"`
	Note   string `json:"note,omitempty"`
	// Waited and Heard are only in records of schema version 1. Waited: no client could write until
	// the end of this view change. Heard: the last message of the lost node.
	Waited bool      `json:"waited,omitempty"`
	Heard  time.Time `json:"heard,omitzero"`
}

// TransitionRef is a transition of Pacemaker during an incident.
type TransitionRef struct {
	Number  int    `json:"number"`
	DC      string `json:"dc,omitempty"`
	PEInput string `json:"pe_input,omitempty"`
	Outcome string `json:"outcome,omitempty"`
}

// Action is a change that an administrator made.
type Action struct {
	At   time.Time `json:"at"`
	By   string    `json:"by,omitempty"`
	What string    `json:"what"`
}

// ClockState is the state of a node's clock during an incident.
type ClockState struct {
	Node string `json:"node"`
	// Read is the time of the first event by both clocks. With it, times of the record can be
	// converted to monotonic times, as the kernel log has them.
	Read Moment `json:"read,omitzero"`
	Clock
}

// SourceGap is a time in which events of a source are missing in a record.
type SourceGap struct {
	Observer string    `json:"observer"`
	Source   Source    `json:"source"`
	From     time.Time `json:"from,omitzero"`
	Until    time.Time `json:"until,omitzero"`
	What     string    `json:"what"`
}
