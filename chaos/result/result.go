package result

import (
	"fmt"
	"time"
)

// Run has the results of chaos run or chaos watch.
type Run struct {
	ID          string            `json:"run"`
	Started     time.Time         `json:"started"`
	Ended       time.Time         `json:"ended,omitzero"` // zero during the run
	Address     string            `json:"address"`        // the floating IP
	Interval    Milliseconds      `json:"interval"`       // between two attempts of a client
	Deadline    Milliseconds      `json:"deadline"`       // of one attempt
	Versions    map[string]string `json:"versions"`       // of programs on the nodes
	Settings    map[string]string `json:"settings"`       // settings of the cluster that affect the results
	Nodes       []Node            `json:"nodes"`
	Faults      []Fault           `json:"faults"`
	NotInjected []NotInjected     `json:"not_begun,omitempty"` // repetitions whose fault was not injected
	SLA         *SLA              `json:"sla,omitempty"`       // nil for chaos run without sla.Terms
}

// Milliseconds is a duration or an offset in milliseconds.
type Milliseconds float64

// Of converts a duration to Milliseconds.
func Of(d time.Duration) Milliseconds { return Milliseconds(float64(d) / float64(time.Millisecond)) }

// Duration converts m to a time.Duration.
func (m Milliseconds) Duration() time.Duration {
	return time.Duration(float64(m) * float64(time.Millisecond))
}

// Node is a node of the cluster.
type Node struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// Fault has the results of one repetition of a fault, from shortly before the fault until the cluster was healthy again.
// All offsets are relative to Injected.
type Fault struct {
	Name               string             `json:"fault"`
	Description        string             `json:"description"`
	Expected           string             `json:"expected"`   // expected effect
	Repetition         int                `json:"repetition"` // from 1
	Targets            []string           `json:"targets"`    // affected nodes
	Injected           time.Time          `json:"injected"`   // just before the injection
	From               Milliseconds       `json:"from"`       // first and last offset observed
	To                 Milliseconds       `json:"to"`
	Marks              []Mark             `json:"marks"` // times of injection, undo and recovery
	Clients            []Client           `json:"clients"`
	Lanes              []Lane             `json:"lanes"` // states of the nodes and of the floating IP
	DuplicateAddresses []DuplicateAddress `json:"duplicate"`
	Acked              int                `json:"acked"` // writes of all clients
	Lost               int                `json:"lost"`
	Indeterminate      int                `json:"indeterminate"`
	Application        *Application       `json:"application,omitempty"` // nil if these clients did not run
	// Unhealthy is true if the cluster was not healthy again in time.
	Unhealthy bool `json:"unhealthy,omitempty"`
	// Unverified has the nodes whose rows were not compared with the acknowledged writes. They may lack more than Lost.
	Unverified []string    `json:"unverified,omitempty"`
	Violations []Violation `json:"violations"`
	Unmeasured []string    `json:"unmeasured"` // a sentence for everything that was not measured
	// Error is the reason why the measurement is not valid. If it is not empty, writes may have been lost.
	Error string `json:"error,omitempty"`
	// Stopped is true if a signal ended the repetition. Then an open interruption is not a breach.
	Stopped bool `json:"stopped,omitempty"`
}

// Application has the counts of the clients that raise and read a counter, and take turns with a row lock.
type Application struct {
	Writes int `json:"writes"` // that took effect
	Reads  int `json:"reads"`  // that were answered
	Turns  int `json:"turns"`  // that were committed
	// LateWrites had an unknown result, and took effect after later writes on the same node. This is no violation.
	LateWrites int `json:"late_writes"`
	// WakingReads are old reads of a paused holder that a stored result of 0.3 has not counted as a violation.
	WakingReads int `json:"waking_reads"`
}

// String returns the counts for a report.
func (a Application) String() string {
	text := fmt.Sprintf("%d writes, %d reads, %d transactions with the lock; allowed: %d late writes on the same node",
		a.Writes, a.Reads, a.Turns, a.LateWrites)
	if a.WakingReads > 0 {
		text += fmt.Sprintf(", %d old reads of a waking node", a.WakingReads)
	}
	return text
}

// NotInjected is a repetition whose fault was not injected.
type NotInjected struct {
	Name       string    `json:"fault"`
	Repetition int       `json:"repetition"`
	At         time.Time `json:"at"`
	Reason     string    `json:"why"`
}

// DuplicateAddress is a time in which several nodes replied to ARP requests for the address.
type DuplicateAddress struct {
	From  Milliseconds `json:"from"`
	To    Milliseconds `json:"to"`
	Nodes []string     `json:"nodes"`
}

// LongestDuplicateAddress returns the longest time with a duplicate address, or 0.
func (f Fault) LongestDuplicateAddress() Milliseconds {
	var longest Milliseconds
	for _, d := range f.DuplicateAddresses {
		longest = max(longest, d.To-d.From)
	}
	return longest
}

// Mark is the time of an event. Its name is one of the constants below.
type Mark struct {
	Name string       `json:"name"`
	At   Milliseconds `json:"at"`
	Node string       `json:"node,omitempty"`
}

// The names of marks, in their usual order.
const (
	Injected     = "injected" // start of the command that injects the fault
	Struck       = "struck"   // the fault took effect on the node
	FirstError   = "first-error"
	ViewChanged  = "view-changed"
	AddressMoved = "address-moved"
	ARPChanged   = "arp-changed"
	FirstOK      = "first-ok"
	Undone       = "undone"
	AllPromoted  = "healed" // all nodes are promoted again
	Synced       = "synced" // all nodes are Synced and have all acknowledged writes
)

// Client has the results of one client.
type Client struct {
	Kind          string       `json:"kind"`           // new-connection, persistent, read, direct, stale-arp
	Node          string       `json:"node,omitempty"` // of a direct or stale-arp client
	Interruption  Milliseconds `json:"interruption"`   // longest gap that ended after the fault
	Since         Milliseconds `json:"since"`          // start of the interruption; 0 if unknown
	Open          bool         `json:"open"`           // the gap lasted until the end of the run
	Gaps          []Gap        `json:"gaps,omitempty"` // all interruptions that ended after the fault
	Availability  float64      `json:"availability"`   // share of attempts answered in time, 0 to 1
	Attempts      int          `json:"attempts"`
	Acked         int          `json:"acked"`
	Refused       int          `json:"refused"`
	Indeterminate int          `json:"indeterminate"`
	// Errors has the number of failed attempts for each class of errors.
	Errors  map[string]int `json:"errors,omitempty"`
	Latency Latency        `json:"latency"`
	Dots    []Dot          `json:"dots,omitempty"`
}

// Gap is an interruption of a client.
type Gap struct {
	From Milliseconds `json:"from"`
	To   Milliseconds `json:"to"`
}

// Latency has the latencies of answered attempts since their scheduled start.
type Latency struct {
	P50 Milliseconds `json:"p50"`
	P95 Milliseconds `json:"p95"`
	P99 Milliseconds `json:"p99"`
	Max Milliseconds `json:"max"`
}

// Dot is one attempt at its scheduled start.
type Dot struct {
	At      Milliseconds `json:"at"`
	Latency Milliseconds `json:"latency"`
	Verdict string       `json:"verdict"` // acknowledged, refused or indeterminate
	Node    string       `json:"node,omitempty"`
	Error   string       `json:"error,omitempty"` // class of the error
}

// Lane has the states of a node or of the floating IP over time. The state of the floating IP is the name of its node;
// several names are joined by "+".
type Lane struct {
	Name  string `json:"name"`
	Spans []Span `json:"spans"`
}

// Span is a state with its start and end.
type Span struct {
	From  Milliseconds `json:"from"`
	To    Milliseconds `json:"to"`
	State string       `json:"state"` // Synced, Donor, Joiner, non-Primary, unreachable, off, ...
}

// Violation is a violation of data consistency or of the address. See chaos(8), section VIOLATIONS.
type Violation struct {
	Kind   string       `json:"kind"` // a constant of package judge
	Node   string       `json:"node,omitempty"`
	At     Milliseconds `json:"at"`
	Detail string       `json:"detail"`
}

// Summary has the results of all repetitions of a fault. It is one object in summary.json.
type Summary struct {
	Fault            string         `json:"fault"`
	N                int            `json:"n"`               // repetitions
	Errors           int            `json:"errors"`          // repetitions without a valid measurement
	Interruption     []Milliseconds `json:"interruption_ms"` // of the new-connection writer, in order
	Persistent       []Milliseconds `json:"persistent_ms"`   // of the writer with a persistent connection, in the same order
	DuplicateAddress []Milliseconds `json:"duplicate_ms"`    // longest time with a duplicate address, for each repetition
	Acked            int            `json:"acked"`
	Lost             int            `json:"lost"`
	Indeterminate    int            `json:"indeterminate"`
	Violations       []Violation    `json:"violations"`
}

// Watch is the output of chaos watch with --output json.
type Watch struct {
	SLA
	Started time.Time `json:"started"`
	Gaps    []Gap     `json:"gaps"` // all interruptions, relative to Started
}

// SLA is the comparison with the objective. Package sla computes it.
type SLA struct {
	Objective       string       `json:"objective,omitempty"`        // 99.95%
	Window          string       `json:"window,omitempty"`           // 30d
	MaxInterruption Milliseconds `json:"max_interruption,omitempty"` // a longer interruption is a breach
	Observed        Milliseconds `json:"observed"`
	Unmeasured      Milliseconds `json:"unmeasured"` // part of Observed that was not measured
	Interruptions   int          `json:"interruptions"`
	Interrupted     Milliseconds `json:"interrupted"`  // sum of all interruptions
	Availability    float64      `json:"availability"` // of the time measured, 0 to 1
	Longest         Milliseconds `json:"longest"`
	Open            bool         `json:"open"`    // the last interruption is open
	Budget          Milliseconds `json:"budget"`  // of one window
	Used            Milliseconds `json:"used"`    // used budget in the worst window
	Left            Milliseconds `json:"left"`    // negative when breached
	Verdict         string       `json:"verdict"` // met, breached or unknown
	Reason          string       `json:"reason"`
}
