// Package verdict decides whether clients can commit and where, whether the cluster would survive the loss of a node, and
// what it waits for. holdfast-cluster status, the alert command, and the metrics and health answers of crmbridge all show
// the result of [Judge]. The package does no I/O.
//
// The servers and the addresses on the interfaces count more than Pacemaker, which is seconds late when a node is lost,
// and knows no lease. Pacemaker answers with its last state also when Corosync stands still, so that state counts only
// while messages flow.
package verdict

import (
	"encoding/json"
	"slices"
	"time"

	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/fitness"
)

// Level is the verdict in one word.
type Level string

// The levels.
const (
	OK       Level = "ok"
	Warning  Level = "warning"  // clients can commit
	Critical Level = "critical" // they cannot
	Unknown  Level = "unknown"
)

// Levels returns all levels, in the order of their exit statuses.
func Levels() []Level { return []Level{OK, Warning, Critical, Unknown} }

// ExitStatus returns the exit status that a monitoring plugin has for the level.
func (l Level) ExitStatus() int { return slices.Index(Levels(), l) }

// Verdict is the state of the cluster at one moment, as one node observes it.
type Verdict struct {
	Time           time.Time    `json:"time"`
	Level          Level        `json:"level"`
	Summary        string       `json:"summary"`
	CanCommit      bool         `json:"can_commit"`    // false if the level is Unknown
	SurvivesLoss   bool         `json:"survives_loss"` // the same
	HasQuorum      bool         `json:"quorum"`        // of Corosync; the same
	Waits          []Wait       `json:"waits"`
	Warnings       []string     `json:"warnings"`
	BackupProblems int          `json:"backup_problems"`
	Nodes          []Node       `json:"nodes"`
	FloatingIPs    []FloatingIP `json:"floating_ips"`
	Problems       []Problem    `json:"-"` // for the alerts
}

// Wait is something that the cluster waits for. The remedy never gives up data.
type Wait struct {
	For    string `json:"for"`
	Remedy string `json:"remedy"`
}

// Node is the verdict on a node.
type Node struct {
	Name           string          `json:"name"`
	Role           Role            `json:"role"`
	Fitness        string          `json:"fitness,omitempty"` // good, usable or unfit; only if the server is active
	Cause          fitness.Cause   `json:"cause,omitempty"`
	Reason         string          `json:"reason,omitempty"`
	Vote           Vote            `json:"vote"`
	Fencing        Fencing         `json:"fencing"`
	FloatingIPs    []string        `json:"floating_ips"`
	HasReported    bool            `json:"reported"`
	Queue          *int64          `json:"queue,omitempty"`
	LinkProblem    string          `json:"link_problem,omitempty"`
	CertificateEnd time.Time       `json:"certificate_end,omitzero"`
	Disks          []findings.Disk `json:"disks,omitempty"`
	Difference     equality.Record `json:"differs,omitzero"`
	Outvoted       string          `json:"outvoted,omitempty"`
}

// Vote is what votes for a node in Galera.
type Vote string

// The votes.
const (
	ByServer     Vote = "server"
	ByArbitrator Vote = "arbitrator"
	NoVote       Vote = "none"
	UnknownVote  Vote = "unknown"
)

// Fencing states whether Pacemaker can fence a node.
type Fencing string

// The states of fencing.
const (
	FencingReady      Fencing = "ready"
	FencingImpossible Fencing = "impossible" // it is disabled, or the device does not run
	FencingPending    Fencing = "pending"
	FencingFailed     Fencing = "failed"
	FencingUnknown    Fencing = "unknown" // holdfast-cluster has created no device
)

// FloatingIP is the verdict on a floating IP.
type FloatingIP struct {
	Resource  string       `json:"resource"`
	Address   string       `json:"address"`
	Port      int          `json:"port,omitempty"`      // the writer port, if clients cannot connect to the address
	Holder    string       `json:"holder,omitempty"`    // the node that has the address
	IsLeased  bool         `json:"leased,omitempty"`    // the holder has taken it over before Pacemaker has acted
	Successor string       `json:"successor,omitempty"` // for an early takeover
	Wait      *AddressWait `json:"waiting,omitempty"`
}

// File has the verdict that holdfast-cluster.service has formed last. Root and the group haclient can read it.
const File = "/run/holdfast-cluster/verdict.json"

// MaxAge is the age up to which the content of [File] counts. The service writes it every second.
const MaxAge = 5 * time.Second

// Parse returns the verdict in the text of [File]. It is unknown if the text is empty or old.
func Parse(text []byte, now time.Time) Verdict {
	var v Verdict
	if json.Unmarshal(text, &v) != nil || now.Sub(v.Time).Abs() > MaxAge || v.Level.ExitStatus() < 0 {
		return unknown(now, "holdfast-cluster.service has formed no recent verdict on this node. Run: systemctl restart holdfast-cluster")
	}
	return v
}

func unknown(now time.Time, reason string) Verdict {
	return Verdict{
		Time: now, Level: Unknown, Summary: "It is unknown whether clients can commit: " + reason,
		Waits: []Wait{}, Warnings: []string{}, Nodes: []Node{}, FloatingIPs: []FloatingIP{},
	}
}
